package kernel

import (
	"baton/cluster"
	"baton/controller/api"
	"baton/internal/waits"
	"baton/partition"
)

// A broker that hangs, or whose host has died, stays registered and in sync for a while. A partition that works would stop if that broker
// became its leader. So a leader moves by choice only to a broker that has answered a request which was sent after the move was due. One
// answer serves all partitions that have waited for it.
//
// Elections after a failure, and for a controlled shutdown, do not ask this area. A reassignment asks all replicas that stay by itself.

// freshAnswer is how old a broker's last answer may be when a move is written that has also waited for its turn.
const freshAnswer api.Millis = 1_000

// Successors asks the brokers that are about to get leaders.
type Successors struct {
	base
	brokers map[int32]*successor
}

type successor struct {
	awaited  map[int32]uint64 // by slot; the answer to a request with a higher number ends the wait
	answered cluster.Slots    // the partitions that have had their answer, until they are decided
	askedAt  api.Millis       // when the first of awaited began to wait, or the last answer if that is later
	silence  api.Millis       // the time since askedAt, at the last tick
}

func (su *Successors) Reset(ctx *Context) {
	*su = Successors{base: base{ctx: ctx}, brokers: map[int32]*successor{}}
}

// RegistrationEnded stops waiting for a broker's answer. Its partitions are decided again anyway.
func (su *Successors) RegistrationEnded(broker int32) { delete(su.brokers, broker) }

func (su *Successors) ForgetPartition(_ partition.ID, p *cluster.Partition) {
	for _, s := range su.brokers {
		s.answered.Remove(p.Slot())
		delete(s.awaited, p.Slot())
	}
}

// MayLead reports whether a leader may move to a replica by choice now. If not, the partition is decided again when that may have changed.
// The broker is asked last, so that the write follows its answer at once.
func (su *Successors) MayLead(p *cluster.Partition, leader int32) bool {
	out := su.ctx.Outbox
	if su.ctx.LogStarts.Awaits(p, leader) {
		return false
	}
	if !su.ctx.Settings.AskSuccessors || leader == p.State.Leader || !out.Registered(leader) {
		return true
	}
	s := su.brokers[leader]
	if s == nil {
		s = &successor{awaited: map[int32]uint64{}}
		su.brokers[leader] = s
	}
	if s.answered.Has(p.Slot()) && out.HasAnsweredWithin(leader, freshAnswer) {
		return true
	}
	if len(s.awaited) == 0 {
		s.askedAt, s.silence = su.ctx.Now, 0
	}
	if _, asked := s.awaited[p.Slot()]; !asked {
		s.awaited[p.Slot()] = su.ctx.Seq
		out.Probe(leader, su.ctx.Seq)
	}
	return false
}

// BrokerAnswered has the partitions decided that have waited for this response. Only a response to a request that was sent after a
// partition began to wait counts for it, because an earlier one does not show that the broker still runs.
func (su *Successors) BrokerAnswered(broker int32) {
	s := su.brokers[broker]
	if s == nil || !su.ctx.Outbox.HasAnsweredWithin(broker, 0) {
		return
	}
	s.askedAt, s.silence = su.ctx.Now, 0
	var due cluster.Slots
	for slot, after := range s.awaited {
		if su.ctx.Outbox.HasAnsweredAfter(broker, after) {
			delete(s.awaited, slot)
			due.Add(slot)
		}
	}
	s.answered.AddAll(&due)
	su.ctx.Scheduler.RecheckSlots(&due)
}

// IsSilent reports whether a broker is late with its answer, so that a stalled leader should get another successor.
func (su *Successors) IsSilent(broker int32) bool {
	return su.silenceOf(broker) >= waits.SilentBrokerMS
}

// IsOverdue reports whether elections have waited for a broker's answer for long enough.
func (su *Successors) IsOverdue(broker int32) bool { return su.silenceOf(broker) >= waits.SuccessorMS }

func (su *Successors) silenceOf(broker int32) api.Millis {
	if s := su.brokers[broker]; s != nil && len(s.awaited) > 0 {
		return s.silence
	}
	return 0
}

// Tick has the partitions decided again whose broker has become silent or overdue.
func (su *Successors) Tick() {
	for b, s := range su.brokers {
		silent, overdue := su.IsSilent(b), su.IsOverdue(b)
		if s.silence = su.ctx.Now - s.askedAt; silent == su.IsSilent(b) && overdue == su.IsOverdue(b) {
			continue
		}
		for slot := range s.awaited {
			su.ctx.Scheduler.Recheck(su.ctx.Image.ID(slot))
		}
	}
}

// awaitsAny reports whether one of some partitions waits for the answer of a broker.
func (su *Successors) awaitsAny(broker int32, slots *cluster.Slots) bool {
	if s := su.brokers[broker]; s != nil {
		for slot := range s.awaited {
			if slots.Has(slot) {
				return true
			}
		}
	}
	return false
}

// AnswerCalls forgets the answers of the partitions that have been decided, so that their next moves ask again.
func (su *Successors) AnswerCalls() {
	for b, s := range su.brokers {
		if s.answered.Len() > 0 {
			su.ctx.Scheduler.retainUndecided(&s.answered)
		}
		if len(s.awaited)+s.answered.Len() == 0 {
			delete(su.brokers, b)
		}
	}
}

func (su *Successors) Verify(v *Violations) {
	for b, s := range su.brokers {
		v.Require(len(s.awaited) == 0 || su.ctx.Outbox.IsProbed(b), "a leader waits for the answer of a broker that is not asked")
	}
}
