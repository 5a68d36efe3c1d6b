package role

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"baton/admin/facts"
	"baton/internal/sleep"
	"baton/node/internal/batons"
	"baton/node/internal/record"
	"baton/node/internal/session"
	"baton/zkstore"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// Run runs one session after another until ctx ends. Then an active controller hands over. It returns an error if a broker has the id of
// this process.
func (c *Campaign) Run(ctx context.Context) error {
	defer close(c.Published.stopped)
	for ctx.Err() == nil {
		err := c.runSession(ctx)
		if err == nil || ctx.Err() != nil {
			continue
		}
		if wrong, ok := errors.AsType[*zkstore.BrokerIDError](err); ok && !c.enrolled {
			return wrong
		}
		if c.setReason(err.Error()) {
			c.Env.Log.Warn("cannot open a ZooKeeper session", zap.Error(err))
		}
		sleep.For(ctx, time.Second)
	}
	return nil
}

// runSession runs one ZooKeeper session to its end. After ctx has ended, the session stays open until the role is handed over or released.
func (c *Campaign) runSession(ctx context.Context) error {
	s, err := c.Connect(ctx)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := c.Memory.Admit(ctx, s, c.reportLostCluster); err != nil {
		return err
	}
	c.dropForeignApproval(s)
	if err := s.EnsurePaths(ctx); err != nil {
		return fmt.Errorf("preparing ZooKeeper: %w", err)
	}
	if err := c.enroll(ctx, s); err != nil {
		return err
	}
	c.Env.Log.Info("connected to ZooKeeper", zap.String("id", fmt.Sprintf("0x%x", s.ID())), zap.Duration("timeout", s.Timeout()))
	inner, cancel := context.WithCancel(context.WithoutCancel(ctx))
	c.Published.update(func(st *State) { st.Session = s })
	var running sync.WaitGroup
	for _, duty := range append([]Duty{c.watchRole}, c.Duties...) {
		running.Go(func() { duty(inner, s) })
	}
	err = c.campaign(ctx, inner, s)
	c.endTerm(ctx, s, errors.New("its ZooKeeper session has ended"), false)
	cancel()
	running.Wait()
	c.Published.update(func(st *State) {
		st.Session, st.Seen, st.View, st.viewErr, st.Reason = nil, false, znode.RoleView{}, nil, facts.ErrNoSession.Error()
	})
	return err
}

func (c *Campaign) reportLostCluster(why string) {
	if c.setReason(why) {
		c.Env.Log.Error("not writing to ZooKeeper; `baton status` has the next step", zap.String("reason", why))
	}
}

// watchRole keeps the role view up to date until the session or ctx ends. While the controller znodes cannot be read, for example because a
// permission is missing, the campaign does nothing: the last view may be outdated.
func (c *Campaign) watchRole(ctx context.Context, s session.Session) {
	for {
		err := s.WatchRole(ctx, c.setView)
		if ctx.Err() != nil || errors.Is(err, zkstore.ErrSession) {
			return
		}
		c.Published.update(func(st *State) { st.Seen, st.viewErr = false, err })
		c.Wake()
		sleep.For(ctx, time.Second)
	}
}

// setView publishes a new role view and wakes the campaign.
func (c *Campaign) setView(v znode.RoleView) {
	c.Batons.Saw(v.Members, time.Now())
	c.Published.update(func(st *State) {
		st.View, st.Seen, st.viewErr, st.Vacant = v, true, nil, cmp.Or(st.Vacant, time.Now())
		if st.epoch != 0 && st.epoch != v.Epoch {
			st.movedAt = time.Now()
		}
		if st.epoch = v.Epoch; v.Controller != nil {
			st.Vacant = time.Time{}
		}
	})
	c.Wake()
}

// reportUnwatched raises an alarm when the role view cannot be watched.
func (c *Campaign) reportUnwatched(err error) {
	if why := fmt.Sprintf("cannot read the controller znodes: %v", err); err != nil && c.setReason(why) {
		c.Alarms.Raise(record.Alarm{Text: why, Message: "cannot watch the controller znodes", Fields: []zap.Field{zap.Error(err)}})
	}
}

// keptSessions is how many of its own earlier sessions a process remembers.
const keptSessions = 100

// enroll registers this Baton with its id. While another process uses the id, it retries every second: this process cannot claim until the
// other one has ended. It returns an error if the session ends, or if a broker has the id.
func (c *Campaign) enroll(ctx context.Context, s session.Session) error {
	former := c.sessions
	c.sessions = slices.Concat(former[max(0, len(former)+1-keptSessions):], []int64{s.ID()})
	for {
		replaced, err := s.Enroll(ctx, zkstore.Enrollment{Member: c.Batons.Member(), Probe: c.Liveness.ProbeSameID,
			Former: func(id int64) bool { return slices.Contains(former, id) }})
		if err == nil {
			c.predecessor, c.enrolled = replaced, true
			return nil
		}
		inUse, ok := errors.AsType[*zkstore.IDInUseError](err)
		if !ok {
			return err
		}
		if c.setReason(inUse.Error()) {
			c.Alarms.Raise(record.Alarm{Text: inUse.Error(), Cause: record.Refused,
				Message: "this Baton cannot claim the controller role: another process uses its id", Fields: []zap.Field{zap.Error(inUse)}})
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-s.Done():
			return zkstore.ErrSession
		case <-time.After(time.Second):
		}
	}
}

// displaced returns a text about the process that has registered with the id of this Baton while this one did not respond, "" if there is
// none.
func (c *Campaign) displaced(s session.Session) string {
	st := c.Published.State()
	if m := session.Member(st.View, c.Env.ID()); !st.Active && st.Seen && m != nil && m.Owner != 0 && m.Owner != s.ID() {
		return "another process now uses the id of this Baton: " + batons.Label(*m) + " on " + m.Host
	}
	return ""
}
