// Package whatif simulates what the controller would do: it resumes a planner.Machine from a snapshot, sends it an event,
// treats each write as successful until there are no more decisions, and compares the result. It makes no decisions itself.
//
// The simulation does not have what is not in the snapshot: writes and elections in progress, ISR changes that leaders
// will request (AlterPartition), and later failures of log directories. Brokers fail simultaneously.
//
// The package is part of the pure core: no I/O, no clock, no goroutine.
package whatif

import (
	"fmt"
	"math"
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/unclean"
)

// Options override settings of the snapshot.
type Options struct {
	// Unclean: unclean elections are on for all topics.
	Unclean bool
	// MaxChanges limits the changes that Fail lists to the worst ones. nil: all.
	MaxChanges *int
}

// World is a simulated cluster. It starts from a snapshot, which it does not change.
type World struct {
	doc          *snapshot.Document
	opts         Options
	m            *planner.Machine
	settings     api.Settings
	brokers      []cluster.Broker // registered brokers
	unreadable   []int32
	lastStrategy map[partition.ID]partition.Strategy // strategy of the last decision
	token        uint64
	// unmeasured are the online replicas of partitions whose new leader depends on the replicas' logs, which the snapshot does not have.
	unmeasured map[partition.ID][]int32
}

// now is the machine's time. It does not advance, so there are no retries and no periodic work.
const now api.Millis = 1

// Open resumes a machine from a document, and simulates what it would do without any event.
func Open(doc *snapshot.Document, opts Options) (*World, error) {
	mem := doc.Memory()
	mem.Settings.RetryAfter = math.MaxInt32 // a retry would fail again
	all := doc.PartitionCount() + 1
	mem.Settings.MaxDecided, mem.Settings.MaxUnderWay = all, all // there is no ZooKeeper to wait for
	if opts.Unclean {
		mem.Settings.UncleanElection, mem.UncleanDynamic, mem.DefaultsBad = true, nil, ""
		mem.Settings.Recovery = unclean.Policy{}
	}
	w := &World{doc: doc, opts: opts, unreadable: doc.Unreadable, lastStrategy: map[partition.ID]partition.Strategy{}, unmeasured: map[partition.ID][]int32{}}
	for _, b := range mem.Image.Brokers() {
		w.brokers = append(w.brokers, *b)
	}
	w.settings = mem.Settings
	var plan api.Plan
	w.m, plan = planner.Resume(mem)
	return w, w.apply(plan)
}

// Fail simulates the simultaneous failure of brokers.
func (w *World) Fail(ids ...int32) error {
	w.brokers = slices.DeleteFunc(w.brokers, func(b cluster.Broker) bool { return slices.Contains(ids, b.ID) })
	w.unreadable = slices.DeleteFunc(slices.Clone(w.unreadable), func(id int32) bool { return slices.Contains(ids, id) })
	remains := func(id int32) bool {
		return slices.ContainsFunc(w.brokers, func(b cluster.Broker) bool { return b.ID == id })
	}
	if w.doc.Static.SwitchesUncleanOn(remains) {
		w.settings.UncleanElection, w.settings.UncleanFixed = true, true
		if err := w.step(api.SettingsChanged{Settings: w.settings}); err != nil {
			return err
		}
	}
	return w.step(w.registered())
}

// Return registers offline brokers again, with new broker epochs.
func (w *World) Return(ids ...int32) error {
	for _, id := range ids {
		newest := epoch.Broker(0)
		for _, b := range w.brokers {
			newest = max(newest, b.Epoch)
		}
		for _, a := range w.doc.Away {
			newest = max(newest, epoch.Broker(a.Epoch))
		}
		w.brokers = append(w.brokers, cluster.Broker{ID: id, Epoch: newest + 1})
	}
	return w.step(w.registered())
}

// ControlledShutdown starts the controlled shutdown of a broker, which stays registered.
func (w *World) ControlledShutdown(id int32) error {
	w.token++
	return w.step(api.Call{Token: w.token, Body: api.ControlledShutdown{Broker: id, BrokerEpoch: epoch.UnknownBroker}})
}

// Elect runs an election on demand.
func (w *World) Elect(kind api.ElectionType, ids ...partition.ID) error {
	w.token++
	return w.step(api.Call{Token: w.token, Body: api.ElectLeaders{Type: kind, Partitions: ids}})
}

func (w *World) registered() api.BrokersChanged {
	return api.BrokersChanged{Brokers: slices.Clone(w.brokers), BadIDs: w.unreadable}
}

// Partition returns the simulated partition, nil if it does not exist.
func (w *World) Partition(id partition.ID) *cluster.Partition {
	return w.m.View().Image.Partition(id)
}

// ReplicaStatus is the status of a partition's replica on a broker.
func (w *World) ReplicaStatus(id partition.ID, broker int32) partition.ReplicaStatus {
	im := w.m.View().Image
	return im.ReplicaStatus(im.Partition(id), broker)
}

