package planner_test

import (
	"fmt"
	"maps"
	"testing"

	"baton/internal/job"
	"baton/planner"
)

// sixCopies returns a world in which four of six partitions are being copied to broker 3, which also has a replica of payments.
func sixCopies(t *testing.T, options ...func(*jobWorld)) *jobWorld {
	w := newJobWorld(t, 4)
	w.topic("orders", 6, 100*mb, 1, 2)
	w.topic("payments", 1, mb, 1, 3)
	for _, option := range options {
		option(w)
	}
	w.start(w.moves("orders", 1, 3))
	w.untilCopying(4)
	return w
}

func broker2IsDead(w *jobWorld) { w.brokers[2].epoch = 0 }

func (w *jobWorld) untilIdle() { w.until("idle", func() bool { return w.m.Job().Idle() }) }

func TestJobDeletesNoRateOfAnotherTool(t *testing.T) {
	handBack := func(w *jobWorld) {
		w.change(func(h *job.Head) { h.HandBack(job.Change{}) })
		w.untilIdle()
		w.m = nil
	}
	for name, c := range map[string]struct {
		before func(*jobWorld)
		rate   int64
	}{
		"during a copy":                  {func(*jobWorld) {}, 7 * mb},
		"without a Baton":                {func(w *jobWorld) { w.m = nil }, 7 * mb},
		"during a pause":                 {func(w *jobWorld) { w.setState(job.Paused); w.untilIdle(); w.wait(3 * second) }, 10 * mb},
		"after a hand-back":              {handBack, 10 * mb},
		"after that of an older release": {func(w *jobWorld) { handBack(w); w.job.OwnRates = nil }, 10 * mb},
	} {
		t.Run(name, func(t *testing.T) {
			w := sixCopies(t)
			c.before(w)
			if w.setConfig("brokers/3", fmt.Sprint(c.rate)); w.m != nil {
				w.wait(5 * second)
			}
			w.claim()
			w.setState(job.Running)
			if w.wait(5 * second); len(w.copying()) > 0 && w.m.Job().RateNow != c.rate {
				t.Errorf("%+v", w.m.Job())
			}
			w.wait(2 * minute)
			w.untilWait(job.WaitThrottle, "does not start while broker 3 has a rate that the job has not set")
			w.setState(job.Cancelling)
			w.finish(map[string]string{"brokers/3": fmt.Sprint(c.rate)})
		})
	}
}

func TestJobRepairsUnderTheRateOfAnotherTool(t *testing.T) {
	w := sixCopies(t, broker2IsDead)
	w.setConfig("brokers/3", "7000000")
	w.expectDone(w.finish(map[string]string{"brokers/3": "7000000"}), 6, 0)
}

// An older release records no rates, and leaves the record of a newer one as it is.
func TestJobRemovesTheRatesOfAnOlderRelease(t *testing.T) {
	for _, record := range []job.Rates{nil, {}, {3: {5 * mb}}} {
		w := sixCopies(t)
		w.job.OwnRates = record
		w.claim()
		w.expectDone(w.finish(nil, func() {
			for _, id := range w.behind(3) {
				if w.rate(3) != 10*mb || !w.listed(id, 3) {
					t.Fatalf("with the record %v, %v is copied with %v", record, id, w.configs)
				}
			}
		}), 6, 0)
	}
}

func TestJobRateSlowsNoOtherTopic(t *testing.T) {
	for _, list := range []string{"*", "0:3"} {
		w := sixCopies(t)
		w.setConfig("topics/payments", list)
		if w.wait(7 * second); w.rate(3) != 0 || len(w.copying()) > 0 {
			t.Errorf("%v are copied with %v", w.copying(), w.configs)
		}
		w.claim()
		if w.untilWait(job.WaitThrottle, "--entity-name payments"); w.rate(3) != 0 {
			t.Error(w.configs)
		}
		w.setConfig("topics/payments", "0:1,1:3")
		w.expectDone(w.finish(map[string]string{"topics/payments": "0:1,1:3"}), 6, 0)
	}

	w := sixCopies(t, broker2IsDead)
	w.setConfig("topics/payments", "*")
	w.untilWait(job.WaitThrottle, "has no throttle")
	w.wait(3 * second)
	w.expectDone(w.finish(map[string]string{"topics/payments": "*"}, func() {
		if w.rate(3) != 0 || w.m.Job().Done >= 4 && len(w.behind(3)) > 1 {
			t.Fatalf("%v are repaired with %v", w.behind(3), w.configs)
		}
	}), 6, 0)
}

