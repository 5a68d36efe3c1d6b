package logs

import (
	"fmt"
	"slices"
	"strings"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/epoch"
	"baton/internal/backoff"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
	"baton/partition/unclean"
)

// UncleanRecovery is the partitions without an online in-sync replica whose logs are compared before a replica is elected.
type UncleanRecovery struct {
	base
	work         *kernel.WorkTable[recoveryWork]
	nextRecovery api.Millis // no recovery is due before this time
}

type recoveryWork struct{ recovery *partitionRecovery }

func (w recoveryWork) Empty() bool { return w.recovery == nil }

func (ur *UncleanRecovery) Reset(env *Env) {
	*ur = UncleanRecovery{base: base{env: env}, work: kernel.NewWorkTable[recoveryWork](&env.Work), nextRecovery: kernel.Never}
}

// staleMeasure is how long after the start of a measurement its result may be used for an election. The logs may still grow, because an
// in-sync replica that has only lost its ZooKeeper session goes on to lead.
const staleMeasure api.Millis = 30_000

// remeasurePauses are the pauses between inconclusive measurements.
var remeasurePauses = backoff.Doubling[api.Millis]{First: 500, Max: 60_000}

// partitionRecovery is an offline partition without an online in-sync replica. Its strategy requires measuring the logs of the online
// replicas.
type partitionRecovery struct {
	strategy unclean.Strategy
	source   string     // the setting that the strategy comes from
	until    api.Millis // WaitThenTakeLongest: the earliest time at which the measurement starts
	// measured is the state and the registrations for which the last measurement holds, nil before the first. Its ID is the replica to elect,
	// or isr.NoLeader while the measurement is pending and if it was inconclusive.
	measured *api.Candidate
	pending  bool                // the measurement has no result yet
	next     api.Millis          // when the measurement is outdated, or the first one starts
	pause    api.Millis          // the pause that followed the last inconclusive measurement
	live     []unclean.Candidate // the last result, in preference order
	at       api.Millis          // when the last result arrived
	why      string              // why no replica is elected yet, for operators
	kind     string              // the reason in why, without the details that differ between measurements
}

// AllowElection allows an election outside the ISR if the strategy does. If the strategy requires a measurement, the election is allowed
// only after a conclusive one. The result is the reason for the decision record.
func (ur *UncleanRecovery) AllowElection(in *partition.Input, id partition.ID, p *cluster.Partition, copies isr.Set,
	s unclean.Strategy, source string) string {
	if !s.Measures() {
		ur.ForgetRecovery(id)
		in.AllowUnclean = in.AllowUnclean || s == unclean.TakeFirst
		return kernel.RuleText(s == unclean.TakeFirst, source)
	}
	if r := ur.work.Of(id).recovery; r != nil && ur.conclusive(id, p, copies, r) {
		in.AllowUnclean, in.Chosen = true, &r.measured.ID
		return fmt.Sprintf("allowed by %s: all live replicas were measured", source)
	}
	return fmt.Sprintf("only after all live replicas are measured (%s)", source)
}

// conclusive takes the result of the measurement as soon as there is one, and reports whether it names a replica that may still be elected.
// An unclean election cannot be undone, so a result counts only while it is fresh, and the state and the live replicas are those that were
// measured. A result with a doubt elects no replica, and is measured again after a growing pause.
func (ur *UncleanRecovery) conclusive(id partition.ID, p *cluster.Partition, copies isr.Set, r *partitionRecovery) bool {
	if r.measured == nil || ur.env.ChangedSince(r.measured, p) != "" || len(ur.unreadReplicas(p)) > 0 {
		return false
	}
	copyOf := func(b int32) election.Copy { return copyOf(p, copies, b) }
	// A copy that was never in sync gets one measurement, and then does not keep the partition offline any longer.
	optional := func(b int32) bool { return r.pause > 0 && copyOf(b) == election.NeverInSync }
	if live, complete := ur.env.LogComparisons.liveLogs(id, p, optional); r.pending && (complete || ur.env.Now >= r.next) {
		r.pending, r.live, r.at = false, live, ur.env.Now
		if choice := unclean.ChooseAutomatically(live, copyOf); len(choice.Doubts) == 0 {
			r.measured.ID, r.pause = choice.Leader, 0
		} else {
			r.pause = remeasurePauses.Next(r.pause)
			r.next = ur.env.Now + r.pause
			ur.nextRecovery = min(ur.nextRecovery, r.next)
			ur.noteRecovery(id, r, strings.Join(choice.Doubts, "; "), inconclusiveKind(live))
		}
	}
	return r.measured.ID != isr.NoLeader && ur.env.Now < r.next
}

