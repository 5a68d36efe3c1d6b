package planner_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"baton/internal/job"
	"baton/internal/tier"
	"baton/partition"
	"baton/planner"
)

var orders0 = tp("orders", 0)

// oneCopy returns a world in which orders-0 is being copied from the brokers 1 and 2 to broker 3.
func oneCopy(t *testing.T, size int64, after ...int32) *jobWorld {
	w := newJobWorld(t, 4)
	w.topic("orders", 1, size, 1, 2)
	w.start(w.moves("orders", after...))
	w.untilCopying(1)
	return w
}

func TestJobMovesReplicasAndLeaders(t *testing.T) {
	w := newJobWorld(t, 3)
	w.topic("orders", 6, 50*mb, 1, 2)
	w.start(w.moves("orders", 3, 1))
	w.untilCopying(4)
	w.wait(11 * second)
	if p := w.m.Job(); p.Running != 4 || p.Waiting != 2 || len(p.Copies) != 4 || p.Bytes != 300*mb || p.CopiedBytes < 50*mb ||
		p.Throttles != 2 || p.RateNow != 10*mb || p.SecondsLeft == nil || *p.SecondsLeft > 25 || len(p.Waits) > 0 {
		t.Errorf("%+v", p)
	}
	w.expectDone(w.finish(nil), 6, 0)
	for n := range 6 {
		if w.expectReplicas(tp("orders", n), 3, 1); w.states[tp("orders", n)].State.Leader != 3 {
			t.Errorf("orders-%d is not led by its preferred leader", n)
		}
	}
	if p := w.m.Job(); p.Done != 6 || p.CopiedBytes != p.Bytes || !p.Idle() || len(w.brokers[2].logs) > 0 || w.now > 45*second {
		t.Errorf("after %d ms: %+v", w.now, p)
	}
	for _, d := range w.decisions {
		if d.Strategy != planner.ISRChange &&
			(d.Asked == nil || *d.Asked != planner.Asked{Cause: "job balance", Who: "ann", Why: "new broker", ByJob: true}) {
			t.Errorf("%v, %s: asked by %+v", d.ID, d.Strategy, d.Asked)
		}
	}
	w.expectNote("job balance (ann: new broker) starts: 6 of 6 steps left")
	w.expectNote("job balance has ended: 6 steps done, 0 skipped")
}

func TestJobThrottlesBeforeTheStartAndNotAtTheEnd(t *testing.T) {
	for name, after := range map[string][]int32{"move": {1, 3}, "add": {1, 2, 3}} {
		t.Run(name, func(t *testing.T) {
			w := oneCopy(t, 50*mb, after...)
			if !maps.Equal(w.configs, map[string]string{"topics/orders": "0:3", "brokers/3": "10000000"}) ||
				w.now-w.changedAt["orders 0:3"] < second {
				t.Errorf("the copy starts at %d with %v, written at %v", w.now, w.configs, w.changedAt)
			}
			w.finish(nil)
			if epochs, removed := w.epochsAt[orders0], w.changedAt["orders 0:3"]; len(epochs) != 2 || epochs[1]-removed < 2*second ||
				epochs[1]-removed > 3*second {
				t.Errorf("the entry was removed at %d, and the leader epochs began at %v", removed, epochs)
			}
		})
	}
}

// The auto leader rebalance wants the new replica as the leader, or the next Baton finds the copy complete before it knows the job.
func TestJobEndWaitsForTheRebalanceAndAClaim(t *testing.T) {
	for name, claims := range map[string]bool{"rebalance": false, "claim": true} {
		t.Run(name, func(t *testing.T) {
			w := newJobWorld(t, 4)
			w.rebalances = !claims
			w.topic("orders", 1, 100*mb, 1, 2)
			w.start(w.moves("orders", 3, 1))
			if w.until("in sync", func() bool { return w.states[orders0].State.ISR.Has(3) }); claims {
				w.claimBeforeTheJobIsRead()
				w.wait(second)
				w.step(planner.JobChanged{Job: w.job, Version: w.version})
			}
			w.finish(nil)
			if epochs, removed := w.epochsAt[orders0], w.changedAt["orders 0:3"]; epochs[1]-removed < 2*second {
				t.Errorf("the entry was removed at %d, and the leader epochs began at %v", removed, epochs)
			}
		})
	}
}

func TestJobThatIsNeverReadDelaysAnEndTenSeconds(t *testing.T) {
	w := oneCopy(t, 50*mb, 1, 3)
	w.until("in sync", func() bool { return w.states[orders0].State.ISR.Has(3) })
	w.claimBeforeTheJobIsRead()
	if took := w.until("the end", func() bool { return len(w.copying()) == 0 }); took < 9*second || took > 10*second+jobTick {
		t.Errorf("the end took %d ms", took)
	}
}

func TestJobEndWaitsTenSecondsAtMost(t *testing.T) {
	w := oneCopy(t, 50*mb, 1, 3)
	w.refuses = "topics/orders"
	w.until("in sync", func() bool { return w.states[orders0].State.ISR.Has(3) })
	if took := w.until("the end", func() bool { return len(w.copying()) == 0 }); took < 9*second || took > 10*second+jobTick {
		t.Errorf("the end took %d ms", took)
	}
	w.wait(minute)
	if x := w.untilWait(job.WaitWrite, "/config/topics/orders: not authorized"); !x.NeedsOperator || w.job.State == job.Ended {
		t.Errorf("a job with a throttle is %s, and waits with %+v", w.job.State, x)
	}
	w.refuses = ""
	w.finish(nil)
}

