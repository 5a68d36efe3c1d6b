package logs_test

import (
	"testing"

	"baton/controller/api"
	"baton/isr"
	"baton/testbed/planner/plannertest"
)

// A broker is asked for 10,000 logs at a time. The others have their turn next, even if the first ones are due again.
func TestLogsAreMeasuredInTurns(t *testing.T) {
	w := plannertest.LargeTopic(t, 10_001, isr.NoLeader)
	measures := func(ev api.Event) (out []api.Measure) {
		for _, p := range plannertest.AnswerAll(w, ev) {
			out = append(out, p.Measures...)
		}
		return out
	}
	first := measures(api.ChannelUp{Broker: 1, Epoch: 11, Conn: 1})
	if len(first) != 1 || len(first[0].Asks[0].Logs) != 10_000 {
		t.Fatalf("%d measurements", len(first))
	}
	next := measures(api.Measured{Token: first[0].Token})
	if len(next) != 1 || next[0].Asks[0].Logs[0].ID.Number != 10_000 {
		t.Errorf("%d measurements follow, and the last log is not the first of them", len(next))
	}
}
