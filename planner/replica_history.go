package planner

import (
	"baton/cluster"
	"baton/partition"
)

// An election after a failure waits for nothing, not even right after a claim. So /baton/brokers also has the replicas that it
// should avoid.

// maxRecordedReplicas keeps /baton/brokers below half the size limit of a znode, even if all topics have the longest names.
const maxRecordedReplicas = 1_000

// IncompleteReplicas are the replicas of one partition that lack records, although its state does not show that.
type IncompleteReplicas struct {
	ID      partition.ID
	Created int64 // the czxid of the topic's znode
	Gaps    partition.Gaps
	Copies  []int32 // a job has added them, and they have not been in sync
}

// recordReplicasOf has the incomplete replicas of a partition written with the next tick.
func (bh *brokerHistory) recordReplicasOf(p *cluster.Partition) {
	bh.incomplete.Add(p.Slot())
	bh.saveAt(bh.m.now)
}

func (bh *brokerHistory) hasReplicasOf(p *cluster.Partition) bool { return bh.incomplete.Has(p.Slot()) }

func (bh *brokerHistory) recordedPartitions() cluster.Slots { return bh.incomplete.Clone() }

func (bh *brokerHistory) addIncomplete(h *BrokerHistory) {
	room := maxRecordedReplicas
	for _, slot := range bh.incomplete.List() {
		t, p := bh.m.image.At(slot)
		switch n := len(p.Gaps()) + len(p.UnfinishedCopies()); {
		case n == 0:
			bh.incomplete.Remove(slot)
		case n <= room:
			room -= n
			h.Incomplete = append(h.Incomplete, IncompleteReplicas{bh.m.image.ID(slot), t.Created, p.Gaps(), p.UnfinishedCopies()})
		}
	}
}

// loadIncomplete puts the recorded replicas into the image. Under another controller, they may have been refilled since.
func (bh *brokerHistory) loadIncomplete(h *BrokerHistory) {
	for _, r := range h.Incomplete {
		if p := bh.m.image.Partition(r.ID); p != nil && !bh.replaced && bh.m.image.Topic(r.ID.Topic).Created == r.Created {
			if bh.m.settings.ReadLogStarts { // only a comparison ends a gap
				p.SetGaps(r.Gaps)
			}
			p.SetUnfinishedCopies(r.Copies)
			bh.incomplete.Add(p.Slot())
		}
	}
}
