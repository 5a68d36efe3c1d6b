package rolling

import (
	"fmt"
	"slices"

	"baton/analysis/snapshot"
	"baton/analysis/whatif"
	"baton/cluster/brokerstate"
	"baton/internal/topiclist"
	"baton/isr"
	"baton/partition"
)

// This file says whether replicas and restarted brokers work.

// serving is what a run needs of a broker.
const serving = brokerstate.Work | brokerstate.BeTrusted

func isAvailable(d *snapshot.Document, p *snapshot.Partition, id int32) bool {
	return d.BrokerState(id).May(serving) && !slices.Contains(p.FailedDirs, id) && !slices.Contains(p.OtherTopicID, id) &&
		(id != p.Leader || p.Refusal == "")
}

// lags leaves out the replicas that a reassignment adds or removes.
func lags(p *snapshot.Partition, id int32) bool {
	return !p.New && !slices.Contains(p.ISR, id) && !slices.Contains(p.Adding, id) && !slices.Contains(p.Removing, id)
}

// canCatchUp reports whether a replica works, and has a leader that works or is about to get one.
func canCatchUp(d *snapshot.Document, p *snapshot.Partition, id int32) bool {
	available := func(id int32) bool { return isAvailable(d, p, id) }
	if p.Leader == isr.NoLeader {
		return available(id) && !p.LostRecords && slices.ContainsFunc(p.ISR, available)
	}
	return available(id) && available(p.Leader)
}

// only returns a document with copies of some partitions. It keeps all topics.
func only(d *snapshot.Document, keep func(*snapshot.Topic, *snapshot.Partition) bool) *snapshot.Document {
	out := *d
	out.Topics = slices.Clone(d.Topics)
	for i := range d.Topics {
		t := &d.Topics[i]
		out.Topics[i].Partitions = nil
		for j := range t.Partitions {
			if keep(t, &t.Partitions[j]) {
				out.Topics[i].Partitions = append(out.Topics[i].Partitions, t.Partitions[j])
			}
		}
	}
	return &out
}

// whyNotServing says why restarted brokers do not do all their work. They cannot follow a leader that needs its own restart, if that is
// one of the later brokers.
func whyNotServing(d *snapshot.Document, ids, later []int32, accept whatif.Accept) string {
	for _, id := range ids {
		if why := whyNot(d, id, serving); why != "" {
			return why
		}
		if b := d.Broker(id); b.SilentLeader != "" && b.NoNewConnection == "" {
			return fmt.Sprintf("broker %d does not say whether it leads: %s", id, b.SilentLeader)
		}
	}
	accepted := topiclist.Of(accept.Offline...)
	catchesUp := func(_ *snapshot.Topic, p *snapshot.Partition) bool {
		return slices.ContainsFunc(p.Replicas, func(id int32) bool { return lags(p, id) && slices.Contains(ids, id) && canCatchUp(d, p, id) })
	}
	if reason := whatif.WhyNotInSync(only(d, catchesUp), ids, whatif.Accept{}); reason != nil {
		return reason.String()
	}
	rest := only(d, func(t *snapshot.Topic, p *snapshot.Partition) bool {
		return hasAny(p.Replicas, ids) && !accepted.Has(t.Name) && (!slices.Contains(later, p.Leader) || isAvailable(d, p, p.Leader))
	})
	if reason := whatif.WhyNotInSync(rest, ids, whatif.Accept{}); reason != nil {
		return reason.WithFlag()
	}
	for t, p := range rest.AllPartitions() {
		if p.Refusal != "" && slices.Contains(ids, p.Leader) {
			return fmt.Sprintf("broker %d refuses to lead %v; to accept this: %s", p.Leader, partition.ID{Topic: t.Name, Number: p.Number},
				whatif.Accept{Offline: []string{t.Name}}.Flags())
		}
	}
	return ""
}