func TestJobReportsAToolThatRemovesItsThrottle(t *testing.T) {
	for entity, key := range map[string]string{"topics/orders": job.ReplicasKey, "brokers/3": job.RateKey} {
		w := newJobWorld(t, 3)
		w.topic("orders", 1, 500*mb, 1, 2)
		w.start(w.moves("orders", 1, 3))
		w.wait(minute, func() { w.setConfig(entity, "") })
		if x := w.untilWait(job.WaitThrottle, key); !x.NeedsOperator || w.m.Job().Waiting != 1 || w.notified > 12 {
			t.Errorf("after %d notifications: %+v", w.notified, w.m.Job())
		}
		w.expectDone(w.finish(nil), 1, 0)
	}
}

func TestJobFollowsKeptThrottles(t *testing.T) {
	w := newJobWorld(t, 3)
	w.topic("orders", 2, 100*mb, 1, 2)
	w.configs["brokers/3"], w.configs["topics/orders"] = "2000000", "0:3"
	w.start(w.moves("orders", 1, 3), func(h *job.Head) { h.KeepThrottles = true })
	w.untilCopying(1)
	w.untilWait(job.WaitThrottle, "lacks 1:3")
	w.setConfig("topics/orders", "0:3,1:3")
	took := w.until("the second copy", func() bool { return len(w.copying()) == 2 })
	if p := w.m.Job(); took < second || p.RateNow != 2*mb || p.SecondsLeft == nil || *p.SecondsLeft < 90 || *p.SecondsLeft > 100 {
		t.Errorf("after %d ms: %+v", took, p)
	}
	w.setConfig("brokers/3", "")
	w.untilWait(job.WaitThrottle, "has no throttle: the broker has no "+job.RateKey)
	w.finish(maps.Clone(w.configs))
}

func TestJobWaitsGrowWithTheNotifications(t *testing.T) {
	w := newJobWorld(t, 3)
	w.topic("orders", 1, 100*mb, 1, 2)
	w.claim()
	w.step(planner.NotificationsCounted{Count: 7_500})
	w.start(w.moves("orders", 1, 3))
	if w.untilCopying(1); !w.listed(orders0, 3) || w.now-w.changedAt["orders 0:3"] < 30*second {
		t.Errorf("the copy starts at %d, and was listed at %v", w.now, w.changedAt)
	}
	if w.finish(nil); w.epochsAt[orders0][1]-w.changedAt["orders 0:3"] < 30*second {
		t.Errorf("the entry was removed at %v, and the leader epochs began at %v", w.changedAt, w.epochsAt)
	}
}

func TestJobRationsNotificationsAndKeepsItsRate(t *testing.T) {
	const receivers, topics = 10, 400
	w := newJobWorld(t, 2*receivers)
	var steps []job.Step
	for i := range int32(topics) {
		name, from := fmt.Sprint("t", i), 1+i%receivers
		w.topic(name, 1, []int64{15 * mb, 79 * mb, 81 * mb}[i%3], from)
		steps = append(steps, w.moves(name, from, from+receivers)...)
	}
	w.start(steps)
	var received []int64 // by one receiver, in each tick
	w.expectDone(w.finish(nil, func() {
		received = append(received, w.used(receivers+1, 0, false))
		if n := received[len(received)-1] - received[max(len(received)-1-int(minute/jobTick), 0)]; n > 720*mb {
			t.Fatalf("%d bytes in a minute", n)
		}
		if allowed := 300 + int(w.now/1500) + 2*receivers; w.notified > allowed {
			t.Fatalf("%d notifications after %d ms", w.notified, w.now)
		}
	}), topics, 0)
	if w.now > 6*minute {
		t.Errorf("copies of four minutes took %d ms", w.now)
	}
}

func TestJobFinishesItsCopiesAtTheFullRate(t *testing.T) {
	for _, w := range []*jobWorld{sixCopies(t), sixCopies(t, broker2IsDead)} {
		w.setState(job.Paused)
		w.until("the lowest rate", func() bool { return w.rate(3) == mb })
		w.change(func(h *job.Head) { h.PauseAfterCopies(job.Change{}) })
		w.claim()
		if w.wait(50 * second); !w.m.Job().Idle() || w.m.Job().Done != 4 {
			t.Errorf("%+v", w.m.Job())
		}
	}
}
