package compare

import (
	"cmp"
	"slices"
	"time"

	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
)

// Causes of decisions, in the order of a report.
const (
	BrokerLost        = "broker lost"
	ControllerLost    = "broker lost that was the controller"
	ShutDown          = "broker shut down"
	DirFailed         = "log directory failed"
	BrokerReturned    = "broker returned, partitions are led again"
	UncleanElection   = "unclean election"
	PreferredElection = "preferred election"
	Reassignment      = "reassignment"
	NewPartitions     = "new partitions"
	MissedRestart     = "restart that Kafka's controller missed"
	NoDecision        = "Kafka's controller did not react"
	Other             = "other"
)

var causes = []string{BrokerLost, ControllerLost, ShutDown, DirFailed, BrokerReturned, UncleanElection, PreferredElection, Reassignment,
	NewPartitions, MissedRestart, NoDecision, Other}

// Tally counts decisions.
type Tally struct {
	Decisions int `json:"decisions"` // the sum of same, dependOnLogs, different and notJudged
	Same      int `json:"same"`
	// Kafka's controller has elected a replica that had restarted. Baton compares the logs first, and may elect another one.
	ByLogs    int `json:"dependOnLogs"`
	Different int `json:"different"`
	// Several writes were seen as one, or the watch had just begun or ended.
	NotJudged int `json:"notJudged"`
	// Those of different for which Baton has no explanation.
	Unexplained int `json:"unexplained"`
	// Those of same and dependOnLogs that need the registrations of up to 30 s before.
	OlderBrokers int `json:"withOlderBrokers"`
	NewLeaders   int `json:"newLeaders"` // partitions that got another leader
	// Those of different that only Baton would have made, because Kafka's controller has not reacted to a broker within 30 s.
	Missing int `json:"missing"`
	// Elections of a replica that may have lacked acknowledged records, which Baton would not have elected without comparing the logs.
	Risky int `json:"mayHaveLostRecords"`
}

func (t *Tally) add(o Tally) {
	*t = Tally{t.Decisions + o.Decisions, t.Same + o.Same, t.ByLogs + o.ByLogs, t.Different + o.Different, t.NotJudged + o.NotJudged,
		t.Unexplained + o.Unexplained, t.OlderBrokers + o.OlderBrokers, t.NewLeaders + o.NewLeaders, t.Missing + o.Missing, t.Risky + o.Risky}
}

// Incident has the decisions with one cause.
type Incident struct {
	Cause       string    `json:"cause"`
	Broker      *int32    `json:"broker,omitempty"` // that the cause is about
	BrokerEpoch int64     `json:"brokerEpoch,omitempty"`
	First       time.Time `json:"first"` // decision, by ZooKeeper's clock
	Last        time.Time `json:"last"`
	Tally
	// How long partitions had no leader, the longest first.
	Outages []Outage `json:"outages,omitempty"`
	// At most 100.
	Differences []Difference `json:"differences,omitempty"`
	// The first ten of the elections that may have lost records.
	RiskyElections []Election `json:"riskyElections,omitempty"`
}

// Election is an election of Kafka's controller.
type Election struct {
	At        time.Time `json:"at"`
	Partition string    `json:"partition"`
	Leader    int32     `json:"leader"`
}

// Outage is how long some partitions had no leader.
type Outage struct {
	MS    int64 `json:"ms"` // rounded to 10 ms, above one second to 100 ms
	Count int   `json:"count"`
	// The first ten.
	Partitions []string `json:"partitions"`
	// Clients have waited longer: it counts from the end of the leader's ZooKeeper session, or the partitions still had no leader at the end.
	AtLeast bool `json:"atLeast,omitempty"`
}

const (
	maxDifferences = 100
	maxOutages     = 100
	maxNamed       = 10
	// maxOffline limits the offline partitions whose time is kept. For others it counts from their last write.
	maxOffline = 200_000
)

