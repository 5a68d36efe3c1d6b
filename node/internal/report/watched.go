package report

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"baton/admin"
	"baton/internal/phrase"
	"baton/internal/status"
	"baton/node/internal/view"
	"baton/partition"
	"baton/snapshot"
)

// This file completes a status from ZooKeeper: while a broker is the controller, or the active Baton does not answer.

// AddCluster adds what ZooKeeper shows to the status of a Baton that is not active.
func (r *Reporter) AddCluster(ctx context.Context, out *admin.Status) error {
	if st := r.Role.State(); st.Active {
		return errors.New("this Baton has just become the active controller")
	} else if st.Session == nil || !st.Session.Connected() {
		return errors.New("this Baton is not connected to ZooKeeper")
	}
	ctx, cancel := context.WithTimeout(ctx, statusWait)
	defer cancel()
	c, err := r.View.Copy(ctx, view.Selection{Unhealthy: true, AnyRole: true, Wait: statusWait})
	if err != nil {
		return err
	}
	addWatched(out, c)
	return nil
}

// addWatched adds a copy of the cluster whose healthy partitions are only counted.
func addWatched(out *admin.Status, c view.Cluster) {
	n := c.Counts()
	out.Source, out.Counts = admin.SourceZooKeeper, &admin.Counts{Topics: len(c.Topics), Partitions: c.PartitionCount() + c.Healthy.Partitions,
		Offline: n.Offline, UnderReplicated: n.UnderReplicated, UnderMinISR: n.UnderMinISR}
	for _, b := range c.Bad {
		out.BadZnodes = append(out.BadZnodes, admin.BadZnode{Path: b.Path, Reason: b.Reason})
	}
	leaders, replicas := map[int32]int{}, map[int32]int{}
	for t, p := range c.AllPartitions() {
		leaders[p.Leader]++
		for _, id := range p.Replicas {
			replicas[id]++
		}
		if c.Health(t, p).Offline && len(out.OfflinePartitions) < admin.MaxNamed {
			out.OfflinePartitions = append(out.OfflinePartitions, partition.ID{Topic: t.Name, Number: p.Number}.String())
		}
	}
	for _, b := range c.Away {
		if replicas[b.ID] > 0 {
			out.OfflineBrokers = append(out.OfflineBrokers, admin.OfflineBroker{ID: b.ID, Since: b.Since, Replicas: replicas[b.ID]})
		}
	}
	for _, d := range c.Drains {
		out.Drained = append(out.Drained, admin.DrainedBroker{ID: d.ID, Who: d.Who, Why: d.Why, Since: time.UnixMilli(d.Since).UTC(),
			PerSecond: d.PerSecond, Leaders: leaders[d.ID] + c.Healthy.Leaders[d.ID]})
	}
	for _, b := range c.Forgets {
		if slices.Contains(c.Forgotten, b.ID) {
			out.Forgotten = append(out.Forgotten,
				admin.ForgottenBroker{ID: b.ID, Who: b.Who, Why: b.Why, Since: time.UnixMilli(b.Since).UTC(), Replicas: replicas[b.ID]})
		}
	}
	addWatchedWork(out, c.Document)
}

// addWatchedWork adds topic deletions, reassignments and the job. ZooKeeper does not show how far a deletion has come.
func addWatchedWork(out *admin.Status, d *snapshot.Document) {
	deleting, reassigning := 0, 0
	for i := range d.Topics {
		if t := &d.Topics[i]; t.Marked {
			if deleting++; deleting <= admin.MaxNamed {
				out.InProgress = append(out.InProgress, t.Name+": marked for deletion")
			}
		}
	}
	if more := deleting - admin.MaxNamed; more > 0 {
		out.InProgress = append(out.InProgress, fmt.Sprintf("%d more topics are marked for deletion", more))
	}
	others := d.Reassignments()
	for _, r := range others {
		reassigning += r.Partitions
	}
	if out.Operations = withReassignments(out.Operations, others); reassigning > 0 {
		out.InProgress = append(out.InProgress, phrase.Count(reassigning, "partition")+" being reassigned")
	}
	status.AddJob(out, d.Job)
}
