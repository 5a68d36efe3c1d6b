package facts

import (
	"cmp"
	"context"
	"slices"
	"time"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/cluster"
	"baton/config"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/internal/phrase"
	"baton/internal/sensitive"
	"baton/partition"
	"baton/partition/unclean"
	"baton/zkstore"
	"baton/zkstore/znode"
)

// timedStates is for how many states, and for how many topics, the modification time is read.
const timedStates = 1000

// Selection says what Collect collects.
type Selection struct {
	Only      []string // the topics; nil: all
	Unhealthy bool     // only the partitions that may need attention are copied
	Live      bool     // with Cluster.Live and the records of the active Baton, which cost its event loop a look at each partition
	// Stopping is for a simulation, together with Unhealthy: all that can change when these brokers stop is copied, too.
	Stopping []int32
	// Quick is for a status, together with Unhealthy and Live. The event loop is asked once, and the configurations are read
	// only if a count depends on them.
	Quick     bool
	Keep      map[partition.ID]bool // with Unhealthy, these are copied in any case
	Leaders   bool                  // an operator reads the answer, so a watching Baton without samples takes the time to ask the leaders
	AnyRole   bool                  // the cluster is also copied while another Baton is active, although that knows more
	Wait      time.Duration         // how long ZooKeeper may take for the topics' configurations
	NoSession string                // why ZooKeeper is not asked at all
}

// Collect copies the image of the active controller, or else what ZooKeeper or the brokers have, and adds what the image lacks.
func (s *Source) Collect(ctx context.Context, sel Selection) (c Cluster, err error) {
	if s.fromBrokers() {
		return s.collectFromBrokers(ctx, sel)
	}
	f, higherEpochs := s.newFacts(sel), 0
	filter, trim := &healthFilter{}, func(*cluster.Image, *planner.TopicMemory) {}
	found := s.Sampled
	if sel.Unhealthy {
		filter = s.newHealthFilter(ctx, f.Doubt == "")
		trim, filter.stopping, filter.leaders, filter.keep = filter.trim, sel.Stopping, found, sel.Keep
	}
	var mem planner.Memory
	start := time.Now()
	switch {
	case s.Term != nil:
		mem, err = s.copyTerm(ctx, sel, &c, &f, trim)
	case f.Doubt != "":
		err = admin.Unreachable("this Baton is not the active controller, and %s", ErrNoSession)
	default:
		mem, c.Records, err = s.Read(ctx, sel.Only)
		higherEpochs = s.higherEpochs(ctx, mem)
	}
	if err != nil {
		return c, err
	}
	s.addOffline(&mem, f.Claimed)
	f.Taken, f.Took = time.Now(), time.Since(start)
	if s.Direct != nil { // before the filter, which has to keep a partition whose leader refuses
		found = s.Direct.ask(ctx, &mem, s.transactions, s.ZooKeeper.ReadCluster)
		filter.leaders = found
	}
	if s.Term == nil {
		for i := range mem.Topics {
			trim(mem.Image, &mem.Topics[i])
		}
	}
	s.addSettings(ctx, sel, mem, &f)
	c.Document, c.Healthy, c.Registered = snapshot.Make(mem, f), filter.left, mem.Image.Brokers()
	addLeaders(c.Document, &found, s.Unasked)
	c.Omitted, c.Missing = filter.omitted(), s.maybeInKRaftMode(c.Document)
	if sel.Only == nil && !sel.Unhealthy {
		s.addLastRacks(ctx, c.Document)
	}
	s.addLoad(c.Document, !sel.Unhealthy)
	switch {
	case s.Term == nil:
		holder := Holder(s.Role)
		c.Controller.Kind, c.Controller.Holder, c.Controller.HigherEpochs = holder.Kind, holder.Holder, higherEpochs
		err = s.addStoredJob(ctx, &c)
	case !sel.Quick: // after the reads, so that their duration does not look like the silence of a broker
		err = s.termError(s.Term.ViewMachine(ctx, func(m *planner.Machine) { s.addMachine(&c, m, sel.Live) }))
	}
	if c.RemovedTopics = c.removed; sel.Only == nil && f.Doubt == "" {
		c.removal, c.invalidTopics = s.readRemoval(ctx, c.removed), s.readInvalidTopics(ctx, c.Bad)
	}
	c.Job = c.progress
	c.AddSteps(c.stored)
	c.SkipSteps(c.stored, c.skipped)
	c.HoldUpSteps(c.stored, c.heldUp)
	return c, err
}

