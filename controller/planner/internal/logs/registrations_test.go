package logs_test

import (
	"testing"

	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/testbed/planner/scenario"
)

type brokerEpochs = map[int32]epoch.Broker

// claimWith returns a claim that finds t-0 led by broker 1, in a state of controller epoch 4 that is newer than all registrations.
func claimWith(t *testing.T, record *api.Registrations) api.Claimed {
	c := scenario.Claimed(t, "broker 1@11 2@12 3@13", "topic t id=1 : 1,2,3")
	state := partition.State{ControllerEpoch: 4, LeaderAndISR: isr.LeaderAndISR{Leader: 1, LeaderEpoch: 4, ISR: isr.Set{1, 2, 3}}}
	c.States = []api.StateRead{{ID: partition.ID{Topic: "t"}, Exists: true, State: state, Zxid: 50}}
	c.Fence.Epoch, c.Registrations = 5, record
	return c
}

// writeOf returns the write of a plan that has the type T, nil if there is none.
func writeOf[T api.WriteBody](p api.Plan) *T {
	for _, w := range p.Writes {
		if body, ok := w.Body.(T); ok {
			return &body
		}
	}
	return nil
}

func applyWrites(m *planner.Machine, p api.Plan) api.Plan {
	var done api.Committed
	for _, w := range p.Writes {
		done.Results = append(done.Results, scenario.Applied(w))
	}
	return m.Step(0, done)
}

func TestAClaimFindsARestartThatAStateHides(t *testing.T) {
	for name, c := range map[string]struct {
		record    api.Registrations
		restarted bool
	}{
		"the registration is listed":         {api.Registrations{ControllerEpoch: 4, Brokers: brokerEpochs{1: 11, 2: 12, 3: 13}}, false},
		"an earlier registration is listed":  {api.Registrations{ControllerEpoch: 4, Brokers: brokerEpochs{1: 5, 2: 12, 3: 13}}, true},
		"the broker is not listed":           {api.Registrations{ControllerEpoch: 4, Brokers: brokerEpochs{2: 12, 3: 13}}, true},
		"a later controller wrote the state": {api.Registrations{ControllerEpoch: 3, Brokers: brokerEpochs{1: 5}}, false},
		"there is no record":                 {api.Registrations{}, false},
	} {
		t.Run(name, func(t *testing.T) {
			claim := claimWith(t, &c.record)
			for failovers := range 3 { // each Baton is replaced before it has written a state
				got := writeOf[api.SetState](planner.New().Step(0, claim))
				if (got != nil) != c.restarted || got != nil && !got.State.ISR.Equal(isr.Set{2, 3}) {
					t.Fatalf("after %d more failovers, the claim writes %v", failovers, got)
				}
				claim.Registrations = new(claim.Registrations.AfterClaim(&claim))
				claim.Fence.Epoch++
			}
		})
	}
}

func TestARegistrationIsListedWhenNoStateHidesIt(t *testing.T) {
	m, claim := planner.New(), claimWith(t, &api.Registrations{})
	m.Step(0, claim)
	election := m.Step(0, api.BrokersChanged{Brokers: claim.Brokers[1:]})
	if got := writeOf[api.SetState](election); got == nil || got.State.Leader != 2 {
		t.Fatalf("the election writes %v", got)
	}

	restart := m.Step(0, api.BrokersChanged{Brokers: scenario.Claimed(t, "broker 2@60 3@13").Brokers})
	correction := applyWrites(m, election)
	for _, p := range []api.Plan{restart, correction} {
		if got := writeOf[api.SaveRegistrations](p); got != nil {
			t.Fatalf("%v is written while the state of the election hides the restart of broker 2", got)
		}
	}

	save := applyWrites(m, correction)
	if got := writeOf[api.SaveRegistrations](save); got == nil || got.Brokers[2] != 60 || got.Brokers[3] != 13 {
		t.Fatalf("after broker 2 has left the ISR, the record is %v", got)
	}
	refused := m.Step(0, api.Committed{Results: []api.Result{{Seq: save.Writes[0].Seq, Outcome: api.Failed}}})
	if writeOf[api.SaveRegistrations](refused) != nil || writeOf[api.SaveRegistrations](m.Step(5000, api.Tick{})) == nil {
		t.Error("a failed write has to be repeated after a pause")
	}
}

func TestAnUnreadableRegistrationStaysListed(t *testing.T) {
	claim := claimWith(t, &api.Registrations{ControllerEpoch: 4, Brokers: brokerEpochs{1: 11, 2: 12, 3: 13}})
	claim.Brokers, claim.BadIDs = claim.Brokers[1:], []int32{1}
	if got := claim.Registrations.AfterClaim(&claim); got.Brokers[1] != 11 {
		t.Errorf("the record is %v", got)
	}
}

// While a registration is not listed, each failover removes that broker from the ISRs of all partitions.
func TestAStateThatCannotBeRewrittenDelaysARegistrationOnlyIfItIsNewer(t *testing.T) {
	for zxid, listed := range map[int64]bool{55: true, 65: false} {
		m, claim := planner.New(), claimWith(t, &api.Registrations{})
		m.Step(0, claim)
		shrink := m.Step(0, api.BrokersChanged{Brokers: claim.Brokers[:2]})
		applyWrites(m, shrink)
		stored := api.StateRead{ID: claim.States[0].ID, Exists: true, State: writeOf[api.SetState](shrink).State, Zxid: zxid}
		stored.State.PartitionEpoch++

		var got *api.SaveRegistrations
		events := []api.Event{api.BrokersChanged{Brokers: scenario.Claimed(t, "broker 1@11 2@60").Brokers}}
		for now := api.Millis(0); now < 120_000 && got == nil; now += 1000 {
			for events = append(events, api.Tick{}); len(events) > 0 && got == nil; events = events[1:] {
				p := m.Step(now, events[0])
				got = writeOf[api.SaveRegistrations](p)
				for _, w := range p.Writes {
					events = append(events, api.Committed{Results: []api.Result{{Seq: w.Seq, Outcome: api.Failed}}})
				}
				if len(p.Reads) > 0 && len(p.Reads[0].States) > 0 {
					events = append(events, api.Refreshed{States: []api.StateRead{stored}})
				}
			}
		}
		if (got != nil && got.Brokers[2] == 60) != listed {
			t.Errorf("with a state of zxid %d, the record is %v", zxid, got)
		}
	}
}
