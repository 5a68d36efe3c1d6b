package logstart

import (
	"strconv"
	"strings"
	"time"
)

// clockSkew is how far the clock of a broker may be ahead of Baton's.
const clockSkew = time.Minute

// The settings that let a replica delete records by itself.
const (
	policyKey = "cleanup.policy"
	ageKey    = "retention.ms"
	bytesKey  = "retention.bytes"
	tieredKey = "remote.storage.enable"
)

// retention is what a follower may delete of a topic. Each replica applies that at its own times, and to its own segments.
type retention struct {
	ms, bytes         int64 // negative: no limit
	compacted, tiered bool
}

// retentionOf takes the settings that apply on the follower. A setting that its release does not have deletes nothing.
func retentionOf(settings map[string]string) retention {
	limit := func(key string) int64 {
		n, err := strconv.ParseInt(settings[key], 10, 64)
		if err != nil || !strings.Contains(settings[policyKey], "delete") {
			return -1
		}
		return n
	}
	return retention{ms: limit(ageKey), bytes: limit(bytesKey), compacted: strings.Contains(settings[policyKey], "compact"),
		tiered: settings[tieredKey] == "true"}
}

// explainsAnyStart reports whether no log start proves a gap. Remote storage may have the records. Compaction alone does not move the start
// of a log, but it changes the age and size of segments, at other times on each replica.
func (r retention) explainsAnyStart() bool {
	return r.tiered || r.compacted && (r.ms >= 0 || r.bytes >= 0)
}

// explainsSize reports whether retention by size can have left a log. It never goes below its limit, but a truncation may follow.
func (r retention) explainsSize(bytes int64) bool { return r.bytes >= 0 && bytes >= r.bytes-r.bytes/10 }

// keepsSince returns the timestamp from which retention by time has deleted no record.
func (r retention) keepsSince(now time.Time) int64 {
	if r.ms < 0 {
		return 0
	}
	return max(now.Add(clockSkew).UnixMilli()-r.ms, 0)
}
