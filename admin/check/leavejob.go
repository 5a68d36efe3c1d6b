package check

import (
	"baton/analysis/verdict"
	"baton/cluster/job"
	"baton/internal/ordered"
)

// leaveJob reports a job that has not ended, and replication throttles. KRaft controllers copy these from ZooKeeper, and know no job that
// would remove them.
func (e *evaluation) leaveJob() {
	const item, cancel = "job", "`baton job cancel --config FILE`"
	l := e.Leave
	switch {
	case l.BadJob != "":
		e.add(Warn, item, "delete /baton/job, and remove the job's throttles", "cannot be read: %s", l.BadJob)
	case l.Job != nil && l.Job.State != job.Ended:
		e.add(Fail, item, "let it end under Baton, or end it now with "+cancel,
			"%s is %s: no KRaft controller would continue it, or remove its throttles", l.Job.Name(), l.Job.State)
		return
	}
	const when = "if no reassignment needs them, remove them: "
	if topics := ordered.Keys(l.Throttled.Topics); len(topics) > 0 {
		e.add(Warn, "throttles", when+verdict.RemoveThrottles(topics[0]),
			"%s throttled replicas, which would stay throttled after the migration: %s", countHave(len(topics), "topic"), joinFirst(topics))
	}
	if brokers := ordered.Keys(l.Throttled.Brokers); len(brokers) > 0 {
		e.add(Warn, "throttles", when+"`kafka-configs --entity-type brokers --delete-config`",
			"%s a throttled rate, which would stay after the migration: %s", countHave(len(brokers), "broker"), joinFirst(brokers))
	}
}
