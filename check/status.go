package check

import (
	"context"
	"slices"

	"baton/admin"
	"baton/config"
	"baton/internal/status"
	"baton/planner"
)

// ReadStatus reads a status from ZooKeeper, for `status` without a running Baton. It lacks what only the active controller
// knows, such as which requests the brokers have acknowledged.
func ReadStatus(ctx context.Context, c *config.Config, r Reader) (admin.Status, error) {
	st := admin.Status{
		Instance: admin.Instance{ID: int32(c.NodeID), Name: c.InstanceName, Mode: string(c.Mode)},
		Members:  []admin.Member{}, Brokers: []admin.Broker{}, BadZnodes: []admin.BadZnode{}, Alarms: []admin.Alarm{}, InProgress: []string{},
	}
	server, timeout := r.Session()
	st.ZooKeeper = admin.ZooKeeper{Connected: true, Server: server, TimeoutMS: timeout.Milliseconds(), Servers: ensemble(ctx, c, r)}
	role, err := r.ReadRole(ctx)
	if err != nil {
		return st, admin.Unreachable("cannot read ZooKeeper: %w", err)
	}
	status.AddRole(&st, role)
	if err := readCluster(ctx, c, r, &st); err != nil {
		return st, admin.Unreachable("cannot read ZooKeeper: %w", err)
	}
	return st, nil
}

func readCluster(ctx context.Context, c *config.Config, r Reader, st *admin.Status) error {
	brokers, bad, err := r.Brokers(ctx)
	if err != nil {
		return err
	}
	for _, b := range brokers {
		st.Brokers = append(st.Brokers, status.Broker(b))
	}
	published := func(string) string { return "" }
	st.LimitedListeners = LimitedListeners(c, brokers, c.BrokerLogins, published)
	st.ListenerAccess = ListenerAccess(c, brokers, c.BrokerLogins, published)
	topics, states, err := r.Topics(ctx)
	if err != nil {
		return err
	}
	deletions, err := r.Deletions(ctx)
	if err != nil {
		return err
	}
	batons, err := r.Batons(ctx)
	if err != nil {
		return err
	}
	s := summarize(topics, states, nil)
	for _, name := range deletions {
		st.InProgress = append(st.InProgress, name+": marked for deletion")
	}
	for _, name := range s.Reassigning {
		st.InProgress = append(st.InProgress, name+": being reassigned")
	}
	var badOwn []planner.Bad
	if more, ok := r.(RecordReader); ok {
		if badOwn, err = more.Records().ReadBadOwnZnodes(ctx); err != nil {
			return err
		}
	}
	for _, b := range slices.Concat(bad, s.Bad, badOwn) {
		st.BadZnodes = append(st.BadZnodes, admin.BadZnode{Path: b.Path, Reason: b.Reason})
	}
	read := planner.Claimed{ID: int32(c.NodeID), Brokers: brokers, BadIDs: registered(nil, bad), Topics: topics, States: states, Batons: batons, Deleting: deletions,
		Settings: planner.Settings{MinISR: int32(c.MinInsyncReplicas), UncleanElection: c.UncleanLeaderElection, DeleteTopics: c.DeleteTopic}}
	if st.Verdict, err = verdict(ctx, c, r, st, &read); err != nil {
		return err
	}
	st.Counts, st.Source, st.SourceWhy = admin.CountsOf(st.Verdict), admin.SourceZooKeeper, "no Baton was asked"
	offline(topics, states, deletions, registered(brokers, bad), batons).addTo(st)
	return nil
}
