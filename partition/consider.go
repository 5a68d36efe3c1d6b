package partition

import (
	"slices"

	"baton/isr"
)

// Considered is one replica as a leadership decision found it, with the result for that replica.
type Considered struct {
	ID       int32
	InISR    bool // before the decision
	Standing ReplicaStatus
	Verdict  Verdict
}

// Verdict is the reason why a replica leads after a decision or does not.
type Verdict uint8

// The verdicts. If several apply, the first one in this order is given.
const (
	// Leads: the decision made it the leader.
	Leads Verdict = iota
	// NotAssigned: it is in the ISR but not in the assignment.
	NotAssigned
	// IsOffline: its broker is not registered, or its log directory has failed.
	IsOffline
	// IsUnreadable: its broker's registration cannot be parsed.
	IsUnreadable
	// OutsideISR: it is not in the ISR, and no unclean election was allowed.
	OutsideISR
	// IsShuttingDown: its broker is in a controlled shutdown.
	IsShuttingDown
	// HasRestarted: its broker has restarted since the ISR was written, so it may have lost records.
	HasRestarted
	// LeaderStays: it could lead, but the leader did not have to change.
	LeaderStays
	// LessPreferred: it could lead, but the new leader comes first in the assignment.
	LessPreferred
	// NotChosen: it could lead, but an operator chose another replica, or another one was measured to lose the fewest
	// records.
	NotChosen
	// IsSuspect: its broker is registered, but accepts no connections.
	IsSuspect
	// IsDrained: it could lead, but its broker is drained.
	IsDrained
	// HasGap: it could lead, but lacks its oldest records.
	HasGap
	// HasStalled: it could lead, but its broker is stalled or demoted. Consider cannot distinguish that from IsDrained; the planner does.
	HasStalled
)

var statusNames = [...]string{"alive", "leaving", "restarted", "offline", "unreadable"}

// String returns the value used in logs and in the journal, whose format must not change.
func (s ReplicaStatus) String() string { return statusNames[s] }

var verdictNames = [...]string{"leads", "is not in the assignment", "is offline", "has an unreadable registration", "is not in the ISR", "is shutting down",
	"has restarted since the ISR was written", "could lead, but the leader stays", "could lead, but comes later",
	"could lead, but another one was chosen", "accepts no connections", "could lead, but is drained",
	"could lead, but lacks its oldest records", "could lead, but has stalled"}

// String returns the text that follows the replica's id in reports.
func (v Verdict) String() string { return verdictNames[v] }

// Consider appends an entry for each replica, in preference order, and for each other member of the ISR. in and out
// are the state before and after the decision.
func Consider(all []Considered, in Input, out isr.LeaderAndISR) []Considered {
	for _, id := range in.Replicas {
		all = append(all, consider(in, out, id, true))
	}
	for _, id := range in.Current.ISR {
		if !slices.Contains(in.Replicas, id) {
			all = append(all, consider(in, out, id, false))
		}
	}
	return all
}

func consider(in Input, out isr.LeaderAndISR, id int32, replica bool) Considered {
	c := Considered{ID: id, InISR: in.Current.ISR.Has(id), Standing: in.Standing(id)}
	if c.Standing == Restarted && len(in.Current.ISR) == 0 {
		c.Standing = Alive // a new partition has no ISR since which a broker could have restarted
	}
	switch {
	case id == out.Leader:
		c.Verdict = Leads
	case !replica:
		c.Verdict = NotAssigned
	case c.Standing == Offline:
		c.Verdict = IsOffline
	case in.Suspect != nil && in.Suspect(id):
		c.Verdict = IsSuspect
	case c.Standing == Unreadable:
		c.Verdict = IsUnreadable
	case !c.InISR && (out.Leader == isr.NoLeader || in.Current.ISR.Has(out.Leader)):
		c.Verdict = OutsideISR
	case c.Standing == ShuttingDown:
		c.Verdict = IsShuttingDown
	case c.Standing == Restarted && c.InISR:
		c.Verdict = HasRestarted
	case in.Gaps.Has(id):
		c.Verdict = HasGap
	case in.isDrained(id):
		c.Verdict = IsDrained
	case out.Leader == in.Current.Leader:
		c.Verdict = LeaderStays
	case in.Chosen != nil:
		c.Verdict = NotChosen
	default:
		c.Verdict = LessPreferred
	}
	return c
}
