package logstart

import (
	"context"
	"slices"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/internal/sleep"
	"baton/partition"
)

// retryPause follows a comparison that has no result, for example because a broker has not opened the log yet.
const retryPause = 500 * time.Millisecond

// RunAwaited compares the replicas that elections wait for, after each signal. It runs beside Run, whose rounds can take minutes.
func RunAwaited(ctx context.Context, o Options, signal <-chan struct{}) {
	w := newWatch(o)
	w.failedOnce = map[epoch.Broker]bool{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-signal:
		}
		for !w.compareAwaited(ctx) && sleep.For(ctx, retryPause) { //nolint:revive // the planner ends each wait
		}
	}
}

// compareAwaited reports whether all comparisons have a result.
func (w *watch) compareAwaited(ctx context.Context) bool {
	var all []replica
	var registered []cluster.Broker
	awaited := 0
	if w.View(ctx, func(v planner.View) {
		registered = brokersOf(v)
		for _, a := range v.AwaitedStarts() {
			awaited++
			if p := v.Image.Partition(a.ID); v.Image.Broker(p.State.Leader) != nil && p.State.Leader != a.Broker {
				all = append(all, newReplica(v, v.Image.Topic(a.ID.Topic), p, a.Broker))
			}
		}
	}) != nil {
		return true
	}
	slices.SortStableFunc(all, func(a, b replica) int { return partition.Compare(a.ID, b.ID) })
	defer w.openPeers()()
	w.addPeers(registered)
	w.compare(ctx, all)
	var read []api.GapRead
	for i := range all {
		if all[i].isNews() {
			read = append(read, all[i].GapRead)
		}
	}
	var silent []int32
	for _, b := range registered {
		if w.peers[b.ID].silent {
			silent = append(silent, b.ID)
		}
	}
	if len(read)+len(silent) > 0 {
		w.Found(api.GapsRead{Replicas: read, Silent: silent})
	}
	return len(read) == awaited
}
