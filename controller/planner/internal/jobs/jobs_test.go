package jobs_test

//tier:background One goroutine owns the planner, and it has no clock.

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/partition"
	"baton/testbed/kit/tier"
	"baton/testbed/planner/plannertest"
)

// oneCopy returns a world in which orders-0 is being copied from the brokers 1 and 2 to broker 3.
func oneCopy(t *testing.T, size int64, after ...int32) *plannertest.JobWorld {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("orders", 1, size, 1, 2)
	w.Start(w.Moves("orders", after...))
	w.UntilCopying(1)
	return w
}

func TestJobMovesReplicasAndLeaders(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 6, 50*plannertest.MB, 1, 2)
	w.Start(w.Moves("orders", 3, 1))
	w.UntilCopying(4)
	w.Wait(11 * plannertest.Second)
	if p := w.M.Job(); p.Running != 4 || p.Waiting != 2 || len(p.Copies) != 4 || p.Bytes != 300*plannertest.MB ||
		p.CopiedBytes < 50*plannertest.MB ||
		p.Throttles != 2 || p.RateNow != 10*plannertest.MB || p.SecondsLeft == nil || *p.SecondsLeft > 25 || len(p.Waits) > 0 {
		t.Errorf("%+v", p)
	}
	w.ExpectDone(w.Finish(nil), 6, 0)
	for n := range 6 {
		if w.ExpectReplicas(plannertest.ID("orders", n), 3, 1); w.States[plannertest.ID("orders", n)].State.Leader != 3 {
			t.Errorf("orders-%d is not led by its preferred leader", n)
		}
	}
	if p := w.M.Job(); p.Done != 6 || p.CopiedBytes != p.Bytes || !p.Idle() || len(w.Brokers[2].Logs) > 0 || w.Now > 45*plannertest.Second {
		t.Errorf("after %d ms: %+v", w.Now, p)
	}
	for _, d := range w.Decisions {
		if d.Strategy != api.ISRChange &&
			(d.Asked == nil || *d.Asked != api.Asked{Cause: "job balance", Who: "ann", Why: "new broker", ByJob: true}) {
			t.Errorf("%v, %s: asked by %+v", d.ID, d.Strategy, d.Asked)
		}
	}
	w.ExpectNote("job balance (ann: new broker) starts: 6 of 6 steps left")
	w.ExpectNote("job balance has ended: 6 steps done, 0 skipped")
}

func TestJobThrottlesBeforeTheStartAndNotAtTheEnd(t *testing.T) {
	for name, after := range map[string][]int32{"move": {1, 3}, "add": {1, 2, 3}} {
		t.Run(name, func(t *testing.T) {
			w := oneCopy(t, 50*plannertest.MB, after...)
			if !maps.Equal(w.Configs, map[string]string{"topics/orders": "0:3", "brokers/3": "10000000"}) ||
				w.Now-w.ChangedAt["orders 0:3"] < plannertest.Second {
				t.Errorf("the copy starts at %d with %v, written at %v", w.Now, w.Configs, w.ChangedAt)
			}
			w.Finish(nil)
			if epochs, removed := w.EpochsAt[plannertest.Orders0], w.ChangedAt["orders 0:3"]; len(epochs) != 2 ||
				epochs[1]-removed < 2*plannertest.Second ||
				epochs[1]-removed > 3*plannertest.Second {
				t.Errorf("the entry was removed at %d, and the leader epochs began at %v", removed, epochs)
			}
		})
	}
}

// The auto leader rebalance wants the new replica as the leader, or the next Baton finds the copy complete before it knows the job.
func TestJobEndWaitsForTheRebalanceAndAClaim(t *testing.T) {
	for name, claims := range map[string]bool{"rebalance": false, "claim": true} {
		t.Run(name, func(t *testing.T) {
			w := plannertest.NewJobWorld(t, 4)
			w.Rebalances = !claims
			w.Topic("orders", 1, 100*plannertest.MB, 1, 2)
			w.Start(w.Moves("orders", 3, 1))
			if w.Until("in sync", func() bool { return w.States[plannertest.Orders0].State.ISR.Has(3) }); claims {
				w.ClaimBeforeTheJobIsRead()
				w.Wait(plannertest.Second)
				w.Step(api.JobChanged{Job: w.Job, Version: w.Version})
			}
			w.Finish(nil)
			if epochs, removed := w.EpochsAt[plannertest.Orders0], w.ChangedAt["orders 0:3"]; epochs[1]-removed < 2*plannertest.Second {
				t.Errorf("the entry was removed at %d, and the leader epochs began at %v", removed, epochs)
			}
		})
	}
}

func TestJobThatIsNeverReadDelaysAnEndTenSeconds(t *testing.T) {
	w := oneCopy(t, 50*plannertest.MB, 1, 3)
	w.Until("in sync", func() bool { return w.States[plannertest.Orders0].State.ISR.Has(3) })
	w.ClaimBeforeTheJobIsRead()
	if took := w.Until("the end", func() bool { return len(w.Copying()) == 0 }); took < 9*plannertest.Second ||
		took > 10*plannertest.Second+plannertest.JobTick {
		t.Errorf("the end took %d ms", took)
	}
}

