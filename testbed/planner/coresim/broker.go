package coresim

import (
	"slices"

	"baton/controller/api"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
	"baton/testbed/judge"
)

// broker is a machine with its disk; its process comes and goes.
type broker struct {
	s            *sim
	id           int32
	port         int32
	proc         *process
	session      int64
	logs         map[partition.ID]*plog
	version      int16                       // of AlterPartition
	old          bool                        // writes the ISR itself
	loss         damageKind                  // until it registers again
	failed       map[partition.ID]bool       // the replicas in a failed directory, until it registers again
	repairedAt   map[partition.ID]api.Millis // when it has last registered after such a failure
	unseenRepair map[partition.ID]bool       // Baton had not read that registration at its last decision
	staysOffline bool                        // during an outage, or until the jobs have ended
	disks        disks
	refusesUntil api.Millis // a firewall rejects the Batons until then
	hidesStarts  bool       // the Batons may not read where its logs begin
}

// process is one life of a broker. All of its memory ends with it, its disk does not.
type process struct {
	b          *broker
	alive      bool
	epoch      epoch.Broker // own czxid, 0 before the registration
	maxEpoch   epoch.Controller
	controller int32
	live       []int32
	cache      map[partition.ID]*api.PartitionState
	topicIDs   map[string]api.TopicStates
	parts      map[partition.ID]*hosted
	asking     bool // one AlterPartition at a time
	changed    []partition.ID
	leaving    bool
	cutOff     bool // from ZooKeeper
	unable     unable
	stall      stalled

	checkpointAt api.Millis // when it writes the high watermarks next
}

// hosted is what a process remembers of one replica.
type hosted struct {
	epoch     epoch.Leader
	version   epoch.Partition
	by        epoch.Controller // of the state that it was told
	writing   bool             // the ISR, itself
	leader    int32
	isr       isr.Set
	replicas  []int32
	pending   isr.Set // asked for; its additions count for the high watermark already
	frozen    bool    // an error after which only a new leader epoch helps (08.3)
	leading   bool
	following bool
	truncated bool
	offline   bool // on a failed directory
	since     api.Millis
	ends      map[int32]int        // log end of followers, as their fetches said
	fetched   map[int32]api.Millis // when
	high      int
	began     int // where the log ended when this leader began
}

func (s *sim) broker(id int32) *broker { return s.brokers[id-1] }

// boot starts a process; it registers as soon as no older registration is in the way.
func (b *broker) boot() {
	s := b.s
	if b.proc != nil || b.staysOffline {
		return
	}
	p := &process{
		b: b, alive: true, controller: -1, cache: map[partition.ID]*api.PartitionState{},
		topicIDs: map[string]api.TopicStates{}, parts: map[partition.ID]*hosted{},
	}
	p.unable = s.unableNow(b.id)
	b.proc = p
	b.session = s.zk.open()
	s.trace("broker %d starts", b.id)
	s.conditions.Set(b.id, judge.Down, judge.Starting)
	p.register()
}

// register retries until the znode of an earlier session is gone.
func (p *process) register() {
	s := p.b.s
	s.after(s.p.zk(s), func() {
		if !p.alive {
			return
		}
		czxid, ok := s.zk.register(p.b.id, p.b.session, p.b.port)
		if !ok {
			s.after(100, p.register)
			return
		}
		first := p.epoch == 0
		if first {
			s.conditions.Set(p.b.id, judge.Starting, 0)
			for id := range p.b.failed {
				p.b.repairedAt[id] = s.now
			}
			p.b.failed = map[partition.ID]bool{}
			p.b.damage()
		}
		p.epoch = epoch.Broker(czxid)
		if first {
			p.loop()
		}
	})
}

// stop ends the process; graceful closes the session at once.
func (b *broker) stop(graceful bool) {
	s, p, session := b.s, b.proc, b.session
	if p == nil {
		return
	}
	s.trace("broker %d stops, gracefully: %v", b.id, graceful)
	s.conditions.Set(b.id, judge.Down|judge.OpensLogs, judge.Ended)
	p.alive = false
	b.proc = nil
	for _, t := range s.batons {
		for _, id := range ordered.Keys(t.chans) {
			if t.chans[id].proc == p {
				t.chans[id].cut("broker stopped")
			}
		}
	}
	if graceful {
		b.writeCheckpoints()
		s.zk.expire(session)
	} else {
		for _, l := range b.logs {
			l.high = l.checkpoint
		}
		s.after(s.r.between(0, int(s.p.session)), func() { s.zk.expire(session) })
	}
}

