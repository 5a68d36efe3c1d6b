package coresim

import (
	"slices"

	"baton/controller/api"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
)

// successorWait is how long a new leader waits for its predecessor at least.
const successorWait api.Millis = 200

// handovers is what a Baton has to know for the order in which it tells old and new leaders.
type handovers struct {
	atClaim map[int32]epoch.Broker  // registrations at the claim
	leaders map[bounce]epoch.Broker // under which registration it told a broker to lead
	told    map[bounce]sentEpoch    // the newest leader epoch that it told a broker
}

type sentEpoch struct {
	conn  uint64
	epoch epoch.Leader
	leads bool
}

// ends reports whether the request ends a leadership of an older epoch.
func (s sentEpoch) ends(conn uint64, led epoch.Leader) bool {
	return s.conn == conn && s.epoch > led && !s.leads
}

func newHandovers(c api.Claimed) handovers {
	h := handovers{atClaim: map[int32]epoch.Broker{}, leaders: map[bounce]epoch.Broker{}, told: map[bounce]sentEpoch{}}
	for _, b := range c.Brokers {
		h.atClaim[b.ID] = b.Epoch
	}
	return h
}

// checkSuccessors: a leader that is online is told of its successor no later than the successor, unless it does not answer. Until then it would go on
// acknowledging records with acks=1 that it truncates afterwards.
func (b *baton) checkSuccessors(requests []api.Request) {
	type news struct {
		id partition.ID
		ps *api.PartitionState
	}
	var begin []news
	for _, r := range requests {
		if r.Kind != api.LeaderAndISR {
			continue
		}
		for _, t := range r.Topics {
			for _, ps := range t.Partitions {
				at := bounce{partition.ID{Topic: t.Name, Number: ps.Number}, r.Broker}
				if ps.State.Leader == isr.NoLeader {
					continue
				}
				if ps.State.Leader == r.Broker {
					b.handovers.leaders[at] = r.BrokerEpoch
					if old := b.handovers.told[at]; old.conn == 0 || old.epoch < ps.State.LeaderEpoch {
						begin = append(begin, news{at.id, ps})
					}
				}
				b.handovers.told[at] = sentEpoch{r.Conn, ps.State.LeaderEpoch, ps.State.Leader == r.Broker}
			}
		}
	}
	for _, n := range begin {
		if old := b.predecessor(n.id, n.ps); old >= 0 {
			b.s.failf(judge.A, "baton %d tells %d to lead %v in epoch %d, but has not told %d, which still leads",
				b.id, n.ps.State.Leader, n.id, n.ps.State.LeaderEpoch, old)
		}
	}
}

// predecessor returns a broker that leads a partition in an older epoch and was not told that this has ended, or -1.
func (b *baton) predecessor(id partition.ID, ps *api.PartitionState) int32 {
	n := b.s.zk.states[id]
	if n == nil || ps.State.ControllerEpoch != b.fence.Epoch || b.s.now-n.at >= successorWait {
		return -1
	}
	if int32(ps.State.PartitionEpoch) != n.version {
		return -1 // the time of the election is unknown: the state was written again
	}
	for _, m := range b.s.zk.replicas(id) {
		ch, at := b.chans[m], bounce{id, m}
		if node := b.s.zk.brokers[m]; node == nil || epoch.Broker(node.czxid) != ch.registration() {
			continue // it rejects all requests until the controller knows its new registration
		}
		if m == ps.State.Leader || !ch.up || !ch.proc.alive || b.handovers.leaders[at] != ch.epoch && (b.handovers.atClaim[m] != ch.epoch || !b.ledBefore(n, m, ch.epoch)) {
			continue
		}
		h := ch.proc.parts[id]
		if h != nil && h.leading && h.epoch < ps.State.LeaderEpoch && !b.handovers.told[at].ends(ch.conn, h.epoch) &&
			!exemption.ReplacedController.If(ch.proc.maxEpoch > b.fence.Epoch) {
			return m
		}
	}
	return -1
}

func (ch *channel) registration() epoch.Broker {
	if ch == nil {
		return epoch.UnknownBroker
	}
	return ch.epoch
}

// ledBefore reports whether a broker leads according to the last state of another controller, under its present registration. If it has registered
// since it began to lead, it counts as restarted.
func (b *baton) ledBefore(n *stateNode, broker int32, registration epoch.Broker) bool {
	var last *partition.State
	for _, v := range slices.Backward(ordered.Keys(n.history)) {
		switch st := n.history[v]; {
		case last == nil && st.ControllerEpoch < b.fence.Epoch:
			last = &st
		case last == nil || st.LeaderEpoch == last.LeaderEpoch:
		default:
			return last.Leader == broker && n.zxids[v+1] > int64(registration)
		}
	}
	return last != nil && last.Leader == broker && n.zxids[0] > int64(registration)
}
