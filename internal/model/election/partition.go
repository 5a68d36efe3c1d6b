package election

// Process says whether the process of a replica's broker has run since the replica was in sync.
type Process uint8

const (
	// Restarted: it has ended since, so the log may have lost records. This is also the answer if nothing proves otherwise.
	Restarted Process = iota
	// BeingAsked: the broker has registered again, and may only have lost its ZooKeeper session. Its answer is not due yet.
	BeingAsked
	// Running: the log has all committed records.
	Running
)
