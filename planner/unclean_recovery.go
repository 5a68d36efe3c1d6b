package planner

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"baton/cluster"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/recovery"
)

// uncleanRecovery is the partitions without an online in-sync replica whose logs are measured before a replica is elected.
type uncleanRecovery struct {
	base
	toMeasure    []partition.ID
	nextRecovery Millis // when the next measurement is due
	measuring    int    // measurements in progress
}

func (ur *uncleanRecovery) reset(m *Machine) {
	*ur = uncleanRecovery{base: base{m}, nextRecovery: never}
}

const (
	// maxMeasured limits the partitions of one measurement. One request to a broker covers a few hundred of them.
	maxMeasured = 1_000
	// maxMeasures limits the measurements in progress. A broker that does not answer delays only its own measurement.
	maxMeasures = 3
	// measureWithin is the time limit of one measurement. Some brokers are asked after others.
	measureWithin Millis = 15_000
	// staleMeasure is how long the result of a measurement may be used for an election.
	staleMeasure Millis = 30_000
	// minRemeasure and maxRemeasure limit the pauses between inconclusive measurements.
	minRemeasure Millis = 500
	maxRemeasure Millis = 60_000

	never Millis = math.MaxInt64
)

// partitionRecovery is an offline partition without an online in-sync replica. Its strategy requires measuring the logs of the online replicas.
type partitionRecovery struct {
	strategy recovery.Strategy
	source   string // the setting that the strategy comes from
	until    Millis // TakeLongestLater: the measurement does not start before
	next     Millis // when the next measurement starts, if queued is false
	pause    Millis // before the measurement after that
	queued   bool   // the measurement is queued or in progress
	// measured is the result of the last measurement, nil before the first. Its ID is the replica to elect, isr.NoLeader if the result is
	// inconclusive.
	measured *Candidate
	at       Millis
	live     []recovery.Candidate // results of the last measurement, in preference order
	why      string               // why no replica is elected yet, for operators
	kind     string               // the same without the details that differ between measurements
}

// allowElection allows an election outside the ISR if the strategy does. If the strategy requires a measurement, the election is allowed only after a
// conclusive one. The result is the reason for the decision record.
func (ur *uncleanRecovery) allowElection(in *partition.Input, id partition.ID, p *cluster.Partition, s recovery.Strategy, source string) string {
	if !s.Measures() {
		ur.forgetRecovery(id)
		in.AllowUnclean = in.AllowUnclean || s == recovery.TakeFirst
		return ruleText(s == recovery.TakeFirst, source)
	}
	r := ur.m.work.of(id).recovery
	if c := ur.conclusive(r, p); c != nil {
		in.AllowUnclean, in.Chosen = true, &c.ID
		return fmt.Sprintf("allowed by %s: all live replicas were measured", source)
	}
	return fmt.Sprintf("only after all live replicas are measured (%s)", source)
}

// conclusive returns the result of a measurement if the chosen replica may still be elected, otherwise nil.
func (ur *uncleanRecovery) conclusive(r *partitionRecovery, p *cluster.Partition) *Candidate {
	if r == nil || r.measured == nil || r.measured.ID == isr.NoLeader || ur.m.now-r.at >= staleMeasure || ur.m.changedSince(r.measured, p) != "" || len(ur.unreadReplicas(p)) > 0 {
		return nil
	}
	return r.measured
}