func TestJobEndNeverDelaysElections(t *testing.T) {
	for name, c := range map[string]struct {
		happens        func(*jobWorld)
		leader, leaves int32
	}{
		"the leader fails": {func(w *jobWorld) { w.stopBroker(1) }, 3, 1},
		"a follower fails": {func(w *jobWorld) { w.stopBroker(2) }, 1, 2},
		"a shutdown":       {func(w *jobWorld) { w.call(planner.ControlledShutdown{Broker: 1, BrokerEpoch: w.brokers[1].epoch}) }, 3, 1},
		"a request":        {func(w *jobWorld) { w.call(planner.ElectLeaders{Type: planner.Preferred, All: true, Timeout: minute}) }, 3, 2},
	} {
		t.Run(name, func(t *testing.T) {
			w := oneCopy(t, 50*mb, 3, 1)
			w.until("in sync", func() bool { return w.states[orders0].State.ISR.Has(3) })
			if c.happens(w); w.states[orders0].State.Leader != c.leader || w.states[orders0].State.ISR.Has(c.leaves) {
				t.Errorf("%+v", w.states[orders0].State)
			}
		})
	}
}

func TestJobKeepsOtherThrottles(t *testing.T) {
	w := newJobWorld(t, 4)
	w.topic("orders", 2, 50*mb, 1, 2)
	others := map[string]string{"topics/orders": "7:4", "brokers/4": "5", "topics/other": "*"}
	maps.Copy(w.configs, others)
	w.start(w.moves("orders", 1, 3))
	w.untilCopying(2)
	w.claim()
	w.finish(others)

	w.configs["brokers/2"], w.configs["topics/orders"] = "20000000", "0:2,1:2"
	others = maps.Clone(w.configs)
	w.start(w.moves("orders", 1, 2), func(h *job.Head) { h.KeepThrottles = true })
	w.untilCopying(2)
	w.claim()
	w.finish(others, func() {
		if !maps.Equal(w.configs, others) {
			t.Fatalf("with --keep-throttles: %v", w.configs)
		}
	})
}

func TestJobComparesThrottlesWithZooKeeper(t *testing.T) {
	w := oneCopy(t, 500*mb, 1, 3)
	w.setConfig("brokers/3", "")
	w.setConfig("topics/orders", "5:5")
	if w.wait(second + jobTick); w.rate(3) != 10*mb || w.configs["topics/orders"] != "5:5,0:3" {
		t.Errorf("%v", w.configs)
	}
	w.until("in sync", func() bool { return !w.listed(orders0, 3) })
	w.setConfig("topics/orders", "5:5,0:3") // a broker writes back what it has read before
	w.finish(map[string]string{"topics/orders": "5:5"})
	w.setConfig("brokers/3", "7")
	if w.wait(5 * second); w.rate(3) != 7 {
		t.Error("a job that has ended removes a rate")
	}
}

func TestJobRateStaysUntilTheLastCopy(t *testing.T) {
	w := newJobWorld(t, 3)
	w.topic("short", 1, 20*mb, 1, 2)
	w.topic("long", 1, 200*mb, 1, 2)
	w.start(slices.Concat(w.moves("short", 1, 3), w.moves("long", 1, 3)))
	w.finish(nil, func() {
		for _, id := range w.behind(3) {
			if w.rate(3) != 10*mb || !w.listed(id, 3) {
				t.Fatalf("%v is copied with %v", id, w.configs)
			}
		}
	})
}

func TestJobRemovesThrottlesThatItsPredecessorLeft(t *testing.T) {
	w := newJobWorld(t, 4)
	w.topic("done", 1, 50*mb, 1, 2)
	w.topic("skipped", 1, 50*mb, 1, 2)
	w.start(slices.Concat(w.moves("done", 1, 3), w.moves("skipped", 1, 4)))
	w.untilCopying(2)
	// All Batons die. Kafka's controller finishes one step, an operator changes the other, and broker 4 stops.
	*w.assignment(tp("done", 0)) = partition.Assignment{Replicas: []int32{1, 3}}
	w.states[tp("done", 0)].State.ISR = []int32{1, 3}
	*w.assignment(tp("skipped", 0)) = partition.Assignment{Replicas: []int32{2, 1}}
	w.brokers[4].epoch = 0
	if w.refuses = "brokers/4"; len(w.configs) != 4 {
		t.Fatal(w.configs)
	}
	w.claim()
	if w.wait(10 * second); w.job.State == job.Ended || w.m.Job().Idle() {
		t.Errorf("the job is over, with the throttles %v", w.configs)
	}
	w.refuses = ""
	w.expectDone(w.finish(nil), 1, 1)
}

func TestJobWhoseZnodeIsDeletedLeavesNoThrottle(t *testing.T) {
	w := oneCopy(t, 500*mb, 1, 3)
	w.step(planner.JobChanged{})
	if w.wait(10 * second); len(w.configs) > 0 || w.m.Job() != nil {
		t.Errorf("%v, %+v", w.configs, w.m.Job())
	}
	w.expectReplicas(orders0, 1, 3)
}

