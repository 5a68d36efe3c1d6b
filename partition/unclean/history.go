package unclean

// DivergesAt returns the offset up to which two logs have the same records, as far as their histories show. known is
// false if the histories have no epoch in common. The rule is that of Kafka's followers (KIP-101): in the newest
// epoch that both logs have, the records come from the same leader, so the log with fewer of them has a prefix of the
// other's. Later records come from different leaders.
func DivergesAt(a, b Candidate) (offset int64, known bool) {
	if a.Log == nil || b.Log == nil {
		return 0, false
	}
	for i := len(a.History) - 1; i >= 0; i-- {
		for j := len(b.History) - 1; j >= 0; j-- {
			if a.History[i].Epoch == b.History[j].Epoch {
				return min(a.epochEnd(i), b.epochEnd(j)), true
			}
		}
	}
	return 0, false
}

// epochEnd returns the end offset of the i-th epoch of the history.
func (c *Candidate) epochEnd(i int) int64 {
	if i+1 < len(c.History) {
		return c.History[i+1].Offset
	}
	return c.Log.End
}