// awaitMeasurement queues a measurement for the earliest time at which it can help. The partition cannot be decided before.
func (ur *uncleanRecovery) awaitMeasurement(id partition.ID, p *cluster.Partition, s recovery.Strategy, source string) {
	r := ur.m.work.of(id).recovery
	if r == nil || r.strategy != s {
		r = &partitionRecovery{strategy: s}
		ur.m.work.add(id).recovery = r
	}
	if until := ur.m.leaderless.waitUntil(id, s); r.source != source || r.until != until {
		r.source, r.until = source, until
		if until > ur.m.now {
			ur.noteRecovery(id, r, fmt.Sprintf("waiting up to %d s for a member of the ISR %v", (until-ur.m.now+999)/1000, p.State.ISR), "wait")
		}
	}
	switch unread := ur.unreadReplicas(p); {
	case len(unread) > 0:
		ur.noteRecovery(id, r, fmt.Sprintf("cannot measure the logs of brokers %v: their registrations cannot be parsed", unread), "unread")
		r.measured, r.next = nil, ur.m.now+maxRemeasure
	case r.queued:
	case r.measured == nil || ur.m.changedSince(r.measured, p) != "":
		r.pause, r.next = 0, r.until
	case r.measured.ID != isr.NoLeader && ur.m.now-r.at >= staleMeasure:
		r.next = ur.m.now
	default: // the measurement is current, but was inconclusive
	}
	ur.schedule(id, r)
}

// unreadReplicas returns the replicas and members of the ISR whose registrations cannot be parsed.
func (ur *uncleanRecovery) unreadReplicas(p *cluster.Partition) (out []int32) {
	for _, b := range slices.Concat(p.VisibleAssignment().Replicas, p.State.ISR) {
		if ur.m.image.Standing(p, b) == partition.Unreadable && !slices.Contains(out, b) {
			out = append(out, b)
		}
	}
	return out
}

// schedule queues the measurement if it is due, and otherwise notes when it will be.
func (ur *uncleanRecovery) schedule(id partition.ID, r *partitionRecovery) {
	switch {
	case r.queued:
	case r.next <= ur.m.now:
		r.queued = true
		ur.toMeasure = append(ur.toMeasure, id)
	default:
		ur.nextRecovery = min(ur.nextRecovery, r.next)
	}
}

func (ur *uncleanRecovery) countRecoveries(st *RecoveryStats) {
	for _, w := range ur.m.work.byID {
		switch r := w.recovery; {
		case r == nil:
		case r.until > ur.m.now:
			st.Waiting++
		case r.queued || r.measured == nil || r.measured.ID != isr.NoLeader:
			st.Measuring++
		default:
			st.Doubtful++
		}
	}
}

func (ur *uncleanRecovery) forgetRecovery(id partition.ID) { ur.m.work.of(id).recovery = nil }

// tick queues the measurements that are due.
func (ur *uncleanRecovery) tick() {
	if ur.m.now < ur.nextRecovery {
		return
	}
	ur.nextRecovery = never
	inconclusive := map[partition.ID]*partitionRecovery{}
	for id, w := range ur.m.work.byID {
		if r := w.recovery; r != nil && (r.measured == nil || r.measured.ID == isr.NoLeader) {
			inconclusive[id] = r
		}
	}
	for _, id := range sorted(inconclusive) {
		ur.schedule(id, inconclusive[id])
	}
}

// measureQueued starts queued measurements, up to the limit.
func (ur *uncleanRecovery) measureQueued() {
	for ur.measuring < maxMeasures && len(ur.toMeasure) > 0 {
		batch := &batch{recoveries: map[partition.ID]*partitionRecovery{}, measured: map[partition.ID]*Candidate{}, brokers: map[int32][]AskedLog{}}
		for len(ur.toMeasure) > 0 && len(batch.recoveries) < maxMeasured {
			id := ur.toMeasure[0]
			ur.toMeasure = ur.toMeasure[1:]
			r, p := ur.m.work.of(id).recovery, ur.m.image.Partition(id)
			if r == nil || !r.queued || batch.recoveries[id] != nil {
				continue
			}
			if p == nil || p.State.Leader != isr.NoLeader {
				ur.forgetRecovery(id)
				continue
			}
			batch.add(ur.m.image, id, p, r)
		}
		if len(batch.recoveries) == 0 {
			return
		}
		ur.measuring++
		ur.m.measurements.measure(ur.m.measurements.asksOf(batch.brokers), measureWithin, func(logs []MeasuredLog) {
			ur.measuring--
			ur.processResults(batch, logs)
		})
	}
}

