package node

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"baton/admin"
	"baton/internal/parallel"
	"baton/planner"
	"baton/zkstore"
)

var errNoSession = errors.New("not connected to ZooKeeper")

func (n *Node) currentSession() session {
	n.role.mu.Lock()
	defer n.role.mu.Unlock()
	return n.role.session
}

// ready returns the session and a role view that was just read, or why a command cannot run.
func (n *Node) ready(ctx context.Context) (session, zkstore.RoleView, error) {
	s := n.currentSession()
	if s == nil {
		return nil, zkstore.RoleView{}, admin.Unreachable("%s: %s", errNoSession, n.role.why())
	}
	// The command fails early if ZooKeeper does not respond.
	try, cancel := context.WithTimeout(ctx, zooKeeperWait)
	defer cancel()
	v, err := s.ReadRole(try)
	switch {
	case err != nil && ctx.Err() == nil && try.Err() != nil:
		return nil, v, admin.Unreachable("ZooKeeper is offline: it has not answered within %v, and nothing was changed", zooKeeperWait)
	case err != nil:
		return nil, v, admin.Unreachable("reading ZooKeeper: %v", err)
	}
	return s, v, nil
}

// zooKeeperWait is how long a command waits for its first reply from ZooKeeper.
const zooKeeperWait = 10 * time.Second

// Takeover deletes the hold and claims /controller, even from a broker.
func (n *Node) Takeover(ctx context.Context, req admin.Request, progress func(string)) (err error) {
	begun := time.Now()
	defer func() { n.recordCommand("takeover", req, begun, err) }()
	s, v, err := n.ready(ctx)
	if err != nil {
		return err
	}
	if t := n.current(); t != nil && v.Hold == nil && v.Controller != nil && v.Controller.BrokerID == n.id() {
		progress("this Baton holds the role already")
		return n.finishTakeover(ctx, s, t, req, progress)
	}
	// A broker's settings may forbid the takeover. Then the working controller is not interrupted.
	if err := n.awaitState(ctx, func() bool { return !n.role.facts.unasked() }); err != nil {
		return fmt.Errorf("waiting for the brokers' settings: %w", err)
	}
	n.role.mu.Lock()
	why := n.role.unsafe(v)
	n.role.mu.Unlock()
	if why != "" {
		return admin.Refused("not taking over: %s", why)
	}
	id := n.id()
	if otherBatonIsActive(v, id) {
		return admin.Refused("%s holds the role; use `controller handover`", holder(v))
	}
	if v.Controller != nil && v.Controller.Baton == nil {
		if err := n.awaitTests(ctx); err != nil {
			return fmt.Errorf("waiting for the first connections to the brokers: %w", err)
		}
		if err := n.whyUnable(ctx, s); err != nil {
			return admin.Refused("not taking over from %s: this Baton could not be the controller: %v", holder(v), err)
		}
	}
	n.log.Info("takeover requested", zap.String("who", req.Who), zap.String("why", req.Why))
	progress("before the takeover: " + holder(v))
	n.role.setForce(true)
	defer n.role.setForce(false)
	n.nudge()
	// Wait for the term, not for the znode: an earlier session may have created the znode, and the watch often reports a claim before
	// the claim itself returns.
	var t *term
	first := ""
	err = n.awaitState(ctx, func() bool {
		n.nudge()
		if otherBatonIsActive(n.role.view, id) {
			first = holder(n.role.view)
		}
		t = n.role.term
		return t != nil || first != ""
	})
	switch {
	case err != nil:
		return fmt.Errorf("/controller was not claimed: %w (%s)", err, n.role.why())
	case t == nil:
		return admin.Refused("%s claimed /controller first; use `controller handover`", first)
	}
	progress("claimed /controller")
	if v.Hold != nil {
		progress("hold of " + v.Hold.Who + " cleared")
	}
	return n.finishTakeover(ctx, s, t, req, progress)
}

// finishTakeover records a takeover, waits until its term has loaded the cluster, and reports the cluster's size.
func (n *Node) finishTakeover(ctx context.Context, s session, t *term, req admin.Request, progress func(string)) error {
	if err := n.recordTakeover(ctx, s, req); err != nil {
		return err
	}
	select {
	case <-t.Ready():
	case <-t.Done():
		return errors.New("the controller role was lost again: " + n.role.why())
	case <-ctx.Done():
		return ctx.Err()
	}
	var text string
	err := t.View(ctx, func(v planner.View) {
		text = fmt.Sprintf("leading at epoch %d: %d brokers, %d topics, %d partitions", v.Fence.Epoch, v.Image.BrokerCount(), v.Image.TopicCount(), v.Image.PartitionCount())
	})
	if err == nil {
		progress(text) // outside of the view: the event loop must not wait for an operator's terminal
	}
	return err
}

