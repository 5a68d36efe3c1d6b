package sim

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"baton/internal/model/waits"
	"baton/internal/testkit/exemption"
	"baton/partition"
	"baton/sim/history"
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
// record. So if no online in-sync replica has all of them, it may wait for an offline replica, and for an operator if it has marked the
// state. It may also wait if none of these has stayed online and an offline replica may have more: one of the ISR, or one that was online
// less than a minute before the leader failed. These waits end as package waits says, and a failover does not begin them again.
//
// A partition has a leader if the broker knows it and accepts writes, and no other broker does. For writes it may need more in-sync replicas. Under
// Kafka's controller, a replica that is online joins the ISR within joinTime.

const (
	sessionTime = 5 * time.Second // the session time-out of all processes, and a tick of ZooKeeper
	decideTime  = time.Second
	joinTime    = 3 * time.Second // two fetches, a back-off after an error, and the controller's answer
	allowance   = 5 * time.Second // that Baton may be slower
	lateFailure = time.Minute     // brokers that failed this long before the leader cannot have more records
	// minWait is how long Baton waits for offline replicas if no log shows a loss, and longWait if one may.
	minWait  = waits.FewLogsMS * time.Millisecond
	longWait = 10 * time.Minute

	sampleEvery = 250 * time.Millisecond
)

// want is what a partition lacks, and since when it need not under Kafka's controller.
type want struct {
	lacks string
	since time.Time
}

type yardstick struct {
	*world
	waiting map[partition.ID]want
	unable  time.Time // since when the active Baton cannot lead; zero if it can
	sampled time.Time
	// controlled is since when a Baton has to be as good as Kafka's controller; zero if none has to.
	controlled time.Time

	inControl atomic.Bool // controlled is not zero

	mu        sync.Mutex
	disturbed time.Time                            // until when ZooKeeper does not work
	isr       map[partition.ID][]int32             // the last one with a leader
	synced    map[partition.ID]map[int32]time.Time // when replicas were last in the ISR, as far as states were written
	named     map[partition.ID]map[int32]time.Time // when they were last in an ISR that was written
	offline   map[int32][]time.Time                // when brokers were unregistered
}

func newYardstick(w *world) *yardstick {
	return &yardstick{world: w, waiting: map[partition.ID]want{}, isr: map[partition.ID][]int32{}, synced: map[partition.ID]map[int32]time.Time{},
		named: map[partition.ID]map[int32]time.Time{}, offline: map[int32][]time.Time{}}
}

// run checks all partitions until the context ends.
func (y *yardstick) run(ctx context.Context) {
	for ctx.Err() == nil {
		y.sample()
		y.inControl.Store(!y.controlled.IsZero())
		time.Sleep(sampleEvery)
	}
}

// disturb records that ZooKeeper does not work for some time. Clients then need another sessionTime to connect again.
func (y *yardstick) disturb(d time.Duration) {
	y.mu.Lock()
	defer y.mu.Unlock()
	if until := time.Now().Add(d + sessionTime); until.After(y.disturbed) {
		y.disturbed = until
	}
}

// onState is called for each written state.
func (y *yardstick) onState(id partition.ID, s history.State) {
	y.mu.Lock()
	defer y.mu.Unlock()
	if s.Leader == history.NoLeader {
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
	}
	y.isr[id] = s.ISR
}

func (y *yardstick) onEvent(e history.Event) {
	if e.Kind == history.Unregistered {
		y.mu.Lock()
		defer y.mu.Unlock()
		y.offline[e.Broker] = append(y.offline[e.Broker], time.Now())
	}
}

// replicas is what a working broker knows about its replicas.
type replicas struct {
	leads   map[partition.ID]int32 // leader epochs
	failed  map[partition.ID]bool  // in a failed log directory
	reaches bool                   // all other brokers and ZooKeeper, and it is not loading
}

func (y *yardstick) sample() {
	now, role := time.Now(), y.history.Role()
	brokers, ok := y.working()
	if !ok || now.Sub(y.sampled) > 4*sampleEvery { // a process that was paused has blocked the check
		clear(y.waiting)
		y.sampled, y.controlled = time.Now(), time.Time{}
		return
	}
	if y.sampled = now; !y.controllerWorks(role, brokers) {
		y.controlled = time.Time{}
		maps.DeleteFunc(y.waiting, func(_ partition.ID, w want) bool {
			return w.lacks != awaitsOffline || !role.Baton && role.Holder != history.NoLeader
		})
		return
	}
	if y.controlled.IsZero() {
		y.controlled = now
	}
	registered := y.history.Brokers()
	more, _ := y.chosen.slack()
	for _, p := range y.history.Partitions() {
		lacks, within := y.lacks(p, brokers, registered)
		if lacks == "" || y.rejectsForOldLog(p) {
			delete(y.waiting, p.ID)
			continue
		}
		since, waits := y.waiting[p.ID]
		if !waits || since.lacks != lacks {
			y.waiting[p.ID] = want{lacks, now}
		} else if lacks == awaitsOffline && exemption.LateBroker.If(now.Sub(since.since) > within && y.hasJustRegistered(p, registered)) {
			continue
		} else if now.Sub(since.since) > within+allowance+more && now.Sub(y.controlled) > decideTime+allowance+more {
			y.waiting[p.ID] = want{lacks, now.Add(time.Hour)} // report it once
			y.violate("%v has had no %s since %v, unlike under Kafka's controller: leader %d, ISR %v of %v", p.ID, lacks,
				since.since.Sub(y.trace.start).Round(time.Millisecond), p.State.Leader, p.State.ISR, p.Replicas)
		}
	}
}