func TestJobUnreadable(t *testing.T) {
	w := newJobWorld(t, 3)
	w.topic("orders", 6, 20*mb, 1, 2)
	w.start(w.moves("orders", 1, 3))
	w.untilCopying(4)
	w.step(planner.JobChanged{Bad: planner.Bad{Path: "/baton/job", Reason: "expected version 1"}})
	w.wait(3 * minute)
	if x := w.untilWait(job.WaitUnreadable, "/baton/job is unreadable"); !x.NeedsOperator || w.m.Job().Done != 4 || len(w.configs) > 0 {
		t.Errorf("%+v, %v", w.m.Job(), w.configs)
	}
	w.change(func(*job.Head) {})
	w.expectDone(w.finish(nil), 6, 0)

	head := &job.Job{Head: job.Head{ID: "next", Steps: 3, State: job.Running, Rate: mb}}
	if w.step(planner.JobChanged{Job: head}); w.waitOf(job.WaitLoading) == nil || w.m.Job().Idle() {
		t.Errorf("before the steps are read: %+v", w.m.Job())
	}
	bad := planner.Bad{Path: "/baton/jobs/next/0000", Reason: "expected version 1"}
	if w.step(planner.JobChanged{Job: head, Bad: bad, BadSteps: true}); !slices.Contains(w.m.Stats().Bad, bad) {
		t.Errorf("%v", w.m.Stats().Bad)
	}
	if w.untilWait(job.WaitUnreadable, bad.Path); w.m.StoredJob().State != job.Running {
		t.Error("a job without its steps has ended")
	}
}

func TestJobWhoseNumberOfStepsIsChangedByHand(t *testing.T) {
	for _, steps := range []int{0, 7} {
		w := newJobWorld(t, 3)
		w.topic("orders", 6, 20*mb, 1, 2)
		w.start(w.moves("orders", 1, 3))
		w.untilCopying(4)
		damaged := &job.Job{Head: w.job.Head}
		damaged.Head.Steps = steps
		w.step(planner.JobChanged{Job: damaged, Version: w.version})
		w.expectDone(w.finish(nil), 6, 0)
	}
}

func TestJobSkipsDeletedTopics(t *testing.T) {
	w := newJobWorld(t, 3)
	for _, name := range []string{"deleted", "again", "orders"} {
		w.topic(name, 2, 100*mb, 1, 2)
	}
	w.start(slices.Concat(w.moves("deleted", 1, 3), w.moves("again", 1, 3), w.moves("orders", 1, 3)))
	w.untilCopying(4)
	w.deleteTopic("deleted")
	w.deleteTopic("again")
	w.topic("again", 2, 0, 1, 2)
	w.expectDone(w.finish(nil), 2, 4)
	w.expectReplicas(tp("again", 0), 1, 2)
	w.expectNote("deleted-0: job balance: the step is skipped, because its topic was deleted")
	w.expectNote("again-1: job balance: the step is skipped, because its topic was deleted and created again")
	if !slices.ContainsFunc(w.writes, func(b planner.WriteBody) bool { x, ok := b.(planner.SetThrottle); return ok && x.Notify }) {
		t.Error("the brokers keep the list of the deleted topic")
	}
}

func TestJobLeavesOtherReassignmentsAlone(t *testing.T) {
	w := newJobWorld(t, 4)
	w.topic("orders", 6, 200*mb, 1, 2)
	w.brokers[4].frozen = true
	w.start(w.moves("orders", 1, 3))
	w.until("throttles", func() bool { return w.listed(orders0, 3) })
	reassign := func(n int, to ...int32) {
		w.call(planner.AlterReassignments{Items: []planner.Reassignment{{ID: tp("orders", n), Replicas: to}}})
	}
	reassign(0, 1, 4) // its throttle is written, and it is about to start
	reassign(5, 1, 4) // it waits
	w.untilCopying(5)
	reassign(1, 1, 4) // it runs
	reassign(2)       // cancelled
	w.until("skipped", func() bool { return w.m.Job().Skipped == 4 })
	w.setState(job.Cancelling)
	w.expectDone(w.finish(nil), 0, 4)
	for _, n := range []int{0, 1, 5} {
		if a := w.assignment(tp("orders", n)); !slices.Equal(a.Adding, []int32{4}) {
			t.Errorf("orders-%d has %+v", n, *a)
		}
	}
	w.expectNote("orders-2: job balance: the step is skipped, because another tool has cancelled it")
}

// The request of a step and that of a client wait for the same write of the topic's znode.
func TestJobRequestNeverReplacesAnother(t *testing.T) {
	w := newJobWorld(t, 4)
	w.topic("orders", 2, 0, 1, 2)
	w.brokers[4].frozen = true
	w.start(w.moves("orders", 1, 3)[:1])
	request := func(token uint64, n int) planner.Plan {
		return w.m.Step(w.now, planner.Call{Token: token, Body: planner.AlterReassignments{Timeout: minute,
			Items: []planner.Reassignment{{ID: tp("orders", n), Replicas: []int32{1, 4}}}}})
	}
	held := request(101, 1)
	w.take(request(102, 0))
	w.wait(second)
	if w.take(held); w.m.Job().Running != 1 {
		t.Fatalf("the step is not requested: %+v", w.m.Job())
	}
	w.expectDone(w.finish(nil), 0, 1)
	if a := w.assignment(orders0); !slices.Equal(a.Adding, []int32{4}) {
		t.Errorf("%+v", *a)
	}
}

