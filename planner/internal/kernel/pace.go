package kernel

import (
	"baton/cluster"
	"baton/internal/model/brokerstate"
	"baton/internal/model/waits"
	"baton/isr"
	"baton/partition"
	"baton/planner/internal/api"
)

// A partition accepts no write with acks=all from when the first of its replicas has a new leader epoch until the last one has it. With
// thousands of partitions in one change, that takes as long as the brokers need for all of them. If nothing has failed, the old leaders can
// serve meanwhile. So such changes are written in portions, each when the brokers have confirmed the one before.

// FirstPortion limits the states for one broker in the first portion, and twice as many are allowed in each further one. A broker that has
// just started needs several times longer for its first leaders than for later ones.
const FirstPortion = 50

// Pace divides planned changes into portions: those of a controlled shutdown, of a drain, and of a large election of preferred leaders.
type Pace struct {
	base
	portion cluster.Slots // the partitions whose changes may be written now
	states  map[int32]int // how many of them each broker is sent
	number  int           // how many portions of the same change were before it
	divides bool          // it belongs to a change that needs several portions
	beganAt api.Millis    // when it got its first partition

	waiting      cluster.Slots // the partitions for which it had no room
	waitingSince api.Millis    // since when there have been any
}

func (pc *Pace) Reset(ctx *Context) { *pc = Pace{base: base{ctx: ctx}, states: map[int32]int{}} }

func (pc *Pace) ForgetPartition(_ partition.ID, p *cluster.Partition) {
	pc.portion.Remove(p.Slot())
	pc.waiting.Remove(p.Slot())
}

// Delays reports whether a change has to wait for a later portion. If so, the partition is decided again then.
func (pc *Pace) Delays(p *cluster.Partition, why partition.Strategy) bool {
	if !isPlanned(why) || !pc.canWait(p) || pc.portion.Has(p.Slot()) || pc.admit(p) {
		pc.waiting.Remove(p.Slot())
		return false
	}
	if pc.waiting.Len() == 0 {
		pc.waitingSince = pc.ctx.Now
	}
	pc.waiting.Add(p.Slot())
	pc.divides = true
	return true
}

// isPlanned reports whether many changes of that kind can happen without a failure. A controlled shutdown also shrinks ISRs.
func isPlanned(why partition.Strategy) bool {
	return why == partition.ControlledShutdown || why == partition.Shrink || why == partition.PreferredElection || why == partition.Drained
}

// canWait reports whether a partition works as it is: all of its in-sync replicas run, replicate, and answer Baton.
func (pc *Pace) canWait(p *cluster.Partition) bool {
	im := pc.ctx.Image
	return p.State.Leader != isr.NoLeader && !p.State.ISR.Any(func(b int32) bool {
		s := im.ReplicaStatus(p, b)
		return s != partition.Alive && s != partition.ShuttingDown || im.Restarted(p, b) || im.Suspected(b) ||
			im.BrokerState(b).Is(brokerstate.Stalled) || !pc.ctx.Outbox.Serves(b, p.Slot())
	})
}

// admit adds a partition that can wait to the portion, if its brokers have room for it.
func (pc *Pace) admit(p *cluster.Partition) bool {
	getsState := func(b int32) bool { return b == p.State.Leader || !pc.ctx.Image.ShuttingDown(b) } // other followers are only stopped
	if p.State.ISR.Any(func(b int32) bool { return getsState(b) && pc.states[b] >= pc.roomOn(b) }) {
		return false
	}
	if pc.portion.Len() == 0 {
		pc.beganAt = pc.ctx.Now
	}
	pc.portion.Add(p.Slot())
	for _, b := range p.State.ISR {
		if getsState(b) {
			pc.states[b]++
		}
	}
	return true
}

// roomOn returns how many states the portion may have for a broker.
func (pc *Pace) roomOn(broker int32) int {
	return min(pc.ctx.Outbox.PortionFor(broker, waits.PortionMS), FirstPortion<<min(pc.number, 10))
}

// hasEnded reports whether the portion is written, and its brokers know it or have had enough time for that.
func (pc *Pace) hasEnded() bool {
	for b := range pc.states {
		if !pc.isLate() && pc.ctx.Outbox.Answers(b) && pc.ctx.Outbox.LacksAny(b, &pc.portion) {
			return false
		}
	}
	return !pc.ctx.Scheduler.AnyBusy(&pc.portion)
}

func (pc *Pace) isLate() bool { return pc.ctx.Now-pc.beganAt >= waits.SilentBrokerMS }

// NextPortion has the next waiting partitions decided when the portion has ended, and all of them at the time limit.
func (pc *Pace) NextPortion() {
	switch {
	case pc.waiting.Len() > 0 && pc.ctx.Now-pc.waitingSince >= waits.PlannedChangesMS:
		pc.portion.AddAll(&pc.waiting)
		pc.ctx.Scheduler.RecheckSlots(&pc.waiting)
		pc.waiting.Clear()
		pc.divides = false
	case pc.portion.Len()+pc.waiting.Len() > 0 && pc.hasEnded():
		pc.portion.Clear()
		clear(pc.states)
		pc.number, pc.divides = pc.number+1, pc.waiting.Len() > 0
		if !pc.divides {
			pc.number = 0
		}
		pc.fillPortion()
	}
}

// fillPortion takes the leaders of brokers that are shutting down first, because these may be killed if they take too long.
func (pc *Pace) fillPortion() {
	stops := pc.ctx.Image.ShuttingDown
	for _, goesNow := range []func(*cluster.Partition) bool{
		func(p *cluster.Partition) bool { return stops(p.State.Leader) },
		func(p *cluster.Partition) bool { return p.State.ISR.Any(stops) },
		func(*cluster.Partition) bool { return true },
	} {
		for _, slot := range pc.waiting.List() {
			if _, p := pc.ctx.Image.At(slot); goesNow(p) && (!pc.canWait(p) || pc.admit(p)) {
				pc.waiting.Remove(slot)
				pc.ctx.Scheduler.Recheck(pc.ctx.Image.ID(slot))
			}
		}
	}
}

// AnswerCalls requests another step if the portion has ended, because one without a write is not followed by an event.
func (pc *Pace) AnswerCalls() {
	pc.ctx.Plan.Again = pc.ctx.Plan.Again || pc.waiting.Len() > 0 && pc.hasEnded()
}

// Unwritten returns the portion while it is being written, if it is one of several. Otherwise it returns nil. Each request has a fixed
// cost, so brokers get all of a portion at once.
func (pc *Pace) Unwritten() *cluster.Slots {
	if pc.divides && !pc.isLate() && pc.ctx.Scheduler.AnyBusy(&pc.portion) {
		return &pc.portion
	}
	return nil
}

// AnyWaits reports whether one of some partitions waits for a later portion.
func (pc *Pace) AnyWaits(slots *cluster.Slots) bool { return pc.waiting.Intersects(slots) }

func (pc *Pace) Verify(v *Violations) {
	v.Require(pc.ctx.Image.HasSlots(&pc.portion) && pc.ctx.Image.HasSlots(&pc.waiting), "a planned change is not in the image")
	v.Require(!pc.portion.Intersects(&pc.waiting), "a planned change waits for the portion that has it")
}
