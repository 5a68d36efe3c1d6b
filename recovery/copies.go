package recovery

import (
	"slices"

	"baton/internal/model/election"
)

// Copy says whether a replica is an unfinished copy: Baton has added it, and has not seen it in sync.
type Copy = election.Copy

// The kinds of copies.
const (
	NoCopy        = election.NoCopy        // any other replica
	NeverInSync   = election.NeverInSync   // a copy that certainly was in no ISR
	NotSeenInSync = election.NotSeenInSync // a copy that may have been in an ISR which Baton has not seen
)

// ChooseAutomatically is Choose by the longest log for an election that no operator has asked for. copyOf tells the unfinished copies.
// One that was not measured is a doubt, like any such replica.
func ChooseAutomatically(live []Candidate, copyOf func(int32) Copy) Choice {
	isCopy := func(c Candidate) bool { return c.Log != nil && copyOf(c.ID) != NoCopy }
	out := Choose(slices.DeleteFunc(slices.Clone(live), isCopy), Selection{By: Longest})
	if len(out.Doubts) > 0 {
		return out
	}
	logs := logsOf(live)
	for i := range logs.All {
		logs.All[i].Copy = copyOf(logs.All[i].ID)
	}
	best, _ := logs.Best()
	return Choice{Leader: best.ID}
}