// AwaitMeasurement starts a measurement at the earliest time at which it can help. The partition cannot be decided before.
func (ur *UncleanRecovery) AwaitMeasurement(id partition.ID, p *cluster.Partition, s unclean.Strategy, source string) {
	r := ur.work.Of(id).recovery
	if r == nil || r.strategy != s {
		r = &partitionRecovery{strategy: s}
		ur.work.Add(id).recovery = r
	}
	if until := ur.env.Leaderless.waitUntil(id, s); r.source != source || r.until != until {
		r.source, r.until = source, until
		if until > ur.env.Now {
			ur.noteRecovery(id, r, fmt.Sprintf("waiting up to %d s for a member of the ISR %v", (until-ur.env.Now+999)/1000, p.State.ISR), "wait")
		}
	}
	switch unread := ur.unreadReplicas(p); {
	case len(unread) > 0:
		ur.noteRecovery(id, r, fmt.Sprintf("cannot measure the logs of brokers %v: their registrations cannot be parsed", unread), "unread")
		r.measured, r.next = nil, ur.env.Now+remeasurePauses.Max
	case ur.env.Now < r.until:
		r.measured, r.next = nil, r.until
	case r.measured == nil || ur.env.ChangedSince(r.measured, p) != "":
		r.pause = 0
		ur.measure(id, p, r)
	case ur.env.Now >= r.next:
		ur.measure(id, p, r)
	}
	ur.nextRecovery = min(ur.nextRecovery, r.next)
}

// measure starts a measurement of the online replicas, and keeps what it holds for.
func (ur *UncleanRecovery) measure(id partition.ID, p *cluster.Partition, r *partitionRecovery) {
	r.measured = &api.Candidate{ID: isr.NoLeader, PartitionEpoch: p.State.PartitionEpoch, Live: map[int32]epoch.Broker{}}
	r.pending, r.next = true, ur.env.Now+staleMeasure
	for _, c := range ur.env.LogComparisons.measureLive(id, p) {
		r.measured.Live[c.ID] = c.Epoch
	}
}

// unreadReplicas returns the replicas and members of the ISR whose registrations cannot be parsed.
func (ur *UncleanRecovery) unreadReplicas(p *cluster.Partition) (out []int32) {
	for _, b := range slices.Concat(p.VisibleAssignment().Replicas, p.State.ISR) {
		if ur.env.Image.ReplicaStatus(p, b) == partition.Unreadable && !slices.Contains(out, b) {
			out = append(out, b)
		}
	}
	return out
}

// CountRecoveries counts the partitions by what they wait for: an in-sync replica, a measurement, or the end of a doubt.
func (ur *UncleanRecovery) CountRecoveries(st *api.RecoveryStats) {
	for _, w := range ur.work.All {
		switch r := w.recovery; {
		case r == nil:
		case r.until > ur.env.Now:
			st.Waiting++
		case r.pending || r.measured == nil || r.measured.ID != isr.NoLeader:
			st.Measuring++
		default:
			st.Doubtful++
		}
	}
}

// Involves reports whether a partition's unclean recovery has begun.
func (ur *UncleanRecovery) Involves(id partition.ID) bool { return ur.work.Of(id).recovery != nil }

// ForgetRecovery ends a partition's unclean recovery, and drops its measured logs.
func (ur *UncleanRecovery) ForgetRecovery(id partition.ID) {
	ur.work.Of(id).recovery = nil
	ur.env.LogComparisons.forgetLive(id)
}

// Tick decides partitions again whose next measurement is due.
func (ur *UncleanRecovery) Tick() {
	if ur.env.Now < ur.nextRecovery {
		return
	}
	ur.nextRecovery = kernel.Never
	for id, w := range ur.work.All {
		switch r := w.recovery; {
		case r == nil:
		case r.next <= ur.env.Now:
			ur.env.Scheduler.Recheck(id)
		default:
			ur.nextRecovery = min(ur.nextRecovery, r.next)
		}
	}
}

// inconclusiveKind describes an inconclusive result without the numbers that differ between measurements. So a measurement that fails in
// the same way again causes no new note.
func inconclusiveKind(live []unclean.Candidate) string {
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
func (ur *UncleanRecovery) noteRecovery(id partition.ID, r *partitionRecovery, why, kind string) {
	r.why = why
	if r.kind == kind {
		return
	}
	r.kind = kind
	ur.env.Note(api.Note{Kind: api.NoteRescue, Partition: id, Broker: -1, Text: fmt.Sprintf("%v: no leader yet (%s): %s", id, r.source, why)})
}

// RecordMeasurement adds the logs by which a leader was chosen to a change.
func (ur *UncleanRecovery) RecordMeasurement(c *kernel.Change) {
	if r := ur.work.Of(c.ID).recovery; r != nil {
		c.Measured, c.StrategySource = r.live, r.source
	}
}

// Memory returns why a partition has no leader yet, if its strategy handles it.
func (ur *UncleanRecovery) Memory(id partition.ID) (api.RescueMemory, bool) {
	r := ur.work.Of(id).recovery
	if r == nil {
		return api.RescueMemory{}, false
	}
	return api.RescueMemory{Number: id.Number, Until: r.until, Live: slices.Clone(r.live), At: r.at, Why: r.why}, true
}

func (ur *UncleanRecovery) Verify(v *kernel.Violations) {
	for _, w := range ur.work.All {
		r := w.recovery
		v.Require(r == nil || r.next <= ur.env.Now || ur.nextRecovery <= r.next, "a measurement for unclean recovery is due before nextRecovery")
	}
}