func TestJobEndWaitsTenSecondsAtMost(t *testing.T) {
	w := oneCopy(t, 50*plannertest.MB, 1, 3)
	w.Refuses = "topics/orders"
	w.Until("in sync", func() bool { return w.States[plannertest.Orders0].State.ISR.Has(3) })
	if took := w.Until("the end", func() bool { return len(w.Copying()) == 0 }); took < 9*plannertest.Second ||
		took > 10*plannertest.Second+plannertest.JobTick {
		t.Errorf("the end took %d ms", took)
	}
	w.Wait(plannertest.Minute)
	if x := w.UntilWait(job.WaitWrite, "/config/topics/orders: not authorized"); !x.NeedsOperator || w.Job.State == job.Ended {
		t.Errorf("a job with a throttle is %s, and waits with %+v", w.Job.State, x)
	}
	w.Refuses = ""
	w.Finish(nil)
}

func TestJobEndNeverDelaysElections(t *testing.T) {
	for name, c := range map[string]struct {
		happens        func(*plannertest.JobWorld)
		leader, leaves int32
	}{
		"the leader fails": {func(w *plannertest.JobWorld) { w.StopBroker(1) }, 3, 1},
		"a follower fails": {func(w *plannertest.JobWorld) { w.StopBroker(2) }, 1, 2},
		"a shutdown": {func(w *plannertest.JobWorld) {
			w.Call(api.ControlledShutdown{Broker: 1, BrokerEpoch: w.Brokers[1].Epoch})
		}, 3, 1},
		"a request": {func(w *plannertest.JobWorld) {
			w.Call(api.ElectLeaders{Type: api.Preferred, All: true, Timeout: plannertest.Minute})
		}, 3, 0},
	} {
		t.Run(name, func(t *testing.T) {
			w := oneCopy(t, 50*plannertest.MB, 3, 1)
			w.Until("in sync", func() bool { return w.States[plannertest.Orders0].State.ISR.Has(3) })
			if c.happens(w); w.States[plannertest.Orders0].State.Leader != c.leader || w.States[plannertest.Orders0].State.ISR.Has(c.leaves) {
				t.Errorf("%+v", w.States[plannertest.Orders0].State)
			}
		})
	}
}

func TestJobKeepsOtherThrottles(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("orders", 2, 50*plannertest.MB, 1, 2)
	others := map[string]string{"topics/orders": "7:4", "brokers/4": "5", "topics/other": "*"}
	maps.Copy(w.Configs, others)
	w.Start(w.Moves("orders", 1, 3))
	w.UntilCopying(2)
	w.Claim()
	w.Finish(others)

	w.Configs["brokers/2"], w.Configs["topics/orders"] = "20000000", "0:2,1:2"
	others = maps.Clone(w.Configs)
	w.Start(w.Moves("orders", 1, 2), func(h *job.Head) { h.KeepThrottles = true })
	w.UntilCopying(2)
	w.Claim()
	w.Finish(others, func() {
		if !maps.Equal(w.Configs, others) {
			t.Fatalf("with --keep-throttles: %v", w.Configs)
		}
	})
}

func TestJobComparesThrottlesWithZooKeeper(t *testing.T) {
	w := oneCopy(t, 500*plannertest.MB, 1, 3)
	w.SetConfig("brokers/3", "")
	w.SetConfig("topics/orders", "5:5")
	if w.Wait(plannertest.Second + plannertest.JobTick); w.Rate(3) != 10*plannertest.MB || w.Configs["topics/orders"] != "5:5,0:3" {
		t.Errorf("%v", w.Configs)
	}
	w.Until("in sync", func() bool { return !w.Listed(plannertest.Orders0, 3) })
	w.SetConfig("topics/orders", "5:5,0:3") // a broker writes back what it has read before
	w.Finish(map[string]string{"topics/orders": "5:5"})
	w.SetConfig("brokers/3", "7")
	if w.Wait(5 * plannertest.Second); w.Rate(3) != 7 {
		t.Error("a job that has ended removes a rate")
	}
}

func TestJobRateStaysUntilTheLastCopy(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("short", 1, 20*plannertest.MB, 1, 2)
	w.Topic("long", 1, 200*plannertest.MB, 1, 2)
	w.Start(slices.Concat(w.Moves("short", 1, 3), w.Moves("long", 1, 3)))
	w.Finish(nil, func() {
		for _, id := range w.Behind(3) {
			if w.Rate(3) != 10*plannertest.MB || !w.Listed(id, 3) {
				t.Fatalf("%v is copied with %v", id, w.Configs)
			}
		}
	})
}

func TestJobRemovesThrottlesThatItsPredecessorLeft(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("done", 1, 50*plannertest.MB, 1, 2)
	w.Topic("skipped", 1, 50*plannertest.MB, 1, 2)
	w.Start(slices.Concat(w.Moves("done", 1, 3), w.Moves("skipped", 1, 4)))
	w.UntilCopying(2)
	// All Batons die. Kafka's controller finishes one step, an operator changes the other, and broker 4 stops.
	*w.Assignment(plannertest.ID("done", 0)) = partition.Assignment{Replicas: []int32{1, 3}}
	w.States[plannertest.ID("done", 0)].State.ISR = []int32{1, 3}
	*w.Assignment(plannertest.ID("skipped", 0)) = partition.Assignment{Replicas: []int32{2, 1}}
	w.Brokers[4].Epoch = 0
	if w.Refuses = "brokers/4"; len(w.Configs) != 4 {
		t.Fatal(w.Configs)
	}
	w.Claim()
	if w.Wait(10 * plannertest.Second); w.Job.State == job.Ended || w.M.Job().Idle() {
		t.Errorf("the job is over, with the throttles %v", w.Configs)
	}
	w.Refuses = ""
	w.ExpectDone(w.Finish(nil), 1, 1)
}

