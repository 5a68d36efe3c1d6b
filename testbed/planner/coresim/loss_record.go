package coresim

import (
	"baton/controller/api"
	"baton/partition"
	"baton/partition/loss"
)

// This file keeps /baton/losses as zkstore and node do. No operator confirms a loss, and no sampler finds one after its election.

func (z *zookeeper) changeLosses(u loss.Update) {
	if z.losses = z.losses.With(u); z.s.tracing {
		z.s.trace("zk: /baton/losses gets %s", show(u))
	}
}

// entryOf returns what is recorded of an election now.
func (z *zookeeper) entryOf(l *api.ElectionLoss) loss.Entry {
	e := l.Entry()
	e.When = timeOf(z.s.now)
	z.s.mark("loss-recorded")
	return e
}

// recordOutage records an election among restarted replicas, or a short log. o may be nil.
func (z *zookeeper) recordOutage(o *loss.Outage) {
	if o != nil {
		z.changeLosses(o.At(timeOf(z.s.now)))
	}
}

// recordNotes records what a step has found out about earlier elections.
func (b *baton) recordNotes(notes []api.Note) {
	s, z := b.s, b.s.zk
	if !z.sessions[b.session] {
		return
	}
	for _, n := range notes {
		if z.recordOutage(n.Outage); n.Decision != nil {
			z.recordOutage(n.Decision.Outage)
		}
		switch {
		case n.Decision != nil && n.Decision.Loss != nil:
			z.changeLosses(loss.Elected(z.entryOf(n.Decision.Loss)))
		case n.Kind == api.NoteUnmade:
			z.changeLosses(loss.Unmade{ID: n.Partition, LeaderEpoch: int32(n.Returned.SinceEpoch)})
		case n.Kind == api.NoteAllCompared:
			z.changeLosses(loss.AllCompared{Broker: n.Broker})
		case n.Kind == api.NoteReturned:
			u := n.Returned.Compared(n.Partition, n.Broker)
			u.When = timeOf(s.now)
			z.changeLosses(u)
			s.checkReport(n.Partition)
		}
	}
}

// loadLosses removes the elections that were never written, and tells a claim which logs have yet to be compared.
func (b *baton) loadLosses(c *api.Claimed) {
	z := b.s.zk
	made := z.losses.WithoutUnmade(func(id partition.ID, e loss.Election) bool {
		t, n := z.topics[id.Topic], z.states[id]
		return t != nil && t.czxid == e.Created && n != nil && n.bad == "" && int32(n.state.LeaderEpoch) == e.LeaderEpoch
	})
	if z.sessions[b.session] {
		z.losses = made
	}
	c.PassedOver = made.PassedOver(timeOf(b.s.now))
}
