package zkstore

import (
	"context"
	"fmt"
	"sync"

	"baton/controller/api"
	"baton/internal/ordered"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// creation is one operation of createStates with its purpose.
type creation struct {
	op    jute.MultiOp
	item  *stateItem // nil: the parent of a topic's partitions
	topic string
	state bool // the state itself, not its parent
}

// createStates creates state znodes and their missing parents in one multi.
func (c *commit) createStates(ctx context.Context, items []*stateItem) error {
	missing := c.st.parents.missing(items)
	unknowns, parentReads := 0, 0
	for len(items) > 0 {
		if unknowns >= splitAfter && len(items) > 1 {
			half := len(items) / 2
			if err := c.createStates(ctx, items[:half]); err != nil {
				return err
			}
			items, unknowns = items[half:], 0
			continue
		}
		if unknowns > maxAttempts {
			c.failItems(items, errUnstable)
			return nil
		}
		what := c.creations(items, missing)
		a, err := c.attempt(ctx, fmt.Sprintf("creating %d states", len(items)),
			convert.All(what, func(one creation) jute.MultiOp { return one.op })...)
		switch {
		case err != nil:
			return err
		case a.ok:
			c.report(items, func(int) api.Result { return applied(0) }) // a new znode's version
			return nil
		case a.unknown:
			unknowns++
			for _, it := range items {
				it.maybeCreated = true
			}
			if items, err = c.readBack(ctx, items, c.outcomeOfCreate); err == nil {
				err = c.findParents(ctx, items, missing)
			}
		case a.failed < 0:
			c.failItems(items, a.err)
			return nil
		case a.class == client.NodeExists && what[a.failed].state:
			// Others of the batch may exist, too: all are read in one round trip.
			items, err = c.readBack(ctx, items, c.outcomeOfCreate)
		case a.class == client.NodeExists, a.class == client.NoNode:
			parentReads++
			items, err = c.parentsChanged(ctx, items, missing, what[a.failed], a, parentReads)
		default:
			items = c.dropFailed(items, what[a.failed], a.err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// creations lists the operations, parents first.
func (c *commit) creations(items []*stateItem, missing map[string]bool) (what []creation) {
	begun := map[string]bool{}
	for _, it := range items {
		t := it.id.Topic
		if missing[t] && !begun[t] {
			begun[t] = true
			what = append(what, creation{op: c.s.tree.OpCreate(znode.PartitionsPath(t), nil, 0), topic: t})
		}
		if it.parent || missing[t] {
			what = append(what, creation{op: c.s.tree.OpCreate(znode.PartitionPath(it.id), nil, 0), item: it, topic: t})
		}
		what = append(what, creation{op: c.s.tree.OpCreate(znode.StatePath(it.id), znode.EncodeState(it.state), 0), item: it, topic: t,
			state: true})
	}
	return what
}

// parentsChanged finds out which parents exist after the create of a parent or below a parent failed. If a topic's partitions znode
// exists, its children may exist or not: another batch of the same new topic may have created it a moment ago.
func (c *commit) parentsChanged(ctx context.Context, items []*stateItem, missing map[string]bool,
	cause creation, a attempt, parentReads int) ([]*stateItem, error) {
	switch {
	case cause.item == nil && a.class == client.NoNode:
		return c.dropFailed(items, cause, errNoTopic), nil
	case cause.item == nil && len(missing) == 1:
		missing[cause.topic] = false
		return items, nil
	case parentReads > parentRounds:
		return c.dropFailed(items, cause, a.err), nil
	}
	return items, c.findParents(ctx, items, missing)
}

// dropFailed reports what cannot be created: one item, or all items of a topic.
func (c *commit) dropFailed(items []*stateItem, cause creation, err error) []*stateItem {
	var rest, bad []*stateItem
	for _, it := range items {
		if it == cause.item || (cause.item == nil && it.id.Topic == cause.topic) {
			bad = append(bad, it)
		} else {
			rest = append(rest, it)
		}
	}
	c.failItems(bad, err)
	return rest
}

// findParents reads which parents exist.
func (c *commit) findParents(ctx context.Context, items []*stateItem, missing map[string]bool) error {
	topics := ordered.Keys(missing)
	paths := convert.All(topics, znode.PartitionsPath)
	for _, it := range items {
		paths = append(paths, znode.PartitionPath(it.id))
	}
	nodes, err := c.reads.Znodes(ctx, paths, access.ReadsOfBatch)
	if err != nil {
		return err
	}
	for i, t := range topics {
		missing[t] = !nodes[i].Exists
	}
	for i, it := range items {
		it.parent = !nodes[len(topics)+i].Exists
	}
	return nil
}

// parents has the topics whose partitions znode an earlier batch has created or is about to create. Later batches do not create it
// again, because ZooKeeper applies the requests of a session in their order. If the earlier batch fails, the later ones fail too and
// read which parents exist.
type parents struct {
	mu sync.Mutex
	of map[string]bool // only a hint: a wrong entry costs a failed multi, never a wrong result
}

// maxParents limits the number of topics in parents.
const maxParents = 10_000

// missing returns the items' topics, true for those whose partitions znode the caller has to create.
func (p *parents) missing(items []*stateItem) map[string]bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	missing := map[string]bool{}
	for _, it := range items {
		missing[it.id.Topic] = !p.of[it.id.Topic]
	}
	if p.of == nil || len(p.of)+len(missing) > maxParents {
		p.of = map[string]bool{}
	}
	for t := range missing {
		p.of[t] = true
	}
	return missing
}

// forget removes a deleted topic.
func (p *parents) forget(topic string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.of, topic)
}

// outcomeOfCreate: a state with the epoch of this claim was written by this claim. The outcome is not known if no state exists.
func (c *commit) outcomeOfCreate(it *stateItem, found api.StateRead) (r api.Result, known bool) {
	switch {
	case !found.Exists:
		return r, false
	case found.Bad == "" && found.State.SameZnode(it.state) && (it.maybeCreated || found.State.ControllerEpoch == c.st.fence.Epoch):
		return applied(int32(found.State.PartitionEpoch)), true
	}
	return api.Result{Outcome: api.Conflict, Found: &found, Reason: "found a state already"}, true
}
