package exemption

// These rare cases need no exemption, because no invariant forbids them, or no simulation causes them.
var (
	_ = losses.note(Price,
		"A follower that has restarted with a shorter log leads without a comparison, if Kafka's controller has just "+
			"sent it its leader, and that leader fails before the state changes.",
		"Its broker knows a leader epoch then, like one that has kept running.")
	_ = losses.note(Price,
		"If logs have diverged after a [restore](../how/restores.md) under running brokers, the one with the newer leader epoch leads. The "+
			"other one loses its own records, and Baton reports a possible loss.",
		"Two logs cannot be merged, and the election has no further rules for a restore that the brokers were not stopped for.")
	_ = losses.note(Price,
		"After such a restore, a restarted leader can stay although a follower has a newer leader epoch, if that follower does not say "+
			"that it leads. The follower loses the records that only it has.",
		"Below inter-broker protocol 2.8, its epoch may be from a deleted topic of the same name.")
	_ = losses.note(Physics,
		"A log that lacks records in its middle looks complete if its start and its end are intact. It can lead, and Baton reports no loss.",
		"Only reading the whole log shows such a hole.")
	_ = losses.note(Physics,
		"After a restore below inter-broker protocol 2.8, the log of a deleted topic with the same name can be elected, if no replica "+
			"knows a high watermark.",
		"Without topic ids, only committed records tell it from the log of a later leader.")
	_ = leaderless.note(Price,
		"If brokers crash within a moment of each other, Baton may remove the first one from an ISR before the others fail. If these "+
			"lose their disks, the partition needs `baton elect unclean`, and Baton reports a possible loss, even if the first broker has "+
			"all records.",
		"Baton reacts to a crash at once, and does not wait for the broker's session.")
	_ = leaderless.note(Price,
		"While all brokers restart, clients get LEADER_NOT_AVAILABLE and COORDINATOR_NOT_AVAILABLE, and retry. Brokers 2.4.1 answer "+
			"LISTENER_NOT_FOUND instead.",
		"Baton waits for the brokers that are still starting, and compares the logs before it elects.")
	_ = leaderless.note(Price,
		"After all brokers have lost their ZooKeeper sessions, each partition has no leader for one measurement of its logs. In a large "+
			"cluster that takes seconds, but far less than Kafka's controller needs.",
		"Only a replica's own answer shows that it has kept running.")
	_ = leaderless.note(Price,
		"After a restore of ZooKeeper under running brokers, a partition whose state they contradict waits for an offline replica, as "+
			"after an outage.",
		"That replica may have led since the backup.")
	_ = leaderless.note(Physics,
		"A broker that asks for a controlled shutdown and then keeps running leads no partition and joins no ISR until it registers "+
			"again, as under Kafka's controller.",
		"Kafka has no request that cancels a shutdown.")
	_ = jobs.note(Price,
		"Baton misses a cancellation with Kafka's tool in the last second before a failover, or while a broker is the controller. An "+
			"automatic repair then starts that step again. `baton job cancel` always lasts.",
		"Baton does not store the progress of each step, so a cancelled one looks like one that has not begun.")
	_ = jobs.note(Physics,
		"If other data fills the target of a move between disks, Baton can only slow the move down. It can still fill that disk, and "+
			"`job cancel` and `handback` remove its throttle.",
		"Cancelling a move would stop the retention of that log (KAFKA-19458).")
	_ = jobs.note(Physics,
		"If a topic is deleted during a move between disks, a later topic of that name has no retention and compaction on that broker "+
			"until it restarts.",
		"The broker has paused them by the partition's name.")
	_ = verdict.note(Price,
		"Until its search for a repair has ended, the verdict advises `repair` without knowing whether anything fits. After the loss "+
			"of a rack in a large cluster, that takes [many seconds](../performance.md#proposals).",
		"Neither the verdict nor elections wait for the search.")
	_ = verdict.note(Price,
		"Of the offline brokers without replicas, Baton remembers only the last 100 drained ones, 100 forgotten ones and 100 others.",
		"That limits the size of its znodes.")
)
