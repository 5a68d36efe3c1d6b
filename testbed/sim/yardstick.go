package sim

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"baton/internal/waits"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/simbroker"
)

// The yardstick: no partition waits longer for a leader than under Kafka's own controller.
//
// Kafka's controller elects the first replica of the ISR that is registered, and asks nothing else. It is a broker. So a partition has a
// leader after decideTime, once these conditions hold:
//   - An in-sync replica is registered, and all registered ones work. A failed broker may lead until its session has expired.
//   - No broker has failed whose session still exists: it could be the controller.
//   - These brokers reach each other and ZooKeeper, and ZooKeeper works.
//
// A Baton that fails is like a controller that fails: it has sessionTime more. That includes a Baton that reaches ZooKeeper but not the brokers,
// or not the other way round, if another Baton can lead. Nothing else excuses Baton, except that its choice must not lose an acknowledged
// record. Package judge says how long it may wait for that (outages.go). A Baton that takes such a wait over may wait longer.
//
// A wait that is too long is of class C. Whatever the yardstick does not judge, leaderless.go bounds.
//
// A partition has a leader if the broker knows it, its in-sync replicas follow it, and no other broker leads. For writes it may need more
// in-sync replicas. Under Kafka's controller, a replica that is online joins the ISR within two fetches. A slow broker costs the time of
// a few requests.

const (
	sessionTime = 5 * time.Second // the session time-out of Batons and quickBrokers, and a tick of ZooKeeper
	decideTime  = time.Second
	loadTime    = 2 * time.Second // from a claim to the first elections, at the highest latency
	allowance   = 5 * time.Second // that Baton may be slower
	lateFailure = time.Minute     // brokers that failed this long before the leader cannot have more records
	// minWait is how long Baton waits for offline replicas if no log shows a loss, and longWait if one may.
	minWait  = waits.FewLogsMS * time.Millisecond
	longWait = 10 * time.Minute

	sampleEvery = 250 * time.Millisecond
)

// joinTime is enough for two fetches, a back-off after an error, and the controller's answer.
func (w *world) joinTime() time.Duration { return 2*w.times().fetchWait + 2*time.Second }

// lookEvery is the time between two looks at the cluster. Little changes between two fetches.
func (w *world) lookEvery() time.Duration { return w.times().fetchWait / 2 }

// want is what a partition lacks, although Kafka's controller could give it this within some time.
type want struct {
	what   string // "": nothing
	within time.Duration
	since  time.Time
}

// These are the most frequent wants.
const (
	workingLeader = "working leader"
	awaitsOffline = "working leader, with an offline replica that may have more records"
)

type yardstick struct {
	*world
	waiting  map[partition.ID]want
	reported map[string]bool
	unable   time.Time // since when the active Baton cannot lead; zero if it can
	sampled  time.Time
	// controlled is since when a Baton has to be as good as Kafka's controller; zero if none has to.
	controlled time.Time

	inControl atomic.Bool // controlled is not zero

	mu        sync.Mutex
	disturbed time.Time                            // until when ZooKeeper does not work
	isr       map[partition.ID][]int32             // the last one with a leader
	synced    map[partition.ID]map[int32]time.Time // when replicas were last in the ISR, as far as states were written
	named     map[partition.ID]map[int32]time.Time // when they were last in an ISR that was written
	changed   map[partition.ID]time.Time           // when the members of that ISR last changed
	epochs    map[partition.ID]leaderEpoch
}

// leaderEpoch is a partition's newest leader epoch. A leader may work for less than the time between two looks. If it has changed the ISR,
// it has worked, and the wait for its successor is another one.
type leaderEpoch struct {
	state       zkhistory.State
	changedISR  bool
	afterWorked time.Time // when the last epoch began that followed one whose leader had changed the ISR
}

func (e leaderEpoch) next(s zkhistory.State) leaderEpoch {
	same := s.LeaderEpoch == e.state.LeaderEpoch && s.Leader == e.state.Leader
	if !same && e.changedISR {
		e.afterWorked = time.Now()
	}
	e.state, e.changedISR = s, same
	return e
}

