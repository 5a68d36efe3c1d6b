package jobs_test

import (
	"fmt"
	"maps"
	"testing"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/testbed/planner/plannertest"
)

// sixCopies returns a world in which four of six partitions are being copied to broker 3, which also has a replica of payments.
func sixCopies(t *testing.T, options ...func(*plannertest.JobWorld)) *plannertest.JobWorld {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("orders", 6, 100*plannertest.MB, 1, 2)
	w.Topic("payments", 1, plannertest.MB, 1, 3)
	for _, option := range options {
		option(w)
	}
	w.Start(w.Moves("orders", 1, 3))
	w.UntilCopying(4)
	return w
}

func broker2IsDead(w *plannertest.JobWorld) { w.Brokers[2].Epoch = 0 }

func TestJobDeletesNoRateOfAnotherTool(t *testing.T) {
	pause := func(w *plannertest.JobWorld) { w.SetState(job.Paused); w.UntilIdle(); w.Wait(3 * plannertest.Second) }
	handBack := func(w *plannertest.JobWorld) {
		w.Change(func(h *job.Head) { h.HandBack(job.Change{}) })
		w.UntilIdle()
		w.M = nil
	}
	for name, c := range map[string]struct {
		before func(*plannertest.JobWorld)
		rate   int64
	}{
		"during a copy":                  {func(*plannertest.JobWorld) {}, 7 * plannertest.MB},
		"without a Baton":                {func(w *plannertest.JobWorld) { w.M = nil }, 7 * plannertest.MB},
		"during a pause":                 {pause, 10 * plannertest.MB},
		"after a hand-back":              {handBack, 10 * plannertest.MB},
		"after that of an older release": {func(w *plannertest.JobWorld) { handBack(w); w.Job.OwnRates = nil }, 10 * plannertest.MB},
	} {
		t.Run(name, func(t *testing.T) {
			w := sixCopies(t)
			c.before(w)
			if w.SetConfig("brokers/3", fmt.Sprint(c.rate)); w.M != nil {
				w.Wait(5 * plannertest.Second)
			}
			w.Claim()
			w.SetState(job.Running)
			if w.Wait(5 * plannertest.Second); len(w.Copying()) > 0 && w.M.Job().RateNow != c.rate {
				t.Errorf("%+v", w.M.Job())
			}
			w.Wait(2 * plannertest.Minute)
			w.UntilWait(job.WaitThrottle, "does not start while broker 3 has a rate that the job has not set")
			w.SetState(job.Cancelling)
			w.Finish(map[string]string{"brokers/3": fmt.Sprint(c.rate)})
		})
	}
}

func TestJobRepairsUnderTheRateOfAnotherTool(t *testing.T) {
	w := sixCopies(t, broker2IsDead)
	w.SetConfig("brokers/3", "7000000")
	w.ExpectDone(w.Finish(map[string]string{"brokers/3": "7000000"}), 6, 0)
}

// An older release records no rates, and leaves the record of a newer one as it is.
func TestJobRemovesTheRatesOfAnOlderRelease(t *testing.T) {
	for _, record := range []job.Rates{nil, {}, {3: {5 * plannertest.MB}}} {
		w := sixCopies(t)
		w.Job.OwnRates = record
		w.Claim()
		w.ExpectDone(w.Finish(nil, func() {
			for _, id := range w.Behind(3) {
				if w.Rate(3) != 10*plannertest.MB || !w.Listed(id, 3) {
					t.Fatalf("with the record %v, %v is copied with %v", record, id, w.Configs)
				}
			}
		}), 6, 0)
	}
}

func TestJobRateSlowsNoOtherTopic(t *testing.T) {
	for _, list := range []string{"*", "0:3"} {
		w := sixCopies(t)
		w.SetConfig("topics/payments", list)
		if w.Wait(7 * plannertest.Second); w.Rate(3) != 0 || len(w.Copying()) > 0 {
			t.Errorf("%v are copied with %v", w.Copying(), w.Configs)
		}
		w.Claim()
		if w.UntilWait(job.WaitThrottle, "--entity-name payments"); w.Rate(3) != 0 {
			t.Error(w.Configs)
		}
		w.SetConfig("topics/payments", "0:1,1:3")
		w.ExpectDone(w.Finish(map[string]string{"topics/payments": "0:1,1:3"}), 6, 0)
	}

	w := sixCopies(t, broker2IsDead)
	w.SetConfig("topics/payments", "*")
	w.UntilWait(job.WaitThrottle, "has no throttle")
	w.Wait(3 * plannertest.Second)
	w.ExpectDone(w.Finish(map[string]string{"topics/payments": "*"}, func() {
		if w.Rate(3) != 0 || w.M.Job().Done >= 4 && len(w.Behind(3)) > 1 {
			t.Fatalf("%v are repaired with %v", w.Behind(3), w.Configs)
		}
	}), 6, 0)
}

