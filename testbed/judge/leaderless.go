package judge

import "time"

// Bound returns the long wait, and what starting brokers, measurements and failovers may add to it.
func Bound(long time.Duration) time.Duration { return long + 2*time.Minute }

// Look is the truth about a partition at a moment.
type Look struct {
	HasLeader bool
	// InSyncOnline: the broker of an in-sync replica is registered, has opened its logs, and is not shutting down, and that log's directory
	// works. No controller can get a leader that works before.
	InSyncOnline bool
	// OperatorDecides: a row of the rare cases lets the partition wait for an operator.
	OperatorDecides bool
}

// Leaderless is the bound of class B for one partition: it has a leader when an in-sync replica has been online for the long wait and two
// minutes, added up over the outage. Only a leader resets that sum, so neither a flapping broker nor a failover does. The zero value is
// a partition that has a leader.
type Leaderless struct {
	online   time.Duration
	counting time.Time // when the last look was, if the time since then counts
	said     bool
}

// Observe takes the next look, which holds until the one after it. long is log.comparison.wait.ms. It returns a message once for each
// outage that exceeds the bound, and otherwise "".
func (l *Leaderless) Observe(partition string, now time.Time, long time.Duration, look Look) string {
	if look.HasLeader {
		*l = Leaderless{}
		return ""
	}
	if !l.counting.IsZero() {
		l.online += now.Sub(l.counting)
	}
	if l.counting = (time.Time{}); !look.InSyncOnline || look.OperatorDecides {
		return ""
	}
	if l.counting = now; l.said || l.online <= Bound(long) {
		return ""
	}
	l.said = true
	return B.Sprintf("%s has no leader, although an in-sync replica has been online for %v of its outage", partition, l.online)
}