func newYardstick(w *world) *yardstick {
	return &yardstick{world: w, waiting: map[partition.ID]want{}, reported: map[string]bool{}, isr: map[partition.ID][]int32{},
		synced: map[partition.ID]map[int32]time.Time{}, named: map[partition.ID]map[int32]time.Time{},
		epochs: map[partition.ID]leaderEpoch{}, changed: map[partition.ID]time.Time{}}
}

// run checks all partitions until the context ends.
func (y *yardstick) run(ctx context.Context) {
	for ctx.Err() == nil {
		y.sample()
		y.inControl.Store(!y.controlled.IsZero())
		time.Sleep(y.lookEvery())
	}
}

// disturb records that ZooKeeper does not work for some time. Clients then need another session time-out to connect again.
func (y *yardstick) disturb(d time.Duration) {
	y.mu.Lock()
	defer y.mu.Unlock()
	if until := time.Now().Add(d + y.times().session + time.Second); until.After(y.disturbed) {
		y.disturbed = until
	}
}

// onState is called for each written state.
func (y *yardstick) onState(id partition.ID, s zkhistory.State) {
	y.mu.Lock()
	defer y.mu.Unlock()
	y.epochs[id] = y.epochs[id].next(s)
	if s.Leader == zkhistory.NoLeader {
		return // the ISR may name replicas that have restarted
	}
	if y.synced[id] == nil {
		y.synced[id], y.named[id] = map[int32]time.Time{}, map[int32]time.Time{}
	}
	for _, r := range s.ISR {
		y.named[id][r] = time.Now()
	}
	for _, r := range slices.Concat(y.isr[id], s.ISR) {
		y.synced[id][r] = time.Now()
		if slices.Contains(y.isr[id], r) != slices.Contains(s.ISR, r) {
			y.changed[id] = time.Now()
		}
	}
	y.isr[id] = s.ISR
}

// replicas is what a registered broker has.
type replicas struct {
	hosted map[partition.ID]simbroker.Hosted
	works  bool
}

func (y *yardstick) sample() {
	now, role := time.Now(), y.history.Role()
	brokers, ok := y.working()
	if !ok || now.Sub(y.sampled) > 4*y.lookEvery() { // a process that was paused has blocked the check
		clear(y.waiting)
		y.sampled, y.controlled = time.Now(), time.Time{}
		return
	}
	if y.sampled = now; !y.controllerWorks(role, brokers) {
		clear(y.waiting)
		y.controlled = time.Time{}
		return
	}
	if y.controlled.IsZero() {
		y.controlled = now
	}
	look := &look{yardstick: y, brokers: brokers, registered: y.history.Brokers(), partitions: y.history.Partitions()}
	for _, p := range look.partitions {
		switch w, was := look.want(p), y.waiting[p.ID]; {
		case w.what == "" || y.rejectsForOldLog(p) || y.waitsAfterRestore(p):
			delete(y.waiting, p.ID)
		case w.what != was.what || w.what == workingLeader && y.hasWorkedSince(p.ID, was.since):
			w.since = now
			y.waiting[p.ID] = w
		default:
			w.since = was.since
			look.judge(p, w)
		}
	}
}

func (y *yardstick) hasWorkedSince(id partition.ID, since time.Time) bool {
	y.mu.Lock()
	defer y.mu.Unlock()
	return y.epochs[id].afterWorked.After(since)
}

// look is the cluster at one moment.
type look struct {
	*yardstick
	brokers    map[int32]replicas
	registered map[int32]zkhistory.Broker
	partitions []zkhistory.Partition
	blank      map[int32]bool // the results of isBlank
}

