// Package autorepair decides when lost replicas are replaced without a command. The proposal is that of `baton repair`.
//
// The package does no I/O and reads no clock: the time is that of the snapshot. Package node/internal/repair acts on its decisions.
package autorepair

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"baton/internal/model/brokerstate"
	"baton/internal/model/job"
	"baton/isr"
	"baton/partition"
	"baton/snapshot"
)

// Pause returns the time between two attempts. After `job cancel`, it also lets the operator start the next job first.
func Pause(delay time.Duration) time.Duration { return min(delay, time.Minute) }

// Outlook says what automatic repair does about a failure.
type Outlook struct {
	job.Failure
	Since   time.Time // its first replica has been offline at least since then
	Begins  time.Time
	Running bool
	WhyNot  string // the rest of a sentence after "because"; empty if it begins or runs
}

func (o Outlook) String() string {
	switch {
	case o.WhyNot != "":
		return fmt.Sprintf("Automatic repair will not begin for %v, because %s.", o.Failure, o.WhyNot)
	case o.Running:
		return fmt.Sprintf("Automatic repair has begun for %v.", o.Failure)
	}
	return fmt.Sprintf("Automatic repair will begin for %v at %s.", o.Failure, moment(o.Begins))
}

// moment has the date, because the delay may be days.
func moment(t time.Time) string { return t.UTC().Format("15:04:05 UTC on 2006-01-02") }

type replica struct {
	job.Failure
	id partition.ID
}

// Watch follows the lost replicas during one claim.
type Watch struct {
	// Connected is when the ZooKeeper session began. Before that, a broker may have returned unnoticed.
	Connected time.Time
	since     map[replica]time.Time
}

// Decision is what follows from one snapshot.
type Decision struct {
	Outlooks []Outlook     // by broker
	Due      []job.Failure // a job for these should start now
	Over     []job.Failure // the declined failures that have ended
	Withdraw string        // why the running automatic repair has to make way for another one; empty: it does not

	doc   *snapshot.Document
	delay time.Duration
	since map[replica]time.Time
}

// Decide needs at least the unhealthy partitions of a snapshot.
func (w *Watch) Decide(d *snapshot.Document, delay time.Duration) *Decision {
	first := w.findLost(d)
	out := &Decision{Over: endedFailures(d), doc: d, delay: delay, since: w.since}
	earliest, obstacle := earliestStart(d, delay)
	for _, f := range slices.SortedFunc(maps.Keys(first), func(a, b job.Failure) int { return cmp.Compare(a.Broker, b.Broker) }) {
		o := Outlook{Failure: f, Since: first[f], Begins: later(first[f].Add(delay), earliest), WhyNot: cmp.Or(whyLeftOut(d, f), obstacle)}
		due := !o.Begins.After(d.Taken)
		switch j := d.OpenJob(); {
		case j != nil && j.State != job.Cancelling && f.In(j.Failures):
			o.Running, o.WhyNot = true, ""
		case o.WhyNot != "":
		case j != nil && j.Automatic() && j.State == job.Running && jobNeeds(d, f):
			if due {
				out.Withdraw = fmt.Sprintf("it needs %v, whose replicas have to be replaced, too", f)
			}
		case j != nil:
			o.WhyNot = j.Name() + " has not ended"
		case due:
			out.Due = append(out.Due, f)
		}
		out.Outlooks = append(out.Outlooks, o)
	}
	if j := d.OpenJob(); j != nil && j.Automatic() && j.State == job.Running && obstacle == "" && !earliest.After(d.Taken) {
		out.Withdraw = cmp.Or(out.Withdraw, w.whyStuck(d, delay))
	}
	return out
}

// whyStuck names a running step that has had no leader for the whole delay. It would keep all later repairs from starting. Its cause need
// not be a new failure that is due: it can be a further disk of the same broker, or a drained broker.
func (w *Watch) whyStuck(d *snapshot.Document, delay time.Duration) string {
	for t, p := range d.AllPartitions() {
		isRecent := func(id int32) bool {
			return cmp.Or(w.since[replicaOf(d, id, t.Name, p.Number)], d.Taken).Add(delay).After(d.Taken)
		}
		if p.Step.Runs() && !d.LeaderOnline(p) && isr.Set(p.ISR).SubsetOf(p.Offline) && !slices.ContainsFunc(p.Offline, isRecent) {
			return fmt.Sprintf("%s-%d has no leader to copy from", t.Name, p.Number)
		}
	}
	return ""
}

