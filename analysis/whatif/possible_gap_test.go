package whatif

import (
	"strings"
	"testing"

	"baton/partition"
)

func TestOnlyAPossibleGapCanBeAccepted(t *testing.T) {
	p := led(ids3(1, 2, 3), ids3(1, 2, 3))
	p.Gaps = []partition.Gap{{Broker: 2, To: 30, Possible: true}, {Broker: 3, To: 30, Possible: true}}
	topic := document(p).Topics[0].Name
	v, err := CanStop(document(p), 1)
	if err != nil || v.OK || !strings.Contains(v.Reasons[0].Text, "possibly") || v.Reasons[0].Accept != AcceptPossibleLoss+" "+topic {
		t.Errorf("%+v, %v", v, err)
	}
	if v, err := CanStopAccepting(document(p), 1, Accept{Offline: []string{topic}, SingleReplica: true}); err != nil || v.OK {
		t.Errorf("only unavailability is accepted: %+v, %v", v, err)
	}
	accept := Accept{PossibleLoss: []string{topic}}
	if v, err := CanStopAccepting(document(p), 1, accept); err != nil || !v.OK || len(v.Notes) != 1 {
		t.Errorf("accepted: %+v, %v", v, err)
	}
	p.Gaps[1].Possible = false
	if v, err := CanStopAccepting(document(p), 1, accept); err != nil || v.OK {
		t.Errorf("beside a proven gap: %+v, %v", v, err)
	}
}