func TestJobWhoseZnodeIsDeletedLeavesNoThrottle(t *testing.T) {
	w := oneCopy(t, 500*plannertest.MB, 1, 3)
	w.Step(api.JobChanged{})
	if w.Wait(10 * plannertest.Second); len(w.Configs) > 0 || w.M.Job() != nil {
		t.Errorf("%v, %+v", w.Configs, w.M.Job())
	}
	w.ExpectReplicas(plannertest.Orders0, 1, 3)
}

func TestJobUnreadable(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 6, 20*plannertest.MB, 1, 2)
	w.Start(w.Moves("orders", 1, 3))
	w.UntilCopying(4)
	w.Step(api.JobChanged{Bad: api.Bad{Path: "/baton/job", Reason: "expected version 1"}})
	w.Wait(3 * plannertest.Minute)
	if x := w.UntilWait(job.WaitUnreadable, "/baton/job is unreadable"); !x.NeedsOperator || w.M.Job().Done != 4 || len(w.Configs) > 0 {
		t.Errorf("%+v, %v", w.M.Job(), w.Configs)
	}
	w.Change(func(*job.Head) {})
	w.ExpectDone(w.Finish(nil), 6, 0)

	head := &job.Job{Head: job.Head{ID: "next", Steps: 3, State: job.Running, Rate: plannertest.MB}}
	if w.Step(api.JobChanged{Job: head}); w.WaitOf(job.WaitLoading) == nil || w.M.Job().Idle() {
		t.Errorf("before the steps are read: %+v", w.M.Job())
	}
	bad := api.Bad{Path: "/baton/jobs/next/0000", Reason: "expected version 1"}
	if w.Step(api.JobChanged{Job: head, Bad: bad, BadSteps: true}); !slices.Contains(w.M.Stats().Bad, bad) {
		t.Errorf("%v", w.M.Stats().Bad)
	}
	if w.UntilWait(job.WaitUnreadable, bad.Path); w.M.StoredJob().State != job.Running {
		t.Error("a job without its steps has ended")
	}
}

func TestJobWhoseNumberOfStepsIsChangedByHand(t *testing.T) {
	for _, steps := range []int{0, 7} {
		w := plannertest.NewJobWorld(t, 3)
		w.Topic("orders", 6, 20*plannertest.MB, 1, 2)
		w.Start(w.Moves("orders", 1, 3))
		w.UntilCopying(4)
		damaged := &job.Job{Head: w.Job.Head}
		damaged.Head.Steps = steps
		w.Step(api.JobChanged{Job: damaged, Version: w.Version})
		w.ExpectDone(w.Finish(nil), 6, 0)
	}
}

func TestJobSkipsDeletedTopics(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	for _, name := range []string{"deleted", "again", "orders"} {
		w.Topic(name, 2, 100*plannertest.MB, 1, 2)
	}
	w.Start(slices.Concat(w.Moves("deleted", 1, 3), w.Moves("again", 1, 3), w.Moves("orders", 1, 3)))
	w.UntilCopying(4)
	w.DeleteTopic("deleted")
	w.DeleteTopic("again")
	w.Topic("again", 2, 0, 1, 2)
	w.ExpectDone(w.Finish(nil), 2, 4)
	w.ExpectReplicas(plannertest.ID("again", 0), 1, 2)
	w.ExpectNote("deleted-0: job balance: the step is skipped, because its topic was deleted")
	w.ExpectNote("again-1: job balance: the step is skipped, because its topic was deleted and created again")
	if !slices.ContainsFunc(w.Writes, func(b api.WriteBody) bool { x, ok := b.(api.SetThrottle); return ok && x.Notify }) {
		t.Error("the brokers keep the list of the deleted topic")
	}
}

func TestJobLeavesOtherReassignmentsAlone(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("orders", 6, 200*plannertest.MB, 1, 2)
	w.Brokers[4].Frozen = true
	w.Start(w.Moves("orders", 1, 3))
	w.Until("throttles", func() bool { return w.Listed(plannertest.Orders0, 3) })
	reassign := func(n int, to ...int32) {
		w.Call(api.AlterReassignments{Items: []api.Reassignment{{ID: plannertest.ID("orders", n), Replicas: to}}})
	}
	reassign(0, 1, 4) // its throttle is written, and it is about to start
	reassign(5, 1, 4) // it waits
	w.UntilCopying(5)
	reassign(1, 1, 4) // it runs
	reassign(2)       // cancelled
	w.Until("skipped", func() bool { return w.M.Job().Skipped == 4 })
	w.SetState(job.Cancelling)
	w.ExpectDone(w.Finish(nil), 0, 4)
	for _, n := range []int{0, 1, 5} {
		if a := w.Assignment(plannertest.ID("orders", n)); !slices.Equal(a.Adding, []int32{4}) {
			t.Errorf("orders-%d has %+v", n, *a)
		}
	}
	w.ExpectNote("orders-2: job balance: the step is skipped, because another tool has cancelled it")
}

// The request of a step and that of a client wait for the same write of the topic's znode.
func TestJobRequestNeverReplacesAnother(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("orders", 2, 0, 1, 2)
	w.Brokers[4].Frozen = true
	w.Start(w.Moves("orders", 1, 3)[:1])
	request := func(token uint64, n int) api.Plan {
		return w.M.Step(w.Now, api.Call{Token: token, Body: api.AlterReassignments{Timeout: plannertest.Minute,
			Items: []api.Reassignment{{ID: plannertest.ID("orders", n), Replicas: []int32{1, 4}}}}})
	}
	held := request(101, 1)
	w.Take(request(102, 0))
	w.Wait(plannertest.Second)
	if w.Take(held); w.M.Job().Running != 1 {
		t.Fatalf("the step is not requested: %+v", w.M.Job())
	}
	w.ExpectDone(w.Finish(nil), 0, 1)
	if a := w.Assignment(plannertest.Orders0); !slices.Equal(a.Adding, []int32{4}) {
		t.Errorf("%+v", *a)
	}
}

