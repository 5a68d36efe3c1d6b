package crashes

import (
	"testing"

	"baton/cluster"
	"baton/epoch"
	"baton/node/internal/session"
	"baton/zkstore"
)

// standby is the role of a Baton beside an active one.
type standby struct {
	session.Source
	active zkstore.Member
}

func (s standby) Standing() session.Standing {
	holder := &zkstore.Registration{BrokerID: s.active.ID, Baton: &s.active.BatonInfo}
	return session.Standing{Seen: true, View: zkstore.RoleView{Controller: holder, Members: []zkstore.Member{s.active}}}
}

func TestStandbyCountsCrashesOnlyIfTheActiveBatonRecordsShutdowns(t *testing.T) {
	for _, shares := range []bool{true, false} {
		tracker := &Tracker{Role: standby{active: zkstore.Member{ID: 2000001, SharesCrashes: shares}}, shared: true}
		for e := range epoch.Broker(3) {
			tracker.Listed([]cluster.Broker{{ID: 1, Epoch: e}})
		}
		if _, loops := tracker.Loops()[1]; loops != shares {
			t.Errorf("the active Baton records shutdowns: %v, a crash loop: %v", shares, loops)
		}
	}
}