// Led reports whether a partition has a leader that is registered, accepts connections and has no failed log directory.
func (w *World) Led(id partition.ID) bool {
	im := w.m.View().Image
	p := im.Partition(id)
	return p != nil && im.LeaderOnline(p)
}

// Why returns the strategy of the last decision about a partition, empty if there was none.
func (w *World) Why(id partition.ID) partition.Strategy { return w.lastStrategy[id] }

func (w *World) step(ev api.Event) error { return w.apply(w.m.Step(now, ev)) }

// apply simulates the effects of a plan, and of the plans that follow from it.
func (w *World) apply(plan api.Plan) error {
	// Each partition needs only a few steps. A machine that needs more is in an endless loop.
	limit := 1000 + 20*w.doc.PartitionCount()
	var events []api.Event
	for n := 0; n < limit; n++ {
		if plan.Resign != "" {
			return fmt.Errorf("the controller would resign: %s", plan.Resign)
		}
		events = append(events, w.outcomes(plan)...)
		if len(events) == 0 {
			return nil
		}
		plan, events = w.m.Step(now, events[0]), events[1:]
	}
	return fmt.Errorf("the simulation does not end within %d steps", limit)
}

// outcomes returns the events that the effects of a plan cause.
func (w *World) outcomes(plan api.Plan) (events []api.Event) {
	for _, n := range plan.Notes {
		if n.Kind == api.NoteElection {
			w.lastStrategy[n.Partition] = n.Strategy
		}
	}
	results := make([]api.Result, 0, len(plan.Writes))
	for _, x := range plan.Writes {
		results = append(results, applied(x))
	}
	if len(results) > 0 {
		events = append(events, api.Committed{Results: results})
	}
	for _, r := range plan.Reads {
		if r.TopicConfig != "" {
			events = append(events, w.config(r.TopicConfig))
		}
		if len(r.States) > 0 {
			events = append(events, w.states(r.States))
		}
	}
	for _, q := range plan.Measures {
		events = append(events, w.measured(q))
	}
	if plan.Again {
		events = append(events, api.Continue{})
	}
	return events
}

// applied returns the result of a write. Changes of states, assignments and demotions succeed. Others do not affect elections and fail.
func applied(w api.Write) api.Result {
	r := api.Result{Seq: w.Seq}
	switch b := w.Body.(type) {
	case api.SetState:
		r.Version = int32(b.State.PartitionEpoch) + 1
	case api.CreateState, api.SaveDemoted:
	case api.RestoreState:
		r.Version = b.Least
	case api.SetTopic:
		r.Version = b.Version + 1
	default:
		r.Outcome, r.Reason = api.Failed, "not simulated"
	}
	return r
}

func (w *World) config(topic string) api.TopicConfigRead {
	if t := w.doc.Topic(topic); t != nil && !w.opts.Unclean {
		read := t.ConfigRead()
		if t.Unclean.From == snapshot.FromBrokers && w.settings.UncleanElection != w.doc.Static.Unclean { // see Fail
			read.Unclean = nil
		}
		return read
	}
	return api.TopicConfigRead{Topic: topic}
}

// measured returns the measurement of replicas' logs for partitions with one online replica: its log is the longest, whatever its length.
// Partitions with several have no result, because the snapshot does not have their logs.
func (w *World) measured(q api.Measure) api.Measured {
	live := map[partition.ID][]int32{}
	for _, a := range q.Asks {
		for _, l := range a.Logs {
			live[l.ID] = append(live[l.ID], a.Broker.ID)
		}
	}
	out := api.Measured{Token: q.Token}
	for id, brokers := range live {
		if len(brokers) == 1 {
			out.Logs = append(out.Logs, api.MeasuredLog{Broker: brokers[0], ID: id, Log: &election.Log{}})
			continue
		}
		w.unmeasured[id] = brokers
	}
	return out
}

// Unmeasured returns the online replicas of a partition whose new leader depends on their logs, nil if it does not.
func (w *World) Unmeasured(id partition.ID) []int32 {
	if w.Led(id) {
		return nil
	}
	return w.unmeasured[id]
}

// states returns the machine's own states, because nothing else writes to the simulated cluster.
func (w *World) states(ids []partition.ID) api.Refreshed {
	var out api.Refreshed
	for _, id := range ids {
		r := api.StateRead{ID: id}
		if p := w.Partition(id); p != nil && p.Known {
			r.Exists, r.State, r.Bad = true, p.State, p.StateError()
		}
		out.States = append(out.States, r)
	}
	return out
}

// leadership returns the leader and ISR of a partition.
func leadership(p *cluster.Partition) Leadership {
	if p == nil || !p.Known {
		return Leadership{Leader: isr.NoLeader, ISR: []int32{}}
	}
	return Leadership{Leader: p.State.Leader, Epoch: int32(p.State.LeaderEpoch), ISR: p.State.ISR}
}
