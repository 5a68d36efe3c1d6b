package coresim

import (
	"slices"

	"baton/controller/api"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
	"baton/testbed/judge/exemption"
)

// plog is one replica's log.
type plog struct {
	recs  []rec
	czxid int64 // of the topic that it was made for
	// obsolete: its topic was deleted without waiting for its broker.
	obsolete bool
	revived  bool  // a late request has created it again after its deletion
	start    int64 // how many of the oldest records it lacks; they lie before recs
	// high is the replica's own high watermark. A crash sets it back to checkpoint, which the broker writes every few seconds.
	high, checkpoint int
	segments
}

// checkpointEvery is replica.high.watermark.checkpoint.interval.ms.
const checkpointEvery api.Millis = 5_000

// truncate cuts a log off at an offset.
func (l *plog) truncate(end int) {
	l.recs, l.high, l.checkpoint = l.recs[:end], min(l.high, end), min(l.checkpoint, end)
}

func (b *broker) writeCheckpoints() {
	for _, l := range b.logs {
		l.checkpoint = l.high
	}
}

type rec struct {
	epoch epoch.Leader
	id    int
}

// written is what has become of a record.
type written struct {
	epoch  epoch.Leader
	offset int64
	// copies is the size of the ISR that has committed it first, 0 if none has.
	copies int
	// fetchedUnseen are the followers that have fetched it outside the ISR, and without a ZooKeeper session.
	fetchedUnseen isr.Set
}

// fetch copies from the leader, if that one leads in the same epoch. What diverges is
// cut off first (KIP-101). The leader learns the log end as it was before the copy.
// As in Kafka, neither of the two needs a ZooKeeper session for that.
func (p *process) fetch(id partition.ID, h *hosted) {
	s := p.b.s
	leader := s.broker(h.leader)
	if leader.proc == nil || s.r.chance(s.p.fetchFails) && !s.healed || s.lags(p.b.id, id) {
		return
	}
	if p.isStalled() || leader.proc.isStalled() || s.restore.holdsBack(p.b.id, id) {
		return
	}
	lh := leader.proc.parts[id]
	if lh == nil || !lh.leading || lh.epoch != h.epoch || !slices.Contains(lh.replicas, p.b.id) {
		return
	}
	mine, theirs := p.b.logs[id], leader.logs[id]
	mine.start = max(mine.start, theirs.start) // a follower deletes what its leader lacks
	if mine.missing > 0 {
		p.copySegments(id)
		return
	}
	n := 0
	for n < len(mine.recs) && n < len(theirs.recs) && mine.recs[n] == theirs.recs[n] {
		n++
	}
	if !h.truncated || n < len(mine.recs) {
		h.truncated = true
		mine.truncate(n)
	}
	lh.ends[p.b.id], lh.fetched[p.b.id] = n, s.now
	upto := min(len(theirs.recs), n+5)
	mine.recs = append(mine.recs[:n:n], theirs.recs[n:upto]...)
	mine.high = min(theirs.high, upto)
	if upto > n && s.zk.brokers[leader.id] == nil {
		s.mark("fetched-from-unregistered-leader")
	}
	for _, r := range mine.recs[n:] {
		if w := s.written[r.id]; s.zk.brokers[p.b.id] == nil && !lh.isr.Has(p.b.id) {
			w.fetchedUnseen = append(w.fetchedUnseen, p.b.id)
		}
	}
}

// advance moves the high watermark to what the whole ISR has, members just asked for
// included, and acknowledges.
func (p *process) advance(id partition.ID, h *hosted) {
	if h.writing {
		return
	}
	if len(h.isr) < p.b.s.copies(h.replicas) {
		return
	}
	l := p.b.logs[id]
	high := len(l.recs)
	for _, set := range []isr.Set{h.isr, h.pending} {
		for _, m := range set {
			if m != p.b.id {
				high = min(high, h.ends[m])
			}
		}
	}
	for h.high < high {
		r := l.recs[h.high]
		p.b.s.confirmCopies(id, r.id, h.isr)
		// The producer of a record from before an unclean election has had its answer, and gets no second one.
		if unclean := p.b.s.excuses.replaced[id]; r.epoch >= unclean || h.epoch < unclean {
			p.b.s.giveUpLateRecord(id, r.id, h)
			p.b.s.acknowledge(id, r.id, h.epoch)
		}
		if e, revived := p.b.s.excuses.revived[bounce{id, p.b.id}]; revived && e == h.epoch {
			p.b.s.excuses.records[r.id] = exemption.LateRequest
		}
		h.high++
		l.high = max(l.high, h.high)
		p.b.s.noteCommitted(id, r.id, len(h.isr))
	}
}

