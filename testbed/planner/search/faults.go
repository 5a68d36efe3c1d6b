package search

import (
	"fmt"

	"baton/controller/api"
)

// MaxFaults is the most faults in a schedule.
const MaxFaults = 3

type kind uint8

// Each failure that ends does so within the minute that Baton waits for a replica, so the end of that wait is never the cause of a loss.
const (
	failover    kind = iota + 1
	cancel           // by an operator
	dies             // for good and in silence, so its session expires later
	hangs            // for longer than a follower may lag
	losesNewest      // its power fails, and it returns without the records that it had not flushed
	losesOldest      // it is killed, and it returns later than after a power failure, without its first segments
)

const (
	hangsFor    api.Millis = 50_000
	powerOffFor api.Millis = 20_000
	killedFor   api.Millis = 45_000
)

type fault struct {
	kind   kind
	broker int32
	oldest int // how many of its first records it loses; it differs for each broker, so that one log is the better one
}

func (k kind) String() string {
	return [...]string{failover: "failover", cancel: "cancel", dies: "dies", hangs: "hangs",
		losesNewest: "loses its newest records", losesOldest: "loses its oldest records"}[k]
}

func (f fault) String() string {
	if f.broker == 0 {
		return f.kind.String()
	}
	return fmt.Sprintf("%d %v", f.broker, f.kind)
}

// faults returns all faults of a case.
func (c *Case) faults() []fault {
	all := []fault{{kind: failover}, {kind: cancel}}
	for _, b := range c.online() {
		all = append(all, fault{dies, b, 0}, fault{hangs, b, 0}, fault{losesNewest, b, 0}, fault{losesOldest, b, int(b)})
	}
	return all
}

// possible reports whether a fault can happen now.
func (r *run) possible(f fault) bool {
	switch s := r.brokers[f.broker].status; f.kind {
	case failover:
		return true
	case cancel:
		return r.enabled && (!r.isJob() || r.zk.hasOpenJob())
	case hangs:
		return s == working
	default:
		return s != dead && s != restarting
	}
}

// inject lets a fault happen. A producer writes before the first failure of a moment, so there are always new records to lose.
func (r *run) inject(f fault, unwritten bool) {
	if !r.possible(f) {
		return
	}
	r.say("FAULT: %v", f)
	b := &r.brokers[f.broker]
	if f.broker != 0 {
		if r.failedAt < r.now && !unwritten {
			r.eachLeader(r.produce)
		}
		r.failedAt, b.failedAt, b.failure = r.now, r.now, f.kind
	}
	switch f.kind {
	case failover:
		r.claim()
	case cancel:
		r.cancel()
	case hangs:
		r.hang(b)
	case dies:
		r.end(b, dead, sessionTimeout)
	case losesNewest:
		b.log.end = min(b.log.end, initialRecords)
		r.end(b, restarting, sessionTimeout)
		r.after(powerOffFor, func() { r.start(b) })
	case losesOldest:
		b.log.start = min(b.log.end, max(b.log.start, f.oldest))
		r.end(b, restarting, 0)
		r.after(killedFor, func() { r.start(b) })
	}
	for i := range r.brokers {
		r.left[i] = r.brokers[i].log.all()
	}
}

func (r *run) hang(b *broker) {
	b.status = hanging
	clear(b.fetchedAt[:])
	r.after(hangsFor, func() {
		if b.status != hanging {
			return
		}
		r.say("broker %d continues", b.id)
		backlog := b.backlog
		b.status, b.backlog = working, nil
		for f := range b.caughtUp {
			b.caughtUp[f] = r.now // their fetches have been waiting
		}
		for _, handle := range backlog {
			handle()
		}
	})
}

// end ends the process of a broker, and later its session.
func (r *run) end(b *broker, s status, expiry api.Millis) {
	b.status, b.process = s, process{}
	expire := func() {
		r.say("the session of broker %d ends", b.id)
		r.setRegistered(b, false)
	}
	if expiry > 0 {
		r.after(expiry, expire)
		return
	}
	if conn := r.conns[b.id]; conn != 0 {
		r.send(api.ChannelDown{Broker: b.id, Conn: conn, Reason: "connection reset"})
	}
	expire()
}

func (r *run) start(b *broker) {
	r.say("broker %d starts with the offsets from %d to %d", b.id, b.log.start, b.log.end)
	b.status = working
	r.setRegistered(b, true)
}
