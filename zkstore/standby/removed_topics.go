package standby

import (
	"context"
	"maps"
	"slices"
	"sync"

	"baton/controller/api"
	"baton/internal/ordered"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// This file lets a Baton without the role record the topics that are removed by hand. Each controller deletes a topic only after a marker
// in /admin/delete_topics, and the standby cache gets the events of both in ZooKeeper's order. So it needs no guess to tell the two apart.

// markerHistory is what a standby cache knows of the markers.
type markerHistory struct {
	listed bool // they were listed after the watch was set
	used   bool // the last controller was no KRaft controller, which deletes topics without markers
	// marked has the topics that have had a marker. Kafka's controller finishes a deletion whose marker an operator has removed.
	marked map[string]bool
}

func (h *markerHistory) saw(topic string) {
	if h.marked == nil {
		h.marked = map[string]bool{}
	}
	h.marked[topic] = true
}

// endedTopic is a topic whose znode has disappeared.
type endedTopic struct {
	api.TopicRead
	byHand bool // and brokers may have its logs
}

// endOf is called for the event that a topic's znode was deleted. It returns nil if the image cannot tell why.
func (m *image) endOf(name string) *endedTopic {
	if m.reporter == nil {
		return nil
	}
	h, t := &m.reporter.markers, m.topics[name]
	marked := h.marked[name]
	delete(h.marked, name)
	if t == nil || m.watch != watching || !h.listed {
		return nil
	}
	return &endedTopic{t.read, h.used && !marked && t.started}
}

// endedTopics are those that RecordRemovedTopics has yet to handle, with the last end of each name.
type endedTopics struct {
	mu  sync.Mutex
	all map[string]*endedTopic
}

func (e *endedTopics) add(t *endedTopic) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.all == nil {
		e.all = map[string]*endedTopic{}
	}
	if t != nil {
		e.all[t.Name] = t
	}
}

func (e *endedTopics) pending() map[string]*endedTopic {
	e.mu.Lock()
	defer e.mu.Unlock()
	return maps.Clone(e.all)
}

func (e *endedTopics) done(t *endedTopic) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.all[t.Name] == t {
		delete(e.all, t.Name)
	}
}

// HasEndedTopics reports whether RecordRemovedTopics has work.
func (k *Keeper) HasEndedTopics() bool {
	k.ended.mu.Lock()
	defer k.ended.mu.Unlock()
	return len(k.ended.all) > 0
}

// RecordRemovedTopics brings /baton/removed up to date with the topics whose end the standby cache has seen. After an error, the next call
// continues.
func (k *Keeper) RecordRemovedTopics(ctx context.Context) error {
	pending := k.ended.pending()
	recorded, err := k.tree.ListOwn(ctx, znode.PathRemoved)
	if err != nil {
		return err
	}
	for _, name := range ordered.Keys(pending) {
		if t := pending[name]; t.byHand || slices.Contains(recorded, name) {
			if err := k.recordEnd(ctx, t); err != nil {
				return err
			}
		}
		k.ended.done(pending[name])
	}
	return nil
}

// maxSeenPartitions keeps a record within the size of a znode. Only the brokers of its partitions matter.
const maxSeenPartitions = 5000

// recordEnd replaces or deletes the record of an earlier topic of that name. A newer one is from the active Baton, which knows the states.
func (k *Keeper) recordEnd(ctx context.Context, t *endedTopic) error {
	path, record := znode.ChildPath(znode.PathRemoved, t.Name), api.RemovedTopic{ID: t.ID}
	for _, p := range t.Partitions[:min(len(t.Partitions), maxSeenPartitions)] {
		record.Partitions = append(record.Partitions, api.RemovedPartition{PartitionRead: p})
	}
	if t.Bad != "" && t.byHand { // the assignment is unknown, so any broker may have logs
		hosts, _, err := access.ReadOwn(ctx, k.tree, znode.PathHosts, znode.DecodeRecord[map[int32]znode.Host])
		if _, invalid := znode.BadZnode(err); invalid || err == nil && len(hosts) == 0 {
			return nil
		} else if err != nil {
			return err
		}
		record.Partitions = make([]api.RemovedPartition, 1)
		record.Partitions[0].Assignment.Replicas = ordered.Keys(hosts)
	}
	return k.tree.TransactUntilDone(ctx, "recording the end of topic "+t.Name, func() ([]jute.MultiOp, error) {
		if err := k.tree.Conn.CatchUp(ctx); err != nil { // the cache's server may be ahead
			return nil, client.Unless(client.NoNode, err)
		}
		read, err := k.tree.GetAll(ctx, []string{path, znode.PathRemoved, znode.TopicPath(t.Name), znode.PathClusterID}, k.tree.Conn.Read)
		if err != nil {
			return nil, err
		}
		old, dir, topic, id := read[0], read[1], read[2], read[3]
		ops := []jute.MultiOp{k.tree.OpCheck(znode.PathClusterID, -1)} // nothing is written into a tree that has lost its cluster
		switch {
		case !id.Exists || znode.CheckOwn(path, old) != nil || old.Stat.Mzxid > t.Created || !old.Exists && (!t.byHand || topic.Exists):
			return nil, nil
		case !t.byHand || topic.Exists:
			return append(ops, k.tree.OpDelete(path, old.Stat.Version)), nil
		case !dir.Exists:
			ops = append(ops, k.tree.OpCreate(znode.PathRemoved, nil, 0))
		}
		return append(ops, k.tree.OpPut(path, old, znode.EncodeRemoved(record))), nil
	})
}