func TestJobLimitsSendersAndReceivers(t *testing.T) {
	w := plannertest.NewJobWorld(t, 6)
	var steps []job.Step
	for i, move := range [][2]int32{{1, 4}, {1, 5}, {1, 6}, {2, 4}, {3, 4}} {
		name := fmt.Sprint("t", i)
		w.Topic(name, 5, 30*plannertest.MB, move[0])
		steps = append(steps, w.Moves(name, move[1])...)
	}
	w.Start(steps)
	most := 0
	w.Finish(nil, func() {
		to, from := map[int32]int{}, map[int32]int{}
		for _, id := range w.Copying() {
			a := w.Assignment(id)
			if to[a.Adding[0]]++; to[a.Adding[0]] > 4 {
				t.Fatalf("copies by receiver: %v", to)
			}
			if from[a.Removing[0]]++; from[a.Removing[0]] > 4 {
				t.Fatalf("copies by sender: %v", from)
			}
		}
		most = max(most, len(w.Copying()))
	})
	if most < 8 {
		t.Errorf("at most %d copies ran at once", most)
	}
}

func TestJobSmallReplicas(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("large", 4, 500*plannertest.MB, 1, 2)
	w.Topic("empty", 50, 0, 1, 2)
	w.Brokers[3].Frozen = true
	w.Start(slices.Concat(w.Moves("large", 1, 3), w.Moves("empty", 1, 3)))
	if w.Wait(5 * plannertest.Second); len(w.Copying()) != 24 || w.Configs["topics/empty"] != "" {
		t.Errorf("%d copies, with %v", len(w.Copying()), w.Configs)
	}
	w.Brokers[3].Frozen = false
	if w.Wait(5 * plannertest.Second); w.M.Job().Done != 50 {
		t.Errorf("%+v", w.M.Job())
	}
	w.Finish(nil)

	// Without a throttle, they still keep to the rate.
	w.Topic("small", 200, 5*plannertest.MB, 1, 2)
	w.Start(w.Moves("small", 1, 3))
	if w.Wait(plannertest.Minute); w.M.Job().CopiedBytes > 660*plannertest.MB || w.M.Job().CopiedBytes < 550*plannertest.MB {
		t.Errorf("%d bytes in a minute", w.M.Job().CopiedBytes)
	}
}

func TestJobOrder(t *testing.T) {
	w := plannertest.NewJobWorld(t, 5)
	w.SetDisks(2, 1000*plannertest.MB)
	w.Brokers[2].Disks[0].Used = 800 * plannertest.MB
	var steps []job.Step
	for _, topic := range []struct {
		name string
		from int32
	}{{"__consumer_offsets", 3}, {"usual", 3}, {"full", 2}, {"offline", 4}} {
		w.Topic(topic.name, 4, 20*plannertest.MB, 1, topic.from)
		steps = append(steps, w.Moves(topic.name, 1, 5)...)
	}
	w.Brokers[4].Epoch = 0
	w.Start(steps, func(h *job.Head) { h.Offline = []int32{4} })
	var order []string
	w.Finish(nil, func() {
		for _, id := range w.Copying() {
			if !slices.Contains(order, id.Topic) {
				order = append(order, id.Topic)
			}
			if id.Topic == "__consumer_offsets" && len(w.Copying()) > 1 {
				t.Fatalf("%v run together", w.Copying())
			}
		}
	})
	if got := strings.Join(order, " "); got != "offline full usual __consumer_offsets" {
		t.Error(got)
	}
}

func TestJobStepsThatCannotStartDoNotHoldUpOthers(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("lagging", 200, 0, 1, 4)
	w.Topic("orders", 3, 0, 1, 2)
	w.Brokers[4].Epoch = 0
	w.Start(slices.Concat(w.Moves("lagging", 4), w.Moves("orders", 1, 3)), func(h *job.Head) { h.Offline = []int32{4} })
	w.Wait(10 * plannertest.Second)
	if x := w.UntilWait(job.WaitPartition, "lagging-0 does not start while broker 4 keeps its replica"); !x.NeedsOperator ||
		w.M.Job().Done != 3 || len(w.Copying()) > 0 {
		t.Errorf("%+v", w.M.Job())
	}
}

func TestJobStartConditions(t *testing.T) {
	drain := func(w *plannertest.JobWorld) {
		w.Call(api.ChangeDrained{Drain: []api.DrainedBroker{{ID: 3, PerSecond: 1}}})
	}
	for name, c := range map[string]struct {
		begin, end func(*plannertest.JobWorld)
		kind       job.WaitKind
		text       string
	}{
		"drained": {drain, func(w *plannertest.JobWorld) { w.Call(api.ChangeDrained{Undrain: []int32{3}}) }, job.WaitReceiver,
			"broker 3 is drained"},
		"offline": {func(w *plannertest.JobWorld) { w.StopBroker(3) }, func(w *plannertest.JobWorld) { w.StartBroker(3) }, job.WaitReceiver,
			"broker 3 is offline"},
		"future replica": {func(w *plannertest.JobWorld) { w.Brokers[2].Logs[plannertest.Orders0].Future = true },
			func(w *plannertest.JobWorld) { w.Brokers[2].Logs[plannertest.Orders0].Future = false }, job.WaitPartition,
			"broker 2 is moving its replica"},
		"traffic": {func(w *plannertest.JobWorld) { w.Traffic[plannertest.Orders0] = 6 * plannertest.MB },
			func(w *plannertest.JobWorld) { w.Change(func(h *job.Head) { h.Rate = 20 * plannertest.MB }) },
			job.WaitTraffic, "more than half of the rate"},
		"load": {func(w *plannertest.JobWorld) { w.Brokers[3].Silent = true }, func(w *plannertest.JobWorld) { w.Brokers[3].Silent = false },
			job.WaitLoad,
			"broker 3 are unknown: it has not responded"},
	} {
		t.Run(name, func(t *testing.T) {
			w := plannertest.NewJobWorld(t, 3)
			w.Topic("orders", 1, 50*plannertest.MB, 1, 2)
			w.Claim()
			c.begin(w)
			w.Start(w.Moves("orders", 1, 3))
			w.Wait(plannertest.Minute)
			w.UntilWait(c.kind, c.text)
			w.ExpectReplicas(plannertest.Orders0, 1, 2)
			w.ExpectNote("job balance waits: ")
			c.end(w)
			w.ExpectDone(w.Finish(nil), 1, 0)
		})
	}
}