func TestJobReportsAToolThatRemovesItsThrottle(t *testing.T) {
	for entity, key := range map[string]string{"topics/orders": job.ReplicasKey, "brokers/3": job.RateKey} {
		w := plannertest.NewJobWorld(t, 3)
		w.Topic("orders", 1, 500*plannertest.MB, 1, 2)
		w.Start(w.Moves("orders", 1, 3))
		w.Wait(plannertest.Minute, func() { w.SetConfig(entity, "") })
		if x := w.UntilWait(job.WaitThrottle, key); !x.NeedsOperator || w.M.Job().Waiting != 1 || w.Notified > 12 {
			t.Errorf("after %d notifications: %+v", w.Notified, w.M.Job())
		}
		w.ExpectDone(w.Finish(nil), 1, 0)
	}
}

func TestJobFollowsKeptThrottles(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 2, 100*plannertest.MB, 1, 2)
	w.Configs["brokers/3"], w.Configs["topics/orders"] = "2000000", "0:3"
	w.Start(w.Moves("orders", 1, 3), func(h *job.Head) { h.KeepThrottles = true })
	w.UntilCopying(1)
	w.UntilWait(job.WaitThrottle, "lacks 1:3")
	w.SetConfig("topics/orders", "0:3,1:3")
	took := w.Until("the second copy", func() bool { return len(w.Copying()) == 2 })
	if p := w.M.Job(); took < plannertest.Second || p.RateNow != 2*plannertest.MB || p.SecondsLeft == nil || *p.SecondsLeft < 90 ||
		*p.SecondsLeft > 100 {
		t.Errorf("after %d ms: %+v", took, p)
	}
	w.SetConfig("brokers/3", "")
	w.UntilWait(job.WaitThrottle, "has no throttle: the broker has no "+job.RateKey)
	w.Finish(maps.Clone(w.Configs))
}

func TestJobWaitsGrowWithTheNotifications(t *testing.T) {
	w := plannertest.NewJobWorld(t, 3)
	w.Topic("orders", 1, 100*plannertest.MB, 1, 2)
	w.Claim()
	w.Step(api.NotificationsCounted{Count: 7_500})
	w.Start(w.Moves("orders", 1, 3))
	if w.UntilCopying(1); !w.Listed(plannertest.Orders0, 3) || w.Now-w.ChangedAt["orders 0:3"] < 30*plannertest.Second {
		t.Errorf("the copy starts at %d, and was listed at %v", w.Now, w.ChangedAt)
	}
	if w.Finish(nil); w.EpochsAt[plannertest.Orders0][1]-w.ChangedAt["orders 0:3"] < 30*plannertest.Second {
		t.Errorf("the entry was removed at %v, and the leader epochs began at %v", w.ChangedAt, w.EpochsAt)
	}
}

func TestJobRationsNotificationsAndKeepsItsRate(t *testing.T) {
	const receivers, topics = 10, 400
	w := plannertest.NewJobWorld(t, 2*receivers)
	var steps []job.Step
	for i := range int32(topics) {
		name, from := fmt.Sprint("t", i), 1+i%receivers
		w.Topic(name, 1, []int64{15 * plannertest.MB, 79 * plannertest.MB, 81 * plannertest.MB}[i%3], from)
		steps = append(steps, w.Moves(name, from, from+receivers)...)
	}
	w.Start(steps)
	var received []int64 // by one receiver, in each tick
	w.ExpectDone(w.Finish(nil, func() {
		received = append(received, w.Used(receivers+1, 0, false))
		if n := received[len(received)-1] - received[max(len(received)-1-int(plannertest.Minute/plannertest.JobTick),
			0)]; n > 720*plannertest.MB {
			t.Fatalf("%d bytes in a minute", n)
		}
		if allowed := 300 + int(w.Now/1500) + 2*receivers; w.Notified > allowed {
			t.Fatalf("%d notifications after %d ms", w.Notified, w.Now)
		}
	}), topics, 0)
	if w.Now > 6*plannertest.Minute {
		t.Errorf("copies of four minutes took %d ms", w.Now)
	}
}

func TestJobFinishesItsCopiesAtTheFullRate(t *testing.T) {
	for _, w := range []*plannertest.JobWorld{sixCopies(t), sixCopies(t, broker2IsDead)} {
		w.SetState(job.Paused)
		w.Until("the lowest rate", func() bool { return w.Rate(3) == plannertest.MB })
		w.Change(func(h *job.Head) { h.PauseAfterCopies(job.Change{}) })
		w.Claim()
		if w.Wait(50 * plannertest.Second); !w.M.Job().Idle() || w.M.Job().Done != 4 {
			t.Errorf("%+v", w.M.Job())
		}
	}
}

func TestCopyDoesNotStartWhileItsThrottleIsBeingRemoved(t *testing.T) {
	w := plannertest.NewJobWorld(t, 4)
	w.Topic("orders", 1, 100*plannertest.MB, 1, 2)
	w.Start(w.Moves("orders", 1, 3))
	w.Until("throttled", func() bool { return w.Rate(3) > 0 })
	w.SetState(job.Paused)
	w.Now += 2 * plannertest.Second
	removal := w.M.Step(w.Now, api.Tick{})
	w.SetState(job.Running)
	if w.Wait(2 * plannertest.Second); len(removal.Writes) == 0 || len(w.Copying()) > 0 {
		t.Fatalf("%v are copied during the writes %+v", w.Copying(), removal.Writes)
	}
	w.Take(removal)
	w.ExpectDone(w.Finish(nil), 1, 0)
}