// findLost notes since when each lost replica is offline, and returns the earliest of these times for each failure. Brokers do not say when
// a log directory has failed, so its replicas count from the first snapshot that shows them.
func (w *Watch) findLost(d *snapshot.Document) map[job.Failure]time.Time {
	offline := map[int32]time.Time{}
	for _, a := range d.Away {
		offline[a.ID] = later(cmp.Or(a.Since, d.Controller.Since), w.Connected)
	}
	since, first := map[replica]time.Time{}, map[job.Failure]time.Time{}
	for t, p := range d.AllPartitions() {
		for _, id := range p.Offline {
			at, isOffline := offline[id]
			if t.Marked || t.Deleting || !isOffline && !slices.Contains(p.FailedDirs, id) {
				continue
			}
			r := replicaOf(d, id, t.Name, p.Number)
			if !isOffline {
				at = cmp.Or(w.since[r], d.Taken)
			}
			if since[r] = at; first[r.Failure].IsZero() || at.Before(first[r.Failure]) {
				first[r.Failure] = at
			}
		}
	}
	w.since = since
	return first
}

func replicaOf(d *snapshot.Document, broker int32, topic string, number int32) replica {
	r := replica{job.Failure{Broker: broker}, partition.ID{Topic: topic, Number: number}}
	if b := d.Broker(broker); b != nil {
		r.Epoch = b.Epoch
	}
	return r
}

// earliestStart returns when the cluster as a whole allows a repair, or why it does not. Two thirds of the brokers have to be online for
// the whole delay. Otherwise the last brokers to start after a long outage would be replaced.
func earliestStart(d *snapshot.Document, delay time.Duration) (at time.Time, obstacle string) {
	var registered []time.Time
	for i := range d.Brokers {
		if b := &d.Brokers[i]; b.State().May(brokerstate.Work) {
			registered = append(registered, cmp.Or(b.Since, d.Taken))
		}
	}
	all := len(d.Brokers) + len(d.OfflineBrokers())
	needed := max(all-all/3, 1)
	switch {
	case d.Doubt != "" || d.Unread != "" || d.Torn:
		return at, "Baton's view of the cluster may be outdated"
	case len(registered) < needed:
		return at, "more than a third of the brokers are offline"
	case anyPartition(d, func(p *snapshot.Partition) bool { return p.Rescue != nil && p.Rescue.Comparing }):
		return at, "partitions wait for a comparison of logs"
	}
	slices.SortFunc(registered, time.Time.Compare)
	at = registered[needed-1].Add(delay)
	if j := d.Job; j != nil && j.Result != nil && !j.Complete() {
		at = later(at, time.UnixMilli(j.Result.Ended).Add(Pause(delay)))
	}
	return at, ""
}

// whyLeftOut returns what an operator has done to keep a failure from being repaired.
func whyLeftOut(d *snapshot.Document, f job.Failure) string {
	switch s := d.BrokerState(f.Broker); {
	case d.Job != nil && f.In(d.Job.Declined):
		return "an operator has cancelled it"
	case !f.OfDisk() && s.Is(brokerstate.Drained) && !s.Is(brokerstate.Forgotten):
		return "the broker is drained"
	}
	return ""
}

// jobNeeds reports whether a failure holds up a running step: it has hit the step's copy, or has left the partition without a leader.
func jobNeeds(d *snapshot.Document, f job.Failure) bool {
	return anyPartition(d, func(p *snapshot.Partition) bool {
		return p.Step.Runs() && slices.Contains(p.Offline, f.Broker) && (p.Step.Adds(f.Broker) || !d.LeaderOnline(p))
	})
}

// endedFailures returns the declined failures that are over. A new controller does not know at once which directories have failed, so only
// the ISRs prove that one works again.
func endedFailures(d *snapshot.Document) []job.Failure {
	if d.Job == nil || d.Torn {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(d.Job.Declined), func(f job.Failure) bool {
		return (f.OfDisk() || d.Broker(f.Broker) == nil) && anyPartition(d, func(p *snapshot.Partition) bool {
			return slices.Contains(p.Replicas, f.Broker) && (!slices.Contains(p.ISR, f.Broker) || slices.Contains(p.Offline, f.Broker))
		})
	})
}

func anyPartition(d *snapshot.Document, is func(*snapshot.Partition) bool) bool {
	for _, p := range d.AllPartitions() {
		if is(p) {
			return true
		}
	}
	return false
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