func TestJobTrafficStaysBelowHalfOfTheRate(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 4, 50*plannertest.MB, 1, 2)
	for n := range 4 {
		w.Traffic[plannertest.ID("orders", n)] = 2 * plannertest.MB
	}
	w.Start(w.Moves("orders", 1, 3))
	w.Finish(nil, func() {
		if len(w.Copying()) > 2 {
			t.Fatalf("%v run together", w.Copying())
		}
	})
}

func TestJobCountsRunningCopiesWithTheirFullSize(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.SetDisks(3, 1000*plannertest.MB)
	w.Topic("orders", 3, 100*plannertest.MB, 1, 2)
	steps := w.Moves("orders", 1, 3)
	for n := range 3 { // they have grown since the proposal
		w.Sizes[plannertest.ID("orders", n)], w.Brokers[1].Logs[plannertest.ID("orders", n)].Size = 400*plannertest.MB, 400*plannertest.MB
	}
	w.Start(steps)
	w.Wait(5*plannertest.Minute, w.Below(3, 85))
	if x := w.UntilWait(job.WaitSpace, "broker 3 has no disk that stays below 85 %"); !x.NeedsOperator || w.M.Job().Done != 2 {
		t.Errorf("%+v", w.M.Job())
	}
}

func TestJobCountsFreedSpaceLate(t *testing.T) {
	for _, failover := range []bool{false, true} {
		w := plannertest.NewJobWorld(t, 3)
		w.SetDisks(2, 1000*plannertest.MB)
		w.Brokers[2].Old = true
		w.Topic("out", 1, 600*plannertest.MB, 1, 2)
		w.Topic("in", 1, 600*plannertest.MB, 1, 3)
		w.Start(slices.Concat(w.Moves("out", 1, 3), w.Moves("in", 1, 2)), func(h *job.Head) { h.Rate = 100 * plannertest.MB })
		if w.Until("a step", func() bool { return w.M.Job().Done == 1 }); failover {
			w.Claim()
		}
		w.ExpectDone(w.Finish(nil, w.Below(2, 85)), 2, 0)
	}
}

// Only the order of the job fits: the third step would take the space that the second one needs, to make room for the fourth.
func TestJobLeavesRoomForEarlierSteps(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.SetDisks(2, 1000*plannertest.MB)
	w.SetDisks(3, 1000*plannertest.MB)
	w.Topic("a", 1, 200*plannertest.MB, 1, 2)
	w.Topic("b", 1, 500*plannertest.MB, 1, 3)
	w.Topic("c", 1, 300*plannertest.MB, 1, 2)
	w.Brokers[3].Disks[0].Used = 100 * plannertest.MB
	w.Topic("d", 1, 340*plannertest.MB, 1, 4)
	w.Start(slices.Concat(w.Moves("a", 1, 4), w.Moves("b", 1, 2), w.Moves("c", 1, 3), w.Moves("d", 1, 2)))
	w.ExpectDone(w.Finish(nil, w.Below(2, 85), w.Below(3, 85)), 4, 0)
}

func TestJobChoosesTheEmptiestDisk(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.SetDisks(3, 1000*plannertest.MB, 1000*plannertest.MB, 1000*plannertest.MB)
	w.Brokers[3].Disks[0].Used = 700 * plannertest.MB
	w.Topic("orders", 5, 200*plannertest.MB, 1, 2)
	steps := w.Moves("orders", 1, 3)
	steps[4].LogDirs = []string{"any", "/2"}
	w.Start(steps)
	w.Finish(nil, w.Below(3, 85))
	used := []int64{w.Used(3, 0, true), w.Used(3, 1, true), w.Used(3, 2, true)}
	if !slices.Equal(used, []int64{700 * plannertest.MB, 400 * plannertest.MB, 600 * plannertest.MB}) {
		t.Error(used)
	}
}

func TestJobWithoutThePermissionToChooseADisk(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.SetDisks(3, 1000*plannertest.MB, 1000*plannertest.MB)
	w.Brokers[3].Disks[0].Used, w.Brokers[3].Denies = 700*plannertest.MB, true
	w.Topic("large", 1, 200*plannertest.MB, 1, 2)
	w.Topic("fits", 1, 100*plannertest.MB, 1, 2)
	w.Start(slices.Concat(w.Moves("large", 1, 3), w.Moves("fits", 1, 3)))
	w.Wait(3*plannertest.Minute, w.Below(3, 85))
	w.UntilWait(job.WaitSpace, "lets Baton choose none (it does not allow Baton Alter on the cluster)")
	w.ExpectReplicas(plannertest.ID("fits", 0), 1, 3)
	w.Brokers[3].Denies = false
	w.ExpectDone(w.Finish(nil, w.Below(3, 85)), 2, 0)
}

