package search

import (
	"fmt"
	"slices"

	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
)

// The times of a run, which are the defaults of Kafka and Baton where these have one.
const (
	tick           api.Millis = 500
	sampleEvery    api.Millis = 5_000
	requestTimeout api.Millis = 10_000
	sessionTimeout api.Millis = 18_000
	lagLimit       api.Millis = 30_000
	shortWait      api.Millis = 60_000
	longWait       api.Millis = 600_000
	stepWait       api.Millis = 900_000 // for an offline receiver; no wait is longer
	fastCopy       api.Millis = 3_000
	slowCopy       api.Millis = 40_000
	// firstClaim is the time at which a run starts. Nothing has changed for that long.
	firstClaim api.Millis = 3_600_000
	// lastMoment ends a run that does not come to rest.
	lastMoment = firstClaim + 10*stepWait
)

// maxDeliveries is more than any moment of a run needs.
const maxDeliveries = 2_000

// point is a place for a fault. Only ticks take time, so a moment has many points: one before each delivery, and one after the last.
type point struct {
	at         api.Millis
	deliveries int
}

// event is a fault at its point.
type event struct {
	fault
	point
	unwritten bool // no producer writes before it
}

type timer struct {
	at api.Millis
	do func()
}

// run is one schedule being played.
type run struct {
	*Case
	term
	zk      zookeeper
	brokers [maxBrokers + 1]broker // by id

	now       api.Millis
	begunAt   api.Millis // 0 before the action
	changedAt api.Millis
	timers    []timer
	serial    uint64 // for calls and connections
	enabled   bool   // the action has begun, and was not cancelled
	sampled   *election.HighWatermark
	sampledAt api.Millis

	schedule []event     // the faults that have yet to happen
	visit    func(point) // if set, it is called at each point after the last fault
	// If these are set, they see what a Baton reads at its claim, and each plan before any part of it is on its way.
	claims func(*api.Claimed)
	plans  func(*api.Plan)
	trace  *[]string
	evidence
}

func newRun(c *Case, l layout) *run {
	r := &run{Case: c, now: firstClaim, evidence: evidence{produced: initialRecords}}
	state := isr.LeaderAndISR{Leader: l.leader, ISR: l.isr}
	r.zk = zookeeper{zxid: 1000, topicZxid: topicCreated, stateZxid: 1000, assignment: partition.Assignment{Replicas: l.replicas},
		state: partition.State{LeaderAndISR: state}, throttles: map[string]string{}}
	var full log
	for i := range initialRecords {
		full.append(i, 0)
	}
	r.acknowledged = full.all()
	for _, n := range c.online() {
		b := &r.brokers[n]
		if b.id, b.status, b.epoch = n, working, epoch.Broker(n); l.replicas.Has(n) {
			b.hasLog, b.log = true, full
			r.accept(b, state, l.replicas)
		}
		if n == c.Incomplete && b.hasLog {
			b.log.start = int(n)
		}
		if n == c.stalled && !l.isr.Has(n) {
			b.status = stalled // or it would join the ISR before the action begins
		}
		if n == c.Lagging && !l.isr.Has(n) {
			b.log.end, b.copyLeft = initialRecords/2, slowCopy
			if l.copiesLate {
				b.copyLeft = lastMoment
			}
		}
	}
	return r
}

// say records a change.
func (r *run) say(format string, args ...any) {
	r.changedAt = r.now
	r.note(format, args...)
}

func (r *run) note(format string, args ...any) {
	if r.trace != nil && r.begunAt > 0 {
		*r.trace = append(*r.trace, fmt.Sprintf("%6.1f s  ", float64(r.now-r.begunAt)/1000)+fmt.Sprintf(format, args...))
	}
}

// after calls do later. There is a tick at that time.
func (r *run) after(d api.Millis, do func()) { r.timers = append(r.timers, timer{r.now + d, do}) }

// leader returns the leader that ZooKeeper names if it works and knows that it leads, and otherwise nil.
func (r *run) leader() *broker {
	if l := r.zk.state.Leader; l > 0 && r.brokers[l].leads() {
		return &r.brokers[l]
	}
	return nil
}

// play begins the action when Baton has read the logs and recorded what it found, and continues until nothing changes any more.
func (r *run) play(schedule []event) (o outcome) {
	defer func() {
		if p := recover(); p != nil {
			r.note("%v", p)
			o = outcome{broken: true}
		}
	}()
	r.claim()
	r.deliver()
	r.advanceTo(r.readAt)
	r.deliver()
	r.advanceTo(r.now + tick)
	r.deliver()
	r.schedule = schedule
	r.begin()
	r.noteLayout()
	for r.deliver(); !r.atRest(); r.deliver() {
		if r.now > lastMoment {
			panic("the partition does not come to rest")
		}
		r.advanceTo(r.nextTick())
	}
	if err := r.machine.Verify(); err != nil {
		panic(err)
	}
	return r.outcome()
}

// atRest reports whether nothing has changed for twice as long as Baton waits.
func (r *run) atRest() bool {
	wait := shortWait
	if r.leader() == nil || r.zk.hasOpenJob() {
		wait = stepWait
	}
	return len(r.schedule) == 0 && r.now-r.changedAt > 2*wait
}

// nextTick leaves out more and more ticks while nothing changes, but none in the first seconds, and none of a timer or a fault.
func (r *run) nextTick() api.Millis {
	idle := r.now - r.changedAt
	next := r.now + max(tick, idle/tick*tick*2/3)
	if idle < sampleEvery {
		next = min(next, r.readAt)
	}
	for _, t := range r.timers {
		next = min(next, t.at)
	}
	r.eachLeader(func(l *broker) {
		for _, f := range l.state.ISR {
			if lagsAt := l.caughtUp[f] + lagLimit + tick; f != l.id && l.fetchedAt[f] == 0 && lagsAt > r.now {
				next = min(next, lagsAt)
			}
		}
	})
	if len(r.schedule) > 0 {
		next = min(next, r.schedule[0].at)
	}
	return next
}

func (r *run) advanceTo(now api.Millis) {
	r.now = now
	r.reportSilence()
	r.eachLeader(r.replicate)
	for i := 0; i < len(r.timers); {
		if t := r.timers[i]; t.at > now {
			i++
		} else {
			r.timers = slices.Delete(r.timers, i, i+1)
			t.do()
		}
	}
	r.proveStall()
	r.send(api.Tick{})
	r.later(func() { r.eachLeader(r.proposeISR) })
	r.sample()
}

// deliver empties the queue, and injects the faults of this moment. Those whose point it does not reach come at its end.
func (r *run) deliver() {
	for n := 0; n < maxDeliveries; n++ {
		for len(r.schedule) > 0 && r.schedule[0].at == r.now && (r.schedule[0].deliveries <= n || len(r.queue) == 0) {
			e := r.schedule[0]
			r.schedule = r.schedule[1:]
			r.inject(e.fault, e.unwritten)
		}
		if r.visit != nil && len(r.schedule) == 0 && r.begunAt > 0 && r.now-r.changedAt <= tick {
			r.visit(point{r.now, n})
		}
		if len(r.queue) == 0 {
			return
		}
		next := r.queue[0]
		r.queue = r.queue[1:]
		next()
	}
	panic("the planner sends without a pause")
}
