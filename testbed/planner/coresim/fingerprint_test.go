package coresim

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/isr"
	"baton/partition"
	"baton/testbed/kit/tier"
)

// samplePlan has one of everything that a fingerprint covers.
func samplePlan() api.Plan {
	id := partition.ID{Topic: "t", Number: 1}
	state := partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: 1, LeaderEpoch: 4, ISR: isr.Set{1, 2}, PartitionEpoch: 7}, ControllerEpoch: 3}
	return api.Plan{
		Writes: []api.Write{{Seq: 1, Class: api.Offline, Body: api.SetState{ID: id, State: state}}},
		Reads:  []api.Read{{States: []partition.ID{id}}},
		Requests: []api.Request{{Kind: api.LeaderAndISR, Broker: 1, Seq: 2, Topics: []api.TopicStates{{
			Name: "t", Partitions: []*api.PartitionState{{Number: 1, State: state, Assignment: &partition.Assignment{Replicas: []int32{1, 2}}}},
		}}}},
		Measures: []api.Measure{{Token: 3, Asks: []api.Ask{{Logs: []api.AskedLog{{ID: id, Epoch: 4}}}}, Within: 1000}},
		Replies: []api.Reply{{Token: 4, Body: api.ElectLeadersReply{Results: []api.ElectionResult{
			{ID: id, Err: kerr.ElectionNotNeeded, Message: "The leader is the preferred one already."},
		}}}},
		Notes: []api.Note{{Kind: api.NoteTopic, Text: "topic t has 2 partitions"}},
	}
}

func fingerprintOf(p api.Plan) uint64 {
	f := newFingerprint()
	f.plan(0, 1, p)
	return f.hash.Sum64()
}

func TestFingerprintShowsChangesOfBehaviour(t *testing.T) {
	want := fingerprintOf(samplePlan())
	for name, change := range map[string]func(*api.Plan){
		"no write": func(p *api.Plan) { p.Writes = nil },
		"another leader": func(p *api.Plan) {
			w := p.Writes[0].Body.(api.SetState)
			w.State.Leader = 2
			p.Writes[0].Body = w
		},
		"another kind of write": func(p *api.Plan) {
			w := p.Writes[0].Body.(api.SetState)
			p.Writes[0].Body = api.CreateState(w)
		},
		"another class":           func(p *api.Plan) { p.Writes[0].Class = api.ISR },
		"another read":            func(p *api.Plan) { p.Reads[0].States[0].Number = 2 },
		"another kind of request": func(p *api.Plan) { p.Requests[0].Kind = api.UpdateMetadata },
		"another broker":          func(p *api.Plan) { p.Requests[0].Broker = 2 },
		"another ISR":             func(p *api.Plan) { p.Requests[0].Topics[0].Partitions[0].State.ISR = isr.Set{1} },
		"a new replica":           func(p *api.Plan) { p.Requests[0].Topics[0].Partitions[0].IsNew = true },
		"another log":             func(p *api.Plan) { p.Measures[0].Asks[0].Logs[0].Epoch = 5 },
		"another reply code": func(p *api.Plan) {
			p.Replies[0].Body.(api.ElectLeadersReply).Results[0].Err = kerr.PreferredLeaderNotAvailable
		},
		"no reply code": func(p *api.Plan) { p.Replies[0].Body.(api.ElectLeadersReply).Results[0].Err = nil },
		"no reply":      func(p *api.Plan) { p.Replies = nil },
		"a resignation": func(p *api.Plan) { p.Resign = "an invariant" },
	} {
		p := samplePlan()
		if change(&p); fingerprintOf(p) == want {
			t.Errorf("%s: the fingerprint has not changed", name)
		}
	}
}

func TestFingerprintIgnoresTexts(t *testing.T) {
	p := samplePlan()
	p.Notes[0].Text = "2 partitions: topic t"
	p.Replies[0].Body.(api.ElectLeadersReply).Results[0].Message = "No election is needed."
	p.Requests[0].Topics[0].Partitions[0].Offline = []int32{2} // LeaderAndIsr has no such field
	if fingerprintOf(p) != fingerprintOf(samplePlan()) {
		t.Error("another text has changed the fingerprint")
	}
}

func TestFingerprintOfReports(t *testing.T) {
	claimed := func(brokers ...cluster.Broker) *planner.Machine {
		m := planner.New()
		m.Step(0, api.Claimed{ID: 9, Brokers: brokers})
		return m
	}
	of := func(m *planner.Machine, change func(*api.Plan)) uint64 {
		f, p := newFingerprint(), samplePlan()
		change(&p)
		f.report(m, api.Tick{}, p)
		return f.hash.Sum64()
	}
	want := of(claimed(), func(*api.Plan) {})
	for name, change := range map[string]func(*api.Plan){
		"another note":     func(p *api.Plan) { p.Notes[0].Text = "2 partitions: topic t" },
		"another message":  func(p *api.Plan) { p.Replies[0].Body.(api.ElectLeadersReply).Results[0].Message = "No." },
		"a decision":       func(p *api.Plan) { p.Decisions = []*api.Decision{{Unclean: "allowed"}} },
		"a write's result": func(p *api.Plan) { p.Learned = []api.DecisionResult{{What: api.Conflict}} },
	} {
		if of(claimed(), change) == want {
			t.Errorf("%s: the fingerprint has not changed", name)
		}
	}
	if of(claimed(cluster.Broker{ID: 1, Epoch: 5}), func(*api.Plan) {}) == want {
		t.Error("other statistics and another snapshot have not changed the fingerprint")
	}
}

func TestFingerprintIgnoresDeclarations(t *testing.T) {
	type moved struct {
		private int
		Number  int32
		Text    string
	}
	one, two := newFingerprint(), newFingerprint()
	one.value(reflect.ValueOf(api.DrainedBroker{ID: 3, Who: "ann"}), true)
	two.value(reflect.ValueOf(moved{private: 1, Number: 3, Text: "ann"}), true)
	if one.hash.Sum64() != two.hash.Sum64() {
		t.Error("another package, other names or a private field have changed the fingerprint")
	}
}

func TestFingerprintOfEachKindRepeats(t *testing.T) {
	tier.Need(t, tier.CI)
	t.Parallel()
	for seed := range uint64(2 * len(printed)) {
		if one, two := runPrinted(seed+1), runPrinted(seed+1); one.Fingerprints != two.Fingerprints {
			t.Errorf("seed %d: fingerprints %x and %x", one.Seed, one.Fingerprints, two.Fingerprints)
		}
	}
}

// TestFingerprintOfSeeds: the same seeds have the same fingerprint, and a planner that behaves differently has another one.
func TestFingerprintOfSeeds(t *testing.T) {
	one, err := Fingerprint(4)
	two, again := Fingerprint(4)
	if err != nil || again != nil || one != two {
		t.Fatalf("fingerprints %x and %x, errors %v and %v", one, two, err, again)
	}
	if fewer, err := Fingerprint(3); err != nil || fewer == one {
		t.Errorf("three seeds have the fingerprint of four, error %v", err)
	}
}