// sessionEnds: the broker lives on and registers anew with its memory intact.
func (b *broker) sessionEnds() {
	if p := b.proc; p != nil && p.epoch != 0 && !p.cutOff {
		b.s.trace("broker %d loses its session", b.id)
		b.s.zk.expire(b.session)
		b.session = b.s.zk.open()
		p.register()
	}
}

// failDir takes some replicas offline and notifies the controller.
func (b *broker) failDir() {
	p, s := b.proc, b.s
	if p == nil || p.epoch == 0 {
		return
	}
	for _, id := range ordered.KeysFunc(p.parts, partition.Compare) {
		if s.r.chance(40) {
			h := p.parts[id]
			h.offline, h.leading, h.following, b.failed[id] = true, false, false, true
			s.trace("broker %d: %v is on a failed directory", b.id, id)
		}
	}
	s.zk.notify(b.id)
}

// handle is 10.1: the checks of a whole request.
func (p *process) handle(r api.Request) api.BrokerReplied {
	s := p.b.s
	reply := api.BrokerReplied{Broker: r.Broker, Conn: r.Conn, Seq: r.Seq}
	switch {
	case r.BrokerEpoch != epoch.UnknownBroker && r.BrokerEpoch < p.epoch:
		reply.Code = 77
		s.mark("stale-broker-epoch")
	case r.ControllerEpoch < p.maxEpoch:
		reply.Code = 11
		s.mark("stale-controller-epoch")
	default:
		p.maxEpoch = r.ControllerEpoch
		switch r.Kind {
		case api.LeaderAndISR:
			if p.rejects(r) {
				s.conditions.Drop(r.Broker)
				reply.Code = -1
				return reply
			}
			reply.Partitions = p.leaderAndISR(r)
			if reply.Whole = r.Seq%2 == 0; reply.Whole { // as the channel has it where it may
				reply.Partitions = slices.DeleteFunc(reply.Partitions, func(p api.PartitionCode) bool { return p.Code == 0 })
			}
		case api.UpdateMetadata:
			p.updateMetadata(r)
		case api.StopReplica:
			reply.Partitions = p.stopReplica(r)
		}
	}
	return reply
}

func (p *process) updateMetadata(r api.Request) {
	p.controller = r.ControllerID
	p.live = p.live[:0]
	for _, l := range r.Live {
		p.live = append(p.live, l.ID)
	}
	for _, t := range r.Topics {
		p.topicIDs[t.Name] = api.TopicStates{Name: t.Name, ID: t.ID}
		for _, ps := range t.Partitions {
			id := partition.ID{Topic: t.Name, Number: ps.Number}
			if ps.State.Leader == isr.LeaderDuringDelete {
				delete(p.cache, id)
				continue
			}
			p.cache[id] = ps
		}
	}
}

// leaderAndISR is 10.2 for 3.3 and later.
func (p *process) leaderAndISR(r api.Request) []api.PartitionCode {
	var out []api.PartitionCode
	for _, t := range r.Topics {
		for _, ps := range t.Partitions {
			id := partition.ID{Topic: t.Name, Number: ps.Number}
			out = append(out, api.PartitionCode{ID: id, Code: p.take(id, ps)})
		}
	}
	return out
}

