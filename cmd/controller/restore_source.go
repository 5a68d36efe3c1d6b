package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"baton/admin"
	"baton/analysis/explain"
	"baton/internal/phrase"
	"baton/zkstore/backup"
	"baton/zkstore/backupdir"
)

// backupSource is the backup that `restore` has read, with those that the operator could take instead.
type backupSource struct {
	*backup.Backup
	file       string
	candidates []backupdir.Candidate // newest first
	chosen     int                   // the index of the file among them
	directory  bool                  // the operator has named the directory, and not the file
}

func (s backupSource) name() string {
	if s.file == standardStream {
		return "standard input"
	}
	return s.file
}

func (g *backupCommands) readBackupSource(ctx context.Context, arg string) (backupSource, error) {
	ctx, cancel := g.src.withTimeout(ctx)
	defer cancel()
	s := &backupSource{file: arg}
	if err := beforeEnd(ctx, "reading "+s.name(), func() error { return g.readInto(s) }); err != nil {
		return backupSource{}, g.src.withTimeoutHint(ctx, err)
	}
	return *s, nil
}

func (g *backupCommands) readInto(s *backupSource) (err error) {
	if s.file == standardStream {
		if g.term.tty {
			return admin.Usage("standard input is a terminal: expected a backup from a pipe or a file")
		}
		s.Backup, err = backup.ReadFrom(s.name(), g.term.in)
		return err
	}
	f, err := os.Open(s.file) // it waits for the writer of a named pipe
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // opened for reading
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if info.IsDir() {
		return s.readNewest()
	}
	if s.Backup, err = backup.ReadFrom(s.file, f); err == nil && info.Mode().IsRegular() {
		s.addNeighbours()
	}
	return err
}

func (s *backupSource) readNewest() (err error) {
	if s.candidates, err = backupdir.Candidates(s.file); err != nil {
		return err
	}
	slices.Reverse(s.candidates)
	s.chosen, s.directory = slices.IndexFunc(s.candidates, func(c backupdir.Candidate) bool { return c.Damage == nil }), true
	switch {
	case len(s.candidates) == 0:
		return fmt.Errorf("the directory %s has no backup that this user can read", s.file)
	case s.chosen < 0:
		return fmt.Errorf("the directory %s has no usable backup: %w", s.file, s.candidates[0].Damage)
	}
	s.file = s.candidates[s.chosen].Path
	s.Backup, err = backup.Read(s.file)
	return err
}

// addNeighbours finds the other backups of the same cluster beside a named file.
func (s *backupSource) addNeighbours() {
	path, _ := filepath.Abs(s.file)
	all, _ := backupdir.Candidates(filepath.Dir(path)) // the file is enough for a restore
	all = slices.DeleteFunc(all, func(c backupdir.Candidate) bool { return c.Head.Mark.ClusterID != s.Mark.ClusterID })
	slices.Reverse(all)
	if at := slices.IndexFunc(all, func(c backupdir.Candidate) bool { return c.Path == path }); at >= 0 {
		s.candidates, s.chosen = all, at
	}
}

// fullerCandidate returns the index of the largest earlier backup that has many more topics or partitions than the chosen one, or -1.
func (s backupSource) fullerCandidate() int {
	best := -1
	for i, c := range s.candidates {
		if i > s.chosen && c.Head.Mark.ClusterID == s.Mark.ClusterID && c.HasManyMoreThan(s.candidates[s.chosen]) &&
			(best < 0 || c.HasManyMoreThan(s.candidates[best])) {
			best = i
		}
	}
	return best
}

// warnings returns the lines with which the plan begins if another backup may be the better one.
func (s backupSource) warnings() (lines []string) {
	if i := s.fullerCandidate(); i >= 0 {
		lines = append(lines, fmt.Sprintf("Warning: this backup has %s, but an earlier one has %s. If they were removed by mistake, restore %s.",
			topicsIn(s.BackupHead), topicsIn(s.candidates[i].Head), phrase.Quote(s.candidates[i].Path)))
	}
	if s.directory && s.chosen > 0 {
		lines = append(lines, "Warning: the newest backup cannot be used: "+phrase.Printable(s.candidates[0].Damage.Error())+".")
	}
	return lines
}

func topicsIn(h backup.BackupHead) string {
	return phrase.Many(h.Mark.Topics, "topic") + " with " + phrase.Many(h.Partitions, "partition")
}

// listCandidates returns the lines of the plan that say what each backup has. Of a run with the same numbers, it lists the newest.
func (s backupSource) listCandidates() []string {
	if len(s.candidates) < 2 {
		return nil
	}
	var rows []string
	fuller, previous := s.fullerCandidate(), ""
	for i, c := range s.candidates {
		has := s.describeCandidate(c)
		row := fmt.Sprintf("  %s, from %s: %s", phrase.Printable(filepath.Base(c.Path)), explain.Stamp(c.Saved), has)
		switch {
		case i == s.chosen:
			rows = append(rows, row+" (this one)")
		case i == fuller || has != previous && len(rows) < maxListed:
			rows = append(rows, row)
		}
		previous = has
	}
	if more := len(s.candidates) - len(rows); more > 0 {
		rows = append(rows, fmt.Sprintf("  and %d more; -o json has them", more))
	}
	return append([]string{"The backups in that directory, newest first:"}, rows...)
}

func (s backupSource) describeCandidate(c backupdir.Candidate) string {
	switch {
	case c.Damage != nil:
		return "unusable"
	case c.Head.Mark.ClusterID != s.Mark.ClusterID:
		return topicsIn(c.Head) + " of cluster " + phrase.Printable(c.Head.Mark.ClusterID)
	case len(c.Head.Gaps.Describe()) > 0:
		return topicsIn(c.Head) + ", incomplete"
	}
	return topicsIn(c.Head)
}

// backupCandidate is a backup in the output of `restore`.
type backupCandidate struct {
	File       string    `json:"file"`
	ClusterID  string    `json:"clusterId,omitempty"`
	Saved      time.Time `json:"saved"`
	Topics     int       `json:"topics"`
	Partitions int       `json:"partitions"`
	Error      string    `json:"error,omitempty"` // why it cannot be restored
}

func (s backupSource) summarizeCandidates() (out []backupCandidate) {
	for _, c := range s.candidates {
		summary := backupCandidate{c.Path, c.Head.Mark.ClusterID, c.Saved, c.Head.Mark.Topics, c.Head.Partitions, ""}
		if c.Damage != nil {
			summary.Error = c.Damage.Error()
		}
		out = append(out, summary)
	}
	return out
}
