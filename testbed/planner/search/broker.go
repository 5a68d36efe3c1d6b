package search

import (
	"slices"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

const maxBrokers = 5

type status uint8

const (
	dead       status = iota // it never returns
	working                  // it answers and replicates
	hanging                  // it keeps its session, does nothing for a while, and then continues
	stalled                  // it hangs until it is restarted
	restarting               // its process has ended, and another one will start
)

// broker is a broker with at most one replica.
type broker struct {
	id       int32
	status   status
	epoch    epoch.Broker // 0 if it is not registered
	hasLog   bool
	log      log
	copyLeft api.Millis // how long it has to fetch until it has caught up
	failure  kind       // the last one
	failedAt api.Millis
	process
}

// process is what a broker forgets when it restarts.
type process struct {
	opened   bool // it was sent a LeaderAndIsr, so its log can be measured
	sent     bool // it was sent a leader, which state has
	state    isr.LeaderAndISR
	replicas isr.Set
	stopped  bool     // by a StopReplica
	backlog  []func() // the requests that have arrived while it hangs

	// The other fields are those of a leader.
	high      int
	ends      [maxBrokers + 1]int // where the logs of its followers end
	caughtUp  [maxBrokers + 1]api.Millis
	fetchedAt [maxBrokers + 1]api.Millis
	proposed  isr.Set // the ISR that it has asked for; new members already count for the high watermark
	asking    bool
}

func (b *broker) leads() bool {
	return b.status == working && b.sent && !b.stopped && b.state.Leader == b.id
}

func (b *broker) follows(l *broker) bool {
	return b != l && b.status == working && b.sent && !b.stopped && b.state.LeaderEpoch == l.state.LeaderEpoch && l.replicas.Has(b.id)
}

// reach has the process of a registration handle something as soon as it can. A process that has ended never does.
func (r *run) reach(broker int32, e epoch.Broker, handle func(*broker)) {
	r.later(func() {
		switch b := &r.brokers[broker]; {
		case b.epoch != e:
		case b.status == working:
			handle(b)
		case b.status == hanging:
			b.backlog = append(b.backlog, func() { r.reach(broker, e, handle) })
		}
	})
}

func (r *run) serve(b *broker, q *api.Request) {
	reply := api.BrokerReplied{Broker: b.id, Conn: q.Conn, Seq: q.Seq, Kind: q.Kind}
	for _, t := range q.Topics {
		switch q.Kind {
		case api.LeaderAndISR:
			reply.Partitions = []api.PartitionCode{{ID: id, Code: r.leaderAndISR(b, t.Partitions[0])}}
		case api.StopReplica:
			reply.Partitions = []api.PartitionCode{{ID: id, Code: r.stopReplica(b, t.Partitions[0], q.Delete)}}
		case api.UpdateMetadata:
		}
	}
	r.send(reply)
}

func (r *run) leaderAndISR(b *broker, p *api.PartitionState) (code int16) {
	switch {
	case b.sent && p.State.LeaderEpoch <= b.state.LeaderEpoch:
		return kerr.StaleControllerEpoch.Code
	case !slices.Contains(p.Assignment.Replicas, b.id):
		return kerr.UnknownTopicOrPartition.Code
	}
	if !b.hasLog {
		b.hasLog, b.copyLeft = true, r.copyTime(b.id)
	}
	if b.opened = true; p.State.Leader == isr.NoLeader {
		return 0 // brokers ignore that a partition has no leader
	}
	r.accept(b, p.State.LeaderAndISR, p.Assignment.Replicas)
	r.say("broker %d accepts leader epoch %d", b.id, b.state.LeaderEpoch)
	return 0
}

func (r *run) accept(b *broker, state isr.LeaderAndISR, replicas isr.Set) {
	b.opened, b.sent, b.stopped, b.state, b.replicas, b.proposed = true, true, false, state, replicas, nil
	for f := range b.ends {
		b.ends[f], b.caughtUp[f], b.fetchedAt[f] = 0, r.now, 0
	}
	if state.Leader == b.id {
		b.copyLeft = 0 // after an unclean election, the partition is what this replica has
	}
}

func (r *run) stopReplica(b *broker, p *api.PartitionState, deletes bool) (code int16) {
	if b.sent && p.State.LeaderEpoch >= 0 && p.State.LeaderEpoch < b.state.LeaderEpoch {
		return kerr.FencedLeaderEpoch.Code
	}
	if b.stopped = true; deletes && b.hasLog {
		b.hasLog, b.log, b.process = false, log{}, process{}
		r.say("broker %d deletes its log", b.id)
	}
	return 0
}

func (b *broker) logDirs() *job.Load {
	load := &job.Load{ReportsFree: true, Disks: []job.Disk{{Total: 1 << 50, Dirs: []job.Dir{{Path: "/data"}}}}}
	if b.hasLog {
		load.Logs = map[partition.ID]job.Log{id: {Dir: "/data", Size: int64(b.log.end-b.log.start) * recordSize}}
	}
	return load
}
