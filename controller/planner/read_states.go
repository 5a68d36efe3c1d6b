package planner

import (
	"fmt"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/controller/planner/internal/topics"
)

// applyReadState puts a state that was read from ZooKeeper into the image, and queues it for the brokers. Another writer has made it: an
// old leader, another controller or an operator. A state that is unreadable, missing or older than the image's never replaces that one,
// because brokers would ignore what follows from it. The partition gets an error instead, or its last state is written again.
func (m *Machine) applyReadState(p *cluster.Partition, s api.StateRead) {
	path := kernel.StatePath(s.ID)
	switch {
	case s.Bad != "":
		if p.StateError() != s.Bad {
			p.SetStateError(s.Bad)
			m.ctx.NoteBadZnode(path, s.Bad)
		}
		return
	case !s.Exists:
		if m.stateRewrites.RewritesRemovedState(s, p) {
			return
		}
		if p.Known && p.StateError() == "" {
			// A new znode would start at leader epoch 0, which brokers reject because they know a higher one.
			p.SetStateLost(topics.StateRemoved)
			m.ctx.NoteBadZnode(path, p.StateError())
		}
		return
	case m.ctx.NewerState(p, &s):
		return
	}
	if p.Known && s.State.PartitionEpoch < p.State.PartitionEpoch {
		if m.stateRewrites.RewritesRemovedState(s, p) {
			return
		}
		// The version of a znode only grows, so this one was deleted and created again. Brokers may know higher epochs than it has.
		p.SetStateLost(fmt.Sprintf(topics.StateReplaced+" from %d to %d", p.State.PartitionEpoch, s.State.PartitionEpoch))
		m.ctx.NoteBadZnode(path, p.StateError())
		return
	}
	// An unreadable state is not sent to brokers, so those that registered in the meantime do not have it.
	changed := !p.Known || p.StateError() != "" || !p.State.SameContent(s.State.LeaderAndISR) ||
		p.State.PartitionEpoch != s.State.PartitionEpoch
	if !changed {
		m.registrations.StateUnchanged(p, s.Zxid)
		return
	}
	// The areas below compare the new state with these values, so they are taken before the image changes.
	oldError := p.StateError()
	from, was, hadState := p.State, p.VisibleAssignment(), p.Known
	leaderKnown := hadState && oldError == "" && p.State.Leader == s.State.Leader && p.State.LeaderEpoch == s.State.LeaderEpoch
	m.ctx.Image.ApplyReadState(p, s.State, s.Zxid)
	p.SetStateError("") // only now, because ApplyReadState keeps the restarts that an unreadable state has not accounted for
	m.ctx.Image.IndexVisibleReplicas(p)
	m.ctx.Outbox.StateRead(p, from.Leader)
	if !from.ISR.Equal(p.State.ISR) {
		p.ISRSince = kernel.SecondsOf(m.ctx.Now - s.Age)
		if len(p.State.ISR) < len(p.Assignment.Replicas) {
			m.ctx.BrokerHistory.ISRShrunk()
		}
	}
	if hadState {
		m.leaderless.NoteLeader(s.ID, from.Leader, s.State.Leader)
		m.reassignments.NeedEpochIfChanged(s.ID, was, p)
		m.reassignments.RemoveDeparted(s.ID, was, p)
		m.jobs.ISRChanged(p, from.ISR, leaderKnown)
	} else {
		m.reassignments.NeedEpochIfUnsent(s.ID, p)
	}
	if !leaderKnown {
		m.reassignments.QueueLeadership(s.ID, p)
		return
	}
	// The leader has changed the ISR itself. LeaderAndIsr is not needed: replicas ignore a leader epoch that they know.
	m.ctx.Outbox.QueueMetadata(p)
	if !from.ISR.Equal(p.State.ISR) {
		m.ctx.Note(api.Note{Kind: api.NoteISRChange, Partition: s.ID, Broker: p.State.Leader, From: from, To: p.State,
			Text: fmt.Sprintf("%v: ISR changed by its leader: %v", s.ID, p.State.LeaderAndISR)})
	}
}
