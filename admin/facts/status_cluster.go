package facts

import (
	"cmp"
	"time"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/partition"
)

// AddCluster adds everything about brokers, partitions and work in progress, and sets the source.
func AddCluster(out *admin.Status, c *Cluster) {
	n, hosted := c.Counts(), c.Hosted()
	out.Source, out.Brokers = admin.SourceZooKeeper, []admin.Broker{}
	if c.BrokersOnly != "" {
		out.Source, out.SourceWhy = admin.SourceBrokers, c.BrokersOnly
		out.Holder, out.Migration = cmp.Or(out.Holder, holderOf(c.Controller)), cmp.Or(out.Migration, c.Migration)
	}
	out.Counts = &admin.Counts{Topics: len(c.Topics), Partitions: c.PartitionCount() + c.Healthy.Partitions,
		Offline: n.Offline, UnderReplicated: n.UnderReplicated, UnderMinISR: n.UnderMinISR}
	for _, b := range c.Registered {
		row := StatusOfBroker(*b)
		row.Leaving, row.FailedReplicas = c.BrokerState(b.ID).Is(brokerstate.ShuttingDown), hosted[b.ID].Failed
		out.Brokers = append(out.Brokers, row)
	}
	out.OfflineBrokers, out.OfflinePartitions = OfflineBrokers(c.Away, hosted), names(c.OfflinePartitions())
	out.WithGaps = names(withGaps(c))
	for _, b := range c.Bad {
		out.BadZnodes = append(out.BadZnodes, admin.BadZnode{Path: b.Path, Reason: b.Reason})
	}
	for _, d := range c.Drains {
		out.Drained = append(out.Drained, admin.DrainedBroker{ID: d.ID, Who: d.Who, Why: d.Why, Since: time.UnixMilli(d.Since).UTC(),
			PerSecond: d.PerSecond, Leaders: hosted[d.ID].Leaders, Moving: d.Movable, Staying: names(d.Staying)})
	}
	for _, b := range c.Forgets {
		out.Forgotten = append(out.Forgotten,
			admin.ForgottenBroker{ID: b.ID, Who: b.Who, Why: b.Why, Since: time.UnixMilli(b.Since).UTC(), Replicas: hosted[b.ID].Replicas})
	}
	if c.Live != nil {
		addLive(out, c.Live)
	}
	out.Job, out.Operations, out.InProgress = c.Job, withReassignments(out.Operations, c.Reassignments()), append([]string{}, c.Work()...)
	if j := c.OpenJob(); j != nil { // scripts that wait until no work is in progress also wait for it
		out.InProgress = append(out.InProgress, j.Name())
	}
}

func withGaps(c *Cluster) (ids []partition.ID) {
	for t, p := range c.AllPartitions() {
		if len(p.Gaps) > 0 && !t.Deleting {
			ids = append(ids, partition.ID{Topic: t.Name, Number: p.Number})
		}
	}
	return ids
}

// addLive adds what only the active Baton knows.
func addLive(out *admin.Status, live *Live) {
	out.Source, out.SourceWhy = admin.SourceActive, ""
	out.Operations, out.Awaiting, out.LostRecords = deletions(&live.Stats), live.Awaiting, names(live.LostRecords)
	for i := range out.Brokers {
		row := &out.Brokers[i]
		l := live.Links[row.ID]
		row.Connected, row.Untold, row.Told = l.Connected, l.Untold, max(live.Partitions-l.Untold, 0)
		row.SuspectedSince, row.RefusesSince, row.SessionExpiresBy = l.SuspectedSince, l.RefusesSince, l.SessionEnds
		if l.Suspicion != nil {
			row.Suspected, row.Evidence = true, l.Suspicion.Evidence
		}
		if l.Refusal != nil {
			row.Silent, row.NotSuspected = l.Refusal.Silent, l.Refusal.Guard
		}
	}
}

// OfflineBrokers returns the rows of the offline brokers that have replicas.
func OfflineBrokers(away []snapshot.Away, hosted map[int32]Hosted) (out []admin.OfflineBroker) {
	for _, b := range away {
		if n := hosted[b.ID].Replicas; n > 0 {
			out = append(out, admin.OfflineBroker{ID: b.ID, Since: b.Since, Replicas: n, ShutDown: b.InOrder})
		}
	}
	return out
}

// names returns the names of the first partitions, nil if there are none.
func names(ids []partition.ID) (out []string) {
	for _, id := range ids[:min(len(ids), admin.MaxNamed)] {
		out = append(out, id.String())
	}
	return out
}
