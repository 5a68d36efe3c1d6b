package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/testkit/scenario"
	"baton/isr"
	"baton/partition"
	"baton/planner"

	"github.com/twmb/franz-go/pkg/kerr"
)

// largeTopic returns a machine whose topic t has n partitions on brokers 1 and 2. Broker 3 has none, and no broker is connected.
func largeTopic(t *testing.T, n int, leader int32) *scenario.World {
	c := scenario.Claimed(t, "broker 1@11 2@12 3@13", "topic t id=1 : "+strings.Repeat("1,2 ", n))
	state := partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: leader, LeaderEpoch: 4, ISR: isr.Set{1, 2}, PartitionEpoch: 7}}
	for _, p := range c.Topics[0].Partitions {
		c.States = append(c.States, planner.StateRead{ID: partition.ID{Topic: "t", Number: p.Number}, Exists: true, State: state, Zxid: 50})
	}
	w := scenario.NewWorld(false)
	w.T = t
	w.M.Step(0, c)
	return w
}

// answerAll applies the writes of a plan and answers its requests, and so on. It returns all plans.
func answerAll(w *scenario.World, ev planner.Event) (plans []planner.Plan) {
	for events := []planner.Event{ev}; len(events) > 0; events = events[1:] {
		p := w.M.Step(w.Now, events[0])
		plans = append(plans, p)
		var done planner.Committed
		for _, x := range p.Writes {
			done.Results = append(done.Results, scenario.Applied(x))
		}
		if len(done.Results) > 0 {
			events = append(events, done)
		}
		for _, r := range p.Requests {
			reply := planner.BrokerReplied{Broker: r.Broker, Conn: r.Conn, Seq: r.Seq}
			for _, id := range named(r) {
				reply.Partitions = append(reply.Partitions, planner.PartitionCode{ID: id})
			}
			events = append(events, reply)
		}
		if p.Again {
			events = append(events, planner.Continue{})
		}
	}
	return plans
}

func named(r planner.Request) (ids []partition.ID) {
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			ids = append(ids, partition.ID{Topic: t.Name, Number: p.Number})
		}
	}
	return ids
}

// A broker closes the connection if a request is above its limit, which Baton may not know. So the next request is half as large.
func TestARequestThatClosesTheConnectionIsHalved(t *testing.T) {
	w := largeTopic(t, 10_002, 1)
	first := w.M.Step(0, planner.ChannelUp{Broker: 1, Epoch: 11, Conn: 1}).Requests[0]
	large := w.M.Step(0, planner.BrokerReplied{Broker: 1, Conn: 1, Seq: first.Seq}).Requests[0]
	w.M.Step(0, planner.ChannelDown{Broker: 1, Conn: 1})
	sizes := []int{len(named(large))}
	for _, p := range answerAll(w, planner.ChannelUp{Broker: 1, Epoch: 11, Conn: 2}) {
		if len(p.Requests) > 0 && p.Requests[0].Kind == planner.LeaderAndISR {
			sizes = append(sizes, len(named(p.Requests[0])))
		}
	}
	if !slices.Equal(sizes, []int{10_002, 5001, 5001}) {
		t.Errorf("LeaderAndIsr requests with %v partitions", sizes)
	}
}

// A broker is asked for 10,000 logs at a time. The others have their turn next, even if the first ones are due again.
func TestLogsAreMeasuredInTurns(t *testing.T) {
	w := largeTopic(t, 10_001, isr.NoLeader)
	measures := func(ev planner.Event) (out []planner.Measure) {
		for _, p := range answerAll(w, ev) {
			out = append(out, p.Measures...)
		}
		return out
	}
	first := measures(planner.ChannelUp{Broker: 1, Epoch: 11, Conn: 1})
	if len(first) != 1 || len(first[0].Asks[0].Logs) != 10_000 {
		t.Fatalf("%d measurements", len(first))
	}
	next := measures(planner.Measured{Token: first[0].Token})
	if len(next) != 1 || next[0].Asks[0].Logs[0].ID.Number != 10_000 {
		t.Errorf("%d measurements follow, and the last log is not the first of them", len(next))
	}
}

