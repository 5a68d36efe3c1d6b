package autorepair

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/units"
	"baton/testbed/kit/balancetest"
)

const delay = 30 * time.Minute

type (
	ids = []int32
	doc = snapshot.Document
)

var (
	nine     = []job.Failure{{Broker: 9}}
	settings = Settings{Delay: delay}
)

// damaged has the brokers 1 to 4 in the racks a, b, c and a. Other brokers are in rack c, and have been offline for exactly the delay.
// orders-0 is on 1, 2 and 9.
func damaged(more ...ids) *doc {
	d := balancetest.WithRacks(100*units.GB, "a", "b", "c", "a").Add("orders", units.GB, 0, append([]ids{{1, 2, 9}}, more...)...).Snapshot()
	d.Topics[0].Created = 1
	for i := range d.Brokers {
		d.Brokers[i].Since = d.Taken.Add(-time.Hour)
	}
	for id := int32(9); id > 4; id-- {
		d.Away = append(d.Away, snapshot.Away{ID: id, Rack: "c", Since: d.Taken.Add(-delay)})
	}
	return d
}

// outcome returns the steps of the job that starts, or else the outlooks and the reasons of the proposal.
func outcome(t *testing.T, w *Watch, d *doc) (text string) {
	t.Helper()
	_, text = decide(t, w.Decide(d, settings), nil)
	return text
}

func decide(t *testing.T, c *Decision, steps []job.StepStatus) (j job.Job, text string) {
	t.Helper()
	plan, whyNot := c.Propose(steps)
	if plan == nil {
		return j, fmt.Sprint(c.Outlooks, whyNot)
	}
	j, err := c.Job(plan)
	if err != nil || !j.Automatic() || len(j.Leaving) > 0 {
		t.Fatalf("%+v, %v", j, err)
	}
	for _, s := range j.Steps {
		if text += fmt.Sprint(s.ID(), slices.Sorted(slices.Values(s.After))); s.Kind() == job.MovesLog {
			text += " to " + s.Move.To
		}
	}
	return j, "starts " + text + "."
}

