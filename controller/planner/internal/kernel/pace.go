package kernel

import (
	"iter"
	"slices"

	"baton/cluster"
	"baton/cluster/brokerstate"
	"baton/controller/api"
	"baton/internal/waits"
	"baton/isr"
	"baton/partition"
)

// A partition accepts no write with acks=all from when the first of its replicas has a new leader epoch until the last one has it. With
// thousands of partitions in one change, that takes as long as the brokers need for all of them. If nothing has failed, the old leaders can
// serve meanwhile. So such changes are written in portions, each when the brokers have confirmed the one before.

// FirstPortion limits the states for one broker in the first portion. Each further one has twice as many, up to a full portion. A broker
// that has just started needs several times longer for its first leaders than for later ones.
const FirstPortion = 50

const (
	// fullPortion is the size at which the portions stop growing. A busy broker needs about 0.2 s for it.
	fullPortion = 100
	// usualReplicas is the most that Kafka recommends for a broker. With more, a change would not end in time, so a full portion also
	// has a tenth of the further ones.
	usualReplicas = 4000
	// doublings is how often the portions grow at most. A large broker begins with a larger one instead.
	doublings = 3
)

// Pace divides planned changes into portions: those of a controlled shutdown, of a drain, and of a large election of preferred leaders.
type Pace struct {
	base
	portion cluster.Slots    // the partitions whose changes may be written now
	shares  map[int32]*share // by broker
	number  int              // how many portions of the same change were before it
	divides bool             // the portion belongs to a change that needs several portions
	beganAt api.Millis       // when the portion got its first partition

	waiting      cluster.Slots // the partitions for which the portion had no room
	waitingSince api.Millis    // since when partitions have been waiting
}

// share is a broker's part of the portion.
type share struct {
	room        int  // how many more states it may be sent
	isSent      bool // it is sent at least one
	wasFollower bool // it followed one of these partitions before its change
}

func (pc *Pace) Reset(ctx *Context) {
	*pc = Pace{base: base{ctx: ctx}, shares: map[int32]*share{}}
}

func (pc *Pace) ForgetPartition(_ partition.ID, p *cluster.Partition) {
	pc.portion.Remove(p.Slot())
	pc.waiting.Remove(p.Slot())
}

