package balance

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/testbed/kit/balancetest"
)

func orders(partition int32, replicas ...int32) Target {
	return Target{Topic: "orders", Partition: partition, Replicas: replicas}
}

func (t Target) in(dirs ...string) Target {
	t.LogDirs = dirs
	return t
}

func reviewed(t *testing.T, d *snapshot.Document, targets ...Target) *Proposal {
	t.Helper()
	p, err := Review(d, targets, Options{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// withTwoDisks gives each broker the directories /a and /b. All replicas are in /a, and only /b has room for another one.
func withTwoDisks(d *snapshot.Document) *snapshot.Document {
	for i := range d.Brokers {
		d.Brokers[i].LogDirs = []snapshot.LogDir{{Path: "/a", TotalBytes: tb, UsableBytes: 155 * gb},
			{Path: "/b", TotalBytes: tb, UsableBytes: tb}}
	}
	return d
}

func TestReviewRefusals(t *testing.T) {
	move := orders(0, 1, 2, 4)
	for _, c := range []struct {
		want    string
		usage   bool
		targets []Target
		change  func(*snapshot.Document)
	}{
		{`entry 0: unknown topic "order"`, true, []Target{{Topic: "order", Replicas: ids{1}}}, nil},
		{"entry 1: topic orders has no partition 12: it has 12 partitions", true, []Target{move, orders(12, 1)}, nil},
		{"entry 1: orders-0 is listed twice", true, []Target{orders(0, 1, 2, 3), move}, nil},
		{"orders-0 names broker 2 twice", true, []Target{orders(0, 1, 2, 2)}, nil},
		{"orders-0 has no replicas", true, []Target{orders(0)}, nil},
		{"unknown broker 9: name one of the brokers 1, 2, 3, 4", true, []Target{orders(0, 1, 2, 9)}, nil},
		{"has 3 replicas and 1 log_dirs", true, []Target{move.in("/b")}, nil},
		{`no log directory "/c" for orders-0: expected "any" or one of /a, /b`, true, []Target{move.in("any", "any", "/c")}, nil},
		{"older than Kafka 3.9", false, []Target{orders(0, 1, 2, 3).in("/b", "any", "any")}, nil},
		{"/b of broker 4 has failed", false, []Target{move.in("any", "any", "/b")},
			func(d *snapshot.Document) { d.Brokers[3].LogDirs[1].Error = "failed" }},
		{"in no order of the steps does orders-0 find room", false, []Target{move.in("any", "any", "/a")}, nil},
		{"is a Baton: name a broker, or use `baton replication-factor`", false, []Target{orders(0, 1, 2, balancetest.Baton)}, nil},
		{"broker 4 is drained, so it cannot receive orders-0", false, []Target{move}, func(d *snapshot.Document) { d.Drained = ids{4} }},
		{"no broker can keep replicas", false, []Target{orders(0, 2, 1, 3)}, func(d *snapshot.Document) { d.Drained = ids{1, 2, 3, 4} }},
		{"broker 4 is offline", false, []Target{move},
			func(d *snapshot.Document) { d.Brokers, d.Away = d.Brokers[:3], []snapshot.Away{{ID: 4}} }},
		{"broker 4 has not reported", false, []Target{move}, func(d *snapshot.Document) { d.Brokers[3].LogDirs = nil }},
		{"1 partition would lose a rack (orders-0): choose brokers", false, []Target{orders(0, 1, 3, 4)}, nil},
		{"min.insync.replicas, 2", false, []Target{orders(0, 1)}, func(d *snapshot.Document) { d.Topics[0].MinISR.Value = 2 }},
		{"use --rate 32MB/s", false, []Target{move}, func(d *snapshot.Document) { d.Topics[0].Partitions[0].BytesIn = 16 * mb }},
		{"--entity-name 4", false, []Target{move}, func(d *snapshot.Document) { d.Brokers[3].Throttles = map[string]string{job.RateKey: "1"} }},
		{"a reassignment of orders-5", false, []Target{move}, func(d *snapshot.Document) { d.Topics[0].Partitions[5].Adding = ids{3} }},
		{`the job "balance" is paused`, false, []Target{move},
			func(d *snapshot.Document) {
				d.Job = &job.Progress{Head: job.Head{Command: "balance", State: job.Paused}}
			}},
	} {
		d := withTwoDisks(grown("a", "b", "c", "c").Snapshot())
		if c.change != nil {
			c.change(d)
		}
		_, err := Review(d, c.targets, Options{}, func(i int) string { return fmt.Sprint("entry ", i) })
		wantError(t, err, c.usage, c.want)
	}
}

func TestUnchangedPartitionsAreNoSteps(t *testing.T) {
	d := withTwoDisks(grown().Snapshot())
	wantSteps(t, reviewed(t, d))
	p := reviewed(t, d, orders(0, 1, 2, 3).in("/a/", "any", "/a"), orders(1, 3, 2, 1), orders(2, 3, 1, 2), orders(3, 4, 3))
	if wantSteps(t, p, ids{3, 2, 1}, ids{4, 3}); p.Copies != 1 || p.Removals != 2 || p.LeaderChanges != 2 || p.broker(4).Then.Leaders != 1 {
		t.Errorf("got %+v", p)
	}
}

func TestReviewLeavesOutWhatCannotMove(t *testing.T) {
	c := grown().Add("single", gb, 0, ids{5}).Add("degraded", gb, 0, ids{1, 5}).Add("excluded", gb, 0, ids{1})
	p, err := Review(c.Snapshot(), []Target{orders(0, 1, 2, 4), {Topic: "single", Replicas: ids{4}}, {Topic: "excluded", Replicas: ids{4}},
		{Topic: "degraded", Replicas: ids{1, 4}}}, Options{ExcludeTopics: []string{"ex*"}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	wantSteps(t, p, ids{1, 4}, ids{1, 2, 4}) // the partition with an offline replica comes first
	wantSkipped(t, p, "single-0: there is no leader")
}

func TestGivenStepsWaitForRoom(t *testing.T) {
	d := balancetest.WithRacks(tb, "", "", "").Add("orders", 500*gb, 0, ids{1}, ids{2}).Snapshot()
	wantSteps(t, reviewed(t, d, orders(0, 2), orders(1, 3)), ids{3}, ids{2})
	_, err := Review(d, []Target{orders(0, 2), orders(1, 1)}, Options{}, nil)
	wantError(t, err, false, "in no order")
}

// A job gets the directories that an operator has named. It chooses the others itself, when their steps start.
func TestJobsGetOnlyNamedDirectories(t *testing.T) {
	d := withTwoDisks(grown().Snapshot())
	p := reviewed(t, d, orders(0, 1, 2, 4).in("/a", "any", "/b"), orders(1, 2, 3, 4))
	plan := p.Plan(d, Options{}, "reassign")
	j, err := plan.Check(d)
	if named := []string{"any", "any", "/b"}; err != nil || !slices.Equal(j.Steps[0].LogDirs, named) || j.Steps[1].LogDirs != nil ||
		!slices.Equal(p.Steps[1].LogDirs, named) {
		t.Errorf("got %+v, %v from %+v", j.Steps, err, p.Steps)
	}
}

// wantSameJob checks that the active Baton accepts a proposal, and keeps its steps and their order.
func wantSameJob(t testing.TB, name string, d *snapshot.Document, o Options, p *Proposal) {
	t.Helper()
	if len(p.Steps) == 0 {
		return
	}
	plan := p.Plan(d, o, "test")
	if o.Repair {
		plan.Command = "repair"
	}
	j, err := plan.Check(d)
	if err != nil || !slices.EqualFunc(j.Steps, p.Steps, func(a job.Step, b Step) bool {
		return a.Topic == b.Topic && a.Partition == b.Partition && slices.Equal(a.After, b.After) && a.Bytes() == b.Bytes
	}) {
		t.Fatalf("%s: the job differs from the proposal: %v", name, err)
	}
	for _, s := range j.Steps {
		topic := d.Topic(s.Topic)
		if obstacle, _ := s.Obstacle(d.ConditionOf(topic, topic.Partition(s.Partition))); obstacle != job.NoObstacle {
			t.Fatalf("%s: the job would not start %+v: obstacle %d", name, s, obstacle)
		}
	}
}

func TestPlansAreCheckedAgain(t *testing.T) {
	snap := func() *snapshot.Document {
		d := grown("", "", "", "", "").Add("other", gb, 0, ids{1, 5}).Snapshot()
		d.Topics[0].Created = 7
		return d
	}
	o := Options{Empty: ids{3}, To: ids{4}}
	plan := propose(t, snap(), o).Plan(snap(), o, "empty-broker 3")
	j, err := plan.Check(snap())
	want := job.Head{Command: "empty-broker 3", Steps: 12, Rate: DefaultRate, Leaving: ids{3}, State: job.Running}
	if err != nil || !reflect.DeepEqual(j.Head, want) || j.Steps[0].Size != 10*gb || j.Steps[0].Created != 7 {
		t.Fatalf("got %+v, %v", j, err)
	}
	for want, change := range map[string]func(*snapshot.Document){
		"or its topic was recreated":   func(d *snapshot.Document) { d.Topics[0].Created = 8 },
		"topic orders was deleted":     func(d *snapshot.Document) { d.Topics = d.Topics[1:] },
		"broker 5 has gone offline":    func(d *snapshot.Document) { d.Brokers = d.Brokers[:4] },
		"broker 4 is drained":          func(d *snapshot.Document) { d.Drained = ids{4} },
		"find room below 85 %":         func(d *snapshot.Document) { d.Brokers[3].LogDirs[0].UsableBytes = 200 * gb },
		"throttles that are set":       func(d *snapshot.Document) { d.Topics[0].Throttles = map[string]string{job.ReplicasKey: "*"} },
		"migration to KRaft":           func(d *snapshot.Document) { d.Migration = "dual write" },
		"is running: wait for its end": func(d *snapshot.Document) { d.Job = &job.Progress{Head: job.Head{State: job.Running}} },
	} {
		d := snap()
		change(d)
		_, err := plan.Check(d)
		wantError(t, err, false, want)
	}
	steps := plan.Steps
	for want, wrong := range map[string][]job.Step{
		"at least one step":    nil,
		"is listed twice":      {steps[0], steps[0]},
		"changes nothing":      {{Topic: "orders", Before: ids{1, 2, 3}, After: ids{1, 2, 3}}},
		"names broker 4 twice": {{Topic: "orders", Before: ids{1, 2, 3}, After: ids{1, 4, 4}}},
		"while it is emptied":  {{Topic: "other", Before: ids{1, 5}, After: ids{1, 3}}},
	} {
		plan.Steps = wrong
		_, err := plan.Check(snap())
		wantError(t, err, true, want)
	}
	plan.Steps = make([]job.Step, job.MaxSteps+1)
	_, err = plan.Check(snap())
	wantError(t, err, false, "at most 100,000 steps")
}

func TestEmptiedBrokerIsNotFilledAgain(t *testing.T) {
	d := grown("", "", "", "", "").Snapshot()
	d.Job = &job.Progress{Head: job.Head{State: job.Ended, Leaving: ids{5}}}
	p := propose(t, d, Options{})
	wantText(t, p, "Nothing moves to broker 5")
	plan := p.Plan(d, Options{}, "balance")
	if j, err := plan.Check(d); err != nil || p.broker(5).Then.Replicas != 0 || !slices.Equal(j.Leaving, ids{5}) {
		t.Errorf("the next job keeps partitions away from %v, %v", j.Leaving, err)
	}
	o := Options{Empty: ids{3}, To: ids{5}}
	plan = propose(t, d, o).Plan(d, o, "empty-broker")
	if j, err := plan.Check(d); err != nil || !slices.Equal(j.Leaving, ids{3}) {
		t.Errorf("a job that names the broker keeps partitions away from %v, %v", j.Leaving, err)
	}
}

func TestUndo(t *testing.T) {
	d := grown().Snapshot()
	d.Topics[0].Created, d.Job = 7, &job.Progress{Head: job.Head{ID: "a", State: job.Ended}}
	steps := []job.Step{
		{Topic: "orders", Created: 7, Partition: 0, Before: ids{4, 2, 3}, After: ids{1, 2, 3}},
		{Topic: "orders", Created: 7, Partition: 1, Before: ids{3, 2}, After: ids{2, 3, 1}},
		{Topic: "orders", Created: 7, Partition: 2, Before: ids{3, 1, 2}, After: ids{3, 1, 4}}, // never started
		{Topic: "orders", Created: 7, Partition: 3, Before: ids{4, 2, 3}, After: ids{2, 1, 3}}, // changed since
		{Topic: "orders", Created: 6, Partition: 4, Before: ids{4, 3, 1}, After: ids{2, 3, 1}}, // of an earlier topic
		{Topic: "orders", Created: 7, Partition: 5, Before: ids{2, 1}, After: ids{3, 1}},       // ended early
	}
	p, err := Undo(d, "a", steps, Options{})
	if err != nil {
		t.Fatal(err)
	}
	wantSteps(t, p, ids{2, 1}, ids{3, 2}, ids{4, 2, 3})
	wantText(t, p, "2 steps of the job will not be undone")
	_, err = Undo(d, "earlier", steps, Options{})
	wantError(t, err, false, "is not the last one")
}

// BenchmarkLargestPlan also reports the size of the request, which has to stay below admin.MaxBody.
func BenchmarkLargestPlan(b *testing.B) {
	d := balancetest.WithRacks(tb, "", "", "", "").Add(strings.Repeat("t", 249), mb, 0, times(job.MaxSteps, ids{1, 2, 3})...).Snapshot()
	o := Options{Empty: ids{3}, To: ids{4}}
	p, err := Propose(d, o)
	if err != nil {
		b.Fatal(err)
	}
	plan := p.Plan(d, o, "empty-broker")
	for b.Loop() {
		if _, err := plan.Check(d); err != nil {
			b.Fatal(err)
		}
	}
	text, _ := json.Marshal(plan)
	b.ReportMetric(float64(len(text))/1e6, "MB")
}
