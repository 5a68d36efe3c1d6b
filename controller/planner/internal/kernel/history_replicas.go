package kernel

import (
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// An election after a failure waits for nothing, not even right after a claim. So /baton/brokers also has the replicas that it
// should avoid.

// maxRecordedReplicas keeps /baton/brokers below half the size limit of a znode, even if all topics have the longest names.
const maxRecordedReplicas = 1_000

// RecordReplicasOf has the incomplete replicas of a partition written with the next tick.
func (bh *History) RecordReplicasOf(p *cluster.Partition) {
	bh.incomplete.Add(p.Slot())
	bh.saveAt(bh.ctx.Now)
}

// LacksProof reports whether a copy is known to have been in no ISR, and the record does not say so for the present state.
func (bh *History) LacksProof(p *cluster.Partition) bool {
	upTo, recorded := bh.provenUpTo[p.Slot()]
	return len(p.NeverInSync()) > 0 && (!recorded || upTo != p.State.PartitionEpoch)
}

// RecordedPartitions returns the partitions whose incomplete replicas are recorded.
func (bh *History) RecordedPartitions() cluster.Slots { return bh.incomplete.Clone() }

// addIncomplete adds the replicas with gaps and the unfinished copies to a history that is about to be written, and forgets the partitions
// that have none left. The room is limited, so those come first that the next Baton cannot find otherwise. That a copy was never in sync is
// stored with the state's version, because it holds only up to that one.
func (bh *History) addIncomplete(h *api.BrokerHistory) {
	room := maxRecordedReplicas
	var first, last []int32
	for _, slot := range bh.incomplete.List() {
		if _, p := bh.ctx.Image.At(slot); len(p.Gaps()) > 0 || !p.Assignment.Reassigning() {
			first = append(first, slot)
		} else {
			last = append(last, slot) // the next Baton finds running copies without the record, too
		}
	}
	bh.provenUpTo = map[int32]epoch.Partition{}
	for _, slot := range slices.Concat(first, last) {
		t, p := bh.ctx.Image.At(slot)
		r := api.IncompleteReplicas{ID: bh.ctx.Image.ID(slot), Created: t.Created, Gaps: p.Gaps(), Copies: p.UnfinishedCopies()}
		if len(p.NeverInSync()) > 0 {
			r.NeverInSync, r.UpTo = p.NeverInSync(), p.State.PartitionEpoch
			bh.provenUpTo[slot] = r.UpTo
		}
		switch n := len(p.Gaps()) + len(p.UnfinishedCopies()); {
		case n == 0:
			bh.incomplete.Remove(slot)
		case n <= room:
			room -= n
			h.Incomplete = append(h.Incomplete, r)
		}
	}
}

// loadIncomplete puts the recorded gaps and unfinished copies into the image, so that elections avoid these replicas after a failover, too.
// An entry about an earlier topic of the same name is ignored.
func (bh *History) loadIncomplete(h *api.BrokerHistory) {
	for _, r := range h.Incomplete {
		if p := bh.ctx.Image.Partition(r.ID); p != nil && bh.ctx.Image.Topic(r.ID.Topic).Created == r.Created {
			if bh.ctx.Settings.ReadLogStarts { // only a comparison ends a gap
				p.SetGaps(bh.remainingGaps(p, r.Gaps))
			}
			bh.incomplete.Add(p.Slot())
		}
		bh.loadCopiesOf(r)
	}
}

// remainingGaps returns the recorded gaps that may still exist. If another controller was active since, a broker that has restarted may
// have been refilled, and retention may have passed any gap. That of a leader stays until it is reported, because no comparison finds it.
func (bh *History) remainingGaps(p *cluster.Partition, recorded partition.Gaps) (out partition.Gaps) {
	if !bh.replaced {
		return recorded
	}
	for _, g := range recorded {
		if b := bh.ctx.Image.Broker(g.Broker); b != nil && b.Epoch == g.Epoch || g.Broker == p.State.Leader {
			g.Possible = true
			out = append(out, g)
		}
	}
	return out
}

// loadCopiesOf marks the recorded copies. If the state was written at most once since, it shows each ISR that they can have been in. Then
// it does not matter which controllers were active.
func (bh *History) loadCopiesOf(r api.IncompleteReplicas) {
	p := bh.ctx.Image.Partition(r.ID)
	if p == nil || bh.ctx.Image.Topic(r.ID.Topic).Created != r.Created {
		return
	}
	if v := p.State.PartitionEpoch; !p.Known || p.StateError() != "" || v != r.UpTo && v != r.UpTo+1 {
		r.NeverInSync = nil
	}
	if bh.replaced {
		r.Copies = r.NeverInSync
	}
	if copies := isr.Set(r.Copies).Filter(func(b int32) bool { return !p.State.ISR.Has(b) }); len(copies) > 0 {
		p.SetUnfinishedCopies(copies)
		p.SetNeverInSync(r.NeverInSync)
		bh.incomplete.Add(p.Slot())
	}
}
