package zkstore

import (
	"context"
	"time"

	"baton/controller/api"
	"baton/partition"
	"baton/partition/loss"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// An election that loses records, or may, is recorded in /baton/losses before its state is written. Otherwise a Baton that ends between
// the two writes would leave no trace of it. The next claim removes the entries of elections that were not written after all.

// recordWait is how long elections wait for their record. A znode that cannot be written must not keep partitions offline.
const recordWait = 5 * time.Second

// recordLosses records the elections among some writes. After a failure, the active Baton tries again when it has their results.
func (st *Store) recordLosses(ctx context.Context, writes []api.Write) {
	var elections []loss.Update
	now := time.Now().UTC().Truncate(time.Millisecond)
	for _, w := range writes {
		if w.Outage != nil {
			elections = append(elections, w.Outage.At(now))
		}
		if w.Loss != nil {
			e := w.Loss.Entry()
			e.When = now
			elections = append(elections, loss.Proposed(e))
		}
	}
	if len(elections) == 0 {
		return
	}
	limited, cancel := context.WithTimeout(ctx, recordWait)
	defer cancel()
	if err := st.s.Records.ChangeLosses(limited, func(l *loss.Record) { *l = l.With(elections...) }); err != nil && ctx.Err() == nil {
		st.s.log.Warn("cannot record the possible losses of elections before their states are written", zap.Error(err))
	}
}

// loadLosses adds what earlier elections have left open or given up. An unreadable record is reported with Baton's other znodes.
func (st *Store) loadLosses(ctx context.Context, c *api.Claimed) error {
	stored, err := st.s.Records.ReadLosses(ctx)
	if _, unreadable := znode.BadZnode(err); unreadable || err == nil && len(stored.List)+len(stored.Unlisted) == 0 {
		return nil
	}
	if err != nil {
		return err
	}
	isCurrent := currentStates(c, stored)
	made := stored.WithoutUnmade(isCurrent)
	if len(made.List) < len(stored.List) {
		if err := st.s.Records.ChangeLosses(ctx, func(l *loss.Record) { *l = l.WithoutUnmade(isCurrent) }); err != nil {
			st.s.log.Warn("cannot remove the possible losses of elections that were not written", zap.Error(err))
		}
	}
	c.PassedOver = made.PassedOver(time.Now())
	return nil
}

// currentStates returns a function that reports whether a recorded partition still has the state that an election was to replace.
func currentStates(c *api.Claimed, stored loss.Record) func(partition.ID, loss.Election) bool {
	created, epochs := map[string]int64{}, map[partition.ID]int32{}
	for _, e := range stored.List {
		created[e.Topic], epochs[e.ID()] = 0, -1
	}
	for i := range c.Topics {
		if _, recorded := created[c.Topics[i].Name]; recorded {
			created[c.Topics[i].Name] = c.Topics[i].Created
		}
	}
	for i := range c.States {
		if _, recorded := epochs[c.States[i].ID]; recorded && c.States[i].Bad == "" {
			epochs[c.States[i].ID] = int32(c.States[i].State.LeaderEpoch)
		}
	}
	return func(id partition.ID, e loss.Election) bool {
		return e.Created != 0 && e.Created == created[id.Topic] && e.LeaderEpoch == epochs[id]
	}
}
