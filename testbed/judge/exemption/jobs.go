package exemption

// These allow a broker to keep what belongs to no replica.
var (
	OrphanedLog = leftovers.row("orphaned-log", Price,
		"A broker that has missed a deletion keeps the log, or lists the topic until it restarts, if the active Baton has no "+
			"[stored order](../how/differences.md#stored-deletions) for it. That happens if Kafka's controller has made the deletion, "+
			"if a Baton has failed just after it, if none was active for eight minutes, or beyond the limits of that record. "+
			"`baton load` lists these leftovers.",
		"Baton deletes no log merely because ZooKeeper does not name it. After [a restore of "+
			"ZooKeeper](../troubleshooting.md#zookeeper-was-restored), it may be the only copy.")
	LogInFailedDir = leftovers.row("log-in-failed-directory", Price,
		"A log stays if its broker confirms the deletion without seeing it. That happens if the directory was taken out of "+
			"`log.dirs`, or if the broker was offline at the removal or at the topic's deletion, and the directory breaks before its "+
			"start or just after it.",
		"Baton has no record of that log afterwards, and it may be the only copy after a restore of ZooKeeper.")
	OldLogRejects = leftovers.row("old-log-rejects-topic", Price,
		"A broker with a leftover log can reject a later topic of the same name. Run `discard-logs`. A job takes back its copy "+
			"to that broker, and its step waits for that command.",
		"Baton keeps a leftover because it may be the only copy.")
	StaleMetadata = OrphanedLog.alias("stale-metadata")
	ForgottenLog  = leftovers.row("log-on-forgotten-broker", Price,
		"A topic is deleted without a forgotten broker, whose logs stay until it returns.",
		"Otherwise a broker that never returns would block the deletion.")
)

// These concern the steps and throttles of jobs.
var (
	OtherToolReassigns = jobs.row("other-tool-reassigns", Price,
		"A job skips a partition whose replicas another tool has changed, and leaves that reassignment alone.",
		"Baton does not overrule another operator.")
	ReceiverForgotten = jobs.row("receiver-forgotten", Price,
		"A job skips a step whose receiver is forgotten.",
		"It chooses no receiver that the operator has not approved.")
	EndedWithoutBaton = jobs.row("job-ended-without-baton", Physics,
		"If a job is cancelled while no Baton is active, its running copies finish without a throttle. So does a "+
			"cancelled copy whose leader returns only after a `handback`.",
		"Only the controller can end a reassignment early.")
	ThrottleRemoved = jobs.row("other-tool-removes-throttle", Physics,
		"If another tool removes a job's throttle, a copy can run without it until Baton has written it again.",
		"Kafka has no owner of a setting.")
	ThrottledElection = jobs.row("election-ends-throttled-step", Price,
		"If a leader or a replica fails just as a copy has caught up, the new replica may still be throttled, and producers with "+
			"`acks=all` can wait for seconds.",
		"An election must not wait for the removal of a throttle.")
	ThrottledTooLong = jobs.row("time-limit-ends-throttled-step", Price,
		"The same can happen if Baton cannot remove that throttle [within 10 "+
			"s](waits.md#the-end-of-a-reassignment-or-the-auto-leader-rebalance).",
		"Otherwise the reassignment might never end.")
)

// These allow a job's copy to be on a disk that is more than 85 % full.
var (
	BrokerChoosesDisk = jobs.row("broker-chooses-disk", Physics,
		"A receiver that restarts without its copy can fill a disk beyond 85 %. The job ends the copy at 90 %.",
		"The broker has forgotten which disk Baton chose, and chooses one itself.")
	UnreportedFiles = jobs.row("unreported-files", Physics,
		"On brokers before Kafka 3.3, a copy can fill a disk beyond 85 % for a minute after a log was deleted there, unless the job "+
			"has seen that deletion.",
		"These brokers keep the files of a deleted log for a minute, and report neither them nor the free space.")
	OtherReplicas = jobs.row("other-replicas-fill-disk", Physics,
		"New partitions and the copies of other tools can take the space that a job has counted on. The job ends its copy at 90 %.",
		"Kafka cannot reserve space.")
)

// These allow the obeying operator an end that better brokers, or more commands, could improve.
var (
	MoveAwaitsRestart = jobs.row("move-awaits-restart", Physics,
		"If one of the two disks fails during a move between them, the broker needs a restart.",
		"Until then, it keeps the partial copy, and pauses retention and compaction of that log.")
	NoSecondLog = jobs.row("no-second-log", Physics,
		"A broker gets no new replica of a partition whose log is in its failed directory, until it restarts without that directory.",
		"The broker creates no second log.")
	OutdatedVerdict = verdict.row("outdated-verdict", Physics,
		"An advised command can be refused. Run `baton status` again.",
		"The cluster can change between the verdict and the command.")
	EmptyBrokerUnknown = verdict.row("empty-broker-unknown", Price,
		"After a failover of Baton, the verdict names a broker that was offline already only if it has replicas, or the job needs it.",
		"Otherwise it would name each broker that was ever removed.")
)
