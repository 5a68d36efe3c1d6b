package crashes

import (
	"testing"

	"baton/cluster"
	"baton/epoch"
	"baton/node/internal/session"
	"baton/zkstore/znode"
)

// standby is the role of a Baton beside an active one.
type standby struct {
	session.Source
	underBaton bool
}

func (s standby) Standing() session.Standing {
	v := znode.RoleView{Controller: &znode.Registration{BrokerID: 1}}
	if s.underBaton {
		v.Controller, v.Members = &znode.Registration{BrokerID: 2000001, Baton: &znode.BatonInfo{}}, []znode.Member{{ID: 2000001}}
	}
	return session.Standing{Seen: true, View: v}
}

func TestStandbyCountsCrashesOnlyIfABatonRecordsShutdowns(t *testing.T) {
	for _, shares := range []bool{true, false} {
		tracker := &Tracker{Role: standby{underBaton: shares}, shared: true}
		for e := range epoch.Broker(3) {
			tracker.Listed([]cluster.Broker{{ID: 1, Epoch: e}})
		}
		if _, loops := tracker.Loops()[1]; loops != shares {
			t.Errorf("a Baton is active: %v, a crash loop: %v", shares, loops)
		}
	}
}
