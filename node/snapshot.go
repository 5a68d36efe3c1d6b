package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"baton/admin"
	"baton/cluster"
	"baton/controller"
	"baton/epoch"
	"baton/explain/problems"
	"baton/partition"
	"baton/planner"
	"baton/recovery"
	"baton/snapshot"
	"baton/zkstore"
)

const (
	// factsWait is how long a snapshot waits for ZooKeeper. Without its reply, the snapshot lacks only some details.
	factsWait = 20 * time.Second
	// factsWaitOffline is the same while the session is not confirmed.
	factsWaitOffline = 2 * time.Second
	// timedStates is for how many partitions the modification time of the state is read.
	timedStates = 1000
)

const unconfirmedSession = "ZooKeeper has not confirmed the session recently: another controller may be active"

// Snapshot implements admin.Node.
func (n *Node) Snapshot(ctx context.Context, only []string) (*snapshot.Document, error) {
	c, err := n.copyCluster(ctx, selection{only: only, wait: factsWait})
	return c.Document, err
}

// selection says what copyCluster copies.
type selection struct {
	only      []string      // topics; nil: all
	unhealthy bool          // only the partitions that may need attention
	anyRole   bool          // also while another Baton is active, which knows more
	wait      time.Duration // for the topics' configurations
	noSession string        // why ZooKeeper is not asked at all
}

// clusterCopy is the state of the cluster.
type clusterCopy struct {
	*snapshot.Document
	healthy problems.Healthy // what was left out
	bad     []planner.Bad    // invalid znodes, if this Baton only watches
}

// copyCluster copies the image of the active controller, or what ZooKeeper has while this Baton watches.
func (n *Node) copyCluster(ctx context.Context, sel selection) (out clusterCopy, err error) {
	n.role.mu.Lock()
	t, s, v := n.role.term, n.role.session, n.role.view
	n.role.mu.Unlock()
	f := snapshot.Facts{Only: sel.only, Name: n.config().InstanceName, Doubt: sel.noSession, Watching: t == nil, Claimed: n.started}
	if f.Doubt == "" && (s == nil || !s.LeaseValid()) {
		f.Doubt, sel.wait = unconfirmedSession, factsWaitOffline
	}
	if f.Watching && f.Doubt == "" {
		n.dir.list() // asks new brokers for their versions
	}
	filter, trim := &healthFilter{}, func(*cluster.Image, *planner.TopicMemory) {}
	if sel.unhealthy {
		filter = n.newHealthFilter(f.Doubt == "")
		trim = filter.trim
	}
	var mem planner.Memory
	start := time.Now()
	switch {
	case t != nil:
		mem, err = n.remember(ctx, t, v, &f, trim)
	case batonIsActive(v) && !sel.anyRole:
		err = notActive(n.id(), v)
	case f.Doubt != "":
		err = admin.Unreachable("this Baton is not the active controller, and %s", errNoSession)
	default:
		mem, out.bad, err = n.watched(ctx, s, v, sel.only)
		for i := range mem.Topics {
			trim(mem.Image, &mem.Topics[i])
		}
	}
	if err != nil {
		return out, err
	}
	n.hosts.addOffline(&mem, f.Claimed)
	f.Taken, f.Took, f.Unread = time.Now(), time.Since(start), sel.noSession
	f.StrictMinISR, f.Lenient = n.hosts.strictMinISR()
	if sel.noSession == "" {
		ctx, cancel := context.WithTimeout(ctx, sel.wait)
		defer cancel()
		if err := addFacts(ctx, s, mem, &f, sel); err != nil {
			f.Unread = err.Error()
		}
	}
	out.Document, out.healthy = snapshot.Make(mem, f), filter.left
	return out, nil
}

// remember copies the image of a term.
func (n *Node) remember(ctx context.Context, t *term, v zkstore.RoleView, f *snapshot.Facts, trim func(*cluster.Image, *planner.TopicMemory)) (mem planner.Memory, err error) {
	if !t.loaded() {
		return mem, admin.Unreachable("this Baton has just claimed the role and is loading the cluster; try again")
	}
	mem, f.Torn, err = t.RememberSome(ctx, f.Only, trim)
	switch {
	case errors.Is(err, controller.ErrNotActive):
		return mem, notActive(n.id(), v)
	case err != nil:
		return mem, admin.Unreachable("the controller's event loop does not respond (last progress %s ago): %w", time.Since(t.Progress()).Round(time.Second), err)
	}
	if f.Claimed = t.Began(); f.Only != nil {
		f.Logs = t.currentLogNotes(&mem)
	}
	return mem, nil
}

