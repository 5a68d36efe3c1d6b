package recovery

import "slices"

// Copy says whether a replica is an unfinished copy: Baton has added it, and has not seen it in sync. Such a copy causes no election and
// ends no wait, because the partition would not have it without Baton. It can only take the place of the replica that wins without it.
type Copy uint8

const (
	// NoCopy is any other replica.
	NoCopy Copy = iota
	// NeverInSync is a copy that certainly was in no ISR.
	NeverInSync
	// NotSeenInSync is a copy that may have been in an ISR which Baton has not seen.
	NotSeenInSync
)

// replaces reports whether a copy has all records of the winner that may have been acknowledged, and more. If it may have been in sync,
// records may have been acknowledged because it had them. Then it may start later, like any longer log.
func (c Copy) replaces(l, winner Log) bool {
	empty := winner.Start == winner.End
	switch {
	case endsLike(l, winner):
		return l.Start < winner.Start
	case Compare(l, winner) == Ahead:
		return l.Start <= winner.Start || empty || c == NotSeenInSync
	}
	return empty && l.End > winner.End
}

// ChooseAutomatically is Choose by the longest log for an election that no operator has asked for. copyOf tells the unfinished copies.
// One that was not measured is a doubt, like any such replica.
func ChooseAutomatically(live []Candidate, copyOf func(int32) Copy) Choice {
	isCopy := func(c Candidate) bool { return c.Log != nil && copyOf(c.ID) != NoCopy }
	out := Choose(slices.DeleteFunc(slices.Clone(live), isCopy), Selection{By: Longest})
	if len(out.Doubts) > 0 {
		return out
	}
	best := live[slices.IndexFunc(live, func(c Candidate) bool { return c.ID == out.Leader })].Log
	for _, c := range live {
		if isCopy(c) && copyOf(c.ID).replaces(*c.Log, *best) {
			best, out.Leader = c.Log, c.ID
		}
	}
	return out
}
