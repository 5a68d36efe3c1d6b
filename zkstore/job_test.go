package zkstore

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/cluster/job"
	"baton/zkstore/internal/servertest"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

func jobOf(id string, steps int) job.Job {
	j := job.Job{Head: job.Head{ID: id, Command: "balance", Since: 1000, Steps: steps, Rate: 30e6, State: job.Running}}
	for i := range steps {
		j.Steps = append(j.Steps, job.Step{Topic: "orders", Created: 7, Partition: int32(i), Before: []int32{1, 2}, After: []int32{3, 2}})
	}
	return j
}

func startJob(t *testing.T, s *Session, j job.Job) {
	t.Helper()
	if err := s.Jobs.StartJob(t.Context(), j); err != nil {
		t.Fatal(err)
	}
}

func pauseJob(h *job.Head) error {
	h.State = job.Paused
	return nil
}

func markEnded(t *testing.T, s *Session) {
	t.Helper()
	if _, err := s.Jobs.ChangeJob(t.Context(), func(h *job.Head) error { h.State = job.Ended; return nil }); err != nil {
		t.Fatal(err)
	}
}

// expectOnlyJob checks the stored job, and that no other job has steps.
func expectOnlyJob(t *testing.T, s *Session, want job.Job) {
	t.Helper()
	if got, err := s.Jobs.ReadJob(t.Context()); err != nil || got == nil || !reflect.DeepEqual(*got, want) {
		t.Fatalf("job %s is not stored as it was started: %v", want.ID, err)
	}
	if ids, err := s.tree.Children(t.Context(), znode.PathJobs); err != nil || !slices.Equal(ids, []string{want.ID}) {
		t.Errorf("%s has %v, %v", znode.PathJobs, ids, err)
	}
}

// The format is released: later releases have to read it.
func TestJobFormat(t *testing.T) {
	a, b := pair(t)
	if j, err := a.Jobs.ReadJob(t.Context()); j != nil || err != nil {
		t.Errorf("before the first job: %v, %v", j, err)
	}
	if _, err := a.Jobs.ChangeJob(t.Context(), pauseJob); !errors.Is(err, ErrNoJob) {
		t.Errorf("before the first job: %v", err)
	}
	j := jobOf("a", 1)
	j.Who, j.Leaving, j.Steps[0].Size, j.Steps[0].LogDirs = "ann", []int32{1}, 9, []string{"/d", "any"}
	startJob(t, a, j)
	for path, want := range map[string]string{
		znode.PathJob: `{"version":1,"data":{"id":"a","command":"balance","who":"ann","sinceMs":1000,"steps":1,"rate":30000000,"leaving":[1],` +
			`"state":"running"}}`,
		znode.PathJobs + "/a": `{"version":1,"parts":1}`,
		znode.PathJobs + "/a/0000": `{"version":1,"steps":[{"topic":"orders","created":7,"partition":0,"before":[1,2],"after":[3,2],"size":9,` +
			`"logDirs":["/d","any"]}]}`,
	} {
		if n, err := b.get(t.Context(), path); err != nil || string(n.data) != want {
			t.Errorf("%s: %s, %v", path, n.data, err)
		}
	}
}

func TestJobPartsFitIntoZnodes(t *testing.T) {
	long := jobOf("a", 1500)
	for i := range long.Steps {
		long.Steps[i].Topic = strings.Repeat("t", 249)
		for b := range int32(50) {
			long.Steps[i].After = append(long.Steps[i].After, 1_000_000_000+b)
		}
	}
	a, b := pair(t)
	for _, c := range []struct {
		job   job.Job
		parts int
	}{{long, 3}, {jobOf("b", znode.MaxStepsOfPart+1), 2}, {jobOf("c", 0), 0}} {
		startJob(t, a, c.job)
		expectOnlyJob(t, b, c.job)
		if names, err := b.tree.Children(t.Context(), znode.JobDirectory(c.job.ID)); len(names) != c.parts {
			t.Errorf("job %s has the parts %v, %v", c.job.ID, names, err)
		}
		markEnded(t, b)
	}
}