func (s *Source) newFacts(sel Selection) snapshot.Facts {
	return snapshot.Facts{Only: sel.Only, Name: s.Name, Doubt: cmp.Or(sel.NoSession, s.Doubt), Unread: sel.NoSession, Watching: s.Term == nil,
		Claimed: s.Started, StrictMinISR: s.StrictMinISR, Lenient: s.Lenient, Migration: s.Role.Migration, SettingsFacts: s.settings}
}

// asWatched adds what a claim would have added to a cluster that was only read.
func (s *Source) asWatched(read *api.Claimed) *api.Claimed {
	read.ID, read.Fence, read.Settings = s.ID, epoch.Fence{Epoch: epoch.Controller(s.Role.Epoch)}, s.Settings
	if !s.batonIsActive() {
		read.Settings.Recovery = unclean.Policy{} // Kafka's controller has no such strategies
	}
	return read
}

// Read reads the cluster from the standby cache and from ZooKeeper.
func (s *Source) Read(ctx context.Context, only []string) (planner.Memory, Records, error) {
	if s.ZooKeeper == nil {
		return planner.Memory{}, Records{}, admin.Unreachable("%w", ErrNoSession)
	}
	ctx, cancel := context.WithTimeout(ctx, s.ReadWait)
	defer cancel()
	read, err := s.ZooKeeper.ReadCluster(ctx, only)
	if err != nil {
		return planner.Memory{}, Records{}, admin.Unreachable("cannot read the cluster from ZooKeeper: %w", err)
	}
	mem, bad := planner.Watched(s.asWatched(read))
	if only == nil && s.OnInvalid != nil {
		s.OnInvalid(bad)
	}
	out := Records{Bad: bad}
	for _, t := range read.Removed {
		out.removed = append(out.removed, t.Name)
	}
	for _, b := range read.Drained {
		mem.Image.SetDrained(b.ID, s.batonIsActive() || s.Role.Controller == nil) // Kafka's controller ignores a drain
		out.Drains = append(out.Drains, api.DrainStatus{DrainedBroker: b})
	}
	for _, b := range read.Demoted {
		if s.batonIsActive() || s.Role.Controller == nil {
			b.Mark(mem.Image)
		}
	}
	for _, b := range read.Forgotten {
		if mem.Image.Forgotten(b.ID) {
			out.Forgets = append(out.Forgets, api.ForgottenStatus{ID: b.ID, Who: b.Who, Why: b.Why, Since: b.Since})
		}
	}
	return mem, out, nil
}

// readRemoval looks at the first removed topics. The verdict also has a step without that.
func (s *Source) readRemoval(ctx context.Context, topics []string) (r zkstore.Removal) {
	if s.ZooKeeper != nil && len(topics) > 0 {
		ctx, cancel := context.WithTimeout(ctx, Patience)
		defer cancel()
		r, _ = s.ZooKeeper.ReadRemoval(ctx, topics[:min(len(topics), admin.MaxNamed)])
	}
	return r
}

// Of returns what needs attention in topics and states that were read already. It has no settings and no records.
func Of(read *api.Claimed) Cluster {
	mem, _ := planner.Watched(read)
	filter := healthFilter{replicas: 1}
	for i := range mem.Topics {
		filter.trim(mem.Image, &mem.Topics[i])
	}
	return Cluster{Document: snapshot.Make(mem, snapshot.Facts{}), Healthy: filter.left}
}

// addOffline adds the brokers that went offline while this Baton was not active. began is time 0 of mem.
func (s *Source) addOffline(mem *planner.Memory, began time.Time) {
	for id, b := range s.Seen {
		if !b.Offline.IsZero() && mem.Image.Broker(id) == nil && !slices.Contains(mem.Image.UnreadableBrokers(), id) &&
			!slices.ContainsFunc(mem.Away, func(a api.Away) bool { return a.Broker == id }) {
			mem.Away = append(mem.Away, api.Away{Broker: id, At: api.Millis(b.Offline.Sub(began).Milliseconds()), Watched: true})
		}
	}
}