// watched reads the cluster from the standby cache and from ZooKeeper.
func (n *Node) watched(ctx context.Context, s session, v zkstore.RoleView, only []string) (planner.Memory, []planner.Bad, error) {
	ctx, cancel := context.WithTimeout(ctx, factsWait)
	defer cancel()
	read, err := s.ReadCluster(ctx, only)
	if err != nil {
		return planner.Memory{}, nil, admin.Unreachable("cannot read the cluster from ZooKeeper: %w", err)
	}
	read.ID, read.Fence, read.Settings = n.id(), epoch.Fence{Epoch: epoch.Controller(v.Epoch)}, n.settings()
	if !batonIsActive(v) {
		read.Settings.Recovery = recovery.Policy{} // Kafka's controller has no such strategies
	}
	mem, bad := planner.Watched(read)
	return mem, bad, nil
}

func batonIsActive(v zkstore.RoleView) bool { return v.Controller != nil && v.Controller.Baton != nil }

func otherBatonIsActive(v zkstore.RoleView, id int32) bool {
	return batonIsActive(v) && v.Controller.BrokerID != id
}

// active returns the current term, or an error that names the active controller.
func (n *Node) active() (*term, error) {
	if t := n.current(); t != nil {
		return t, nil
	}
	_, v := n.role.seen()
	return nil, notActive(n.id(), v)
}

// Active implements admin.Forwarder.
func (n *Node) Active(remote bool) (*admin.Peer, error) {
	t, v := n.role.seen()
	if t != nil || !batonIsActive(v) {
		return nil, nil //nolint:nilnil // as documented
	}
	why := notActive(n.id(), v)
	m := memberOf(v, v.Controller.BrokerID)
	if m == nil || m.ID == n.id() {
		return nil, why
	}
	if host, _, _ := net.SplitHostPort(m.Admin); remote && isLoopback(host) {
		return nil, admin.Unreachable("%w: its admin.listener %s accepts connections from that host only", why, m.Admin)
	}
	p, err := n.peer(*m)
	if err != nil {
		return nil, admin.Unreachable("%w: %w", why, err)
	}
	return p, nil
}

// notActive returns an error with the active controller.
func notActive(id int32, v zkstore.RoleView) error {
	if otherBatonIsActive(v, id) {
		if m := memberOf(v, v.Controller.BrokerID); m != nil && m.Host != "" {
			return admin.Unreachable("this Baton is not the active controller; connect to %s on %s", holder(v), location(*m))
		}
		return admin.Unreachable("this Baton is not the active controller; connect to %s", holder(v))
	}
	if v.Controller != nil && v.Controller.BrokerID == id {
		return admin.Unreachable("this Baton holds the role, but cannot act now: ZooKeeper has not confirmed its session recently, or the claim is not complete; try again")
	}
	return admin.Unreachable("this Baton is not the active controller (%s); this command needs `controller takeover` first", holder(v))
}

// addFacts reads the data that the machine does not have. The document lists what could not be read.
func addFacts(ctx context.Context, s session, mem planner.Memory, f *snapshot.Facts, sel selection) error {
	if s == nil {
		return errNoSession
	}
	var want zkstore.FactsWanted
	for i := range mem.Topics {
		t := &mem.Topics[i]
		if len(t.Partitions) > 0 || !sel.unhealthy {
			want.Topics = append(want.Topics, t.Name)
		}
		for j := range t.Partitions {
			if sel.only != nil && len(want.States) < timedStates {
				want.States = append(want.States, partition.ID{Topic: t.Name, Number: t.Partitions[j].Number})
			}
		}
	}
	facts, err := s.ReadFacts(ctx, want)
	if err != nil {
		return fmt.Errorf("ZooKeeper: %w", err)
	}
	f.Registered, f.Defaults = facts.Registered, snapshot.Config(facts.Defaults)
	f.Config, f.Written = map[string]snapshot.Config{}, map[partition.ID]time.Time{}
	for i, name := range want.Topics {
		f.Config[name] = snapshot.Config(facts.Topics[i])
	}
	for i, id := range want.States {
		if !facts.States[i].IsZero() {
			f.Written[id] = facts.States[i]
		}
	}
	if id, err := s.ReadClusterID(ctx); err == nil { // no decision depends on it
		f.ClusterID = id
	}
	return nil
}
