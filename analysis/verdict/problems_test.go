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

var at = time.Date(2024, 5, 6, 7, 8, 9, 0, time.UTC)

// document has brokers 1 to n, all online, and no topics.
func document(n int32) *snapshot.Document {
	d := &snapshot.Document{Format: snapshot.Format, Version: snapshot.Version, Taken: at.Add(time.Hour), Controller: snapshot.Controller{ID: 2000001, Name: "one", Epoch: 5, Since: at},
		Static: snapshot.Static{MinISR: 1, DeleteTopics: true}}
	for id := range n {
		d.Brokers = append(d.Brokers, snapshot.Broker{ID: id + 1, Epoch: int64(id) + 11, Since: at.Add(time.Minute)})
	}
	return d
}

func topic(name string, minISR int32, partitions ...snapshot.Partition) snapshot.Topic {
	for i := range partitions {
		partitions[i].Number = int32(i)
	}
	return snapshot.Topic{Name: name, MinISR: snapshot.Setting[int32]{Value: minISR, From: snapshot.FromTopic}, Unclean: snapshot.Setting[bool]{From: snapshot.FromStatic}, Partitions: partitions}
}

func led(leader int32, isr []int32, replicas ...int32) snapshot.Partition {
	return snapshot.Partition{Replicas: replicas, Leader: leader, ISR: isr}
}

// stop takes brokers offline, and adapts the partitions as a controller does.
func stop(d *snapshot.Document, ids ...int32) {
	d.Brokers = slices.DeleteFunc(d.Brokers, func(b snapshot.Broker) bool { return slices.Contains(ids, b.ID) })
	for _, id := range ids {
		d.Away = append(d.Away, snapshot.Away{ID: id, Since: at.Add(30 * time.Minute)})
	}
	gone := func(id int32) bool { return slices.Contains(ids, id) }
	for i := range d.Topics {
		for j := range d.Topics[i].Partitions {
			p := &d.Topics[i].Partitions[j]
			for _, id := range p.Replicas {
				if gone(id) {
					p.Offline = append(p.Offline, id)
				}
			}
			left := slices.DeleteFunc(slices.Clone(p.ISR), gone)
			switch {
			case len(left) == 0:
				if p.Leader >= 0 {
					p.LastLeader = &snapshot.LastLeader{Broker: p.Leader, Lost: at.Add(30 * time.Minute)}
				}
				p.Leader = -1
			case gone(p.Leader):
				p.Leader, p.ISR = left[0], left
			default:
				p.ISR = left
			}
		}
	}
}

