package zkstore

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"baton/controller/api"
	"baton/internal/ordered"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/standby"
	"baton/zkstore/znode"
)

const (
	// topicSlice is how many topics are read before other pending reads: the loss of a broker must not wait for ten thousand topics.
	topicSlice = 128
	// newSlice is the same for new topics, which are read by multiRead.
	newSlice = 256
	// A full reconciliation takes reconcileEvery, in reconcileSteps steps.
	reconcileEvery = 60 * time.Second
	reconcileSteps = 60
)

// Run delivers all changes after Load. It returns when the claim has ended (epoch.ErrFenced, ErrRoleLost, ErrSession) or ctx is
// done. It calls sink from two goroutines, because the job is read beside the rest.
func (st *Store) Run(ctx context.Context, sink func(api.Event)) error {
	defer st.unsubscribe()
	var checking sync.WaitGroup
	defer checking.Wait()
	untilEnd, stop := context.WithCancel(ctx)
	defer stop()
	check := st.check
	st.check = standby.StateCheck{}
	checking.Go(func() { st.checkStates(untilEnd, check) })
	r := newRunner(st, sink)
	checking.Go(func() { st.followJob(untilEnd, r.jobHeads, sink) })
	err := st.s.conn.WatchLoop(ctx, st.wake, reconcileEvery/reconcileSteps, func(polled bool) error {
		if polled {
			r.watchTopics()
			r.reconcile()
		}
		for due := !polled; due || len(r.topics.polled)+len(r.configs)+len(r.quotas) > 0 || r.throttlesAreDue(); due = false {
			if err := r.step(ctx, st.takePending()); err != nil {
				return err
			}
		}
		return nil
	})
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return fmt.Errorf("following the cluster: %w", err)
}

// runner is Run's state; only its goroutine uses it. An entry leaves topics, configs or quotas only after it was read and delivered, and Run does not
// wait while one of them has entries.
type runner struct {
	st      *Store
	sink    func(api.Event)
	reading pendingReads // the reads of the current step
	topics  topicQueue
	configs map[string]need // topics whose configurations are waiting to be read
	quotas  map[string]bool // entities whose quotas are waiting to be read
	round   []string        // topics that the current reconciliation has not reached
	slice   int             // number of topics for each tick
	ticks   int             // a reconciliation begins with every multiple of reconcileSteps
	// unwatched topics were read by multiRead, which sets no watches. Each is read again after the brokers have been sent it, and
	// watched then.
	unwatched               []string
	throttles               throttleReads
	topicsPace, markersPace pace
	jobHeads                chan jute.Znode // one slot: the newest head of the job that followJob has not taken
}

func newRunner(st *Store, sink func(api.Event)) *runner {
	return &runner{st: st, sink: sink, topics: topicQueue{polled: map[string]bool{}}, unwatched: ordered.Keys(st.delivered.topics),
		configs: map[string]need{}, quotas: map[string]bool{}, jobHeads: make(chan jute.Znode, 1)}
}

// step does the pending reads, the most urgent first.
func (r *runner) step(ctx context.Context, d pendingReads) error {
	st := r.st
	if d.role || d.resync {
		if err := st.checkRole(ctx, st.s.conn.Watch); err != nil {
			return err
		}
	}
	polled := d.polled || d.resync
	r.reading = d
	for name := range d.created {
		if st.delivered.topics[name] == nil {
			st.delivered.topics[name] = &deliveredTopic{} // by the result of the creation
			r.queueTopic(name, false)
		}
	}
	for i, l := range st.lists {
		if !d.lists[i] && !d.resync {
			continue
		}
		if i >= electionLists {
			if err := r.readUrgent(ctx); err != nil {
				return err
			}
		}
		changed, err := l.read(r, ctx)
		if err != nil {
			return err
		}
		if changed && polled {
			r.unreported(l.withChildren, l.paths...)
		}
	}
	if len(d.states) > 0 {
		r.statesChanged(d.states)
	}
	for name := range d.topics {
		if st.delivered.topics[name] != nil {
			r.queueTopic(name, false)
		}
	}
	if err := r.readTopics(ctx); err != nil {
		return err
	}
	r.queueConfigs(d.configs, polled)
	if err := r.readConfigs(ctx); err != nil {
		return err
	}
	if err := r.readThrottles(ctx); err != nil {
		return err
	}
	return r.readQuotas(ctx)
}