func TestJobLimitsSendersAndReceivers(t *testing.T) {
	w := newJobWorld(t, 6)
	var steps []job.Step
	for i, move := range [][2]int32{{1, 4}, {1, 5}, {1, 6}, {2, 4}, {3, 4}} {
		name := fmt.Sprint("t", i)
		w.topic(name, 5, 30*mb, move[0])
		steps = append(steps, w.moves(name, move[1])...)
	}
	w.start(steps)
	most := 0
	w.finish(nil, func() {
		to, from := map[int32]int{}, map[int32]int{}
		for _, id := range w.copying() {
			a := w.assignment(id)
			if to[a.Adding[0]]++; to[a.Adding[0]] > 4 {
				t.Fatalf("copies by receiver: %v", to)
			}
			if from[a.Removing[0]]++; from[a.Removing[0]] > 4 {
				t.Fatalf("copies by sender: %v", from)
			}
		}
		most = max(most, len(w.copying()))
	})
	if most < 8 {
		t.Errorf("at most %d copies ran at once", most)
	}
}

func TestJobSmallReplicas(t *testing.T) {
	w := newJobWorld(t, 3)
	w.topic("large", 4, 500*mb, 1, 2)
	w.topic("empty", 50, 0, 1, 2)
	w.brokers[3].frozen = true
	w.start(slices.Concat(w.moves("large", 1, 3), w.moves("empty", 1, 3)))
	if w.wait(5 * second); len(w.copying()) != 24 || w.configs["topics/empty"] != "" {
		t.Errorf("%d copies, with %v", len(w.copying()), w.configs)
	}
	w.brokers[3].frozen = false
	if w.wait(5 * second); w.m.Job().Done != 50 {
		t.Errorf("%+v", w.m.Job())
	}
	w.finish(nil)

	// Without a throttle, they still keep to the rate.
	w.topic("small", 200, 5*mb, 1, 2)
	w.start(w.moves("small", 1, 3))
	if w.wait(minute); w.m.Job().CopiedBytes > 660*mb || w.m.Job().CopiedBytes < 550*mb {
		t.Errorf("%d bytes in a minute", w.m.Job().CopiedBytes)
	}
}

func TestJobOrder(t *testing.T) {
	w := newJobWorld(t, 5)
	w.setDisks(2, 1000*mb)
	w.brokers[2].disks[0].Used = 800 * mb
	var steps []job.Step
	for _, topic := range []struct {
		name string
		from int32
	}{{"__consumer_offsets", 3}, {"usual", 3}, {"full", 2}, {"offline", 4}} {
		w.topic(topic.name, 4, 20*mb, 1, topic.from)
		steps = append(steps, w.moves(topic.name, 1, 5)...)
	}
	w.brokers[4].epoch = 0
	w.start(steps, func(h *job.Head) { h.Offline = []int32{4} })
	var order []string
	w.finish(nil, func() {
		for _, id := range w.copying() {
			if !slices.Contains(order, id.Topic) {
				order = append(order, id.Topic)
			}
			if id.Topic == "__consumer_offsets" && len(w.copying()) > 1 {
				t.Fatalf("%v run together", w.copying())
			}
		}
	})
	if got := strings.Join(order, " "); got != "offline full usual __consumer_offsets" {
		t.Error(got)
	}
}

func TestJobStepsThatCannotStartDoNotHoldUpOthers(t *testing.T) {
	w := newJobWorld(t, 4)
	w.topic("lagging", 200, 0, 1, 4)
	w.topic("orders", 3, 0, 1, 2)
	w.brokers[4].epoch = 0
	w.start(slices.Concat(w.moves("lagging", 3, 4), w.moves("orders", 1, 3)), func(h *job.Head) { h.Offline = []int32{4} })
	w.wait(10 * second)
	if x := w.untilWait(job.WaitPartition, "lagging-0 does not start while broker 4 keeps its replica"); !x.NeedsOperator ||
		w.m.Job().Done != 3 || len(w.copying()) > 0 {
		t.Errorf("%+v", w.m.Job())
	}
}

func TestJobStartConditions(t *testing.T) {
	drain := func(w *jobWorld) {
		w.call(planner.ChangeDrained{Drain: []planner.DrainedBroker{{ID: 3, PerSecond: 1}}})
	}
	for name, c := range map[string]struct {
		begin, end func(*jobWorld)
		kind       job.WaitKind
		text       string
	}{
		"drained": {drain, func(w *jobWorld) { w.call(planner.ChangeDrained{Undrain: []int32{3}}) }, job.WaitReceiver, "broker 3 is drained"},
		"offline": {func(w *jobWorld) { w.stopBroker(3) }, func(w *jobWorld) { w.startBroker(3) }, job.WaitReceiver, "broker 3 is offline"},
		"future replica": {func(w *jobWorld) { w.brokers[2].logs[orders0].Future = true },
			func(w *jobWorld) { w.brokers[2].logs[orders0].Future = false }, job.WaitPartition, "broker 2 is moving its replica"},
		"traffic": {func(w *jobWorld) { w.traffic[orders0] = 6 * mb }, func(w *jobWorld) { w.change(func(h *job.Head) { h.Rate = 20 * mb }) },
			job.WaitTraffic, "more than half of the rate"},
		"load": {func(w *jobWorld) { w.brokers[3].silent = true }, func(w *jobWorld) { w.brokers[3].silent = false }, job.WaitLoad,
			"broker 3 are unknown: it has not responded"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newJobWorld(t, 3)
			w.topic("orders", 1, 50*mb, 1, 2)
			w.claim()
			c.begin(w)
			w.start(w.moves("orders", 1, 3))
			w.wait(minute)
			w.untilWait(c.kind, c.text)
			w.expectReplicas(orders0, 1, 2)
			w.expectNote("job balance waits: ")
			c.end(w)
			w.expectDone(w.finish(nil), 1, 0)
		})
	}
}

