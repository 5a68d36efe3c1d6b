package autorepair

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/cluster/job"
	"baton/internal/waits"
	"baton/partition"
)

// A registration does not show that a broker works: one that keeps crashing registers again and again, and one that hangs stays registered.
// So this file follows the replicas outside the ISR. One is lost while its broker or its disk keeps it from catching up. Its delay begins
// when that happens first, and is only reset by steadyAfter in the ISR, or by a whole delay in which it was not lost.

const steadyAfter = waits.SteadyMS * time.Millisecond

// absence is the time of a replica outside the ISR.
type absence struct {
	since  time.Time // when its delay began; zero if it has not
	lostAt time.Time // when it was last lost
	joined time.Time // since when it is in the ISR again, or no replica any more; zero if it is outside

	epoch   int64 // of its broker; 0: offline
	crashes int   // how many registrations have ended

	size       int64
	copies     bool      // the size has changed under this registration
	stillSince time.Time // since when it could have copied, and has not
}

// outsider is a replica that is offline or outside the ISR in one snapshot.
type outsider struct {
	*absence
	replica
	p      *snapshot.Partition
	broker *snapshot.Broker // nil if it is not registered
}

// findLost notes when the delay of each lost replica began, and returns the earliest of these times for each failure.
func (w *Watch) findLost(d *snapshot.Document, delay time.Duration) map[job.Failure]time.Time {
	all := w.followOutsiders(d)
	hangs, first := findHung(d, all, delay), map[job.Failure]time.Time{}
	w.since = map[replica]time.Time{}
	for _, o := range all {
		switch away := d.OfflineBroker(o.Broker); {
		case o.broker == nil && away != nil:
			o.lose(later(cmp.Or(away.Since, d.Controller.Since), w.Connected), d.Taken)
		case o.OfDisk(), o.keepsCrashing(d), o.isBeingReplaced(d): // brokers do not say when a log directory has failed
			o.lose(d.Taken, d.Taken)
		case hangs[o.absence]:
			o.lose(o.stillSince, d.Taken)
		default:
			if d.Taken.Sub(o.lostAt) >= max(delay, steadyAfter) {
				o.since, o.crashes = time.Time{}, 0
			}
			continue
		}
		if w.since[o.replica] = o.since; first[o.Failure].IsZero() || o.since.Before(first[o.Failure]) {
			first[o.Failure] = o.since
		}
	}
	return first
}

func (a *absence) lose(since, now time.Time) { a.since, a.lostAt = cmp.Or(a.since, since), now }

// followOutsiders brings the absences up to date. A copy to a working disk is left to its reassignment.
func (w *Watch) followOutsiders(d *snapshot.Document) (all []outsider) {
	if w.absences == nil {
		w.absences = map[location]*absence{}
	}
	maps.DeleteFunc(w.absences, func(_ location, a *absence) bool {
		a.joined = cmp.Or(a.joined, d.Taken)
		return d.Taken.Sub(a.joined) >= steadyAfter
	})
	for t, p := range d.AllPartitions() {
		for _, id := range p.Replicas {
			if t.Marked || t.Deleting || !slices.Contains(p.Offline, id) && (slices.Contains(p.ISR, id) || slices.Contains(p.Adding, id)) {
				continue
			}
			o := outsider{replica: replicaOf(d, id, t.Name, p), p: p, broker: d.Broker(id)}
			at := location{id: o.id, broker: id}
			if w.absences[at] == nil {
				w.absences[at] = &absence{size: snapshot.UnknownSize, stillSince: d.Taken}
			}
			o.absence = w.absences[at]
			o.follow(d)
			all = append(all, o)
		}
	}
	return all
}

func (o outsider) follow(d *snapshot.Document) {
	epoch := int64(0)
	if o.broker != nil {
		epoch = o.broker.Epoch
	}
	if o.epoch != 0 && o.epoch != epoch || epoch == 0 && o.crashes == 0 {
		o.crashes, o.lostAt = o.crashes+1, d.Taken
	}
	if size := o.p.SizeOn(o.Broker); o.epoch != epoch {
		o.epoch, o.size, o.copies, o.stillSince = epoch, size, false, d.Taken
	} else if size != snapshot.UnknownSize && size != o.size {
		o.size, o.copies, o.stillSince = size, o.size != snapshot.UnknownSize, d.Taken
	}
	if wasInSync := !o.joined.IsZero() && o.joined.Before(d.Taken); wasInSync || !o.couldCopy(d) {
		o.stillSince = d.Taken
	}
	o.joined = time.Time{}
}

// couldCopy reports whether the replica is on a registered broker, outside the ISR, and has a leader that seems to work.
func (o outsider) couldCopy(d *snapshot.Document) bool {
	return o.broker != nil && !slices.Contains(o.p.ISR, o.Broker) && d.LeaderOnline(o.p) &&
		d.BrokerState(o.p.Leader).May(brokerstate.BeTrusted)
}

// keepsCrashing reports whether a broker has failed again since its first return, and has not run steadily since.
func (o outsider) keepsCrashing(d *snapshot.Document) bool {
	return o.crashes > 1 && o.couldCopy(d) && (hasJustStarted(d, o.broker) || !o.broker.State().May(brokerstate.Work))
}

// hasJustStarted reports whether it is too early to say that a broker stays online. b may be nil.
func hasJustStarted(d *snapshot.Document, b *snapshot.Broker) bool {
	return b != nil && d.Taken.Sub(b.Since) < steadyAfter
}

// isBeingReplaced reports whether the open job has found the replica lost under this registration. That outlasts a failover.
func (o outsider) isBeingReplaced(d *snapshot.Document) bool {
	j := d.OpenJob()
	return j != nil && o.couldCopy(d) && !o.copies && o.p.Step.Removes(o.Broker) &&
		slices.Contains(j.Failures, job.Failure{Broker: o.Broker, Registration: o.epoch})
}

// mayBeLost reports whether a broker has a replica whose delay runs, or that is not known to catch up.
func (w *Watch) mayBeLost(broker int32) bool {
	for at, a := range w.absences {
		if at.broker == broker && (!a.since.IsZero() || !a.copies && a.joined.IsZero()) {
			return true
		}
	}
	return false
}

// withLostOffline returns a snapshot in which all lost replicas are offline, so that the rules of a repair apply to them.
func (w *Watch) withLostOffline(d *snapshot.Document) *snapshot.Document {
	out, copied := *d, map[string]bool{}
	out.Topics = slices.Clone(d.Topics)
	for r := range w.since {
		t := out.Topic(r.id.Topic)
		if slices.Contains(t.Partition(r.id.Number).Offline, r.Broker) {
			continue
		}
		if !copied[t.Name] {
			t.Partitions, copied[t.Name] = slices.Clone(t.Partitions), true
		}
		p := t.Partition(r.id.Number)
		p.Offline = append(slices.Clone(p.Offline), r.Broker)
		slices.Sort(p.Offline)
	}
	return &out
}

func replicaOf(d *snapshot.Document, broker int32, topic string, p *snapshot.Partition) replica {
	r := replica{job.Failure{Broker: broker}, partition.ID{Topic: topic, Number: p.Number}}
	if b := d.Broker(broker); b != nil && slices.Contains(p.FailedDirs, broker) {
		r.Epoch = b.Epoch
	}
	return r
}
