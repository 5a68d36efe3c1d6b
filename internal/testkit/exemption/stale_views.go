package exemption

// These allow what a process does because it cannot know better yet.
var (
	SessionEndedEarly = row("session-ended-early", "limits.md", "If ZooKeeper ends a session before its time-out")
	LeaderWritesISR   = row("leader-adds-removed-replica", "limits.md", "a leader can add a replica to the ISR that a reassignment has just")
	FormerLeader      = row("former-leader-rejects-sequence", "limits.md", "can also get OUT_OF_ORDER_SEQUENCE_NUMBER")
	UnrecordedReturn  = row("return-not-recorded", "limits.md", "a returned broker may have to copy a replica again that is not in sync")
	NeverInSync       = row("broker-never-in-sync", "limits.md", "does not wait for an offline broker that has never been in an ISR")
)