func TestJobTakesBackWhenADiskFillsUp(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.SetDisks(3, 2000*plannertest.MB, 2000*plannertest.MB)
	w.Topic("orders", 1, 600*plannertest.MB, 2, 1)
	w.Start(w.Moves("orders", 1, 3))
	w.UntilCopying(1)
	w.Brokers[3].Disks[0].Used = 1800 * plannertest.MB
	if took := w.Until("taken back", func() bool { return len(w.Copying()) == 0 }); took > 11*plannertest.Second {
		t.Errorf("it took %d ms", took)
	}
	w.ExpectReplicas(plannertest.Orders0, 2, 1)
	w.ExpectDone(w.Finish(nil), 1, 0)
	if w.ExpectNote("taken back, because a disk of broker 3 is more than 90 % full"); w.Brokers[3].Logs[plannertest.Orders0].Dir != "/1" {
		t.Error("the second attempt has used the full disk")
	}
}

func TestJobTakesBackWhenAReceiverDies(t *testing.T) {
	w := oneCopy(t, 500*plannertest.MB, 3, 1)
	w.StopBroker(3)
	if x := w.UntilWait(job.WaitBroker, "broker 3 is offline"); !slices.Equal(x.Brokers, []int32{3}) {
		t.Errorf("%+v", x)
	}
	if took := w.Until("taken back", func() bool { return len(w.Copying()) == 0 }); took < 15*plannertest.Minute-plannertest.Second ||
		took > 15*plannertest.Minute+plannertest.Second {
		t.Errorf("it took %d ms", took)
	}
	w.ExpectReplicas(plannertest.Orders0, 1, 2)
	w.Tick() // the last round has still named the wait of the copy
	if w.UntilWait(job.WaitReceiver, "broker 3 is offline"); len(w.Configs) > 0 {
		t.Errorf("the offline broker keeps a throttle: %v", w.Configs)
	}
	w.StartBroker(3)
	w.ExpectDone(w.Finish(nil), 1, 0)
}

func TestJobWaitsForAnOfflineBroker(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("orders", 8, 100*plannertest.MB, 1, 2)
	w.Topic("other", 1, 0, 1, 4)
	w.Traffic[plannertest.Orders0] = 2 * plannertest.MB
	w.Start(w.Moves("orders", 1, 3))
	w.UntilCopying(4)
	w.StopBroker(4)
	if w.Wait(2 * plannertest.Second); w.Rate(3) != 4*plannertest.MB || w.M.Job().SecondsLeft != nil {
		t.Errorf("the lowest rate is %d: %+v", w.Rate(3), w.M.Job())
	}
	if w.Wait(8 * plannertest.Minute); w.M.Job().Done != 4 || len(w.Copying()) > 0 {
		t.Errorf("%+v", w.M.Job())
	}
	w.StartBroker(4)
	w.UntilWait(job.WaitCalm, "continues in 120 s")
	if took := w.Until("it continues", func() bool { return len(w.Copying()) > 0 }); took < 2*plannertest.Minute ||
		took > 2*plannertest.Minute+3*plannertest.Second {
		t.Errorf("it continues after %d ms", took)
	}
	w.StopBroker(4)
	w.Wait(plannertest.Second)
	w.StartBroker(4)
	w.UntilWait(job.WaitCalm, "baton job resume")
	if w.SetState(job.Running); len(w.M.Job().Waits) > 0 {
		t.Errorf("after resume: %+v", w.M.Job().Waits)
	}
	w.ExpectNote(`job balance: a wait has ended after 481 s. Its reason was: broker 4 is offline`)
}

func TestJobWaitsForMinISR(t *testing.T) {
	w := plannertest.NewJobWorld(t, 5)
	w.MinISR, w.Brokers[5].Frozen = 2, true
	w.Topic("orders", 1, 500*plannertest.MB, 1, 2)
	w.Topic("three", 1, 0, 4, 1, 5)
	w.Topic("two", 1, 0, 4, 5)
	w.Start(w.Moves("orders", 1, 3))
	w.UntilCopying(1)
	w.SetISR(plannertest.ID("three", 0), 4, 1)
	if w.Wait(2 * plannertest.Second); len(w.M.Job().Waits) > 0 {
		t.Errorf("%+v", w.M.Job().Waits)
	}
	w.SetISR(plannertest.ID("two", 0), 4)
	w.UntilWait(job.WaitMinISR, "two-0 has fewer in-sync replicas")
	if w.Wait(2 * plannertest.Second); w.Rate(3) != plannertest.MB {
		t.Errorf("the rate is %d", w.Rate(3))
	}
	w.Brokers[5].Frozen = false
	w.UntilWait(job.WaitCalm, "")
	w.Finish(nil)
}

func TestJobSlowsDown(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, 5000*plannertest.MB, 1, 2)
	w.Topic("other", 2, 0, 2, 1)
	w.Start(w.Moves("orders", 1, 3))
	w.UntilCopying(1)
	for _, c := range []struct {
		shrinks int
		after   api.Millis
		rate    int64
	}{{2, 15 * plannertest.Second, 5 * plannertest.MB}, {1, 115 * plannertest.Second, 2.5 * plannertest.MB}, {0, 10 * plannertest.Second,
		5 * plannertest.MB}, {0, 2 * plannertest.Minute, 10 * plannertest.MB}} {
		for n := range c.shrinks {
			w.SetISR(plannertest.ID("other", n), 2)
		}
		if w.Wait(c.after); w.Rate(3) != c.rate || (w.WaitOf(job.WaitSlowed) != nil) != (c.rate < 10*plannertest.MB) {
			t.Errorf("the rate is %d, expected %d: %+v", w.Rate(3), c.rate, w.M.Job().Waits)
		}
	}
}

