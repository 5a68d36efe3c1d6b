package exemption

// These allow a partition to wait longer than under Kafka's controller. Most uses are one look at one partition, of four a second.
var (
	ShortWait       = row("short-wait", "how/log-comparison.md", "So Baton waits a minute even if the logs look intact")
	LongWait        = row("long-wait", "how/log-comparison.md", "one short log makes the wait ten minutes for the whole cluster")
	LongerLog       = row("longer-log-seen", "reference/waits.md", "the offline replica was measured with more records")
	BlankBrokers    = row("brokers-without-records", "how/log-comparison.md", "on brokers without any record, which may have new disks")
	OperatorDecides = row("operator-decides", "how/log-comparison.md", "A partition waits without a limit if all of this is true")
	NoCompleteLog   = row("no-complete-in-sync-log", "how/log-comparison.md", "You decide, or a broker returns with the records")
	NoProof         = row("no-proof-for-a-move", "how/role.md", "A doubt causes a warning, and the role stays")
	MovePaused      = row("pause-between-moves", "reference/waits.md", "The role may move again, or be taken back from a broker")
	LostRequest     = row("lost-isr-request", "reference/waits.md", "has given up its last request to the previous controller")
)

// These allow the role to move although the active Baton could do all that its successor can. Each use is one move.
var (
	OrderedMove   = row("command-or-zookeeper-fault", "how/role.md", "moves at an operator's command, and when ZooKeeper does not answer")
	GuessedMove   = row("one-guessed-move", "how/role.md", "The role moves only once for this")
	SilentBrokers = row("silent-brokers", "how/role.md", "More than half of the brokers do not answer the active Baton but stay registered")
)

// LoneLeader allows that writes wait for the repair of a stalled broker that an operator has killed or drained.
var LoneLeader = row("cut-off-leader-shrinks", "limits.md", "but not from Baton, can shrink an ISR to itself")
