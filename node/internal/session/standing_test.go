package session

import (
	"testing"

	"baton/zkstore/znode"
)

// `baton status` warns of a broker as the controller only while an operator has given the role to Baton.
func TestReplacedByBroker(t *testing.T) {
	for name, change := range map[string]func(*Standing){
		"":                       func(*Standing) {},
		"there was no takeover":  func(s *Standing) { s.TakenOver = false },
		"there is no controller": func(s *Standing) { s.View.Controller = nil },
		"a Baton is active":      func(s *Standing) { s.View.Controller.Baton = &znode.BatonInfo{} },
		"it was handed back":     func(s *Standing) { s.View.Hold = &znode.Hold{} },
		"a migration is active":  func(s *Standing) { s.View.Migration = "x" },
	} {
		s := Standing{TakenOver: true, View: znode.RoleView{Controller: &znode.Registration{BrokerID: 1, Owner: 77}}}
		if change(&s); s.ReplacedByBroker() != (name == "") {
			t.Errorf("%q: %v", name, s.ReplacedByBroker())
		}
	}
}

func TestAKRaftControllerIsTheOnlyReason(t *testing.T) {
	why := WhyUnsafe(znode.RoleView{Controller: &znode.Registration{KRaftEpoch: 3}})
	if why != "/controller is held by a KRaft controller (kraftControllerEpoch 3)" {
		t.Error(why)
	}
}