func (p *process) take(id partition.ID, ps *api.PartitionState) int16 {
	s, me, h := p.b.s, p.b.id, p.parts[id]
	s.received[bounce{id, me}] = max(s.received[bounce{id, me}], ps.State.LeaderEpoch)
	if h == nil {
		h = &hosted{epoch: -1, version: -1, leader: -1}
	}
	switch {
	case h.offline:
		return 56
	case p.rejectsTopic(id), s.p.settings.TopicIDs && s.jobs.copiesOntoOlderLog(p.b, id):
		return 103
	case ps.State.LeaderEpoch > h.epoch && !slices.Contains(ps.Assignment.Replicas, me):
		return 3
	case ps.State.LeaderEpoch <= h.epoch:
		return 11
	case p.lacksDisk(id, h, ps.IsNew):
		return 56
	}
	p.parts[id] = h
	if ps.State.Leader == isr.NoLeader {
		h.replicas = ps.Assignment.Replicas
		p.open(id)
		return 0 // the log is open, and nothing of the state is taken (package replicalogs, doc.go)
	}
	if ps.State.PartitionEpoch < h.version && !s.restore.acceptsLowerVersion() {
		return 0
	}
	h.replicas = ps.Assignment.Replicas
	h.by = ps.State.ControllerEpoch
	h.epoch, h.version, h.pending, h.frozen = ps.State.LeaderEpoch, ps.State.PartitionEpoch, nil, false
	p.open(id)
	switch {
	case ps.State.Leader == me:
		h.leader, h.isr, h.leading, h.following, h.since = me, ps.State.ISR, true, false, s.now
		h.ends, h.fetched, h.high, h.began = map[int32]int{}, map[int32]api.Millis{}, 0, len(p.b.logs[id].recs)
		p.b.logs[id].missing = 0 // after an unclean election, the partition is what this replica has
		s.led[id] = max(s.led[id], h.epoch)
		s.checkNewLeader(p.b, id, h.epoch)
	case !slices.Contains(p.live, ps.State.Leader):
		// The state is not changed; the epoch is remembered all the same (10.2).
		h.leading = false
		s.mark("unknown-leader-ignored")
	default:
		h.leader, h.isr, h.leading, h.following, h.truncated = ps.State.Leader, ps.State.ISR, false, true, false
	}
	return 0
}

// open makes sure of a replica's log.
func (p *process) open(id partition.ID) {
	if p.b.logs[id] != nil {
		if j := p.b.s.jobs; j != nil {
			j.checkContinued(p.b, id)
		}
		return
	}
	p.b.logs[id] = &plog{segments: p.b.newSegments(id)}
	if t := p.b.s.zk.topics[id.Topic]; t != nil {
		p.b.logs[id].czxid = t.czxid
	}
}

// needsNewerEpoch reports whether the broker is one of 2.6 to 3.4.0, which reject a StopReplica with the leader epoch that they have.
func (b *broker) needsNewerEpoch() bool { return (b.s.seed+uint64(b.id))%2 == 0 }

func (p *process) stopReplica(r api.Request) []api.PartitionCode {
	var out []api.PartitionCode
	for _, t := range r.Topics {
		for _, ps := range t.Partitions {
			c := api.PartitionCode{ID: partition.ID{Topic: t.Name, Number: ps.Number}}
			if h := p.parts[c.ID]; h != nil {
				switch {
				case h.offline:
					c.Code = 56
				case ps.State.LeaderEpoch >= 0 && ps.State.LeaderEpoch < h.epoch:
					c.Code = 74
				case ps.State.LeaderEpoch >= 0 && ps.State.LeaderEpoch == h.epoch && p.b.needsNewerEpoch():
					p.b.s.mark("stop-with-equal-epoch")
					c.Code = 74
				case r.Delete:
					p.deleteLog(c.ID)
				default:
					h.leading, h.following = false, false
				}
			} else if r.Delete {
				p.deleteLog(c.ID) // what an earlier life left
			}
			out = append(out, c)
		}
	}
	return out
}

// loop is the broker's own work: fetching, the high watermark, ISR changes.
func (p *process) loop() {
	s := p.b.s
	s.after(s.r.between(180, 320), func() {
		if !p.alive {
			return
		}
		for _, id := range ordered.KeysFunc(p.parts, partition.Compare) {
			switch h := p.parts[id]; {
			case h.following:
				p.fetch(id, h)
			case h.leading:
				p.advance(id, h)
			}
		}
		if s.now >= p.checkpointAt {
			p.b.writeCheckpoints()
			p.checkpointAt = s.now + checkpointEvery
		}
		p.moveLogs()
		if p.b.old {
			p.writeISR()
		} else {
			p.askISR()
		}
		p.loop()
	})
}
