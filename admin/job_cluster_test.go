package admin_test

import (
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/admin"
	"baton/analysis/balance"
	"baton/cluster/job"
	"baton/internal/sleep"
	"baton/testbed/simzk"
)

// shrink is the plan that takes the replica of orders-0 away from broker 3.
func shrink() balance.Plan {
	return balance.Plan{Command: "shrink", Steps: []job.Step{{Topic: "orders", Before: []int32{1, 2, 3}, After: []int32{1, 2}}}}
}

// awaitJob waits until a Baton shows the job in a state.
func (b *baton) awaitJob(state job.State) (p *job.Progress) {
	b.c.Helper()
	for range 120 {
		var err error
		p, err = b.client.Job(b.c.Context())
		if b.c.must(err); p != nil && p.State == state {
			return p
		}
		time.Sleep(time.Second)
	}
	b.c.Fatalf("the job is not %s: %+v", state, p)
	return nil
}

func (b *baton) changeJob(action admin.JobAction) admin.JobChanged {
	b.c.Helper()
	changed, err := b.client.ChangeJob(b.c.Context(), action, admin.JobChange{}, ann)
	b.c.must(err)
	return changed
}

// putPausedJob stores a job that has not begun its step.
func (c *cluster) putPausedJob() {
	c.put("/baton/jobs/a", `{"version":1,"parts":1}`)
	c.put("/baton/jobs/a/0000", `{"version":1,"steps":[{"topic":"orders","partition":0,"before":[1,2,3],"after":[1,2]}]}`)
	c.put("/baton/job", `{"version":1,"data":{"id":"a","command":"shrink","steps":1,"rate":1000000,"state":"paused"}}`)
}

func TestJobFromAStandby(t *testing.T) {
	inCluster(t, false, func(c *cluster, active, standby, _ *baton) {
		ctx := c.Context()
		if p, err := standby.client.Job(ctx); p != nil || err != nil {
			c.Errorf("before the first job: %+v, %v", p, err)
		}
		// This request needs several messages through ZooKeeper.
		plan, noise := shrink(), make([]string, 40_000)
		for i := range noise {
			noise[i] = rand.Text()
		}
		plan.Command += " " + strings.Join(noise, "")
		started, err := standby.client.StartJob(ctx, plan, ann, nil)
		if c.must(err); started.Why != ann.Why || !strings.Contains(started.Who, "via Baton 2000002") || len(started.Command) > 2000 {
			c.Errorf("started: %+v", started)
		}
		if p := standby.awaitJob(job.Ended); p.ID != started.ID || !p.Complete() {
			c.Errorf("ended: %+v", p)
		}
		steps, err := standby.client.JobSteps(ctx)
		if c.must(err); len(steps) != 1 || steps[0].State != job.StepDone || steps[0].Created == 0 {
			c.Errorf("steps: %+v", steps)
		}
		_, err = standby.client.StartJob(ctx, shrink(), ann, nil)
		c.wantError(err, admin.KindRefused, "orders-0 has the replicas 1, 2, and not 1, 2, 3 any more")
		if done := active.commands("shrink"); len(done) != 2 || done[0].Why != ann.Why {
			c.Errorf("the journal of the active Baton has %d commands", len(done))
		}
	})
}

// keepChanging triggers the watch on the children of a znode until ctx ends, and leaves them as they are.
func (c *cluster) keepChanging(ctx context.Context, path string) {
	for sleep.For(ctx, time.Millisecond) {
		_, _ = c.zk.Multi(&zk.CreateRequest{Path: path + "/9", Acl: zk.WorldACL(zk.PermAll)}, &zk.DeleteRequest{Path: path + "/9"})
	}
}

// The active Baton reads its own write of a job back from ZooKeeper. A script must not see the end of the previous job meanwhile.
func TestJobIsShownAsSoonAsItsCommandHasReturned(t *testing.T) {
	inCluster(t, false, func(c *cluster, active, standby, _ *baton) {
		c.putPausedJob()
		active.awaitJob(job.Paused)
		c.server.Inject(simzk.Fault{Do: simzk.DelayReply, Delay: 10 * time.Millisecond})
		ctx, stop := context.WithCancel(c.Context())
		defer stop()
		for _, path := range []string{"/brokers/ids", "/config/changes", "/admin/delete_topics", "/baton/ids", "/isr_change_notification"} {
			go c.keepChanging(ctx, path) // Baton reads these before the job
		}
		active.changeJob(admin.CancelJob)
		if p := active.status().Job; p != nil && p.State == job.Paused {
			c.Errorf("after the cancellation: %+v", p)
		}
		active.awaitJob(job.Ended)
		started, err := active.client.StartJob(c.Context(), shrink(), ann, nil)
		c.must(err)
		for _, b := range []*baton{active, standby} {
			if p, err := b.client.Job(c.Context()); err != nil || p.ID != started.ID {
				c.Errorf("after the start of %s: %+v, %v", started.ID, p, err)
			}
		}
	})
}

