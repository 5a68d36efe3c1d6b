package zkstore

import (
	"context"
	"fmt"
	"slices"

	"baton/controller/api"
	"baton/isr"
	"baton/partition"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// stateItem is one state znode to write. It belongs to one batch, and leaves it when its result is reported.
type stateItem struct {
	seq   uint64
	id    partition.ID
	state partition.State
	// maybeCreated: an earlier multi that creates the znode has an unknown outcome.
	maybeCreated bool
	// parent: the parent znode has to be created, as far as is known.
	parent bool
}

// size is the largest size of one operation of the item in a multi, without the chroot. Paths and contents are encoded batch by
// batch, so that the first batch is sent at once.
func (it *stateItem) size() int {
	size := 256 + len(it.id.Topic) + 11*len(it.state.ISR)
	if it.state.Leader == isr.NoLeader {
		size += 100 + 11*len(it.state.DamagedReplicas()) // Baton's own key
	}
	return size
}

// report reports the results of a batch.
func (c *commit) report(items []*stateItem, result func(i int) api.Result) {
	out := make([]api.Result, len(items))
	for i, it := range items {
		out[i] = result(i)
		out[i].Seq = it.seq
	}
	c.done(out)
}

func (c *commit) failItems(items []*stateItem, err error) {
	c.report(items, func(i int) api.Result { return failed(znode.StatePath(items[i].id), err) })
}

// setStates writes state znodes in one multi. After a version conflict it reads the whole batch at once, because others may have
// changed too. It reports the conflicts and sends the rest again. Each item gets one result, unless there is an error.
func (c *commit) setStates(ctx context.Context, items []*stateItem) error {
	stalled, unknowns := 0, 0
	for len(items) > 0 {
		if unknowns >= splitAfter && len(items) > 1 {
			half := len(items) / 2
			if err := c.setStates(ctx, items[:half]); err != nil {
				return err
			}
			items, unknowns = items[half:], 0
			continue
		}
		if max(unknowns, stalled) > maxAttempts {
			c.failItems(items, errUnstable)
			return nil
		}
		a, err := c.attempt(ctx, fmt.Sprintf("setting %d states", len(items)), c.s.opsOfSets(items)...)
		switch {
		case err != nil:
			return err
		case a.ok:
			c.report(items, func(i int) api.Result { return applied(a.results[i].Version) })
			return nil
		case a.unknown:
			unknowns++
			items, err = c.readBack(ctx, items, outcomeOfSet)
		case a.failed < 0:
			c.failItems(items, a.err)
			return nil
		case a.class == client.BadVersion || a.class == client.NoNode:
			before := len(items)
			items, err = c.readBack(ctx, items, outcomeOfSet)
			if stalled++; len(items) < before {
				stalled = 0
			}
		default:
			c.failItems(items[a.failed:a.failed+1], a.err)
			items = slices.Concat(items[:a.failed], items[a.failed+1:])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *Session) opsOfSets(items []*stateItem) []jute.MultiOp {
	ops, sets := make([]jute.MultiOp, len(items)), make([]setState, len(items))
	for i, it := range items {
		sets[i] = setState{chroot: s.cfg.Chroot, stateItem: it}
		ops[i] = jute.MultiOp{Op: jute.OpSetData, Request: &sets[i]}
	}
	return ops
}

// outcomeOfSet compares the znode with the state that was to be written. The same content one version later is this write, whose
// answer was lost. The outcome is not known if the znode still has the expected version.
func outcomeOfSet(it *stateItem, found api.StateRead) (r api.Result, known bool) {
	valid := found.Exists && found.Bad == "" // an unreadable znode has the zero value as its state, and is never overwritten
	switch version := found.State.PartitionEpoch; {
	case valid && version == it.state.PartitionEpoch:
		return r, false
	case valid && version == it.state.PartitionEpoch+1 && found.State.SameZnode(it.state):
		return applied(int32(version)), true
	}
	return api.Result{Outcome: api.Conflict, Found: &found, Reason: "found another version"}, true
}

// readBack reads all znodes of a batch, reports the results that are known, and returns the items that have to be sent again.
func (c *commit) readBack(ctx context.Context, items []*stateItem, outcome func(*stateItem, api.StateRead) (api.Result, bool)) ([]*stateItem, error) {
	found, err := c.reads.States(ctx, convert.All(items, func(it *stateItem) partition.ID { return it.id }))
	if err != nil {
		return nil, err
	}
	var rest []*stateItem
	var out []api.Result
	for i, it := range items {
		if r, known := outcome(it, found[i]); known {
			r.Seq = it.seq
			out = append(out, r)
		} else {
			rest = append(rest, it)
		}
	}
	if len(out) > 0 {
		c.done(out)
	}
	return rest, nil
}

// setState replaces a state znode. It is encoded without making its path and its content first.
type setState struct {
	jute.Record // only Append is used
	chroot      string
	*stateItem
}

// Append writes a jute.SetDataRequest.
func (s *setState) Append(b []byte) []byte {
	at := len(b)
	b = client.WithLength(znode.AppendStatePath(jute.AppendInt(b, 0), s.chroot, s.id), at)
	at = len(b)
	b = client.WithLength(znode.AppendState(jute.AppendInt(b, 0), s.state), at)
	return jute.AppendInt(b, int32(s.state.PartitionEpoch))
}
