package liveness

import (
	"context"
	"slices"
	"time"

	"baton/admin/facts"
	"baton/controller/api"
	"baton/internal/waits"
	"baton/node/internal/record"
	"baton/node/internal/session"
	"baton/partition"
	"baton/zkstore/znode"
)

// No test shows whether a leader can connect to the active Baton. It shows only when a replica does not return to the ISR
// (package insync). The role then moves once. All Batons keep that replica in their member znodes until it is in sync, so that no
// successor moves the role again: if it finds the same, the controller was not the cause.

const (
	// awayTime is how long a Baton that has given the role to the brokers for a replica leaves it with them.
	awayTime = waits.BrokersKeepMS * time.Millisecond
	// brokersTry is how long a broker as the controller has to bring the replica back. After that, it is no better than this Baton.
	brokersTry = waits.BrokersTryMS * time.Millisecond
	// loginRetry is how long brokers may need to get a ticket or a token once that is possible again.
	loginRetry = waits.LoginRetryMS * time.Millisecond
)

// stuckReplicas is what replicas that do not return to the ISR say about the role.
type stuckReplicas struct {
	// unheard is why a leader probably cannot connect to this Baton, and replica is the one that shows it. Only the active Baton has them.
	unheard string
	replica znode.Replica

	movedFor *znode.Replica // nil: the role has not moved for a replica, or that one is in sync

	// away is why this Baton leaves the role to the brokers. It released it at a time, in a controller epoch.
	away     string
	released time.Time
	epoch    int32
}

// tried reports whether the role has moved for a replica that could be in sync by now, and is not.
func (s *stuckReplicas) tried(brokers map[int32]*brokerLink) bool {
	return s.movedFor != nil && brokers[s.movedFor.Broker] != nil
}

// whyMove returns why the role should move because of a replica, "" if it should not.
func (s *stuckReplicas) whyMove(brokers map[int32]*brokerLink) string {
	if s.tried(brokers) || brokers[s.replica.Broker] == nil { // the replica's broker may have gone offline since it was found
		return ""
	}
	return s.unheard
}

// observe takes in who has the role.
func (s *stuckReplicas) observe(now time.Time, v znode.RoleView, active bool) {
	if !active {
		s.unheard = ""
	}
	if c := v.Controller; c != nil && c.Baton != nil && v.Epoch > s.epoch || now.Sub(s.released) >= awayTime {
		s.away = ""
	}
}

// candidates returns the replicas for which the role has moved according to any Baton, the one that this Baton knows first.
func (s *stuckReplicas) candidates(members []znode.Member) (out []znode.Replica) {
	if s.movedFor != nil {
		out = append(out, *s.movedFor)
	}
	for _, m := range members {
		if m.Reach != nil && m.Reach.MovedFor != nil && !slices.Contains(out, *m.Reach.MovedFor) {
			out = append(out, *m.Reach.MovedFor)
		}
	}
	return out
}

// HandedOverFor records that this Baton has handed the role over because of a replica.
func (m *Monitor) HandedOverFor(r *znode.Replica) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.links.stuck.movedFor = r
}

// ReleasedFor records that this Baton returns the role to the brokers because of a replica, in a controller epoch.
func (m *Monitor) ReleasedFor(r *znode.Replica, why string, controllerEpoch int32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.links.stuck = stuckReplicas{movedFor: r, away: why, released: time.Now(), epoch: controllerEpoch}
}

// followMovedFor reads whether a replica for which the role has moved is still out of sync. Usually there is none, and it reads nothing.
func (m *Monitor) followMovedFor(ctx context.Context, s session.Session) {
	stuck, members := &m.links.stuck, m.Role.Standing().View.Members
	m.mu.Lock()
	before, candidates := stuck.movedFor, stuck.candidates(members)
	m.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, facts.Patience)
	defer cancel()
	var found *znode.Replica
	for _, r := range candidates {
		out, err := s.OutOfSync(ctx, r)
		if err != nil {
			return
		}
		if out {
			found = &r
			break
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if found == nil && before != nil && stuck.unheard != "" {
		found = new(stuck.replica) // the problem lasts, for example after one of its topics was deleted
	}
	if stuck.movedFor == before { // otherwise the role has just moved for another one
		stuck.movedFor = found
	}
	if stuck.tried(m.links.brokers) && time.Since(stuck.released) >= brokersTry {
		stuck.away = ""
	}
}

// loginWait is the time that a broker has to get a new ticket or token after an outage of the KDC or the token endpoint. While the broker
// is missing, further outages pause it and do not renew it. Otherwise an endpoint that fails every minute would keep the role here forever.
type loginWait struct {
	left     time.Duration
	observed time.Time
	outage   bool
	granted  bool // the broker has been missing ever since it was given its time
}

// observe takes in whether there is an outage, and whether the broker reports no ISR changes and has no connection to this Baton.
func (w *loginWait) observe(now time.Time, outage, leaderMissing bool) {
	w.granted = w.granted && leaderMissing
	if !outage {
		w.left -= min(w.left, now.Sub(w.observed))
	} else if !w.granted {
		w.left, w.granted = loginRetry, leaderMissing
	}
	w.observed, w.outage = now, outage
}

func (w *loginWait) pending() bool { return w.outage || w.left > 0 }

// cannotConnect reports whether a leader that reports no ISR changes runs, and has no connection to this Baton. A connection also ends with
// its broker's process, so the broker has to outlive its session after that. Without a ticket or a token, it could not connect to another
// controller either.
func (c *connections) cannotConnect(now time.Time, leader int32) bool {
	l := c.brokers[leader]
	return l != nil && l.failures == 0 && now.Sub(l.connected) > c.session+SessionSlack && !l.logins.pending()
}

// LeadersNotReporting records whether a leader that reports no ISR changes has no connection to this Baton either. The connections of other
// brokers prove nothing: a new firewall rule leaves open ones alone.
func (m *Monitor) LeadersNotReporting(st api.Stats, hasConnection func(leader int32) bool) {
	now, noLogins := time.Now(), m.Security.NoKDC() || m.Security.NoTokenEndpoint()
	leaders := map[int32]bool{}
	for _, s := range st.Unreported {
		leaders[s.Leader] = hasConnection(s.Leader)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	stuck := &m.links.stuck
	for id, l := range m.links.brokers {
		connected, unreported := leaders[id]
		if connected {
			l.connected = now
		}
		l.logins.observe(now, noLogins, unreported && !connected)
	}
	why, replica := "", znode.Replica{}
	i := slices.IndexFunc(st.Unreported, func(s api.StuckReplica) bool { return m.links.cannotConnect(now, s.Leader) })
	if i >= 0 {
		s := st.Unreported[i]
		why, replica = st.Unheard[s.Leader], znode.Replica{Topic: s.Partition.Topic, Partition: s.Partition.Number, Broker: s.Follower}
	}
	if r := stuck.movedFor; r != nil && slices.ContainsFunc(st.Stuck, func(s api.StuckReplica) bool {
		return s.Partition == partition.ID{Topic: r.Topic, Number: r.Partition}
	}) {
		m.Alarms.End(record.Received) // this Baton is not better connected than the one before
	}
	changed := stuck.unheard != why
	if stuck.unheard, stuck.replica = why, replica; changed {
		m.notify()
	}
}