// merge adds the decisions of another incident.
func (in *Incident) merge(o *Incident) {
	if in.Decisions == 0 || o.First.Before(in.First) {
		in.First = o.First
	}
	if o.Last.After(in.Last) {
		in.Last = o.Last
	}
	in.add(o.Tally)
	in.Differences = append(in.Differences, o.Differences[:min(len(o.Differences), maxDifferences-len(in.Differences))]...)
	in.RiskyElections = append(in.RiskyElections, o.RiskyElections[:min(len(o.RiskyElections), maxNamed-len(in.RiskyElections))]...)
	for _, x := range o.Outages {
		in.addOutage(x)
	}
}

func (in *Incident) addOutage(x Outage) {
	i, found := slices.BinarySearchFunc(in.Outages, x.MS, func(o Outage, ms int64) int { return cmp.Compare(ms, o.MS) })
	if !found && len(in.Outages) == maxOutages { // it counts as the next longer one
		if i, found = max(i-1, 0), true; x.MS > in.Outages[i].MS {
			in.Outages[i].MS = x.MS
		}
	}
	if !found {
		in.Outages = slices.Insert(in.Outages, i, Outage{MS: x.MS})
	}
	o := &in.Outages[i]
	o.Count, o.AtLeast = o.Count+x.Count, o.AtLeast || x.AtLeast
	for _, name := range x.Partitions {
		if !slices.Contains(o.Partitions, name) {
			o.Partitions = append(o.Partitions, name)
		}
	}
	o.Partitions = phrase.Few(o.Partitions, maxNamed)
}

// incidents collects verdicts until they are taken.
type incidents struct {
	open       map[cause]*Incident
	offline    map[partition.ID]outage
	isrChanges int
}

// cause is why a decision was made.
type cause struct {
	text string
	of   *registration // nil if it is about no broker
}

// outage is since when a partition has no leader.
type outage struct {
	since   time.Time
	atLeast bool
}

func newIncidents() incidents {
	return incidents{open: map[cause]*Incident{}, offline: map[partition.ID]outage{}}
}

func (is *incidents) add(v *verdict) {
	one := v.incident(time.UnixMilli(v.first.Time), time.UnixMilli(v.after.Time))
	if v.after.Leader != isr.NoLeader && (v.isNew || v.after.Leader != v.before.Leader) {
		one.NewLeaders = 1
	}
	o, offline := is.outageOf(v)
	delete(is.offline, v.id)
	switch {
	case !offline:
	case v.after.Leader != isr.NoLeader:
		took, unit := max(0, v.local(v.after).Sub(o.since)), 10*time.Millisecond
		if took > time.Second {
			unit *= 10
		}
		one.Outages = []Outage{{MS: took.Round(unit).Milliseconds(), Count: 1, Partitions: []string{v.id.String()}, AtLeast: o.atLeast}}
	case len(is.offline) < maxOffline:
		is.offline[v.id] = o
	}
	is.put(v.cause(), &one)
}

// addMissed adds a decision that only Baton would have made, after a registration.
func (is *incidents) addMissed(v *verdict, r *registration) {
	at := r.from.Add(-v.offset)
	is.put(cause{MissedRestart, r}, new(v.incident(at, at)))
}

// addMissing adds a decision that Kafka's controller has not made, although a registration has begun or ended. r is nil if that was before
// the watch.
func (is *incidents) addMissing(v *verdict, r *registration, now time.Time) {
	at := now.Add(-v.offset)
	one := v.incident(at, at)
	if lost := v.brokers.ended(v.before.Leader, v.before.Zxid, open-1); lost != nil && v.baton.leader != isr.NoLeader {
		ms := now.Sub(lost.failedAt()).Round(time.Second).Milliseconds()
		one.Outages = []Outage{{MS: ms, Count: 1, Partitions: []string{v.id.String()}, AtLeast: true}}
	}
	is.put(cause{NoDecision, r}, &one)
}

func (is *incidents) put(c cause, one *Incident) {
	in := is.open[c]
	if in == nil {
		in = &Incident{Cause: c.text}
		if c.of != nil {
			in.Broker, in.BrokerEpoch = new(c.of.broker), c.of.epoch
		}
		is.open[c] = in
	}
	in.merge(one)
}

// take returns the incidents so far, oldest first.
func (is *incidents) take() (out []Incident, isrChanges int) {
	for _, in := range is.open {
		out = append(out, *in)
	}
	slices.SortFunc(out, func(a, b Incident) int {
		return cmp.Or(a.First.Compare(b.First), cmp.Compare(a.Cause, b.Cause), cmp.Compare(a.BrokerEpoch, b.BrokerEpoch))
	})
	clear(is.open)
	isrChanges, is.isrChanges = is.isrChanges, 0
	return out, isrChanges
}

