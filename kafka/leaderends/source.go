package leaderends

import (
	"context"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/internal/phrase"
	"baton/partition"
)

// Standby is what a Baton knows of the cluster while it is not the active controller.
type Standby interface {
	// View calls use with the standby cache and the registered brokers. It returns false if there is nothing to sample now. use must have
	// returned before a later call of Book.Claimed.
	View(use func(Cache, []cluster.Broker)) bool
}

// Cache has topics and the states of their partitions.
type Cache interface {
	TopicNames() []string
	// Topic returns the czxid of a topic's znode and its number of partitions, zeros if there is no such topic.
	Topic(name string) (created int64, partitions int)
	// TopicID returns the id of a topic that exists.
	TopicID(name string) cluster.TopicID
	// State returns the state of a topic's i-th partition.
	State(topic string, i int) api.StateRead
}

// source is where a round finds the partitions and their leaders.
type source interface {
	Cache
	// broker returns nil if the broker is offline.
	broker(id int32) *cluster.Broker
	// addresses returns those of all registered brokers, "" for one without the listener.
	addresses(listener string) []string
	// assigns reports whether a broker may be a replica of a topic's i-th partition.
	assigns(topic string, i int, broker int32) bool
}

// view calls use with the image of the term or the cache of the standby, and reports whether it did.
func (s *Sampler) view(ctx context.Context, use func(source)) bool {
	if s.o.Standby != nil {
		return s.o.Standby.View(func(c Cache, brokers []cluster.Broker) { use(standbySource{c, brokers}) })
	}
	return s.o.View(ctx, func(v planner.View) { use(termSource{v.Image}) }) == nil
}

type standbySource struct {
	Cache
	brokers []cluster.Broker
}

func (x standbySource) broker(id int32) *cluster.Broker {
	if i := slices.IndexFunc(x.brokers, func(b cluster.Broker) bool { return b.ID == id }); i >= 0 {
		return &x.brokers[i]
	}
	return nil
}

func (x standbySource) addresses(listener string) []string {
	return phrase.Each(x.brokers, func(b cluster.Broker) string { return addressOf(&b, listener) })
}

func addressOf(b *cluster.Broker, listener string) string {
	if e, ok := b.Endpoint(listener); ok {
		return e.Address()
	}
	return ""
}

// assignments is a Cache that also knows the replicas, as that of package zkstore does.
type assignments interface {
	Replicas(topic string, i int) []int32
}

func (x standbySource) assigns(topic string, i int, broker int32) bool {
	c, knows := x.Cache.(assignments)
	return !knows || slices.Contains(c.Replicas(topic, i), broker)
}

type termSource struct{ image *cluster.Image }

// TopicNames implements Cache.
func (x termSource) TopicNames() []string { return x.image.TopicNames() }

// Topic implements Cache.
func (x termSource) Topic(name string) (created int64, partitions int) {
	if t := x.image.Topic(name); t != nil {
		return t.Created, len(t.Partitions)
	}
	return 0, 0
}

// TopicID implements Cache.
func (x termSource) TopicID(name string) cluster.TopicID { return x.image.Topic(name).ID }

func (x termSource) addresses(listener string) []string {
	return phrase.Each(x.image.Brokers(), func(b *cluster.Broker) string { return addressOf(b, listener) })
}

// State implements Cache.
func (x termSource) State(topic string, i int) api.StateRead {
	p := &x.image.Topic(topic).Partitions[i]
	return api.StateRead{ID: partition.ID{Topic: topic, Number: p.Number}, Exists: p.Known, State: p.State, Zxid: p.Seen}
}

func (x termSource) broker(id int32) *cluster.Broker { return x.image.Broker(id) }

func (x termSource) assigns(topic string, i int, broker int32) bool {
	return slices.Contains(x.image.Topic(topic).Partitions[i].Assignment.Replicas, broker)
}