// brokers delivers all registrations if one has changed or RereadBrokers was called. If a broker has registered with an id of /baton/ids, the corrected
// ids are delivered first, so that the planner never takes that broker for a Baton.
func (r *runner) brokers(ctx context.Context) (changed bool, err error) {
	if !r.reading.polled {
		defer r.st.elections.begin()()
	}
	asked := r.reading.rereadBrokers
	if asked {
		// Another process has seen a newer list than the connected server has.
		if err := r.st.s.conn.CatchUp(ctx); err != nil {
			return false, err
		}
	}
	ev, stamps, err := r.st.s.Reader.readBrokers(ctx)
	if err != nil {
		return false, err
	}
	changed = !maps.Equal(stamps, r.st.delivered.brokers)
	if changed {
		if found, err := r.st.reviewRegistered(ctx, stamps, r.st.delivered.batons.IDs); err != nil {
			return false, err
		} else if found { // delivered before the broker itself
			if _, err := r.batons(ctx); err != nil {
				return false, err
			}
		}
	}
	if asked || changed {
		r.st.delivered.brokers = stamps
		r.sink(ev)
	}
	return changed, nil
}

func (r *runner) work(ctx context.Context) (changed bool, err error) {
	if r.postpones(&r.markersPace, znode.PathDeleteTopics) {
		return false, nil
	}
	w, err := r.st.readWork(ctx)
	if err != nil {
		return false, err
	}
	r.markersPace.read(len(w.Deleting))
	last := r.st.delivered.work
	changed = !slices.Equal(w.Deleting, last.Deleting) ||
		w.Reassigning.Exists != last.Reassigning.Exists || w.Reassigning.Zxid != last.Reassigning.Zxid || !slices.Equal(w.Bad, last.Bad)
	// A write may have shown the planner that a marker is gone. If it has been created again, the list looks unchanged.
	if changed || len(w.Deleting) > 0 && (r.reading.markers || r.reading.resync) {
		r.st.delivered.work = w
		r.sink(w)
	}
	return changed, nil
}

func (r *runner) batons(ctx context.Context) (changed bool, err error) {
	b, err := r.st.readBatons(ctx)
	if err != nil {
		return false, err
	}
	changed = !slices.Equal(b.IDs, r.st.delivered.batons.IDs) || !slices.Equal(b.Bad, r.st.delivered.batons.Bad)
	if changed {
		r.st.delivered.batons = b
		r.deliverBatons()
	}
	return changed, nil
}

// unreported is called when a read found a change without an event. Either the event is about to arrive, or a reconnect has lost the
// watch. So the watch is set again, and the data is read once more.
func (r *runner) unreported(withChildren bool, paths ...string) {
	r.st.s.conn.ForgetWatches(withChildren, paths...)
	for _, p := range paths {
		r.st.event(client.Event{Type: jute.EventDataChanged, Path: p})
	}
}

// reconcile marks a part of the data for reading, in case a watch did not report a change.
func (r *runner) reconcile() {
	if r.ticks%reconcileSteps == 0 {
		r.round = ordered.Keys(r.st.delivered.topics)
		r.slice = (len(r.round) + reconcileSteps - 1) / reconcileSteps
		r.st.request(func(d *pendingReads) {
			d.role, d.polled = true, true
			for i := range d.lists {
				d.lists[i] = true
			}
		})
	}
	r.ticks++
	n := min(r.slice, len(r.round))
	for _, name := range r.round[:n] {
		r.queueTopic(name, true)
	}
	r.round = r.round[n:]
}
