package node

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"baton/admin"
	"baton/zkstore"
)

// approvalEvery is how often a Baton in mode observe reads /baton/takeover. It also reads it before every possible claim.
const approvalEvery = 5 * time.Second

// approval is the state of /baton/takeover as this process read it.
type approval struct {
	given bool // stays true
	read  time.Time
}

// takenOver reports whether an operator has run `takeover` in this cluster.
func (n *Node) takenOver(ctx context.Context, s session) (bool, error) {
	n.role.mu.Lock()
	given := n.role.approved.given
	n.role.mu.Unlock()
	if given {
		return true, nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout())
	defer cancel()
	given, err := s.TakenOver(ctx)
	if err != nil {
		return false, err
	}
	n.role.mu.Lock()
	defer n.role.mu.Unlock()
	n.role.approved = approval{given: n.role.approved.given || given, read: time.Now()}
	return n.role.approved.given, nil
}

// learnApproval reads /baton/takeover in mode observe. It returns false after an error: then this Baton must not claim. In the other modes it only
// matters while a broker is the controller, or another Baton has that mode.
func (n *Node) learnApproval(ctx context.Context, s session) bool {
	observes := Mode(n.config().Mode) == Observe
	n.role.mu.Lock()
	v := n.role.view
	due := observes && (v.Controller == nil || v.Handover != nil) || time.Since(n.role.approved.read) >= approvalEvery
	due = due && !n.role.approved.given && (observes || v.Controller != nil && v.Controller.Baton == nil ||
		slices.ContainsFunc(v.Members, func(m zkstore.Member) bool { return Mode(m.Mode) == Observe }))
	n.role.mu.Unlock()
	if !due {
		return true
	}
	_, err := n.takenOver(ctx, s)
	if err != nil && ctx.Err() == nil {
		n.log.Warn("cannot read /baton/takeover", zap.Error(err))
	}
	return err == nil || !observes
}

// replacedByBroker reports whether a broker is the active controller, although an operator has run `takeover` and has not handed back since. This is so
// until a Baton has taken the role back.
func replacedByBroker(v zkstore.RoleView, takenOver bool) bool {
	return takenOver && v.Controller != nil && v.Controller.Baton == nil && v.Hold == nil && unsafe(v) == ""
}

// recordTakeover writes /baton/takeover. From then on, Batons in mode observe may claim.
func (n *Node) recordTakeover(ctx context.Context, s session, req admin.Request) error {
	if err := s.RecordTakeover(ctx, zkstore.Takeover{Who: req.Who, When: time.Now(), Why: req.Why}); err != nil {
		return admin.Partly("this Baton holds the role, but /baton/takeover could not be written, so Batons with controller.mode=observe still only watch: %v; run takeover again", err)
	}
	if err := s.PutReturns(ctx, zkstore.Returns{}); err != nil {
		n.log.Warn("cannot reset the pause before the role is taken back from a broker", zap.Error(err))
	}
	n.role.mu.Lock()
	defer n.role.mu.Unlock()
	n.role.approved.given = true
	return nil
}

// onlyWatches reports whether a Baton would not accept a handover, because it is in mode observe.
func (n *Node) onlyWatches(ctx context.Context, s session, id int32, v zkstore.RoleView) bool {
	if m := memberOf(v, id); m == nil || Mode(m.Mode) != Observe {
		return false
	}
	given, err := n.takenOver(ctx, s)
	return err == nil && !given
}
