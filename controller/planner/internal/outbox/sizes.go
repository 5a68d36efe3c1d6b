package outbox

import "baton/internal/waits"

// A broker processes one request of the controller after the other, so an election waits for whatever was sent before it. But an overloaded
// broker needs seconds for any request, however small. So only the work that can wait is divided, and no size depends on a broker's speed.

// A usual broker needs about 0.4 s for a request of any of the following sizes.
const (
	fewStates    = 800 // the states of a request that new leaders are in, or may have to wait for
	fewNewLogs   = 25
	fewDeletions = 200
)

const (
	// leastShare makes the requests of a very large creation or deletion larger: each has at least this fraction of the logs that wait.
	leastShare = 40
	// lateNewLogs replaces fewNewLogs when new logs have waited for waits.PlannedChangesMS, because their clients wait, too.
	lateNewLogs = 125
)

// createsLog reports whether a queued LeaderAndIsr entry makes the broker create a log, which costs it as much as thirty states.
func (q *brokerQueue) createsLog(slot int32) bool { return q.isNew.Has(slot) && !q.opened.Has(slot) }

// newLogsPerRequest returns how many logs a broker's next request may create.
func (q *brokerQueue) newLogsPerRequest() int {
	most := fewNewLogs
	if q.manyNewLogsSince != 0 && q.now-q.manyNewLogsSince >= waits.PlannedChangesMS {
		most = lateNewLogs
	}
	return max(most, q.isNew.Len()/leastShare)
}

// timeNewLogs notes at the end of a step since when a broker has had more new logs queued than one request creates.
func (q *brokerQueue) timeNewLogs() {
	if q.isNew.Len() <= fewNewLogs {
		q.manyNewLogsSince = 0
	} else if q.manyNewLogsSince == 0 {
		q.manyNewLogsSince = max(q.now, 1)
	}
}

// deletionsPerRequest returns how many logs a broker's next request may delete.
func (q *brokerQueue) deletionsPerRequest() int {
	return max(fewDeletions, q.removals.len()/leastShare)
}
