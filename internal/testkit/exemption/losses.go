package exemption

// These allow a leader to lack an acknowledged record. Each use is one record.
var (
	AllCopiesLost  = row("all-copies-lost", "limits.md", "Records that every replica has lost")
	WaitEnded      = row("wait-ended", "limits.md", "that only a replica has which returns after the wait")
	OnlyForgotten  = row("only-on-forgotten-broker", "recovery.md", "of which only this broker may have acknowledged records")
	UncleanAllowed = row("unclean-election-allowed", "how/log-comparison.md",
		"A topic that allows unclean elections waits for no offline replica")
	ForeignWrite = row("state-written-by-another", "limits.md", "A restart is also hidden if something else writes the state first")
)

// These keep a fault from destroying records. Each use is one log, or one restore.
var (
	LastCopySpared = row("last-copies-spared", "limits.md", "Records that every replica has lost")
	WriteInFlight  = row("no-loss-during-a-write", "limits.md", "One rare order of events hides a restart")
	NoRestore      = row("no-restore-after-a-loss", "limits.md", "A restart is also hidden if something else writes the state first")
)

// OldLogUsed lets a forgotten broker that no Baton has seen return continue the log of a deleted topic.
var OldLogUsed = row("old-log-without-topic-ids", "how/log-comparison.md", "use the old log for a new topic of the same name")

// RemovedByHand lets a forgotten broker keep an obsolete log if the znode of a later topic with that name was removed by hand.
var RemovedByHand = row("topic-removed-by-hand", "troubleshooting.md", "Baton deletes no log for this reason")

// RestoredState lets a replica lead that is not in the ISR of a state from an older backup.
var RestoredState = row("restored-state", "troubleshooting.md", "Baton continues above those, with the replica that has the most records")

// Copy is a replica that has an acknowledged record which the new leader lacks.
type Copy struct {
	Measurable bool // its broker was online and answered when the leader was elected
	Forgotten  bool // an operator has forgotten its broker, after a plan that named the partition
	NotAwaited bool // its log directory has failed, or it is a job's copy that has never been in sync
}

// ForLoss returns the row that allows the loss of a record with these copies, nil if there is none. passOver is the row that lets the
// election go on without offline replicas, nil while it has to wait. A record without a copy is not excused here: the fault that
// destroys the last copy says so itself, so this one was deleted or truncated.
func ForLoss(copies []Copy, passOver *Row) (allowed *Row) {
	for _, c := range copies {
		var r *Row
		switch {
		case c.Measurable:
		case c.Forgotten:
			r = OnlyForgotten
		case c.NotAwaited:
			r = AllCopiesLost
		default:
			r = passOver
		}
		if r == nil {
			return nil
		}
		if allowed == nil || r == passOver {
			allowed = r
		}
	}
	return allowed
}

// OffsetsReused keeps a consumer from reading back a partition with an allowed loss. Its leader's log is checked record by record instead.
var OffsetsReused = row("offsets-used-again", "limits.md", "After a reported loss, offsets are used again and producers get errors")