func TestJobTrafficStaysBelowHalfOfTheRate(t *testing.T) {
	w := newJobWorld(t, 3)
	w.topic("orders", 4, 50*mb, 1, 2)
	for n := range 4 {
		w.traffic[tp("orders", n)] = 2 * mb
	}
	w.start(w.moves("orders", 1, 3))
	w.finish(nil, func() {
		if len(w.copying()) > 2 {
			t.Fatalf("%v run together", w.copying())
		}
	})
}

func TestJobCountsRunningCopiesWithTheirFullSize(t *testing.T) {
	w := newJobWorld(t, 3)
	w.setDisks(3, 1000*mb)
	w.topic("orders", 3, 100*mb, 1, 2)
	steps := w.moves("orders", 1, 3)
	for n := range 3 { // they have grown since the proposal
		w.sizes[tp("orders", n)], w.brokers[1].logs[tp("orders", n)].Size = 400*mb, 400*mb
	}
	w.start(steps)
	w.wait(5*minute, w.below(3, 85))
	if x := w.untilWait(job.WaitSpace, "broker 3 has no disk that stays below 85 %"); !x.NeedsOperator || w.m.Job().Done != 2 {
		t.Errorf("%+v", w.m.Job())
	}
}

func TestJobCountsFreedSpaceLate(t *testing.T) {
	for _, failover := range []bool{false, true} {
		w := newJobWorld(t, 3)
		w.setDisks(2, 1000*mb)
		w.brokers[2].old = true
		w.topic("out", 1, 600*mb, 1, 2)
		w.topic("in", 1, 600*mb, 1, 3)
		w.start(slices.Concat(w.moves("out", 1, 3), w.moves("in", 1, 2)), func(h *job.Head) { h.Rate = 100 * mb })
		if w.until("a step", func() bool { return w.m.Job().Done == 1 }); failover {
			w.claim()
		}
		w.expectDone(w.finish(nil, w.below(2, 85)), 2, 0)
	}
}

// Only the order of the job fits: the third step would take the space that the second one needs, to make room for the fourth.
func TestJobLeavesRoomForEarlierSteps(t *testing.T) {
	w := newJobWorld(t, 4)
	w.setDisks(2, 1000*mb)
	w.setDisks(3, 1000*mb)
	w.topic("a", 1, 200*mb, 1, 2)
	w.topic("b", 1, 500*mb, 1, 3)
	w.topic("c", 1, 300*mb, 1, 2)
	w.brokers[3].disks[0].Used = 100 * mb
	w.topic("d", 1, 340*mb, 1, 4)
	w.start(slices.Concat(w.moves("a", 1, 4), w.moves("b", 1, 2), w.moves("c", 1, 3), w.moves("d", 1, 2)))
	w.expectDone(w.finish(nil, w.below(2, 85), w.below(3, 85)), 4, 0)
}

func TestJobChoosesTheEmptiestDisk(t *testing.T) {
	w := newJobWorld(t, 3)
	w.setDisks(3, 1000*mb, 1000*mb, 1000*mb)
	w.brokers[3].disks[0].Used = 700 * mb
	w.topic("orders", 5, 200*mb, 1, 2)
	steps := w.moves("orders", 1, 3)
	steps[4].LogDirs = []string{"any", "/2"}
	w.start(steps)
	w.finish(nil, w.below(3, 85))
	used := []int64{w.used(3, 0, true), w.used(3, 1, true), w.used(3, 2, true)}
	if !slices.Equal(used, []int64{700 * mb, 400 * mb, 600 * mb}) {
		t.Error(used)
	}
}

func TestJobWithoutThePermissionToChooseADisk(t *testing.T) {
	w := newJobWorld(t, 3)
	w.setDisks(3, 1000*mb, 1000*mb)
	w.brokers[3].disks[0].Used, w.brokers[3].denies = 700*mb, true
	w.topic("large", 1, 200*mb, 1, 2)
	w.topic("fits", 1, 100*mb, 1, 2)
	w.start(slices.Concat(w.moves("large", 1, 3), w.moves("fits", 1, 3)))
	w.wait(3*minute, w.below(3, 85))
	w.untilWait(job.WaitSpace, "lets Baton choose none (it does not allow Baton Alter on the cluster)")
	w.expectReplicas(tp("fits", 0), 1, 3)
	w.brokers[3].denies = false
	w.expectDone(w.finish(nil, w.below(3, 85)), 2, 0)
}

