package view

import (
	"context"
	"sync"
	"time"

	"baton/admin/facts"
	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/node/internal/liveness"
	"baton/node/internal/role"
	"baton/node/internal/session"
)

// UnconfirmedSession is the doubt about a copy that was made while the lease had expired.
const UnconfirmedSession = "ZooKeeper has not confirmed the session recently: another controller may be active"

// source returns what this Baton can collect facts from in a role.
func (vw *View) source(st role.State) *facts.Source {
	settings := vw.Brokers.Settings()
	s := &facts.Source{ZooKeeper: st.Session, Role: st.View, ID: vw.Env.ID(), Name: vw.Env.Config().InstanceName,
		Config: settings.Config, Settings: settings.ForPlanner(vw.Brokers.Protocols()),
		Started: vw.started, ReadWait: facts.Wait, Seen: map[int32]facts.SeenBroker{},
		HighestMinISR: vw.recentMinISR, SessionLength: vw.sessionLength, AddLoad: vw.Load.Fill, OnInvalid: vw.publishBad,
		LastJob: &vw.lastJob, Brokers: vw.askBrokers, Logged: vw.Load.Logged}
	s.Follow(settings.Answers, facts.Holder(st.View))
	if s.Sampled = vw.Leaders.Findings(); !vw.mayAskLeaders() {
		s.Unasked = facts.SamplesOff
	}
	if st.Term != nil {
		s.Term = st.Term
	} else if st.Session != nil {
		s.Cached = st.Session.Image().Warm
	}
	if st.Session == nil || !st.Session.LeaseValid() {
		s.Doubt = UnconfirmedSession
	}
	s.StrictMinISR, s.Lenient = vw.Brokers.StrictMinISR()
	for id, h := range vw.Brokers.Hosts() {
		s.Seen[id] = facts.SeenBroker{Rack: h.Rack, Offline: h.Offline}
	}
	return s
}

// recentMinISR does not wait long for ZooKeeper, because a status has to answer without it.
func (vw *View) recentMinISR(ctx context.Context) int32 {
	ctx, cancel := context.WithTimeout(ctx, facts.Patience/2)
	defer cancel()
	if n, err := vw.highestMinISR.Get(ctx); err == nil {
		return n
	}
	return vw.highestMinISR.Last()
}

func (vw *View) sessionLength(broker int32) time.Duration {
	if timeout := vw.Brokers.SessionTimeout(broker); timeout > 0 {
		return timeout + liveness.SessionSlack
	}
	return 0
}

// Copy copies the image of the active controller, or what ZooKeeper has while this Baton watches.
func (vw *View) Copy(ctx context.Context, sel facts.Selection) (facts.Cluster, error) {
	return vw.copyAs(ctx, vw.Role.State(), sel)
}

func (vw *View) copyAs(ctx context.Context, st role.State, sel facts.Selection) (facts.Cluster, error) {
	if st.Term == nil && session.BatonIsActive(st.View) && !sel.AnyRole {
		return facts.Cluster{}, st.NotActive(vw.Env.ID())
	}
	sampled := vw.Leaders.Settled() // before source copies the findings
	s := vw.source(st)
	otherIsActive := session.BatonIsActive(st.View) && st.View.Controller.BrokerID != vw.Env.ID()
	if sel.Leaders && st.Term == nil && !otherIsActive && vw.mayAskLeaders() && !(sampled && s.Cached) {
		s.Direct = vw.direct()
	}
	return s.Collect(ctx, sel)
}

// TakeTurn waits until no other computation has a large copy of the cluster, so that pages, snapshots and the search for remedies do not
// need their memory at the same time. end may be called again, and is never nil.
func (vw *View) TakeTurn(ctx context.Context) (end func(), err error) {
	select {
	case vw.turn <- struct{}{}:
		return sync.OnceFunc(func() { <-vw.turn }), nil
	case <-ctx.Done():
		return func() {}, ctx.Err()
	}
}

// Snapshot returns the state of some topics, or of all if only is nil.
func (vw *View) Snapshot(ctx context.Context, only []string) (*snapshot.Document, error) {
	c, err := vw.Copy(ctx, facts.Selection{Only: only, Wait: facts.Wait})
	return c.Document, err
}

// Partitions lists the partitions that are in one of the states.
func (vw *View) Partitions(ctx context.Context, states []snapshot.PartitionState, limit int) (*snapshot.PartitionList, error) {
	c, err := vw.Copy(ctx, facts.Selection{Unhealthy: true, Leaders: true, Wait: facts.Wait})
	if err != nil {
		return nil, err
	}
	return c.ListPartitions(states, limit), nil
}

// Reassignments returns the reassignments that other tools have started, by topic.
func (vw *View) Reassignments(ctx context.Context) ([]snapshot.Reassignment, error) {
	c, err := vw.Copy(ctx, facts.Selection{Unhealthy: true, AnyRole: true, Wait: facts.Patience})
	if err != nil {
		return nil, err
	}
	return c.Reassignments(), nil
}

// Job returns how far the job is, or nil if there is none.
func (vw *View) Job(ctx context.Context) (*job.Progress, error) {
	return vw.source(vw.Role.State()).Job(ctx)
}

// JobSteps returns the steps of the job with their states.
func (vw *View) JobSteps(ctx context.Context) ([]job.StepStatus, error) {
	return vw.source(vw.Role.State()).JobSteps(ctx)
}
