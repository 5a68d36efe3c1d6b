package record

import (
	"testing"

	"go.uber.org/zap"

	"baton/controller/api"
	"baton/partition"
	"baton/partition/election"
	"baton/testbed/planner/plannertest"
	"baton/testbed/planner/scenario"
)

// The state has the high watermark of the previous Baton, which replica 2 reaches. So the planner finds no loss, and does not use the
// higher sample in this Baton's file. That one proves a loss only if the replica cannot have fetched the records since it was measured.
func TestStoredSampleProvesNoLossOfAFollowerThatAStrategyElects(t *testing.T) {
	id, stored := partition.ID{Topic: "t"}, &election.HighWatermark{End: 100, Epoch: 3}
	for follows, records := range map[bool]int64{false: 10, true: 0} {
		c := scenario.Claimed(t, "broker 2@12", "topic t id=1 : 1,2", "state t-0 leader=-1 epoch=4 isr=1 version=7")
		c.Settings.Recovery.Default, c.States[0].State.Committed = "longest", &election.HighWatermark{End: 90, Epoch: 3}
		w, ls := scenario.NewWorld(false), NewLosses(zap.NewNop(), func(int64) {})
		w.M.Step(0, c)
		log := api.MeasuredLog{Broker: 2, ID: id, Log: &election.Log{End: 90, Last: election.KnownEpoch(3)}, WasSent: follows,
			Committed: stored, Stored: true}
		for events := []api.Event{api.ChannelUp{Broker: 2, Epoch: 12, Conn: 1}, api.TopicConfigRead{Topic: "t"}}; len(events) > 0; {
			for _, p := range plannertest.AnswerAll(w, events[0]) {
				for _, q := range p.Measures {
					events = append(events, api.Measured{Token: q.Token, Logs: []api.MeasuredLog{log}})
				}
				for _, d := range p.Decisions {
					if unreached := ls.Elected(d, stored, false); unreached != stored {
						t.Errorf("the first sample is compared with %v", unreached)
					}
				}
			}
			events = events[1:]
		}
		expectLoss(t, ls, records)

		// The term ends before the first sample. Replica 1 has lost the same records, so its log shows nothing.
		ls.EndTerm()
		ls.Compared(id, 1, &api.Returned{Measured: true, Intact: true, SinceEpoch: 4})
		expectLoss(t, ls, records)
	}
}