func (l *look) judge(p zkhistory.Partition, w want) {
	more, _ := l.chosen.slack()
	waited := time.Since(w.since)
	if waited <= w.within || w.what == awaitsOffline && exemption.LateBroker.If(l.hasJustRegistered(p)) {
		return
	}
	slowness, busy := l.conditions.Slowness(p.Replicas, w.since)
	if more += allowance + slowness; waited <= w.within+more || time.Since(l.controlled) <= decideTime+more {
		return
	}
	if time.Since(l.lastClaim()) <= loadTime { // any controller has to load the cluster; moves.go judges whether the role had to move
		return
	}
	beside := besideSlow(waited, slowness, busy)
	if kind := fmt.Sprint(w.what, beside == ","); !l.reported[kind] { // hundreds of partitions may wait for the same reason
		l.reported[kind] = true
		l.violate(judge.C, "%v has had no %s for %v%s unlike under Kafka's controller: leader %d, ISR %v of %v, since %v", p.ID, w.what,
			waited.Round(time.Millisecond), beside, p.State.Leader, p.State.ISR, p.Replicas, w.since.Sub(l.trace.start).Round(time.Millisecond))
	}
}

// besideSlow ends a clause about a wait. It names the time that was allowed for a slow broker, if that was busy for most of the wait.
func besideSlow(waited, allowed, busy time.Duration) string {
	if busy < waited/4*3 {
		return ","
	}
	return fmt.Sprintf(" beside a slow broker, whose first requests have taken %v,", allowed.Round(time.Millisecond))
}

// working returns the registered brokers. ok is false if one of them has no process that runs, or ZooKeeper does not work.
func (y *yardstick) working() (brokers map[int32]replicas, ok bool) {
	y.mu.Lock()
	disturbed := time.Now().Before(y.disturbed)
	y.mu.Unlock()
	if disturbed {
		return nil, false
	}
	brokers = map[int32]replicas{}
	for _, m := range y.machines {
		if y.conditions.Is(m.id, judge.Unregistered) {
			continue
		}
		if y.conditions.Is(m.id, judge.Down|judge.Paused) {
			return nil, false
		}
		r := replicas{works: y.works(m) && !y.conditions.Was(m.id, judge.Stalled, time.Now().Add(-stallIsForgotten))}
		if r.hosted, ok = m.b.Replicas(); !ok {
			return nil, false
		}
		brokers[m.id] = r
	}
	return brokers, true
}

// controllerWorks reports whether Baton has to be as good as Kafka's controller now.
func (y *yardstick) controllerWorks(role zkhistory.Role, brokers map[int32]replicas) bool {
	if role.Holder != zkhistory.NoLeader && !role.Baton {
		return false // Kafka's controller is active
	}
	able := slices.ContainsFunc(y.batons, func(b *baton) bool { return y.canLead(b, brokers) })
	if !able {
		y.unable = time.Time{} // a standby that fails during the move may need a new session, so the time begins again
		return false
	}
	active := slices.IndexFunc(y.batons, func(b *baton) bool { return b.id == role.Holder })
	if active < 0 || y.canLead(y.batons[active], brokers) && !y.claimHasEnded(y.batons[active], role) {
		y.unable = time.Time{}
		return true
	}
	if y.unable.IsZero() {
		y.unable = time.Now()
	}
	if exemption.MovePaused.If(y.moves.isPaused() && y.batons[active].running.Load() != nil) {
		return false
	}
	return time.Since(y.unable) > sessionTime
}

// claimHasEnded reports whether the role belongs to a process of a Baton that has ended, although the Baton runs again.
func (y *yardstick) claimHasEnded(b *baton, role zkhistory.Role) bool {
	return b.endedSession.Load() == role.Session
}

// canLead reports whether a Baton runs and all working brokers and ZooKeeper reach it. Like a broker, it cannot start while its id belongs
// to an earlier process that is still shutting down, and cannot close its session because it is cut off from ZooKeeper.
func (y *yardstick) canLead(b *baton, brokers map[int32]replicas) bool {
	n := b.running.Load()
	if n == nil || n.gate.Closed() || y.net.Apart(n.host, zooKeeper) {
		return false
	}
	if p := b.stopped.Load(); p != nil && p.session != 0 && p.session == y.history.MemberSession(b.id) && y.net.Apart(p.host, zooKeeper) {
		return false
	}
	for id := range brokers {
		if host := brokerHost(int(id)); !y.net.Reaches(n.host, host) || !y.net.Reaches(host, n.host) {
			return false
		}
	}
	return true
}

