package judge

import (
	"slices"
	"time"

	"baton/testbed/judge/exemption"
)

// A loss is judged record by record, from the brokers' logs and the limits in the manual. What Baton has believed plays no part.

// Election is one whose leader lacks an acknowledged record.
type Election struct {
	// Baton has decided at the time At, and needs Notice to learn of a broker and to measure its log.
	At     time.Time
	Notice time.Duration
	ISR    []int32 // before the election, without the replicas in failed directories
	// LikeKafka: the topic has unclean.leader.election.enable. If no in-sync replica answers, any other one may lead.
	LikeKafka bool
	// AnyMayLead: an operator has asked for an unclean election, whatever the logs have.
	AnyMayLead bool
	// PassOver is the result of Limits.PassOver.
	PassOver *exemption.Row
}

// Copy is a replica that has the record.
type Copy struct {
	Broker     int32
	Forgotten  bool // an operator has forgotten its broker, after a plan that named the partition
	NotAwaited bool // its log directory has failed, or it is a job's copy that has never been in sync
	CannotLead bool // Baton cannot read its log, or it is a job's copy that lacks older records of the leader
	Diverged   bool // it is outside the ISR, the leader's log ends with a later leader epoch, and its own high watermark is lower
	Outranked  bool // the leader is in sync and could not be measured, and this log is outside the ISR, has lost records, or is unknown
	Unseen     bool // the record was acknowledged with one copy, and this follower has fetched it outside the ISR and without a session
}

// Compared reports whether an election had to take the log of a broker into account. A broker in a controlled shutdown still answers, but
// it counts as offline, because no controller elects it.
func (r *Record) Compared(e Election, broker int32) bool {
	from := e.At.Add(-e.Notice)
	answered := func(b int32) bool { return r.CouldAnswer(b, from, e.At) && r.during(b, from, e.At)&Stopping == 0 }
	return !e.AnyMayLead && answered(broker) && (!e.LikeKafka || slices.ContainsFunc(e.ISR, answered))
}

// AllowsLoss returns the row that allows the loss of a record with these copies, nil if there is none. A record without a copy is not
// excused here: the fault that destroys the last copy says so itself, so this one was deleted or truncated.
func (r *Record) AllowsLoss(e Election, copies []Copy) (allowed *exemption.Row) {
	for _, c := range copies {
		var row *exemption.Row
		switch {
		case c.Diverged && r.Compared(e, c.Broker):
			row = exemption.Diverged
		case c.Outranked && e.PassOver != nil && r.Compared(e, c.Broker):
			row = exemption.UnmeasuredLeads
		case !c.CannotLead && r.Compared(e, c.Broker):
		case c.Forgotten:
			row = exemption.OnlyForgotten
		case c.NotAwaited:
			row = exemption.NotAwaited
		case c.Unseen && e.PassOver == nil:
			row = exemption.OneCopy
		default:
			row = e.PassOver
		}
		if row == nil {
			return nil
		}
		if allowed == nil || row == e.PassOver {
			allowed = row
		}
	}
	return allowed
}