// addLastRacks gives the offline brokers their racks: those that this process has seen, or else those in /baton/hosts.
func (s *Source) addLastRacks(ctx context.Context, d *snapshot.Document) {
	var stored map[int32]znode.Host
	if len(d.Away) > 0 && s.ZooKeeper != nil && d.Doubt == "" {
		ctx, cancel := context.WithTimeout(ctx, Patience)
		defer cancel()
		stored, _ = s.ZooKeeper.ReadHosts(ctx) // the verdict reports an unreadable znode, and a proposal names the racks that it lacks
	}
	for i := range d.Away {
		a := &d.Away[i]
		a.Rack = stored[a.ID].Rack
		if h, ok := s.Seen[a.ID]; ok {
			a.Rack = h.Rack
		}
	}
}

// addSettings calls addFacts if the selection needs it.
func (s *Source) addSettings(ctx context.Context, sel Selection, mem planner.Memory, f *snapshot.Facts) {
	if sel.NoSession != "" || sel.Quick && (f.Doubt != "" || !s.StrictMinISR && !slices.ContainsFunc(mem.Topics, lacksInSync)) {
		return
	}
	if f.Doubt != "" {
		sel.Wait = Patience
	}
	ctx, cancel := context.WithTimeout(ctx, sel.Wait)
	defer cancel()
	if s.ZooKeeper == nil {
		f.Unread = ErrNoSession.Error()
	} else if err := addFacts(ctx, s.ZooKeeper, mem, f, sel); err != nil {
		f.Unread = "ZooKeeper: " + err.Error()
	}
	if s.Config.Given(config.MinISRKey) && !s.settings.MinISRFromBrokers { // the operator has said what an unreadable default is
		f.Defaults.Bad = ""
	}
}

func lacksInSync(t planner.TopicMemory) bool {
	return slices.ContainsFunc(t.Partitions, func(p cluster.Partition) bool {
		return p.Known && len(p.State.ISR) < len(p.Assignment.Replicas)
	})
}

// addFacts reads the data that the machine does not have. The document lists what could not be read.
func addFacts(ctx context.Context, s settingsReader, mem planner.Memory, f *snapshot.Facts, sel Selection) error {
	want := zkstore.FactsWanted{BrokerThrottles: !sel.Unhealthy && sel.Only == nil, AllSettings: sel.Only != nil}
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
	read, err := s.ReadFacts(ctx, want)
	if err != nil {
		return err
	}
	f.Registered, f.Changed, f.Assigned, f.Defaults = read.Registered, read.Changed, read.Assigned, snapshot.Config(read.Defaults)
	f.Config, f.Written = map[string]snapshot.Config{}, map[partition.ID]time.Time{}
	for i, name := range want.Topics {
		f.Config[name] = snapshot.Config(read.Topics[i])
	}
	f.DefaultThrottles, f.BrokerThrottles = read.DefaultThrottles, read.BrokerThrottles
	f.TopicThrottles, f.RemoteStorage = map[string]map[string]string{}, map[string]bool{}
	for i, c := range read.TopicCopies {
		if c.Throttles != nil || c.RemoteStorage {
			f.TopicThrottles[want.Topics[i]], f.RemoteStorage[want.Topics[i]] = c.Throttles, c.RemoteStorage
		}
	}
	f.Settings = map[string]map[string]string{}
	for i, settings := range read.TopicSettings {
		f.Settings[want.Topics[i]] = forReaders(settings)
	}
	for i, id := range want.States {
		if !read.States[i].IsZero() {
			f.Written[id] = read.States[i]
		}
	}
	if id, err := s.ReadClusterID(ctx); err == nil { // no decision depends on it
		f.ClusterID = id
	}
	return nil
}

// maxSettingBytes is for lists of throttled replicas, which can have thousands of entries.
const maxSettingBytes = 500

// forReaders shortens the values of a topic's settings. Kafka has no secret ones, but a plugin may.
func forReaders(settings map[string]string) map[string]string {
	for key, value := range settings {
		if settings[key] = phrase.ShortenBytes(value, maxSettingBytes); sensitive.Name(key) {
			settings[key] = config.Hidden
		}
	}
	return settings
}
