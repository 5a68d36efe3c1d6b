package elections

import (
	"slices"

	"baton/partition"
)

// EndCalls answers the calls that may have elected a leader when the term ends, as at their deadline: any next controller sends the brokers
// the leaders that are written. The other calls get NOT_CONTROLLER, which promises that nothing was changed. unwritten says that no write
// in flight has been applied.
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