// outageOf returns since when a partition had no leader, before a decision or through it.
func (is *incidents) outageOf(v *verdict) (_ outage, offline bool) {
	switch {
	case v.isNew:
		return outage{}, false
	case v.before.Leader == isr.NoLeader:
		if o, known := is.offline[v.id]; known {
			return o, true
		}
		return outage{v.local(v.before), true}, true
	}
	if r := v.brokers.ended(v.before.Leader, v.before.Zxid, v.after.Zxid); r != nil && (v.after.Leader != v.before.Leader || v.first.Leader == isr.NoLeader) {
		return outage{r.failedAt(), r.refused.IsZero()}, true
	}
	return outage{v.local(v.first), true}, v.first.Leader == isr.NoLeader
}

// incident returns a verdict as an incident of its own.
func (v *verdict) incident(first, last time.Time) Incident {
	in := Incident{First: first.UTC(), Last: last.UTC(), Tally: Tally{Decisions: 1}}
	switch v.outcome {
	case same:
		in.Same = 1
	case byLogs:
		in.ByLogs = 1
	case notJudged, mayStop:
		in.NotJudged = 1
	case unexplained:
		in.Unexplained = 1
		fallthrough
	case missedRestart, smallerISR, abortedStop, missing:
		in.Different, in.Differences = 1, []Difference{v.describe(in.First)}
	}
	if v.outcome == missing {
		in.Missing = 1
	}
	if v.mayLoseRecords() {
		in.Risky, in.RiskyElections = 1, []Election{{in.First, v.id.String(), v.after.Leader}}
	}
	if v.older {
		in.OlderBrokers = 1
	}
	return in
}

// mayLoseRecords reports whether Kafka's controller has elected a replica that may lack records which Baton would have kept.
func (v *verdict) mayLoseRecords() bool {
	leader := v.after.Leader
	switch {
	case v.outcome == byLogs:
		return leader != isr.NoLeader
	case v.outcome == same || v.outcome == notJudged || v.isNew,
		leader == isr.NoLeader || leader == v.before.Leader || leader == v.baton.leader:
		return false
	}
	return !v.situation.isr.Has(leader) || v.situation.standingOf(leader)&restarted != 0
}

func (v *verdict) cause() cause {
	s := &v.situation
	members := union([]int32{v.before.Leader}, v.before.ISR) // the leader first
	with := func(st standing) *registration {
		for _, b := range members {
			if s.standingOf(b)&st != 0 {
				return v.brokers.at(b, v.first.Zxid)
			}
		}
		return nil
	}
	switch {
	case v.isNew:
		return cause{text: NewPartitions}
	case v.after.Leader != isr.NoLeader && !s.isr.Has(v.after.Leader):
		return cause{text: UncleanElection}
	case with(dirFailed) != nil:
		with(dirFailed).failedDir = true
		return cause{DirFailed, with(dirFailed)}
	case with(stopping) != nil && !v.reassigned:
		return cause{ShutDown, with(stopping)}
	case v.before.Leader == isr.NoLeader && v.after.Leader != isr.NoLeader:
		return cause{BrokerReturned, v.brokers.at(v.after.Leader, v.after.Zxid)}
	}
	for _, b := range members {
		// A broker may have been offline before the last write, too: after a failover, they are removed one by one.
		r := v.brokers.ended(b, 0, v.after.Zxid)
		switch {
		case r == nil || s.standingOf(b) == online:
		case r.controller:
			return cause{ControllerLost, r}
		default:
			return cause{BrokerLost, r}
		}
	}
	switch {
	case v.reassigned:
		return cause{text: Reassignment}
	case v.after.Leader != v.before.Leader && v.after.Leader == s.assignment.Replicas[0]:
		return cause{text: PreferredElection}
	case v.before.ISR.Any(func(b int32) bool { return s.standingOf(b) != online }): // its registration has ended before the watch began
		return cause{text: BrokerLost}
	}
	return cause{text: Other}
}
