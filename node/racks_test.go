package node_test

import (
	"fmt"
	"testing"
	"time"

	"baton/testbed/simbroker"
)

func TestOfflineBrokerKeepsItsRackOverARestart(t *testing.T) {
	onSite(t, func(o *simbroker.Options) { o.Rack = fmt.Sprint("rack-", o.ID) }, func(t *testing.T, s *site) {
		knowsRack := func(b *siteBaton) func() bool {
			return func() bool {
				d, err := b.Snapshot(t.Context(), nil)
				return err == nil && len(d.Away) == 1 && d.Away[0].Rack == "rack-1"
			}
		}
		a := s.join()
		s.create(a, "t", []int32{1, 2})
		s.crash(1)
		s.within(time.Minute, "the Baton remembers the rack", knowsRack(a))
		a.Terminate()
		s.within(time.Minute, "the next Baton reads the rack", knowsRack(s.join()))
	})
}
