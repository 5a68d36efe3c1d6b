// Package backupdir names and lists the backups of ZooKeeper in a directory, and says what each one has.
package backupdir

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"baton/internal/sealed"
	"baton/zkstore/backup"
)

// File is a backup in a directory. The backups of a series continue each other. Another cluster or a restored tree begins the next one.
type File struct {
	Path   string // absolute
	Series int    // 0 for a file that an operator has named
	Saved  time.Time
}

const timeInName = "20060102T150405.000Z"

// Name returns the name that a Baton gives the file.
func (f File) Name() string {
	return fmt.Sprintf("zookeeper-%04d-%s.backup", f.Series, f.Saved.UTC().Format(timeInName))
}

// parseName returns false for a file that an operator has named.
func parseName(dir, name string) (f File, ours bool) {
	series, saved, _ := strings.Cut(strings.TrimSuffix(strings.TrimPrefix(name, "zookeeper-"), ".backup"), "-")
	f.Series, _ = strconv.Atoi(series)
	f.Saved, _ = time.Parse(timeInName, saved)
	f.Path, _ = filepath.Abs(filepath.Join(dir, name))
	if f.Name() != name {
		return File{Path: f.Path}, false
	}
	return f, true
}

// Listing has the files of a directory, as far as their names tell.
type Listing struct {
	Saved   []File   // the backups that a Baton has saved, oldest first
	Partial []string // the paths of those that were interrupted
	others  []File
}

// List opens no file.
func List(dir string) (l Listing, _ error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		name, _, interrupted := strings.Cut(e.Name(), sealed.Partial)
		switch f, ours := parseName(dir, name); {
		case ours && interrupted:
			l.Partial = append(l.Partial, filepath.Join(dir, e.Name()))
		case ours:
			l.Saved = append(l.Saved, f)
		case !interrupted:
			l.others = append(l.others, f)
		}
	}
	slices.SortStableFunc(l.Saved, func(a, b File) int { return a.Series - b.Series })
	return l, err
}

// Candidate is a backup with what it has.
type Candidate struct {
	File
	Head   backup.BackupHead
	Damage error // why it cannot be restored; Head is empty then
}

// Read verifies the checksum of the file, and reads its description.
func (f File) Read() Candidate {
	head, err := backup.ReadHead(f.Path)
	if err != nil {
		return Candidate{File: f, Damage: err}
	}
	return Candidate{File: f, Head: head}
}

// Candidates reads the backups of a directory, and returns them oldest first. A file that an operator has named counts if it is an intact
// backup.
func Candidates(dir string) (out []Candidate, _ error) {
	l, err := List(dir)
	for _, f := range l.Saved {
		out = append(out, f.Read())
	}
	for _, f := range l.others {
		if info, err := os.Stat(f.Path); err != nil || !info.Mode().IsRegular() {
			continue
		}
		if c := f.Read(); c.Damage == nil {
			c.Saved = c.Head.Mark.Seen
			at := len(out)
			for at > 0 && out[at-1].Saved.After(c.Saved) {
				at--
			}
			out = slices.Insert(out, at, c)
		}
	}
	return out, err
}

// IsLargeLoss reports whether a number of topics or partitions has fallen by more than a quarter.
func IsLargeLoss(before, after int) bool { return 4*after < 3*before }

// HasManyMoreThan reports whether the step from c to a later backup is a large loss of topics or partitions.
func (c Candidate) HasManyMoreThan(later Candidate) bool {
	return IsLargeLoss(c.Head.Mark.Topics, later.Head.Mark.Topics) || IsLargeLoss(c.Head.Partitions, later.Head.Partitions)
}
