package planner_test

import (
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/testbed/planner/plannertest"
)

func notes(p api.Plan) (texts []string) {
	for _, n := range p.Notes {
		if n.Kind == api.NoteBad {
			texts = append(texts, n.Text)
		}
	}
	return texts
}

// A znode that cannot be parsed is reported once, with its path, for as long as it cannot be.
func TestUnreadable(t *testing.T) {
	m := planner.New()
	abc := api.Bad{Path: "/brokers/ids/!abc", Reason: "no id"}
	b77 := api.Bad{Path: "/brokers/ids/77", Reason: "no JSON"}
	one := cluster.Broker{ID: 1, Epoch: 5}
	p := m.Step(0,
		api.Claimed{ID: 2_000_001, Fence: epoch.Fence{Epoch: 1, Version: 1}, Brokers: []cluster.Broker{one}, BadBrokers: []api.Bad{abc}})
	plannertest.ExpectNotes(t, "notes at the claim", notes(p), "/brokers/ids/!abc: no id")
	plannertest.ExpectNotes(t, "bad at the claim", plannertest.BadZnodes(m), abc.Path)

	ev := api.BrokersChanged{Brokers: []cluster.Broker{one}, Bad: []api.Bad{abc, b77}, BadIDs: []int32{77}}
	plannertest.ExpectNotes(t, "notes", notes(m.Step(1, ev)), "/brokers/ids/77: no JSON")
	plannertest.ExpectNotes(t, "notes the second time", notes(m.Step(2, ev)))
	plannertest.ExpectNotes(t, "bad", plannertest.BadZnodes(m), abc.Path, b77.Path)
	m.Step(3, api.BrokersChanged{Brokers: []cluster.Broker{one}})
	plannertest.ExpectNotes(t, "bad after the repair", plannertest.BadZnodes(m))

	work := api.Bad{Path: "/admin/reassign_partitions", Reason: "no JSON"}
	m.Step(4, api.WorkChanged{Bad: []api.Bad{work}})
	m.Step(5, api.LogDirFailed{Bad: []api.Bad{{Path: "/log_dir_event_notification/x", Reason: "no JSON"}}})
	m.Step(6, api.BatonsChanged{Bad: []api.Bad{{Path: "/baton/ids/x", Reason: "no id"}}})
	plannertest.ExpectNotes(t, "bad elsewhere", plannertest.BadZnodes(m), work.Path, "/baton/ids/x", "/log_dir_event_notification/x")
}

// A live broker whose registration can no longer be parsed keeps its last known one.
func TestUnreadableBrokerIsKept(t *testing.T) {
	m := planner.New()
	one := cluster.Broker{ID: 1, Epoch: 5}
	m.Step(0, api.Claimed{ID: 2_000_001, Fence: epoch.Fence{Epoch: 1, Version: 1}, Brokers: []cluster.Broker{one}})
	p := m.Step(1, api.BrokersChanged{Bad: []api.Bad{{Path: "/brokers/ids/1", Reason: "no JSON"}}, BadIDs: []int32{1}})
	if m.View().Image.Broker(1) == nil || len(p.Channels) > 0 {
		t.Errorf("the broker was removed: %+v", p.Channels)
	}
}

// Topic settings are read again while they cannot be parsed.
func TestUnreadableConfigIsReadAgain(t *testing.T) {
	m := planner.New()
	m.Step(0, api.Claimed{ID: 2_000_001, Fence: epoch.Fence{Epoch: 1, Version: 1}, Topics: []api.TopicRead{{Name: "t"}}})
	plannertest.ExpectNotes(t, "notes", notes(m.Step(1, api.TopicConfigRead{Topic: "t", Bad: "no JSON"})), "/config/topics/t: no JSON")
	p := m.Step(40_000, api.Tick{})
	if len(p.Reads) != 1 || p.Reads[0].TopicConfig != "t" {
		t.Fatalf("reads %+v", p.Reads)
	}
	plannertest.ExpectNotes(t, "notes again", notes(m.Step(40_001, api.TopicConfigRead{Topic: "t", Bad: "no JSON"})))
	m.Step(40_002, api.TopicConfigRead{Topic: "t"})
	plannertest.ExpectNotes(t, "bad after the repair", plannertest.BadZnodes(m))
}
