package whatif

import (
	"fmt"
	"strings"
	"testing"

	"baton/analysis/snapshot"
	"baton/cluster/job"
)

// emptying has a job that moves t-0 and then t-1 from broker 3 to broker 4. Broker 5 has nothing to do with it, and 6 is empty already.
func emptying(state job.State) *snapshot.Document {
	running := led([]int32{1, 2, 4, 3}, ids3(1, 2, 3))
	running.Adding, running.Removing = []int32{4}, []int32{3}
	d := document(running, led(ids3(1, 2, 3), ids3(1, 2, 3)))
	d.Brokers = append(d.Brokers, snapshot.Broker{ID: 5, Epoch: 15}, snapshot.Broker{ID: 6, Epoch: 16})
	j := &job.Job{Head: job.Head{Command: "empty-broker 3,6", State: state, Steps: 2, Leaving: []int32{3, 6}}}
	for n := range int32(2) {
		j.Steps = append(j.Steps, job.Step{Topic: "t", Partition: n, Before: ids3(1, 2, 3), After: ids3(1, 2, 4)})
	}
	d.AddSteps(j)
	d.Job = d.ProgressOf(j, true)
	return d
}

func wantText(t *testing.T, got any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if text := fmt.Sprint(got); !strings.Contains(text, part) || part == "" && text != "" {
			t.Errorf("got %q, want %q", text, part)
		}
	}
}

func TestCanStopDuringAJob(t *testing.T) {
	ask := func(state job.State, id int32, accept Accept, ok bool) *Verdict {
		t.Helper()
		v, err := CanStopAccepting(emptying(state), id, accept)
		if err != nil || v.OK != ok {
			t.Fatalf("broker %d: %+v, %v", id, v, err)
		}
		return v
	}
	v := ask(job.Running, 4, Accept{}, false)
	wantText(t, v.Reasons, `1 partition is being reassigned by the job "empty-broker 3,6", which needs this broker (t-0)`)
	wantText(t, v.Reasons[0].First+v.Reasons[0].Accept, "`baton job pause --finish-copies`", "--accept-delay t")
	wantText(t, ask(job.Paused, 4, Accept{}, false).Reasons[0].First, "`baton job pause --finish-copies`", "no running step")
	wantText(t, letCopiesEnd(&job.Progress{Head: job.Head{State: job.Paused, FinishCopies: true}}), "wait until `baton job` shows")
	wantText(t, ask(job.Running, 3, Accept{Delay: []string{"t"}}, true).Notes, "has not emptied broker 3: it still has 2 replicas")
	wantText(t, ask(job.Running, 5, Accept{}, true).Notes, "starts only repairs while a broker is offline")
	wantText(t, ask(job.Ended, 6, Accept{}, true).Notes, "has emptied broker 6", "forget-broker 6")
	if notes := ask(job.Paused, 5, Accept{}, true).Notes; len(notes) > 0 {
		t.Errorf("a paused job does not wait for a broker: %v", notes)
	}
}

func TestRestartOrderDuringAJob(t *testing.T) {
	d := emptying(job.Running)
	o := RestartOrder(d, 1)
	wantText(t, o.Obstacles, "empty-broker 3,6", "baton job pause")
	wantText(t, o.Notes, "has emptied broker 6")
	d.Job.State, d.Job.Running = job.Paused, 0
	away(d, 3)
	if o = RestartOrder(d, 1); len(o.Obstacles)+len(o.Offline) > 0 {
		t.Errorf("a paused job without copies, and the broker that it replaces, are in the way: %+v", o)
	}
}

func TestPlansNameTheJob(t *testing.T) {
	d := emptying(job.Running)
	for id, want := range map[int32]struct{ drain, forget, fail string }{
		3: {"", "moves its replicas", ""},
		4: {"cannot start 1 step", "cannot do 2 steps without this broker", "starts only repairs"},
		5: {"", "", "starts only repairs"},
	} {
		drain, err := Drain(d, []int32{id})
		if err != nil {
			t.Fatal(err)
		}
		failure, err := Fail(d, []int32{id}, Options{})
		if err != nil {
			t.Fatal(err)
		}
		forget := ForgetPlan{Broker: id}
		forget.AddJob(d)
		wantText(t, drain.Job, want.drain)
		wantText(t, forget.Job, want.forget)
		wantText(t, failure.Job, want.fail)
	}
}

func TestCanStopAdvisesASecondReplica(t *testing.T) {
	d := emptying(job.Ended)
	d.Topics[0].Partitions = []snapshot.Partition{led([]int32{1}, []int32{1})}
	v, err := CanStopAccepting(d, 1, Accept{})
	if err != nil || len(v.Reasons) == 0 {
		t.Fatalf("%+v, %v", v, err)
	}
	wantText(t, v.Reasons[0].First, "baton replication-factor")
}
