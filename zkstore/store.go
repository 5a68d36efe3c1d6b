package zkstore

import (
	"context"
	"fmt"
	"sync"
	"time"

	"baton/controller/api"
	"baton/epoch"
	"baton/partition"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/standby"
	"baton/zkstore/znode"
)

// Store reads and writes the cluster's data under one claim. Call Load first, then Run. Commit and the reads may be called from any
// goroutine at any time.
type Store struct {
	s     *Session
	fence epoch.Fence   // only Raise changes it, before Run and Commit
	slots chan struct{} // one for each multi in progress
	// yieldingSlots has one for each task that yields, and is in progress or about to start.
	yieldingSlots chan struct{}

	parents    parents
	removals   removals
	ownChanges ownChanges
	elections  elections
	log        writeLog

	unsubscribe func()

	lists []watchedList

	// Every change that an event has reported is in pending, in the runner's queues, or delivered. Whatever adds to pending signals wake.
	mu      sync.Mutex
	pending pendingReads
	wake    chan struct{}

	delivered delivered          // used by Load, then by Run
	alarms    []string           // the alarms of Load about unreadable znodes
	check     standby.StateCheck // the check of states that Load leaves to Run
}

// pendingReads is the data that has to be read again, because of an event or of the regular check.
type pendingReads struct {
	role   bool
	lists  []bool // by the index in Store.lists
	resync bool   // a reconnect: read everything
	// polled: these reads have no event as their cause. If they find a change, a watch did not report it.
	polled        bool
	rereadBrokers bool // deliver the brokers even without a change
	markers       bool // a topic's marker for deletion was created or deleted
	topics        map[string]bool
	created       map[string]bool // topics that Commit has created
	configs       map[string]need // by topic
	states        []partition.ID  // the states that checkStates has found changed
}

func (st *Store) newPendingReads() pendingReads {
	return pendingReads{lists: make([]bool, len(st.lists)), topics: map[string]bool{}, created: map[string]bool{}, configs: map[string]need{}}
}

// delivered is what was last delivered, so that Run delivers only changes. It changes only together with a delivery, and after all reads for that have
// succeeded.
type delivered struct {
	brokers map[string]stamp // by the znode's name, unreadable ones included
	// topics has the topics that the planner knows, from a delivery or from the result of a creation. See compare.
	topics  map[string]*deliveredTopic
	work    api.WorkChanged
	batons  api.BatonsChanged
	badOwn  map[string][]api.Bad     // the unreadable znodes below /baton, by the path of their row in OwnZnodes
	configs map[string]settingsStamp // the configurations that WatchTopicConfig was called for

	job                 *settingsStamp // nil before the first read
	defaults, preferred settingsStamp
	unclean             uncleanValues
	logDirs, isrChanges notifications
	// changes has the notifications under /config/changes that were read, each with its error; nil before the first read. quotas has the
	// entities that have a quota or may have one.
	changes map[string]string
	quotas  map[string]quotaRead
}

// stamp identifies a version of a znode. It differs after the znode was deleted and created again.
type stamp struct{ czxid, mzxid int64 }

func stampOf(n jute.Znode) stamp { return stamp{n.Stat.Czxid, n.Stat.Mzxid} }

type deliveredTopic struct {
	// stamp is zero until the znode has been read, and while the server refuses it. Otherwise its mzxid never falls.
	stamp
	partitions partitionSet // those whose states need not be read; it only grows until the topic is recreated
}

// neverRead reports whether no read has found the topic so far.
func (d *delivered) neverRead(topic string) bool {
	t := d.topics[topic]
	return t == nil || t.stamp == stamp{}
}

// partitionSet is a set of partition numbers. It nearly always has all numbers from 0 to the highest.
type partitionSet struct {
	below int32          // the set has all numbers below this one
	more  map[int32]bool // the numbers that were added while a lower one was missing
}

func (s *partitionSet) has(n int32) bool { return n < s.below || s.more[n] }

func (s *partitionSet) add(n int32) {
	switch {
	case n == s.below:
		s.below++
	case n > s.below:
		if s.more == nil {
			s.more = map[int32]bool{}
		}
		s.more[n] = true
	}
}

// Store returns access to the cluster's data under a claim. It collects events from now on, so that no change between Load and Run
// is missed.
func (s *Session) Store(fence epoch.Fence) *Store {
	st := s.unclaimed()
	st.fence, st.unsubscribe = fence, s.conn.Subscribe(st.event)
	return st
}

// unclaimed returns a Store for reads without a claim. It collects no events.
func (s *Session) unclaimed() *Store {
	st := &Store{s: s, log: writeLog{s: s}, slots: make(chan struct{}, s.cfg.InFlight), wake: make(chan struct{}, 1), lists: watchedLists()}
	st.pending, st.yieldingSlots = st.newPendingReads(), make(chan struct{}, max(1, s.cfg.InFlight/2))
	st.delivered = delivered{topics: map[string]*deliveredTopic{}, configs: map[string]settingsStamp{}, quotas: map[string]quotaRead{},
		badOwn: map[string][]api.Bad{}}
	return st
}

