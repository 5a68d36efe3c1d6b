package exemption

// These allow a leader to lack an acknowledged record.
var (
	WaitEnded = row("wait-ended", "recovery.md", "that only a replica has which returns after the wait")
)
