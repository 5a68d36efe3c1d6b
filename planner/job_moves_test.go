package planner_test

import (
	"slices"
	"testing"

	"baton/internal/job"
	"baton/planner"
)

var moveRate = job.MovesID("brokers/1")

// newMoveWorld returns the steps that move two logs to the second disk of broker 1. A move ends only when the test says so.
func newMoveWorld(t *testing.T) (*jobWorld, []job.Step) {
	w := newJobWorld(t, 2)
	w.setDisks(1, 1000*mb, 1000*mb)
	w.brokers[1].moves = true
	w.topic("orders", 2, 300*mb, 2, 1)
	steps := w.moves("orders", 2, 1)
	for i := range steps {
		steps[i].Move = &job.DiskMove{Broker: 1, From: "/0", To: "/1"}
	}
	return w, steps
}

func (w *jobWorld) endMoves() {
	for _, l := range w.brokers[1].logs {
		if l.Future {
			*l = job.Log{Dir: l.FutureDir, Size: l.Size}
		}
	}
}

func TestJobMoveWaits(t *testing.T) {
	for text, c := range map[string]struct {
		kind  job.WaitKind
		cause func(b *jobBroker, on bool)
	}{
		"older than Kafka 3.9":  {job.WaitReceiver, func(b *jobBroker, on bool) { b.moves = !on }},
		"Alter on the cluster":  {job.WaitReceiver, func(b *jobBroker, on bool) { b.denies = on }},
		"would pass 85 % in /1": {job.WaitSpace, func(b *jobBroker, on bool) { b.disks[1].Used = map[bool]int64{true: 600 * mb}[on] }},
	} {
		w, steps := newMoveWorld(t)
		c.cause(w.brokers[1], true)
		w.start(steps)
		w.untilWait(c.kind, text)
		c.cause(w.brokers[1], false)
		w.expectDone(w.finish(nil, w.endMoves), 2, 0)
	}
}

func TestJobMoveThatWasRefusedNeedsSpaceAgain(t *testing.T) {
	w, steps := newMoveWorld(t)
	b := w.brokers[1]
	b.denies = true
	w.start(steps[:1])
	w.untilWait(job.WaitReceiver, "Alter on the cluster")
	b.denies, b.disks[1].Used = false, 800*mb
	if w.wait(minute); b.logs[orders0].Future {
		t.Fatal("300 MB move to a disk with 200 MB of free space")
	}
	w.untilWait(job.WaitSpace, "would pass 85 % in /1")
	b.disks[1].Used = 0
	w.expectDone(w.finish(nil, w.endMoves), 1, 0)
}

func TestJobMoveSlowsDownWhileItsTargetIsFull(t *testing.T) {
	w, steps := newMoveWorld(t)
	w.start(steps[:1])
	w.until("the move runs", func() bool { return w.m.Job().Running == 1 })
	w.brokers[1].disks[1].Used = 950 * mb
	w.untilWait(job.WaitSpace, "/1 of broker 1 is more than 90 % full")
	w.until("it has the lowest rate", func() bool { return w.configs[moveRate] == "1000000" })
	w.brokers[1].disks[1].Used = 0
	w.until("it has the full rate", func() bool { return w.configs[moveRate] == "10000000" })
}

func TestJobMoveKeepsTheRateOfAnotherTool(t *testing.T) {
	w, steps := newMoveWorld(t)
	w.setConfig(moveRate, "7")
	w.start(steps)
	w.expectDone(w.finish(map[string]string{moveRate: "7"}, w.endMoves), 2, 0)
}

func TestJobMoveHangsAndIsCancelledByAnotherTool(t *testing.T) {
	w, steps := newMoveWorld(t)
	w.start(steps)
	w.untilWait(job.WaitStuck, "between the disks of broker 1")
	if w.claim(); w.m.Job().Running != 1 || w.configs[moveRate] != "10000000" {
		t.Errorf("after a failover: %+v with %v", w.m.Job(), w.configs)
	}
	w.brokers[1].logs[orders0].Future = false
	w.expectDone(w.finish(nil, w.endMoves), 1, 1)
	w.expectNote("restart that broker")
}

func TestJobMoveOnADeadBroker(t *testing.T) {
	w, steps := newMoveWorld(t)
	w.start(steps[:1])
	w.until("the move runs", func() bool { return w.m.Job().Running == 1 })
	w.stopBroker(1)
	w.expectDone(w.finish(nil), 0, 1)
}

func TestNewPartitionsAvoidAFullDisk(t *testing.T) {
	w := newJobWorld(t, 3)
	w.claim()
	w.step(planner.DisksMeasured{Full: []int32{2}})
	w.call(planner.CreateTopics{Topics: []planner.NewTopic{{Name: "two", Partitions: 3, Factor: 2}, {Name: "all", Partitions: 3, Factor: 3}}})
	for n := range 3 {
		if slices.Contains(w.assignment(tp("two", n)).Replicas, 2) || len(w.assignment(tp("all", n)).Replicas) != 3 {
			t.Fatalf("%+v, %+v", w.topics["two"], w.topics["all"])
		}
	}
}
