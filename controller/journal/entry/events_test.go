package entry

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/controller/api"
	"baton/isr"
	"baton/partition"
)

// recording is a journal whose entries come from the types of package planner.
type recording struct {
	t       *testing.T
	entries []Entry
	at      time.Time
	seq     uint64
	write   uint64
}

func record(t *testing.T) *recording { return &recording{t: t, at: time.Unix(1_700_000_000, 0).UTC()} }

func (r *recording) add(es ...Entry) {
	for _, e := range es {
		r.seq++
		e.Origin, e.Seq, e.At = "1-100", r.seq, r.at
		if e.Epoch == 0 {
			e.Epoch = 4
		}
		r.entries = append(r.entries, e)
	}
}

func (r *recording) after(d time.Duration) { r.at = r.at.Add(d) }

func (r *recording) note(kind api.NoteKind, id, format string, args ...any) {
	r.add(Entry{Kind: Noted, Notes: []Note{{Kind: string(kind), Partition: id, Text: fmt.Sprintf(format, args...)}}})
}

// decide records n decisions, and returns the number of the first write.
func (r *recording) decide(n int, topic string, d api.Decision) uint64 {
	first := r.write + 1
	var ds []*api.Decision
	if d.Trigger == nil {
		d.Trigger = &api.Trigger{Event: "Committed"}
	}
	for i := range n {
		one := d
		r.write++
		one.ID, one.Seq = partition.ID{Topic: topic, Number: int32(i)}, r.write
		ds = append(ds, &one)
	}
	r.add(OfDecisions(4, ds)...)
	return first
}

func moved(from, to int32, before, after isr.Set) (d api.Decision) {
	d.Strategy = partition.OfflineElection
	d.From.Leader, d.From.ISR, d.To.Leader, d.To.ISR = from, before, to, after
	return d
}

func because(detail string, d api.Decision) api.Decision {
	d.Trigger = &api.Trigger{Event: "BrokersChanged", Detail: detail}
	return d
}

