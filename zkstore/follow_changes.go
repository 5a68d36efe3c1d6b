package zkstore

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"baton/isr"
	"baton/jute"
	"baton/partition"
	"baton/whatif/observed"
)

const (
	// maxChanges is how many changes may wait for TakeChanges. With more, the watch ends and begins again.
	maxChanges = 300_000
	// A controller has reviewAfter to react to a registration. It has done so when it has then written no state for reviewQuiet.
	reviewAfter = 30 * time.Second
	reviewQuiet = 10 * time.Second
	// observedCoalesce replaces coalesce while changes are reported, so that few writes are seen as one.
	observedCoalesce = 2 * time.Millisecond
)

// changeQueue has the changes that were not taken yet.
type changeQueue struct {
	mu   sync.Mutex
	list []observed.Change
}

func (q *changeQueue) add(c observed.Change) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.list = append(q.list, c)
}

func (q *changeQueue) isFull() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.list) >= maxChanges
}

func (q *changeQueue) take() []observed.Change {
	q.mu.Lock()
	defer q.mu.Unlock()
	out := q.list
	q.list = nil
	return out
}

// TakeChanges returns what the standby cache has seen since the last call, while a broker was the controller. It needs Config.Observe.
func (s *Session) TakeChanges() []observed.Change {
	s.withFollower(func(f *follower) { f.img.reporter.review(f.img) })
	return s.changes.take()
}

// reporter reports the changes of an image, and what Kafka's controller bases its decisions on. It lasts as long as the follower's connection, whose
// mutex guards it. Like the image it does no I/O: events mark znodes, and the follower reads them before any state.
type reporter struct {
	queue *changeQueue
	zxid  int64 // the newest one in a response. ZooKeeper sends an event before any response that includes its change

	toList, toRead []string
	unanswered     int
	completeAt     int64 // the zxid at which everything had been read once, 0: not yet

	brokers  map[int32]int64 // broker epochs
	deleting map[string]bool // topics that are marked for deletion
	claim    *observed.Claim // of the last controller, nil if that is no broker

	reporting bool
	since     int64 // older writes are not reported
	writtenAt time.Time
	reviews   map[int32]time.Time // when brokers have registered
}

// observedPaths are watched in addition to the topics.
var observedPaths = []string{pathController, pathBrokerIDs, pathDeleteTopics, pathLogDirEvents}

func newReporter(queue *changeQueue) *reporter {
	return &reporter{queue: queue, toList: []string{pathBrokerIDs, pathDeleteTopics}, toRead: []string{pathController, pathControllerEpoch},
		brokers: map[int32]int64{}, deleting: map[string]bool{}}
}

// reports reports whether a watch is in progress.
func (o *reporter) reports() bool { return o != nil && o.reporting }

func (o *reporter) report(c observed.Change) {
	if !o.reports() {
		return
	}
	c.At = time.Now()
	if o.queue.add(c); o.queue.isFull() && c.Ended == "" {
		o.end("too many changes at once")
		o.completeAt = 0
	}
}

// end ends the watch, if there is one.
func (o *reporter) end(why string) {
	if o.reports() {
		o.report(observed.Change{Ended: why})
		o.reporting = false
	}
}

// begin begins a watch as soon as everything is known, if a broker is the controller.
func (o *reporter) begin(img *image) {
	if o.completeAt == 0 && img.complete && img.upToDate() && o.unanswered+len(o.toList)+len(o.toRead) == 0 {
		o.completeAt = o.zxid
	}
	if o.reporting || o.completeAt == 0 || o.claim == nil || o.queue.isFull() {
		return
	}
	o.reporting, o.since, o.reviews = true, max(o.completeAt, o.claim.Zxid), map[int32]time.Time{}
	o.report(observed.Change{Began: true})
	for _, id := range slices.Sorted(maps.Keys(o.brokers)) {
		o.report(observed.Change{Registered: &observed.Registration{Broker: id, Zxid: o.brokers[id]}})
	}
	o.report(observed.Change{Claimed: o.claim})
}

// take returns the next request, with no paths if none is due.
func (o *reporter) take() (op jute.Op, paths []string) {
	if o == nil {
		return 0, nil
	}
	switch n := min(len(o.toRead), readsOfBatch); {
	case len(o.toList) > 0:
		op, paths, o.toList = jute.OpGetChildren, o.toList[:1:1], o.toList[1:]
	case n > 0:
		op, paths, o.toRead = jute.OpMultiRead, o.toRead[:n:n], o.toRead[n:]
	default:
		return 0, nil
	}
	o.unanswered++
	return op, paths
}

func (o *reporter) event(kind jute.EventType, path string) {
	name, deleted := lastElement(path), kind == jute.EventDeleted
	switch dir := strings.TrimSuffix(path, "/"+name); {
	case path == pathController && !deleted:
		o.toRead = append(o.toRead, pathController, pathControllerEpoch)
	case dir == pathBrokerIDs && deleted:
		if id, ok := parseID(name); ok && o.brokers[id] != 0 {
			delete(o.brokers, id)
			o.report(observed.Change{Unregistered: &observed.Registration{Broker: id, Zxid: o.zxid + 1}})
		}
	case dir == pathDeleteTopics && deleted:
		delete(o.deleting, name)
	case dir == pathDeleteTopics:
		o.deleting[name] = true
	case kind == jute.EventCreated && (dir == pathBrokerIDs || dir == pathLogDirEvents && o.reporting):
		o.toRead = append(o.toRead, path)
	}
}

