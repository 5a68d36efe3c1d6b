package plannertest

import (
	"slices"
	"strings"
	"testing"

	"baton/cluster/job"
	"baton/cluster/stall"
	"baton/controller/api"
	"baton/partition"
)

// GapWorld has orders-0 on some replicas, of which the one on broker 2 lacks its oldest records.
func GapWorld(t *testing.T, replicas ...int32) *JobWorld {
	w := NewJobWorld(t, 4)
	w.Topic("orders", 1, 100*MB, replicas...)
	w.Claim()
	w.ReadGap(2, 30)
	return w
}

func (w *JobWorld) Gaps() partition.Gaps { return w.M.View().Image.Partition(ID("orders", 0)).Gaps() }

func (w *JobWorld) ReadGap(broker int32, start int64) {
	w.Step(api.GapsRead{Replicas: []api.GapRead{{ID: ID("orders", 0), Created: w.Topics["orders"].Created, Broker: broker,
		Was: w.Gaps().Of(broker), Is: partition.Gap{Broker: broker, Epoch: w.Brokers[broker].Epoch, To: start}}}})
}

func (w *JobWorld) ExpectLedBy(broker int32) {
	w.t.Helper()
	if got := w.States[ID("orders", 0)].State; got.Leader != broker {
		w.t.Fatalf("the state is %v, want leader %d", got, broker)
	}
}

func (w *JobWorld) UntilInSync(id partition.ID, broker int32) {
	w.t.Helper()
	w.Until("in sync", func() bool { return w.States[id].State.ISR.Has(broker) })
}

func (w *JobWorld) Cancel() {
	w.t.Helper()
	begun := w.Now
	w.SetState(job.Cancelling)
	if w.Finish(nil); w.Now-begun > 10*Second {
		w.t.Errorf("the cancellation took %d ms", w.Now-begun)
	}
}

// ExpectHalt checks that the job names a wait, and promises no end.
func (w *JobWorld) ExpectHalt(kind job.WaitKind, text string) {
	w.t.Helper()
	if x := w.WaitOf(kind); x == nil || !strings.Contains(x.Text, text) || w.M.Job().SecondsLeft != nil {
		w.t.Errorf("expected the wait %q and no time left: %+v", text, w.M.Job())
	}
}

func (w *JobWorld) EndMoves() {
	for _, l := range w.Brokers[1].Logs {
		if l.Future {
			*l = job.Log{Dir: l.FutureDir, Size: l.Size}
		}
	}
}

var Orders0 = ID("orders", 0)

func (w *JobWorld) UntilIdle() { w.Until("idle", func() bool { return w.M.Job().Idle() }) }

func (w *JobWorld) Elect(kind api.ElectionType) {
	w.Call(api.ElectLeaders{Type: kind, Partitions: []partition.ID{ID("orders", 0)}, Timeout: Minute})
}

func (w *JobWorld) SetMinISR(n int32) {
	w.MinISR = n
	w.Step(api.TopicConfigRead{Topic: "orders", MinISR: &n})
}

func (w *JobWorld) ExpectNoCopy() {
	if ids := w.Copying(); len(ids) > 0 {
		w.t.Fatalf("%v are being copied", ids)
	}
}

// Silent lets time pass, in which a broker answers no question about the start of a log.
func (w *JobWorld) Silent(broker int32, d api.Millis) {
	w.Wait(d, func() { w.Step(api.GapsRead{Silent: []int32{broker}}) })
}

func (w *JobWorld) Drain(broker int32) {
	w.Call(api.ChangeDrained{Drain: []api.DrainedBroker{{ID: broker, PerSecond: 100}}})
}

func (w *JobWorld) UntilAwaited(broker int32) {
	w.Until("an election waits", func() bool {
		return slices.Contains(w.M.View().AwaitedStarts(), api.AwaitedStart{ID: ID("orders", 0), Broker: broker})
	})
}

func (w *JobWorld) Create(t api.NewTopic) {
	w.Call(api.CreateTopics{Topics: []api.NewTopic{t}})
}

// Share counts the partitions with a replica on a broker, and those whose preferred leader it is.
func (w *JobWorld) Share(broker int32) (replicas, leaders int) {
	for _, t := range w.Topics {
		for _, p := range t.Partitions {
			if i := slices.Index(p.Assignment.Replicas, broker); i == 0 {
				replicas, leaders = replicas+1, leaders+1
			} else if i > 0 {
				replicas++
			}
		}
	}
	return replicas, leaders
}

func (w *JobWorld) StallOf(broker int32) api.Event {
	return api.BrokersStalled{Brokers: []stall.Broker{{ID: broker, Epoch: w.Brokers[broker].Epoch}}}
}

// StartAsOneReassignment starts a job whose steps run as earlier releases start them, with all their copies at once.
func (w *JobWorld) StartAsOneReassignment(steps []job.Step) {
	w.Claim()
	for _, s := range steps {
		w.Call(api.AlterReassignments{Items: []api.Reassignment{{ID: s.ID(), Replicas: s.After}}})
	}
	w.Start(steps)
	w.Claim()
}

// Replace replaces the job by a repair, as the active Baton does it. The planner gets only the head, until ReadSteps or a claim.
func (w *JobWorld) Replace(steps []job.Step) {
	w.t.Helper()
	w.Replies = nil
	w.Call(api.HoldJob{})
	w.Until("the job is held", func() bool { return len(w.Replies) > 0 && isHoldReply(w.Replies[len(w.Replies)-1]) })
	held, _ := w.Replies[len(w.Replies)-1].(api.HoldJobReply)
	if held.Err != nil {
		w.t.Fatal(held.Message)
	}
	w.Wait(3 * Second)
	last := w.Job.Head
	w.Job, w.Version = &job.Job{Steps: steps, Head: job.Head{ID: last.ID + "r", Command: "repair", Steps: len(steps), Rate: last.Rate,
		Replaces: last.Command, Inherited: held.Inherited, OwnRates: last.OwnRates, State: job.Running}}, w.Version+1
	w.Step(api.JobChanged{Job: &job.Job{Head: w.Job.Head}, Version: w.Version})
}

// ReadSteps delivers the steps of a job after Replace.
func (w *JobWorld) ReadSteps() {
	w.readingThrottles(func() { w.Step(api.JobChanged{Job: w.Job, Version: w.Version}) })
}

func isHoldReply(body api.ReplyBody) bool {
	_, ok := body.(api.HoldJobReply)
	return ok
}
