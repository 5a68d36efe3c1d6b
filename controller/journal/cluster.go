package journal

// Each journal has a file with the id of its cluster, because journal.dir can outlive a cluster. Readers get only the journals of the
// current one. The others stay until their space is needed.

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"baton/internal/sealed"
)

var clusterFormat = sealed.Format{Kind: "baton-journal-cluster", Version: 1, Limit: 1 << 20}

func (d *directory) clusterFile(o Origin) string { return filepath.Join(d.dir(o), "cluster") }

// clusterOf returns "" for a journal that does not know its cluster.
func (d *directory) clusterOf(o Origin) string {
	id, _ := clusterFormat.Read(d.clusterFile(o))
	return string(id)
}

func (d *directory) clusters() (own, shown string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.own, d.shown
}

// label gives a journal this Baton's cluster if it has none. A process changes its cluster only before it has worked with one, so its
// journal follows.
func (d *directory) label(o Origin, live bool) error {
	id, _ := d.clusters()
	has := d.clusterOf(o)
	if id == "" || has == id || has != "" && !live {
		return nil
	}
	if _, err := os.Stat(d.dir(o)); errors.Is(err, fs.ErrNotExist) {
		return nil // it was pruned meanwhile
	}
	return clusterFormat.Write(d.clusterFile(o), []byte(id))
}

// SetCluster says which cluster this Baton has, and whose journals readers get. These differ while ZooKeeper has another cluster. The
// journals that do not know theirs yet belong to the first one.
func (j *Journal) SetCluster(own, shown string) error {
	if j == nil || j.o.Sink != nil {
		return nil
	}
	j.d.mu.Lock()
	j.d.own, j.d.shown = own, shown
	j.d.mu.Unlock()
	all, err := j.d.origins()
	for _, o := range all {
		err = errors.Join(err, j.d.label(o, o == j.origin))
	}
	return err
}

// isCurrent reports whether a journal is not known to be of another cluster.
func (d *directory) isCurrent(o Origin) bool {
	_, id := d.clusters()
	has := d.clusterOf(o)
	return id == "" || has == "" || has == id
}

// currentOrigins is origins without the journals of other clusters.
func (d *directory) currentOrigins() ([]Origin, error) {
	all, err := d.origins()
	return slices.DeleteFunc(all, func(o Origin) bool { return !d.isCurrent(o) }), err
}