func TestJobTimeLeftFollowsTheRealSpeed(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Brokers[3].Unused = 30
	w.Topic("orders", 40, 100*plannertest.MB, 1, 2)
	w.Start(w.Moves("orders", 1, 3))
	if left := *w.M.Job().SecondsLeft; left != 400 {
		t.Errorf("%d seconds are left at the start, expected 400", left)
	}
	w.Wait(2 * plannertest.Minute)
	w.SetState(job.Paused) // a pause says nothing about the speed
	w.Wait(5 * plannertest.Minute)
	w.SetState(job.Running)
	w.Wait(10 * plannertest.Second)
	said, from := api.Millis(*w.M.Job().SecondsLeft)*plannertest.Second, w.Now
	if w.Finish(nil); w.Now-from < said*9/10 || w.Now-from > said*11/10 {
		t.Errorf("the job has said that %d ms are left, and has taken %d", said, w.Now-from)
	}
}

func TestJobReportsACopyThatHangs(t *testing.T) {
	w := oneCopy(t, 500*plannertest.MB, 1, 3)
	w.Wait(20 * plannertest.Second)
	w.Brokers[3].Frozen = true
	if w.Wait(9 * plannertest.Minute); len(w.M.Job().Waits) > 0 || w.M.Job().SecondsLeft != nil {
		t.Errorf("%+v", w.M.Job().Waits)
	}
	if x := w.UntilWait(job.WaitStuck, "orders-0 has not advanced for 10 minutes"); !x.NeedsOperator || !w.M.Job().Copies[0].Stuck {
		t.Errorf("%+v", w.M.Job())
	}
	w.Brokers[3].Frozen = false
	if w.Wait(11 * plannertest.Second); len(w.M.Job().Waits) > 0 {
		t.Errorf("%+v", w.M.Job().Waits)
	}
}

func TestJobNamesARunningStepWithoutALeader(t *testing.T) {
	w := oneCopy(t, 500*plannertest.MB, 1, 3)
	w.StopBroker(1)
	w.StopBroker(2)
	w.UntilWait(job.WaitPartition, "orders-0 does not advance while the partition has no leader")
}

func TestJobThrottlesALogThatItsLeaderHasReportedAsSmall(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, 500*plannertest.MB, 1, 2)
	w.Brokers[1].Logs[plannertest.Orders0].Size = plannertest.MB
	w.Start(w.Moves("orders", 1, 3))
	if w.UntilCopying(1); w.Configs["topics/orders"] != "0:3" {
		t.Errorf("the copy has started with %v", w.Configs)
	}
}

func TestJobPauseAndCancel(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 6, 500*plannertest.MB, 2, 1)
	w.Start(w.Moves("orders", 1, 3))
	w.UntilCopying(4)
	w.SetState(job.Paused)
	if w.Wait(2 * plannertest.Second); w.Rate(3) != plannertest.MB {
		t.Errorf("the rate is %d", w.Rate(3))
	}
	w.UntilWait(job.WaitPaused, "paused (bob)")
	w.SetState(job.Cancelling)
	if r := w.Finish(nil); !r.Cancelled || r.Done != 0 || len(w.Brokers[3].Logs) > 0 {
		t.Errorf("%+v, with the logs %v", *r, w.Brokers[3].Logs)
	}
	for n := range 6 {
		w.ExpectReplicas(plannertest.ID("orders", n), 2, 1)
	}
	if d := w.Decisions[len(w.Decisions)-1]; d.Asked == nil || d.Asked.Who != "bob" || !strings.Contains(d.Asked.Cause, "cancelled") {
		t.Errorf("asked by %+v", d.Asked)
	}
}

func TestJobHandBack(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.MinISR = 2
	w.Topic("orders", 2, 5000*plannertest.MB, 1, 2)
	w.Topic("needed", 1, 5000*plannertest.MB, 1, 4)
	w.Start(slices.Concat(w.Moves("orders", 1, 3), w.Moves("needed", 1, 3)))
	w.UntilCopying(3)
	w.StopBroker(4)
	w.Change(func(h *job.Head) { h.State, h.TakeBack = job.Paused, true })
	if w.Wait(3 * plannertest.Second); len(w.Copying()) > 0 || len(w.Configs) > 0 || w.M.Job().Throttles > 0 {
		t.Errorf("%v run, with %v", w.Copying(), w.Configs)
	}
	w.Claim()
	if w.Wait(2 * plannertest.Minute); w.Job.State != job.Paused || w.M.Job().Done != 0 || !w.M.Job().Idle() {
		t.Errorf("after the next takeover: %+v", w.M.Job())
	}
	w.SetState(job.Running)
	w.ExpectDone(w.Finish(nil), 3, 0)
}

func TestJobReplacesADeadBroker(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.MinISR = 2
	w.Topic("orders", 5, 50*plannertest.MB, 2, 1)
	w.Claim()
	w.StopBroker(2)
	w.Start(w.Moves("orders", 3, 1), func(h *job.Head) { h.Leaving = []int32{2} })
	w.UntilCopying(4)
	if !w.Listed(plannertest.Orders0, 3) || w.Rate(3) != 10*plannertest.MB {
		t.Errorf("%v", w.Configs)
	}
	if r := w.Finish(nil); r.Done != 5 || r.Remaining > 0 || w.Now > 45*plannertest.Second {
		t.Errorf("%+v after %d ms", *r, w.Now)
	}
}