// want compares the texts of the events, oldest first, for entries from memory, from disk, and in the short form.
func (r *recording) want(want ...string) {
	r.t.Helper()
	for form, parse := range map[string]func([]byte) (Entry, error){"as recorded": nil, "parsed": Parse, "parsed briefly": ParseBrief} {
		entries := slices.Clone(r.entries)
		for i, e := range entries {
			if parse != nil {
				got, err := parse(e.Append(nil))
				if err != nil {
					r.t.Fatal(err)
				}
				entries[i] = got
			}
		}
		var got []string
		for _, e := range slices.Backward(Events(entries)) {
			got = append(got, e.Text)
		}
		if !slices.Equal(got, want) {
			r.t.Errorf("%s:\n%s\nwant:\n%s", form, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
}

func TestOneCauseIsOneEvent(t *testing.T) {
	r := record(t)
	r.add(Entry{Kind: Role, Text: "Baton 1 (one) claimed /controller: no active controller"})
	r.note(api.NoteBroker, "", "claimed the controller role, epoch 4 (version 1): 4 brokers, 3 topics, 6000 partitions")
	r.after(time.Hour)
	offline := "broker 2 is offline"
	r.decide(1397, "orders", because(offline, moved(2, 3, isr.Set{2, 3}, isr.Set{3})))
	r.decide(2, "single", because(offline, moved(2, isr.NoLeader, isr.Set{2}, isr.Set{2})))
	conflict := r.decide(3, "late", because(offline, moved(3, 3, isr.Set{3, 2}, isr.Set{3})))
	r.note(api.NoteBroker, "", "%s", offline)
	r.note("leader-log", "single-0", "single-0: the log of the former leader 2 ended at 0 (its log 4.1 s before)")
	r.note("timed", "", "broker_lost: 91 writes")
	r.after(time.Second)
	r.add(OfOutcomes(4, []api.DecisionResult{{Seq: 1}, {Seq: conflict, What: api.Conflict},
		{Seq: conflict + 1, What: api.Conflict}})...)
	r.decide(2, "late", because(offline, moved(3, 3, isr.Set{3, 2}, isr.Set{3}))) // decided again
	r.want("Baton 1 (one) claimed /controller: no active controller",
		"broker 2 is offline: 1,397 partitions have a new leader, 2 have none, 3 have a smaller ISR",
		"broker 2 failed at 23:13:20Z: 2 partitions of single had no leader. Baton has elected none since")
	e := Events(r.entries)[1]
	if e.Kind != EventBrokerOffline || e.Broker == nil || *e.Broker != 2 || e.Entries != 1402 || e.First != "1-100/3" || e.Last != fmt.Sprintf("1-100/%d", r.seq) || e.Until.Sub(e.Time) != time.Second {
		t.Errorf("%+v", e)
	}
}

// After an outage of ZooKeeper, the sessions of many brokers expire within some seconds.
func TestBurstIsOneEvent(t *testing.T) {
	r := record(t)
	for _, id := range []int32{3, 1, 2} {
		text := fmt.Sprintf("broker %d is offline", id)
		r.decide(10, fmt.Sprint("t", id), because(text, moved(id, 4, isr.Set{id, 4}, isr.Set{4})))
		r.note(api.NoteBroker, "", "%s", text)
		r.after(2 * time.Second)
	}
	both := "broker 1 registered, broker 3 registered"
	r.decide(1, "u", because(both, moved(isr.NoLeader, 1, isr.Set{1}, isr.Set{1})))
	r.note(api.NoteBroker, "", "broker 1 registered")
	r.note(api.NoteBroker, "", "broker 3 registered")
	r.after(time.Second)
	r.note(api.NoteBroker, "", "broker 1 is offline") // again
	r.after(time.Hour)
	r.note(api.NoteBroker, "", "broker 2 registered again: broker epoch 5 -> 9")
	r.want("brokers 1, 2 and 3 are offline: 30 partitions have a new leader. The last one registered again at 23:13:27Z",
		"brokers 1 and 3 registered: 1 partition has a leader again", "broker 1 is offline", "broker 2 registered again")
}

func TestRejectionsAreOneEvent(t *testing.T) {
	r := record(t)
	const reason = "INELIGIBLE_REPLICA: The new ISR contains at least one ineligible replica."
	for i := range 50 {
		r.note(api.NoteRefused, "orders-0", "orders-%d: rejected ISR [3 4 2] from broker %d (leader epoch 1, version 1): %s; orders-9: rejected ISR [3 4 2] from broker 3 (leader epoch 1, version 1): %s; and 8 more", i, 3+i%2, reason, reason)
		r.after(20 * time.Millisecond)
	}
	grown := moved(3, 3, isr.Set{3, 4}, isr.Set{3, 4, 2})
	grown.Strategy, grown.Asked = api.ISRChange, &api.Asked{Cause: "AlterPartition of broker 3"}
	r.decide(40, "orders", grown)
	grown.Asked = &api.Asked{Cause: "AlterPartition of broker 4"}
	r.decide(1, "payments", grown)
	shrunk := moved(3, 3, isr.Set{3, 4, 2}, isr.Set{3, 4})
	shrunk.Strategy = api.ISRChange
	r.decide(1, "payments", shrunk)
	for i := range 30 {
		r.note(api.NoteNoElection, fmt.Sprintf("orders-%d", i), "orders-%d: election failed (test): no replica is online", i)
	}
	r.want("500 ISR changes of brokers 3 and 4 rejected: INELIGIBLE_REPLICA", "broker 2 joined the ISR of 41 partitions",
		"broker 2 left the ISR of 1 partition, at the request of their leaders", "orders-0: election failed (test): no replica is online (and 29 more like this)")
}

func TestElectionsWithOtherResultsAreOtherEvents(t *testing.T) {
	r := record(t)
	const text = "preferred election (test): 0 partitions elected, 5 not needed, "
	for _, failed := range []int{0, 79, 79} {
		r.note(api.NoteElections, "orders-0", text+"%d failed", failed)
	}
	r.want(text+"0 failed", text+"79 failed (and 1 more like this)")
}

func TestOtherEvents(t *testing.T) {
	r := record(t)
	fresh := api.Decision{New: true, Strategy: partition.Initial}
	r.decide(1200, "orders", fresh)
	r.note(api.NoteTopic, "orders--1", "topic orders has 1200 partitions")
	r.after(time.Minute)
	r.decide(2, "a", fresh)
	r.decide(2, "b", fresh)
	r.after(time.Minute)
	r.add(Entry{Kind: Command, Text: "handover to 2", Who: "ann@h1", Why: "maintenance", Error: "no such Baton"})
	preferred := moved(1, 2, isr.Set{1, 2}, isr.Set{1, 2})
	preferred.Asked = &api.Asked{Cause: "preferred election", Who: "ann@h1", Why: "after the repair"}
	r.decide(5, "orders", preferred)
	unclean := because("broker 7 registered", moved(isr.NoLeader, 7, isr.Set{8}, isr.Set{7}))
	unclean.Strategy = partition.Unclean
	r.after(time.Minute)
	r.decide(3, "orders", unclean)
	r.after(time.Minute)
	suspected := "broker 3 is suspected to have ended: it closed its connection, and refuses new ones"
	r.decide(3, "orders", because(suspected, moved(3, 1, isr.Set{1, 3}, isr.Set{1})))
	r.note(api.NoteSuspected, "", "%s. Other in-sync replicas take over its partitions", suspected)
	r.note(api.NoteSuspectReplaced, "", "65 ms after broker 3 closed its connection, the new leaders of its partitions have confirmed their leadership (partitions: 3)")
	r.note(api.NoteSuspicionWithdrawn, "", "broker 3 accepts connections again")
	r.add(Entry{Kind: Dropped, Count: 1200, Text: "1200 steps of the controller are missing here"},
		Entry{Kind: "news", Text: "of a later version"})
	r.want("topic orders was created with 1,200 partitions", "2 topics were created with 4 partitions: a and b",
		"handover to 2 by ann@h1 (maintenance): no such Baton", "preferred election by ann@h1 (after the repair): 5 partitions have a new leader",
		"broker 7 registered: 3 partitions have a leader again (3 elected from outside the ISR, which can lose records)",
		"broker 3 is suspected to have ended: 3 partitions have a new leader, after 65 ms. It closed its connection, and refuses new ones",
		"broker 3 accepts connections again", "1200 steps of the controller are missing here", "of a later version")
}

// Each Baton records an election in the ZooKeeper ensemble.
func TestElectionInTheEnsembleIsOneEvent(t *testing.T) {
	r := record(t)
	r.note(ZooKeeper, "", "ZooKeeper has elected a new leader: epoch 5 -> 6")
	r.after(time.Second)
	r.note(ZooKeeper, "", "ZooKeeper has elected a new leader, zk2:2181: epoch 5 -> 6")
	r.after(time.Second)
	r.note(api.NoteBroker, "", "broker 1 is offline")
	r.note(ZooKeeper, "", "ZooKeeper has elected a new leader: epoch 6 -> 7")
	r.want("ZooKeeper has elected a new leader, zk2:2181: epoch 5 -> 6", "broker 1 is offline", "ZooKeeper has elected a new leader: epoch 6 -> 7")
}

// The text of an entry is enough to know whether it is selected.
func TestTextIsEnoughToSelect(t *testing.T) {
	r := record(t)
	for i, topic := range []string{"a", "a-1", "b", "text"} {
		r.after(time.Second)
		r.decide(12, topic, because("broker 1 is offline", moved(1, 2, isr.Set{1, 2}, isr.Set{2})))
		r.add(OfOutcomes(4, []api.DecisionResult{{Seq: 1, ID: partition.ID{Topic: topic, Number: 5}}, {Seq: 2, ID: partition.ID{Topic: topic, Number: 15}}})...)
		r.note(api.NoteConflict, fmt.Sprintf("%s-%d", topic, i), "x")
	}
	r.add(Entry{Kind: Role, Text: "a-1"}, Entry{Kind: Command, Text: "a"}, Entry{Kind: Dropped}, Entry{Kind: Sent, Partitions: map[string]string{"a": "0-4", "b": "7"}})
	partitions := []*int32{nil}
	for n := range int32(17) {
		partitions = append(partitions, &n)
	}
	selected := 0
	for _, topic := range []string{"", "a", "a-1", "b", "text", "tex", "c"} {
		for _, p := range partitions {
			for _, f := range []Filter{{}, {Since: r.at}, {Until: r.at.Add(-time.Second)}} {
				if f.Topic = topic; topic != "" {
					f.Partition = p
				}
				for _, e := range r.entries {
					text := e.Append(nil)
					parsed, err := Parse(text)
					if err != nil {
						t.Fatal(err)
					}
					s := f.Selector()
					_, want := s.Select(parsed)
					if got := s.MayMatch(text); got != want && e.Kind != Dropped {
						t.Fatalf("%+v, partition %v: %v, want %v: %s", f, p, got, want, text)
					}
					if want {
						selected++
					}
				}
			}
		}
	}
	if selected == 0 {
		t.Error("nothing was selected")
	}
}

// An old broker can write an ISR without its leader. If no other replica is online, an unclean election confirms this leader.
func TestUncleanElectionOfTheLeader(t *testing.T) {
	r := record(t)
	unclean := because("broker 7 registered", moved(7, 7, isr.Set{8}, isr.Set{7}))
	unclean.Strategy = partition.Unclean
	r.decide(1, "orders", unclean)
	r.want("broker 7 registered: 1 partition has a new leader epoch")
}

// An event counts partitions, not their changes, and does not go on over a restart of its broker.
func TestEventsCountPartitions(t *testing.T) {
	r := record(t)
	join := moved(1, 1, isr.Set{1}, isr.Set{1, 3})
	join.Strategy = api.ISRChange
	r.decide(43, "orders", join)
	r.after(time.Second)
	r.decide(8, "orders", because("broker 2 is offline", moved(2, 3, isr.Set{2, 3}, isr.Set{3})))
	r.decide(13, "orders", because("broker 3 is offline", moved(3, -1, isr.Set{3}, isr.Set{3})))
	r.after(time.Second)
	r.decide(26, "orders", join)
	var got []string
	for _, e := range Events(r.entries) {
		if e.Kind != EventOutage {
			got = append(got, e.Text)
		}
	}
	want := []string{"broker 3 joined the ISR of 26 partitions", "brokers 2 and 3 are offline: 13 partitions have no leader", "broker 3 joined the ISR of 43 partitions"}
	if !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

// What happens later than the time of an event has its own time.
func TestLaterChangesHaveTheirTime(t *testing.T) {
	r := record(t)
	led := because("broker 1 registered", moved(isr.NoLeader, 1, isr.Set{1, 4}, isr.Set{1}))
	join := moved(1, 1, isr.Set{1}, isr.Set{1, 3})
	join.Strategy = api.ISRChange
	r.decide(18, "early", led)
	r.decide(2, "early", join)
	r.after(59 * time.Second)
	r.decide(8, "late", led)
	r.decide(1, "late", join)
	for i := range 4 {
		r.after(time.Duration(30-28*min(i, 1)) * time.Second)
		r.decide(1, fmt.Sprint("slow", i), led)
	}
	r.want("broker 1 registered: 18 partitions have a leader again; 8 partitions have a leader again at 22:14:19Z; "+
		"4 partitions have a leader again between 22:14:49Z and 22:14:55Z",
		"broker 3 joined the ISR of 3 partitions, the last one at 22:14:19Z")
}

func TestACrashIsOneEvent(t *testing.T) {
	r := record(t)
	suspected := "broker 3 is suspected to have ended: it closed its connection, and refuses new ones"
	r.decide(3, "orders", because(suspected, moved(3, 1, isr.Set{1, 3}, isr.Set{1})))
	r.note(api.NoteSuspected, "", "%s. Other in-sync replicas take over its partitions", suspected)
	r.decide(2, "later", because(suspected, moved(1, 1, isr.Set{1, 3}, isr.Set{1})))
	r.note(api.NoteSuspectReplaced, "", "65 ms after broker 3 closed its connection, the new leaders have confirmed their leadership")
	r.after(18 * time.Second)
	r.decide(1, "single", because("broker 3 is offline", moved(3, isr.NoLeader, isr.Set{3}, isr.Set{3})))
	r.note(api.NoteBroker, "", "broker 3 is offline")
	r.after(time.Second)
	r.note(api.NoteBroker, "", "broker 3 registered")
	r.note(api.NoteSuspected, "", "%s. Other in-sync replicas take over its partitions", suspected)
	r.note(api.NoteBroker, "", "broker 3 is offline")
	r.want("broker 3 is offline: 3 partitions have a new leader, 2 have a smaller ISR, after 65 ms; 1 partition has no leader at 22:13:38Z. "+
		"It registered again at 22:13:39Z", "broker 3 failed at 22:13:20Z: 1 partition of single had no leader. Baton has elected none since",
		"broker 3 registered", "broker 3 is offline")
}

func TestOnlyWhatHasEndedIsDone(t *testing.T) {
	r := record(t)
	for _, text := range []string{"reassign archive-0 to [5 4 3]", "delete topics old", "drain 2, 10 leaders a second", "undrain 2"} {
		r.add(Entry{Kind: Command, Text: text, Who: "ann"})
	}
	waited := moved(isr.NoLeader, 1, isr.Set{1}, isr.Set{1})
	waited.Trigger = &api.Trigger{Event: "TopicConfigRead", Detail: "the configuration of ledger was read"}
	r.decide(4, "ledger", waited)
	ended := moved(1, 5, isr.Set{1, 5, 4, 3}, isr.Set{5, 4, 3})
	ended.Strategy = partition.Reassign
	r.decide(1, "archive", ended)
	r.want("reassign archive-0 to [5 4 3] by ann: started", "delete topics old by ann: started",
		"drain 2, 10 leaders a second by ann: started", "undrain 2 by ann: done", "4 partitions have a leader again",
		"reassignments have ended: 1 partition has a new leader")
}

func TestEventsOfAJob(t *testing.T) {
	r := record(t)
	r.add(Entry{Kind: Command, Text: "balance, a job of 2 steps", Who: "ann"})
	r.note(api.NoteJob, "", "the job waits, because broker 7 is offline")
	ended := moved(1, 5, isr.Set{1, 5}, isr.Set{5})
	ended.Strategy, ended.Asked = partition.Reassign, &api.Asked{Cause: "job balance", Who: "ann"}
	r.decide(2, "orders", ended)
	ended.Asked = nil
	r.decide(1, "archive", ended)
	r.want("balance, a job of 2 steps by ann: started", "the job waits, because broker 7 is offline",
		"steps of the job balance have ended: 2 partitions have a new leader",
		"reassignments have ended: 1 partition has a new leader")
}

func TestDeletedTopicsWithShortNamesAreOneEvent(t *testing.T) {
	for _, name := range []string{"t", "is", "topic", "e"} {
		n := &Note{Partition: name + "--1", Text: "topic " + name + " is deleted"}
		if got := noteShape(n); got != "topic * is deleted" {
			t.Errorf("%s: %s", name, got)
		}
	}
}