// Delays reports whether a change has to wait for a later portion. If so, the partition is decided again then.
func (pc *Pace) Delays(p *cluster.Partition, why partition.Strategy) bool {
	if !isPlanned(why) || pc.portion.Has(p.Slot()) || !pc.canWait(p) || pc.admit(p) {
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

// BeginShutdown has the partitions of a broker decided, first those that it leads. Those that have to wait for a later portion are only
// decided then: ZooKeeper would be idle while tens of thousands are decided in vain.
func (pc *Pace) BeginShutdown(broker int32, led *cluster.Slots) {
	sc := &pc.ctx.Scheduler
	var later cluster.Slots
	for _, slots := range []iter.Seq[int32]{led.All(), pc.ctx.Image.HostedBy(broker).AllExcept(led)} {
		for slot := range slots {
			_, p := pc.ctx.Image.At(slot)
			leavesISR := p.Known && len(p.State.ISR) > 1 && p.State.ISR.Has(broker) && !p.Assignment.Reassigning()
			if leavesISR && !sc.pending.Has(slot) && sc.ChangeOf(p) == nil && pc.Delays(p, partition.ControlledShutdown) {
				later.Add(slot)
				continue
			}
			if sc.pending.Add(slot); led.Has(slot) {
				sc.pendingUrgent.Add(slot)
			}
		}
	}
	sc.keepTriggers(&later)
}

// isPlanned reports whether many changes of that kind can happen without a failure. A controlled shutdown also shrinks ISRs.
func isPlanned(why partition.Strategy) bool {
	return why == partition.ControlledShutdown || why == partition.Shrink || why == partition.PreferredElection || why == partition.Drained
}

// canWait reports whether a partition works as it is: all of its in-sync replicas run and replicate, and its leader answers
// Baton. A silent follower hurries only a controlled shutdown, which has to happen anyway.
func (pc *Pace) canWait(p *cluster.Partition) bool {
	im := pc.ctx.Image
	stops := p.State.ISR.Any(im.ShuttingDown)
	return p.State.Leader != isr.NoLeader && !p.State.ISR.Any(func(b int32) bool {
		s := im.ReplicaStatus(p, b)
		return s != partition.Alive && s != partition.ShuttingDown || im.Restarted(p, b) || im.Suspected(b) ||
			im.BrokerState(b).Is(brokerstate.Stalled) || (stops || b == p.State.Leader) && !pc.ctx.Outbox.Serves(b, p.Slot())
	})
}

// admit adds a partition that can wait to the portion, if its brokers have room for it.
func (pc *Pace) admit(p *cluster.Partition) bool {
	if p.State.ISR.Any(func(b int32) bool { return pc.getsState(p, b) && pc.shareOf(b).room <= 0 }) {
		return false
	}
	pc.add(p)
	return true
}

// getsState is false for a follower that shuts down, which is only stopped.
func (pc *Pace) getsState(p *cluster.Partition, broker int32) bool {
	return broker == p.State.Leader || !pc.ctx.Image.ShuttingDown(broker)
}

// add puts a partition into the portion, and charges its brokers for it, even if they have no room left.
func (pc *Pace) add(p *cluster.Partition) {
	if pc.portion.Len() == 0 {
		pc.beganAt = pc.ctx.Now
	}
	pc.portion.Add(p.Slot())
	for _, b := range p.State.ISR {
		if pc.getsState(p, b) {
			s := pc.shareOf(b)
			s.room, s.isSent, s.wasFollower = s.room-1, true, s.wasFollower || b != p.State.Leader
		}
	}
}

// shareOf returns a broker's part of the portion. Its room doubles with each portion of a change, and depends on no broker's speed.
func (pc *Pace) shareOf(broker int32) *share {
	s := pc.shares[broker]
	if s == nil {
		full := fullPortion + max(0, pc.ctx.Image.HostedBy(broker).Len()-usualReplicas)/10
		s = &share{room: min(full, max(FirstPortion, full>>doublings)<<min(pc.number, doublings))}
		pc.shares[broker] = s
	}
	return s
}

// hasEnded reports whether the portion is written, and its brokers know it or have had enough time. A silent follower may still
// fetch, and more leader epochs that it does not learn would stop the writes of more partitions.
func (pc *Pace) hasEnded() bool {
	if pc.ctx.Scheduler.AnyBusy(&pc.portion) {
		return false
	}
	if pc.ctx.Now-pc.beganAt >= waits.PlannedChangesMS {
		return true
	}
	for b, s := range pc.shares {
		awaited := s.isSent && (pc.ctx.Outbox.WorksOn(b, &pc.portion) || pc.ctx.Successors.awaitsAny(b, &pc.portion))
		if awaited && (pc.ctx.Outbox.IsInTime(b) || s.wasFollower && !pc.delaysShutdown()) {
			return false
		}
	}
	return true
}

// delaysShutdown reports whether a partition of a broker that is shutting down waits for a later portion.
func (pc *Pace) delaysShutdown() bool {
	im := pc.ctx.Image
	return slices.ContainsFunc(im.Brokers(), func(b *cluster.Broker) bool { return im.ShuttingDown(b.ID) && pc.AnyWaits(im.HostedBy(b.ID)) })
}

// isLate reports whether the portion has taken as long as a broker may be silent.
func (pc *Pace) isLate() bool { return pc.ctx.Now-pc.beganAt >= waits.SilentBrokerMS }

// NextPortion has the next waiting partitions decided when the portion has ended, and all of them at the time limit.
func (pc *Pace) NextPortion() {
	switch {
	case pc.waiting.Len() > 0 && pc.ctx.Now-pc.waitingSince >= waits.PlannedChangesMS:
		pc.portion.AddAll(&pc.waiting)
		pc.ctx.Scheduler.RecheckSlots(&pc.waiting)
		pc.waiting.Clear()
		pc.beganAt = pc.ctx.Now // this last portion, too, reaches a slow broker in one request
	case pc.portion.Len()+pc.waiting.Len() > 0 && pc.hasEnded():
		wasSlow := pc.portion.Len() > 0 && pc.isLate()
		pc.portion.Clear()
		clear(pc.shares)
		pc.number, pc.divides = pc.number+1, pc.waiting.Len() > 0
		if !pc.divides {
			pc.number = 0
		}
		if wasSlow {
			pc.takeRestOfShutdown()
		}
		pc.fillPortion()
	}
}

// takeRestOfShutdown follows a slow portion. A broker that needs seconds for any request would need them again for each small portion. So
// a shutdown goes on as under Kafka's controller: with all remaining leaders, and then with all remaining followers.
func (pc *Pace) takeRestOfShutdown() {
	im := pc.ctx.Image
	var led, followed cluster.Slots
	for slot := range pc.waiting.All() {
		if _, p := im.At(slot); im.ShuttingDown(p.State.Leader) {
			led.Add(slot)
		} else if p.State.ISR.Any(im.ShuttingDown) {
			followed.Add(slot)
		}
	}
	due := &led
	if led.Len() == 0 {
		due = &followed
	}
	for slot := range due.All() {
		_, p := im.At(slot)
		pc.add(p)
	}
	pc.waiting.RemoveAll(due)
	pc.ctx.Scheduler.RecheckSlots(due)
}

// fillPortion moves waiting partitions into the portion while their brokers have room, and has them decided. It takes the leaders of
// brokers that are shutting down first, and then their followers, because these brokers may be killed if they take too long. A partition
// that has stopped working is decided even without room.
func (pc *Pace) fillPortion() {
	im := pc.ctx.Image
	// Any other reason for which a partition cannot wait has it decided at once.
	inTrouble := slices.ContainsFunc(im.Brokers(), func(b *cluster.Broker) bool {
		return !pc.ctx.Outbox.IsInTime(b.ID) || im.BrokerState(b.ID).Is(brokerstate.Stalled)
	})
	var due, passed cluster.Slots
	for _, goesNow := range []func(*cluster.Partition) bool{
		func(p *cluster.Partition) bool { return im.ShuttingDown(p.State.Leader) },
		func(p *cluster.Partition) bool { return p.State.ISR.Any(im.ShuttingDown) },
		func(*cluster.Partition) bool { return true },
	} {
		for slot := range pc.waiting.All() {
			if passed.Has(slot) {
				continue
			}
			if _, p := im.At(slot); goesNow(p) {
				passed.Add(slot)
				if inTrouble && !pc.canWait(p) || pc.admit(p) {
					due.Add(slot)
				} else if !inTrouble {
					pc.passFullBrokers(p, &passed)
				}
			}
		}
	}
	pc.waiting.RemoveAll(&due)
	pc.ctx.Scheduler.RecheckSlots(&due)
}

// passFullBrokers adds all partitions of those brokers of a partition that have no room left, because tens of thousands may wait.
func (pc *Pace) passFullBrokers(p *cluster.Partition, passed *cluster.Slots) {
	for _, b := range p.State.ISR {
		if !pc.ctx.Image.ShuttingDown(b) && pc.shareOf(b).room <= 0 {
			passed.AddAll(pc.ctx.Image.HostedBy(b))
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
