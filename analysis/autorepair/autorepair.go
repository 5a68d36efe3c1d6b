// Package autorepair decides when `baton repair --yes` runs without a command. There is one rule: when a lost replica or a full disk is
// due, and no advancing step covers it, the proposal of `repair` replaces the job, unless it would only repeat what that job is trying.
//
// lost.go and hung.go say which replicas are lost, and this file what is due. covered.go says what the open job covers, proposal.go what
// replaces it, rate.go how fast that copies, and memory.go what it avoids.
//
// The package does no I/O and reads no clock: the time is that of the snapshot. Package node/internal/repair acts on its decisions.
package autorepair

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/partition"
)

// Pause returns the time between two attempts. After `job cancel`, it also lets the operator start the next job first.
func Pause(delay time.Duration) time.Duration { return min(delay, time.Minute) }

// Settings are those of the configuration.
type Settings struct {
	Delay        time.Duration
	FullDisks    bool
	MaxRate      int64 // bytes a second for each receiver; 0: the default rate of a job
	LoadInterval time.Duration
}

// secondMeasurement is the longest time between the two measurements that have to find a disk nearly full.
const secondMeasurement = 30 * time.Second

// Outlook says what automatic repair does about a failure.
type Outlook struct {
	job.Failure
	Since    time.Time // its first replica has been lost at least since then, or its disk full
	Begins   time.Time
	Replaces string // the name of the open job
	Running  bool
	WhyNot   string // the rest of a sentence after "because"; empty if it begins or runs
	TooBusy  string // a sentence about the partitions that are left out for their traffic
}

func (o Outlook) String() string { return o.about(o.Failure.String()) }

func (o Outlook) about(failures string) string {
	return strings.TrimSpace(o.whenItBegins(failures) + " " + o.TooBusy)
}

func (o Outlook) whenItBegins(failures string) string {
	switch {
	case o.WhyNot != "":
		return fmt.Sprintf("Automatic repair will not begin for %s, because %s.", failures, o.WhyNot)
	case o.Running:
		return fmt.Sprintf("Automatic repair has begun for %s.", failures)
	case o.Replaces != "":
		return fmt.Sprintf("Automatic repair will begin for %s at %s, and replace %s.", failures, moment(o.Begins), o.Replaces)
	}
	return fmt.Sprintf("Automatic repair will begin for %s at %s.", failures, moment(o.Begins))
}

const coveredByJob = " replaces its replicas"

// NeedsJob reports whether the outlook speaks of the open job.
func (o Outlook) NeedsJob() bool {
	return o.Running || o.Replaces != "" || strings.HasSuffix(o.WhyNot, coveredByJob)
}

// Describe returns the sentences for some outlooks. Those that differ only in their failure share one.
func Describe(outlooks []Outlook) (sentences []string) {
	const named = 3
	for len(outlooks) > 0 {
		first, failures, rest := outlooks[0], []string{}, []Outlook{}
		for _, o := range outlooks {
			if o.about("") == first.about("") {
				failures = append(failures, o.Failure.String())
			} else {
				rest = append(rest, o)
			}
		}
		sentences, outlooks = append(sentences, first.about(phrase.Some(failures, named, len(failures)))), rest
	}
	return sentences
}

// moment has the date, because the delay may be days.
func moment(t time.Time) string { return t.UTC().Format("15:04:05 UTC on 2006-01-02") }

type replica struct {
	job.Failure
	id partition.ID
}

// Watch follows the lost replicas and the full disks during one claim.
type Watch struct {
	// Connected is when the ZooKeeper session began. Before that, a broker may have returned unnoticed.
	Connected time.Time
	absences  map[location]*absence
	since     map[replica]time.Time        // when the delay began, for the replicas that are lost now
	fullSince map[balance.DiskID]time.Time // the first of the measurements that have all found a disk nearly full
	memory
}

// Decision is what follows from one snapshot. It is valid until the next one.
type Decision struct {
	Outlooks []Outlook     // by broker
	Due      []job.Failure // the open job may not be enough for these, so they need a proposal now
	Over     []job.Failure // the declined failures that have ended

	Settings
	*Watch
	doc     *snapshot.Document
	failing []int32        // the registered brokers that keep crashing or hang
	stuck   map[int32]bool // the receivers that have held up a step for too long
}

// Decide needs at least the unhealthy partitions of a snapshot.
func (w *Watch) Decide(d *snapshot.Document, s Settings) *Decision {
	first := w.findLost(d, s.Delay)
	c := &Decision{Over: w.endedFailures(d), Settings: s, Watch: w, doc: w.withLostOffline(d)}
	for _, b := range d.Brokers {
		if _, fails := first[job.Failure{Broker: b.ID}]; fails {
			c.failing = append(c.failing, b.ID)
		}
	}
	maps.Copy(first, w.findFull(d, s))
	w.noteReceivers(d, s.Delay)
	c.findStuck()
	open, tooBusy := c.uncovered(), c.describeTooBusy()
	for _, f := range slices.SortedFunc(maps.Keys(first), compareFailures) {
		wait, calm := s.Delay, s.Delay
		if f.Full {
			wait, calm = min(s.LoadInterval, secondMeasurement), 0
		}
		earliest, obstacle := c.earliestStart(calm)
		o := Outlook{Failure: f, Since: first[f], Begins: later(first[f].Add(wait), earliest), WhyNot: cmp.Or(whyLeftOut(d, f), obstacle)}
		o.TooBusy = tooBusy[f]
		isDue, isOpen := open[f]
		if f.Full { // only a proposal has all steps that may cover it
			isDue, isOpen = !o.Begins.After(d.Taken), true
		}
		if o.WhyNot == "" && isDue && !earliest.After(d.Taken) {
			c.Due = append(c.Due, f)
		}
		switch j := d.OpenJob(); {
		case j == nil:
		case j.State == job.Running && f.In(j.Failures) && !f.In(j.Declined):
			o.Running, o.WhyNot = true, ""
		case !isOpen:
			o.WhyNot = j.Name() + coveredByJob
		default:
			o.Replaces = j.Name()
		}
		c.Outlooks = append(c.Outlooks, o)
	}
	return c
}

