package compare

import (
	"maps"
	"slices"
	"testing"
	"time"

	"baton/internal/departed"
)

func TestDepartedBrokersAreDropped(t *testing.T) {
	bs, now := newBrokers(), time.Now()
	for id := range int32(2 * departed.Max) {
		bs.registrations[id] = []*registration{{end: int64(id), until: now}}
	}
	bs.registrations[0][0].end = open
	bs.forget(now.Add(time.Second))
	if ids := slices.Sorted(maps.Keys(bs.registrations)); len(ids) != departed.Max+1 || ids[0] != 0 || ids[1] != departed.Max {
		t.Errorf("brokers %v are left", ids)
	}
}