// answer handles the response to a request of take. An error of the server does not end the standby cache: there is only less to compare.
func (o *reporter) answer(q request, h jute.ReplyHeader, d *jute.Decoder) error {
	o.unanswered--
	switch {
	case h.Err != jute.OK:
		return nil
	case q.op == jute.OpMultiRead:
		var holder *Registration
		return readAnswers(d, q.paths, func(i int, n node) {
			switch path := q.paths[i]; path {
			case pathController:
				if holder = nil; n.exists && n.refused == nil {
					holder = o.controller(n)
				}
			case pathControllerEpoch:
				if e, err := decodeEpoch(n.data); err == nil && holder != nil {
					o.claim.Epoch = e
					o.report(observed.Change{Claimed: o.claim})
				}
			default:
				o.read(path, n)
			}
		})
	}
	var r jute.StringsResponse
	r.Decode(d)
	for _, name := range r.Strings {
		o.event(jute.EventCreated, childPath(q.paths[0], name))
	}
	return d.Err()
}

// controller handles the content of /controller. It returns nil unless a broker is the controller.
func (o *reporter) controller(n node) *Registration {
	r, err := decodeController(n.data, n.stat)
	switch o.claim = nil; {
	case err != nil || r.KRaftEpoch > 0:
		o.end("the controller is no broker")
	case r.Baton != nil:
		o.end(observed.Takeover)
	default:
		o.claim = &observed.Claim{Broker: r.BrokerID, Zxid: n.stat.Czxid}
		return r
	}
	return nil
}

// read handles a registration, the report of a failed log directory, or a configuration.
func (o *reporter) read(path string, n node) {
	switch name := lastElement(path); parentOf(path) {
	case pathBrokerIDs:
		if id, ok := parseID(name); ok && n.exists && n.refused == nil && o.brokers[id] != n.stat.Czxid {
			o.brokers[id] = n.stat.Czxid
			o.report(observed.Change{Registered: &observed.Registration{Broker: id, Zxid: n.stat.Czxid}})
			if o.reporting {
				o.reviews[id] = time.Now()
			}
		}
	case pathLogDirEvents:
		broker, err := decodeLogDirEvent(n.data)
		if err != nil {
			broker = observed.AnyBroker
		}
		o.report(observed.Change{FailedDir: &broker})
	default:
		unclean, err := content(n, decodeUnclean)
		c := &observed.Config{Zxid: n.stat.Mzxid, Unclean: unclean, Unknown: err != nil}
		if path != pathBrokerDefaults {
			c.Topic = name
		}
		o.report(observed.Change{Config: c})
	}
}

// assigned is called for each partition of a topic that was read again.
func (o *reporter) assigned(id partition.ID, zxid int64, before, after *partition.Assignment) {
	if o.reports() && !o.deleting[id.Topic] && !before.Equal(after) {
		o.report(observed.Change{Assigned: &observed.Assigned{ID: id, Zxid: zxid, Before: before, After: after}})
	}
}

// written is called before a state in the image is replaced. created is the czxid of its znode.
func (o *reporter) written(id partition.ID, a *partition.Assignment, before, after *stateImage, created int64) {
	if !o.reports() || after.mzxid <= max(o.since, before.mzxid) || before.bad != "" || after.bad != "" {
		return
	}
	o.writtenAt = time.Now()
	// A znode that is newer than the state before belongs to a recreated topic. It is reported after the topic was read.
	if o.deleting[id.Topic] || before.mzxid == 0 && created <= o.since || before.mzxid != 0 && created > before.mzxid {
		return
	}
	o.report(observed.Change{Written: &observed.Write{ID: id, Assignment: a, Before: before.observed(), After: after.observed()}})
	// Only here does it matter whether unclean elections are allowed. So the configurations need no watch.
	if leader := after.state.Leader; before.mzxid != 0 && (leader == isr.NoLeader || !before.state.ISR.Has(leader)) {
		for _, path := range []string{pathBrokerDefaults, topicConfigPath(id.Topic)} {
			if !slices.Contains(o.toRead, path) {
				o.toRead = append(o.toRead, path)
			}
		}
	}
}

// review reports the states that the controller has not changed after a member of their ISR has registered again.
func (o *reporter) review(img *image) {
	if !o.reports() || len(o.reviews) == 0 || !img.upToDate() || time.Since(o.writtenAt) < reviewQuiet {
		return
	}
	var due isr.Set
	for id, at := range o.reviews {
		if time.Since(at) >= reviewAfter {
			due = append(due, id)
			delete(o.reviews, id)
		}
	}
	if len(due) == 0 {
		return
	}
	for name, t := range img.topics {
		for i := range t.states {
			st, p := &t.states[i], &t.read.Partitions[i]
			if st.bad == "" && !o.deleting[name] && due.Any(func(b int32) bool { return st.mzxid < o.brokers[b] && st.state.ISR.Has(b) }) {
				o.report(observed.Change{Untouched: &observed.Write{ID: partition.ID{Topic: name, Number: p.Number}, Assignment: &p.Assignment, Before: st.observed(), After: st.observed()}})
			}
		}
	}
}

func (s *stateImage) observed() observed.State {
	if s.mzxid == 0 {
		return observed.State{}
	}
	return observed.State{Leader: s.state.Leader, LeaderEpoch: int32(s.state.LeaderEpoch), ISR: s.state.ISR, Version: int32(s.state.PartitionEpoch),
		ControllerEpoch: int32(s.state.ControllerEpoch), Zxid: s.mzxid, Time: s.time}
}
