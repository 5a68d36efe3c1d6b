package planner_test

import (
	"slices"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/isr"
	"baton/testbed/planner/plannertest"
	"baton/testbed/planner/scenario"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A broker closes the connection if a request is above its limit, which Baton may not know. So the next request is half as large.
func TestARequestThatClosesTheConnectionIsHalved(t *testing.T) {
	w := plannertest.LargeTopic(t, 10_002, 1)
	first := w.M.Step(0, api.ChannelUp{Broker: 1, Epoch: 11, Conn: 1}).Requests[0]
	large := w.M.Step(0, api.BrokerReplied{Broker: 1, Conn: 1, Seq: first.Seq}).Requests[0]
	w.M.Step(0, api.ChannelDown{Broker: 1, Conn: 1})
	sizes := []int{len(plannertest.Named(large))}
	for _, p := range plannertest.AnswerAll(w, api.ChannelUp{Broker: 1, Epoch: 11, Conn: 2}) {
		if len(p.Requests) > 0 && p.Requests[0].Kind == api.LeaderAndISR {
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
	items := []api.AlterItem{{TopicID: cluster.TopicID{1}, Number: 1, Request: shrink}, {TopicID: cluster.TopicID{2}, Request: shrink}}
	for _, items := range [][]api.AlterItem{nil, items} {
		var replies []api.Reply
		for _, p := range plannertest.AnswerAll(w,
			api.Call{Token: 1, Body: api.AlterPartition{Broker: 1, BrokerEpoch: 11, Version: 2, Items: items}}) {
			replies = append(replies, p.Replies...)
		}
		if len(replies) != 1 {
			t.Fatalf("%d items: %d replies", len(items), len(replies))
		}
		got := replies[0].Body.(api.AlterPartitionReply).Items
		if len(got) != len(items) ||
			len(got) > 0 && (got[0].Err != nil || got[0].State.PartitionEpoch != 8 || got[1].Err != kerr.OperationNotAttempted) {
			t.Errorf("%+v", got)
		}
	}
}

// Each kind of znode that cannot be parsed is in the status until it is read again.
func TestInvalidZnodesAreInTheStatus(t *testing.T) {
	afterWrite := func(w *scenario.World, ev api.Event, bad []api.Bad) api.Event {
		r := api.Result{Seq: w.M.Step(0, ev).Writes[0].Seq, Bad: bad}
		if bad != nil {
			r.Outcome = api.Failed
		}
		return api.Committed{Results: []api.Result{r}}
	}
	for name, event := range map[string]func(*scenario.World, []api.Bad) api.Event{
		"ISR changes":     func(_ *scenario.World, bad []api.Bad) api.Event { return api.ISRChanged{Bad: bad} },
		"log directories": func(_ *scenario.World, bad []api.Bad) api.Event { return api.LogDirFailed{Bad: bad} },
		"quotas":          func(_ *scenario.World, bad []api.Bad) api.Event { return api.QuotasChanged{Bad: bad} },
		"brokers":         func(_ *scenario.World, bad []api.Bad) api.Event { return api.BrokersChanged{Bad: bad} },
		"producer ids": func(w *scenario.World, bad []api.Bad) api.Event {
			return afterWrite(w, api.Call{Token: 1, Body: api.AllocateProducerIDs{Broker: 1, BrokerEpoch: 11}}, bad)
		},
		"features": func(w *scenario.World, bad []api.Bad) api.Event {
			return afterWrite(w, api.SettingsChanged{Settings: api.Settings{FeatureVersion: 2 - int32(len(bad))}}, bad)
		},
	} {
		w := plannertest.LargeTopic(t, 1, 1)
		for _, bad := range [][]api.Bad{{{Path: "/x", Reason: "garbage"}}, nil} {
			notes := w.M.Step(0, event(w, bad)).Notes
			failed := slices.ContainsFunc(notes, func(n api.Note) bool { return n.Kind == api.NoteWriteFailed })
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
