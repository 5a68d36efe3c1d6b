package planner

import (
	"math"

	"baton/cluster"
	"baton/isr"
	"baton/partition"
)

// A leader that has restarted accepts an outdated state, and its followers ignore that state with the same error code as one that they
// already have. One of them may still lead in a newer epoch, and nothing shows that. So when one partition has shown that ZooKeeper is
// outdated (newer_epochs.go), the followers of all states that this controller has not written are asked once for their leader epochs.
//
// Only in-sync followers count, because another one may have its epoch from a deleted topic of the same name.

// followerCheck is the progress of that check, which asks for maxEpochsAsked partitions at a time.
type followerCheck struct {
	begun, asking bool
	next, end     int32 // the slots that are left
}

func (ne *newerEpochs) beginFollowerCheck() {
	if !ne.followers.begun {
		ne.followers = followerCheck{begun: true, end: int32(ne.ctx.Image.SlotsEnd())}
	}
}

// isInherited reports whether a partition has a leader of an earlier controller, which no replica has contradicted yet.
func (ne *newerEpochs) isInherited(id partition.ID, p *cluster.Partition) bool {
	_, asked := ne.asked[id]
	return p != nil && p.Known && p.State.Leader != isr.NoLeader && p.State.ControllerEpoch != ne.ctx.Fence.Epoch &&
		ne.raised[id] == 0 && !asked
}

// checkFollowers asks the followers of the next partitions.
func (ne *newerEpochs) checkFollowers() {
	c := &ne.followers
	if c.asking || c.next == c.end {
		return
	}
	logs := map[int32][]AskedLog{}
	for last := min(c.next+maxEpochsAsked, c.end); c.next < last; c.next++ {
		if _, p := ne.ctx.Image.At(c.next); p != nil && ne.isInherited(ne.ctx.Image.ID(c.next), p) {
			for _, b := range p.State.ISR.Filter(func(b int32) bool { return b != p.State.Leader }) {
				logs[b] = append(logs[b], AskedLog{ID: ne.ctx.Image.ID(c.next), Epoch: math.MaxInt32})
			}
		}
	}
	if asks := ne.ctx.Measurements.AsksOf(logs); len(asks) > 0 {
		c.asking = true
		ne.ctx.Measurements.Measure(asks, epochsWait, ne.followersMeasured)
	}
}

func (ne *newerEpochs) followersMeasured(logs []MeasuredLog) {
	ne.followers.asking = false
	for _, l := range logs {
		// A broker that has rejected the state for its topic id has answered for the log of another topic.
		if p := ne.ctx.Image.Partition(l.ID); ne.isInherited(l.ID, p) && l.WasSent && l.Sent > p.State.LeaderEpoch &&
			ne.ctx.Outbox.HasAccepted(l.Broker, p.Slot()) {
			ne.noteKnown(l.ID, l.Broker)
		}
	}
}
