package facts

import (
	"slices"

	"baton/admin/facts/brokerview"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/partition"
	"baton/zkstore"
)

// Cluster is a copy of the state of the cluster.
type Cluster struct {
	*snapshot.Document
	Registered []*cluster.Broker
	Healthy    verdict.Healthy // counts the healthy partitions that were left out
	Records
	Live *Live // nil unless the source is the active Baton

	view     *brokerview.View // nil unless the brokers are the source
	stored   *job.Job
	skipped  []int              // indexes of its steps, which only the active Baton knows
	heldUp   map[int]job.HeldUp // likewise
	progress *job.Progress
	removal  zkstore.Removal

	invalidTopics map[string]verdict.InvalidTopic
}

// Records are what ZooKeeper has besides the cluster. They are complete only in a copy of all topics. Cluster.Hosted has their counts.
type Records struct {
	Bad     []api.Bad // the invalid znodes
	Drains  []api.DrainStatus
	Forgets []api.ForgottenStatus
	removed []string // for Document.RemovedTopics
}

// Hosted counts the partitions of a broker. Leaders and Failed leave out topics that are being deleted.
type Hosted struct{ Replicas, Leaders, Failed int }

// Hosted counts the partitions of all brokers.
func (c *Cluster) Hosted() map[int32]Hosted {
	out := map[int32]Hosted{}
	for id, n := range c.Healthy.Replicas {
		out[id] = Hosted{Replicas: n, Leaders: c.Healthy.Leaders[id]}
	}
	for t, p := range c.AllPartitions() {
		for _, id := range p.Replicas {
			h := out[id]
			h.Replicas++
			if id == p.Leader && !t.Marked && !t.Deleting {
				h.Leaders++
			}
			if slices.Contains(p.FailedDirs, id) && !t.Deleting {
				h.Failed++
			}
			out[id] = h
		}
	}
	return out
}

// OfflinePartitions returns the offline partitions, those of users' topics first.
func (c *Cluster) OfflinePartitions() (out []partition.ID) {
	for t, p := range c.AllPartitions() {
		if c.Health(t, p).Offline {
			out = append(out, partition.ID{Topic: t.Name, Number: p.Number})
		}
	}
	return out
}
