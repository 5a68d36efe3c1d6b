package simbroker

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// role is the role of a replica.
type role int

const (
	idle role = iota
	leading
	following
)

// replica is the state of one partition on this broker. It is removed when the process ends or when a StopReplica deletes the replica.
// Its log is on the Disk.
type replica struct {
	id      partition.ID
	log     *plog // nil until the first LeaderAndIsr
	dir     *logDir
	offline bool // its log directory failed; only a restart can bring it online again

	leaderEpoch     int32 // -1: no LeaderAndIsr yet
	partitionEpoch  int32
	controllerEpoch int32 // of the last state
	leader          int32
	replicas        []int32
	role            role
	high            int64 // high watermark

	// As leader.
	isr        []int32    // committed
	pending    *alterItem // requested, or rejected by the controller
	epochStart int64
	followers  map[int32]*follower
	produces   []*produceWait

	// As follower.
	notBefore time.Time // back-off after an error
	asks      question  // what it has to ask the leader before it fetches
	failed    bool      // fenced by the leader: waits for the next LeaderAndIsr
	inSync    bool      // the last response in this leader epoch has shown that it has all committed records
	copiedAt  time.Time // when it got the last piece of old records
}

// follower is what a leader knows about a follower from its Fetch requests.
type follower struct {
	end       int64 // -1: no fetch yet
	caughtUp  time.Time
	lastFetch time.Time
	leaderEnd int64 // the leader's log end offset at the last fetch
	sentHigh  int64
}

var errStorage = errors.New("log directory offline")

// openLog opens or creates the replica's log. While a log directory is offline, Kafka creates logs only for new partitions, because an
// existing log may be in the offline directory.
func (p *process) openLog(r *replica, ps *kmsg.LeaderAndISRRequestTopicPartition, topicID [16]byte) error {
	if r.log != nil {
		r.log.topicID = cmp.Or(r.log.topicID, topicID)
		return nil
	}
	if p.kafka < v3_0 {
		topicID = [16]byte{} // only a log that is open already gets the id [observed 2.8.2]
	}
	disk := p.opts.Disk
	r.log, r.dir = disk.find(r.id)
	if r.log != nil && !r.dir.failed {
		r.log.topicID = cmp.Or(r.log.topicID, topicID)
		r.log.dropEmptyEpochs()
		r.high = max(min(r.log.checkpoint, r.log.end()), r.log.start)
		return nil
	}
	r.log, r.dir = nil, nil
	dir := p.dirForNewLog(r.id)
	if dir == nil || !ps.IsNew && disk.anyFailed() {
		return errStorage
	}
	r.log, r.dir = &plog{topicID: topicID, missing: p.missingAtCreation(r, ps)}, dir
	dir.logs[r.id] = r.log
	return nil
}

// topicIDOf returns the topic id in a replica's log, even if the log is not open yet. 2.8 looks only at open logs, so after a
// restart it uses the log of a deleted topic for a new one of that name.
func (p *process) topicIDOf(r *replica) [16]byte {
	if r.log != nil {
		return r.log.topicID
	}
	if l, dir := p.opts.Disk.find(r.id); l != nil && !dir.failed && p.kafka >= v3_0 {
		return l.topicID
	}
	return [16]byte{}
}

// markOffline takes a replica offline until the process restarts. Produce requests that wait for replication go on waiting; see stopOne.
func (p *process) markOffline(r *replica) {
	r.offline, r.role, r.pending, r.followers = true, idle, nil, nil
	p.wake(r.id)
	r.log, r.dir = nil, nil
}

// failDir takes the replicas in a log directory offline and notifies the controller. If it was the last working directory, it returns
// true and the broker halts.
func (p *process) failDir(dir *logDir) (halted bool) {
	if dir.failed {
		return false
	}
	dir.failed = true
	for _, r := range p.parts {
		if r.dir == dir {
			p.markOffline(r)
		}
	}
	if p.opts.Disk.usable() == nil {
		return true
	}
	p.spawn(p.notifyLogDir)
	return false
}

// release changes a replica's role. Produce requests that wait for replication get an error.
func (p *process) release(r *replica, to role) {
	was := r.role
	r.role = to
	if was == leading && to != leading {
		r.pending, r.followers = nil, nil
		r.failProduces(kerr.NotLeaderForPartition)
	}
	p.wake(r.id)
}

// lead is Kafka's makeLeader (3.9). The leader recovery state of the request is not stored, so the next AlterPartition has RECOVERED.
func (p *process) lead(r *replica, ps *kmsg.LeaderAndISRRequestTopicPartition) {
	newEpoch := ps.LeaderEpoch > r.leaderEpoch
	r.adopt(ps)
	r.isr, r.pending = slices.Clone(ps.ISR), nil
	if newEpoch || r.role != leading {
		if p.opts.Leading != nil {
			p.opts.Leading(r.id, r.leaderEpoch, r.log.has)
		}
		r.log.startEpoch(r.leaderEpoch)
		r.epochStart = r.log.end()
		r.followers = map[int32]*follower{}
		for _, id := range r.isr {
			// ISR members count as caught up for replica.lag.time.max.ms, even before they fetch.
			r.followers[id] = &follower{end: -1, caughtUp: time.Now()}
		}
	}
	for id := range r.followers {
		if id == p.opts.ID || !slices.Contains(r.replicas, id) {
			delete(r.followers, id)
		}
	}
	for _, id := range r.replicas {
		if id != p.opts.ID && r.followers[id] == nil {
			r.followers[id] = &follower{end: -1}
		}
	}
	r.role, r.log.missing = leading, 0 // the leader's log is the whole log
	p.readTopicConfig(r.id.Topic)
	p.advance(r)
	p.wake(r.id)
}

// follow is Kafka's makeFollower.
func (p *process) follow(r *replica, ps *kmsg.LeaderAndISRRequestTopicPartition) {
	r.adopt(ps)
	r.isr = nil
	r.failed, r.notBefore, r.inSync, r.copiedAt = false, time.Time{}, false, time.Now()
	if r.asks = forNothing; p.ibp < v2_7 && r.log.lastEpoch() != noEpoch {
		r.asks = forEpochEnd
	}
	p.release(r, following)
	p.fetchFrom(r.leader)
}

func (r *replica) adopt(ps *kmsg.LeaderAndISRRequestTopicPartition) {
	r.leaderEpoch, r.partitionEpoch, r.leader = ps.LeaderEpoch, ps.ZKVersion, ps.Leader
	r.replicas, r.controllerEpoch = slices.Clone(ps.Replicas), ps.ControllerEpoch
}

// flush marks everything as written to disk.
func (p *process) flush() {
	for _, r := range p.parts {
		if r.log != nil {
			r.log.flushed, r.log.checkpoint = r.log.end(), r.high
		}
	}
}

func (p *process) flushAll() { ask(p, func() bool { p.flush(); return true }) }
