package kernel

import (
	"fmt"
	"maps"
	"slices"

	"baton/cluster"
	"baton/cluster/brokerstate"
	"baton/controller/api"
	"baton/internal/ordered"
	"baton/internal/waits"
	"baton/isr"
	"baton/partition"
)

// A replica without a known gap is not known to be complete: a new active Baton has read no log, and a broker that has registered again may
// have lost segments. So Baton moves a leader by choice only to a replica whose start it has read since the claim and since that
// registration. That also covers removals: the leader has the oldest records, so only its own removal can lose them.
//
// The wait is short for brokers that answer and cannot be read, as without a permission. A broker that hangs will soon either answer,
// or count as failed. So its silence restarts the wait, up to a longer limit.
//
// Elections after a failure, and for a controlled shutdown, do not ask this area.

// LogStarts knows which replicas have not been compared with their leaders yet, and which of them an election waits for.
type LogStarts struct {
	base
	brokers map[int32]*brokerStarts // of the current registrations
}

type brokerStarts struct {
	unread  cluster.Slots       // a replica that is added later is not among them, because it takes its start from the leader
	awaited map[int32]startWait // by slot
	overdue isr.Set             // a wait has reached its limit with these leaders, so the others with them are short
}

// startWait says when the wait for an unread replica ends: if the brokers answer, and if they stay silent.
type startWait struct{ until, atLatest api.Millis }

func (w startWait) endingBy(at api.Millis) startWait {
	return startWait{min(w.until, at), min(w.atLatest, at)}
}

func (ls *LogStarts) Reset(ctx *Context) {
	*ls = LogStarts{base: base{ctx: ctx}, brokers: map[int32]*brokerStarts{}}
}

// BrokerRegistered makes the starts of all of a broker's logs unknown.
func (ls *LogStarts) BrokerRegistered(broker int32) {
	ls.brokers[broker] = &brokerStarts{unread: ls.ctx.Image.HostedBy(broker).Clone(), awaited: map[int32]startWait{}}
}

func (ls *LogStarts) BrokerOffline(broker int32) { delete(ls.brokers, broker) }

func (ls *LogStarts) ForgetPartition(_ partition.ID, p *cluster.Partition) {
	for _, b := range ls.brokers {
		b.unread.Remove(p.Slot())
		delete(b.awaited, p.Slot())
	}
}

// IsUnread reports whether the start of a replica's log has not been compared under its broker's registration.
func (ls *LogStarts) IsUnread(p *cluster.Partition, broker int32) bool {
	b := ls.brokers[broker]
	return b != nil && b.unread.Has(p.Slot())
}

// Awaits reports whether a move of the leadership to a replica has to wait. If so, the start of its log is read, and the partition is
// decided again afterwards.
func (ls *LogStarts) Awaits(p *cluster.Partition, leader int32) bool {
	if !ls.ctx.Settings.ReadLogStarts || leader == p.State.Leader || !ls.IsUnread(p, leader) {
		return false
	}
	if b := ls.brokers[leader]; b.awaited[p.Slot()].until == 0 {
		w := startWait{ls.ctx.Now + waits.LogStartMS, ls.ctx.Now + waits.SilentLogStartMS}
		if b.overdue.Has(p.State.Leader) {
			w = w.endingBy(ls.ctx.Now + waits.NextLogStartMS)
		}
		b.awaited[p.Slot()], ls.ctx.Plan.ReadStarts = w, true
	}
	return true
}

// Hurry shortens the waits of a partition whose step has to end before a hand-back.
func (ls *LogStarts) Hurry(p *cluster.Partition) {
	for _, b := range ls.brokers {
		if w, ok := b.awaited[p.Slot()]; ok {
			b.awaited[p.Slot()] = w.endingBy(ls.ctx.Now + waits.LastLogStartMS)
		}
	}
}

// BrokersSilent restarts the waits that need an answer of a silent broker. A leader that is proven to be stalled has failed, and its
// partition takes no writes until it is replaced.
func (ls *LogStarts) BrokersSilent(silent isr.Set) {
	for broker, b := range ls.brokers {
		for slot, w := range b.awaited {
			_, p := ls.ctx.Image.At(slot)
			if leader := p.State.Leader; (silent.Has(broker) || silent.Has(leader)) && !ls.ctx.Image.BrokerState(leader).Is(brokerstate.Stalled) {
				w.until = min(ls.ctx.Now+waits.LogStartMS, w.atLatest)
				b.awaited[slot] = w
			}
		}
	}
}

// StartRead notes that the start of a replica's log was compared with its leader's. A partition whose election has waited for this
// comparison is decided again, because nothing else would end its wait before the time limit.
func (ls *LogStarts) StartRead(id partition.ID, p *cluster.Partition, broker int32) {
	b := ls.brokers[broker]
	if b == nil {
		return
	}
	b.unread.Remove(p.Slot())
	if b.awaited[p.Slot()].until != 0 {
		delete(b.awaited, p.Slot())
		ls.ctx.Scheduler.Recheck(id)
	}
}

// Tick ends the waits whose election has become impossible, and those that have reached their limit. Only the latter count as read.
func (ls *LogStarts) Tick() {
	for _, broker := range ordered.Keys(ls.brokers) {
		b := ls.brokers[broker]
		var overdue []int32
		for slot, w := range b.awaited {
			_, p := ls.ctx.Image.At(slot)
			if p.State.Leader == isr.NoLeader || p.State.Leader == broker || !p.State.ISR.Has(broker) { // no such election is possible now
				delete(b.awaited, slot)
				ls.ctx.Scheduler.Recheck(ls.ctx.Image.ID(slot))
			} else if ls.ctx.Now >= w.until {
				overdue = append(overdue, slot)
			}
		}
		if len(overdue) > 0 {
			ls.giveUp(broker, b, overdue)
		}
	}
}

// giveUp ends the overdue waits. It shortens all others for that registration and these leaders, so that the partitions of a large
// election do not take the whole limit one after the other. Those of other leaders keep their time, because only a leader may be at fault.
func (ls *LogStarts) giveUp(broker int32, b *brokerStarts, slots []int32) {
	slices.Sort(slots)
	overdueBefore := len(b.overdue)
	for _, slot := range slots {
		if _, p := ls.ctx.Image.At(slot); !b.overdue.Has(p.State.Leader) {
			b.overdue = append(b.overdue, p.State.Leader)
		}
		b.unread.Remove(slot)
		delete(b.awaited, slot)
		ls.ctx.Scheduler.Recheck(ls.ctx.Image.ID(slot))
	}
	if len(b.overdue) == overdueBefore {
		return
	}
	for slot, w := range b.awaited {
		if _, p := ls.ctx.Image.At(slot); b.overdue.Has(p.State.Leader) {
			b.awaited[slot] = w.endingBy(ls.ctx.Now + waits.NextLogStartMS)
		}
	}
	ls.ctx.Note(api.Note{Kind: api.NoteAlarm, Broker: broker,
		Text: fmt.Sprintf("cannot compare the start of the log of %v on broker %d with its "+
			"leader's in time: the broker gets leaders although it may lack old records. `baton check` tests the permissions",
			ls.ctx.Image.ID(slots[0]), broker)})
}

// AllAwaited returns the replicas that elections wait for, sorted by broker.
func (ls *LogStarts) AllAwaited() (out []api.AwaitedStart) {
	for _, broker := range ordered.Keys(ls.brokers) {
		for _, slot := range slices.Sorted(maps.Keys(ls.brokers[broker].awaited)) {
			out = append(out, api.AwaitedStart{ID: ls.ctx.Image.ID(slot), Broker: broker})
		}
	}
	return out
}
