package partition

import "baton/isr"

// A drained broker keeps its replicas and stays in the ISR. It becomes a leader only if no other replica can, and Drain moves its leaderships to
// other in-sync replicas.

// Drained: the leader's broker is drained, and another in-sync replica takes over.
const Drained Strategy = "drained"

func (in *Input) isDrained(id int32) bool { return in.Drained != nil && in.Drained(id) }

// inElectionOrder returns replicas in the order in which they are elected: those on drained brokers come late, and those with a gap last.
func (in *Input) inElectionOrder(replicas []int32) []int32 {
	if in.Drained != nil {
		replicas = DrainedLast(replicas, in.Drained)
	}
	return in.Gaps.CompleteFirst(replicas)
}

// DrainedLast returns the replicas in the same order, but those on drained brokers last.
func DrainedLast(replicas []int32, drained func(id int32) bool) []int32 {
	var first, last []int32
	for _, id := range replicas {
		if drained(id) {
			last = append(last, id)
		} else {
			first = append(first, id)
		}
	}
	return append(first, last...)
}

// Drain moves leadership from a drained broker to the first replica that is alive, in the ISR and not drained. ok is false if the leader is not on a
// drained broker, or if there is no such replica.
func Drain(in Input) (out isr.LeaderAndISR, ok bool) {
	if cur := in.Current; cur.Leader == isr.NoLeader || !in.isDrained(cur.Leader) {
		return cur, false
	}
	for _, id := range in.Replicas {
		if out, ok := TransferLeadership(in, id); ok {
			return out, true
		}
	}
	return in.Current, false
}
