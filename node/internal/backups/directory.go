package backups

import (
	"errors"
	"os"
	"slices"
	"time"

	"baton/internal/report/backupdir"
)

// directory is backup.dir. It reads an intact file only once, unless that changes.
type directory struct {
	path  string
	known map[string]knownFile
}

type knownFile struct {
	backupdir.Candidate
	size     int64
	modified time.Time
}

func (d *directory) read(f backupdir.File) backupdir.Candidate {
	info, err := os.Stat(f.Path)
	if err != nil {
		return backupdir.Candidate{File: f, Damage: err}
	}
	k, known := d.known[f.Path]
	if !known || k.Damage != nil || k.size != info.Size() || !k.modified.Equal(info.ModTime()) {
		k = knownFile{f.Read(), info.Size(), info.ModTime()}
		d.known[f.Path] = k
	}
	return k.Candidate
}

// newest returns the last backup that a Baton has saved. Its path is empty if there is none. The next backup reports a directory that
// cannot be used.
func (d *directory) newest() backupdir.Candidate {
	l, _ := backupdir.List(d.path)
	if len(l.Saved) == 0 {
		return backupdir.Candidate{}
	}
	return d.read(l.Saved[len(l.Saved)-1])
}

// prune deletes the obsolete backups, and the files of interrupted ones. It calls pause before it reads a file.
func (d *directory) prune(r retention, pause func()) error {
	l, err := backupdir.List(d.path)
	if err != nil {
		return err
	}
	var all []backupdir.Candidate
	present := map[string]knownFile{}
	for _, f := range l.Saved {
		pause()
		all = append(all, d.read(f))
		present[f.Path] = d.known[f.Path]
	}
	d.known = present
	for _, path := range append(l.Partial, r.obsolete(all)...) {
		err = errors.Join(err, os.Remove(path))
	}
	return err
}

// newestOf returns the newest intact backup of a cluster. Its path is empty if there is none.
func newestOf(dir, cluster string) backupdir.File {
	l, _ := backupdir.List(dir)
	for _, f := range slices.Backward(l.Saved) {
		if c := f.Read(); c.Damage == nil && c.Head.Mark.ClusterID == cluster {
			return f
		}
	}
	return backupdir.File{}
}
