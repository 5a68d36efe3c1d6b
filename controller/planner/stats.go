package planner

import (
	"cmp"
	"fmt"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/partition"
)

// AbandonedWaits returns the elections that Kafka's controller would make now, without the replicas for which this one waits.
func (m *Machine) AbandonedWaits() []api.ElectionLoss { return m.logComparisons.AbandonedWaits() }

// Stats counts everything again. The cost is proportional to the number of partitions. It changes no decision, and its lists are sorted, so
// that equal states give equal reports.
func (m *Machine) Stats() api.Stats {
	st := api.Stats{Topics: m.ctx.Image.TopicCount(), Brokers: map[int32]api.BrokerStats{}, Inflight: m.ctx.Scheduler.BeingWritten().Len(),
		OfflineStats: api.OfflineStats{Registered: registeredBrokers(m.ctx.Image)}}
	for _, t := range m.ctx.Image.Topics() {
		marked := m.topicDeletions.Queued(t)
		for i := range t.Partitions {
			m.countPartition(&st, t, &t.Partitions[i], marked)
		}
	}
	for _, b := range m.ctx.Image.Brokers() {
		if m.ctx.Outbox.Registered(b.ID) {
			partitions, requests := m.ctx.Outbox.Backlog(b.ID)
			st.Brokers[b.ID] = api.BrokerStats{Connected: m.ctx.Outbox.Connected(b.ID), Untold: partitions, Requests: requests,
				Withheld: m.ctx.Outbox.Withholds(b.ID)}
		}
	}
	m.suspicions.AddToStats(&st)
	m.stuckISRs.AddToStats(&st)
	st.Rejected, st.Forgotten = m.ctx.Outbox.Rejected(), m.forgottenBrokers.Status()
	m.topicDeletions.CountDeletions(&st)
	m.uncleanRecovery.CountRecoveries(&st.Rescues)
	m.logComparisons.ComparisonStats(&st)
	for name, why := range m.ctx.BadTopics {
		st.Bad = append(st.Bad, api.Bad{Path: "/brokers/topics/" + name, Reason: why})
	}
	for _, bad := range m.ctx.Unreadable {
		st.Bad = append(st.Bad, bad...)
	}
	st.Unknown = m.restore.Status()
	st.Removed = m.removedTopics.Names()
	slices.SortFunc(st.Bad, func(a, b api.Bad) int { return cmp.Compare(a.Path, b.Path) })
	return st
}

// countPartition adds one partition to the counters. partition.Condition judges its health, so that all reports agree. marked says that its
// topic is marked for deletion.
func (m *Machine) countPartition(st *api.Stats, t *cluster.Topic, p *cluster.Partition, marked bool) {
	st.Partitions++
	if p.Assignment.Reassigning() {
		st.Reassigning++
	}
	if p.StateError() != "" {
		st.Bad = append(st.Bad, api.Bad{Path: fmt.Sprintf("/brokers/topics/%s/partitions/%d/state", t.Name, p.Number), Reason: p.StateError()})
	}
	if p.Known {
		st.Led++
	}
	leader := p.State.Leader
	h := partition.Condition{
		Replicas: p.Assignment.Replicas, Adding: len(p.Assignment.Adding), Leader: leader, InSync: len(p.State.ISR),
		MinISR:       int(m.ctx.Settings.MinISR),
		LeaderOnline: m.ctx.Image.LeaderOnline(p), New: !p.Known, Marked: marked, Deleting: t.Deleting,
		PreferredIsNew: p.Assignment.PreferredIsNew(p.State.ISR),
	}.Health()
	if h.Offline {
		countOffline(st, m.ctx.Image, p)
	}
	if h.UnderReplicated {
		st.UnderReplicated++
	}
	if h.UnderMinISR {
		st.UnderMinISR++
	} else if p.Known && !t.Deleting && len(p.State.ISR) < int(m.ctx.Settings.MinISR) {
		st.FewReplicas++
	}
	if h.NotPreferred {
		st.Imbalanced++
	}
}

// UnconfirmedLeaders returns the partitions for which this controller has written a state with a broker as the leader, which the broker has
// not confirmed.
func (m *Machine) UnconfirmedLeaders(broker int32) (out []partition.ID) {
	for slot := range m.ctx.Image.HostedBy(broker).All() {
		if t, p := m.ctx.Image.At(slot); p.Known && !t.Deleting && p.State.Leader == broker && p.State.ControllerEpoch == m.ctx.Fence.Epoch &&
			m.ctx.Outbox.LacksLeaderAndISR(broker, slot) {
			out = append(out, m.ctx.Image.ID(slot))
		}
	}
	return out
}
