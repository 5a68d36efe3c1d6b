package zkstore

import (
	"context"
	"fmt"
	"iter"

	"baton/controller/api"
	"baton/partition"
	"baton/zkstore/internal/convert"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// Ten thousand small topics need a write each to be created or changed, and three to be deleted. These nearly always succeed, and may be
// repeated. So many of them share a multi, and only if that fails is each one made by itself, with all its cases.

// guess is a write with the operations that make it if ZooKeeper is as the planner knows it.
type guess struct {
	api.Write
	ops     []jute.MultiOp
	bytes   int   // at most
	version int32 // of its result
}

// guessOf returns false for a write that has to be made by itself.
func (c *commit) guessOf(w api.Write) (guess, bool) {
	var topic string
	var ops []jute.MultiOp
	content, version := 0, int32(0)
	switch b := w.Body.(type) {
	case api.CreateTopic:
		if b.ID.IsZero() || b.KeepsConfig || len(b.Partitions) > c.s.cfg.MaxBatch { // only an id tells whose topic it is after a lost reply
			return guess{}, false
		}
		data, config := znode.EncodeTopic(b.ID, b.Partitions, 0), znode.EncodeTopicConfig(b.Configs)
		topic, content = b.Name, len(data)+len(config)
		ops = []jute.MultiOp{c.s.tree.OpCreate(znode.TopicConfigPath(b.Name), config, 0), c.s.tree.OpCreate(znode.TopicPath(b.Name), data, 0)}
	case api.SetTopic:
		if len(b.Partitions) > c.s.cfg.MaxBatch {
			return guess{}, false
		}
		data := znode.EncodeTopic(b.ID, b.Partitions, b.Wanted)
		topic, content, version, ops = b.Name, len(data), b.Version+1, []jute.MultiOp{c.s.tree.OpSet(znode.TopicPath(b.Name), data, b.Version)}
	case api.MarkTopic:
		topic, ops = b.Topic, []jute.MultiOp{c.s.tree.OpCheck(znode.TopicPath(b.Topic), -1), c.s.tree.OpCreate(znode.MarkerPath(b.Topic), nil, 0)}
	case api.ConfirmMarker:
		topic, ops = b.Topic, []jute.MultiOp{c.s.tree.OpCheck(znode.TopicPath(b.Topic), -1), c.s.tree.OpCheck(znode.MarkerPath(b.Topic), -1)}
	case api.DeleteTopic:
		if b.Partitions == 0 || b.Partitions > c.s.cfg.MaxBatch/4 {
			return guess{}, false
		}
		var paths []string
		for n := range int32(b.Partitions) {
			id := partition.ID{Topic: b.Name, Number: n}
			paths = append(paths, znode.StatePath(id), znode.PartitionPath(id))
		}
		c.st.parents.forget(b.Name)
		paths = append(paths, lastOfTopic(b.Name)...)
		topic, ops = b.Name, append([]jute.MultiOp{c.s.tree.OpCheck(znode.TopicPath(b.Name), b.Version)}, c.s.tree.OpDeletes(paths)...)
	default:
		return guess{}, false
	}
	const ofOperation = 200 // with its path and its ACL, without the topic's name
	return guess{w, ops, content + len(ops)*(len(topic)+ofOperation), version}, true
}

// packGuesses iterates over the writes of each multi, and the number of its operations.
func (c *commit) packGuesses(all []guess) iter.Seq2[[]guess, int] {
	return func(yield func([]guess, int) bool) {
		for len(all) > 0 {
			n, ops, bytes := 1, len(all[0].ops), all[0].bytes
			for ; n < len(all) && ops+len(all[n].ops) <= c.s.cfg.MaxBatch && bytes+all[n].bytes <= znode.MaxRequest; n++ {
				ops, bytes = ops+len(all[n].ops), bytes+all[n].bytes
			}
			if !yield(all[:n], ops) {
				return
			}
			all = all[n:]
		}
	}
}

func (c *commit) writeGuesses(ctx context.Context, batch []guess) error {
	if len(batch) == 1 {
		return c.writeAndReport(ctx, batch[0].Write)
	}
	var ops []jute.MultiOp
	for _, g := range batch {
		ops = append(ops, g.ops...)
	}
	defer c.st.ownChanges.note(batch[0].Body)()
	a, err := c.attempt(ctx, fmt.Sprintf("%d writes of topics", len(batch)), ops...)
	if a.ok {
		c.done(convert.All(batch, func(g guess) api.Result {
			return api.Result{Seq: g.Seq, Outcome: api.Applied, Version: g.version}
		}))
		for _, g := range batch {
			c.afterResult(g.Body)
		}
		return nil
	}
	for i := 0; i < len(batch) && err == nil; i++ {
		err = c.writeAndReport(ctx, batch[i].Write)
	}
	return err
}
