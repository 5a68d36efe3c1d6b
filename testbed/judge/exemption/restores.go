package exemption

// These apply after a restore of ZooKeeper under stopped brokers.
var (
	OrdersInABackup = losses.row("orders-in-an-unnoticed-backup", Price,
		"After a restore of ZooKeeper that [no Baton has noticed](../how/restores.md#a-restore-that-no-baton-has-noticed), Baton carries "+
			"out the reassignments in the backup. That can delete a log which has become a replica again since.",
		"Nothing tells them from those that the previous controller has left unfinished.")
	LeftoversLead = losses.row("leftovers-lead-after-a-stale-backup", Price,
		"If a partition has moved since the restored backup, and all its former in-sync replicas have left logs behind, one of these "+
			"leads without the newer records. The newer log stays, and the verdict names it.",
		"An unknown log is usually the older one, and nothing tells a leftover from the log of a replica.")
)

// This keeps a new replica away from the log of a deleted topic. Each use is one broker that is not chosen.
var (
	LeftoverContinued = leftovers.row("leftover-continued", Price,
		"A new replica continues a leftover log that its broker accepts, as under Kafka's controller, even one from before the topics "+
			"had ids. A step of Baton's own jobs does so only [with topic ids](../how/jobs.md#leftover-logs-on-a-receiver).",
		"Baton cannot read the topic id of a log, and deletes no log without an order.")
)
