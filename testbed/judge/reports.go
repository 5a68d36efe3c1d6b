package judge

// Baton's reports are judged in both directions: it hides no loss of which it had evidence, and claims none that has not happened.

// Report is what Baton says about the records of a partition, in /baton/losses, /baton/brokers and the partition's state.
type Report struct {
	Certain int64 // so many records are lost at least
	// Possible: records may have been lost, for another reason than Uncompared. A line for a whole outage counts for its partitions.
	Possible bool
	// Uncompared: an election has stopped waiting for a replica, or has not waited, and no comparison has ruled out a loss since.
	Uncompared bool
	// Damaged: Baton has marked a replica as damaged, or has recorded that a log in the cluster has lost records.
	Damaged bool
}

// Evidence is why Baton had to know of a loss, or of its risk.
type Evidence string

// Without one of these, a loss is invisible, and needs no report.
const (
	NoEvidence Evidence = ""
	// BelowHighWatermark: a high watermark that the electing Baton knew covers a lost record.
	BelowHighWatermark Evidence = "a known high watermark covers them"
	// ShortLogSeen: Baton had proof that some log has lost records in this outage, and no in-sync replica of the partition has kept running.
	ShortLogSeen Evidence = "a log has provably lost records in this outage"
	// PassedOver: the election went on without a replica that had a lost record.
	PassedOver Evidence = "the election has passed over a replica that had them"
)

// Fate is the truth about the records of a partition, from the brokers' logs.
type Fate struct {
	// Committed counts the records that have been below a high watermark, and that a later leader has lacked. Acknowledged counts those of
	// them whose producers have got an answer.
	Committed, Acknowledged int64
	Evidence                Evidence // for the acknowledged ones
	// LogsIntact: no log in the cluster has lost anything so far, and no leader has lacked a committed record.
	LogsIntact bool
}

// Hidden returns a message if Baton keeps quiet about a loss of which it had evidence, and otherwise "". Ask when the leader that lacks the
// records has begun to lead, or later, but before an operator confirms the loss.
func Hidden(partition string, f Fate, r Report) string {
	if f.Acknowledged == 0 || f.Evidence == NoEvidence || r.Certain > 0 || r.Possible || r.Uncompared {
		return ""
	}
	return A.Sprintf("%s has lost %d acknowledged records without a report, although %s", partition, f.Acknowledged, f.Evidence)
}

// Invented returns a message if Baton claims more than has happened, and otherwise "".
func Invented(partition string, f Fate, r Report) string {
	switch {
	case r.Certain > f.Committed:
		return A.Sprintf("Baton says that %s has certainly lost %d records, but it has lost %d committed ones", partition, r.Certain, f.Committed)
	case f.LogsIntact && r.Damaged:
		return A.Sprintf("Baton says of %s that a log has lost records, although no log has lost anything", partition)
	case f.LogsIntact && r.Possible:
		return C.Sprintf("Baton reports a possible loss in %s, although no log has lost anything, and it has compared all replicas", partition)
	}
	return ""
}
