package journal

// Each journal has a file with the id of its cluster, because journal.dir can outlive a cluster. Readers get only the journals of the
// current one. The others stay until their space is needed.

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"baton/internal/base/sealed"
)

var clusterFormat = sealed.Format{Kind: "baton-journal-cluster", Version: 1, Limit: 1 << 20}

func (d *directory) clusterFile(o Origin) string { return filepath.Join(d.dir(o), "cluster") }

// clusterOf returns "" for a journal that does not know its cluster.
func (d *directory) clusterOf(o Origin) string {
	id, _ := clusterFormat.Read(d.clusterFile(o))
	return string(id)
}

func (d *directory) currentCluster() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.cluster
}

// label gives a journal the current cluster if it has none. A journal that is being written follows the cluster of its process.
func (d *directory) label(o Origin, live bool) error {
	id, has := d.currentCluster(), d.clusterOf(o)
	if id == "" || has == id || has != "" && !live {
		return nil
	}
	if _, err := os.Stat(d.dir(o)); errors.Is(err, fs.ErrNotExist) {
		return nil // it was pruned meanwhile
	}
	return clusterFormat.Write(d.clusterFile(o), []byte(id))
}

// SetCluster says which cluster this Baton has. The journals that do not know theirs yet belong to it.
func (j *Journal) SetCluster(id string) error {
	if j == nil || j.o.Sink != nil {
		return nil
	}
	j.d.mu.Lock()
	j.d.cluster = id
	j.d.mu.Unlock()
	all, err := j.d.origins()
	for _, o := range all {
		err = errors.Join(err, j.d.label(o, o == j.origin))
	}
	return err
}

// isCurrent reports whether a journal is not known to be of another cluster.
func (d *directory) isCurrent(o Origin) bool {
	id, has := d.currentCluster(), d.clusterOf(o)
	return id == "" || has == "" || has == id
}

// currentOrigins is origins without the journals of other clusters.
func (d *directory) currentOrigins() ([]Origin, error) {
	all, err := d.origins()
	return slices.DeleteFunc(all, func(o Origin) bool { return !d.isCurrent(o) }), err
}
