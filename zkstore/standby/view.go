package standby

import (
	"maps"
	"slices"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/partition"
	"baton/zkstore/internal/access"
)

// Cache gives read access to the standby cache. It may be behind ZooKeeper, because only a claim verifies it.
type Cache struct{ img *image }

// ViewCache calls use if the standby cache is complete, and reports whether it did. The cache is locked meanwhile, so use must be quick,
// and has returned before a claim takes the cache.
func (k *Keeper) ViewCache(use func(Cache)) (ok bool) {
	k.withCache(func(sc *standbyCache) {
		if ok = sc.img.complete; ok {
			use(Cache{sc.img})
		}
	})
	return ok
}

// Behind reports whether the controller is making a large change, which the cache does not have yet.
func (c Cache) Behind() bool {
	return c.img.watch != watching || len(c.img.waiting) >= access.ReadsOfBatch
}

// TopicNames returns the names of all topics in any order.
func (c Cache) TopicNames() []string { return slices.Collect(maps.Keys(c.img.topics)) }

// Topic returns the czxid of a topic's znode and its number of partitions, zeros if there is no such topic.
func (c Cache) Topic(name string) (created int64, partitions int) {
	if t := c.img.topics[name]; t != nil {
		return t.read.Created, len(t.states)
	}
	return 0, 0
}

// TopicID returns the id of a topic that exists.
func (c Cache) TopicID(name string) cluster.TopicID { return c.img.topics[name].read.ID }

// State returns the state of a topic's i-th partition, without its age. i must be below the topic's number of partitions.
func (c Cache) State(topic string, i int) api.StateRead {
	t := c.img.topics[topic]
	at, id := &t.states[i], partition.ID{Topic: t.read.Name, Number: t.read.Partitions[i].Number}
	return api.StateRead{ID: id, Exists: at.mzxid != 0 || at.bad != "", State: at.state, Zxid: at.mzxid, Bad: at.bad}
}

// Replicas returns the assignment of a topic's i-th partition. The caller must not change it.
func (c Cache) Replicas(topic string, i int) []int32 {
	return c.img.topics[topic].read.Partitions[i].Assignment.Replicas
}

// Copy returns all topics and states if the standby cache is complete, and at most maxLag behind.
func (k *Keeper) Copy(maxLag time.Duration) (out api.TopicsChanged, ok bool) {
	k.withCache(func(sc *standbyCache) {
		if ok = sc.img.complete && (sc.img.upToDate() || time.Since(sc.currentAt) <= maxLag); ok {
			out = sc.img.copy()
		}
	})
	return out, ok
}