func TestJobTakesBackWhenADiskFillsUp(t *testing.T) {
	w := newJobWorld(t, 3)
	w.setDisks(3, 2000*mb, 2000*mb)
	w.topic("orders", 1, 600*mb, 2, 1)
	w.start(w.moves("orders", 1, 3))
	w.untilCopying(1)
	w.brokers[3].disks[0].Used = 1800 * mb
	if took := w.until("taken back", func() bool { return len(w.copying()) == 0 }); took > 11*second {
		t.Errorf("it took %d ms", took)
	}
	w.expectReplicas(orders0, 2, 1)
	w.expectDone(w.finish(nil), 1, 0)
	if w.expectNote("taken back, because a disk of broker 3 is more than 90 % full"); w.brokers[3].logs[orders0].Dir != "/1" {
		t.Error("the second attempt has used the full disk")
	}
}

func TestJobTakesBackWhenAReceiverDies(t *testing.T) {
	w := oneCopy(t, 500*mb, 3, 1)
	w.stopBroker(3)
	if x := w.untilWait(job.WaitBroker, "broker 3 is offline"); !slices.Equal(x.Brokers, []int32{3}) {
		t.Errorf("%+v", x)
	}
	if took := w.until("taken back", func() bool { return len(w.copying()) == 0 }); took < 15*minute-second || took > 15*minute+second {
		t.Errorf("it took %d ms", took)
	}
	w.expectReplicas(orders0, 1, 2)
	w.tick() // the last round has still named the wait of the copy
	if w.untilWait(job.WaitReceiver, "broker 3 is offline"); len(w.configs) > 0 {
		t.Errorf("the offline broker keeps a throttle: %v", w.configs)
	}
	w.startBroker(3)
	w.expectDone(w.finish(nil), 1, 0)
}

func TestJobWaitsForAnOfflineBroker(t *testing.T) {
	w := newJobWorld(t, 4)
	w.topic("orders", 8, 100*mb, 1, 2)
	w.topic("other", 1, 0, 1, 4)
	w.traffic[orders0] = 2 * mb
	w.start(w.moves("orders", 1, 3))
	w.untilCopying(4)
	w.stopBroker(4)
	if w.wait(2 * second); w.rate(3) != 4*mb || w.m.Job().SecondsLeft != nil {
		t.Errorf("the lowest rate is %d: %+v", w.rate(3), w.m.Job())
	}
	if w.wait(8 * minute); w.m.Job().Done != 4 || len(w.copying()) > 0 {
		t.Errorf("%+v", w.m.Job())
	}
	w.startBroker(4)
	w.untilWait(job.WaitCalm, "continues in 120 s")
	if took := w.until("it continues", func() bool { return len(w.copying()) > 0 }); took < 2*minute || took > 2*minute+3*second {
		t.Errorf("it continues after %d ms", took)
	}
	w.stopBroker(4)
	w.wait(second)
	w.startBroker(4)
	w.untilWait(job.WaitCalm, "controller job resume")
	if w.setState(job.Running); len(w.m.Job().Waits) > 0 {
		t.Errorf("after resume: %+v", w.m.Job().Waits)
	}
	w.expectNote(`job balance: after 481 s, this is over: broker 4 is offline`)
}

func TestJobWaitsForMinISR(t *testing.T) {
	w := newJobWorld(t, 5)
	w.minISR, w.brokers[5].frozen = 2, true
	w.topic("orders", 1, 500*mb, 1, 2)
	w.topic("three", 1, 0, 4, 1, 5)
	w.topic("two", 1, 0, 4, 5)
	w.start(w.moves("orders", 1, 3))
	w.untilCopying(1)
	w.setISR(tp("three", 0), 4, 1)
	if w.wait(2 * second); len(w.m.Job().Waits) > 0 {
		t.Errorf("%+v", w.m.Job().Waits)
	}
	w.setISR(tp("two", 0), 4)
	w.untilWait(job.WaitMinISR, "two-0 has fewer in-sync replicas")
	if w.wait(2 * second); w.rate(3) != mb {
		t.Errorf("the rate is %d", w.rate(3))
	}
	w.brokers[5].frozen = false
	w.untilWait(job.WaitCalm, "")
	w.finish(nil)
}

func TestJobSlowsDown(t *testing.T) {
	w := newJobWorld(t, 3)
	w.topic("orders", 1, 5000*mb, 1, 2)
	w.topic("other", 2, 0, 2, 1)
	w.start(w.moves("orders", 1, 3))
	w.untilCopying(1)
	for _, c := range []struct {
		shrinks int
		after   planner.Millis
		rate    int64
	}{{2, 15 * second, 5 * mb}, {1, 115 * second, 2.5 * mb}, {0, 10 * second, 5 * mb}, {0, 2 * minute, 10 * mb}} {
		for n := range c.shrinks {
			w.setISR(tp("other", n), 2)
		}
		if w.wait(c.after); w.rate(3) != c.rate || (w.waitOf(job.WaitSlowed) != nil) != (c.rate < 10*mb) {
			t.Errorf("the rate is %d, expected %d: %+v", w.rate(3), c.rate, w.m.Job().Waits)
		}
	}
}

