package elections

import (
	"slices"

	"baton/partition"
)

// EndCalls answers as at the deadline, because any next controller sends the brokers the leaders that are written.
func (le *LeaderElections) EndCalls(unwritten bool) {
	for _, e := range le.elections {
		elected := func(id partition.ID) bool {
			why, settled := e.results[id]
			return settled && why == nil
		}
		if !unwritten || slices.ContainsFunc(e.asked, elected) {
			e.deadline = le.env.Now
			le.answerElection(e)
		}
	}
}
