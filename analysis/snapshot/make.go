package snapshot

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"baton/cluster"
	"baton/cluster/brokerstate"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
)

// Facts is the information for a document that planner.Memory does not have.
type Facts struct {
	Taken     time.Time
	Took      time.Duration
	Torn      bool
	Doubt     string // see Document.Doubt
	Only      []string
	Name      string // of the Baton
	ClusterID string
	Claimed   time.Time // when the Baton became active: time 0 of the machine
	// Config has the topics' configurations by name, and Defaults the cluster's defaults. Unread is the error if they could not be
	// read.
	Config     map[string]Config
	Defaults   Config
	Unread     string
	Registered map[int32]time.Time        // by broker
	Changed    map[int32]time.Time        // see Broker
	Written    map[partition.ID]time.Time // when states were written
	Logs       map[partition.ID][]string
	SettingsFacts
	// StrictMinISR: see Static.
	StrictMinISR bool
	Lenient      []int32 // brokers to which it does not apply
	Watching     bool    // see Controller
	Migration    string  // see Document
	// The replication throttles of all brokers, of each broker and of each topic, and the topics with remote storage.
	DefaultThrottles map[string]string
	BrokerThrottles  map[int32]map[string]string
	TopicThrottles   map[string]map[string]string
	RemoteStorage    map[string]bool
	Assigned         map[string]time.Time         // see Topic
	Settings         map[string]map[string]string // see Topic
}

// SettingsFacts says where the cluster-wide settings of a machine are from.
type SettingsFacts struct {
	UncleanFromBrokers, MinISRFromBrokers bool   // otherwise from Baton's files
	Assumed                               string // see Static
	Differences                           []SettingDifference
	InternalFactors                       map[string]int // see Static
}

// Config has the relevant settings of a configuration znode. nil: not set.
type Config struct {
	Unclean *bool
	MinISR  *int32
	Bad     string // why it is invalid
}

// Make creates a document from a copy of the machine's state.
func Make(mem planner.Memory, f Facts) *Document {
	d := &Document{
		Format: Format, Version: Version, Taken: f.Taken.UTC(), TookMS: f.Took.Milliseconds(), Torn: f.Torn, Doubt: f.Doubt, ClusterID: f.ClusterID, Only: f.Only,
		Controller: Controller{ID: mem.ID, Name: f.Name, Epoch: int32(mem.Fence.Epoch), Since: f.Claimed.UTC(), Watching: f.Watching},
		Static: Static{Unclean: mem.Settings.UncleanElection, MinISR: mem.Settings.MinISR, DeleteTopics: mem.Settings.DeleteTopics,
			UncleanFixed: mem.Settings.UncleanFixed, MinISRFixed: mem.Settings.MinISRFixed, OwnMinISR: mem.Settings.OwnMinISR,
			Assumed: f.Assumed, Differences: f.Differences, InternalFactors: f.InternalFactors,
			LeaderRecovery: mem.Settings.LeaderRecovery, StrictMinISR: f.StrictMinISR, ChecksTopicIDs: mem.Settings.ChecksTopicIDs()},
		Defaults: Defaults{Unclean: mem.UncleanDynamic, MinISR: f.Defaults.MinISR, Unreadable: mem.DefaultsBad},
		Unread:   f.Unread, Batons: mem.Image.Batons(), Unreadable: mem.Image.UnreadableBrokers(), Drained: mem.Image.DrainedBrokers(), Brokers: []Broker{}, Away: []Away{}, Topics: []Topic{},
	}
	d.Forgotten, d.Migration, d.Throttles = mem.Image.ForgottenBrokers(), f.Migration, f.DefaultThrottles
	d.MayBeRestored = mem.MayBeRestored
	d.ThrottlesApply = len(d.Throttles) > 0 && job.DefaultsApplyIn(mem.Settings.Inherited.Release)
	d.Static.setPolicy(mem.Settings.Recovery)
	at := func(m api.Millis) time.Time { return f.Claimed.Add(time.Duration(m) * time.Millisecond).UTC() }
	for _, b := range mem.Image.Brokers() {
		row := makeBroker(b, mem.Image.ShuttingDown(b.ID))
		row.Suspected, row.LenientMinISR = mem.Image.Suspected(b.ID), f.StrictMinISR && slices.Contains(f.Lenient, b.ID)
		state := mem.Image.BrokerState(b.ID)
		row.Stalled, row.Demoted = state.Is(brokerstate.Stalled), state.Is(brokerstate.Demoted)
		row.Throttles, row.Changed = f.BrokerThrottles[b.ID], f.Changed[b.ID].UTC()
		if since := f.Registered[b.ID]; !since.IsZero() {
			row.Since = since.UTC()
		} else if m, ok := mem.Registered[b.ID]; ok {
			row.Since = at(m)
		}
		d.Brokers = append(d.Brokers, row)
	}
	withReplicas := map[int32]bool{}
	for i := range mem.Topics {
		d.Topics = append(d.Topics, makeTopic(d, &mem, &mem.Topics[i], f, at))
		for _, p := range mem.Topics[i].Partitions {
			a := p.VisibleAssignment()
			if mem.Topics[i].Deleting { // a deletion also waits for the replicas that a reassignment was removing
				a = p.Assignment
			}
			for _, id := range a.Replicas {
				withReplicas[id] = true
			}
		}
	}
	d.Away = makeOfflineBrokers(mem, withReplicas, at)
	return d
}