func compareFailures(a, b job.Failure) int {
	return cmp.Or(cmp.Compare(a.Broker, b.Broker), cmp.Compare(a.String(), b.String()))
}

// hasWaited reports whether the delay of a lost replica is over. A failover begins it again, but not for a step of an automatic repair.
func (c *Decision) hasWaited(r replica, p *snapshot.Partition) bool {
	since, lost := c.since[r]
	j := c.doc.OpenJob()
	return lost && (c.doc.Taken.Sub(since) >= c.Delay || j != nil && r.In(j.Failures) && p.Step.Removes(r.Broker))
}

// findFull notes since when each disk is nearly full, and returns the earliest of these times for each broker.
func (w *Watch) findFull(d *snapshot.Document, s Settings) map[job.Failure]time.Time {
	since, first := map[balance.DiskID]time.Time{}, map[job.Failure]time.Time{}
	for i := 0; s.FullDisks && d.Load != nil && i < len(d.Brokers); i++ {
		b := &d.Brokers[i]
		for _, id := range balance.NearlyFullDisks(b) {
			since[id] = cmp.Or(w.fullSince[id], d.Load.Taken)
			if f := fullDiskOf(b); first[f].IsZero() || since[id].Before(first[f]) {
				first[f] = since[id]
			}
		}
	}
	w.fullSince = since
	return first
}

func fullDiskOf(b *snapshot.Broker) job.Failure {
	return job.Failure{Broker: b.ID, Epoch: b.Epoch, Full: true}
}

// earliestStart returns when the cluster as a whole allows a repair, or why it does not. Two thirds of the brokers have to be online for
// the time calm. Otherwise the last brokers to start after a long outage would be replaced.
func (c *Decision) earliestStart(calm time.Duration) (at time.Time, obstacle string) {
	d, pause := c.doc, Pause(c.Delay)
	var registered []time.Time
	for i := range d.Brokers {
		if b := &d.Brokers[i]; b.State().May(brokerstate.Work) && !slices.Contains(c.failing, b.ID) {
			registered = append(registered, cmp.Or(b.Since, d.Taken))
		}
	}
	all := len(d.Brokers) + len(d.OfflineBrokers())
	needed := max(all-all/3, 1)
	switch {
	case d.Doubt != "" || d.Unread != "" || d.Torn:
		return at, "Baton's view of the cluster may be outdated"
	case len(registered) < needed && len(c.failing) > 0:
		return at, "more than a third of the brokers are offline, keep crashing or hang"
	case len(registered) < needed:
		return at, "more than a third of the brokers are offline"
	}
	slices.SortFunc(registered, time.Time.Compare)
	at = registered[needed-1].Add(calm)
	switch j := d.Job; {
	case j == nil:
	case j.Result != nil && !j.Complete():
		at = later(at, time.UnixMilli(j.Result.Ended).Add(pause))
	case j.State == job.Cancelling && j.Changed != nil:
		at = later(at, time.UnixMilli(j.Changed.Since).Add(pause))
	}
	return at, ""
}

// whyLeftOut returns what an operator has done to keep a failure from being repaired.
func whyLeftOut(d *snapshot.Document, f job.Failure) string {
	switch s, j := d.BrokerState(f.Broker), d.Job; {
	case j != nil && j.State == job.Paused && j.IsFor(f):
		return "an operator has paused " + j.Name()
	case j != nil && f.In(j.Declined) && j.Automatic() && j.Replaces != "":
		return "an operator has cancelled it, or had paused it"
	case j != nil && f.In(j.Declined):
		return "an operator has cancelled it"
	case !f.OfDisk() && s.Is(brokerstate.Drained) && !s.Is(brokerstate.Forgotten):
		return "the broker is drained"
	}
	return ""
}

// endedFailures returns the declined failures that are over. A new controller does not know at once which replicas are lost, so only
// those that are in sync or catch up prove that.
func (w *Watch) endedFailures(d *snapshot.Document) []job.Failure {
	if d.Job == nil || d.Torn {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(d.Job.Declined), func(f job.Failure) bool {
		b := d.Broker(f.Broker)
		if f.Full {
			return b == nil || len(b.LogDirs) == 0 || len(balance.NearlyFullDisks(b)) > 0
		}
		return hasJustStarted(d, b) || w.mayBeLost(f.Broker)
	})
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
