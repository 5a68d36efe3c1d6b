package kernel

import (
	"cmp"
	"slices"

	"baton/controller/api"
	"baton/internal/ordered"
)

// If each return of a crashing broker began the wait of its partitions anew, they would never get a leader. So the times add up in which an
// in-sync replica was online and measured. They are kept by broker, because a record of each partition would not fit into /baton/brokers.

// period is a time in which partitions have waited for other replicas beside those of a broker.
type period struct{ from, until api.Millis }

const (
	// maxPeriods is how many periods are kept of one broker.
	maxPeriods = 32
	// saveWaitsEvery limits how much of a wait the next Baton misses if a broker fails together with the active one.
	saveWaitsEvery api.Millis = 10_000
)

// waitBegan returns since when partitions have waited beside the broker, never if none has.
func (p BrokerProgress) waitBegan() api.Millis {
	if p.Known != Never {
		return p.Known
	}
	return p.Acknowledged
}

// WaitInterrupted is called when a broker fails.
func (bh *History) WaitInterrupted(broker int32) {
	bh.addPeriod(broker, period{bh.ProgressOf(broker).waitBegan(), bh.ctx.Now})
}

// addPeriod keeps a period unless it is empty. Beyond the limit, one is moved to the end of the closest earlier one. It then counts for
// fewer partitions, so no wait gets shorter by that.
func (bh *History) addPeriod(broker int32, p period) {
	all := bh.of(broker).periods
	if len(all) > 0 {
		p.from = max(p.from, all[len(all)-1].until)
	}
	if p.from >= p.until {
		return
	}
	if all = append(all, p); len(all) > maxPeriods {
		closest := 1
		for i := 2; i < len(all); i++ {
			if all[i].from-all[i-1].until < all[closest].from-all[closest-1].until {
				closest = i
			}
		}
		all[closest-1].until += all[closest].until - all[closest].from
		all = slices.Delete(all, closest, closest+1)
	}
	bh.edit(broker).periods, bh.comparisons.record = all, bh.comparisons.record.afterChange()
}

// Waited returns for how long between two times partitions have waited beside any of some brokers, before these failed. Periods that
// overlap count once, because a partition has waited only once in that time.
func (bh *History) Waited(brokers []int32, from, until api.Millis) (sum api.Millis) {
	var all []period
	for _, b := range brokers {
		all = append(all, bh.of(b).periods...)
	}
	slices.SortFunc(all, func(a, b period) int { return cmp.Compare(a.from, b.from) })
	for _, p := range all {
		if begin, end := max(p.from, from), min(p.until, until); begin < end {
			sum, from = sum+end-begin, end
		}
	}
	return sum
}

// waitsAreUnsaved reports whether a wait has gone on for some time since the history was written.
func (bh *History) waitsAreUnsaved() bool {
	for _, r := range bh.brokers {
		if began := r.progress.waitBegan(); began != Never && bh.savedAt < began+bh.ctx.Settings.LogComparisonWait {
			return bh.ctx.Now >= bh.savedAt+saveWaitsEvery
		}
	}
	return false
}

// recordedPeriods returns the periods as /baton/brokers has them.
func (bh *History) recordedPeriods() (out []api.InterruptedWait) {
	for _, id := range ordered.Keys(bh.brokers) {
		for _, p := range bh.brokers[id].periods {
			out = append(out, api.InterruptedWait{ID: id, Began: bh.ctx.Now - p.from, For: p.until - p.from})
		}
	}
	return out
}
