// Package status converts what ZooKeeper has into the parts of a status, with and without a running Baton.
package status

import (
	"maps"
	"slices"

	"baton/admin"
	"baton/cluster"
	"baton/internal/job"
	"baton/zkstore"
)

// AddRole copies the role view.
func AddRole(out *admin.Status, v zkstore.RoleView) {
	out.Epoch, out.Migration = v.Epoch, v.MigrationText()
	for _, path := range slices.Sorted(maps.Keys(v.Bad)) {
		out.BadZnodes = append(out.BadZnodes, admin.BadZnode{Path: path, Reason: v.Bad[path]})
	}
	if c := v.Controller; c != nil {
		out.Holder = &admin.Holder{ID: c.BrokerID, Kind: admin.HolderBroker, Since: c.Claimed}
		if v.Bad["/controller"] != "" {
			out.Holder.Kind = admin.HolderUnknown
		}
		if c.Baton != nil {
			out.Holder.Kind, out.Holder.Instance = admin.HolderBaton, c.Baton.Name
		}
	}
	if v.Hold != nil {
		out.Hold = &admin.Hold{Who: v.Hold.Who, Why: v.Hold.Why, When: v.Hold.When}
	}
	for _, m := range v.Members {
		out.Members = append(out.Members, admin.Member{ID: m.ID, Name: m.Name, Mode: m.Mode, Version: m.Version, Host: m.Host})
	}
}

// Broker returns the row of a registered broker.
func Broker(b cluster.Broker) admin.Broker {
	out := admin.Broker{ID: b.ID, Epoch: int64(b.Epoch), Rack: b.Rack, Endpoints: []string{}}
	for _, e := range b.Endpoints {
		out.Endpoints = append(out.Endpoints, e.Listener+"://"+e.Address())
	}
	return out
}

// AddJob adds the last job, which may be nil. Scripts that wait until no work is in progress also wait for it.
func AddJob(out *admin.Status, j *job.Progress) {
	if out.Job = j; j != nil && j.State != job.Ended {
		out.InProgress = append(out.InProgress, j.Name())
	}
}