func TestList(t *testing.T) {
	d := document(4)
	d.Topics = []snapshot.Topic{
		topic("audit", 1, led(2, []int32{2}, 2)),
		topic("ledger", 1, led(2, []int32{2}, 2, 3)),
		topic("orders", 2, led(1, []int32{1, 2}, 1, 2), led(2, []int32{1, 2}, 2, 1), led(4, []int32{3, 4}, 3, 4)),
		topic("payments", 1, led(1, []int32{1, 2, 3}, 1, 2, 3)),
	}
	stop(d, 2)
	r := List(d, 10)
	if want := (Counts{Topics: 4, Partitions: 6, Offline: 2, UnderMinISR: 2, RejectWrites: 2, UnderReplicated: 4, NotPreferred: 4, Brokers: 3, KnownBrokers: 4}); r.Counts != want {
		t.Errorf("counts %+v, want %+v", r.Counts, want)
	}
	if r.Severity != Critical || r.Summary != "Broker 2 is offline, and 2 partitions have no leader." ||
		r.Advice != "Start broker 2. Then 2 partitions have a leader again. If its disk is intact, no records are lost." {
		t.Errorf("%s: %s %s", r.Severity, r.Summary, r.Advice)
	}
	var got []string
	for _, p := range r.Problems {
		text := p.Title + ". " + p.Cause
		for _, s := range p.Solutions {
			text += fmt.Sprintf(" | %s: %s %s", s.Do, s.Then, s.Command)
		}
		got = append(got, strings.TrimSpace(text))
	}
	want := []string{
		"ledger-0 has no leader. The only in-sync replica is on broker 2, which is offline. Other replicas are online, but lack records. | Start broker 2: loses nothing  | " +
			"If broker 2 will not return, forget it: then no election waits for it. This command first shows which records only this broker " +
			"may have, and asks. If there are any, it needs --accept-data-loss baton forget-broker 2 | " +
			"Elect a replica that is not in sync: loses the records that only broker 2 has; the command first shows how many baton elect unclean ledger-0 --candidate longest",
		"audit-0 has no leader. The only replica is on broker 2, which is offline. | Start broker 2: loses nothing",
		"2 partitions of orders reject writes with acks=all. Replicas are on broker 2, which is offline. | Start broker 2: writes with acks=all succeed again when it has caught up",
		"payments-0 lacks in-sync replicas. Replicas are on broker 2, which is offline. | Start broker 2: all replicas are in sync again when it has caught up",
		"orders-2 is not led by the preferred leader. The preferred leader is in sync, and has not been elected yet. | " +
			"Elect the preferred leaders: leadership is balanced again baton elect preferred --all-topic-partitions",
	}
	if !slices.Equal(got, want) {
		t.Errorf("problems:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	d.Drained = []int32{3}
	if drained := List(d, 10); len(drained.Problems) != 4 {
		t.Errorf("the preferred leader of orders-2 is drained, but the report says %+v", drained.Problems[4])
	}
	d.Drained = nil
	if short := List(d, 2); len(short.Problems) != 2 || short.Omitted != 3 || short.Counts != r.Counts {
		t.Errorf("with limit 2: %d problems, %d omitted", len(short.Problems), short.Omitted)
	}
}

// The first step must not promise a leader at once where the election waits for a replica that went offline at about the same time.
func TestFirstStepNamesTheWait(t *testing.T) {
	for earlier, want := range map[time.Duration]string{
		5 * time.Second: "Start broker 1 first. Then 2 partitions have a leader again. If its disk is intact, no records are lost. " +
			"Start the other offline brokers, too: they may have more records, so the election of 1 partition waits for them for a limited time.",
		10 * time.Minute: "Start broker 1 first. Then 2 partitions have a leader again. If its disk is intact, no records are lost.",
	} {
		d := document(3)
		d.Topics = []snapshot.Topic{topic("audit", 1, led(1, []int32{1}, 1)), topic("ledger", 1, led(1, []int32{1, 2}, 1, 2))}
		stop(d, 2)
		d.Away[0].Since = d.Away[0].Since.Add(-earlier)
		d.Topics[1].Partitions[0].Offline = nil
		stop(d, 1)
		if got := List(d, 10).Advice; got != want {
			t.Errorf("broker 2 went offline %v earlier: %s", earlier, got)
		}
	}
}

// The explanation of a partition and the counts of the planner know more cases than a group: these must not be lost, whatever the cause.
func TestSpecialCauses(t *testing.T) {
	for name, c := range map[string]struct {
		change func(d *snapshot.Document, p *snapshot.Partition)
		want   string
	}{
		"lost records": {func(_ *snapshot.Document, p *snapshot.Partition) { p.Leader, p.LostRecords = -1, true }, "have lost records"},
		"invalid state": {func(d *snapshot.Document, p *snapshot.Partition) {
			stop(d, 1, 2)
			p.Unreadable = "unexpected end"
		}, "state znode is invalid"},
		"new": {func(_ *snapshot.Document, p *snapshot.Partition) { p.New, p.Leader, p.ISR = true, -1, nil }, "first election"},
		"unclean election": {func(d *snapshot.Document, p *snapshot.Partition) {
			d.Topics[0].Unclean.Value = true
			p.ISR = []int32{1}
			stop(d, 1)
		}, "unclean election is on"},
		"failed log directory": {func(_ *snapshot.Document, p *snapshot.Partition) {
			p.ISR, p.Leader, p.FailedDirs, p.Offline = []int32{1}, -1, []int32{1}, []int32{1}
		}, "log directory has failed"},
		"held": {func(d *snapshot.Document, _ *snapshot.Partition) {
			stop(d, 1, 2)
			d.Topics[0].Held = "the topic was recreated"
		}, "the topic was recreated"},
	} {
		d := document(3)
		d.Topics = []snapshot.Topic{topic("t", 1, led(1, []int32{1, 2}, 1, 2, 3))}
		c.change(d, &d.Topics[0].Partitions[0])
		r := List(d, 10)
		if len(r.Problems) != 1 || r.Counts.Offline != 1 || r.Severity != Critical || !strings.Contains(r.Problems[0].Cause, c.want) {
			t.Errorf("%s: %+v, want a cause with %q", name, r, c.want)
		}
	}
}

// Between the end of a broker's process and that of its ZooKeeper session, the partitions that it still leads are offline, as in `status` and `explain`.
func TestSuspectedBroker(t *testing.T) {
	d := document(4)
	d.Topics = []snapshot.Topic{
		topic("audit", 1, led(2, []int32{2}, 2)),
		topic("ledger", 1, led(2, []int32{2}, 2, 3)),
		topic("orders", 2, led(2, []int32{1, 2}, 1, 2), led(1, []int32{1, 2}, 2, 1)),
		topic("payments", 1, led(1, []int32{1, 3}, 1, 2, 3)),
	}
	d.Brokers[1].Suspected = true
	r := List(d, 10)
	if want := (Counts{Topics: 4, Partitions: 5, Offline: 3, UnderReplicated: 2, NotPreferred: 2, Brokers: 4, KnownBrokers: 4}); r.Counts != want || r.Severity != Critical {
		t.Errorf("%s: counts %+v, want %+v", r.Severity, r.Counts, want)
	}
	var got []string
	for _, p := range r.Problems {
		got = append(got, fmt.Sprintf("%s %v: %s %s", p.Examples[0], p.Brokers, p.Cause, p.Solutions[0].Do))
		if len(p.Solutions) != 1 { // no election replaces a suspected leader
			t.Errorf("%s: solutions %+v", p.Examples[0], p.Solutions)
		}
	}
	want := []string{
		"orders-0 [2]: Leader 2 accepts no connections, so its process has probably ended; without it, the ISR would be smaller than min.insync.replicas (2), " +
			"so it stays the leader until its ZooKeeper session expires. Wait until the ZooKeeper session of broker 2 has expired",
		"ledger-0 [2]: The only in-sync replica is on broker 2, which accepts no connections. Other replicas are online, but lack records. Restart broker 2",
		"audit-0 [2]: The only replica is on broker 2, which accepts no connections. Restart broker 2",
		"payments-0 [2]: Replicas are on broker 2, which accepts no connections. Restart broker 2",
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("problems:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestNoProblems(t *testing.T) {
	d := document(3)
	d.Topics = []snapshot.Topic{topic("t", 2, led(1, []int32{1, 2, 3}, 1, 2, 3))}
	if r := List(d, 10); r.Severity != OK || len(r.Problems) != 0 || r.Advice != "" {
		t.Errorf("a healthy cluster: %+v", r)
	}
	d.Topics[0].Deleting = true
	stop(d, 3)
	if r := List(d, 10); r.Severity != Warning || r.Summary != "Broker 3 is offline. All partitions accept writes." || r.Counts.KnownBrokers != 3 {
		t.Errorf("the only topic is being deleted: %+v", r)
	}
	d.Topics = nil
	if r := List(d, 10); r.Severity != Warning {
		t.Errorf("broker 3 has failed, and has no replicas: %+v", r)
	}
	d.Away[0].InOrder, d.Taken = true, d.Taken.Add(time.Hour)
	if r := List(d, 10); r.Severity != OK || r.Counts.KnownBrokers != 2 || len(Brokers(d)) != 2 {
		t.Errorf("broker 3 was removed from the cluster: %+v", r)
	}
}

// random is a cluster in which anything can have happened.
func random(r *rand.Rand) *snapshot.Document {
	d := document(5)
	for i := range 1 + r.IntN(4) {
		var all []snapshot.Partition
		for range 1 + r.IntN(5) {
			replicas := make([]int32, 0, 3)
			for _, id := range r.Perm(5)[:1+r.IntN(3)] {
				replicas = append(replicas, int32(id)+1)
			}
			isr := slices.Clone(replicas[:1+r.IntN(len(replicas))])
			all = append(all, led(isr[r.IntN(len(isr))], isr, replicas...))
		}
		d.Topics = append(d.Topics, topic(fmt.Sprint("t", i), int32(1+r.IntN(2)), all...))
		d.Topics[i].Unclean.Value = r.IntN(8) == 0
	}
	for _, id := range r.Perm(5)[:r.IntN(3)] {
		stop(d, int32(id)+1)
	}
	for i := range d.Brokers {
		d.Brokers[i].Suspected = r.IntN(8) == 0
	}
	return d
}

// What the report says about each partition has to be what the controller's own code does: a solution leads to a leader, and it loses records only if
// the report says so. A broker can be stopped if, and only if, can-stop says so.
func TestSolutionsHold(t *testing.T) {
	solutions, stoppable := 0, 0
	for seed := range uint64(400) {
		d := random(rand.New(rand.NewPCG(seed, 1)))
		for _, p := range List(d, 1000).Problems {
			if p.Kind != Offline {
				continue
			}
			for _, s := range p.Solutions {
				var id int32
				if n, _ := fmt.Sscanf(s.Do, "Start broker %d", &id); n != 1 {
					continue
				}
				solutions++
				w, err := whatif.Open(d, whatif.Options{})
				if err != nil {
					t.Fatal(err)
				}
				if err := w.Return(id); err != nil {
					t.Fatal(err)
				}
				for _, name := range p.Examples {
					topic, number, _ := strings.Cut(name, "-")
					part := partition.ID{Topic: topic, Number: int32(number[0] - '0')}
					if !w.Led(part) || w.Why(part) == partition.Unclean {
						t.Fatalf("seed %d: %s: %s: %s, but the controller: led %t, %s", seed, name, s.Do, s.Then, w.Led(part), w.Why(part))
					}
				}
			}
		}
		for _, b := range Brokers(d) {
			v, err := whatif.CanStop(d, b.ID)
			if err != nil {
				t.Fatal(err)
			}
			if v.Gone != (b.State == Away) || !v.Gone && (v.OK != b.CanStop || v.Leads != b.Leaders || v.Hosts != b.Replicas) {
				t.Fatalf("seed %d: %+v, but can-stop says %+v", seed, b, v)
			}
			if b.CanStop {
				stoppable++
			}
		}
	}
	if solutions < 100 || stoppable < 100 {
		t.Errorf("the clusters were too simple: %d solutions, %d brokers that can be stopped", solutions, stoppable)
	}
}

func TestReasons(t *testing.T) {
	d := document(4)
	d.Topics = []snapshot.Topic{topic("audit", 1, led(1, []int32{1}, 1)), topic("orders", 2, led(2, []int32{2, 3}, 2, 3), led(3, []int32{3, 2}, 3, 2))}
	got := map[int32]string{}
	for _, b := range Brokers(d) {
		got[b.ID] = b.Reason
	}
	want := map[int32]string{1: "audit-0 would go offline", 2: "orders-0 and others would be under min.insync.replicas", 3: "orders-0 and others would be under min.insync.replicas", 4: ""}
	for id, text := range want {
		if got[id] != text {
			t.Errorf("broker %d: %q, want %q", id, got[id], text)
		}
	}
}

// Big has n partitions in topics of 100, three replicas each on 12 brokers, and broker 1 of them is offline. Half of the partitions have a problem, and a
// tenth of these no leader.
func big(n int) *snapshot.Document {
	d := document(12)
	for i := range n {
		if i%100 == 0 {
			d.Topics = append(d.Topics, topic(fmt.Sprintf("topic-%06d", i/100), 2))
		}
		t := &d.Topics[len(d.Topics)-1]
		r := []int32{int32(i%12) + 1, int32((i+1)%12) + 1, int32((i+5)%12) + 1}
		p := led(r[0], r, r...)
		p.Number = int32(i % 100)
		switch {
		case i%20 == 0:
			p.Replicas = []int32{1, r[1], r[2]}
			p.ISR, p.Leader = []int32{1}, 1
			if r[1] == 1 || r[2] == 1 {
				p.Replicas, p.ISR = []int32{1}, []int32{1}
			}
		case i%2 == 0:
			p.ISR = r[:1]
		}
		t.Partitions = append(t.Partitions, p)
	}
	stop(d, 1)
	return d
}

func BenchmarkList100000(b *testing.B) {
	d := big(100_000)
	for b.Loop() {
		r := List(d, 100)
		b.ReportMetric(float64(r.Counts.Offline), "offline")
		b.ReportMetric(float64(len(r.Problems)+r.Omitted), "problems")
	}
}

func BenchmarkBrokers100000(b *testing.B) {
	d := big(100_000)
	for b.Loop() {
		Brokers(d)
	}
}

func TestJSON(t *testing.T) {
	d := random(rand.New(rand.NewPCG(3, 1)))
	if text, err := json.Marshal(List(d, 10)); err != nil || strings.Contains(string(text), "null") {
		t.Errorf("null in a list, or no JSON: %v %s", err, text)
	}
}

// List is Judge for a snapshot alone.
func List(d *snapshot.Document, limit int) Report {
	return Judge(&Facts{Now: d.Taken, ClusterID: d.ClusterID, Cluster: d}, limit)
}
