package verdict

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/analysis/snapshot"
	"baton/analysis/whatif"
	"baton/partition"
)

// The tests in this file check numbers, order and grouping. They check texts only for the names and figures in them.

func causeOf(t *testing.T, r Report, kind string) Cause {
	t.Helper()
	i := slices.IndexFunc(r.Causes, func(c Cause) bool { return c.Kind == kind })
	if i < 0 {
		t.Fatalf("no cause %s in %+v", kind, r.Causes)
	}
	return r.Causes[i]
}

func TestTableOfBrokers(t *testing.T) {
	d := document(7)
	d.Topics = []snapshot.Topic{
		topic("a", 1, led(1, []int32{1, 2}, 2000001, 1, 2, 3), snapshot.Partition{Replicas: []int32{3}, Leader: -1, New: true}),
		topic("old", 1, led(1, []int32{1}, 1)), topic("t", 1, led(7, []int32{7, 1}, 7, 1)),
	}
	d.Topics[1].Deleting, d.Drained = true, []int32{2, 9}
	stop(d, 7)
	d.Brokers[0].Rack, d.Brokers[3].Leaving, d.Brokers[4].Suspected = new("east"), true, true
	d.Brokers, d.Unreadable, d.Away[0].InOrder = d.Brokers[:5], []int32{6}, true
	var got []string
	for _, b := range Brokers(d) {
		got = append(got, fmt.Sprintf("%d %s %s: %d %d %d %v %v", b.ID, b.State, b.Rack, b.Leaders, b.Replicas, b.NotInSync, b.Drained, b.ShutDown))
	}
	want := []string{
		"7 offline : 0 1 1 false true", "5 suspected : 0 0 0 false false", "6 unreadable : 0 0 0 false false", "4 shutting down : 0 0 0 false false",
		"1 online east: 2 3 0 false false", "2 online : 0 1 0 true false", "3 online : 0 2 1 false false",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if n := List(d, 0).Counts.KnownBrokers; n != 7 {
		t.Errorf("%d known brokers", n)
	}
}

// disturb gives partitions and topics of a random cluster the rarer states.
func disturb(r *rand.Rand, d *snapshot.Document) *snapshot.Document {
	for t, p := range d.AllPartitions() {
		last := p.Replicas[len(p.Replicas)-1:]
		switch r.IntN(14) {
		case 0:
			p.Adding = last
		case 1:
			p.Removing = last
		case 2:
			p.Lapsed = slices.Clone(p.ISR[:min(1, len(p.ISR))])
		case 3:
			p.Unreadable = "no JSON"
		case 4:
			*p = snapshot.Partition{Number: p.Number, Replicas: p.Replicas, Offline: p.Offline, Leader: -1, New: true}
		case 5:
			t.Unclean = snapshot.Setting[bool]{Value: true, From: snapshot.FromTopic}
		case 6:
			t.Marked, t.Held = true, "it is marked for deletion"
		}
	}
	if len(d.Brokers) > 0 && r.IntN(4) == 0 {
		d.Brokers[0].Leaving = true
	}
	return d
}

// Only some partitions are simulated for whatif. That is enough, also if they have rare states.
func TestFewerPartitionsWithRareStates(t *testing.T) {
	for seed := range uint64(150) {
		r := rand.New(rand.NewPCG(seed, 3))
		d := disturb(r, random(r))
		ids := []int32{int32(1 + r.IntN(5))}
		all, err := whatif.Fail(d, ids, whatif.Options{})
		some, err2 := whatif.Fail(d, ids, whatif.Options{})
		same(t, seed, all, some, err, err2)
	}
}

// The table of brokers simulates only the partitions that may be a reason not to stop a broker.
func TestTableOfBrokersAgreesWithCanStop(t *testing.T) {
	for name, change := range map[string]func(*snapshot.Topic, *snapshot.Partition){
		"healthy":             func(*snapshot.Topic, *snapshot.Partition) {},
		"adding":              func(_ *snapshot.Topic, p *snapshot.Partition) { p.Adding = []int32{3} },
		"adding, removing":    func(_ *snapshot.Topic, p *snapshot.Partition) { p.Adding, p.Removing = []int32{3}, []int32{2} },
		"a restarted member":  func(_ *snapshot.Topic, p *snapshot.Partition) { p.Lapsed = []int32{3} },
		"a failed directory":  func(_ *snapshot.Topic, p *snapshot.Partition) { p.FailedDirs, p.Offline = []int32{3}, []int32{3} },
		"a replica is behind": func(_ *snapshot.Topic, p *snapshot.Partition) { p.ISR = []int32{1, 2} },
		"unreadable":          func(_ *snapshot.Topic, p *snapshot.Partition) { p.Unreadable = "no JSON" },
		"marked":              func(t *snapshot.Topic, _ *snapshot.Partition) { t.Marked = true },
		"all are needed":      func(t *snapshot.Topic, _ *snapshot.Partition) { t.MinISR.Value = 3 },
	} {
		d := document(3)
		d.Topics = []snapshot.Topic{topic("t", 2, led(1, []int32{1, 2, 3}, 1, 2, 3))}
		change(&d.Topics[0], &d.Topics[0].Partitions[0])
		for _, b := range Brokers(d) {
			if v, err := whatif.CanStop(d, b.ID); err != nil || v.OK != b.CanStop {
				t.Errorf("%s: %+v, but can-stop says %+v, %v", name, b, v, err)
			}
		}
	}
}

func TestReasonNotToStopNamesAPartition(t *testing.T) {
	d := document(3)
	safe := slices.Repeat([]snapshot.Partition{led(3, []int32{3, 1}, 3, 1, 2)}, batch) // they have to be simulated, but are no reason
	d.Topics = []snapshot.Topic{topic("a", 1, safe...), topic("t", 1, led(1, []int32{1}, 1), led(1, []int32{1}, 1), led(3, []int32{3}, 3))}
	rows := Brokers(d)
	if one, three := rows[0].Reason, rows[2].Reason; !strings.HasPrefix(one, "t-0 and others ") || !strings.HasPrefix(three, "t-2 ") ||
		strings.Contains(three, "others") || !rows[1].CanStop {
		t.Errorf("%+v", rows)
	}
}

// Partitions are one problem only if the same explanation and the same solutions hold for all of them.
func TestPartitionsWithOtherCausesAreOtherProblems(t *testing.T) {
	offline := func(isr []int32, replicas ...int32) snapshot.Partition { return led(isr[0], isr, replicas...) }
	failedDir := func(p snapshot.Partition, id int32) snapshot.Partition {
		p.FailedDirs, p.Offline = []int32{id}, []int32{id}
		return p
	}
	d := document(5)
	d.Topics = []snapshot.Topic{topic("t", 1,
		offline([]int32{4, 5}, 4, 5), offline([]int32{5, 4}, 5, 4), // the order of the ISR does not matter
		offline([]int32{4}, 4, 5), offline([]int32{5}, 4, 5), offline([]int32{4}, 4, 1), offline([]int32{4}, 4),
		led(1, []int32{1}, 1, 4), led(1, []int32{1}, 1, 5), led(1, []int32{1}, 1, 4, 5), led(1, []int32{1}, 1, 5, 4),
		led(1, []int32{1}, 1, 2), led(1, []int32{1}, 1, 3), failedDir(led(1, []int32{1}, 1, 2), 2), led(1, []int32{1}, 1, 2), led(2, []int32{2}, 2, 1),
	), topic("u", 2, led(1, []int32{1}, 1), led(1, []int32{1}, 1, 2), led(1, []int32{1}, 1, 4))}
	d.Static.StrictMinISR = true
	stop(d, 4, 5)
	stuck := map[partition.ID]StuckReplica{{Topic: "t", Number: 13}: {Follower: 2}, {Topic: "t", Number: 14}: {Follower: 1}}
	r := Judge(&Facts{Now: d.Taken, Cluster: d, Stuck: stuck}, 100)
	var got []string
	for _, p := range r.Problems {
		got = append(got, fmt.Sprint(p.Kind, p.Examples, p.Brokers))
		if p.Title == "" || p.Cause == "" || p.Effect == "" || len(p.Solutions) == 0 {
			t.Errorf("a problem is not fully described: %+v", p)
		}
		loses := len(p.Solutions) > 0 && p.Solutions[len(p.Solutions)-1].Loses
		if loses != (p.Examples[0] == "t-4") {
			t.Errorf("only t-4 has a replica for an unclean election: %+v", p)
		}
	}
	want := []string{
		"offline[t-0 t-1] [4 5]", "offline[t-2] [4]", "offline[t-3] [5]", "offline[t-4] [4]", "offline[t-5] [4]",
		"under-min-isr[u-0] []", "under-min-isr[u-1] []", "under-min-isr[u-2] [4]",
		"under-replicated[t-10 t-11] []", "under-replicated[t-12] [2]", "under-replicated[t-13] [1 2]", "under-replicated[t-14] [1 2]",
		"under-replicated[t-6] [4]", "under-replicated[t-7] [5]", "under-replicated[t-8 t-9] [4 5]",
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if first := r.First(4).First(4).First(3); len(first.Problems) != 3 || first.Omitted != len(want)-3 {
		t.Errorf("the first three: %d problems, %d omitted", len(first.Problems), first.Omitted)
	}
	for _, c := range r.Causes {
		if len(c.Details) == 0 && c.Kind != brokersOffline && c.Kind != logDirectory || r.Kinds[c.Kind] == "" {
			t.Errorf("a cause has no details, or is not among the kinds: %+v", c)
		}
	}
}

func TestALargeProblemHasFewExamplesAndItsFirstTime(t *testing.T) {
	d := document(3)
	for _, name := range []string{"a", "b", "c", "d", "e"} {
		d.Topics = append(d.Topics, topic(name, 1, led(1, []int32{1}, 1, 2), led(1, []int32{1}, 1, 2)))
	}
	stop(d, 1)
	first := at.Add(time.Minute)
	d.Topics[2].Partitions[1].LastLeader.Lost = first
	r := List(d, 1)
	p := r.Problems[0]
	if p.Partitions != 10 || p.Topics != 5 || len(p.Examples) != maxExamples || !p.Since.Equal(first) {
		t.Errorf("%+v", p)
	}
	if !strings.Contains(p.Title, "a, b, c and 2 ") || !strings.Contains(p.Solutions[len(p.Solutions)-1].Command, "--offline") {
		t.Errorf("%+v", p)
	}
	if c := r.Causes[0]; len(c.Examples) != maxExamples || !c.Since.Equal(d.Away[0].Since) || !c.Steps[len(c.Steps)-1].Loses {
		t.Errorf("%+v", c)
	}
}

func TestOrderInWhichToStartBrokers(t *testing.T) {
	d := document(6)
	d.Topics = []snapshot.Topic{
		topic("leaders", 1, led(3, []int32{3}, 3), led(3, []int32{3}, 3), led(3, []int32{3, 2}, 3, 2), led(2, []int32{2}, 2)),
		topic("needs-two", 3, led(1, []int32{1, 5, 6}, 1, 5, 6)), topic("writes", 2, led(1, []int32{1, 4}, 1, 4), led(1, []int32{1, 4}, 1, 4)),
		topic("zzz", 1, led(1, []int32{1, 6}, 1, 6)),
	}
	stop(d, 2, 3, 4, 5, 6)
	d.Away[2].Since = at
	c := List(d, 0).Causes[0]
	want := []Gain{{Broker: 3, Leaders: 3, Waiting: 1}, {Broker: 2, Leaders: 1}, {Broker: 4, Writes: 2}, {Broker: 6}, {Broker: 5, Writes: 1}}
	if !slices.Equal(c.Start, want) || !c.Since.Equal(at) {
		t.Errorf("since %v: %+v, want %+v", c.Since, c.Start, want)
	}
	if then := c.Steps[0].Then; !strings.Contains(c.Title, "5 of 6") || !strings.Contains(then, "3 partitions") || !strings.Contains(then, "of 1 ") {
		t.Errorf("%q: %+v", c.Title, c.Steps[0])
	}
}

// A replica that had been offline for long before the leader failed has no records that are worth waiting for.
func TestOnlyRecentReplicasDelayAnElection(t *testing.T) {
	for before, waiting := range map[time.Duration]int{time.Second: 1, 10 * time.Minute: 0} {
		d := document(3)
		d.Topics = []snapshot.Topic{topic("t", 1, led(1, []int32{1}, 1, 2, 3))}
		stop(d, 1, 2)
		d.Away[1].Since = d.Away[0].Since.Add(-before)
		c := List(d, 0).Causes[0]
		if c.Start[0] != (Gain{Broker: 1, Leaders: 1, Waiting: waiting}) || strings.Contains(c.Steps[0].Then, "waits") != (waiting > 0) {
			t.Errorf("offline %v before the leader: %+v, %+v", before, c.Start, c.Steps[0])
		}
	}
}

func TestAnOfflineBrokerWithoutReplicasIsForgotten(t *testing.T) {
	for _, c := range []struct {
		id       int32
		age      time.Duration
		clean    bool
		reported bool
	}{{4, emptyFailed, false, true}, {4, emptyFailed + 1, false, false}, {4, emptyStopped + 1, true, false}, {3, 9 * emptyFailed, true, true}} {
		f := shop()
		stop(f.Cluster, c.id)
		f.Cluster.Away[0].Since, f.Cluster.Away[0].InOrder = f.Now.Add(-c.age), c.clean
		r := Judge(f, 0)
		if (len(r.Brokers) == 4) != c.reported || (r.Kinds[brokersOffline] != "") != c.reported {
			t.Errorf("%+v: %+v", c, r)
		}
	}
}

// The active Baton passes only the partitions that need attention, and counts the others.
func TestHealthyPartitionsAreCountedToo(t *testing.T) {
	f := shop()
	f.Healthy = Healthy{Partitions: 100, Leaders: map[int32]int{2: 40}, Replicas: map[int32]int{2: 70}}
	f.Cluster.Doubt, f.Cluster.Unread = "no session", "denied"
	r := Judge(f, 0)
	if b := r.Brokers[1]; b.Leaders != 42 || b.Replicas != 73 || r.Counts.Partitions != 103 || !r.Counted || r.Controller.Name != "one" {
		t.Errorf("%+v", r)
	}
	if !r.Outdated || len(r.Doubts) != 2 {
		t.Errorf("outdated %v, doubts %q", r.Outdated, r.Doubts)
	}
	if r = Judge(shop(), 0); r.Outdated || len(r.Doubts) > 0 {
		t.Errorf("outdated %v, doubts %q", r.Outdated, r.Doubts)
	}
}

func TestSilentBrokers(t *testing.T) {
	leads := []partition.ID{{Topic: "ledger"}}
	for name, c := range map[string]struct {
		id     int32
		silent time.Duration
		facts  BrokerFacts
		want   Impact
	}{
		"a new leader":           {2, leaderPatience, BrokerFacts{Pending: 1, Unconfirmed: leads}, ClientErrors},
		"other changes, briefly": {2, leaderPatience, BrokerFacts{Pending: 1}, NoImpact},
		"other changes":          {2, changePatience, BrokerFacts{Pending: 1}, Unknown},
		"a leader without news":  {2, changePatience, BrokerFacts{}, Unknown},
		"a follower":             {3, changePatience, BrokerFacts{}, Unknown},
	} {
		f := shop()
		c.facts.Silent, c.facts.Why = f.Now.Add(-c.silent), "the TLS handshake fails"
		f.Brokers[c.id] = c.facts
		r := Judge(f, 0)
		if r.Impact != c.want || c.want != NoImpact && !strings.Contains(fmt.Sprint(causeOf(t, r, brokerSilent).Details), "TLS handshake") {
			t.Errorf("%s: %s, want %s: %+v", name, r.Impact, c.want, r.Causes)
		}
	}
}

func TestABrokerThatShutsDown(t *testing.T) {
	f := shop()
	f.Cluster.Brokers[2].Leaving = true
	c := causeOf(t, Judge(f, 0), brokersOffline)
	if c.Impact != Unnoticed || !strings.Contains(c.Title, "shutting down") || !strings.Contains(c.Steps[0].Do, "stopped") {
		t.Errorf("%+v", c)
	}
}

func TestManyLosses(t *testing.T) {
	f := shop()
	for n := range int32(8) {
		f.Losses = append(f.Losses, Loss{Topic: "t", Partition: min(n, 6), Records: 10, Exact: true, When: at})
	}
	r := Judge(f, 0)
	c := r.Causes[0]
	if r.Counts.LostRecords != 70 || !slices.Equal(c.Examples, []string{"t-6", "t-5", "t-4", "t-3", "t-2"}) || !strings.HasPrefix(c.Title, "7 ") {
		t.Errorf("%d records: %+v", r.Counts.LostRecords, c)
	}
	if len(c.Details) != maxDetails+1 || !strings.Contains(c.Details[maxDetails], " 3 ") {
		t.Errorf("details %q", c.Details)
	}
	// The missing controller is more urgent than the loss, which is over.
	f.Losses, f.MoreLosses, f.Control.Active, f.Control.Batons[0].Active, f.Control.Waits = nil, true, "", false, "a hold is set"
	r = Judge(f, 0)
	if r.Impact != NoRepair || r.Causes[1].Impact != RecordsLost || !strings.Contains(fmt.Sprint(r.Causes[0].Details), "a hold is set") {
		t.Errorf("%+v", r)
	}
}

func TestMoreCausesThanTheReportHas(t *testing.T) {
	f := &Facts{Now: at.Add(time.Hour), Cluster: document(maxCauses + 2), Brokers: map[int32]BrokerFacts{}}
	for _, b := range f.Cluster.Brokers {
		f.Brokers[b.ID] = BrokerFacts{Silent: at, Why: strings.Repeat("x", 2*maxText)}
	}
	r := Judge(f, 0)
	if len(r.Causes) != maxCauses || r.OmittedCauses != 2 || len([]rune(r.Causes[0].Details[0])) > maxText+1 {
		t.Errorf("%d causes, %d omitted: %+v", len(r.Causes), r.OmittedCauses, r.Causes[0])
	}
}

// An offline Baton does not hide the one after it, and a standby that cannot lead has one cause, not two.
func TestStandbys(t *testing.T) {
	f := shop()
	f.Control.Batons = []Baton{f.Control.Batons[0], {Name: "b", Offline: at}, {Name: "c", CannotLead: "no login"}}
	if r := Judge(f, 0); len(r.Causes) != 1 || r.Causes[0].Kind != "cannot-lead" {
		t.Errorf("%+v", r.Causes)
	}
}

func TestTakeoverIsAdvisedOnlyIfABatonCanWorkWithTheBrokers(t *testing.T) {
	for cannotLead, want := range map[string]string{"": takeoverCommand, "it reaches no broker": checkCommand} {
		f := shop()
		f.Control.Active, f.Control.Held = "", true
		f.Control.Batons = []Baton{{Name: "a", CannotLead: "no login"}, {Name: "b", Offline: at}, {Name: "c", CannotLead: cannotLead}}
		if steps := Judge(f, 0).Causes[0].Steps; len(steps) != 1 || steps[0].Command != want {
			t.Errorf("%q: got %+v, expected %s", cannotLead, steps, want)
		}
	}
}

func same(t *testing.T, seed uint64, a, b any, errA, errB error) {
	t.Helper()
	x, _ := json.Marshal(a)
	y, _ := json.Marshal(b)
	if errA != nil || errB != nil || string(x) != string(y) {
		t.Fatalf("seed %d: all partitions: %s, %v\nsome: %s, %v", seed, x, errA, y, errB)
	}
}
