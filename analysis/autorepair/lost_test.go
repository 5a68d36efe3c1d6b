package autorepair

import (
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/units"
	"baton/testbed/kit/balancetest"
)

// lagging has five brokers. Broker 3 is outside the ISR of orders-0, which is on 1, 2 and 3, and has half of its records.
func lagging(passed time.Duration) (*doc, *snapshot.Partition) {
	d := balancetest.WithRacks(100*units.GB, "a", "b", "c", "c", "a").Add("orders", units.GB, 0, ids{1, 2, 3}, ids{2, 5, 4}).Snapshot()
	for i := range d.Brokers {
		d.Brokers[i].Since, d.Brokers[i].Epoch = d.Taken.Add(-time.Hour), 1
	}
	d.Taken = d.Taken.Add(passed)
	d.Topics[0].Created, d.Load.Taken = 1, d.Taken
	p := &d.Topics[0].Partitions[0]
	p.ISR, p.Sizes[2] = ids{1, 2}, units.GB/2
	return d, p
}

type change func(d *doc, p *snapshot.Partition, passed time.Duration)

func grows(_ *doc, p *snapshot.Partition, passed time.Duration) { p.Sizes[2] += passed.Milliseconds() }

func inSync(_ *doc, p *snapshot.Partition, _ time.Duration) { p.ISR = p.Replicas }

// crashes has broker 3 offline for the time down, and then online for the time up, again and again.
func crashes(down, up time.Duration, online change) change {
	return func(d *doc, p *snapshot.Partition, passed time.Duration) {
		if in := passed % (down + up); in < down {
			d.Brokers, d.Away = slices.Delete(d.Brokers, 2, 3), []snapshot.Away{{ID: 3, Rack: "c", Since: d.Taken.Add(-in)}}
			p.Offline = ids{3}
		} else {
			d.Brokers[2].Epoch, d.Brokers[2].Since = 2+int64(passed/(down+up)), d.Taken.Add(down-in)
			online(d, p, passed)
		}
	}
}

func TestWhenAReplicaIsLost(t *testing.T) {
	const second, never = time.Second, 2 * delay
	always := func(f func(*doc, *snapshot.Partition)) change {
		return func(d *doc, p *snapshot.Partition, _ time.Duration) { f(d, p) }
	}
	throttled := func(key, list string) change {
		return always(func(d *doc, _ *snapshot.Partition) { d.Topics[0].Throttles = map[string]string{key: list} })
	}
	hangs := always(func(*doc, *snapshot.Partition) {})
	for name, c := range map[string]struct {
		change change
		begins time.Duration
	}{
		"it hangs":                      {hangs, delay},
		"it reports no sizes":           {always(func(d *doc, p *snapshot.Partition) { d.Brokers[2].LoadError, p.Sizes[2] = "EOF", -1 }), delay},
		"it is stalled":                 {always(func(d *doc, p *snapshot.Partition) { d.Brokers[2].Stalled, p.ISR = true, ids{1} }), delay},
		"it crashes while it copies":    {crashes(10*second, 25*second, grows), delay},
		"it is never seen offline":      {crashes(0, 30*second, grows), delay + time.Minute},
		"it is in sync for 50 seconds":  {crashes(10*second, 50*second, inSync), delay},
		"it is in sync for 70 seconds":  {crashes(10*second, 70*second, inSync), never},
		"it returns late, and hangs":    {crashes(delay-10*second, never, hangs), delay + 50*second},
		"it returns late, and copies":   {crashes(delay-10*second, never, grows), never},
		"it lags, and restarts at last": {crashes(10*second, delay+time.Minute, grows), never},
		"the partition is busy":         {grows, never},
		"it is throttled":               {throttled(job.ReplicasKey, "0:3"), never},
		"its leader is throttled":       {throttled(job.Leader.ListKey(), "*"), never},
		"its leader is stalled":         {always(func(d *doc, _ *snapshot.Partition) { d.Brokers[0].Stalled = true }), never},
		"its leader serves no follower": {always(func(_ *doc, p *snapshot.Partition) { p.ISR = ids{1} }), never},
		"it has all records":            {always(func(_ *doc, p *snapshot.Partition) { p.Sizes[2] = p.Sizes[0] }), never},
		"it is drained":                 {always(func(d *doc, _ *snapshot.Partition) { d.Drained = ids{3} }), never},
		"it is silent, and its leader has no other follower": {always(func(d *doc, p *snapshot.Partition) {
			d.Brokers[2].LoadError, p.Sizes[2], p.ISR = "EOF", -1, ids{1}
		}), delay},
		"a halted job would move it": {always(func(d *doc, _ *snapshot.Partition) {
			d.Job = &job.Progress{Head: job.Head{ID: "j", Command: "balance", State: job.Running}, Waits: []job.Wait{{Kind: job.WaitLoad}}}
			wait(d, 0, 1, 2, 4)
		}), delay},
		"two of five brokers hang": {always(func(d *doc, _ *snapshot.Partition) {
			d.Brokers[4].Stalled, d.Topics[0].Partitions[1].ISR = true, ids{2, 4}
		}), never},
	} {
		w, passed := &Watch{}, time.Duration(0)
		for ; passed < never; passed += 5 * second {
			d, p := lagging(passed)
			c.change(d, p, passed)
			if found := w.Decide(d, settings); len(found.Due) > 0 {
				j, got := decide(t, found, nil)
				if !strings.HasPrefix(got, "starts orders-0 [1 2 4].") || !slices.Equal(j.Repairs, []job.Failure{{Broker: 3}}) {
					t.Errorf("%s: %s, for %v", name, got, j.Repairs)
				}
				if !strings.Contains(j.Why, "broker 3 has not stayed in sync since") {
					t.Errorf("%s: the reason is %q", name, j.Why)
				}
				break
			}
		}
		if passed != c.begins {
			t.Errorf("%s: the repair begins after %v, want %v", name, passed, c.begins)
		}
	}
}

func TestCancellationOutlastsACrashLoop(t *testing.T) {
	w := &Watch{}
	for passed := time.Duration(0); passed < 2*delay; passed += 5 * time.Second {
		d, p := lagging(passed)
		d.Job = &job.Progress{Head: job.Head{State: job.Ended, Declined: []job.Failure{{Broker: 3}}}}
		crashes(10*time.Second, 30*time.Second, inSync)(d, p, passed)
		if c := w.Decide(d, settings); len(c.Over)+len(c.Due) > 0 {
			t.Fatalf("after %v, %v is over, and %v is due", passed, c.Over, c.Due)
		}
	}
}
