package stall

import (
	"maps"
	"time"

	"baton/isr"
	"baton/partition"
)

// A broker that does not answer Baton may only be behind a firewall. If it left the ISRs then, it could not learn the new leader epochs,
// and would stop replicating. So its leaders are asked whether writes wait for it.

// WaitLimit is how long a record has to wait for a doubtful follower.
const WaitLimit = time.Second

// Followed is a reading of a partition that a doubtful broker follows. End was read before High.
type Followed struct {
	Epoch     int32
	ISR       isr.Set
	End, High int64
}

// MayWait reports whether the partition has uncommitted records, and an ISR that could shrink.
func (f *Followed) MayWait() bool { return f.High < f.End && len(f.ISR) > 2 }

// Copy identifies the log of a follower.
type Copy struct {
	Key
	Broker int32
}

// Awaited returns in which partitions writes wait for each doubtful broker. before and now are readings that are at least WaitLimit apart,
// and ends has the log ends of some other followers from between them. A broker that has fetched in any partition is missing.
func Awaited(doubtful isr.Set, before, now map[Key]Followed, ends map[Copy]int64) map[int32][]partition.ID {
	awaited, fetches := map[int32][]partition.ID{}, map[int32]bool{}
	for k, was := range before {
		is, read := now[k]
		if !read || is.Epoch != was.Epoch {
			continue
		}
		lags := func(b int32) bool { return b != k.Leader && !doubtful.Has(b) && ends[Copy{k, b}] < was.End }
		waits := was.MayWait() && is.High < was.End && !is.ISR.Any(lags)
		for _, b := range doubtful {
			switch {
			case !was.ISR.Has(b) || !is.ISR.Has(b):
			case is.High > was.High:
				fetches[b] = true
			case waits:
				awaited[b] = append(awaited[b], k.ID)
			}
		}
	}
	maps.DeleteFunc(awaited, func(b int32, _ []partition.ID) bool { return fetches[b] })
	return awaited
}
