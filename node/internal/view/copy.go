package view

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"baton/admin"
	"baton/cluster"
	"baton/controller"
	"baton/epoch"
	"baton/explain/problems"
	"baton/node/internal/session"
	"baton/node/internal/term"
	"baton/partition"
	"baton/planner"
	"baton/recovery"
	"baton/snapshot"
	"baton/zkstore"
)

const (
	// FactsWait is how long a snapshot waits for ZooKeeper. Without its reply, the snapshot lacks only some details.
	FactsWait = 20 * time.Second
	// factsWaitOffline is the same while the session is not confirmed.
	factsWaitOffline = 2 * time.Second
	// timedStates is for how many states, and for how many topics, the modification time is read.
	timedStates = 1000
)

// UnconfirmedSession is the doubt about a copy that was made while the lease had expired.
const UnconfirmedSession = "ZooKeeper has not confirmed the session recently: another controller may be active"

// Snapshot returns the state of some topics, or of all if only is nil.
func (vw *View) Snapshot(ctx context.Context, only []string) (*snapshot.Document, error) {
	c, err := vw.Copy(ctx, Selection{Only: only, Wait: FactsWait})
	return c.Document, err
}

// Selection says what Copy copies.
type Selection struct {
	Only      []string      // the topics; nil: all
	Unhealthy bool          // only the partitions that may need attention are copied
	AnyRole   bool          // the cluster is also copied while another Baton is active, although that knows more
	Wait      time.Duration // how long ZooKeeper may take for the topics' configurations
	NoSession string        // why ZooKeeper is not asked at all
}

// Cluster is a copy of the state of the cluster.
type Cluster struct {
	*snapshot.Document
	Healthy problems.Healthy // counts the healthy partitions that were left out
	Records
}

// Records are what a Baton that is not active reads from ZooKeeper besides the cluster. They are complete only in a copy of all topics.
type Records struct {
	Bad     []planner.Bad // the invalid znodes
	Drains  []planner.DrainedBroker
	Forgets []planner.ForgottenBroker
}

// Copy copies the image of the active controller, or what ZooKeeper has while this Baton watches.
func (vw *View) Copy(ctx context.Context, sel Selection) (out Cluster, err error) {
	st := vw.Role.State()
	t, s, v := st.Term, st.Session, st.View
	f := snapshot.Facts{Only: sel.Only, Name: vw.Env.Config().InstanceName, Doubt: sel.NoSession, Watching: t == nil, Claimed: vw.started}
	if f.Doubt == "" && (s == nil || !s.LeaseValid()) {
		f.Doubt, sel.Wait = UnconfirmedSession, factsWaitOffline
	}
	filter, trim := &healthFilter{}, func(*cluster.Image, *planner.TopicMemory) {}
	if sel.Unhealthy {
		filter = vw.newHealthFilter(f.Doubt == "")
		trim = filter.trim
	}
	var mem planner.Memory
	start := time.Now()
	switch {
	case t != nil:
		mem, err = vw.remember(ctx, t, &f, trim)
	case session.BatonIsActive(v) && !sel.AnyRole:
		err = st.NotActive(vw.Env.ID())
	case f.Doubt != "":
		err = admin.Unreachable("this Baton is not the active controller, and %s", session.ErrNone)
	default:
		mem, out.Records, err = vw.watched(ctx, s, v, sel.Only)
		for i := range mem.Topics {
			trim(mem.Image, &mem.Topics[i])
		}
	}
	if err != nil {
		return out, err
	}
	vw.addOffline(&mem, f.Claimed)
	f.Taken, f.Took, f.Unread = time.Now(), time.Since(start), sel.NoSession
	f.StrictMinISR, f.Lenient = vw.Brokers.StrictMinISR()
	f.Migration = v.Migration
	if sel.NoSession == "" {
		ctx, cancel := context.WithTimeout(ctx, sel.Wait)
		defer cancel()
		if err := addFacts(ctx, s, mem, &f, sel); err != nil {
			f.Unread = err.Error()
		}
	}
	out.Document, out.Healthy = snapshot.Make(mem, f), filter.left
	if sel.Only == nil && !sel.Unhealthy {
		vw.addLastRacks(ctx, s, out.Document)
	}
	vw.Load.Fill(out.Document, !sel.Unhealthy)
	return out, vw.addJob(ctx, t, &out)
}