// Handback returns the controller role to Kafka's own controller. No Baton claims it again before the next takeover. The order is: write
// the hold, complete the writes in flight, delete /controller under the fence, wait until a broker has claimed it and sent UpdateMetadata.
func (n *Node) Handback(ctx context.Context, req admin.Request, progress func(string)) (_ admin.Handback, err error) {
	start := time.Now()
	defer func() { n.recordCommand("handback", req, start, err) }()
	s, v, err := n.ready(ctx)
	if err != nil {
		return admin.Handback{}, err
	}
	id := n.id()
	if otherBatonIsActive(v, id) {
		return admin.Handback{}, admin.Refused("%s holds the role: run the command on that Baton", holder(v))
	}
	n.log.Info("handback requested", zap.String("who", req.Who), zap.String("why", req.Why))
	n.role.setBusy(true)
	defer n.role.setBusy(false)
	if err := n.awaitIdle(ctx); err != nil {
		return admin.Handback{}, err
	}
	if err := s.PutHold(ctx, zkstore.Hold{Who: req.Who, When: time.Now(), Why: req.Why}); err != nil {
		return admin.Handback{}, fmt.Errorf("writing the hold: %w", err)
	}
	progress("hold written: no Baton claims until `controller takeover`")
	epoch, released := v.Epoch, false
	if t := n.endTerm(errors.New("handed back"), true); t != nil {
		progress("writes in flight finished, channels closed")
		epoch, released = int32(t.Fence().Epoch), true
		if err := s.Release(ctx, t.Fence()); err != nil && !isLost(err) {
			return admin.Handback{}, fmt.Errorf("deleting /controller: %w; the hold stays, and deleting is tried again", err)
		}
		progress("/controller released")
	}
	out := admin.Handback{Broker: -1}
	err = n.await(ctx, func(v zkstore.RoleView) bool {
		// The view may have the broker's /controller with the previous epoch.
		if v.Controller == nil || v.Controller.Baton != nil || released && v.Epoch <= epoch {
			return false
		}
		out.Broker, out.Epoch = v.Controller.BrokerID, v.Epoch
		return true
	})
	if err != nil {
		return out, admin.Partly("the role is released but no broker has claimed it yet: %v", err)
	}
	if c := v.Controller; c != nil && c.BrokerID == out.Broker && v.Epoch == out.Epoch {
		progress(fmt.Sprintf("broker %d keeps the role, at epoch %d", out.Broker, out.Epoch))
	} else {
		progress(fmt.Sprintf("broker %d claimed at epoch %d (ours was %d)", out.Broker, out.Epoch, epoch))
	}
	if err := n.awaitAnnounced(ctx, out.Broker); err != nil {
		return out, admin.Partly("broker %d claimed, but the brokers do not know it as controller yet: %v", out.Broker, err)
	}
	out.Took = time.Since(start)
	progress(fmt.Sprintf("broker %d has informed the brokers", out.Broker))
	return out, nil
}

// awaitIdle waits for a step that the campaign started before busy was set. Otherwise a claim in progress could succeed after the
// release.
func (n *Node) awaitIdle(ctx context.Context) error {
	select {
	case n.acting <- struct{}{}:
		<-n.acting
		return nil
	case <-ctx.Done():
		return fmt.Errorf("waiting for the campaign: %w", ctx.Err())
	}
}

// awaitAnnounced waits until every reachable broker returns the controller in its metadata. Brokers know it only from that controller's
// UpdateMetadata.
func (n *Node) awaitAnnounced(ctx context.Context, id int32) error {
	ticker := time.NewTicker(50 * time.Millisecond) // brokers cannot notify us
	defer ticker.Stop()
	for {
		replied, matching := n.askController(ctx, id)
		if replied > 0 && replied == matching {
			return nil
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return fmt.Errorf("%d of %d responding brokers return it as controller: %w", matching, replied, ctx.Err())
		}
	}
}

