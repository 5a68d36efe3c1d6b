package facts

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"baton/admin"
	"baton/analysis/verdict"
	"baton/cluster/brokerstate"
	"baton/cluster/restart"
	"baton/config"
	"baton/partition"
	"baton/zkstore/znode"
)

// This file turns what was collected into the input of verdict.Judge.

// ForVerdict begins the facts for a verdict with the controller role. The caller adds the Batons, see Baton.
func ForVerdict(c *config.Config, v znode.RoleView) verdict.Facts {
	ctl := &verdict.Control{Self: c.InstanceName, SelfID: int32(c.NodeID), Held: v.Hold != nil, Batons: []verdict.Baton{}}
	if h := v.Controller; h != nil && !v.HasPersistentController() {
		ctl.Active, ctl.Since = Holder(v).HolderName(), h.Claimed
		if h.Baton != nil {
			ctl.Active = h.Baton.Name
		} else if v.Bad["/controller"] != "" {
			ctl.Active = "/controller is invalid"
		}
	}
	f := verdict.Facts{ClusterName: c.ClusterName, Brokers: map[int32]verdict.BrokerFacts{}, Control: ctl}
	f.PersistentRole, f.IgnoredListeners = v.HasPersistentController(), c.IgnoredListeners
	for _, path := range slices.Sorted(maps.Keys(v.Bad)) {
		f.BadZnodes = append(f.BadZnodes, verdict.BadZnode{Path: path, Reason: v.Bad[path]})
	}
	return f
}

// Baton describes a Baton by what it has published. takenOver is whether an operator has run `takeover` in this cluster.
func Baton(v znode.RoleView, m znode.Member, takenOver bool) verdict.Baton {
	b := verdict.Baton{ID: m.ID, Name: m.Name, Host: m.Host, Watches: config.Mode(m.Mode) == config.Observe && !takenOver,
		Active: v.Controller != nil && v.Controller.BrokerID == m.ID && !v.HasPersistentController()}
	if m.Admin != "" {
		b.Page = cmp.Or(m.AdminProtocol, "http") + "://" + m.Admin + "/"
	}
	if reach := m.Reach; reach != nil {
		b.Brokers, b.CannotLead, b.BackupsFail = new(len(reach.Brokers)), reach.Unfit, reach.BackupsFail
		b.JournalFails = m.JournalFailsSince()
		if reach.Expires != 0 {
			b.Expires = time.Unix(reach.Expires, 0).UTC()
		}
	}
	return b
}

// recordReader is a session that reads what Batons have stored for operators.
type recordReader interface {
	HasOpenRestore(ctx context.Context) (bool, error)
	ReadKeptRunning(ctx context.Context) (znode.KeptRunning, error)
	ReadRestart(ctx context.Context) (restart.Record, error)
	ReadHosts(ctx context.Context) (map[int32]znode.Host, error)
}

// AddRecords adds the losses, the rolling restart and the brokers' last hosts. A running Baton also knows losses that it has not stored
// yet. zk may be nil.
func AddRecords(ctx context.Context, f *verdict.Facts, zk recordReader, losses func() (admin.Losses, error)) error {
	lost, err := losses()
	f.Losses, f.MoreLosses = lost.Losses, lost.Incomplete
	if err = UnlessInvalid(f, err); err != nil || zk == nil {
		return err
	}
	leads := func(b verdict.Baton) bool { return b.Active && b.ID == f.Control.SelfID }
	if f.Control != nil && !slices.ContainsFunc(f.Control.Batons, leads) {
		if f.Control.Restored, err = zk.HasOpenRestore(ctx); err != nil {
			return err
		}
	}
	k, err := zk.ReadKeptRunning(ctx)
	f.KeptRunning = verdict.KeptRunning{Since: k.When, Brokers: slices.Sorted(maps.Keys(k.Brokers))}
	if err = UnlessInvalid(f, err); err != nil {
		return err
	}
	f.Restart, err = zk.ReadRestart(ctx)
	if err = UnlessInvalid(f, err); err != nil {
		return err
	}
	hosts, err := zk.ReadHosts(ctx)
	for id, h := range hosts {
		f.Brokers[id] = verdict.BrokerFacts{Host: h.Name, Rack: h.Rack}
		f.Remember(id, h.Address, h.Listeners)
	}
	return UnlessInvalid(f, err)
}

// UnlessInvalid returns the error of a read, unless it is about an invalid znode. That is a fact, and is added.
func UnlessInvalid(f *verdict.Facts, err error) error {
	if b, ok := znode.BadZnode(err); ok {
		f.BadZnodes = append(f.BadZnodes, verdict.BadZnode{Path: b.Path, Reason: b.Reason})
		return nil
	}
	return err
}

// AddTo adds the cluster to the facts for a verdict.
func (c *Cluster) AddTo(f *verdict.Facts) {
	f.Cluster, f.Healthy, f.Work, f.ClusterID = c.Document, c.Healthy, c.Work(), cmp.Or(f.ClusterID, c.ClusterID)
	f.Removal = verdict.Removal{Since: c.removal.Since, WithoutSettings: c.removal.WithoutSettings, WithoutID: c.removal.WithoutID}
	f.InvalidTopics, f.PersistentBrokers = c.invalidTopics, nil
	for _, b := range c.Registered {
		if b.Persistent {
			f.PersistentBrokers = append(f.PersistentBrokers, b.ID)
		}
	}
	for _, b := range c.Bad {
		f.BadZnodes = append(f.BadZnodes, verdict.BadZnode{Path: b.Path, Reason: b.Reason})
	}
	for _, d := range c.Drains {
		if b := f.Brokers[d.ID]; c.BrokerState(d.ID).Is(brokerstate.Drained) {
			b.Drained = time.UnixMilli(d.Since).UTC()
			f.Brokers[d.ID] = b
		}
	}
	if c.view != nil {
		c.addView(f, c.view)
	}
	if c.Live == nil {
		return
	}
	f.Unknown = c.Live.Unknown
	f.Stuck = make(map[partition.ID]verdict.StuckReplica, len(c.Live.Stuck))
	for _, s := range c.Live.Stuck {
		f.Stuck[s.Partition] = verdict.StuckReplica{Follower: s.Follower, Behind: s.Behind, Fetches: s.Fetches}
	}
	for _, text := range rejectedTexts(c.Live.Rejected) {
		f.Alarms = append(f.Alarms, verdict.Alarm{Text: text})
	}
	for id, l := range c.Live.Links {
		b := f.Brokers[id]
		b.Refuses, b.SessionEnds, b.Pending = l.RefusesSince, l.SessionEnds, l.Untold
		b.Silent, b.Unconfirmed = cmp.Or(b.Silent, l.PendingSince), l.Unconfirmed
		f.Brokers[id] = b
	}
}
