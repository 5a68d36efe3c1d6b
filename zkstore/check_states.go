package zkstore

import (
	"context"
	"slices"
	"time"

	"baton/controller/api"
	"baton/internal/sleep"
	"baton/partition"
	"baton/zkstore/internal/client"

	"go.uber.org/zap"
)

// A standby does not watch states during a large change, and checks all of them afterwards for changes by hand (cache_log.go). If it claims before it
// has finished, the check continues under the claim. Until then, such a state is like one that was changed by hand just after the claim: a write that is
// based on the earlier one fails.

// checkAfter is how long the check waits after a claim, so that brokers are sent their states first.
const checkAfter = time.Second

// uncheckedState is a state that a claim has taken from the standby cache.
type uncheckedState struct {
	id    partition.ID
	mzxid int64 // 0: it did not exist
}

// stateCheck is the rest of a check.
type stateCheck struct {
	states []uncheckedState
	rate   int // states per second
}

// remainingCheck returns what a verified image has not checked.
func (m *image) remainingCheck() stateCheck {
	c := stateCheck{states: make([]uncheckedState, 0, m.uncheckedStates()), rate: m.rate}
	for _, name := range m.unchecked {
		if t := m.topics[name]; t != nil {
			for i := range t.states {
				c.states = append(c.states, uncheckedState{partition.ID{Topic: name, Number: t.read.Partitions[i].Number}, t.states[i].mzxid})
			}
		}
	}
	return c
}

// statesChanged has the planner read states again, as if their leaders had written them.
func (r *runner) statesChanged(ids []partition.ID) {
	slices.SortFunc(ids, partition.Compare)
	r.sink(api.ISRChanged{Partitions: ids, Bad: r.st.delivered.isrChanges.bad})
}

// checkStates has Run report the states that were different at the claim. It returns when all are read, or the claim has ended.
func (st *Store) checkStates(ctx context.Context, c stateCheck) {
	r := st.s.newBulkReader(client.ManyReads)
	defer r.Close()
	claim, pause := st.s.claimed.Load(), checkAfter
	for batch := range slices.Chunk(c.states, readsOfBatch) {
		if !sleep.For(ctx, pause) {
			return
		}
		pause = time.Duration(len(batch)) * time.Second / time.Duration(c.rate)
		found, err := r.states(ctx, mapped(batch, func(s uncheckedState) partition.ID { return s.id }))
		if err != nil {
			return // the session has ended
		}
		var changed []partition.ID
		for i, s := range found {
			if s.Zxid != batch[i].mzxid && s.Zxid < claim {
				changed = append(changed, s.ID)
			}
		}
		if len(changed) > 0 {
			st.s.log.Info("partition states differ from the standby cache, reading them again", zap.String("first", statePath(changed[0])), zap.Int("states", len(changed)))
			st.request(func(d *pendingReads) { d.states = append(d.states, changed...) })
		}
	}
}
