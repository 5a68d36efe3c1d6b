package restore

import (
	"math"

	"baton/cluster"
	"baton/cluster/brokerstate"
	"baton/controller/api"
	"baton/isr"
	"baton/partition"
)

// A leader that has restarted accepts an outdated state, and its followers ignore that state with the same error code as one that they
// already have. One of them may still lead in a newer epoch, and nothing shows that. So when one partition has shown that ZooKeeper is
// outdated (newer_epochs.go), the followers of all states that this controller has not written are asked once whether they lead.
// A newer epoch alone proves nothing against the leader, because that follower may have fallen behind.

// followerCheck is the progress of asking all followers whether they lead, for maxEpochsAsked partitions at a time.
type followerCheck struct {
	begun, asking bool
	next, end     int32 // the slots that are left
}

// beginFollowerCheck starts the check, at most once in a term.
func (ne *NewerEpochs) beginFollowerCheck() {
	if !ne.followers.begun {
		ne.followers = followerCheck{begun: true, end: int32(ne.env.Image.SlotsEnd())}
	}
}

// isInherited reports whether a partition has a leader of an earlier controller, which no replica has contradicted yet.
func (ne *NewerEpochs) isInherited(id partition.ID, p *cluster.Partition) bool {
	_, asked := ne.asked[id]
	return p != nil && p.Known && p.State.Leader != isr.NoLeader && p.State.ControllerEpoch != ne.env.Fence.Epoch &&
		ne.raised[id] == 0 && !asked
}

// checkFollowers asks the in-sync followers of the next inherited states whether they lead. One batch is in flight at a time. Only a
// question with the highest possible epoch makes the measurement find that out.
func (ne *NewerEpochs) checkFollowers() {
	c := &ne.followers
	if c.asking || c.next == c.end {
		return
	}
	logs := map[int32][]api.AskedLog{}
	for last := min(c.next+maxEpochsAsked, c.end); c.next < last; c.next++ {
		if _, p := ne.env.Image.At(c.next); p != nil && ne.isInherited(ne.env.Image.ID(c.next), p) {
			for _, b := range p.State.ISR {
				if b != p.State.Leader && !ne.env.Image.BrokerState(b).Is(brokerstate.Stalled) { // a stalled broker would delay each batch
					logs[b] = append(logs[b], api.AskedLog{ID: ne.env.Image.ID(c.next), Epoch: math.MaxInt32})
				}
			}
		}
	}
	if asks := ne.env.Measurements.AsksOf(logs); len(asks) > 0 {
		c.asking = true
		ne.env.Measurements.Measure(asks, epochsWait, ne.followersMeasured)
	}
}

// followersMeasured has each partition measured of which a follower says that it leads in a newer epoch. ZooKeeper has then lost a later
// state, and two brokers may accept writes. A broker that may only lead a deleted topic of the same name does not count.
func (ne *NewerEpochs) followersMeasured(logs []api.MeasuredLog) {
	ne.followers.asking = false
	for _, l := range logs {
		p := ne.env.Image.Partition(l.ID)
		if ne.isInherited(l.ID, p) && l.Leads && l.Sent > p.State.LeaderEpoch && !ne.mayLeadDeletedTopic(l.ID, p, l.Broker) {
			ne.noteAhead(l.ID)
		}
	}
}

// mayLeadDeletedTopic reports whether an in-sync follower may have answered for an earlier topic of the same name. With topic ids, it
// rejects the state then. Without them, it can still be in the first ISR, which has all live replicas before they have fetched.
func (ne *NewerEpochs) mayLeadDeletedTopic(id partition.ID, p *cluster.Partition, broker int32) bool {
	return !ne.env.Outbox.HasAccepted(broker, p.Slot()) || ne.env.Image.Topic(id.Topic).ID.IsZero() && p.State.LeaderEpoch == 0
}
