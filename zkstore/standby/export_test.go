package standby

import (
	"maps"
	"slices"
	"time"

	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
)

const (
	VerifyWithin    = verifyWithin
	WatchAgainAfter = watchAgainAfter
	ReviewAfter     = reviewAfter
	ReviewQuiet     = reviewQuiet
)

var ErrNoAddWatch = errNoAddWatch

func (k *Keeper) Tree() *access.Tree { return k.tree }

// DropTopic removes a topic from the cache alone.
func (k *Keeper) DropTopic(name string) {
	k.withCache(func(sc *standbyCache) { sc.img.mergeTopic(name, jute.Znode{}) })
}

// FallBehind sets for how long the cache has not matched its server.
func (k *Keeper) FallBehind(by time.Duration) {
	k.withCache(func(sc *standbyCache) { sc.currentAt = time.Now().Add(-by) })
}

// HoldPause reports whether the cache has no watch on states. It then sets none before a claim or EndPause.
func (k *Keeper) HoldPause() (found bool) {
	k.withCache(func(sc *standbyCache) {
		if found = sc.img.watch == paused && len(sc.inFlight) == 0; found {
			sc.img.promisedAt, sc.img.listedAt = time.Now().Add(time.Hour), time.Now().Add(time.Hour)
		}
	})
	return found
}

// EndPause lets a pause end as if the last promise had just been seen.
func (k *Keeper) EndPause() {
	k.withCache(func(sc *standbyCache) { sc.img.promisedAt = time.Now(); client.Signal(sc.wake) })
}

// Brokers returns the brokers whose registrations the reporter knows.
func (k *Keeper) Brokers() (ids []int32) {
	k.withCache(func(sc *standbyCache) { ids = slices.Sorted(maps.Keys(sc.img.reporter.brokers)) })
	return ids
}

// Progress returns how many entries of the write log were read, and how many states were ever marked.
func (k *Keeper) Progress() (entriesRead, statesMarked int) {
	k.withCache(func(sc *standbyCache) { entriesRead, statesMarked = sc.img.entries.read, sc.img.states.marked })
	return entriesRead, statesMarked
}