func TestWhatBegins(t *testing.T) {
	const starts = "starts orders-0 [1 2 3]."
	after := func(h job.Head) func(*doc) {
		h.ID, h.Command = "j", "x"
		return func(d *doc) { d.Job = &job.Progress{Head: h} }
	}
	for name, c := range map[string]struct {
		more   []ids
		change func(*doc)
		want   string
	}{
		"after the delay":             {nil, nil, starts},
		"a second earlier":            {nil, func(d *doc) { d.Away[0].Since = d.Away[0].Since.Add(time.Second) }, "broker 9 at 12:00:01"},
		"an unknown time":             {nil, func(d *doc) { d.Away[0].Since = time.Time{} }, "broker 9 at 12:30:00"},
		"a third, one is new":         {[]ids{{1, 2, 8}}, func(d *doc) { d.Away[1].Since = d.Taken }, starts},
		"more than a third":           {[]ids{{1, 7, 8}}, nil, "more than a third"},
		"one more shuts down":         {[]ids{{1, 2, 8}}, func(d *doc) { d.Brokers[3].Leaving = true }, "more than a third"},
		"after a long outage":         {nil, func(d *doc) { d.Brokers[3].Since = d.Taken.Add(-time.Minute) }, "broker 9 at 12:29:00"},
		"an outdated view":            {nil, func(d *doc) { d.Doubt = "no lease" }, "may be outdated"},
		"old sizes":                   {nil, func(d *doc) { d.Load.Taken = d.Taken.Add(-2 * time.Minute) }, "older than a minute"},
		"no sizes":                    {nil, func(d *doc) { d.Load = nil }, "load.interval.ms"},
		"a whole rack":                {nil, func(d *doc) { d.Brokers[2].Rack = new("b") }, "in rack c"},
		"a rack, foretold":            {nil, func(d *doc) { d.Brokers[2].Rack, d.Away[0].Since = new("b"), d.Taken }, "in rack c"},
		"an unknown rack":             {nil, func(d *doc) { d.Away[0].Rack = "" }, "its rack is unknown"},
		"the limit of a disk":         {nil, func(d *doc) { d.Brokers[2].LogDirs[0].UsableBytes = 15500 * units.MB }, "room"},
		"a full disk stays":           {[]ids{{1, 2, 3}}, func(d *doc) { d.Brokers[0].LogDirs[0].UsableBytes = 5 * units.GB }, starts},
		"uneven leaders stay":         {slices.Repeat([]ids{{1, 2, 3}}, 20), nil, starts},
		"the only copy stays":         {[]ids{{9}}, nil, starts},
		"drained":                     {nil, func(d *doc) { d.Drained = ids{9} }, "is drained"},
		"drained and forgotten":       {nil, func(d *doc) { d.Drained, d.Forgotten = ids{9}, ids{9} }, starts},
		"an operator's job":           {nil, after(job.Head{State: job.Running}), starts},
		"a paused job":                {nil, after(job.Head{State: job.Paused}), starts},
		"a paused repair":             {nil, after(job.Head{State: job.Paused, Repairs: nine}), `has paused the job "x"`},
		"its own job, without a step": {nil, after(job.Head{State: job.Running, Failures: nine}), starts},
		"a job, foretold": {nil, func(d *doc) {
			after(job.Head{State: job.Running})(d)
			d.Away[0].Since = d.Taken
		}, `and replace the job "x"`},
		"a cancellation has begun": {nil, func(d *doc) {
			after(job.Head{State: job.Cancelling, Changed: &job.Change{Since: d.Taken.UnixMilli()}})(d)
		}, "broker 9 at 12:01:00"},
		"a cancellation hangs":    {nil, after(job.Head{State: job.Cancelling, Changed: &job.Change{}}), starts},
		"a demoted broker":        {nil, func(d *doc) { d.Brokers[2].Demoted = true }, starts},
		"a stalled broker":        {nil, func(d *doc) { d.Brokers[2].Stalled = true }, "in rack c"},
		"an emptied broker":       {nil, after(job.Head{State: job.Ended, Leaving: ids{3}}), starts},
		"another tool reassigns":  {[]ids{{1, 2, 3, 4}}, func(d *doc) { d.Topics[0].Partitions[1].Adding = ids{4} }, starts},
		"another tool's throttle": {nil, func(d *doc) { d.Brokers[2].Throttles = map[string]string{job.RateKey: "50000000"} }, starts},
		"unknown sizes":           {[]ids{{1, 2, 3}}, func(d *doc) { d.Topics[0].Partitions[1].Sizes = nil }, starts},
		"an unmeasured broker":    {nil, func(d *doc) { d.Brokers[3].LogDirs = nil }, starts},
		"a busy partition":        {[]ids{{1, 2, 9}}, func(d *doc) { d.Topics[0].Partitions[1].BytesIn = units.GB }, starts},
		"cancelled":               {nil, after(job.Head{State: job.Ended, Declined: nine}), "has cancelled it"},
		"cancelled for a disk":    {nil, after(job.Head{State: job.Ended, Declined: []job.Failure{{Broker: 9, Epoch: 1}}}), starts},
		"the operator's turn": {nil, func(d *doc) {
			after(job.Head{State: job.Ended, Steps: 1, Result: &job.Result{Cancelled: true, Ended: d.Taken.UnixMilli()}})(d)
		}, "broker 9 at 12:01:00"},
		"logs are compared": {[]ids{{3, 4}}, func(d *doc) {
			d.Topics[0].Partitions[1].Rescue = &snapshot.Rescue{Comparing: true}
		}, starts},
		"the last in-sync replica": {nil, func(d *doc) {
			d.Topics[0].Partitions[0].Leader, d.Topics[0].Partitions[0].ISR = -1, ids{9}
		}, "none of its replicas can be replaced (orders-0"},
	} {
		d := damaged(c.more...)
		if c.change != nil {
			c.change(d)
		}
		if got := outcome(t, &Watch{}, d); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func failDir(d *doc, number int) {
	p := &d.Topics[0].Partitions[number]
	p.Offline, p.FailedDirs, p.ISR = ids{4}, ids{4}, ids{2, 3}
}

func TestEachFailedDirectoryHasItsOwnDelay(t *testing.T) {
	w, d := &Watch{}, damaged(ids{2, 3, 4}, ids{2, 3, 4})
	d.Drained = ids{9}
	failDir(d, 1)
	if got := outcome(t, w, d); !strings.Contains(got, "directory of broker 4 at 12:30:00") {
		t.Error(got)
	}
	d.Taken, d.Load.Taken = d.Taken.Add(delay), d.Taken.Add(delay)
	failDir(d, 2)
	if got := outcome(t, w, d); got != "starts orders-1 [1 2 3]." {
		t.Error(got)
	}
}

func TestTimeWithoutASessionDoesNotCount(t *testing.T) {
	d := damaged()
	if got := outcome(t, &Watch{Connected: d.Taken}, d); !strings.Contains(got, "at 12:30:00") {
		t.Error(got)
	}
}

func TestBrokerReturnsDuringTheProposal(t *testing.T) {
	w, d := &Watch{}, damaged()
	plan, _ := w.Decide(d, settings).Propose(nil)
	d.Away, d.Brokers = nil, append(d.Brokers, snapshot.Broker{ID: 9, Epoch: 2})
	if _, err := w.Decide(d, settings).Job(plan); !errors.Is(err, ErrOutdated) {
		t.Error(err)
	}
}

func TestCancellationEndsWithItsFailure(t *testing.T) {
	d := damaged(ids{2, 3, 4})
	d.Topics[0].Partitions[1].ISR = ids{2, 3} // after a failover, the failed directory is not known yet
	over := []job.Failure{{Broker: 1}, {Broker: 2, Epoch: 1}, {Broker: 8}}
	d.Job = &job.Progress{Head: job.Head{State: job.Ended, Declined: slices.Concat(over, nine, []job.Failure{{Broker: 4, Epoch: 1}})}}
	if got := new(Watch).Decide(d, settings).Over; !slices.Equal(got, over) {
		t.Error(got)
	}
}
