package controller

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"baton/cluster"
	"baton/controller/api"
)

// phasesAt runs steps with an interval of one millisecond, and returns the timed operations.
func phasesAt(steps ...func() (api.Event, api.Plan)) (out []Phases) {
	began := time.Unix(1000, 0)
	p := newPhases(began, func(ph Phases) { out = append(out, ph) })
	for i, step := range steps {
		now := began.Add(time.Duration(i+1) * time.Millisecond)
		ev, plan := step()
		p.step(ev, now, now, &plan)
	}
	return out
}

func then(ev api.Event, plan api.Plan) func() (api.Event, api.Plan) {
	return func() (api.Event, api.Plan) { return ev, plan }
}

func sends(kind api.RequestKind, broker int32, seq uint64) api.Plan {
	return api.Plan{Requests: []api.Request{{Kind: kind, Broker: broker, Seq: seq}}}
}

func acknowledged(seqs ...uint64) api.Committed {
	var c api.Committed
	for _, s := range seqs {
		c.Results = append(c.Results, api.Result{Seq: s})
	}
	return c
}

func writes(seqs ...uint64) (out []api.Write) {
	for _, s := range seqs {
		out = append(out, api.Write{Seq: s})
	}
	return out
}

func TestPhasesOfALostBroker(t *testing.T) {
	lost := api.Plan{Channels: []api.ChannelChange{{Broker: cluster.Broker{ID: 9}, Close: true}}, Writes: writes(1, 2, 3), Again: true}
	got := phasesAt(
		then(api.Tick{}, sends(api.UpdateMetadata, 1, 90)), // in flight when the operation starts
		then(api.BrokersChanged{}, lost),                   // 2 ms
		then(api.Continue{}, api.Plan{Writes: writes(4, 5)}),
		then(api.Call{Body: api.AlterPartition{}}, api.Plan{Writes: writes(6)}),
		then(acknowledged(1, 2, 6), sends(api.LeaderAndISR, 2, 91)), // 5 ms
		then(api.BrokerReplied{Broker: 1, Seq: 90}, sends(api.LeaderAndISR, 1, 92)),
		then(api.BrokerReplied{Broker: 2, Seq: 91}, api.Plan{}), // 7 ms
		then(acknowledged(4, 3, 5), sends(api.UpdateMetadata, 2, 93)),
		then(api.BrokerReplied{Broker: 2, Seq: 93}, api.Plan{}),
		then(api.BrokerReplied{Broker: 1, Seq: 92}, sends(api.UpdateMetadata, 1, 94)),
		then(api.BrokerReplied{Broker: 1, Seq: 94}, api.Plan{}), // 11 ms
	)
	ms := time.Millisecond
	want := []Phases{{Trigger: TriggerBrokerLost, Decide: 1 * ms, Write: 6 * ms, FirstTold: 5 * ms, LastTold: 9 * ms, Writes: 5, Requests: 4}}
	if !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

func TestPhasesOfAClaim(t *testing.T) {
	opened := api.Plan{Channels: []api.ChannelChange{{Broker: cluster.Broker{ID: 1}}, {Broker: cluster.Broker{ID: 2}}}}
	got := phasesAt(
		then(api.Claimed{}, opened), // 1 ms
		then(api.ChannelUp{Broker: 1}, sends(api.UpdateMetadata, 1, 1)),
		then(api.BrokerReplied{Broker: 1, Seq: 1}, sends(api.LeaderAndISR, 1, 2)),
		then(api.BrokerReplied{Broker: 1, Seq: 2}, api.Plan{}), // 4 ms
		then(api.ChannelDown{Broker: 2}, api.Plan{}))           // 5 ms
	ms := time.Millisecond
	want := []Phases{{Trigger: TriggerClaim, Read: ms, Decide: ms, FirstTold: 4 * ms, LastTold: 5 * ms, Requests: 2}}
	if !slices.Equal(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

// A call without changes is not reported. An operation is reported even if a broker never replies.
func TestPhasesThatComeToNothing(t *testing.T) {
	began := time.Unix(1000, 0)
	var got []Phases
	p := newPhases(began, func(ph Phases) { got = append(got, ph) })
	elect := api.Call{Body: api.ElectLeaders{}}
	p.step(elect, began, began, &api.Plan{Again: true})
	p.step(api.Continue{}, began, began, &api.Plan{})
	if len(got) > 0 || len(p.works) > 0 {
		t.Errorf("%+v, %d under way", got, len(p.works))
	}
	p.step(elect, began, began, &api.Plan{Writes: writes(1)})
	later := began.Add(giveUpPhases)
	p.step(api.Tick{}, later, later, &api.Plan{})
	if len(got) != 1 || got[0].Writes != 1 || got[0].LastTold != 0 || len(p.works) > 0 {
		t.Errorf("%+v, %d under way", got, len(p.works))
	}
}

func TestTermTimesItsClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.start(t)
		r.Push(api.ChannelDown{Broker: 1})
		r.Push(api.ChannelDown{Broker: 2})
		synctest.Wait()
		stop(r)
		if got := r.observer.timed; len(got) != 1 || got[0].Trigger != TriggerClaim {
			t.Errorf("%+v", got)
		}
	})
}