func TestJobTimeLeftFollowsTheRealSpeed(t *testing.T) {
	w := newJobWorld(t, 3)
	w.brokers[3].unused = 30
	w.topic("orders", 40, 100*mb, 1, 2)
	w.start(w.moves("orders", 1, 3))
	if left := *w.m.Job().SecondsLeft; left != 400 {
		t.Errorf("%d seconds are left at the start, expected 400", left)
	}
	w.wait(2 * minute)
	w.setState(job.Paused) // a pause says nothing about the speed
	w.wait(5 * minute)
	w.setState(job.Running)
	w.wait(10 * second)
	said, from := planner.Millis(*w.m.Job().SecondsLeft)*second, w.now
	if w.finish(nil); w.now-from < said*9/10 || w.now-from > said*11/10 {
		t.Errorf("the job has said that %d ms are left, and has taken %d", said, w.now-from)
	}
}

func TestJobReportsACopyThatHangs(t *testing.T) {
	w := oneCopy(t, 500*mb, 1, 3)
	w.wait(20 * second)
	w.brokers[3].frozen = true
	if w.wait(9 * minute); len(w.m.Job().Waits) > 0 || w.m.Job().SecondsLeft != nil {
		t.Errorf("%+v", w.m.Job().Waits)
	}
	if x := w.untilWait(job.WaitStuck, "orders-0 has not advanced for 10 minutes"); !x.NeedsOperator || !w.m.Job().Copies[0].Stuck {
		t.Errorf("%+v", w.m.Job())
	}
	w.brokers[3].frozen = false
	if w.wait(11 * second); len(w.m.Job().Waits) > 0 {
		t.Errorf("%+v", w.m.Job().Waits)
	}
}

func TestJobNamesARunningStepWithoutALeader(t *testing.T) {
	w := oneCopy(t, 500*mb, 1, 3)
	w.stopBroker(1)
	w.stopBroker(2)
	w.untilWait(job.WaitPartition, "orders-0 does not advance while the partition has no leader")
}

func TestJobThrottlesALogThatItsLeaderHasReportedAsSmall(t *testing.T) {
	w := newJobWorld(t, 3)
	w.topic("orders", 1, 500*mb, 1, 2)
	w.brokers[1].logs[orders0].Size = mb
	w.start(w.moves("orders", 1, 3))
	if w.untilCopying(1); w.configs["topics/orders"] != "0:3" {
		t.Errorf("the copy has started with %v", w.configs)
	}
}

func TestJobPauseAndCancel(t *testing.T) {
	w := newJobWorld(t, 3)
	w.topic("orders", 6, 500*mb, 2, 1)
	w.start(w.moves("orders", 1, 3))
	w.untilCopying(4)
	w.setState(job.Paused)
	if w.wait(2 * second); w.rate(3) != mb {
		t.Errorf("the rate is %d", w.rate(3))
	}
	w.untilWait(job.WaitPaused, "paused (bob)")
	w.setState(job.Cancelling)
	if r := w.finish(nil); !r.Cancelled || r.Done != 0 || len(w.brokers[3].logs) > 0 {
		t.Errorf("%+v, with the logs %v", *r, w.brokers[3].logs)
	}
	for n := range 6 {
		w.expectReplicas(tp("orders", n), 2, 1)
	}
	if d := w.decisions[len(w.decisions)-1]; d.Asked == nil || d.Asked.Who != "bob" || !strings.Contains(d.Asked.Cause, "cancelled") {
		t.Errorf("asked by %+v", d.Asked)
	}
}

func TestJobHandBack(t *testing.T) {
	w := newJobWorld(t, 4)
	w.minISR = 2
	w.topic("orders", 2, 5000*mb, 1, 2)
	w.topic("needed", 1, 5000*mb, 1, 4)
	w.start(slices.Concat(w.moves("orders", 1, 3), w.moves("needed", 1, 3)))
	w.untilCopying(3)
	w.stopBroker(4)
	w.change(func(h *job.Head) { h.State, h.TakeBack = job.Paused, true })
	if w.wait(3 * second); len(w.copying()) > 0 || len(w.configs) > 0 || w.m.Job().Throttles > 0 {
		t.Errorf("%v run, with %v", w.copying(), w.configs)
	}
	w.claim()
	if w.wait(2 * minute); w.job.State != job.Paused || w.m.Job().Done != 0 || !w.m.Job().Idle() {
		t.Errorf("after the next takeover: %+v", w.m.Job())
	}
	w.setState(job.Running)
	w.expectDone(w.finish(nil), 3, 0)
}

func TestJobReplacesADeadBroker(t *testing.T) {
	w := newJobWorld(t, 3)
	w.minISR = 2
	w.topic("orders", 5, 50*mb, 2, 1)
	w.claim()
	w.stopBroker(2)
	w.start(w.moves("orders", 3, 1), func(h *job.Head) { h.Leaving = []int32{2} })
	w.untilCopying(4)
	if !w.listed(orders0, 3) || w.rate(3) != 10*mb {
		t.Errorf("%v", w.configs)
	}
	if r := w.finish(nil); r.Done != 5 || r.Remaining > 0 || w.now > 45*second {
		t.Errorf("%+v after %d ms", *r, w.now)
	}
}

func TestJobReportsAnElectionThatFails(t *testing.T) {
	w := oneCopy(t, 50*mb, 3, 1)
	w.call(planner.ChangeDrained{Drain: []planner.DrainedBroker{{ID: 3, PerSecond: 1}}})
	w.expectDone(w.finish(nil), 1, 0)
	if r := w.m.Job().Remarks; len(r) != 1 || r[0].Text != "the step is done, but its preferred leader is not elected: broker 3 is drained" {
		t.Errorf("%+v", r)
	}
}