// The znode of a large topic is written at most once in 50 ms while some of its reassignments end, and at once when the last one does.
func TestReassignmentsOfALargeTopicEndTogether(t *testing.T) {
	for _, legacy := range []bool{false, true} {
		w := largeTopic(t, 1000, 1)
		for b := range int32(3) {
			answerAll(w, planner.ChannelUp{Broker: b + 1, Epoch: w.M.View().Image.Broker(b + 1).Epoch, Conn: 1})
		}
		var items []planner.Reassignment
		for n := range int32(4) {
			items = append(items, planner.Reassignment{ID: partition.ID{Topic: "t", Number: n}, Replicas: []int32{1, 2, 3}})
		}
		call := func(body planner.CallBody) { w.Token++; answerAll(w, planner.Call{Token: w.Token, Body: body}) }
		start := func(items ...planner.Reassignment) { call(planner.AlterReassignments{Timeout: 30_000, Items: items}) }
		catchUp := func(n int32) {
			s := w.M.View().Image.Partition(partition.ID{Topic: "t", Number: n}).State
			req := isr.AlterRequest{LeaderEpoch: s.LeaderEpoch, PartitionEpoch: s.PartitionEpoch, ISR: isr.Set{1, 2, 3}}
			call(planner.AlterPartition{Broker: 1, BrokerEpoch: 11, Version: 1, Items: []planner.AlterItem{{Topic: "t", Number: n, Request: req}}})
		}
		want := func(when string, n int) {
			t.Helper()
			if got := w.M.Stats().Reassigning; got != n {
				t.Fatalf("by znode: %v: %s, %d reassignments are in progress, want %d", legacy, when, got, n)
			}
		}
		w.Now = 10_000
		start(items[0])
		if legacy {
			answerAll(w, planner.WorkChanged{Reassigning: planner.LegacyReassignments{Exists: true, Zxid: 100, Items: items[1:]}})
		} else {
			start(items[1:]...)
		}
		want("after the second request", 4)
		w.Now += 49
		catchUp(0)
		want("after 49 ms", 4)
		w.Now++
		answerAll(w, planner.Tick{})
		want("after 50 ms", 3)
		catchUp(1)
		catchUp(2)
		want("before the last one", 3)
		catchUp(3)
		want("after the last one", 0)
	}
}

// A broken tool must not flood the log.
func TestManyInvalidReassignmentsAreFewAlarms(t *testing.T) {
	for n, want := range map[int]int{20: 40, 23: 42} {
		r := planner.LegacyReassignments{Exists: true, Zxid: 100}
		for i := range n {
			r.Invalid = append(r.Invalid, "no replicas")
			r.Items = append(r.Items, planner.Reassignment{ID: partition.ID{Topic: fmt.Sprint("gone", i)}, Replicas: []int32{1}})
		}
		p := largeTopic(t, 1, 1).M.Step(0, planner.WorkChanged{Reassigning: r})
		if len(p.Notes) != want || n > 20 && !strings.Contains(p.Notes[want-1].Text, " 3 more") || len(p.Writes) != 1 {
			t.Errorf("%d entries of each kind: %d notes, %d writes", n, len(p.Notes), len(p.Writes))
		}
	}
}

// From version 2 on, a leader names topics only by id. Each item has its own result, and a request without items is answered too.
func TestAlterPartitionByTopicID(t *testing.T) {
	w := largeTopic(t, 2, 1)
	shrink := isr.AlterRequest{LeaderEpoch: 4, PartitionEpoch: 7, ISR: isr.Set{1}}
	items := []planner.AlterItem{{TopicID: cluster.TopicID{1}, Number: 1, Request: shrink}, {TopicID: cluster.TopicID{2}, Request: shrink}}
	for _, items := range [][]planner.AlterItem{nil, items} {
		var replies []planner.Reply
		for _, p := range answerAll(w,
			planner.Call{Token: 1, Body: planner.AlterPartition{Broker: 1, BrokerEpoch: 11, Version: 2, Items: items}}) {
			replies = append(replies, p.Replies...)
		}
		if len(replies) != 1 {
			t.Fatalf("%d items: %d replies", len(items), len(replies))
		}
		got := replies[0].Body.(planner.AlterPartitionReply).Items
		if len(got) != len(items) ||
			len(got) > 0 && (got[0].Err != nil || got[0].State.PartitionEpoch != 8 || got[1].Err != kerr.OperationNotAttempted) {
			t.Errorf("%+v", got)
		}
	}
}

