package search

import (
	"slices"

	"baton/controller/api"
	"baton/isr"

	"github.com/twmb/franz-go/pkg/kerr"
)

// eachLeader calls do for the brokers that work and believe that they lead.
func (r *run) eachLeader(do func(*broker)) {
	for i := range r.brokers {
		if l := &r.brokers[i]; l.leads() {
			do(l)
		}
	}
}

// produce writes a batch with acks=all. Followers outside of the ISR get it with the next tick. It writes nothing while the replicas
// change their epoch: a tail that is not acknowledged would decide a comparison of logs, and could as well exist without the action.
func (r *run) produce(l *broker) {
	members := slices.Concat(l.state.ISR, l.proposed)
	between := members.Any(func(n int32) bool { f := &r.brokers[n]; return f != l && f.status == working && !f.follows(l) })
	if between && (r.leader() == nil || r.leader() == l) { // a replaced leader that does not know it yet keeps nobody from writing
		r.unwritten = append(r.unwritten, r.now)
	}
	if between || len(l.state.ISR) < int(r.MinISR) {
		return
	}
	for range batch {
		l.log.append(r.produced, l.state.LeaderEpoch)
		r.produced++
	}
	for _, n := range members {
		if f := &r.brokers[n]; f.follows(l) {
			r.fetch(f, l)
		}
	}
	r.acknowledge(l)
}

// replicate lets all followers of a leader fetch.
func (r *run) replicate(l *broker) {
	for i := range r.brokers {
		if f := &r.brokers[i]; f.follows(l) {
			r.fetch(f, l)
		} else {
			l.fetchedAt[i] = 0
		}
	}
	r.acknowledge(l)
}

// acknowledge moves the high watermark to the records that all in-sync replicas have.
func (r *run) acknowledge(l *broker) {
	high := l.log.end
	for _, members := range [...]isr.Set{l.state.ISR, l.proposed} {
		for _, f := range members {
			if f != l.id {
				high = min(high, l.ends[f])
			}
		}
	}
	if l.high = max(l.high, high); len(l.state.ISR) >= int(r.MinISR) {
		r.acknowledged |= l.log.below(high)
	}
}

// fetch copies everything, except that a replica which is far behind has only half of the first records until its time is over.
func (r *run) fetch(f, l *broker) {
	if since := l.fetchedAt[f.id]; since > 0 {
		f.copyLeft -= r.now - since
	} else if f.copyLeft > 0 && f.copyLeft <= slowCopy {
		r.after(f.copyLeft, func() {})
	}
	if l.fetchedAt[f.id] = r.now; f.copyLeft > 0 {
		f.log.follow(&l.log, min(l.log.end, initialRecords/2))
	} else {
		f.log.follow(&l.log, l.log.end)
		l.caughtUp[f.id] = r.now
	}
	l.ends[f.id] = f.log.end
}

// proposeISR sends AlterPartition if a follower has caught up or lags. A leader repeats a request until it knows the outcome.
func (r *run) proposeISR(l *broker) {
	if l.proposed == nil {
		l.proposed = r.wantedISR(l)
	}
	if l.proposed == nil || l.asking {
		return
	}
	l.asking = true
	asked := isr.AlterRequest{LeaderEpoch: l.state.LeaderEpoch, PartitionEpoch: l.state.PartitionEpoch, ISR: slices.Clone(l.proposed)}
	e := l.epoch
	r.call(api.AlterPartition{Broker: l.id, BrokerEpoch: e, Version: 2, Items: []api.AlterItem{{TopicID: topicID, Request: asked}}},
		func(body api.ReplyBody) {
			r.reach(l.id, e, func(l *broker) { l.altered(asked, body.(api.AlterPartitionReply)) })
		})
}

// wantedISR returns nil if the ISR should stay as it is.
func (r *run) wantedISR(l *broker) isr.Set {
	lags := func(f int32) bool { return f != l.id && r.now-l.caughtUp[f] > lagLimit }
	if l.state.ISR.Any(lags) {
		return l.state.ISR.Filter(func(f int32) bool { return !lags(f) })
	}
	for _, f := range l.replicas {
		if b := &r.brokers[f]; !l.state.ISR.Has(f) && b.follows(l) && l.fetchedAt[f] == r.now && b.copyLeft <= 0 {
			return append(slices.Clone(l.state.ISR), f)
		}
	}
	return nil
}

func (b *broker) altered(asked isr.AlterRequest, reply api.AlterPartitionReply) {
	if b.asking = false; reply.Err != nil || asked.LeaderEpoch != b.state.LeaderEpoch {
		return
	}
	switch it := reply.Items[0]; {
	case it.Err == nil && it.State.LeaderEpoch == b.state.LeaderEpoch:
		b.state, b.proposed = it.State, nil
	case it.Err == kerr.OperationNotAttempted || it.Err == kerr.IneligibleReplica:
		b.proposed = nil
	}
}
