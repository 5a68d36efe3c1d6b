package crashes

import (
	"testing"
	"time"

	"baton/cluster/crashloop"
	"baton/cluster/observed"
	"baton/isr"
)

// Broker 2 has registered at zxid 10. Its registration ends at zxid 50, and the event for that says "30 or later".
func TestWitness(t *testing.T) {
	removed := func(from isr.Set, zxid int64, writes int32) observed.Change {
		return observed.Change{Written: &observed.Write{Before: observed.State{ISR: from, Zxid: 20},
			After: observed.State{ISR: isr.Set{1}, Zxid: zxid, LeaderEpoch: 1, Version: writes}}}
	}
	both := isr.Set{1, 2}
	end, listed := observed.Change{Unregistered: &observed.Registration{Broker: 2, Zxid: 30}}, observed.Change{Listed: 50}
	again := observed.Change{Registered: &observed.Registration{Broker: 2, Zxid: 55}}
	for name, c := range map[string]struct {
		changes []observed.Change
		crash   bool
	}{
		"removed after the end":             {[]observed.Change{end, listed, removed(both, 60, 1)}, true},
		"removed after the next start":      {[]observed.Change{end, listed, again, removed(both, 60, 1)}, true},
		"removed before the end":            {[]observed.Change{removed(both, 25, 1), end, listed}, false},
		"removed before, but read after it": {[]observed.Change{end, listed, removed(both, 40, 1)}, false},
		"added again during the shutdown":   {[]observed.Change{removed(both, 25, 1), end, listed, removed(both, 60, 1)}, false},
		"the same, read in another order":   {[]observed.Change{end, listed, removed(both, 60, 1), removed(both, 40, 1)}, false},
		"two writes were seen as one":       {[]observed.Change{end, listed, removed(both, 60, 2)}, false},
		"the only in-sync replica":          {[]observed.Change{end, listed, removed(isr.Set{2}, 60, 1)}, false},
	} {
		var w witness
		var log crashloop.Log
		now := time.Now()
		for _, x := range append([]observed.Change{{Began: true}, {Registered: &observed.Registration{Broker: 2, Zxid: 10}}}, c.changes...) {
			x.At = now
			log = log.With(now, w.observe(x)...)
		}
		if crash := len(log) == 1 && log[0].Epoch == 10 && log[0].Abrupt && !log[0].Controlled; crash != c.crash {
			t.Errorf("%s: %+v", name, log)
		}
	}
}
