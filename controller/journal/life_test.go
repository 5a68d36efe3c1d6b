package journal

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"baton/controller/journal/entry"
)

// live runs the journal of one process while do runs.
func live(t *testing.T, dir string, do func(*Journal)) {
	j := New(Options{Dir: dir, MaxBytes: 1 << 20, Baton: 7, Log: zap.NewNop(), Metrics: &counts{}})
	ctx, cancel := context.WithCancel(t.Context())
	go j.Run(ctx)
	time.Sleep(time.Second)
	do(j)
	cancel()
	time.Sleep(time.Minute)
}

func events(t *testing.T, j *Journal, f entry.Filter) entry.EventList {
	t.Helper()
	time.Sleep(time.Second)
	list, err := j.Events(t.Context(), f)
	if err != nil {
		t.Fatal(err)
	}
	return list
}

func TestTheNextProcessTellsOfACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "journal")
		live(t, dir, func(*Journal) {})
		var killed time.Time
		live(t, dir, func(j *Journal) {
			if got := events(t, j, entry.Filter{}).Events; len(got) > 0 {
				t.Errorf("after a shutdown: %+v", got)
			}
			time.Sleep(time.Hour)
			j.Kill()
			killed = time.Now()
		})
		live(t, dir, func(j *Journal) {
			got := events(t, j, entry.Filter{}).Events
			if len(got) != 1 || !strings.Contains(got[0].Text, "Baton 7 has crashed") || killed.Sub(got[0].Time).Abs() > touchEvery {
				t.Errorf("after a crash at %v: %+v", killed, got)
			}
		})
	})
}

// A file in the place of the journal's directory makes each write fail.
func TestAnswersSayWhatTheJournalLacks(t *testing.T) {
	for _, restarts := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "journal")
			lacks := func(j *Journal, f entry.Filter, want int) {
				t.Helper()
				list := events(t, j, f)
				if a, err := j.Select(t.Context(), f); err != nil || len(a.Missing) != want || len(list.Missing) != want {
					t.Errorf("restarts: %t, %+v: %v, %q, %q", restarts, f, err, a.Missing, list.Missing)
				}
			}
			begun := time.Now()
			afterwards := func(j *Journal) {
				time.Sleep(time.Minute)
				lacks(j, entry.Filter{Topic: "t", Until: begun.Add(3 * time.Second)}, 1)
				lacks(j, entry.Filter{Since: time.Now()}, 0)
				if j.Failure() != nil {
					t.Error(j.Failure())
				}
			}
			live(t, dir, func(j *Journal) {
				blocker := j.d.dir(j.origin)
				if err := os.WriteFile(blocker, nil, 0o600); err != nil {
					t.Fatal(err)
				}
				j.Add(1, entry.Entry{Kind: entry.Command})
				time.Sleep(time.Minute)
				lacks(j, entry.Filter{Topic: "t"}, 1)
				lacks(j, entry.Filter{Until: begun}, 0)
				if !restarts {
					_ = os.Remove(blocker)
					afterwards(j)
				}
			})
			if restarts {
				live(t, dir, afterwards)
			}
		})
	}
}
