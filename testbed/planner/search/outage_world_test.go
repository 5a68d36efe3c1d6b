package search

import (
	"cmp"
	"fmt"
	"time"

	"baton/controller/api"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
	"baton/partition/loss"
)

// This file plays an outage of all replicas of a partition, with the record of losses that Baton keeps in ZooKeeper.

// fate is what an outage does to one broker. Its times are in seconds.
type fate struct {
	stopsBefore int // it is stopped this long before the power fails
	keeps       int // the number of records that its disk has afterwards, at most
	expires     int // its session ends this long after the power has failed
	returns     int // this long after the power is back; never is negative
	failsAgain  int // it fails for good this long after its return; 0: it does not
}

type outage struct {
	fates      []fate
	minISR     int32
	unclean    bool
	lastWrite  int  // the producer writes this many seconds before the power fails, perhaps after the last sample
	batonFails bool // Baton shares the power failure, and loses its samples
	darkFor    int  // how long the power is off
	// calmFrom is when the wait ends without a failover, 0 if it does not. No broker fails after that: it would hit a partition that works in
	// one run, and one that still waits in another.
	calmFrom api.Millis
}

// change is a failover. A standby has the samples of its predecessor, and a process that has just started has none.
type change struct {
	point
	samples bool
}

// outageRun is one outage being played.
type outageRun struct {
	*run
	losses  loss.Record
	onDisks recordSet  // the acknowledged records that some disk has kept
	givenUp recordSet  // those that an elected leader has lacked
	offline bool       // the state has had no leader
	ledAt   api.Millis // when the partition first had a leader again; 0: it has not
	first   int32      // that leader
	points  []change   // at which the run could have had a failover
	// outages is the part of the record that is about outages. It is apart, so that it hides no missing report of an election.
	outages     loss.Record
	sawShortLog bool // /baton/brokers has said so
}

const (
	powerFailsAt = firstClaim + 200_000
	// outageTick is short enough that no broker returns between the end of a wait and the next tick.
	outageTick api.Millis = 5_000
)

const outageEnds = 2_400 // seconds after the power is back

func seconds(n int) api.Millis { return api.Millis(n) * 1000 }

func clock(at api.Millis) time.Time { return time.UnixMilli(int64(at)) }

func (o outage) start(traced bool) *outageRun {
	c := &Case{Leader: 1, MinISR: o.minISR, Unclean: o.unclean}
	for i := range o.fates {
		c.Replicas = append(c.Replicas, int32(i+1))
	}
	r := &outageRun{run: newRun(c, c.firstLayout())}
	if r.claims, r.plans, r.begunAt = r.load, r.record, powerFailsAt; traced {
		r.trace = new([]string)
	}
	at := func(when api.Millis, do func()) { r.after(when-r.now, do) }
	for _, before := range []int{150, 60, o.lastWrite} {
		at(powerFailsAt-seconds(before), func() { r.eachLeader(r.produce) })
	}
	back := powerFailsAt + seconds(o.darkFor)
	for i, f := range o.fates {
		b := &r.brokers[i+1]
		at(powerFailsAt-seconds(f.stopsBefore), func() {
			r.say("broker %d fails", b.id)
			b.log.end = min(b.log.end, f.keeps)
			r.end(b, restarting, seconds(f.expires))
		})
		if f.returns >= 0 {
			at(back+seconds(f.returns), func() { r.run.start(b) })
		}
		if again := back + seconds(f.returns+f.failsAgain); f.returns >= 0 && f.failsAgain > 0 && (o.calmFrom == 0 || again < o.calmFrom) {
			at(again, func() { r.say("broker %d fails again", b.id); r.end(b, dead, sessionTimeout) })
		}
	}
	at(powerFailsAt, func() {
		for i := range r.brokers {
			r.onDisks |= r.brokers[i].log.all() & r.acknowledged
		}
		if o.batonFails {
			r.failOver(false)
		}
	})
	return r
}

func (r *outageRun) failOver(samples bool) {
	if r.say("FAULT: failover, with samples: %t", samples); !samples {
		r.sampled = nil
	}
	r.claim()
}

// load is what package zkstore does with the record of losses at a claim.
func (r *outageRun) load(c *api.Claimed) {
	r.losses = r.losses.WithoutUnmade(func(_ partition.ID, e loss.Election) bool { return e.LeaderEpoch == int32(r.zk.state.LeaderEpoch) })
	c.PassedOver = r.losses.PassedOver(clock(r.now))
}

