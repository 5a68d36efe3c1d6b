package backups

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"testing"
	"time"

	"baton/zkstore/backupdir"
)

// shelf is a backup.dir without files, for a cluster of which only the numbers of topics are known.
type shelf struct {
	retention
	t               *testing.T
	now             time.Time
	series          int
	topics, created int
	files           []backupdir.Candidate
}

func newShelf(t *testing.T, count, topics int) *shelf {
	return &shelf{retention: retention{15 * time.Minute, count}, t: t, now: time.Date(2026, 5, 1, 8, 7, 0, 0, time.UTC), series: 1,
		topics: topics, created: topics}
}

// save lets time pass, creates and deletes topics, and returns the path of the next backup.
func (s *shelf) save(after time.Duration, created, deleted int) string {
	s.now, s.created, s.topics = s.now.Add(after), s.created+created, s.topics+created-deleted
	c := backupdir.Candidate{File: backupdir.File{Series: s.series, Saved: s.now}}
	head := fmt.Sprintf(`{"partitions":%d,"znodes":%[1]d,"mark":{"topics":%[1]d,"znodes":{"/brokers/topics":{"children_created":%d}}}}`,
		s.topics, s.created)
	if err := json.Unmarshal([]byte(head), &c.Head); err != nil {
		s.t.Fatal(err)
	}
	c.Path = c.Name()
	s.files = append(s.files, c)
	obsolete := s.obsolete(s.files)
	s.files = slices.DeleteFunc(s.files, func(c backupdir.Candidate) bool { return slices.Contains(obsolete, c.Path) })
	return c.Path
}

func (s *shelf) idle(d time.Duration) {
	for range d / s.interval {
		s.save(s.interval, 0, 0)
	}
}

func (s *shelf) has(path string) bool {
	return slices.ContainsFunc(s.files, func(c backupdir.Candidate) bool { return c.Path == path })
}

func TestWithoutChangesCountBackupsStay(t *testing.T) {
	for _, count := range []int{1, 2, 24} {
		s := newShelf(t, count, 10)
		if s.idle(day); len(s.files) != count {
			t.Errorf("%d backups stay, expected %d", len(s.files), count)
		}
	}
}

func TestConstantChangesCoverTheSameTime(t *testing.T) {
	s := newShelf(t, 24, 10)
	s.idle(day)
	for range day / time.Minute {
		s.save(time.Minute, 1, 0)
		if covered := s.now.Sub(s.files[0].Saved); covered < 23*s.interval || len(s.files) > 24+2 {
			t.Fatalf("%d backups cover %v", len(s.files), covered)
		}
	}
}

func TestLastBackupBeforeALargeLossStays(t *testing.T) {
	for name, lose := range map[string]func(*shelf){
		"at once":       func(s *shelf) { s.save(time.Minute, 0, 99) },
		"a third":       func(s *shelf) { s.save(time.Minute, 0, 35) },
		"created again": func(s *shelf) { s.save(time.Minute, 120, 100) },
		"twice": func(s *shelf) {
			s.save(time.Minute, 0, 90)
			s.save(time.Minute, 20, 0)
			s.save(time.Minute, 0, 29)
		},
		"in portions, across midnight": func(s *shelf) {
			for range 30 {
				s.save(time.Hour, 0, 3)
			}
		},
		"in portions, and created again": func(s *shelf) {
			for range 30 {
				s.save(time.Minute, 3, 3)
			}
		},
		"before a restore": func(s *shelf) {
			s.save(time.Minute, 0, 99)
			s.series++
		},
	} {
		s := newShelf(t, 2, 99)
		s.idle(time.Hour)
		last := s.save(time.Minute, 1, 0)
		lose(s)
		if s.idle(4 * day); !s.has(last) || len(s.files) > 2+len(lossRanks)+1 {
			t.Errorf("%s: %s stays: %t, among %d", name, last, s.has(last), len(s.files))
		}
		if named := choices(s.files); !slices.ContainsFunc(named, func(c backupdir.Candidate) bool { return c.Path == last }) {
			t.Errorf("%s: the verdict names %d backups, and not %s", name, len(named), last)
		}
	}
}

func TestEarlierDeletionsHideNoLoss(t *testing.T) {
	s := newShelf(t, 2, 100)
	s.idle(time.Hour)
	s.save(time.Minute, 0, 5)
	s.idle(time.Hour)
	last := s.save(time.Minute, 1, 0)
	s.save(time.Minute, 0, 90)
	if s.idle(3 * day); !s.has(last) {
		t.Errorf("%s is deleted", last)
	}
}

func TestSmallDeletionKeepsNoBackupForLong(t *testing.T) {
	s := newShelf(t, 2, 100)
	s.idle(time.Hour)
	s.save(time.Minute, 0, 5)
	if len(choices(s.files)) != 1 {
		t.Error("the verdict names an earlier backup")
	}
	if s.idle(2 * day); len(s.files) != 2 {
		t.Errorf("%d backups stay", len(s.files))
	}
}

func TestDeletionsAllDayFillNoDisk(t *testing.T) {
	s := newShelf(t, 2, 200)
	before := s.save(time.Minute, 0, 0)
	s.save(time.Minute, 0, 197)
	for i := range int(12 * day / (10 * time.Minute)) {
		if s.save(10*time.Minute, i%17, (i+16)%17*min(i, 1)); len(s.files) > 2+2+2*len(lossRanks)+maxOldLosses {
			t.Fatalf("%d backups stay", len(s.files))
		}
	}
	if !s.has(before) {
		t.Error("the daily deletions have displaced the backup from before the largest loss")
	}
}

func TestDamagedBackupsDisplaceNoIntactOne(t *testing.T) {
	s := newShelf(t, 3, 10)
	s.idle(time.Hour)
	unreadable, intact, damaged := s.files[0].Path, s.files[1].Path, s.files[2].Path
	s.files[0] = backupdir.Candidate{File: s.files[0].File, Damage: &fs.PathError{Op: "open", Err: fs.ErrPermission}}
	s.files[2] = backupdir.Candidate{File: s.files[2].File, Damage: errors.New("truncated")}
	s.series++
	if s.idle(day); !s.has(unreadable) || !s.has(intact) || !s.has(damaged) {
		t.Errorf("%d backups stay", len(s.files))
	}
}
