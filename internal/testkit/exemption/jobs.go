package exemption

// These allow a broker to keep what belongs to no replica.
var (
	OrphanedLog = row("orphaned-log", "how/differences.md",
		"the log of a removed replica stays if its broker was offline, or if its reassignment was cancelled")
	EmptyBrokerUnknown = row("empty-broker-unknown", "limits.md", "was offline already only while it has replicas")
	LogInFailedDir     = row("log-in-failed-directory", "how/differences.md", "stays if its broker confirms the deletion without seeing it")
	OldLogRejects      = row("old-log-rejects-topic", "how/differences.md",
		"A broker with such a log can reject a later topic of the same name")
	StaleMetadata = row("stale-metadata", "how/differences.md",
		"A broker that has missed a topic's deletion lists the topic until it restarts")
	ForgottenLog = row("log-on-forgotten-broker", "recovery.md", "Topic deletions complete without it")
)

// These concern the steps and throttles of jobs.
var (
	OtherToolReassigns = row("other-tool-reassigns", "how/jobs.md", "if another tool has changed its replicas")
	OfflineStepStays   = row("offline-step-stays", "how/jobs.md", "A partition without a leader keeps all replicas")
	ReceiverForgotten  = row("receiver-forgotten", "how/jobs.md", "if it needs a forgotten broker")
	EndedWithoutBaton  = row("job-ended-without-baton", "how/jobs.md", "copies that still run then finish without a throttle")
	ThrottleRemoved    = row("other-tool-removes-throttle", "how/jobs.md", "keeps removing the job's setting | writes it again")
	ThrottledElection  = row("election-ends-throttled-step", "reference/waits.md", "Elections and the removal of failed replicas do not wait")
	ThrottledTooLong   = row("time-limit-ends-throttled-step", "reference/waits.md", "10 s and a tick")
)

// These allow a job's copy to be on a disk that is more than 85 % full.
var (
	BrokerChoosesDisk = row("broker-chooses-disk", "how/jobs.md", "A receiver that returns without its copy chooses the disk itself")
	UnreportedFiles   = row("unreported-files", "how/jobs.md", "keep deleted logs for a minute without reporting them")
	OtherReplicas     = row("other-replicas-fill-disk", "how/jobs.md", "reserves no space for new partitions or for other tools' copies")
)

// These allow the obeying operator an end that better brokers, or more commands, could improve.
var (
	DeletionAwaitsDisk = row("deletion-awaits-disk", "limits.md", "waits for a running broker that has one of its logs in a failed directory")
	MoveAwaitsRestart  = row("move-awaits-restart", "limits.md", "fails during such a move, the broker needs a restart")
	NoSecondLog        = row("no-second-log", "limits.md", "gets no new replica of a partition whose log is in its failed directory")
	OutdatedVerdict    = row("outdated-verdict", "limits.md", "can be refused if the cluster has changed since the verdict")
)
