package exemption

// These allow a partition to wait longer than under Kafka's controller. Most uses are one look at one partition, of four a second.
var (
	ShortWait = leaderless.row("short-wait", Price,
		"After an outage of all in-sync replicas, a partition waits a minute for one that stays offline, even if the other logs look "+
			"intact.",
		"If all online replicas have lost the same records, their logs cannot show it.")
	LongWait = leaderless.row("long-wait", Price,
		"That wait is ten minutes if any log in the cluster has lost records, a replica returns with a shorter log, or no Baton has a "+
			"sample from before the outage. It pauses while no "+
			"in-sync replica is online, and all waits of one outage together never exceed ten minutes.",
		"The power has failed then, and brokers need minutes to recover their logs before they register.")
	LongerLog = leaderless.row("longer-log-seen", Price,
		"It is also ten minutes if Baton has measured the offline replica with more records than the online ones, or if a "+
			"broker has failed again during a wait that another Baton has taken over.",
		"An election would lose these records, and the next Baton does not know the measured logs.")
	BlankBrokers = leaderless.row("brokers-without-records", Price,
		"It is also ten minutes if the online in-sync replicas are on brokers without any record.",
		"These brokers may have new disks.")
	LateBroker = leaderless.row("broker-returns-late", Price,
		"If the awaited broker registers during the wait, it has a minute to start, and another one to report its log. "+
			"That also holds if `log.comparison.min.wait.ms` is 0.",
		"It is starting, and may have records that the others have lost.")
	OperatorDecides = leaderless.row("operator-decides", Price,
		"A partition waits without a limit if the logs [prove that disks were "+
			"lost](../how/log-comparison.md#when-only-an-operator-can-decide).",
		"Electing an empty log would delete the records on all other replicas.")
	UnknownLog = leaderless.row("unknown-log", Price,
		"After a [restore of ZooKeeper](../troubleshooting.md#zookeeper-was-restored), partitions wait for all brokers. One with an unknown "+
			"log waits for an operator if an in-sync replica has no log, or if only the unknown one has records.",
		"A log that ZooKeeper does not name may be the only copy.")
	MayHaveMoved = leaderless.row("may-have-moved", Price,
		"After a start from nothing, a partition waits up to ten minutes for all brokers if it had several in-sync replicas, and none of "+
			"them has a log any more.",
		"ZooKeeper may have returned older, and the partition may have moved to a broker that starts later.")
	NoCompleteLog = leaderless.row("no-complete-in-sync-log", Price,
		"Such a partition stays offline while no online in-sync replica has all records, until an operator accepts the loss.",
		"An old disk may still have the records.")
)

// These allow a wait because the role does not move at once.
var (
	NoProof = role.row("no-proof-for-a-move", Price,
		"The role stays with a Baton that cannot work with some brokers, unless there is proof that another controller can.",
		"Moves on a doubt could go back and forth, and a broker as the controller compares no logs.")
	MovePaused = role.row("pause-between-moves", Price,
		"After the role has moved because of connections, the next such move [is delayed](../how/role.md#delays).",
		"Otherwise the role could move all the time.")
	LostRequest = role.row("lost-isr-request", Physics,
		"After a failover, a follower can need 35 s longer to join the ISR.",
		"Its leader first waits for the time-out of its last request to the previous controller.")
)

// These allow the role to move although the active Baton could do all that its successor can. Each use is one move.
var (
	OrderedMove = role.row("command-or-zookeeper-fault", Price,
		"The role moves at an operator's command, and when ZooKeeper does not answer the active Baton, even if the successor can do "+
			"no better.",
		"Without ZooKeeper, a Baton can neither elect a leader nor find out whether another one could.")
	GuessedMove = role.row("one-guessed-move", Price,
		"If a follower that has caught up does not return to the ISR, the role moves once, even if that does not help.",
		"Only a move shows whether the leader can reach another controller.")
	SilentBrokers = role.row("silent-brokers", Price,
		"If more than half of the brokers stay registered and answer no Baton, a broker gets the role, even if they only hang.",
		"From outside, that looks like a firewall in front of the Batons.")
)

// This allows that writes wait for the repair of a stalled broker that an operator has killed or drained.
var (
	LoneLeader = leaderless.row("cut-off-leader-shrinks", Price,
		"A leader that is cut off from the other brokers, but not from Baton, can shrink an ISR to itself. If it is then killed, the "+
			"partition is offline until it returns. With inter-broker protocol 2.7 or later, Kafka's controller on another broker would "+
			"not get the request, and would keep the ISR.",
		"The same request is right if the followers have failed. So Baton refuses it only [for a proven "+
			"stall](../broker-fails.md#a-broker-is-stalled), and with `min.insync.replicas` above 1.")
)
