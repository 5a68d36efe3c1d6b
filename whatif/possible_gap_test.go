package whatif

import (
	"testing"

	"baton/partition"
)

func TestAPossibleGapOnlyCausesANote(t *testing.T) {
	p := led(ids3(1, 2, 3), ids3(1, 2, 3))
	p.Gaps = []partition.Gap{{Broker: 2, To: 30, Possible: true}, {Broker: 3, To: 30, Possible: true}}
	if v, err := CanStop(document(p), 1); err != nil || !v.OK || len(v.Notes) != 1 {
		t.Errorf("%+v, %v", v, err)
	}
	p.Gaps[1].Possible = false
	if v, err := CanStop(document(p), 1); err != nil || v.OK {
		t.Errorf("beside a proven gap: %+v, %v", v, err)
	}
}