func TestInvalidJobsAreNotStored(t *testing.T) {
	a, _ := pair(t)
	for want, spoil := range map[string]func(*job.Job){
		"an id":            func(j *job.Job) { j.ID = "../x" },
		"a positive rate":  func(j *job.Job) { j.Rate = 0 },
		"distinct brokers": func(j *job.Job) { j.Steps[0].After = []int32{3, 3} },
		"do not fit":       func(j *job.Job) { j.Steps[0].LogDirs = []string{strings.Repeat("d", znode.MaxSize), "any"} },
		"a description":    func(j *job.Job) { j.Why = strings.Repeat("w", znode.MaxSize) },
	} {
		j := jobOf("a", 1)
		spoil(&j)
		if err := a.Jobs.StartJob(t.Context(), j); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
	if ids, _ := a.tree.Children(t.Context(), znode.PathJobs); len(ids) > 0 {
		t.Errorf("the jobs %v have steps", ids)
	}
}

func TestOneOfSeveralStartsWins(t *testing.T) {
	a, b := pair(t)
	for round := range 5 {
		var all sync.WaitGroup
		started := make(chan job.Job, 4)
		for i, s := range []*Session{a, b, a, b} {
			all.Go(func() {
				j := jobOf(fmt.Sprintf("%d-%d", round, i), i+1)
				err := s.Jobs.StartJob(t.Context(), j)
				if _, running := errors.AsType[*JobRunningError](err); err == nil {
					started <- j
				} else if !running {
					t.Error(err)
				}
			})
		}
		if all.Wait(); len(started) != 1 {
			t.Fatalf("%d jobs have started", len(started))
		}
		expectOnlyJob(t, a, <-started)
		markEnded(t, b)
	}
}

// A crash between the steps and the head leaves steps that no head names. They are no job, and the next start deletes them.
func TestInterruptedStartOfAJob(t *testing.T) {
	a, b := pair(t)
	write(t, b, znode.PathJobs+"/crashed", `{"version":1,"parts":2}`)
	write(t, b, znode.PathJobs+"/crashed/0000", `{"version":1,"steps":[]}`)
	if j, err := a.Jobs.ReadJob(t.Context()); j != nil || err != nil {
		t.Errorf("%v, %v", j, err)
	}
	startJob(t, a, jobOf("a", 2))
	expectOnlyJob(t, b, jobOf("a", 2))
}

func TestJobWritesSurviveLostReplies(t *testing.T) {
	servertest.InFakeTimeIfShort(t, func(t *testing.T) {
		addr, chroot := servertest.Shared(t)
		p := newProxy(t, addr)
		s := open(t, Config{Servers: []string{p.addr()}, Chroot: chroot, SessionTimeout: 20 * time.Second})
		p.loseReply(int32(jute.OpMulti))
		startJob(t, s, jobOf("a", 2))
		within(t, "the lost reply", p.lost)
		startJob(t, s, jobOf("a", 2)) // as after a lost reply to the write of the head
		expectOnlyJob(t, s, jobOf("a", 2))
		p.loseReply(int32(jute.OpMulti))
		h, err := s.Jobs.ChangeJob(t.Context(), pauseJob)
		within(t, "the lost reply", p.lost)
		if n, _ := s.get(t.Context(), znode.PathJob); err != nil || h.State != job.Paused || n.stat.Version != 1 {
			t.Errorf("state %s, version %d, %v", h.State, n.stat.Version, err)
		}
	})
}

func TestDamagedStepsAreNamed(t *testing.T) {
	const part = znode.PathJobs + "/a/0000"
	for content, want := range map[string]string{
		"":                         part + ": expected the steps that /baton/job names",
		`{"version":2}`:            part + `: expected "version" 1`,
		`{"version":1,"steps":[]}`: znode.PathJobs + "/a: expected 2 steps",
		`{"version":1,"steps":[{"topic":"t","before":[1],"after":[]}]}`: part + ": expected a step with",
	} {
		a, b := pair(t)
		startJob(t, a, jobOf("a", 2))
		if write(t, b, part, content); content == "" {
			erase(t, b, part)
		}
		if j, err := a.Jobs.ReadJob(t.Context()); j != nil || !errors.Is(err, znode.ErrInvalid) || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %v", content, err)
		}
	}
}
