package session

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"baton/zkstore/znode"
)

// PathController is the key of /controller in znode.RoleView.Bad.
const PathController = "/controller"

// WhyUnsafe returns why no Baton may claim in this cluster, "" if they may.
func WhyUnsafe(v znode.RoleView) string {
	var why []string
	for _, path := range slices.Sorted(maps.Keys(v.Bad)) {
		why = append(why, fmt.Sprintf("%s is invalid: %s", path, v.Bad[path]))
	}
	if v.Controller != nil && v.Controller.KRaftEpoch > 0 {
		why = append(why, fmt.Sprintf("/controller is held by a KRaft controller (kraftControllerEpoch %d)", v.Controller.KRaftEpoch))
	}
	if c := v.Controller; c != nil && c.KRaftEpoch <= 0 && c.Owner == 0 {
		why = append(why, "/controller is not ephemeral: it was not created by a controller that uses ZooKeeper")
	}
	if v.Migration != "" {
		why = append(why, "a migration to KRaft is active: "+v.Migration)
	}
	if v.Protection != "" {
		why = append(why, v.Protection+"; "+v.ProtectionRemedy())
	}
	return strings.Join(why, "; ")
}

// Member returns the running Baton with an id, nil if there is none.
func Member(v znode.RoleView, id int32) *znode.Member {
	if i := slices.IndexFunc(v.Members, func(m znode.Member) bool { return m.ID == id }); i >= 0 {
		return &v.Members[i]
	}
	return nil
}

// IsMember reports whether a Baton with an id is running.
func IsMember(v znode.RoleView, id int32) bool { return Member(v, id) != nil }

// Holder describes the owner of /controller for operators.
func Holder(v znode.RoleView) string {
	switch c := v.Controller; {
	case c == nil:
		return "no active controller"
	case v.Bad[PathController] != "":
		return "/controller is invalid"
	case c.Baton != nil:
		return fmt.Sprintf("Baton %d (%s)", c.BrokerID, c.Baton.Name)
	case c.KRaftEpoch > 0:
		return fmt.Sprintf("KRaft controller %d", c.BrokerID)
	default:
		return fmt.Sprintf("broker %d", c.BrokerID)
	}
}

// BatonIsActive reports whether a Baton owns /controller.
func BatonIsActive(v znode.RoleView) bool { return v.Controller != nil && v.Controller.Baton != nil }

// OtherBatonIsActive reports whether a Baton with another id owns /controller.
func OtherBatonIsActive(v znode.RoleView, id int32) bool {
	return BatonIsActive(v) && v.Controller.BrokerID != id
}

// WhyUnfit returns why a Baton must not get the role, "" if it may or has not said so.
func WhyUnfit(v znode.RoleView, id int32) string {
	if m := Member(v, id); m != nil && m.Reach != nil {
		return m.Reach.Unfit
	}
	return ""
}
