package planner_test

import (
	"slices"
	"testing"

	"baton/cluster"
	"baton/internal/testkit/plannertest"
	"baton/internal/testkit/scenario"
	"baton/isr"
	"baton/planner"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A broker closes the connection if a request is above its limit, which Baton may not know. So the next request is half as large.
func TestARequestThatClosesTheConnectionIsHalved(t *testing.T) {
	w := plannertest.LargeTopic(t, 10_002, 1)
	first := w.M.Step(0, planner.ChannelUp{Broker: 1, Epoch: 11, Conn: 1}).Requests[0]
	large := w.M.Step(0, planner.BrokerReplied{Broker: 1, Conn: 1, Seq: first.Seq}).Requests[0]
	w.M.Step(0, planner.ChannelDown{Broker: 1, Conn: 1})
	sizes := []int{len(plannertest.Named(large))}
	for _, p := range plannertest.AnswerAll(w, planner.ChannelUp{Broker: 1, Epoch: 11, Conn: 2}) {
		if len(p.Requests) > 0 && p.Requests[0].Kind == planner.LeaderAndISR {
			sizes = append(sizes, len(plannertest.Named(p.Requests[0])))
		}
	}
	if !slices.Equal(sizes, []int{10_002, 5001, 5001}) {
		t.Errorf("LeaderAndIsr requests with %v partitions", sizes)
	}
}

// From version 2 on, a leader names topics only by id. Each item has its own result, and a request without items is answered too.
func TestAlterPartitionByTopicID(t *testing.T) {
	w := plannertest.LargeTopic(t, 2, 1)
	shrink := isr.AlterRequest{LeaderEpoch: 4, PartitionEpoch: 7, ISR: isr.Set{1}}
	items := []planner.AlterItem{{TopicID: cluster.TopicID{1}, Number: 1, Request: shrink}, {TopicID: cluster.TopicID{2}, Request: shrink}}
	for _, items := range [][]planner.AlterItem{nil, items} {
		var replies []planner.Reply
		for _, p := range plannertest.AnswerAll(w,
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
		w := plannertest.LargeTopic(t, 1, 1)
		for _, bad := range [][]planner.Bad{{{Path: "/x", Reason: "garbage"}}, nil} {
			notes := w.M.Step(0, event(w, bad)).Notes
			failed := slices.ContainsFunc(notes, func(n planner.Note) bool { return n.Kind == planner.NoteWriteFailed })
			if got := w.M.Stats().Bad; !slices.Equal(got, bad) || failed != (bad != nil && (name == "features" || name == "producer ids")) {
				t.Errorf("%s: the status has %v, want %v; notes %+v", name, got, bad, notes)
			}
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
