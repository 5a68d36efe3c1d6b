package simbroker

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// fetched updates a follower's state after a Fetch (3.9: Replica.updateFetchState), and requests an ISR expansion if the follower has
// caught up.
func (p *process) fetched(r *replica, id int32, offset int64) {
	f := r.followers[id]
	if f == nil {
		return
	}
	now, end := time.Now(), r.log.end()
	switch {
	case offset >= end:
		f.caughtUp = now
	case offset >= f.leaderEnd && !f.lastFetch.IsZero():
		// It has fetched all records that existed at its previous fetch.
		f.caughtUp = f.lastFetch
	}
	f.end, f.leaderEnd, f.lastFetch = offset, end, now
	p.maybeExpand(r, id)
	p.advance(r)
}

// maximal returns the ISR including a requested expansion, which counts from the request on. A requested shrink counts only once the
// controller has confirmed it.
func (r *replica) maximal() []int32 {
	if r.pending != nil && r.pending.expand {
		return r.pending.isr
	}
	return r.isr
}

// enough reports whether the members are at least min.insync.replicas. From 3.7 on, a partition with fewer replicas needs only these, and
// those that a reassignment adds count (3.9: Partition.effectiveMinIsr).
func (p *process) enough(r *replica, members []int32) bool {
	want := cmp.Or(p.minISR[r.id.Topic], p.ownMinISR, p.defaultMinISR, p.opts.MinISR)
	if p.kafka >= v3_7 {
		want = min(want, len(r.replicas))
	}
	return len(members) >= want
}

// setMinISR applies the min.insync.replicas of a topic, of this broker or of all brokers. 0: the entity does not set it.
func (p *process) setMinISR(entity string, n int) {
	kind, name, _ := strings.Cut(entity, "/")
	var was int
	switch {
	case kind == "topics":
		was, p.minISR[name] = p.minISR[name], n
	case name == "<default>":
		was, p.defaultMinISR = p.defaultMinISR, n
	default:
		was, p.ownMinISR = p.ownMinISR, n
	}
	if n == was {
		return
	}
	for _, r := range p.parts {
		p.advance(r)
	}
}

// advance raises the high watermark to the lowest log end offset of the maximal ISR and of the followers that are about to join it.
func (p *process) advance(r *replica) {
	// 3.7+: no records are committed while the ISR is below min.insync.replicas.
	if r.role != leading || p.kafka >= v3_7 && !p.enough(r, r.isr) {
		return
	}
	high, isr, now := r.log.end(), r.maximal(), time.Now()
	for id, f := range r.followers {
		joining := now.Sub(f.caughtUp) <= p.opts.LagTime && p.cache.alive(id)
		if slices.Contains(isr, id) || joining {
			high = min(high, f.end)
		}
	}
	if high <= r.high {
		return
	}
	p.noteCommitted(r, high)
	r.high = high
	p.settleProduces(r)
	p.wake(r.id)
}

func (p *process) noteCommitted(r *replica, high int64) {
	if p.opts.Committed == nil {
		return
	}
	for _, b := range r.log.batches[r.log.find(r.high):] {
		for offset := max(b.base, r.high); offset <= b.last && offset < high; offset++ {
			p.opts.Committed(r.id, Record{Epoch: b.epoch, Offset: offset})
		}
	}
}

// maybeExpand requests an ISR expansion for a follower that has all committed records, and all records from before the leader epoch
// (3.9: isFollowerInSync). 3.3+: only if its broker is live.
func (p *process) maybeExpand(r *replica, id int32) {
	f := r.followers[id]
	if r.pending != nil || slices.Contains(r.isr, id) || f.end < r.high || f.end < r.epochStart ||
		p.kafka >= v3_3 && !p.cache.alive(id) {
		return
	}
	p.alterISR(r, append(slices.Clone(r.isr), id), true)
}

// shrinkISRs removes followers that have not been caught up for replica.lag.time.max.ms.
func (p *process) shrinkISRs() {
	now := time.Now()
	for _, r := range p.parts {
		if r.role != leading || r.pending != nil {
			continue
		}
		end := r.log.end()
		isr := slices.DeleteFunc(slices.Clone(r.isr), func(id int32) bool {
			f := r.followers[id]
			return id != p.opts.ID && (f == nil || f.end != end && now.Sub(f.caughtUp) > p.opts.LagTime)
		})
		if len(isr) < len(r.isr) {
			p.alterISR(r, isr, false)
		}
	}
}
