package outbox

import (
	"baton/internal/base/clock"
	"baton/internal/model/waits"
)

// A broker processes one request of the controller after the other, so an election waits for whatever was sent before it. A request
// therefore has only as much as the broker can do in requestTime. How much that is follows from how long the broker has needed for its last
// requests.

// work is what a partition in a request makes its broker do.
type work int

const (
	repeatState work = iota // the broker may have this leader epoch already
	changeState             // it starts to lead or to follow in a new leader epoch
	createLog
	deleteLog
	kindsOfWork
)

const (
	requestTime = waits.RequestMS
	// longRequest is the expected time from which on a request may outlast the time limits of those that wait for its broker.
	longRequest = 25
	// patienceFactor is how many times longer than expected such a request may take, until its broker counts as silent.
	patienceFactor = 8
	// otherSize is the factor from which on two requests differ enough to tell the fixed time from that of their partitions.
	otherSize = 1.3
	// silentAfter is when a broker counts as silent at the latest.
	silentAfter clock.Millis = waits.SilentBrokerMS
)

// usualCosts has the milliseconds that a broker needs for one partition, until it has shown its own speed. A request has room for at least
// fewest partitions. Smaller ones say nothing about the speed, because most of their time is the same for every request.
var usualCosts = [kindsOfWork]struct {
	each   float64
	fewest int
}{
	repeatState: {0.1, 500},
	changeState: {0.5, 50},
	createLog:   {15, 5},
	deleteLog:   {2, 100},
}

// workload counts the partitions of a request.
type workload [kindsOfWork]int

// costs is how fast a broker is.
type costs struct {
	measured [kindsOfWork]float64 // milliseconds for one partition, 0: unknown
	// fixed is the milliseconds that any request takes, such as those in the queue of an overloaded broker. It follows from the last two
	// requests whose sizes differ. Without it, requests would shrink in vain, and each would cost that time again.
	fixed    float64
	last     workload
	lastTook float64
	// busyUntil is until when the broker's last long request explains that it lacks a state.
	busyUntil clock.Millis
	// turnsLeft is how many more requests of other kinds do that, too. Each kind may get a turn before the next LeaderAndIsr (overdue.go).
	turnsLeft turn
}

// workOf returns what a queued LeaderAndIsr entry makes the broker do.
func (q *brokerQueue) workOf(slot int32) work {
	switch {
	case q.isNew.Has(slot) && !q.opened.Has(slot):
		return createLog
	case q.changed.Has(slot):
		return changeState
	}
	return repeatState
}

func (c *costs) costOf(w work) float64 {
	if c.measured[w] > 0 {
		return c.measured[w]
	}
	return usualCosts[w].each
}

// expected returns the milliseconds that the broker needs for the partitions of a request.
func (c *costs) expected(load workload) (ms float64) {
	for w, n := range load {
		ms += float64(n) * c.costOf(work(w))
	}
	return ms
}

// roomFor returns how many partitions of one kind the broker does in some milliseconds. They may take as long as the fixed time.
func (c *costs) roomFor(w work, ms float64) int {
	return max(int(max(ms, c.fixed)/c.costOf(w)), usualCosts[w].fewest)
}

// isFull reports whether a request has no room for another partition of a kind.
func (c *costs) isFull(load workload, w work) bool {
	return load[w] >= usualCosts[w].fewest && c.expected(load)+c.costOf(w) > max(requestTime, c.fixed)
}

// beginWork follows the start of a request.
func (q *brokerQueue) beginWork(load workload) {
	q.inFlight.load = load
	if ms := q.expected(load); ms >= longRequest {
		q.busyUntil = max(q.busyUntil, q.inFlight.sentAt+min(clock.Millis(patienceFactor*(q.fixed+ms)), silentAfter))
		q.turnsLeft = turns
	}
}

// staysBusy follows the start of a request other than LeaderAndIsr. A broker that works through long requests also needs time for those
// between them.
func (q *brokerQueue) staysBusy(now clock.Millis) {
	if q.turnsLeft > 0 && now < q.busyUntil && q.changed.Intersects(&q.leaderAndISR) {
		q.busyUntil = now + silentAfter
		q.turnsLeft--
	}
}

// measure corrects the costs by how long a request has taken. If it had several kinds of work, they share the correction. One request
// counts as much as all before it, so a request that was quick by chance makes the next one only twice as large.
func (c *costs) measure(load workload, took clock.Millis) {
	size, lastSize, ms := c.expected(load), c.expected(c.last), float64(max(took, 1))
	if size == 0 {
		return
	}
	if lastSize > 0 && max(size, lastSize) >= otherSize*min(size, lastSize) {
		c.fixed = min(max((c.lastTook*size-ms*lastSize)/(size-lastSize), 0), ms, c.lastTook, float64(silentAfter))
	}
	c.last, c.lastTook = load, ms
	for w, n := range load {
		if n >= usualCosts[w].fewest {
			c.measured[w] = c.costOf(work(w)) * (1 + max(ms-c.fixed, ms/4)/size) / 2
		}
	}
}

// isBusyBefore reports whether a broker lacks a partition's state only because it still works on long requests.
func (o *Outbox) isBusyBefore(broker, slot int32) bool {
	q := o.byBroker[broker]
	return q != nil && o.now < q.busyUntil && q.lacksLeaderAndISR(slot) && !q.parked.Has(slot)
}

// Answers reports whether a broker is connected, accepts requests, and is not silent.
func (o *Outbox) Answers(broker int32) bool {
	q := o.byBroker[broker]
	return q != nil && q.up && o.now >= q.retryAt && (q.inFlight == nil || o.now < q.inFlight.sentAt+silentAfter)
}

// PortionFor returns how many new leader epochs a broker that answers can process in some time. It leads some and follows the others, so
// they are enough for two requests that show its speed.
func (o *Outbox) PortionFor(broker int32, ms clock.Millis) int {
	q := o.byBroker[broker]
	return min(2*q.roomFor(changeState, float64(ms)/2), o.maxPartitionsFor(q))
}
