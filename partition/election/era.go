package election

import "math"

// After an election that has given up records, some replicas still take these for committed. Their high watermarks must not decide a later
// election against the records that were acknowledged since. So such an election begins an era: its leader epoch is the next multiple of
// EraLength. Each record has its leader epoch, so it says itself whether it was written afterwards, and no Baton has to remember anything.

// EraLength is the number of leader epochs in an era.
const EraLength = 100_000

// Era returns the era of a leader epoch. A log without records is in the first one, which is 0.
func Era(leaderEpoch int32) int32 { return max(leaderEpoch, 0) / EraLength }

// NextEra returns the leader epoch of an election that gives up records, and would otherwise have the given one. The last eras are left to
// ordinary elections, because a partition gets no leader when its epochs are used up.
func NextEra(leaderEpoch int32) int32 {
	if leaderEpoch >= math.MaxInt32-100*EraLength {
		return leaderEpoch
	}
	return (Era(leaderEpoch) + 1) * EraLength
}

// Trust says what a replica's own high watermark proves.
type Trust uint8

const (
	// Trusted: no election has given up the records below it.
	Trusted Trust = iota
	// EarlierEra: an election may have given them up, so a leader need not have them. They yield only to a record of a later era.
	EarlierEra
	// Unproven: another controller may have elected uncleanly, which leaves no mark in the records.
	Unproven
	// OtherTopic: the log may be that of a deleted topic, so its leader epochs prove nothing either.
	OtherTopic
)

// TrustOutsideISR returns the trust in the log of a replica that is not in sync. It depends only on the partition's state, so that every
// Baton and every command finds the same.
func TrustOutsideISR(l Log, leaderEpoch int32, recovering bool) Trust {
	switch {
	case Era(l.Last.Min) < Era(leaderEpoch):
		return EarlierEra
	case recovering:
		return Unproven
	}
	return Trusted
}