// Each kind of znode that cannot be parsed is in the status until it is read again.
func TestInvalidZnodesAreInTheStatus(t *testing.T) {
	afterWrite := func(w *scenario.World, ev planner.Event, bad []planner.Bad) planner.Event {
		r := planner.Result{Seq: w.M.Step(0, ev).Writes[0].Seq, Bad: bad}
		if bad != nil {
			r.Outcome = planner.Failed
		}
		return planner.Committed{Results: []planner.Result{r}}
	}
	for name, event := range map[string]func(*scenario.World, []planner.Bad) planner.Event{
		"ISR changes":     func(_ *scenario.World, bad []planner.Bad) planner.Event { return planner.ISRChanged{Bad: bad} },
		"log directories": func(_ *scenario.World, bad []planner.Bad) planner.Event { return planner.LogDirFailed{Bad: bad} },
		"quotas":          func(_ *scenario.World, bad []planner.Bad) planner.Event { return planner.QuotasChanged{Bad: bad} },
		"brokers":         func(_ *scenario.World, bad []planner.Bad) planner.Event { return planner.BrokersChanged{Bad: bad} },
		"producer ids": func(w *scenario.World, bad []planner.Bad) planner.Event {
			return afterWrite(w, planner.Call{Token: 1, Body: planner.AllocateProducerIDs{Broker: 1, BrokerEpoch: 11}}, bad)
		},
		"features": func(w *scenario.World, bad []planner.Bad) planner.Event {
			return afterWrite(w, planner.SettingsChanged{Settings: planner.Settings{FeatureVersion: 2 - int32(len(bad))}}, bad)
		},
	} {
		w := largeTopic(t, 1, 1)
		for _, bad := range [][]planner.Bad{{{Path: "/x", Reason: "garbage"}}, nil} {
			notes := w.M.Step(0, event(w, bad)).Notes
			failed := slices.ContainsFunc(notes, func(n planner.Note) bool { return n.Kind == planner.NoteWriteFailed })
			if got := w.M.Stats().Bad; !slices.Equal(got, bad) || failed != (bad != nil && (name == "features" || name == "producer ids")) {
				t.Errorf("%s: the status has %v, want %v; notes %+v", name, got, bad, notes)
			}
		}
	}
}

// This process was the controller before its claim, and has sent nothing to a broker that has registered since. So a leader epoch that the
// broker knows shows that its process has not ended, even if it is a follower.
func TestAnUnbrokenClaimKnowsWhatItHasSent(t *testing.T) {
	for name, c := range map[string]struct {
		unbroken bool
		served   int64
		leader   int32
	}{"registered since": {true, 12, 2}, "it may have been sent the epoch": {true, 62, -1}, "another controller": {false, 12, -1}} {
		claim := scenario.Claimed(t, "broker 2@62", "topic t id=1 : 1,2", "state t-0 leader=1 epoch=4 isr=1,2 version=7")
		claim.Unbroken, claim.Served = c.unbroken, map[int32]epoch.Broker{2: epoch.Broker(c.served)}
		w := scenario.NewWorld(false)
		w.T = t
		w.Step(claim)
		if out := w.Play(t, "connect", "measured\n2 t-0 0..100 4 sent=4"); !strings.Contains(out,
			fmt.Sprintf("write t-0: leader %d ", c.leader)) {
			t.Errorf("%s: %s", name, out)
		}
	}
}

// A machine that resumes from a snapshot decides by the same defaults, and leaves the same topics alone.
func TestResumeKeepsWhatPreventsElections(t *testing.T) {
	w := scenario.NewWorld(false)
	w.Play(t, "claim unclean deleting=old\nbroker 1@11\ntopic old id=1 : 1\ntopic t id=2 : 1", "default bad", "topics\nbad-topic t garbage")
	before := w.M.Live()
	if w.Play(t, "shutdown 1@11"); w.M.Live() == before {
		t.Error("a broker that shuts down does not outdate a snapshot in progress")
	}
	mem := w.M.Snapshot()
	mem.Topics, _ = w.M.SnapshotTopics(w.M.TopicNames(), 100)
	mem.UncleanDynamic = new(false)
	m, _ := planner.Resume(mem)
	if got, want := m.Stats(), w.M.Stats(); !slices.Equal(got.Bad, want.Bad) || got.TopicsToDelete != 1 || m.Snapshot().UncleanDynamic == nil {
		t.Errorf("got %+v\nwant %+v", got, want)
	}
}
