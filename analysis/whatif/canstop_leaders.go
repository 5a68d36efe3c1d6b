package whatif

import (
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/partition"
)

// addDoubtedLeaders adds the partitions that would lose an in-sync follower while their leader is not known to lead. The simulation has
// counted on that leader, and the follower could not return to the ISR, although it may have the only usable log.
func (v *Verdict) addDoubtedLeaders(doc *snapshot.Document) {
	reason := topicReason{Reason: counted("has", "have", "a leader that refuses to lead or does not answer")}
	reason.First = "repair that leader: `baton status` says how"
	for t, p := range doc.AllPartitions() {
		leader := doc.Broker(p.Leader)
		if leader == nil || v.stops(leader.ID) || t.Marked || t.Deleting || !slices.ContainsFunc(p.ISR, v.stops) {
			continue
		}
		// A broker that is not trusted has a reason of its own, and one that takes no new connections may still serve its clients.
		silent := leader.SilentLeader != "" && leader.State().May(brokerstate.BeTrusted) && leader.NoNewConnection == ""
		if (silent || p.Refusal != "" || p.ConsumerRefusal != "") && !v.accepts(t.Name, p.Replicas) {
			reason.add(partition.ID{Topic: t.Name, Number: p.Number})
		}
	}
	if reason.Count > 0 {
		reason.acceptTopics(AcceptOffline, reason.topics)
		v.Reasons = append(v.Reasons, reason.Reason)
	}
}
