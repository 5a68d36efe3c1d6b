package exemption

// These allow a leader to lack an acknowledged record. Each use is one record.
var (
	AllCopiesLost = losses.row("all-copies-lost", Physics,
		"Records are lost if every replica has lost them.",
		"No copy is left.")
	WaitEnded = losses.row("wait-ended", Price,
		"Records are lost if only a replica has them that returns after [the "+
			"wait](../how/log-comparison.md#after-an-outage-of-all-in-sync-replicas).",
		"Otherwise a broker that never returns would keep the partition offline.")
	OnlyForgotten = losses.row("only-on-forgotten-broker", Price,
		"Records are lost if only a forgotten broker has them.",
		"The operator has accepted that, to get leaders at once.")
	UncleanAllowed = losses.row("unclean-election-allowed", Price,
		"A topic that allows unclean elections waits for no offline replica, and loses the records that only these have.",
		"Its setting puts availability first.")
	Diverged = losses.row("logs-have-diverged", Physics,
		"Two logs have diverged, no online in-sync replica has the records at that offset, and no high watermark on disk covers them. "+
			"Baton elects the log with the later leader epoch, and the other one may have had the committed records.",
		"Two histories leave the same logs, with the committed records in the one and in the other.")
	LateRequest = losses.row("request-overtaken", Physics,
		"A request that a proxy delivers after later ones can make a broker lead a replica that it has deleted, as under Kafka's "+
			"controller. What a producer writes there is lost, and the log can stay as a leftover.",
		"A broker forgets the leader epoch of a deleted replica, and the requests of one controller have no numbers.")
	ForeignWrite = losses.row("state-written-by-another", Physics,
		"A replica that has restarted with a shorter log can be elected without a comparison, if its partition's state was written "+
			"after the restart by an operator, by another controller, or by a leader with an inter-broker protocol below 2.7-IV2.",
		"Baton recognizes a restart by a registration that is newer than the state.")
	ExpandedByHand = losses.row("isr-expanded-by-hand", Price,
		"If an operator writes a lagging follower into the ISR of a state znode under running brokers, or a restore of ZooKeeper does, "+
			"this follower can succeed the leader without its last records, as under Kafka's controller. Stop the brokers first.",
		"Only the leader knows better. Otherwise each election after a write by another process would have to wait for the failed leader.")
	NotAwaited = losses.row("replica-not-awaited", Price,
		"An election does not wait for a replica whose log directory has failed, or for a copy that Baton has started and that has "+
			"never been in sync. Records that only these have are lost.",
		"A failed disk seldom returns within the wait, and such a copy is incomplete.")
	UnmeasuredLeads = losses.row("unmeasured-log-leads", Price,
		"If no in-sync log is known to be intact when the wait ends, or a topic allows unclean elections, an in-sync replica whose log "+
			"cannot be measured leads, as under Kafka's controller. A replica outside the ISR may have had more records.",
		"The unknown log is the likeliest to be complete, and its broker may never answer.")
	OneCopy = losses.row("acknowledged-with-one-copy", Price,
		"A record that was acknowledged with one copy is lost with that copy. Baton does not wait for a follower outside the ISR that "+
			"has fetched it without a ZooKeeper session. Set `min.insync.replicas` to 2.",
		"Otherwise each outage would wait for all brokers that had been offline before it.")
)

// These keep a fault from destroying records. Each use is one log, or one restored state.
var (
	LastCopySpared = AllCopiesLost.alias("last-copies-spared")
	NoRestore      = losses.row("no-restore-after-a-loss", Price,
		"If old states are written back under running brokers after a log has lost records, that log can be elected without a comparison.",
		"Such a state is newer than the broker's registration, and so hides its restart.")
)

// This lets a forgotten broker that no Baton has seen return continue the log of a deleted topic.
var (
	OldLogUsed = leftovers.row("old-log-without-topic-ids", Physics,
		"Up to inter-broker protocol 2.8, a broker that has missed a deletion can use its old log for a new topic of the same name, "+
			"if Kafka's controller may have sent it that topic, or if the controller has changed since `forget-broker`. "+
			"Start it with empty disks.",
		"There are no topic ids that tell the two apart, and Kafka 2.8 does not compare them when it opens a log.")
)

// This lets a forgotten broker keep an obsolete log if the znode of a later topic with that name was removed by hand.
var (
	RemovedByHand = leftovers.row("topic-removed-by-hand", Price,
		"The logs of a topic stay if its znode was removed by hand.",
		"The removal may be a mistake, and the topic continues if the znode is restored.")
)

// This lets a replica lead that is not in the ISR of a state from an older backup.
var (
	RestoredState = losses.row("restored-state", Price,
		"After ZooKeeper was restored from a backup, a replica outside the restored ISR can lead.",
		"That ISR is outdated, so Baton elects the replica with the most records.")
)

// This keeps a consumer from reading back a partition with an allowed loss. Its leader's log is checked record by record instead.
var (
	OffsetsReused = losses.row("offsets-used-again", Physics,
		"After a reported loss, offsets are used again, and producers get errors.",
		"The new leader continues at the end of its own log.")
)
