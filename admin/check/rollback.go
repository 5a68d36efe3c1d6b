package check

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/admin"
	"baton/internal/ordered"
	"baton/zkstore"
)

// RollbackPlan is what `finish-rollback` changes in ZooKeeper.
type RollbackPlan struct {
	zkstore.Rollback
	// Done: a rolled-back migration has left nothing behind.
	Done bool
}

// PlanRollback reads what a migration to KRaft that was rolled back has left in ZooKeeper. It returns an error if the KRaft controllers still run, or
// if a broker that has replicas is neither registered nor among offline: it may be in KRaft mode.
func PlanRollback(ctx context.Context, r Reader, offline []int32, wait time.Duration) (p RollbackPlan, err error) {
	fail := func(err error) (RollbackPlan, error) { return p, admin.Unreachable("cannot read ZooKeeper: %w", err) }
	role, err := r.ReadRole(ctx)
	if err != nil {
		return fail(err)
	}
	for _, path := range []string{"/controller_epoch", "/migration"} {
		if why := role.Bad[path]; why != "" {
			return p, admin.Refused("%s has invalid content: %s; correct it first", path, why)
		}
	}
	topics, states, err := r.Topics(ctx)
	if err != nil {
		return fail(err)
	}
	brokers, bad, err := r.Brokers(ctx)
	if err != nil {
		return fail(err)
	}
	s := summarize(topics, states, nil)
	p.Rollback = zkstore.Rollback{Controller: role.Controller, Epoch: role.Epoch, EpochVersion: role.EpochVersion, Migration: role.KRaft, Highest: s.HighestEpoch}
	kraft := role.Controller != nil && role.Controller.KRaftEpoch > 0
	if role.KRaft == nil && !kraft && p.NewEpoch() <= role.Epoch {
		p.Done = true
		return p, nil
	}
	if role.EpochVersion < 0 {
		return p, admin.Refused("/controller_epoch does not exist: no controller has ever been elected here")
	}
	if len(bad) > 0 {
		return p, admin.Refused("%s has invalid content: %s; restart this broker first", bad[0].Path, bad[0].Reason)
	}
	var l LeaveFacts
	l.findObstacles(topics, states, registered(brokers, nil))
	var missing []string
	for _, id := range ordered.Keys(l.Absent) {
		if !slices.Contains(offline, id) {
			missing = append(missing, fmt.Sprint(id))
		}
	}
	if len(missing) > 0 {
		return p, admin.Refused("brokers %s have replicas, but are not registered in ZooKeeper: restart them in ZooKeeper mode first. If they are offline, and not in KRaft mode, add --offline %s",
			joinFirst(missing), strings.Join(missing, ","))
	}
	if role.KRaft != nil {
		still, err := isStill(ctx, r, role, wait)
		if err != nil {
			return fail(err)
		}
		if !still {
			return p, admin.Refused("a KRaft controller is running: it has just written /migration. Stop all KRaft controllers first, otherwise they take the controller role again")
		}
	}
	return p, nil
}

// String describes the changes for the operator's confirmation.
func (p RollbackPlan) String() string {
	lines := []string{"Plan: end the rollback of a migration to KRaft, in one transaction:"}
	if to := p.NewEpoch(); to > p.Epoch {
		lines = append(lines, fmt.Sprintf("raise /controller_epoch from %d to %d, the highest epoch that KRaft controllers have written", p.Epoch, to))
	}
	if h := p.Controller; h != nil && p.Replaces() {
		kind := "broker"
		if h.KRaftEpoch > 0 {
			kind = "KRaft controller"
		} else if h.Baton != nil {
			kind = "Baton"
		}
		lines = append(lines, fmt.Sprintf("delete /controller, which names %s %d: the brokers elect a controller", kind, h.BrokerID))
	}
	if m := p.Migration; m != nil && m.Empty {
		lines = append(lines, "delete /migration, which is empty")
	} else if m != nil {
		lines = append(lines, fmt.Sprintf("delete /migration (KRaft controller %d, epoch %d, metadata epoch %d, offset %d)", m.ControllerID, m.ControllerEpoch, m.MetadataEpoch, m.Offset))
	}
	return strings.Join(lines, "\n      ") + "\n      All KRaft controllers must be stopped, and stay stopped."
}
