package liveness

import (
	"slices"
	"time"

	"baton/node/internal/session"
	"baton/zkstore/znode"
)

// A broker registers, then reads its ACLs and dynamic configurations one by one, and only then answers. That can take minutes, and looks
// like a firewall. If the brokers got the role because of it, Kafka's controller would elect leaders without comparing logs. So while an
// election needs that comparison, a registration that has never answered proves nothing, for log.comparison.wait.ms at most.
//
// The active Baton writes these brokers into its member znode, so that a standby does not leave the role to the brokers either.

// startsUntil returns until when a broker's silence proves nothing. It is zero if the broker does not count as starting.
func (c *connections) startsUntil(l *brokerLink, now time.Time) time.Time {
	if until := l.seen.Add(c.startTime); l.awaited && !l.answered && now.Before(until) {
		return until
	}
	return time.Time{}
}

// starting returns the brokers whose tests fail, and that count as starting.
func (c *connections) starting(now time.Time) (ids []int32) {
	for id, l := range c.brokers {
		if l.failures > 0 && !c.startsUntil(l, now).IsZero() {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// followAwaited lets a standby await the same brokers as the active Baton. While there is no controller, they stay the same.
func (c *connections) followAwaited(v znode.RoleView) {
	if v.Controller == nil {
		return
	}
	c.awaitsLogs = false
	var starting []int32
	if session.BatonIsActive(v) {
		active := session.Member(v, v.Controller.BrokerID)
		if active == nil || active.Reach == nil {
			return
		}
		starting = active.Reach.Starting
	}
	for id, l := range c.brokers {
		l.awaited = slices.Contains(starting, id)
	}
}

// AwaitLogs records whether partitions of the active Baton get a leader only after a comparison of logs.
func (m *Monitor) AwaitLogs(yes bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.links.awaitsLogs = yes
	for _, l := range m.links.brokers {
		if l.awaited != yes && l.failures > 0 {
			m.notify()
		}
		l.awaited = yes
	}
}
