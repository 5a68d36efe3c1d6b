package planner

import (
	"slices"

	"baton/epoch"
	"baton/internal/base/ordered"
	"baton/isr"
	"baton/partition"
)

// While an election of newer_epochs.go waits, ZooKeeper names a leader, so the partition looks healthy. This file tells the verdict.

// unled is a measurement which has shown that the leader of a partition's state does not lead.
type unled struct {
	epoch   epoch.Leader
	at      Millis
	awaited isr.Set
}

// unledFor is how long that counts. It covers the next two measurements and the pause before them.
const unledFor Millis = 3 * epochsWait

// noteUnled records a partition whose election waits, if its leader has answered the first measurement as a follower.
func (ne *newerEpochs) noteUnled(f FencedLeader, leader int32, awaited isr.Set, earlier []MeasuredLog) {
	if slices.ContainsFunc(earlier, func(l MeasuredLog) bool { return l.Broker == leader && l.WasSent && !l.Leads }) {
		ne.unled[f.ID] = unled{f.Epoch, ne.ctx.Now, awaited}
	}
}

// unledPartitions returns these partitions, and the brokers that they wait for. Both are sorted.
func (ne *newerEpochs) unledPartitions() (ids []partition.ID, awaited []int32) {
	for _, id := range ordered.KeysFunc(ne.unled, partition.Compare) {
		if u := ne.unled[id]; ne.ctx.Now < u.at+unledFor && ne.ctx.Image.Partition(id).State.LeaderEpoch == u.epoch {
			ids, awaited = append(ids, id), append(awaited, u.awaited...)
		}
	}
	slices.Sort(awaited)
	return ids, slices.Compact(awaited)
}
