package zkstore

import (
	"context"
	"slices"
	"time"

	"baton/controller/api"
	"baton/internal/sleep"
	"baton/partition"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/standby"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// A standby does not watch states during a large change, and checks all of them afterwards for changes by hand (standby/log.go). If it
// claims before it has finished, the check continues under the claim. Until then, such a state is like one that was changed by hand just
// after the claim: a write that is based on the earlier one fails.

// checkAfter is how long the check waits after a claim, so that brokers are sent their states first.
const checkAfter = time.Second

// statesChanged has the planner read states again, as if their leaders had written them.
func (r *runner) statesChanged(ids []partition.ID) {
	slices.SortFunc(ids, partition.Compare)
	r.sink(api.ISRChanged{Partitions: ids, Bad: r.st.delivered.isrChanges.bad})
}

// checkStates has Run report the states that were different at the claim. It returns when all are read, or the claim has ended.
func (st *Store) checkStates(ctx context.Context, c standby.StateCheck) {
	r := st.s.tree.NewBulkReader(client.ManyReads)
	defer r.Close()
	claim, pause := st.s.claimed.Load(), checkAfter
	for batch := range slices.Chunk(c.States, access.ReadsOfBatch) {
		if !sleep.For(ctx, pause) {
			return
		}
		pause = time.Duration(len(batch)) * time.Second / time.Duration(c.Rate)
		found, err := r.States(ctx, convert.All(batch, func(s standby.UncheckedState) partition.ID { return s.ID }))
		if err != nil {
			return // the session has ended
		}
		var changed []partition.ID
		for i, s := range found {
			if s.Zxid != batch[i].Mzxid && s.Zxid < claim {
				changed = append(changed, s.ID)
			}
		}
		if len(changed) > 0 {
			st.s.log.Info("partition states differ from the standby cache, reading them again", zap.String("first", znode.StatePath(changed[0])),
				zap.Int("states", len(changed)))
			st.request(func(d *pendingReads) { d.states = append(d.states, changed...) })
		}
	}
}