func makeBroker(b *cluster.Broker, shuttingDown bool) Broker {
	out := Broker{ID: b.ID, Epoch: int64(b.Epoch), Leaving: shuttingDown, Endpoints: phrase.Each(b.Endpoints, endpointText)}
	if b.HasRack {
		out.Rack = &b.Rack
	}
	return out
}

func endpointText(e cluster.Endpoint) string {
	host := e.Host
	if a, err := netip.ParseAddr(host); err == nil && a.Is6() {
		host = "[" + a.String() + "]"
	}
	return e.Prefix() + host + ":" + strconv.Itoa(int(e.Port))
}

func makeOfflineBrokers(mem planner.Memory, withReplicas map[int32]bool, at func(api.Millis) time.Time) []Away {
	out := []Away{}
	for _, a := range mem.Away {
		out = append(out, Away{ID: a.Broker, Epoch: int64(a.Epoch), Since: at(a.At), InOrder: a.Leaving, Watched: a.Watched})
		delete(withReplicas, a.Broker)
	}
	unread := mem.Image.UnreadableBrokers()
	for id := range withReplicas {
		if mem.Image.Broker(id) == nil && !mem.Image.IsBaton(id) && !slices.Contains(unread, id) {
			out = append(out, Away{ID: id})
		}
	}
	slices.SortFunc(out, func(a, b Away) int { return cmp.Compare(a.ID, b.ID) })
	return out
}

func makeTopic(d *Document, mem *planner.Memory, t *planner.TopicMemory, f Facts, at func(api.Millis) time.Time) Topic {
	out := Topic{Name: t.Name, Created: t.Created, ZnodeVersion: t.Version, Held: t.Held, Marked: t.Marked, Deleting: t.Deleting,
		DeletedBy: t.DeletedBy, DeletionWaitsFor: t.DeletionWaitsFor, Unreadable: t.Bad, Throttles: f.TopicThrottles[t.Name],
		Settings:      f.Settings[t.Name],
		RemoteStorage: f.RemoteStorage[t.Name], Assigned: f.Assigned[t.Name].UTC(), Partitions: make([]Partition, 0, len(t.Partitions))}
	if !t.ID.IsZero() {
		out.ID = t.ID.String()
	}
	c := f.Config[t.Name]
	out.Unclean, out.MinISR = d.effective(c, &mem.Settings, &f)
	out.Recovery = d.Static.strategy(t.Name, d.Unread == "" && c.Bad == "" && c.Unclean == nil)
	lost, recoveries, forecasts := t.Lost, t.Rescues, t.Forecasts
	for i := range t.Partitions {
		p := makePartition(mem.Image, &t.Partitions[i])
		_, p.AwaitsLogs = slices.BinarySearch(t.AwaitsLogs, p.Number)
		p.OtherTopicID = t.OtherTopicID[p.Number]
		if len(lost) > 0 && lost[0].Number == p.Number {
			p.LastLeader = &LastLeader{Broker: lost[0].Leader, Lost: at(lost[0].At)}
			lost = lost[1:]
		}
		if len(recoveries) > 0 && recoveries[0].Number == p.Number {
			p.Rescue = makeRecovery(recoveries[0], at)
			recoveries = recoveries[1:]
		}
		if len(forecasts) > 0 && forecasts[0].Number == p.Number {
			p.Forecast, forecasts = makeForecast(forecasts[0]), forecasts[1:]
		}
		if w, ok := f.Written[partition.ID{Topic: t.Name, Number: p.Number}]; ok {
			p.Written = w.UTC()
		}
		p.Logs = f.Logs[partition.ID{Topic: t.Name, Number: p.Number}]
		out.Partitions = append(out.Partitions, p)
	}
	return out
}