// record puts the writes of the record on their way, so a failover can come before and after each of them.
func (r *outageRun) record(plan *api.Plan) {
	write := func(u loss.Update) {
		r.later(func() { r.losses = r.losses.With(u); r.note("losses: %s", describe(r.losses)) })
	}
	writeOutage := func(o *loss.Outage) {
		if now := clock(r.now); o != nil {
			r.later(func() { r.outages = r.outages.With(o.At(now)) })
		}
	}
	for _, w := range plan.Writes {
		if h, ok := w.Body.(api.SaveBrokerHistory); ok && h.LossFor > 0 {
			r.later(func() { r.sawShortLog = true })
		}
		writeOutage(w.Outage)
		if w.Loss != nil {
			e := w.Loss.Entry()
			e.When = clock(r.now)
			write(loss.Proposed(e))
		}
	}
	for _, n := range plan.Notes {
		if writeOutage(n.Outage); n.Kind == api.NoteReturned {
			write(n.Returned.Compared(n.Partition, n.Broker))
		} else if d := n.Decision; d != nil && d.Loss != nil {
			e := d.Loss.Entry()
			e.When = clock(r.now)
			write(loss.Elected(e))
		}
	}
}

// play runs the outage with some failovers. Without any, it notes the points at which there could be one.
func (o outage) play(traced bool, changes ...change) *outageRun {
	r, noting := o.start(traced), len(changes) == 0
	r.claim()
	for end := powerFailsAt + seconds(o.darkFor+outageEnds); r.now < end; {
		for n := 0; ; n++ {
			for len(changes) > 0 && changes[0].at <= r.now && (changes[0].deliveries <= n || len(r.queue) == 0) {
				r.failOver(changes[0].samples)
				changes = changes[1:]
			}
			if noting {
				r.notePoint(n)
			}
			if len(r.queue) == 0 {
				break
			}
			if n > maxDeliveries {
				panic("the planner sends without a pause")
			}
			next := r.queue[0]
			r.queue = r.queue[1:]
			next()
			r.noteLeader()
		}
		r.advanceTo(r.nextOutageTick(end, changes))
	}
	return r
}

// noteLeader follows the elections after the partition has been offline.
func (r *outageRun) noteLeader() {
	l := r.zk.state.Leader
	if r.offline = r.offline || l == isr.NoLeader; r.offline && l != isr.NoLeader {
		r.givenUp |= r.onDisks &^ r.brokers[l].log.all()
		r.ledAt, r.first = cmp.Or(r.ledAt, r.now), cmp.Or(r.first, l)
	}
}

// notePoint takes each point of a moment in which something has happened, and one of each minute in between, once the partition is offline.
func (r *outageRun) notePoint(deliveries int) {
	eventful := r.now-r.changedAt <= tick
	if !r.offline || !eventful && (r.zk.state.Leader != isr.NoLeader || deliveries > 0 || r.now%60_000 >= outageTick) {
		return
	}
	r.points = append(r.points, change{point{r.now, deliveries}, true}, change{point{r.now, deliveries}, false})
}

func (r *outageRun) nextOutageTick(end api.Millis, changes []change) api.Millis {
	next := r.now + tick
	if idle := r.now - r.changedAt; idle >= outageTick && r.zk.state.Leader == isr.NoLeader || r.now < powerFailsAt {
		next = (r.now/outageTick + 1) * outageTick
	} else if idle >= outageTick {
		next = min(end, r.now+idle)
	}
	for _, t := range r.timers {
		next = min(next, t.at)
	}
	if len(changes) > 0 {
		next = min(next, changes[0].at)
	}
	return next
}

// kept returns the acknowledged records that a working broker has, and that no election has given up.
func (r *outageRun) kept() (kept recordSet) {
	for i := range r.brokers {
		if r.brokers[i].status == working {
			kept |= r.brokers[i].log.all()
		}
	}
	return kept & r.onDisks &^ r.givenUp
}

func (r *outageRun) String() string {
	return fmt.Sprintf("%d of %d acknowledged records are kept, disks had %d; losses: %s", r.kept().count(), r.acknowledged.count(),
		r.onDisks.count(), describe(r.losses))
}

func describe(losses loss.Record) string {
	return fmt.Sprint(phrase.Each(losses.List, func(e loss.Entry) string { return fmt.Sprintf("%d records, %+v", e.Records, *e.Election) }))
}
