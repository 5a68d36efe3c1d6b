package backups

import (
	"errors"
	"os"
	"slices"
	"time"

	"baton/analysis/verdict"
	"baton/zkstore/backupdir"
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

// restorable returns the backups of a cluster that the verdict names.
func restorable(dir, cluster string) (out []verdict.Backup) {
	all, _ := backupdir.Candidates(dir) // the verdict then says that there is none
	all = slices.DeleteFunc(all, func(c backupdir.Candidate) bool { return c.Damage != nil || c.Head.Mark.ClusterID != cluster })
	for i, c := range choices(all) {
		out = append(out, verdict.Backup{Path: c.Path, Saved: c.Saved, Topics: c.Head.Mark.Topics, Partitions: c.Head.Partitions,
			Restored: c.Head.Mark.Restored, Zxid: c.Head.Mark.Zxid, Incomplete: len(c.Head.Gaps.Describe()) > 0, Earlier: i > 0})
	}
	return out
}

// maxEarlierChoices keeps the verdict short.
const maxEarlierChoices = 3

// choices returns the newest of some intact backups, and then those from before a large loss, the ones with the most topics first.
func choices(all []backupdir.Candidate) (earlier []backupdir.Candidate) {
	if len(all) == 0 {
		return nil
	}
	newest, lost := all[len(all)-1], map[string]bool{}
	for _, l := range beforeLosses(all) {
		// The deleted topics may be younger than a backup, so one from when the cluster was much smaller is no choice.
		lost[l.Path] = l.HasManyMoreThan(newest) || l.Series == newest.Series && l.isLargeUntil(newest) && !newest.HasManyMoreThan(l.Candidate)
	}
	for i, c := range slices.Backward(all[:len(all)-1]) {
		if lost[c.Path] || c.Series != all[i+1].Series && c.HasManyMoreThan(newest) {
			earlier = append(earlier, c)
		}
	}
	slices.SortStableFunc(earlier, func(a, b backupdir.Candidate) int { return b.Head.Mark.Topics - a.Head.Mark.Topics })
	return slices.Insert(earlier[:min(len(earlier), maxEarlierChoices)], 0, newest)
}
