package facts

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/cluster"
	"baton/zkstore/znode"
)

// The files status*.go are the only builder of what a status says about the role and the cluster, with and without a running Baton. They
// are pure.

// StatusWithoutBaton begins the status of a command that has a ZooKeeper session of its own.
func StatusWithoutBaton(server string, timeout time.Duration, servers []admin.ZooKeeperServer) admin.Status {
	return admin.Status{
		ZooKeeper: admin.ZooKeeper{Connected: true, Server: server, TimeoutMS: timeout.Milliseconds(), Servers: servers},
		Members:   []admin.Member{}, Brokers: []admin.Broker{}, BadZnodes: []admin.BadZnode{}, Alarms: []admin.Alarm{}, InProgress: []string{},
		SourceWhy: "no Baton was asked",
	}
}

// AddRole copies the role view. takenOver is whether an operator has run `takeover` in this cluster.
func AddRole(out *admin.Status, v znode.RoleView, takenOver bool) {
	out.Epoch, out.Migration = v.Epoch, v.MigrationText()
	for _, path := range slices.Sorted(maps.Keys(v.Bad)) {
		out.BadZnodes = append(out.BadZnodes, admin.BadZnode{Path: path, Reason: v.Bad[path]})
	}
	if c := v.Controller; c != nil && !v.HasPersistentController() {
		out.Holder = holderOf(Holder(v))
		if out.Holder.Since = c.Claimed; c.Baton != nil {
			out.Holder.Instance = c.Baton.Name
		}
	}
	if v.Hold != nil {
		out.Hold = &admin.Hold{Who: v.Hold.Who, Why: v.Hold.Why, When: v.Hold.When}
	}
	for _, m := range v.Members {
		row := admin.Member{ID: m.ID, Name: m.Name, Mode: m.Mode, Version: m.Version, Host: m.Host, Listeners: m.Listeners,
			OnlyWatches: Baton(v, m, takenOver).Watches}
		if m.Reach != nil {
			row.CannotLead = m.Reach.Unfit
		}
		out.Members = append(out.Members, row)
	}
}

func holderOf(c snapshot.Controller) *admin.Holder {
	return &admin.Holder{ID: *cmp.Or(c.Holder, new(int32(-1))), Kind: cmp.Or(string(c.Kind), admin.HolderUnknown)}
}

// StatusOfBroker returns the row of a registered broker.
func StatusOfBroker(b cluster.Broker) admin.Broker {
	out := admin.Broker{ID: b.ID, Epoch: int64(b.Epoch), Rack: b.Rack, Endpoints: []string{}}
	for _, e := range b.Endpoints {
		out.Endpoints = append(out.Endpoints, e.Prefix()+e.Address())
	}
	return out
}
