package job

import (
	"slices"

	"baton/isr"
)

const (
	// SmallReplica is the size below which a copy gets no throttle. With one, it would wait for seconds behind the large ones.
	SmallReplica = 10_000_000
	// spareRate is what the copies to a broker get at least besides their traffic, in bytes a second.
	spareRate = 1_000_000
	// rateUnit rounds the lowest rate, so that not each new measurement of the traffic changes a broker's configuration.
	rateUnit = 100_000
)

// LowestRate returns the rate at which the copies to a broker still end, even if no Baton is left to raise it. traffic is that of their
// partitions.
func LowestRate(traffic int64) int64 { return spareRate + (traffic*3/2+rateUnit-1)/rateUnit*rateUnit }

// Pace is how much of its rate a job allows itself.
type Pace struct {
	Rate     int64 // the operator's limit
	Halvings int
	Waits    bool
}

// RateFor returns the rate of a receiver whose running copies have some traffic.
func (p Pace) RateFor(traffic int64) int64 {
	rate := p.Rate >> p.Halvings
	if p.Waits {
		rate = 0
	}
	return min(p.Rate, max(rate, LowestRate(traffic)))
}

// Arrived reports whether all replicas of After are in sync, so that the reassignment can end.
func (s *Step) Arrived(inSync isr.Set) bool { return isr.Set(s.After).SubsetOf(inSync) }

// Lagging returns a replica that stays and is not in sync. The reassignment could not end without it.
func (s *Step) Lagging(inSync isr.Set) (broker int32, found bool) {
	for _, b := range s.After {
		if slices.Contains(s.Before, b) && !inSync.Has(b) {
			return b, true
		}
	}
	return 0, false
}

// MayTakeBack reports whether a running step may return to Before, and how many of these replicas have to be in sync then. If fewer than
// minISR are, the step finishes instead, because its new replicas are needed. A step that cannot finish returns as long as no in-sync
// replica is lost by that.
func (s *Step) MayTakeBack(inSync isr.Set, minISR int, canFinish bool) (needed int, ok bool) {
	needed = max(min(minISR, len(s.Before)), 1)
	if !canFinish {
		needed = min(needed, len(inSync))
	}
	return needed, len(inSync)-len(without(inSync, s.Before)) >= needed
}
