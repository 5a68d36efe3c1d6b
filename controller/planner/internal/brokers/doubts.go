package brokers

import (
	"maps"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
)

const (
	// proofLasts is for how long Baton acts on the proof that writes wait for a broker.
	proofLasts api.Millis = 3_000
	// A broker is removed at most mostRemovals times within removalsWithin. Each removal gives most of its partitions a new leader epoch,
	// and that would cost more than it saves if the broker pauses often.
	mostRemovals              = 3
	removalsWithin api.Millis = 300_000
)

// Doubts is the brokers that are silent or stalled, and for which writes wait. Such a broker may still acknowledge records with acks=1, so
// it keeps its leaders. It leaves the ISRs in which it follows, which loses no record whatever it does, and returns by catching up.
type Doubts struct {
	base
	doubtful map[int32]epoch.Broker // as in the last proof
	awaited  map[int32]*awaited
}

type awaited struct {
	epoch    epoch.Broker
	provenAt api.Millis
	removals []api.Millis // when the last ones began
	// hasReturned: it has joined an ISR since the last one began.
	hasReturned bool
	// leaves has the partitions whose ISR it has yet to leave. It leaves each one once for each proof, because it may have caught up since.
	leaves cluster.Slots
}

// Reset prepares an area that is zero.
func (d *Doubts) Reset(env *Env) { *d = Doubts{base: base{env: env}, awaited: map[int32]*awaited{}} }

// FollowersAwaited has the partitions decided that the awaited brokers follow. If many brokers are doubtful, this Baton may be the cause.
func (d *Doubts) FollowersAwaited(e api.FollowersAwaited) {
	im := d.env.Image
	if d.doubtful = e.Doubtful; len(e.Doubtful)*100 > im.BrokerCount()*d.env.Settings.MaxSuspectsPercent {
		return
	}
	for _, id := range ordered.Keys(e.Waits) {
		if b := im.Broker(id); b != nil && b.Epoch == e.Doubtful[id] && !im.Suspected(id) {
			d.remove(b, d.toLeave(id, e.Waits[id]))
		}
	}
}

// toLeave returns the partitions whose ISRs a broker has to leave. One that is only cut off from Baton goes on copying, but not where it
// has missed a state. So if writes wait only in such partitions, it keeps the others.
func (d *Doubts) toLeave(broker int32, waiting []partition.ID) *cluster.Slots {
	var missed cluster.Slots
	for _, id := range waiting {
		p := d.env.Image.Partition(id)
		switch {
		case p == nil:
		case !d.env.Outbox.LacksLeaderAndISR(broker, p.Slot()):
			return d.env.Image.HostedBy(broker)
		default:
			missed.Add(p.Slot())
		}
	}
	return &missed
}

func (d *Doubts) remove(b *cluster.Broker, from *cluster.Slots) {
	a, now := d.awaited[b.ID], d.env.Now
	if a == nil || a.epoch != b.Epoch {
		a = &awaited{epoch: b.Epoch}
		d.awaited[b.ID] = a
	}
	if len(a.removals) == 0 || a.hasReturned {
		a.removals = slices.DeleteFunc(a.removals, func(at api.Millis) bool { return now-at >= removalsWithin })
		if len(a.removals) == mostRemovals {
			return
		}
		a.removals, a.hasReturned = append(a.removals, now), false
		const text = "is silent or stalled, and writes wait for it. It leaves the ISRs in which it follows, if they have enough other replicas"
		d.env.NoteBroker(b.ID, text)
	}
	a.provenAt = now
	a.leaves.Clear()
	for slot := range from.All() {
		if _, p := d.env.Image.At(slot); p.Known && p.State.Leader != b.ID && p.State.ISR.Has(b.ID) && len(p.State.ISR) > 2 {
			a.leaves.Add(slot)
			d.env.Scheduler.Recheck(d.env.Image.ID(slot))
		}
	}
}

func (d *Doubts) leaves(p *cluster.Partition, broker int32) bool {
	a := d.awaited[broker]
	if a == nil || !a.leaves.Has(p.Slot()) || d.env.Now-a.provenAt >= proofLasts || broker == p.State.Leader {
		return false
	}
	b := d.env.Image.Broker(broker)
	return b != nil && b.Epoch == a.epoch
}

// Involve reports whether a doubtful follower should leave the ISR of a partition.
func (d *Doubts) Involve(p *cluster.Partition) bool {
	return len(d.awaited) > 0 && p.State.ISR.Any(func(b int32) bool { return d.leaves(p, b) })
}

// Without returns the state of a partition without its doubtful followers, if enough sound replicas remain: two, and min.insync.replicas.
// hasMinISR is false while that is being read.
func (d *Doubts) Without(id partition.ID, p *cluster.Partition) (out kernel.NextState, hasMinISR bool) {
	least, hasMinISR := d.env.TopicConfigs.KeptMinISR(id.Topic, p)
	im, next := d.env.Image, p.State.LeaderAndISR
	next.ISR = next.ISR.Filter(func(b int32) bool { return !d.leaves(p, b) })
	// A new state would hide the restart of a replica that stays.
	hasFailed := func(b int32) bool { return im.ReplicaStatus(p, b) != partition.Alive || im.Suspected(b) }
	// A replica that is being added can be taken back, and one with a gap lacks the oldest records.
	sound := next.ISR.Filter(func(b int32) bool {
		_, doubtful := d.doubtful[b]
		return !doubtful && !p.Gaps().Has(b) && !slices.Contains(p.Assignment.Adding, b)
	})
	_, leaderIsDoubtful := d.doubtful[next.Leader]
	if !hasMinISR || next.Leader == isr.NoLeader || leaderIsDoubtful || next.ISR.Any(hasFailed) || len(sound) < max(2, least) {
		return kernel.NextState{Why: partition.Keep}, hasMinISR
	}
	next.LeaderEpoch++
	return kernel.NextState{Next: next, Why: partition.Doubted}, true
}

// StateApplied notes that a broker has left an ISR, or has returned to one.
func (d *Doubts) StateApplied(p *cluster.Partition, was isr.Set) {
	for id, a := range d.awaited {
		if has := p.State.ISR.Has(id); has != was.Has(id) {
			a.leaves.Remove(p.Slot())
			a.hasReturned = a.hasReturned || has
		}
	}
}

// Tick forgets the brokers whose last removal does not count any more.
func (d *Doubts) Tick() {
	maps.DeleteFunc(d.awaited, func(_ int32, a *awaited) bool { return d.env.Now-a.provenAt >= removalsWithin })
}

// ForgetPartition removes a deleted partition, because another one gets its slot.
func (d *Doubts) ForgetPartition(_ partition.ID, p *cluster.Partition) {
	for _, a := range d.awaited {
		a.leaves.Remove(p.Slot())
	}
}