// batch is the partitions of one measurement.
type batch struct {
	ids        []partition.ID
	recoveries map[partition.ID]*partitionRecovery
	measured   map[partition.ID]*Candidate
	brokers    map[int32][]AskedLog
}

// add adds a partition and its online replicas. It also keeps what this choice was based on.
func (b *batch) add(im *cluster.Image, id partition.ID, p *cluster.Partition, r *partitionRecovery) {
	c := &Candidate{ID: isr.NoLeader, PartitionEpoch: p.State.PartitionEpoch, Live: map[int32]epoch.Broker{}}
	for _, l := range p.VisibleAssignment().Replicas {
		if im.EligibleForISR(p, l) {
			c.Live[l] = im.Broker(l).Epoch
			b.brokers[l] = append(b.brokers[l], AskedLog{ID: id, Epoch: p.State.LeaderEpoch})
		}
	}
	b.ids, b.recoveries[id], b.measured[id] = append(b.ids, id), r, c
}

// processResults processes the result of a measurement. A conclusive result leads to an election, any other to another measurement later.
func (ur *uncleanRecovery) processResults(b *batch, logs []MeasuredLog) {
	measured := logsByPartition(logs)
	for _, id := range b.ids {
		r, p := b.recoveries[id], ur.m.image.Partition(id)
		if ur.m.work.of(id).recovery != r {
			continue // the partition has a leader, or another strategy
		}
		r.queued, r.measured, r.at, r.live = false, b.measured[id], ur.m.now, nil
		for _, l := range p.VisibleAssignment().Replicas {
			i := slices.IndexFunc(measured[id], func(g MeasuredLog) bool { return g.Broker == l })
			if i >= 0 {
				r.live = append(r.live, measured[id][i].candidate(r.measured.Live[l]))
			}
		}
		ur.m.scheduler.recheck(id)
		choice := recovery.Choose(r.live, recovery.Selection{By: recovery.Longest})
		if len(choice.Doubts) == 0 && choice.Leader != isr.NoLeader {
			r.measured.ID, r.pause = choice.Leader, 0
			continue
		}
		if ur.m.changedSince(r.measured, p) != "" {
			continue // the next measurement starts at once
		}
		r.pause = min(max(2*r.pause, minRemeasure), maxRemeasure)
		r.next = ur.m.now + r.pause
		ur.noteRecovery(id, r, strings.Join(choice.Doubts, "; "), inconclusiveKind(r.live))
		ur.schedule(id, r)
	}
}

// inconclusiveKind describes an inconclusive result without the numbers that differ between measurements.
func inconclusiveKind(live []recovery.Candidate) string {
	var b strings.Builder
	for _, c := range live {
		fmt.Fprintf(&b, "%d:%s;", c.ID, strings.Map(func(r rune) rune {
			if r >= '0' && r <= '9' {
				return -1
			}
			return r
		}, c.Silent))
	}
	return b.String()
}

// noteRecovery reports why no replica is elected yet, once for each kind of reason.
func (ur *uncleanRecovery) noteRecovery(id partition.ID, r *partitionRecovery, why, kind string) {
	r.why = why
	if r.kind == kind {
		return
	}
	r.kind = kind
	ur.m.note(Note{Kind: NoteRescue, Partition: id, Broker: -1, Text: fmt.Sprintf("%v: no leader yet (%s): %s", id, r.source, why)})
}

// recordMeasurement adds the logs by which a leader was chosen to a change.
func (ur *uncleanRecovery) recordMeasurement(c *change) {
	if r := ur.m.work.of(c.ID).recovery; r != nil {
		c.Measured, c.strategySource = r.live, r.source
	}
}

// memory returns why a partition has no leader yet, if its strategy handles it.
func (ur *uncleanRecovery) memory(id partition.ID) (RescueMemory, bool) {
	r := ur.m.work.of(id).recovery
	if r == nil {
		return RescueMemory{}, false
	}
	return RescueMemory{Number: id.Number, Until: r.until, Live: slices.Clone(r.live), At: r.at, Why: r.why}, true
}
