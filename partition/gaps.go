package partition

import (
	"cmp"
	"slices"

	"baton/epoch"
)

// The ISR only says where logs end. A replica that has lost its oldest segments stays in sync, and once it leads, its followers delete the
// same records. So it is elected last, and no leader is moved to it on purpose. No election waits because of that.

// Gap is the oldest records of a partition, which one replica lacks although the topic's settings keep them.
type Gap struct {
	Broker int32        `json:"broker"`      // the broker of the replica
	Epoch  epoch.Broker `json:"brokerEpoch"` // the registration under which its log was read
	From   int64        `json:"from"`        // the first offset that it lacks
	To     int64        `json:"logStart"`    // where its log begins
	// The topic is compacted, so not every offset has a record.
	Compacted bool `json:"compacted,omitempty"`
	// An earlier retention may have deleted these records, or a DeleteRecords request that the leader has missed.
	Possible bool `json:"possible,omitempty"`
}

// Records returns how many records the replica has lost at least.
func (g Gap) Records() int64 {
	switch {
	case g.Possible:
		return 0
	case g.Compacted:
		return 1
	}
	return g.To - g.From
}

// Gaps are those of one partition, at most one for each replica. Nearly all partitions have none.
type Gaps []Gap

// Of returns the gap of a replica, or the zero value.
func (all Gaps) Of(broker int32) Gap {
	for _, g := range all {
		if g.Broker == broker {
			return g
		}
	}
	return Gap{}
}

// Has reports whether a replica lacks its oldest records.
func (all Gaps) Has(broker int32) bool { return all.Of(broker).To > 0 }

// CompleteFirst returns the complete replicas in the same order, and then the others by how much they lack.
func (all Gaps) CompleteFirst(replicas []int32) []int32 {
	if len(all) == 0 {
		return replicas
	}
	replicas = slices.Clone(replicas)
	slices.SortStableFunc(replicas, func(a, b int32) int { return cmp.Compare(all.Of(a).To, all.Of(b).To) })
	return replicas
}

// Above returns the gaps that remain when the partition has lost all records below an offset.
func (all Gaps) Above(offset int64) (out Gaps) {
	for _, g := range all {
		if g.From = max(g.From, offset); g.From < g.To {
			out = append(out, g)
		}
	}
	return out
}