// acknowledge remembers a record that a producer was told is safe.
func (s *sim) acknowledge(id partition.ID, record int, in epoch.Leader) {
	if in < s.excuses.unclean[id] && !slices.Contains(s.acked[id], record) { // by a leader that does not know of that election yet
		s.excuses.records[record] = exemption.UncleanAllowed
	} else if in >= s.excuses.unclean[id] && s.excuses.records[record] == exemption.UncleanAllowed {
		delete(s.excuses.records, record)
	}
	if !slices.Contains(s.acked[id], record) {
		s.acked[id] = append(s.acked[id], record)
	}
}

// produce appends a record to whoever believes to lead; producers are not exact either.
func (s *sim) produce() {
	s.after(s.r.between(100, 300), func() {
		if !s.healed {
			s.produce()
		}
		pick(&s.r, s.brokers).acceptRecords()
	})
}

func (b *broker) acceptRecords() {
	s := b.s
	if b.proc == nil || b.proc.isStalled() && !b.proc.stall.accepts {
		return
	}
	for _, id := range ordered.KeysFunc(b.proc.parts, partition.Compare) {
		if h := b.proc.parts[id]; h.leading && s.r.chance(70) {
			s.record++
			l := b.logs[id]
			s.written[s.record] = &written{epoch: h.epoch, offset: int64(len(l.recs))}
			l.recs = append(l.recs, rec{h.epoch, s.record})
		}
	}
}

// wanted is the ISR a leader would like to have, nil if it is content.
func (p *process) wanted(h *hosted, id partition.ID) isr.Set {
	s, end := p.b.s, len(p.b.logs[id].recs)
	if h.frozen || s.now-h.since < 1500 {
		return nil
	}
	next := h.isr.Filter(func(m int32) bool {
		at, ok := h.fetched[m]
		return m == p.b.id || ok && s.now-at < 2500
	})
	if next.Equal(h.isr) {
		for _, m := range h.replicas {
			if at, ok := h.fetched[m]; ok && !h.isr.Has(m) && s.now-at < 700 && h.ends[m] >= end && (p.b.old || slices.Contains(p.live, m)) {
				return append(next, m)
			}
		}
		return nil
	}
	return next
}

// askISR sends one AlterPartition for all partitions that want another ISR; what was
// asked for stays asked for until it is answered.
func (p *process) askISR() {
	if p.asking {
		return
	}
	call := api.AlterPartition{Broker: p.b.id, BrokerEpoch: p.epoch, Version: p.b.version}
	for _, id := range ordered.KeysFunc(p.parts, partition.Compare) {
		h := p.parts[id]
		if !h.leading || h.frozen {
			continue
		}
		if h.pending == nil {
			h.pending = p.wanted(h, id)
		}
		if h.pending == nil {
			continue
		}
		call.Items = append(call.Items, api.AlterItem{
			Topic: id.Topic, TopicID: p.topicIDs[id.Topic].ID, Number: id.Number,
			Request: isr.AlterRequest{LeaderEpoch: h.epoch, PartitionEpoch: h.version, ISR: slices.Clone(h.pending)},
		})
	}
	if len(call.Items) == 0 {
		return
	}
	p.asking = true
	p.b.s.call(p, call, func(body api.ReplyBody) {
		p.asking = false
		if r, ok := body.(api.AlterPartitionReply); ok && p.alive && r.Err == nil {
			for i, it := range r.Items {
				p.altered(partition.ID{Topic: call.Items[i].Topic, Number: it.Number}, call.Items[i].Request, it)
			}
		}
	})
}

// altered is 08.3's table for 3.3 and later, and for 2.7 to 3.1.
func (p *process) altered(id partition.ID, asked isr.AlterRequest, it api.AlterItemReply) {
	h := p.parts[id]
	if h == nil || !h.leading || h.epoch != asked.LeaderEpoch {
		return
	}
	if it.Err == nil {
		if it.State.LeaderEpoch == h.epoch && it.State.PartitionEpoch >= h.version {
			h.isr, h.version, h.pending = it.State.ISR, it.State.PartitionEpoch, nil
		}
		return
	}
	p.b.s.mark("alter-refused-" + it.Err.Message)
	old := p.b.version == 0 // up to 3.1
	switch it.Err.Code {
	case 3, 74, 95:
		h.frozen = true
	case 42, 100:
		h.frozen = !old // else it is asked for again
	case 55, 107:
		if !old {
			h.pending = nil
		}
	}
}
