package report

import (
	"fmt"
	"slices"
	"time"

	"baton/admin"
	"baton/cluster"
	"baton/internal/phrase"
	"baton/internal/status"
	"baton/node/internal/liveness"
	"baton/node/internal/term"
	"baton/partition"
	"baton/planner"
)

// This file turns the planner's state into parts of the status. Its functions run on the goroutine of the event loop.

// fill adds the data of the active controller. It runs on the goroutine of the event loop.
func (r *Reporter) fill(out *admin.Status, t *term.Term, m *planner.Machine, st planner.Stats) {
	out.Counts = &admin.Counts{Topics: st.Topics, Partitions: st.Partitions, Offline: st.Offline, UnderReplicated: st.UnderReplicated,
		UnderMinISR: r.Brokers.UnderMinISR(st)}
	for _, b := range m.View().Image.Brokers() {
		row := status.Broker(*b)
		stats := st.Brokers[b.ID]
		row.Connected, row.Untold, row.Told = stats.Connected, stats.Untold, st.Partitions-min(stats.Untold, st.Partitions)
		row.Leaving = m.View().Image.ShuttingDown(b.ID)
		r.fillRefusal(&row, stats, t.Began())
		out.Brokers = append(out.Brokers, row)
	}
	for _, b := range st.Bad {
		out.BadZnodes = append(out.BadZnodes, admin.BadZnode{Path: b.Path, Reason: b.Reason})
	}
	out.Operations, out.Job = deletions(&st), m.Job()
	fillDrained(out, m)
	for _, b := range st.Forgotten {
		out.Forgotten = append(out.Forgotten,
			admin.ForgottenBroker{ID: b.ID, Who: b.Who, Why: b.Why, Since: time.UnixMilli(b.Since).UTC(), Replicas: b.Replicas})
	}
	out.InProgress = append(out.InProgress, st.Deleting...)
	out.InProgress = append(out.InProgress, rejectedTexts(st.Rejected)...)
	out.Awaiting = st.Awaiting
	for _, id := range st.LostRecords[:min(len(st.LostRecords), admin.MaxNamed)] {
		out.LostRecords = append(out.LostRecords, id.String())
	}
	if st.Awaiting > 0 {
		until := time.Now().Add(time.Duration(st.AwaitedFor) * time.Millisecond).UTC()
		out.InProgress = append(out.InProgress,
			fmt.Sprintf("%d offline partitions wait until %s at the latest for replicas on brokers %v, "+
				"which may have more records", st.Awaiting, until.Format("15:04:05Z"), st.AwaitedBrokers))
	}
	if n := len(st.LostRecords); n > 0 {
		out.InProgress = append(out.InProgress, fmt.Sprintf("partitions without a leader until an operator decides, "+
			"because their in-sync replicas have lost records: %d, see %s", n, phrase.Explain(st.LostRecords[0].String())))
	}
	if n := othersReassigning(st.Reassigning, out.Job); n > 0 {
		out.InProgress = append(out.InProgress, phrase.Count(n, "partition")+" being reassigned")
	}
}

// fillRefusal adds what is known of a broker that accepts no connections. began is the start of the machine's time.
func (r *Reporter) fillRefusal(row *admin.Broker, st planner.BrokerStats, began time.Time) {
	at := func(m planner.Millis) time.Time { return began.Add(time.Duration(m) * time.Millisecond).UTC() }
	if s := st.Suspicion; s != nil {
		row.Suspected, row.Evidence, row.SuspectedSince = true, s.Evidence, at(s.Since)
	}
	if st.Refusal == nil {
		return
	}
	row.RefusesSince, row.Silent, row.NotSuspected = at(st.Refusal.Since), st.Refusal.Silent, st.Refusal.Guard
	timeout := r.Brokers.SessionTimeout(row.ID)
	// A session that has not expired by then was extended, as after a failover of ZooKeeper.
	if by := row.RefusesSince.Add(timeout + liveness.SessionSlack); timeout > 0 && by.After(time.Now()) {
		row.SessionExpiresBy = by
	}
}

// fillDrained adds the drained brokers to a status. It runs on the goroutine of the event loop.
func fillDrained(out *admin.Status, m *planner.Machine) {
	for _, d := range m.Drained() {
		row := admin.DrainedBroker{ID: d.ID, Who: d.Who, Why: d.Why, Since: time.UnixMilli(d.Since).UTC(), PerSecond: d.PerSecond,
			Leaders: d.Leads, Moving: d.Movable}
		for _, id := range d.Staying {
			row.Staying = append(row.Staying, id.String())
		}
		out.Drained = append(out.Drained, row)
	}
}

// fillOffline adds the offline brokers, partitions and log directories. began is the start of the machine's time.
func fillOffline(out *admin.Status, m *planner.Machine, began time.Time) {
	im := m.View().Image
	left := map[int32]planner.Away{}
	for _, a := range m.Snapshot().Away {
		left[a.Broker] = a
	}
	unread := im.UnreadableBrokers()
	for _, id := range im.AssignableBrokers() { // registered, or known because they have replicas
		if im.Broker(id) != nil || slices.Contains(unread, id) {
			continue
		}
		b := admin.OfflineBroker{ID: id, Replicas: im.HostedBy(id).Len()}
		if a, ok := left[id]; ok {
			b.Since, b.ShutDown = began.Add(time.Duration(a.At)*time.Millisecond).UTC(), a.Leaving
		}
		out.OfflineBrokers = append(out.OfflineBrokers, b)
	}
	failed := map[int32]int{}
	usersFirst := func(a, b *cluster.Topic) int { return phrase.UsersFirst(a.Name, b.Name) }
	for _, t := range slices.SortedStableFunc(slices.Values(im.Topics()), usersFirst) {
		if t.Deleting {
			continue
		}
		for i := range t.Partitions {
			p := &t.Partitions[i]
			for _, id := range p.FailedDirBrokers() {
				failed[id]++
			}
			if !im.LeaderOnline(p) && len(out.OfflinePartitions) < admin.MaxNamed {
				out.OfflinePartitions = append(out.OfflinePartitions, partition.ID{Topic: t.Name, Number: p.Number}.String())
			}
		}
	}
	for i := range out.Brokers {
		out.Brokers[i].FailedReplicas = failed[out.Brokers[i].ID]
	}
}

// maxRejectedShown is how many rejected partitions `controller status` lists.
const maxRejectedShown = 20

// rejectedTexts describes the partitions for which brokers reject every LeaderAndIsr.
func rejectedTexts(all []planner.Rejected) (out []string) {
	for _, r := range all[:min(len(all), maxRejectedShown)] {
		out = append(out, fmt.Sprintf("broker %d rejects LeaderAndIsr for %v (%s) and does not host this replica: see the broker's log",
			r.Broker, r.Partition, r.Error))
	}
	if more := len(all) - len(out); more > 0 {
		out = append(out, fmt.Sprintf("brokers reject LeaderAndIsr for %d more replicas", more))
	}
	return out
}
