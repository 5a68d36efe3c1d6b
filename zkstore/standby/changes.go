package standby

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"baton/cluster/observed"
	"baton/isr"
	"baton/partition"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

const (
	// maxChanges is how many changes may wait for TakeChanges. With more, the watch ends and begins again.
	maxChanges = 300_000
	// A controller has reviewAfter to react to the beginning or the end of a registration. It has done so when
	// it has then written no state for reviewQuiet.
	reviewAfter = 30 * time.Second
	reviewQuiet = 10 * time.Second
	// observedCoalesce replaces coalesce while changes are reported, so that few writes are seen as one.
	observedCoalesce = 2 * time.Millisecond
)

// changeQueue has the changes that were not taken yet.
type changeQueue struct {
	mu   sync.Mutex
	list []observed.Change // the changes in the order in which they were seen: at most maxChanges, and the end of the watch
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
func (k *Keeper) TakeChanges() []observed.Change {
	k.withCache(func(sc *standbyCache) { sc.img.reporter.review(sc.img) })
	return k.changes.take()
}

// reporter reports the changes of an image, and what Kafka's controller bases its decisions on. It lasts as long as the standby cache's
// connection, whose mutex guards it. Like the image it does no I/O: events mark znodes, and the standby cache reads them before any
// state.
type reporter struct {
	queue *changeQueue
	zxid  int64 // the newest zxid in a response. ZooKeeper sends an event before any response that includes its change

	toList, toRead []string // the paths that are not requested yet
	unanswered     int      // how many requests of take have no answer yet
	completeAt     int64    // the zxid at which everything had been read once, 0: not yet

	brokers  map[int32]int64 // the broker epochs, by broker id
	deleting map[string]bool // topics that are marked for deletion
	claim    *observed.Claim // the claim of the last controller; nil if that is no broker

	markers markerHistory

	reporting bool  // a change with Began was reported, and none with Ended since; nothing is reported otherwise
	since     int64 // writes up to this zxid are not reported
	writtenAt time.Time
	reviews   map[int32]time.Time // when brokers have registered or gone offline; AnyBroker: when the watch or the last claim began
}

// observedPaths are watched with their children, in addition to the topics.
var observedPaths = []string{znode.PathBrokerIDs, znode.PathDeleteTopics, znode.PathLogDirEvents}

func newReporter(queue *changeQueue) *reporter {
	r := &reporter{queue: queue, toRead: []string{znode.PathController, znode.PathControllerEpoch}}
	r.listAgain()
	return r
}

// listAgain causes another read of registrations and markers, after a time without watches on them.
func (r *reporter) listAgain() {
	if r != nil {
		r.toList, r.brokers, r.deleting = []string{znode.PathBrokerIDs, znode.PathDeleteTopics}, map[int32]int64{}, map[string]bool{}
		r.markers.listed = false
	}
}

// reports reports whether a watch is in progress.
func (r *reporter) reports() bool { return r != nil && r.reporting }

func (r *reporter) report(c observed.Change) {
	if !r.reports() {
		return
	}
	c.At = time.Now()
	if r.queue.add(c); r.queue.isFull() && c.Ended == "" {
		r.end("too many changes at once")
		r.completeAt = 0
	}
}

// end ends the watch, if there is one.
func (r *reporter) end(why string) {
	if r.reports() {
		r.report(observed.Change{Ended: why})
		r.reporting = false
	}
}

// begin begins a watch as soon as everything is known, if a broker is the controller.
func (r *reporter) begin(img *image) {
	if r.completeAt == 0 && img.complete && img.upToDate() && r.unanswered+len(r.toList)+len(r.toRead) == 0 {
		r.completeAt = r.zxid
	}
	if r.reporting || r.completeAt == 0 || r.claim == nil || r.queue.isFull() {
		return
	}
	r.reporting, r.since, r.reviews = true, max(r.completeAt, r.claim.Zxid), map[int32]time.Time{observed.AnyBroker: time.Now()}
	r.report(observed.Change{Began: true})
	for _, id := range slices.Sorted(maps.Keys(r.brokers)) {
		r.report(observed.Change{Registered: &observed.Registration{Broker: id, Zxid: r.brokers[id]}})
	}
	r.report(observed.Change{Claimed: r.claim})
}

// take returns the next request, with no paths if none is due.
func (r *reporter) take() (op jute.Op, paths []string) {
	if r == nil {
		return 0, nil
	}
	switch n := min(len(r.toRead), access.ReadsOfBatch); {
	case len(r.toList) > 0:
		op, paths, r.toList = jute.OpGetChildren, r.toList[:1:1], r.toList[1:]
	case n > 0:
		op, paths, r.toRead = jute.OpMultiRead, r.toRead[:n:n], r.toRead[n:]
	default:
		return 0, nil
	}
	r.unanswered++
	return op, paths
}

// event handles a change outside of the topics. Deletions and markers count at once; other new znodes have to be read.
func (r *reporter) event(kind jute.EventType, path string) {
	name, deleted := znode.LastElement(path), kind == jute.EventDeleted
	switch dir := strings.TrimSuffix(path, "/"+name); {
	case path == znode.PathController && !deleted:
		r.toRead = append(r.toRead, znode.PathController, znode.PathControllerEpoch)
	case dir == znode.PathBrokerIDs && deleted:
		if id, ok := znode.ParseID(name); ok && r.brokers[id] != 0 {
			delete(r.brokers, id)
			r.report(observed.Change{Unregistered: &observed.Registration{Broker: id, Zxid: r.zxid + 1}})
			if r.reporting {
				r.reviews[id], r.toRead = time.Now(), append(r.toRead, znode.PathBrokerIDs)
			}
		}
	case dir == znode.PathDeleteTopics && deleted:
		delete(r.deleting, name)
	case dir == znode.PathDeleteTopics:
		r.deleting[name] = true
		r.markers.saw(name)
	case kind == jute.EventCreated && (dir == znode.PathBrokerIDs || dir == znode.PathLogDirEvents && r.reporting):
		r.toRead = append(r.toRead, path)
	}
}

// answer handles the response to a request of take. An error of the server does not end the standby cache: there is only less to compare.
func (r *reporter) answer(q request, h jute.ReplyHeader, d *jute.Decoder) error {
	r.unanswered--
	switch {
	case h.Err != jute.OK:
		return nil
	case q.op == jute.OpMultiRead:
		var controller *znode.Registration
		return client.ReadAnswers(d, q.paths, func(i int, n jute.Znode) {
			switch path := q.paths[i]; path {
			case znode.PathController:
				if controller = nil; n.Exists && n.Refused == nil {
					controller = r.controller(n)
				}
			case znode.PathBrokerIDs:
				if n.Exists && n.Refused == nil {
					r.report(observed.Change{Listed: n.Stat.Pzxid})
				}
			case znode.PathControllerEpoch:
				if e, err := znode.DecodeEpoch(n.Data); err == nil && controller != nil {
					r.claim.Epoch = e
					if r.report(observed.Change{Claimed: r.claim}); r.reporting {
						r.reviews[observed.AnyBroker] = time.Now()
					}
				}
			default:
				r.read(path, n)
			}
		})
	}
	var list jute.StringsResponse
	list.Decode(d)
	for _, name := range list.Strings {
		r.event(jute.EventCreated, znode.ChildPath(q.paths[0], name))
	}
	r.markers.listed = r.markers.listed || q.paths[0] == znode.PathDeleteTopics
	return d.Err()
}

// controller handles the content of /controller. It returns nil unless a broker is the controller.
func (r *reporter) controller(n jute.Znode) *znode.Registration {
	found, err := znode.DecodeController(n.Data, n.Stat)
	r.markers.used = err == nil && found.KRaftEpoch <= 0
	switch r.claim = nil; {
	case err != nil || found.KRaftEpoch > 0:
		r.end("the controller is no broker")
	case found.Baton != nil:
		r.end(observed.Takeover)
	default:
		r.claim = &observed.Claim{Broker: found.BrokerID, Zxid: n.Stat.Czxid}
		return found
	}
	return nil
}

// read handles a registration, the report of a failed log directory, or a configuration.
func (r *reporter) read(path string, n jute.Znode) {
	switch name := znode.LastElement(path); znode.ParentOf(path) {
	case znode.PathBrokerIDs:
		if id, ok := znode.ParseID(name); ok && n.Exists && n.Refused == nil && r.brokers[id] != n.Stat.Czxid {
			r.brokers[id] = n.Stat.Czxid
			r.report(observed.Change{Registered: &observed.Registration{Broker: id, Zxid: n.Stat.Czxid}})
			if r.reporting {
				r.reviews[id] = time.Now()
			}
		}
	case znode.PathLogDirEvents:
		broker, err := znode.DecodeLogDirEvent(n.Data)
		if err != nil {
			broker = observed.AnyBroker
		}
		r.report(observed.Change{FailedDir: &broker})
	default:
		unclean, err := znode.Content(n, znode.DecodeUnclean)
		c := &observed.Config{Zxid: n.Stat.Mzxid, Unclean: unclean, Unknown: err != nil}
		if path != znode.PathBrokerDefaults {
			c.Topic = name
		}
		r.report(observed.Change{Config: c})
	}
}

// assigned is called for each partition of a topic that was read again.
func (r *reporter) assigned(id partition.ID, zxid int64, before, after *partition.Assignment) {
	if r.reports() && !r.deleting[id.Topic] && !before.Equal(after) {
		r.report(observed.Change{Assigned: &observed.Assigned{ID: id, Zxid: zxid, Before: before, After: after}})
	}
}

// written is called before a state in the image is replaced. created is the czxid of its znode.
func (r *reporter) written(id partition.ID, a *partition.Assignment, before, after *stateImage, created int64) {
	if !r.reports() || after.mzxid <= max(r.since, before.mzxid) || before.bad != "" || after.bad != "" {
		return
	}
	r.writtenAt = time.Now()
	// A znode that is newer than the state before belongs to a recreated topic. It is reported after the topic was read.
	if r.deleting[id.Topic] || before.mzxid == 0 && created <= r.since || before.mzxid != 0 && created > before.mzxid {
		return
	}
	r.report(observed.Change{Written: &observed.Write{ID: id, Assignment: a, Before: before.observed(), After: after.observed()}})
	// Only here does it matter whether unclean elections are allowed. So the configurations need no watch.
	if leader := after.state.Leader; before.mzxid != 0 && (leader == isr.NoLeader || !before.state.ISR.Has(leader)) {
		for _, path := range []string{znode.PathBrokerDefaults, znode.TopicConfigPath(id.Topic)} {
			if !slices.Contains(r.toRead, path) {
				r.toRead = append(r.toRead, path)
			}
		}
	}
}

// review reports the states that the controller has not changed after a member of their ISR has gone offline or registered again.
func (r *reporter) review(img *image) {
	if !r.reports() || len(r.reviews) == 0 || !img.upToDate() || time.Since(r.writtenAt) < reviewQuiet {
		return
	}
	var due isr.Set
	for id, at := range r.reviews {
		if time.Since(at) >= reviewAfter {
			due = append(due, id)
			delete(r.reviews, id)
		}
	}
	if len(due) == 0 {
		return
	}
	outdated := func(st *stateImage, b int32) bool {
		if _, recent := r.reviews[b]; r.brokers[b] == 0 {
			return !recent && st.state.Leader != isr.NoLeader && (due.Has(b) || due.Has(observed.AnyBroker))
		}
		return due.Has(b) && st.mzxid < r.brokers[b]
	}
	for name, t := range img.topics {
		for i := range t.states {
			st, p := &t.states[i], &t.read.Partitions[i]
			if st.bad == "" && !r.deleting[name] && st.state.ISR.Any(func(b int32) bool { return outdated(st, b) }) {
				r.report(observed.Change{Untouched: &observed.Write{ID: partition.ID{Topic: name, Number: p.Number}, Assignment: &p.Assignment, Before: st.observed(), After: st.observed()}})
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
