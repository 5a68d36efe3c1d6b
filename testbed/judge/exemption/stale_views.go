package exemption

// These allow what a process does because it cannot know better yet.
var (
	SessionEndedEarly = role.row("session-ended-early", Physics,
		"If ZooKeeper ends the active Baton's session before its time-out, that Baton sends requests until it notices. Brokers reject "+
			"them once they know its successor.",
		"The news of the end needs time to arrive.")
	ReplacedController = losses.row("old-leader-knows-next-controller", Price,
		"A Baton that has just been replaced can tell a new leader, although the old one already rejects its requests. What the old "+
			"leader accepts with `acks=1` until the next controller tells it is lost.",
		"That Baton has not learned of its successor yet, and a partition must not wait for a leader that does not answer.")
	LeaderWritesISR = jobs.row("leader-adds-removed-replica", Physics,
		"Below inter-broker protocol 2.7-IV2, a leader can add a replica to the ISR that a reassignment has just removed.",
		"Such leaders write the ISR to ZooKeeper themselves.")
	FormerLeader = losses.row("former-leader-rejects-sequence", Physics,
		"An idempotent producer can get OUT_OF_ORDER_SEQUENCE_NUMBER from a former leader that the controller cannot reach, as under "+
			"Kafka's controller.",
		"That broker has not learned of the election.")
	UnrecordedReturn = leftovers.row("return-not-recorded", Price,
		"If the controller has changed since `forget-broker`, or the broker was forgotten twice, the returned broker may have to copy a "+
			"replica again that is not in sync yet.",
		"Its log may belong to an earlier topic of that name, and the leader has all records.")
)