// If the replaced leader fetched before its successor is ready, producers with acks=all would wait for a second.
func TestJobElectsSoThatNoFollowerStaysRejected(t *testing.T) {
	w := newJobWorld(t, 3)
	w.topic("orders", 1, 0, 1, 2, 3)
	w.start(w.moves("orders", 2, 1, 3))
	w.finish(nil)
	want := []string{"to 1: leader 2, epoch 2", "to 2: leader 2, epoch 3", "to 1: leader 2, epoch 3", "to 3: leader 2, epoch 3"}
	if got := w.leadership[len(w.leadership)-len(want):]; !slices.Equal(got, want) {
		t.Errorf("the last requests are %q, expected %q", got, want)
	}
}

func TestJobElectsAtThePaceOfDrain(t *testing.T) {
	w := newJobWorld(t, 2)
	w.topic("orders", 400, 0, 1, 2)
	w.start(w.moves("orders", 2, 1))
	if w.wait(2 * second); len(w.decisions) > 400+2*200 || w.job.State == job.Ended {
		t.Errorf("%d decisions in two seconds", len(w.decisions))
	}
	w.claim() // the next Baton makes up for the elections
	w.finish(nil)
	for id, s := range w.states {
		if s.State.Leader != 2 {
			t.Fatalf("%v is led by %d", id, s.State.Leader)
		}
	}
}

func TestJobKeepsNewPartitionsOffLeavingBrokers(t *testing.T) {
	w := newJobWorld(t, 3)
	w.topic("orders", 1, 50*mb, 1, 2)
	uses := func(name string, factor int16) bool {
		w.call(planner.CreateTopics{Topics: []planner.NewTopic{{Name: name, Partitions: 3, Factor: factor}}})
		return slices.ContainsFunc(w.topics[name].Partitions, func(p planner.PartitionRead) bool {
			return slices.Contains(p.Assignment.Replicas, 2)
		})
	}
	w.start(w.moves("orders", 1, 3), func(h *job.Head) { h.Leaving = []int32{2} })
	if uses("a", 2) || !uses("needs-all", 3) {
		t.Errorf("%+v, %+v", w.topics["a"], w.topics["needs-all"])
	}
	if r := w.finish(nil); r.Remaining != 3 || uses("b", 2) {
		t.Errorf("%+v, %+v", *r, w.topics["b"])
	}
	w.stopBroker(2)
	w.wait(2 * second)
	if w.startBroker(2); len(w.job.Leaving) > 0 || !uses("c", 2) {
		t.Errorf("after a restart: %+v, %+v", w.job.Head, w.topics["c"])
	}
	w.start(w.moves("orders", 1, 2), func(h *job.Head) { h.Leaving = []int32{2} })
	if w.setState(job.Cancelling); !uses("d", 2) {
		t.Errorf("after cancel: %+v", w.topics["d"])
	}
}

// Batons, brokers and operators do anything at any time.
func TestJobUnderRandomFaults(t *testing.T) {
	seeds := tier.Pick[uint64](20, 20, 300)
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { randomJob(t, rand.New(rand.NewPCG(seed, 0))) })
	}
}

func randomJob(t *testing.T, r *rand.Rand) {
	w := newJobWorld(t, 5)
	w.minISR = 1 + r.Int32N(2)
	w.setDisks(5, 2000*mb, 2000*mb)
	replicas := func(n int) (ids []int32) {
		for _, i := range r.Perm(5)[:n] {
			ids = append(ids, int32(i)+1)
		}
		return ids
	}
	var steps []job.Step
	for _, name := range []string{"a", "b", "c"} {
		w.topic(name, 1+r.IntN(4), []int64{0, 5 * mb, 60 * mb}[r.IntN(3)], replicas(2+r.IntN(2))...)
		steps = append(steps, w.moves(name, replicas(2+r.IntN(2))...)...)
	}
	w.start(steps)
	valid := func() {
		for _, s := range steps {
			if s.State(s.Created, w.assignment(s.ID())) == job.StepSkipped {
				t.Fatalf("%+v has %+v", s, *w.assignment(s.ID()))
			}
		}
	}
	for i := 0; i < 12 && w.job.State != job.Ended; i++ {
		switch b := 1 + r.Int32N(5); r.IntN(8) {
		case 0, 1:
			w.claim()
		case 2, 3:
			w.stopBroker(b)
			w.wait(planner.Millis(r.IntN(20))*jobTick, valid)
			w.startBroker(b)
			w.until("in sync", func() bool { return len(w.behind(b)) == 0 || len(w.copying()) > 0 })
		case 4:
			w.change(func(h *job.Head) { h.State, h.TakeBack = job.Paused, r.IntN(2) == 0 })
		case 5:
			w.setState([]job.State{job.Running, job.Cancelling}[r.IntN(2)])
		default:
			w.setState(job.Running)
		}
		w.wait(planner.Millis(r.IntN(20))*jobTick, valid)
	}
	if w.job.State == job.Paused {
		w.setState(job.Running)
	}
	if result := w.finish(nil, valid); len(w.copying()) > 0 || result.Skipped > 0 || !result.Cancelled && result.Done != len(steps) {
		t.Errorf("%+v, and %v still run", *result, w.copying())
	}
}