func TestJobReportsAnElectionThatFails(t *testing.T) {
	w := oneCopy(t, 50*plannertest.MB, 3, 1)
	w.Call(api.ChangeDrained{Drain: []api.DrainedBroker{{ID: 3, PerSecond: 1}}})
	w.ExpectDone(w.Finish(nil), 1, 0)
	if r := w.M.Job().Remarks; len(r) != 1 || r[0].Text != "the step is done, but its preferred leader is not elected: broker 3 is drained" {
		t.Errorf("%+v", r)
	}
}

// If the replaced leader fetched before its successor is ready, producers with acks=all would wait for a second.
func TestJobElectsSoThatNoFollowerStaysRejected(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, 0, 1, 2, 3)
	w.Start(w.Moves("orders", 2, 1, 3))
	w.Finish(nil)
	want := []string{"to 1: leader 2, epoch 2", "to 2: leader 2, epoch 3", "to 1: leader 2, epoch 3", "to 3: leader 2, epoch 3"}
	if got := w.Leadership[len(w.Leadership)-len(want):]; !slices.Equal(got, want) {
		t.Errorf("the last requests are %q, expected %q", got, want)
	}
}

func TestJobElectsAtThePaceOfDrain(t *testing.T) {
	w := plannertest.NewJobWorld(t, 2)
	w.Topic("orders", 400, 0, 1, 2)
	w.Start(w.Moves("orders", 2, 1))
	if w.Wait(2 * plannertest.Second); len(w.Decisions) > 400+2*200 || w.Job.State == job.Ended {
		t.Errorf("%d decisions in two seconds", len(w.Decisions))
	}
	w.Claim() // the next Baton makes up for the elections
	w.Finish(nil)
	for id, s := range w.States {
		if s.State.Leader != 2 {
			t.Fatalf("%v is led by %d", id, s.State.Leader)
		}
	}
}

func TestJobKeepsNewPartitionsOffLeavingBrokers(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, 50*plannertest.MB, 1, 2)
	uses := func(name string, factor int16) bool {
		w.Call(api.CreateTopics{Topics: []api.NewTopic{{Name: name, Partitions: 3, Factor: factor}}})
		return slices.ContainsFunc(w.Topics[name].Partitions, func(p api.PartitionRead) bool {
			return slices.Contains(p.Assignment.Replicas, 2)
		})
	}
	w.Start(w.Moves("orders", 1, 3), func(h *job.Head) { h.Leaving = []int32{2} })
	if uses("a", 2) || !uses("needs-all", 3) {
		t.Errorf("%+v, %+v", w.Topics["a"], w.Topics["needs-all"])
	}
	if r := w.Finish(nil); r.Remaining != 3 || uses("b", 2) {
		t.Errorf("%+v, %+v", *r, w.Topics["b"])
	}
	w.StopBroker(2)
	w.Wait(2 * plannertest.Second)
	if w.StartBroker(2); len(w.Job.Leaving) > 0 || !uses("c", 2) {
		t.Errorf("after a restart: %+v, %+v", w.Job.Head, w.Topics["c"])
	}
	w.Start(w.Moves("orders", 1, 2), func(h *job.Head) { h.Leaving = []int32{2} })
	if w.SetState(job.Cancelling); !uses("d", 2) {
		t.Errorf("after cancel: %+v", w.Topics["d"])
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
	w := plannertest.NewJobWorld(t, 5)
	w.MinISR = 1 + r.Int32N(2)
	w.SetDisks(5, 2000*plannertest.MB, 2000*plannertest.MB)
	replicas := func(n int) (ids []int32) {
		for _, i := range r.Perm(5)[:n] {
			ids = append(ids, int32(i)+1)
		}
		return ids
	}
	var steps []job.Step
	for _, name := range []string{"a", "b", "c"} {
		w.Topic(name, 1+r.IntN(4), []int64{0, 5 * plannertest.MB, 60 * plannertest.MB}[r.IntN(3)], replicas(2+r.IntN(2))...)
		steps = append(steps, w.Moves(name, replicas(2+r.IntN(2))...)...)
	}
	w.Start(steps)
	valid := func() {
		for _, s := range steps {
			if s.State(s.Created, w.Assignment(s.ID())) == job.StepSkipped {
				t.Fatalf("%+v has %+v", s, *w.Assignment(s.ID()))
			}
		}
	}
	for i := 0; i < 12 && w.Job.State != job.Ended; i++ {
		switch b := 1 + r.Int32N(5); r.IntN(8) {
		case 0, 1:
			w.Claim()
		case 2, 3:
			w.StopBroker(b)
			w.Wait(api.Millis(r.IntN(20))*plannertest.JobTick, valid)
			w.StartBroker(b)
			w.Until("in sync", func() bool { return len(w.Behind(b)) == 0 || len(w.Copying()) > 0 })
		case 4:
			w.Change(func(h *job.Head) { h.State, h.TakeBack = job.Paused, r.IntN(2) == 0 })
		case 5:
			w.SetState([]job.State{job.Running, job.Cancelling}[r.IntN(2)])
		default:
			w.SetState(job.Running)
		}
		w.Wait(api.Millis(r.IntN(20))*plannertest.JobTick, valid)
	}
	if w.Job.State == job.Paused {
		w.SetState(job.Running)
	}
	if result := w.Finish(nil, valid); len(w.Copying()) > 0 || result.Skipped > 0 || !result.Cancelled && result.Done != len(steps) {
		t.Errorf("%+v, and %v still run", *result, w.Copying())
	}
}
