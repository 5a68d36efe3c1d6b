package facts

import (
	"context"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/controller/planner"
	"baton/internal/phrase"
	"baton/zkstore/znode"
)

// Holder returns who has the role according to ZooKeeper. Only Kind and Holder are set, and neither if /controller is invalid.
func Holder(v znode.RoleView) snapshot.Controller {
	h, kind := v.Controller, snapshot.BrokerController
	switch {
	case h == nil:
		return snapshot.Controller{Kind: snapshot.NoController}
	case h.Baton != nil:
		kind = snapshot.BatonController
	case v.Bad["/controller"] != "":
		return snapshot.Controller{}
	case h.KRaftEpoch > 0:
		kind = snapshot.KRaftController
	}
	return snapshot.Controller{Kind: kind, Holder: new(h.BrokerID)}
}

// UnderKRaft reports whether ZooKeeper names a KRaft controller. Then it does not show which brokers run, nor whether that controller does.
func UnderKRaft(v znode.RoleView) bool { return Holder(v).Kind == snapshot.KRaftController }

// maybeInKRaftMode doubts the offline brokers while /migration is left. ZooKeeper looks the same after a rollback, and after /controller
// was deleted while brokers run in KRaft mode. A broker that was registered under this active Baton uses ZooKeeper.
func (s *Source) maybeInKRaftMode(d *snapshot.Document) []snapshot.Missing {
	if s.Role.Phase() != znode.RolledBack {
		return nil
	}
	var ids []int32
	for _, a := range d.OfflineBrokers() {
		if (a.Since.IsZero() || a.Watched) && d.BrokerState(a.ID).May(brokerstate.Return) {
			ids = append(ids, a.ID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return []snapshot.Missing{{What: "which brokers are online",
		Why:   "/migration exists, so " + phrase.Brokers(ids) + " may run in KRaft mode, which ZooKeeper does not show",
		First: "ask such a broker with --bootstrap-server, or end a rollback with `baton finish-rollback`"}}
}

// higherEpochs counts the partitions whose state Kafka's controller takes for that of its successor, and leaves alone. A Baton raises
// its epoch instead.
func (s *Source) higherEpochs(ctx context.Context, mem planner.Memory) (n int) {
	if Holder(s.Role).Kind != snapshot.BrokerController || s.Role.Bad["/controller_epoch"] != "" {
		return 0
	}
	for i := range mem.Topics {
		for j := range mem.Topics[i].Partitions {
			if p := &mem.Topics[i].Partitions[j]; p.Known && int32(p.State.ControllerEpoch) > s.Role.Epoch {
				n++
			}
		}
	}
	if s.ZooKeeper != nil && n > 0 {
		ctx, cancel := context.WithTimeout(ctx, Patience)
		defer cancel()
		if now, err := s.ZooKeeper.ReadRole(ctx); err == nil && now.Epoch != s.Role.Epoch { // there is a successor since the role was read
			return 0
		}
	}
	return n
}
