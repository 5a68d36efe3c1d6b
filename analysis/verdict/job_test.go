package verdict

import (
	"strings"
	"testing"
	"time"

	"baton/analysis/balance"
	"baton/cluster/job"
)

// withJob is shop while a job moves orders-0 from broker 3 to broker 4.
func withJob(batonLeads bool) *Facts {
	f := shop()
	d := f.Cluster
	j := &job.Job{Head: job.Head{Command: "empty-broker 3", State: job.Running, Steps: 1, Leaving: []int32{3}},
		Steps: []job.Step{{Topic: "orders", Before: []int32{1, 2, 3}, After: []int32{1, 2, 4}, Size: 100}}}
	p := &d.Topics[1].Partitions[0]
	p.Replicas, p.Adding, p.Removing = []int32{1, 2, 4, 3}, []int32{4}, []int32{3}
	d.AddSteps(j)
	d.Job = d.ProgressOf(j, batonLeads)
	f.Throttles = Throttles{Brokers: []string{"4"}, Topics: []string{"orders"}}
	return f
}

func TestRunningJobIsNoProblem(t *testing.T) {
	f := withJob(true)
	f.Cluster.Job.Waits = []job.Wait{{Kind: job.WaitCalm}}
	r := Judge(f, 10)
	if r.Severity != OK || len(r.Problems)+len(r.Reassignments)+r.Counts.UnderReplicated > 0 || r.Job == nil {
		t.Errorf("got %+v", r)
	}
	for _, b := range Brokers(f.Cluster) {
		if b.NotInSync > 0 || b.CanStop || !strings.Contains(b.Reason, "empty-broker 3") {
			t.Errorf("got %+v", b)
		}
	}
}

func TestCausesOfAJob(t *testing.T) {
	waits := func(kind job.WaitKind) func(*Facts) {
		return func(f *Facts) {
			f.Cluster.Job.Waits = []job.Wait{{Kind: job.WaitSlowed}, {Kind: kind, Brokers: []int32{4}, NeedsOperator: true, Text: "why"}}
		}
	}
	paused := func(f *Facts) { f.Cluster.Job.State = job.Paused }
	for _, c := range []struct {
		batonLeads bool
		change     func(*Facts)
		kind, step string
	}{
		{true, paused, jobPaused, "baton job resume"},
		{false, paused, jobPaused, "baton takeover"},
		{false, func(*Facts) {}, jobWaits, "baton takeover"},
		{true, waits(job.WaitSpace), jobWaits, "Make room on broker 4 on kafka4"},
		{true, waits(job.WaitTraffic), jobWaits, "resume --rate"},
		{true, func(f *Facts) { waits(job.WaitReceiver)(f); f.Cluster.Drained = []int32{4} }, jobWaits, "baton undrain 4"},
		{true, func(f *Facts) {
			f.Cluster.Job.Waits, f.Cluster.Forgotten = []job.Wait{{Kind: job.WaitReceiver, NeedsOperator: true, Brokers: []int32{9}}}, []int32{9}
		}, jobWaits, "baton job cancel"},
		{true, func(f *Facts) { f.Cluster.Job.Waits = []job.Wait{{Kind: job.WaitReceiver, Brokers: []int32{9}}} }, jobWaits, "Start broker 9"},
		{true, func(f *Facts) { waits(job.WaitStuck)(f); f.Cluster.Job.Copies[0].Stuck = true }, copyStuck, "broker 4 on kafka4, and its"},
		{true, func(f *Facts) { waits(job.WaitUnreadable)(f); f.Invalid = []string{"/baton/jobs/1: no JSON"} }, jobUnreadable, "/baton/job"},
		{true, waits(job.WaitStuck), jobWaits, "baton job"},
		{true, func(f *Facts) { stop(f.Cluster, 3) }, brokersOffline, "Wait until the job has moved the replicas of broker 3"},
		{true, func(f *Facts) { stop(f.Cluster, 3); f.Cluster.Forgotten = []int32{3} }, brokerForgotten, "baton job --watch"},
	} {
		f := withJob(c.batonLeads)
		c.change(f)
		r := Judge(f, 0)
		if len(r.Causes) != 1 || r.Causes[0].Kind != c.kind || r.Severity != Warning || !strings.Contains(r.Advice+r.Step.Command, c.step) {
			t.Errorf("want only %s with %q, got %+v", c.kind, c.step, r.Causes)
		}
	}
}