// working returns the registered brokers. ok is false if one of them does not work, or ZooKeeper does not.
func (y *yardstick) working() (brokers map[int32]replicas, ok bool) {
	y.mu.Lock()
	disturbed := time.Now().Before(y.disturbed)
	y.mu.Unlock()
	if disturbed {
		return nil, false
	}
	brokers = map[int32]replicas{}
	registered := y.history.Brokers()
	for id := range registered {
		if int(id) > len(y.brokers) {
			continue // a Baton
		}
		m := y.brokers[id-1]
		if !m.mu.TryLock() {
			return nil, false
		}
		works := m.up && !m.changing && !m.paused.Load()
		m.mu.Unlock()
		if !works {
			return nil, false
		}
		r := replicas{reaches: !y.net.Apart(m.host, zooKeeper) && !m.b.Loading() && m.firstConnection() <= 0}
		for other := range registered {
			r.reaches = r.reaches && (other == id || !y.net.Apart(m.host, brokerHost(int(other))))
		}
		if r.leads, r.failed, ok = m.b.Leads(); !ok {
			return nil, false
		}
		brokers[id] = r
	}
	return brokers, true
}

// controllerWorks reports whether Baton has to be as good as Kafka's controller now.
func (y *yardstick) controllerWorks(role history.Role, brokers map[int32]replicas) bool {
	if role.Holder != history.NoLeader && !role.Baton {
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
func (y *yardstick) claimHasEnded(b *baton, role history.Role) bool {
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

// lacks returns what a partition does not have, although Kafka's controller could give it this within some time. "": nothing.
func (y *yardstick) lacks(p history.Partition, brokers map[int32]replicas, registered map[int32]history.Broker) (what string, within time.Duration) {
	if y.history.MarkedForDeletion(p.ID.Topic) {
		return "", 0
	}
	members := p.State.ISR
	if !p.Known {
		members = p.Replicas
	}
	last, acknowledged := y.records.newest(p.ID)
	online, complete, stayed, blank := 0, !acknowledged, !p.Known, true
	for _, id := range members {
		r, ok := brokers[id]
		if !ok || r.failed[p.ID] {
			continue
		}
		if !r.reaches {
			return "", 0
		}
		if epoch, leads := r.leads[p.ID]; leads && id == p.State.Leader && epoch == p.State.LeaderEpoch {
			for other, r := range brokers {
				if _, leads := r.leads[p.ID]; leads && r.reaches && other != id && y.isTold(p, other) {
					return fmt.Sprintf("end of the leadership of broker %d", other), decideTime
				}
			}
			if exemption.NoProof.If(y.unprovable(p)) {
				return "", 0
			}
			_, join := y.chosen.slack()
			what = y.lacksReplica(p, brokers)
			exemption.LostRequest.If(what != "" && join > 0)
			return what, joinTime + join
		}
		online, blank = online+1, blank && !acknowledged && y.isBlank(id, brokers)
		complete = complete || y.has(id, p.ID, last)
		stayed = stayed || y.stayed(p.ID, id, registered[id].Since)
	}
	isOffline := func(id int32) bool {
		r, ok := brokers[id]
		return !ok || r.failed[p.ID] || y.brokers[id-1].firstConnection() > 0
	}
	switch {
	case online == 0, exemption.NoCompleteLog.If(!complete && p.State.LostRecords):
	case !complete && slices.ContainsFunc(p.Replicas, func(id int32) bool { return isOffline(id) || !brokers[id].reaches }):
		exemption.LongWait.Use()
		return awaitsOffline, longWait
	case !stayed && blank && slices.ContainsFunc(p.Replicas, isOffline): // any offline replica may have more than a new disk
		exemption.BlankBrokers.Use()
		return awaitsOffline, longWait
	case !stayed && exemption.LongerLog.If(y.sawLongerLog(p, registered)):
		return awaitsOffline, longWait
	case stayed, !y.mayHaveMore(p, brokers):
		return "working leader", decideTime
	case y.records.damaged.Load(): // an offline replica may have what these have lost
		exemption.LongWait.Use()
		return awaitsOffline, longWait
	case online >= max(2, y.mix.minISR) && !y.mix.losesRecords():
		return "working leader", decideTime
	default:
		exemption.ShortWait.Use()
		return awaitsOffline, minWait
	}
	return "", 0
}

// awaitsOffline is what a partition lacks while Baton may wait for an offline replica.
const awaitsOffline = "working leader, with an offline replica that may have more records"

// hasJustRegistered reports whether a replica may have more records whose broker has registered less than a minute ago, and accepts no
// connections yet.
func (y *yardstick) hasJustRegistered(p history.Partition, registered map[int32]history.Broker) bool {
	return slices.ContainsFunc(p.Replicas, func(id int32) bool {
		b, online := registered[id]
		return online && time.Since(b.Since) < waits.UnmeasuredLogMS*time.Millisecond &&
			y.brokers[id-1].firstConnection() > -decideTime && y.wasInSyncLately(p, id)
	})
}

// isBlank reports whether a broker has no acknowledged record in the partitions whose logs are compared, as if it had new disks.
func (y *yardstick) isBlank(broker int32, brokers map[int32]replicas) bool {
	answers := func(id int32) bool { return brokers[id].reaches }
	return !slices.ContainsFunc(y.history.Partitions(), func(p history.Partition) bool {
		last, acknowledged := y.records.newest(p.ID)
		return acknowledged && p.State.Leader == history.NoLeader && slices.ContainsFunc(p.State.ISR, answers) && y.has(broker, p.ID, last)
	})
}

// isTold reports whether Kafka's controller would send a broker the state of a partition. One that takes over does not know former
// replicas.
func (y *yardstick) isTold(p history.Partition, broker int32) bool {
	y.mu.Lock()
	defer y.mu.Unlock()
	return slices.Contains(p.Replicas, broker) || y.synced[p.ID][broker].After(y.controlled)
}

// lacksReplica names an online replica that is not in the ISR.
func (y *yardstick) lacksReplica(p history.Partition, brokers map[int32]replicas) string {
	for _, id := range p.Replicas {
		if r, ok := brokers[id]; ok && r.reaches && !r.failed[p.ID] && !slices.Contains(p.State.ISR, id) &&
			!slices.Contains(p.Removing, id) && !y.isThrottled(p, id) {
			return fmt.Sprintf("in-sync replica %d", id)
		}
	}
	return ""
}

// isThrottled reports whether a throttle slows a replica, as it would under Kafka's controller. Package history checks that a job
// throttles only its new replicas.
func (y *yardstick) isThrottled(p history.Partition, broker int32) bool {
	return y.jobs != nil && slices.Contains(p.Adding, broker) && y.brokers[broker-1].b.Throttle(p.ID) > 0
}

// stayed reports whether a broker has stayed online since it was in sync. While a Baton does not know that it has restarted, it may write an ISR
// that names it. A broker that a write only removes from the ISR may have restarted long before, while there was no controller.
func (y *yardstick) stayed(id partition.ID, broker int32, since time.Time) bool {
	y.mu.Lock()
	defer y.mu.Unlock()
	return since.Before(y.synced[id][broker].Add(-startsAfter)) && since.Before(y.named[id][broker])
}

// sawLongerLog reports whether the longest log is on a broker that is offline now, and was online after an in-sync replica had returned.
func (y *yardstick) sawLongerLog(p history.Partition, registered map[int32]history.Broker) bool {
	returned, online, seen := time.Now(), int64(0), int64(0)
	for _, id := range p.State.ISR {
		if b, ok := registered[id]; ok && b.Since.Before(returned) {
			returned = b.Since
		}
	}
	for _, id := range p.Replicas {
		if int(id) > len(y.brokers) || y.brokers[id-1].paused.Load() {
			continue
		}
		y.mu.Lock()
		wasOnline := slices.ContainsFunc(y.offline[id], returned.Before)
		y.mu.Unlock()
		if _, ok := registered[id]; ok {
			online = max(online, y.brokers[id-1].b.LogEnd(p.ID))
		} else if wasOnline {
			seen = max(seen, y.brokers[id-1].b.LogEnd(p.ID))
		}
	}
	return seen > online
}

// mayHaveMore reports whether an offline replica may have records that the online ones lack.
func (y *yardstick) mayHaveMore(p history.Partition, brokers map[int32]replicas) bool {
	return slices.ContainsFunc(slices.Concat(p.Replicas, p.State.ISR), func(id int32) bool {
		_, online := brokers[id]
		return (!online || y.brokers[id-1].firstConnection() > 0) && y.wasInSyncLately(p, id)
	})
}

// wasInSyncLately reports whether a replica is in the ISR, or may have been until just before the leader failed.
func (y *yardstick) wasInSyncLately(p history.Partition, broker int32) bool {
	y.mu.Lock()
	defer y.mu.Unlock()
	failed := time.Now() // the leader, or the first other in-sync replica
	for _, id := range p.State.ISR {
		for _, at := range y.offline[id] {
			if at.After(p.State.Led) && at.Before(failed) {
				failed = at
			}
		}
	}
	// The leader has failed up to a session time-out before it was unregistered, and Baton records that minute a little later.
	isLate := func(at time.Time) bool { return failed.Sub(at) < lateFailure+sessionTime+allowance }
	return slices.Contains(p.State.ISR, broker) || slices.ContainsFunc(y.offline[broker], isLate)
}
