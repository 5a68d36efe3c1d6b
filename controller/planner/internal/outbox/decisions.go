package outbox

import (
	"slices"

	"baton/cluster"
)

// decisions knows which states no request may name yet, because they are held, unwritten or about to change.
type decisions struct {
	held, unwritten cluster.Slots // see held.go

	// These are only valid during Next.
	progress  Progress
	undecided *cluster.Slots // the partitions that no request contains, because their states may be about to change
	both      cluster.Slots  // the memory of undecided, if that is more than the writes in flight
}

// Progress is how far the decisions have come. Requests leave out states that are about to change, and wait for more while there is much to
// decide. The outbox only reads it, and only during the call of Next.
type Progress struct {
	Writing       *cluster.Slots    // partitions whose states are being written
	Pending       *cluster.Slots    // partitions that have to be decided
	Sliced        bool              // too many partitions were pending to decide them in one step
	Portion       *cluster.Slots    // planned changes that are sent together, when the last one is written; nil: none
	WritingTopics map[string]uint64 // not 0 for topics whose znodes are being written
	ElectsLeaders bool              // partitions that have lost their leader are pending, or new leaders are being written
	ShutdownWaits bool              // a broker waits for the answer to its ControlledShutdown
	LastSeq       uint64            // the requests get the numbers that follow
}

// backlog returns how many partitions are pending or being written.
func (pr *Progress) backlog() int { return pr.Pending.Len() + pr.Writing.Len() }

// createsPartitionsOf reports whether the first state of one of the topic's partitions is being written, or is about to be decided.
func (pr *Progress) createsPartitionsOf(t *cluster.Topic) bool {
	if len(t.Partitions) == 1 || pr.backlog() == 0 {
		return false
	}
	return slices.ContainsFunc(t.Partitions, func(p cluster.Partition) bool {
		return !p.Known && (pr.Writing.Has(p.Slot()) || pr.Pending.Has(p.Slot()))
	})
}

// manyPartitions is the number of partitions above which a change takes several transactions, so that it pays to wait for the rest.
const manyPartitions = 250

// findUndecided keeps the progress, and collects the partitions that requests leave out in this step, because they may be about to change.
func (d *decisions) findUndecided(pr Progress) {
	d.progress = pr
	d.undecided = pr.Writing
	if pr.Sliced || d.unwritten.Len() > 0 || pr.Portion != nil {
		d.both.Copy(pr.Writing)
		d.both.AddAll(&d.unwritten)
		if pr.Portion != nil {
			d.both.AddAll(pr.Portion)
		}
		if pr.Sliced {
			d.both.AddAll(pr.Pending)
		}
		d.undecided = &d.both
	}
}

// bulk reports whether there is more to decide than one step does, or many writes are in flight.
func (d *decisions) bulk() bool {
	return d.progress.Sliced || d.progress.Writing.Len() > manyPartitions
}

// isHeldBack reports whether a partition belongs to a portion of planned changes that is sent only when all of it is written.
func (d *decisions) isHeldBack(slot int32) bool {
	return d.progress.Portion != nil && d.progress.Portion.Has(slot)
}

// knowsUndecided reports whether a broker's metadata has all partitions whose states are about to change, so a request may leave them out.
func (d *decisions) knowsUndecided(q *brokerQueue) bool {
	if !q.knowsAll {
		return false
	}
	for slot := range q.metadata.AllExcept(&q.inMetadata) {
		if d.undecided.Has(slot) {
			return false
		}
	}
	return true
}

func (d *decisions) forget(slot int32) {
	d.held.Remove(slot)
	d.unwritten.Remove(slot)
}
