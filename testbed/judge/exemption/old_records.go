package exemption

// These allow a leader to lack its oldest records, although another replica has them. Each use is one such replica.
var (
	GapUnknown = losses.row("gap-not-known-yet", Price,
		"An election after a failure, or for a controlled shutdown, can choose a replica that has returned [without its oldest "+
			"records](../how/log-comparison.md#the-start-of-logs) seconds before.",
		"Such an election must not wait until Baton has read where the logs start.")
	NewestFirst = losses.row("newest-records-first", Price,
		"After an outage of all in-sync replicas, a longer log leads even if it lacks the oldest records.",
		"One of the two ends has to be given up. Baton can prove a gap only beside a leader that has the records.")
	LikeDeletion = losses.row("gap-looks-like-a-deletion", Physics,
		"If only one replica has carried out a DeleteRecords request before a failure, the deleted records can be read again, and "+
			"Baton reports that this replica lacks its oldest records.",
		"Its log looks like one that has lost segments.")
)