// remember copies the image of a term.
func (vw *View) remember(ctx context.Context, t *term.Term, f *snapshot.Facts,
	trim func(*cluster.Image, *planner.TopicMemory)) (mem planner.Memory, err error) {
	if !t.Loaded() {
		return mem, admin.NotBegun(admin.Unreachable("this Baton has just claimed the role and is loading the cluster; try again"))
	}
	mem, f.Torn, err = t.RememberSome(ctx, f.Only, trim)
	switch {
	case errors.Is(err, controller.ErrNotActive):
		return mem, admin.NotBegun(admin.Unreachable("this Baton has just lost the controller role; try again"))
	case err != nil:
		return mem, admin.Unreachable("the controller's event loop does not respond (last progress %s ago): %w",
			time.Since(t.Progress()).Round(time.Second), err)
	}
	if f.Claimed = t.Began(); f.Only != nil {
		f.Logs = t.LogNotes(&mem)
	}
	return mem, nil
}

// watched reads the cluster from the standby cache and from ZooKeeper.
func (vw *View) watched(ctx context.Context, s session.Session, v zkstore.RoleView, only []string) (planner.Memory, Records, error) {
	ctx, cancel := context.WithTimeout(ctx, FactsWait)
	defer cancel()
	read, err := s.ReadCluster(ctx, only)
	if err != nil {
		return planner.Memory{}, Records{}, admin.Unreachable("cannot read the cluster from ZooKeeper: %w", err)
	}
	read.ID, read.Fence, read.Settings = vw.Env.ID(), epoch.Fence{Epoch: epoch.Controller(v.Epoch)}, vw.Brokers.PlannerSettings()
	if !session.BatonIsActive(v) {
		read.Settings.Recovery = recovery.Policy{} // Kafka's controller has no such strategies
	}
	mem, bad := planner.Watched(read)
	if only == nil {
		vw.publishBad(bad)
	}
	return mem, Records{bad, read.Drained, read.Forgotten}, nil
}

// addOffline adds the brokers that went offline while this Baton was not active. began is time 0 of mem.
func (vw *View) addOffline(mem *planner.Memory, began time.Time) {
	for id, b := range vw.Brokers.Hosts() {
		if !b.Offline.IsZero() && mem.Image.Broker(id) == nil && !slices.Contains(mem.Image.UnreadableBrokers(), id) &&
			!slices.ContainsFunc(mem.Away, func(a planner.Away) bool { return a.Broker == id }) {
			mem.Away = append(mem.Away, planner.Away{Broker: id, At: planner.Millis(b.Offline.Sub(began).Milliseconds()), Watched: true})
		}
	}
}

// addFacts reads the data that the machine does not have. The document lists what could not be read.
func addFacts(ctx context.Context, s session.Session, mem planner.Memory, f *snapshot.Facts, sel Selection) error {
	if s == nil {
		return session.ErrNone
	}
	want := zkstore.FactsWanted{BrokerThrottles: !sel.Unhealthy && sel.Only == nil}
	for i := range mem.Topics {
		t := &mem.Topics[i]
		if len(t.Partitions) > 0 || !sel.Unhealthy {
			want.Topics = append(want.Topics, t.Name)
		}
		isNew := func(p cluster.Partition) bool { return !p.Known }
		if f.Watching && len(want.Assigned) < timedStates && slices.ContainsFunc(t.Partitions, isNew) {
			want.Assigned = append(want.Assigned, t.Name)
		}
		for j := range t.Partitions {
			if sel.Only != nil && len(want.States) < timedStates {
				want.States = append(want.States, partition.ID{Topic: t.Name, Number: t.Partitions[j].Number})
			}
		}
	}
	facts, err := s.ReadFacts(ctx, want)
	if err != nil {
		return fmt.Errorf("ZooKeeper: %w", err)
	}
	f.Registered, f.Assigned, f.Defaults = facts.Registered, facts.Assigned, snapshot.Config(facts.Defaults)
	f.Config, f.Written = map[string]snapshot.Config{}, map[partition.ID]time.Time{}
	for i, name := range want.Topics {
		f.Config[name] = snapshot.Config(facts.Topics[i])
	}
	f.DefaultThrottles, f.BrokerThrottles = facts.DefaultThrottles, facts.BrokerThrottles
	f.TopicThrottles, f.RemoteStorage = map[string]map[string]string{}, map[string]bool{}
	for i, c := range facts.TopicCopies {
		if c.Throttles != nil || c.RemoteStorage {
			f.TopicThrottles[want.Topics[i]], f.RemoteStorage[want.Topics[i]] = c.Throttles, c.RemoteStorage
		}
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
