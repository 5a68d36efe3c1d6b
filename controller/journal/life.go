package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"baton/cluster/news"
	"baton/controller/journal/entry"
)

// A process cannot record its own crash, nor that it cannot record. So it keeps an empty file, whose name and time need no room on the
// disk. The next process finds that file only if there is something to tell.

// touchEvery is how exact the time of a crash is. After a power failure, the file system may have lost a few seconds more.
const touchEvery = 2 * time.Second

// The states of that file. Its time is the last sign of life, or the first failed write.
const (
	running = "running"
	failing = "failing"
)

func (j *Journal) lifeFile(state string) string {
	return filepath.Join(j.o.Dir, fmt.Sprint(state, "-", j.o.Baton))
}

// Failure says since when and why a journal cannot be written.
type Failure struct {
	Since time.Time
	Why   string
}

// Failure returns nil if the journal is written, or off.
func (j *Journal) Failure() *Failure {
	if j == nil {
		return nil
	}
	return j.failure.Load()
}

// Kill ends the journal as kill -9 would, for a Baton that has no process of its own.
func (j *Journal) Kill() {
	if j != nil {
		j.killed.Store(true)
	}
}

// tellOfLastLife adds the entries that the last process could not write.
func (j *Journal) tellOfLastLife() {
	if j.o.Sink != nil {
		return
	}
	now := j.now()
	if info, err := os.Stat(j.lifeFile(failing)); err == nil {
		j.AddAt(now, 0, entry.OfGap(0, info.ModTime(), now))
	} else if info, err := os.Stat(j.lifeFile(running)); err == nil {
		text := fmt.Sprintf("Baton %d has crashed or lost power, and has started again at %s", j.o.Baton, now.UTC().Format("15:04:05Z"))
		note := entry.Note{Kind: news.BatonCrash, Text: text, About: &news.About{Baton: j.o.Baton, MS: now.Sub(info.ModTime()).Milliseconds()}}
		j.AddAt(info.ModTime(), 0, entry.Entry{Kind: entry.Noted, Notes: []entry.Note{note}})
	}
	j.touch()
}

// touch records that this process runs. It also ends a failure that has cost no entry.
func (j *Journal) touch() {
	if j.o.Sink != nil || j.killed.Load() || j.Failure() != nil && j.missing > 0 {
		return
	}
	now := j.now()
	err := os.Chtimes(j.lifeFile(running), now, now)
	if errors.Is(err, fs.ErrNotExist) {
		if err = j.d.prepare(); err == nil {
			err = os.WriteFile(j.lifeFile(running), nil, 0o600)
		}
		if err == nil {
			_ = os.Remove(j.lifeFile(failing))
			err = os.Chtimes(j.lifeFile(running), now, now)
		}
	}
	if err != nil {
		j.fail(err)
	} else {
		j.recovered()
	}
}

// markGap lets the next process know that entries are missing. On a read-only disk it cannot.
func (j *Journal) markGap() {
	if j.o.Sink == nil {
		_ = os.Rename(j.lifeFile(running), j.lifeFile(failing))
	}
}

func (j *Journal) endLife() {
	if j.o.Sink == nil && !j.killed.Load() {
		_ = os.Remove(j.lifeFile(running))
	}
}

// unwritten describes the entries that this journal lacks now, if a filter may select some.
func (j *Journal) unwritten(f entry.Filter) entry.Answer {
	failure := j.Failure()
	if failure == nil || !f.Until.IsZero() && f.Until.Before(failure.Since) {
		return entry.Answer{}
	}
	text := fmt.Sprintf("the entries of Baton %d since %s, because it cannot write its journal: %s", j.o.Baton,
		failure.Since.UTC().Format(time.RFC3339), failure.Why)
	return entry.Answer{Journals: []entry.Holding{{Origin: j.origin.String(), Ranges: [][2]uint64{}, Unwritten: text}}}
}