func TestJobIsChangedDuringAnotherCommand(t *testing.T) {
	inCluster(t, false, func(c *cluster, active, standby, _ *baton) {
		c.putPausedJob()
		active.awaitJob(job.Paused)
		_, err := active.client.StartJob(c.Context(), shrink(), ann, nil)
		c.wantError(err, admin.KindRefused, `the job "shrink" is paused`)
		_, err = standby.client.ChangeJob(c.Context(), admin.CancelJob, admin.JobChange{ID: "b"}, ann)
		c.wantError(err, admin.KindRefused, "the job is a, and not b")
		c.duringDrain.Store(new(func() {
			active.changeJob(admin.PauseJob)
			standby.changeJob(admin.CancelJob)
		}))
		c.must(standby.drain(c.Context(), 3))
		if p := standby.awaitJob(job.Ended); !p.Result.Cancelled || p.Done != 0 || len(standby.commands("job cancel")) != 2 {
			c.Errorf("ended: %+v", p)
		}
	})
}

func TestJobIsShownAndResumedDuringAFailover(t *testing.T) {
	inCluster(t, false, func(c *cluster, active, standby, _ *baton) {
		c.putPausedJob()
		standby.awaitJob(job.Paused)
		active.kill()
		standby.changeJob(admin.ResumeJob)
		if p := standby.awaitJob(job.Running); p.Waiting != 1 || len(p.Waits) != 1 || !strings.Contains(p.Waits[0].Text, "it is unknown") {
			c.Errorf("while the active Baton does not answer: %+v", p)
		}
		if p := standby.awaitJob(job.Ended); !p.Complete() {
			c.Errorf("ended: %+v", p)
		}
	})
}

// A new controller reads the job only after the cluster. It must not say meanwhile that there is none.
func TestJobIsShownJustAfterAClaim(t *testing.T) {
	inCluster(t, true, func(c *cluster, first, _, _ *baton) {
		c.putPausedJob()
		c.server.Inject(simzk.Fault{Do: simzk.DelayReply, Delay: 10 * time.Millisecond})
		taken := make(chan error, 1)
		go func() { taken <- first.client.Takeover(c.Context(), ann, nil) }()
		for len(taken) == 0 {
			if p, err := first.client.Job(c.Context()); p == nil && err == nil {
				c.Error("there is no job")
			}
			time.Sleep(10 * time.Millisecond)
		}
		c.must(<-taken)
	})
}

func TestJobWhileABrokerIsTheController(t *testing.T) {
	inCluster(t, true, func(c *cluster, first, second, _ *baton) {
		_, err := second.client.StartJob(c.Context(), shrink(), ann, nil)
		c.wantError(err, admin.KindRefused, "-o kafka")
		c.putPausedJob()
		var progress []string
		note := func(text string) { progress = append(progress, text) }
		c.must(first.client.Takeover(c.Context(), ann, note))
		// Simulated brokers send no UpdateMetadata, for which a hand-back waits at its end.
		ctx, cancel := context.WithTimeout(c.Context(), 8*time.Second)
		defer cancel()
		_, _ = first.client.Handback(ctx, ann, note)
		for _, want := range []string{"stays paused until", "no step runs, and no throttle remains", "/controller released"} {
			if !slices.ContainsFunc(progress, func(text string) bool { return strings.Contains(text, want) }) {
				c.Errorf("%q is missing in %q", want, progress)
			}
		}
		if p := second.awaitJob(job.Paused); !p.TakeBack {
			c.Errorf("after the hand-back: %+v", p)
		}
		if changed := second.changeJob(admin.CancelJob); changed.Job.State != job.Ended {
			c.Errorf("cancelled: %+v", changed)
		}
	})
}
