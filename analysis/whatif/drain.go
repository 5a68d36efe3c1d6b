package whatif

import (
	"fmt"
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/internal/topiclist"
	"baton/isr"
	"baton/partition"
)

// DrainPlan is what happens when brokers are drained.
type DrainPlan struct {
	Brokers []int32 `json:"brokers"`
	Leads   int     `json:"leaders"` // partitions that the brokers lead now
	Moves   int     `json:"moves"`   // those of them that get another leader
	Staying *Reason `json:"staying"` // the others, null if there are none
	Leaders []Gain  `json:"newLeaders"`
	Job     string  `json:"job,omitempty"` // what the drain means for the job
	// Stalled are those of the brokers that also leave the ISRs, which can lose records that were written with acks=1.
	Stalled []int32 `json:"stalledBrokers,omitempty"`
}

// Drain returns which partitions would get another leader if the brokers were drained.
func Drain(doc *snapshot.Document, ids []int32) (*DrainPlan, error) {
	if err := checkBrokerIDs(doc, ids); err != nil {
		return nil, err
	}
	mem := doc.Memory()
	for _, id := range ids {
		mem.Image.SetDrained(id, true)
	}
	out := &DrainPlan{Brokers: ids, Job: jobWhileDrained(doc, ids)}
	for _, id := range ids {
		if doc.BrokerState(id).Is(brokerstate.Stalled) {
			out.Stalled = append(out.Stalled, id)
		}
	}
	before, gains := map[int32]int{}, map[int32]int{}
	stay := counted("has", "have", "no other in-sync replica that can lead")
	for i := range mem.Topics {
		t := &mem.Topics[i]
		if t.Deleting || t.Marked && mem.Settings.DeleteTopics {
			continue
		}
		for j := range t.Partitions {
			p := &t.Partitions[j]
			if !p.Known {
				continue
			}
			before[p.State.Leader]++
			if !slices.Contains(ids, p.State.Leader) {
				continue
			}
			out.Leads++
			next, ok := partition.Drain(partition.Input{Replicas: p.VisibleAssignment().Replicas, Current: p.State.LeaderAndISR,
				Drained: mem.Image.ElectedLast(), Gaps: p.Gaps(),
				Standing: func(id int32) partition.ReplicaStatus {
					if mem.Image.BrokerState(id).Is(brokerstate.Suspected) {
						return partition.Unreadable
					}
					return mem.Image.ReplicaStatus(p, id)
				}})
			if !ok || t.Held != "" || p.StateError() != "" {
				stay.add(partition.ID{Topic: t.Name, Number: p.Number})
				continue
			}
			out.Moves++
			gains[next.Leader]++
		}
	}
	if stay.Count > 0 {
		out.Staying = &stay
	}
	out.Leaders = leaderChanges(before, gains)
	return out, nil
}

// WhyNotInSync returns why a replica on one of the brokers is not in sync, nil if all are. It does not count replicas for which a restarted broker would
// wait in vain: those of offline partitions without an in-sync replica that can lead, of topics that are being deleted, and those that a reassignment
// adds or removes. Nor does it count the topics in accept.Offline.
func WhyNotInSync(doc *snapshot.Document, ids []int32, accept Accept) *Reason {
	for _, id := range ids {
		if why := doc.Broker(id).State().WhyNot(brokerstate.Work); why != "" { // its ISRs may be from before its process ended
			return &Reason{Text: fmt.Sprintf("broker %d %s", id, why)}
		}
	}
	on := "on them"
	if len(ids) == 1 {
		on = fmt.Sprintf("on broker %d", ids[0])
	}
	behind, failed := topicReason{Reason: are("not in sync " + on)}, topicReason{Reason: are("in a failed log directory " + on)}
	accepted := topiclist.Of(accept.Offline...)
	for t, p := range doc.AllPartitions() {
		if t.Marked || t.Deleting || accepted.Has(t.Name) {
			continue
		}
		if !p.New && p.Leader == isr.NoLeader && !canBeLed(doc, p) {
			continue
		}
		for _, r := range p.Replicas {
			if !slices.Contains(ids, r) || slices.Contains(p.ISR, r) || slices.Contains(p.Removing, r) || slices.Contains(p.Adding, r) {
				continue
			}
			reason := &behind
			if slices.Contains(p.FailedDirs, r) {
				reason = &failed
			}
			reason.add(partition.ID{Topic: t.Name, Number: p.Number})
			break
		}
	}
	for _, r := range []topicReason{failed, behind} {
		if r.Count > 0 {
			r.acceptTopics(AcceptOffline, r.topics)
			return &r.Reason
		}
	}
	return nil
}