// askController sends a Metadata request to every online broker. It counts the brokers that replied, and those that returned id as the
// controller.
func (n *Node) askController(ctx context.Context, id int32) (replied, matching int32) {
	var replies, matches atomic.Int32
	brokers := n.dir.Endpoints(n.config().ControllerListener())
	parallel.For(len(brokers), len(brokers), func(i int) {
		if got, err := n.prober(3*time.Second).Controller(ctx, brokers[i].Addr); err == nil {
			if replies.Add(1); got == id {
				matches.Add(1)
			}
		}
	})
	return replies.Load(), matches.Load()
}

// Handover moves the controller role to another Baton. If this one is not active, it requests the handover from the active one.
func (n *Node) Handover(ctx context.Context, to int32, req admin.Request, progress func(string)) (err error) {
	begun := time.Now()
	defer func() { n.recordCommand(fmt.Sprintf("handover to %d", to), req, begun, err) }()
	s, v, err := n.ready(ctx)
	if err != nil {
		return err
	}
	if v.Controller == nil || v.Controller.Baton == nil {
		return admin.Refused("%s; a handover goes from Baton to Baton, use `controller takeover`", holder(v))
	}
	id := n.id()
	holds := v.Controller.BrokerID
	if to == admin.AnyMember {
		to = anyOther(v, holds, id)
	}
	switch {
	case to == holds:
		return admin.Refused("%d holds the role already", to)
	case to < 0 || !isMember(v, to):
		return admin.Refused("no other live Baton to hand over to (asked for %d)", to)
	case n.onlyWatches(ctx, s, to, v):
		return admin.Refused("Baton %d only watches (controller.mode=observe): run `controller takeover` on Baton %d, which keeps the role, and then hand over", to, holds)
	}
	if why := unfit(v, to); why != "" {
		return admin.Refused("Baton %d could not work with the brokers: %s", to, why)
	}
	n.log.Info("handover requested", zap.Int32("to", to), zap.String("who", req.Who), zap.String("why", req.Why))
	progress(fmt.Sprintf("handing over from %d to %d", holds, to))
	if holds == id {
		if err := n.handOver(ctx, s, zkstore.Handover{To: to}); err != nil {
			return err
		}
	} else if err := n.askHandover(ctx, s, holds, to); err != nil {
		return err
	}
	progress(fmt.Sprintf("%d holds the role", to))
	return nil
}

func (n *Node) askHandover(ctx context.Context, s session, from, to int32) error {
	if err := s.PutHandover(ctx, zkstore.Handover{From: from, To: to, When: time.Now()}); err != nil {
		return fmt.Errorf("requesting the handover: %w", err)
	}
	err := n.await(ctx, func(v zkstore.RoleView) bool { return v.Controller != nil && v.Controller.BrokerID == to })
	if err != nil {
		return errors.Join(fmt.Errorf("%d did not take over: %w", to, err), clearHandover(ctx, s))
	}
	return nil
}

// anyOther returns this process if it is a standby, else the first other Baton.
func anyOther(v zkstore.RoleView, holds, self int32) int32 {
	if holds != self {
		return self
	}
	for _, m := range v.Members {
		if m.ID != holds {
			return m.ID
		}
	}
	return -1
}

// Reload reads the configuration again and applies the settings that need no restart.
func (n *Node) Reload(_ context.Context, req admin.Request) (applied, needsRestart []string, err error) {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	begun := time.Now()
	defer func() {
		n.recordCommand(fmt.Sprintf("config reload: applied %s; need a restart: %s", some(applied), some(needsRestart)), req, begun, err)
	}()
	next, err := n.load()
	if err != nil {
		return nil, nil, err
	}
	now := n.config()
	a, r := now.Reloadable(next)
	merged := now.Reload(next)
	n.cfg.Store(merged)
	n.authorize()
	n.secure.Update(securitySettings(next))
	if merged.LogLevel != now.LogLevel { // otherwise a level that was set at run time stays
		if err := n.level.UnmarshalText([]byte(merged.LogLevel)); err != nil {
			return nil, nil, err
		}
	}
	if t, _ := n.role.seen(); t != nil { // even if its lease has expired: ZooKeeper may confirm the session again
		t.Push(planner.SettingsChanged{Settings: n.termSettings(t)})
	}
	for _, c := range a {
		applied = append(applied, c.String())
		n.log.Info("configuration changed", zap.Stringer("key", c))
	}
	for _, c := range r {
		needsRestart = append(needsRestart, c.String())
		n.log.Warn("configuration change needs a restart", zap.Stringer("key", c))
	}
	n.nudge()
	return applied, needsRestart, nil
}