// want returns what a partition lacks.
func (l *look) want(p zkhistory.Partition) want {
	if l.history.MarkedForDeletion(p.ID.Topic) {
		return want{}
	}
	members, online := p.State.ISR, []int32(nil)
	if !p.Known {
		members = p.Replicas
	}
	for _, id := range members {
		r, ok := l.brokers[id]
		switch h := r.hosted[p.ID]; {
		case !ok || h.Failed:
		case !r.works:
			return want{}
		case h.Leads && id == p.State.Leader && h.LeaderEpoch == p.State.LeaderEpoch:
			return l.wantBesideLeader(p)
		default:
			online = append(online, id)
		}
	}
	if len(online) == 0 {
		return want{}
	}
	outage := l.outageOf(p, online)
	longest, row := l.limits().Longest(outage)
	if row == nil && outage.MayHaveMore && l.hasJustRegistered(p) {
		row = exemption.LateBroker // its time to start does not depend on the wait for offline replicas
	}
	if row == nil {
		return want{what: workingLeader, within: decideTime}
	}
	if row.Use(); longest == judge.Endless || l.isTakenOver(p) {
		return want{}
	}
	return want{what: awaitsOffline, within: longest}
}

// wantBesideLeader returns what a partition lacks whose leader knows its state.
func (l *look) wantBesideLeader(p zkhistory.Partition) want {
	for _, m := range l.machines {
		id, r := m.id, l.brokers[m.id]
		switch h := r.hosted[p.ID]; {
		case id == p.State.Leader || !r.works || h.Failed:
		case h.Leads && l.isTold(p, id):
			return want{what: fmt.Sprintf("end of the leadership of broker %d", id), within: decideTime}
		case slices.Contains(p.State.ISR, id) && slices.Contains(p.Replicas, id) && h.LeaderEpoch < p.State.LeaderEpoch:
			return want{what: workingLeader, within: decideTime} // no write is acknowledged before this replica follows
		}
	}
	i := slices.IndexFunc(p.Replicas, func(id int32) bool { return l.couldJoin(p, id) })
	if i < 0 || exemption.NoProof.If(l.unprovable(p)) || exemption.LostRequest.If(l.asksFormerController(p.State.Leader)) {
		return want{}
	}
	_, join := l.chosen.slack()
	exemption.LostRequest.If(join > 0)
	return want{what: fmt.Sprintf("in-sync replica %d", p.Replicas[i]), within: l.joinTime() + join}
}

// asksFormerController reports whether a leader waits for the time-out of an ISR change, because that controller does not answer any more.
// Without ZooKeeper, Kafka's controller does not answer either.
func (w *world) asksFormerController(leader int32) bool {
	asked := w.machine(leader).b.AskedController()
	w.linksMu.Lock()
	defer w.linksMu.Unlock()
	return asked != "" && asked != w.activeHost && (w.net.Apart(brokerHost(int(leader)), asked) || w.net.Apart(asked, zooKeeper))
}

// isTold reports whether Kafka's controller would send a broker the state of a partition. One that takes over does not know former
// replicas.
func (y *yardstick) isTold(p zkhistory.Partition, broker int32) bool {
	y.mu.Lock()
	defer y.mu.Unlock()
	return slices.Contains(p.Replicas, broker) || y.synced[p.ID][broker].After(y.controlled)
}

// couldJoin reports whether an online replica is not in the ISR, although nothing but the controller holds it back.
func (l *look) couldJoin(p zkhistory.Partition, broker int32) bool {
	r, ok := l.brokers[broker]
	h := r.hosted[p.ID]
	isCopying := h.Copies && h.Follows && h.LeaderEpoch == p.State.LeaderEpoch
	return ok && r.works && !h.Failed && !slices.Contains(p.State.ISR, broker) && !slices.Contains(p.Removing, broker) && !isCopying &&
		!l.isThrottled(p, broker)
}

// isThrottled reports whether a throttle slows a replica, as it would under Kafka's controller. Package zkhistory checks that a job
// throttles only its new replicas.
func (y *yardstick) isThrottled(p zkhistory.Partition, broker int32) bool {
	return slices.Contains(p.Adding, broker) && y.machine(broker).b.Throttle(p.ID) > 0
}