// event marks what has to be read. The connection's receive goroutine calls it.
func (st *Store) event(ev client.Event) {
	st.mu.Lock()
	defer st.mu.Unlock()
	d := &st.pending
	if ev.Type == client.Reconnected {
		d.resync = true
		client.Signal(st.wake)
		return
	}
	found := st.markLists(ev.Path)
	switch dir, name := znode.ParentOf(ev.Path), znode.LastElement(ev.Path); {
	case ev.Path == znode.PathController, ev.Path == znode.PathControllerEpoch:
		d.role = true
	case ev.Path == znode.PathBrokerIDs:
		st.elections.add(0, time.Now())
	case ev.Path == znode.PathDeleteTopics && ev.Type == jute.EventChildrenChanged:
		d.markers = true
	case dir == znode.PathTopics:
		if ev.Type == jute.EventDeleted {
			st.markLists(znode.PathTopics)
		}
		d.topics[name] = true
	case dir == znode.PathTopicConfigs:
		d.configs[name] = max(d.configs[name], needChanged)
	case !found:
		return
	}
	client.Signal(st.wake)
}

// markLists marks the lists that a change of the znode concerns; st.mu is held.
func (st *Store) markLists(path string) (found bool) {
	for i, l := range st.lists {
		if l.has(path) {
			st.pending.lists[i], found = true, true
		}
	}
	return found
}

// request adds to the pending reads and wakes Run; st.mu is held during mark.
func (st *Store) request(mark func(*pendingReads)) {
	st.mu.Lock()
	defer st.mu.Unlock()
	mark(&st.pending)
	client.Signal(st.wake)
}

// takePending returns the pending reads and resets them.
func (st *Store) takePending() pendingReads {
	st.mu.Lock()
	defer st.mu.Unlock()
	d := st.pending
	st.pending = st.newPendingReads()
	return d
}

// topicCreated makes Run read a topic that Commit has created, unless it has read it already. The planner knows the topic from the
// result. If the topic was removed by hand since, the list of topics may never have contained it, and only this read reports its end.
// It must follow the result, so that the planner gets them in this order.
func (st *Store) topicCreated(name string) {
	st.request(func(d *pendingReads) { d.created[name] = true })
}

// RereadBrokers makes Run sync, read /brokers/ids again, and deliver the brokers even without a change.
func (st *Store) RereadBrokers() {
	st.request(func(d *pendingReads) {
		d.rereadBrokers = true
		st.markLists(znode.PathBrokerIDs)
	})
}

// VerifyFence checks with the quorum that the claim is still valid.
func (st *Store) VerifyFence(ctx context.Context) error {
	if err := st.s.conn.CatchUp(ctx); err != nil {
		return fmt.Errorf("verifying the fence: %w", err)
	}
	return st.checkRole(ctx, st.s.conn.Read)
}

// checkRole compares /controller and /controller_epoch with the claim.
func (st *Store) checkRole(ctx context.Context, get access.Getter) error {
	e, err := get(ctx, znode.PathControllerEpoch)
	if err != nil {
		return err
	}
	if !e.Exists || e.Stat.Version != st.fence.Version {
		return epoch.ErrFenced
	}
	st.s.claimed.Store(e.Stat.Mzxid) // the claim wrote this version
	n, err := get(ctx, znode.PathController)
	switch {
	case err != nil:
		return err
	case !n.Exists:
		return fmt.Errorf("%w: it does not exist", ErrRoleLost)
	case n.Stat.EphemeralOwner != st.s.ID():
		return fmt.Errorf("%w: session 0x%x owns it", ErrRoleLost, uint64(n.Stat.EphemeralOwner))
	}
	return nil
}

// readWork reads the topic deletions and reassignments requested under /admin.
func (st *Store) readWork(ctx context.Context) (w api.WorkChanged, err error) {
	if w.Deleting, err = st.s.tree.WatchedChildren(ctx, znode.PathDeleteTopics); err != nil {
		return w, err
	}
	n, err := client.OrRefused(st.s.conn.Watch(ctx, znode.PathReassign))
	if err != nil {
		return w, err
	}
	w.Reassigning, err = znode.Content(n, func(data []byte) (api.LegacyReassignments, error) {
		items, invalid, err := znode.DecodeReassign(data)
		return api.LegacyReassignments{Exists: true, Version: n.Stat.Version, Zxid: n.Stat.Mzxid, Items: items, Invalid: invalid}, err
	})
	if err != nil {
		// The znode is left as it is, and the reassignments that it named before continue. Unlike Kafka's controller, Baton notices when it
		// is corrected later.
		w.Bad, w.Reassigning = []api.Bad{{Path: znode.PathReassign, Reason: err.Error()}}, st.delivered.work.Reassigning
	}
	return w, nil
}

// readBatons reads all ids that Batons have ever had, without those that belong to brokers.
func (st *Store) readBatons(ctx context.Context) (api.BatonsChanged, error) {
	names, err := st.s.tree.WatchedChildren(ctx, znode.PathBatonIDs)
	if err != nil {
		return api.BatonsChanged{}, err
	}
	ids, bad := parseBatonIDs(names)
	ids, err = st.s.Batons.keepBatons(ctx, ids)
	return api.BatonsChanged{IDs: ids, Bad: bad}, err
}

// parseBatonIDs parses the children of /baton/ids.
func parseBatonIDs(names []string) (ids []int32, bad []api.Bad) {
	ids = make([]int32, 0, len(names))
	for _, name := range names {
		if id, ok := znode.ParseID(name); ok {
			ids = append(ids, id)
		} else {
			bad = append(bad, api.Bad{Path: znode.ChildPath(znode.PathBatonIDs, name), Reason: znode.NotABatonID(name)})
		}
	}
	return ids, bad
}