// effective returns the effective settings of a topic with configuration c. As in the planner, unclean elections are not allowed if a configuration is invalid.
func (d *Document) effective(c Config, s *api.Settings, f *Facts) (unclean Setting[bool], minISR Setting[int32]) {
	if d.Unread != "" {
		return Setting[bool]{From: Unknown, Unreadable: d.Unread}, Setting[int32]{Value: d.Static.MinISR, From: Unknown, Unreadable: d.Unread}
	}
	switch {
	case c.Bad != "":
		unclean = Setting[bool]{From: Unknown, Unreadable: c.Bad}
	case c.Unclean != nil:
		unclean = Setting[bool]{Value: *c.Unclean, From: FromTopic}
	case d.Defaults.Unreadable != "" && !s.UncleanFixed:
		unclean = Setting[bool]{From: Unknown, Unreadable: d.Defaults.Unreadable}
	default:
		unclean = inherited(s.Unclean(d.Defaults.Unclean), d.Defaults.Unclean, f.UncleanFromBrokers)
	}
	if c.MinISR != nil {
		return unclean, Setting[int32]{Value: *c.MinISR, From: FromTopic}
	}
	minISR = inherited(s.MinInsync(d.Defaults.MinISR), d.Defaults.MinISR, f.MinISRFromBrokers)
	if bad := cmp.Or(c.Bad, f.Defaults.Bad); c.Bad != "" || bad != "" && !s.MinISRFixed {
		minISR.From, minISR.Unreadable = Unknown, bad
	}
	return unclean, minISR
}

// inherited returns a value that no topic has set with its origin. dynamic is the cluster's default, which may be nil.
func inherited[T comparable](value T, dynamic *T, fromBrokers bool) Setting[T] {
	switch {
	case dynamic != nil && *dynamic == value:
		return Setting[T]{Value: value, From: FromDefault}
	case fromBrokers:
		return Setting[T]{Value: value, From: FromBrokers}
	}
	return Setting[T]{Value: value, From: FromStatic}
}

func makePartition(im *cluster.Image, p *cluster.Partition) Partition {
	out := Partition{
		Number: p.Number, Replicas: p.Assignment.Replicas, Adding: p.Assignment.Adding, Removing: p.Assignment.Removing,
		Leader: isr.NoLeader, ISR: []int32{}, New: !p.Known, Unreadable: p.StateError(), Offline: im.OfflineReplicas(p), FailedDirs: p.FailedDirBrokers(),
		Gaps: p.Gaps(), UnfinishedCopies: p.UnfinishedCopies(), NeverInSync: p.NeverInSync(),
	}
	if out.Replicas == nil {
		out.Replicas = []int32{}
	}
	if !p.Known {
		return out
	}
	s := p.State
	out.Leader, out.LeaderEpoch, out.ISR, out.PartitionEpoch = s.Leader, int32(s.LeaderEpoch), s.ISR, int32(s.PartitionEpoch)
	out.ControllerEpoch, out.Recovering, out.LostRecords = int32(s.ControllerEpoch), s.Recovery == isr.Recovering, s.LostRecords
	out.Committed = s.Committed
	for _, id := range s.ISR {
		if im.ReplicaStatus(p, id) == partition.Restarted {
			out.Lapsed = append(out.Lapsed, id)
		}
	}
	return out
}