func TestLeftThrottles(t *testing.T) {
	type settings = map[string]map[string]string
	rate, list := settings{"4": {job.RateKey: "1"}}, settings{"orders": {job.ReplicasKey: "0:4"}}
	for name, c := range map[string]struct {
		throttles   Throttles
		reassigning bool
		want        bool
	}{
		"left behind":         {ThrottlesOf(rate, list), false, true},
		"of a reassignment":   {ThrottlesOf(rate, list), true, false},
		"without a rate":      {ThrottlesOf(nil, list), false, false},
		"without a list":      {ThrottlesOf(rate, nil), false, false},
		"of all the replicas": {ThrottlesOf(rate, settings{"orders": {job.ReplicasKey: "*"}}), false, false},
	} {
		f := shop()
		if f.Throttles = c.throttles; c.reassigning {
			f.Cluster.Topics[0].Partitions[0].Removing = []int32{3}
		}
		if r := Judge(f, 0); (r.Step != nil && strings.Contains(r.Step.Command, "--entity-name orders")) != c.want {
			t.Errorf("%s: got %+v", name, r.Causes)
		}
	}
}

func TestJobThatCannotMeasureASilentBrokerNamesTheConnection(t *testing.T) {
	f := withJob(true)
	wait := job.Wait{Kind: job.WaitLoad, Brokers: []int32{3}, NeedsOperator: true}
	if a := f.endWait(wait); a.Command != "baton load" {
		t.Errorf("for a broker that answers: got %+v", a)
	}
	facts := f.Brokers[3]
	facts.Silent = f.Now.Add(-time.Minute)
	f.Brokers[3] = facts
	if a := f.endWait(wait); !strings.HasSuffix(a.Do, "and Baton's connection to it") {
		t.Errorf("for a silent one: got %+v", a)
	}
}

func TestNoSecondJobIsAdvised(t *testing.T) {
	for _, c := range []struct {
		state job.State
		wait  job.Wait
		want  string
	}{
		{job.Running, job.Wait{Kind: job.WaitCalm}, "job --watch"},
		{job.Cancelling, job.Wait{Kind: job.WaitBroker}, "job --watch"},
		{job.Running, job.Wait{Kind: job.WaitMinISR}, "job cancel"},
		{job.Running, job.Wait{Kind: job.WaitSpace, NeedsOperator: true}, "load"},
		{job.Paused, job.Wait{Kind: job.WaitPaused}, "job resume"},
		{job.Running, job.Wait{Kind: job.WaitNoBaton, NeedsOperator: true}, "takeover"},
		{job.Ended, job.Wait{}, "repair --dry-run"},
	} {
		f := withJob(true)
		stop(f.Cluster, 2)
		f.Cluster.Forgotten, f.Cluster.Job.State, f.Cluster.Job.Waits = []int32{2}, c.state, []job.Wait{c.wait}
		f.Remedy = &balance.Remedy{Missing: "no broker has room"}
		if a := Judge(f, 0).Step; a.Command != "baton "+c.want {
			t.Errorf("%+v: got %+v", c, a)
		}
	}
	d := withDisks([]int64{990, 100}, []int64{0, 0})
	d.Job = &job.Progress{Head: job.Head{State: job.Running}}
	if a := List(d, 0).Step; a.Command == "baton balance" {
		t.Errorf("for a full disk: got %+v", a)
	}
}
