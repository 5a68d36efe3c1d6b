package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"

	"baton/zkstore"
)

// stop resigns cleanly. It hands over to another Baton if there is one, so that no broker claims /controller. Otherwise it deletes the
// znode.
func (n *Node) stop(ctx context.Context, s session) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	n.role.mu.Lock()
	holding, v, fit := n.role.term != nil, n.role.view, n.role.links.unfit(time.Now()) == ""
	n.role.mu.Unlock()
	if !holding {
		return
	}
	for _, m := range v.Members {
		if m.ID == n.id() || fit && unfit(v, m.ID) != "" || n.onlyWatches(ctx, s, m.ID, v) {
			continue
		}
		try, done := context.WithTimeout(ctx, 3*time.Second)
		err := n.handOver(try, s, zkstore.Handover{To: m.ID})
		done()
		if err == nil {
			n.log.Info("handed over the controller role", zap.Int32("to", m.ID))
			return
		}
		n.log.Warn("cannot hand over the controller role", zap.Int32("to", m.ID), zap.Error(err))
	}
	n.role.setBusy(true)
	defer n.role.setBusy(false)
	if t := n.endTerm(errors.New("stopping"), true); t != nil {
		if err := s.Release(ctx, t.Fence()); err != nil {
			n.log.Warn("cannot delete /controller", zap.Error(err))
		}
	}
}

// handOver writes the consent and waits until the other Baton has claimed /controller. This Baton stays the active controller until then.
func (n *Node) handOver(ctx context.Context, s session, h zkstore.Handover) error {
	t, _ := n.role.seen()
	if t == nil {
		return errors.New("not the active controller")
	}
	to := h.To
	h.From, h.When, h.Consent = n.id(), time.Now(), int32(t.Fence().Epoch)
	if err := s.OfferHandover(ctx, t.Fence(), h); err != nil {
		return err
	}
	err := n.await(ctx, func(v zkstore.RoleView) bool {
		return v.Controller != nil && v.Controller.BrokerID == to && v.Controller.Baton != nil
	})
	if err != nil {
		return errors.Join(fmt.Errorf("%d did not take over: %w", to, err), clearHandover(ctx, s))
	}
	n.endTerm(fmt.Errorf("handed over to %d", to), false)
	return nil
}

// clearHandover withdraws a handover, even after ctx has ended. It waits two seconds at most, so that a stop does not hang while ZooKeeper
// is offline.
func clearHandover(ctx context.Context, s session) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
	defer cancel()
	return s.ClearHandover(ctx)
}

// errStopping ends commands that wait while the process stops.
var errStopping = errors.New("this process is stopping")

// await blocks until the role view satisfies f.
func (n *Node) await(ctx context.Context, f func(zkstore.RoleView) bool) error {
	return n.awaitState(ctx, func() bool { return n.role.viewSeen && f(n.role.view) })
}

// awaitState blocks until f returns true. It calls f with the role's mutex held, after every new view and term.
func (n *Node) awaitState(ctx context.Context, f func() bool) error {
	for {
		n.role.mu.Lock()
		ok, changed := f(), n.role.changed
		n.role.mu.Unlock()
		if ok {
			return nil
		}
		select {
		case <-changed:
		case <-n.stopped:
			return errStopping
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
