package quota

import (
	"maps"
	"math"
)

const (
	// bucketTTL is how long an unused bucket is kept, in milliseconds: one hour, as on brokers.
	bucketTTL = 3_600_000
	// minPrune is how many buckets there may be before unneeded ones are removed.
	minPrune = 64
	// maxWaitMS is the longest throttle time that a response can contain.
	maxWaitMS = math.MaxInt32
)

// bucket is the token bucket of one quota. It fills at the limit's rate up to its capacity. It can be below zero,
// because the partitions of one request are charged together.
type bucket struct {
	lastClient Client // the client that was charged last; its limit applies to the bucket
	tokens     float64
	refilledAt int64
}

func seconds(millis int64) float64 { return float64(millis) / 1000 }

func (b *bucket) refill(now, window int64, rate float64) {
	b.tokens = min(rate*seconds(window), b.tokens+rate*seconds(now-b.refilledAt))
	b.refilledAt = now
}

// waitMS returns the time until the bucket is not below zero. With a rate of 0 that never happens.
func (b *bucket) waitMS(rate float64) int64 {
	if rate <= 0 {
		return maxWaitMS
	}
	return int64(min(maxWaitMS, math.Round(-b.tokens/rate*1000)))
}

// prune removes buckets that are full, unused for an hour, or without a limit. It does so whenever their number has
// doubled.
func (l *Limiter) prune(now, window int64) {
	if len(l.buckets) < l.pruneAt {
		return
	}
	maps.DeleteFunc(l.buckets, func(owner Client, b *bucket) bool {
		rate, currentOwner, ok := l.limit(b.lastClient)
		if !ok || currentOwner != owner || now-b.refilledAt >= bucketTTL {
			return true
		}
		return b.tokens+rate*seconds(now-b.refilledAt) >= rate*seconds(window)
	})
	l.pruneAt = max(minPrune, 2*len(l.buckets))
}
