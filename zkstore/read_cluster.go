package zkstore

import (
	"context"
	"slices"
	"time"

	"baton/controller/api"
	"baton/partition"
)

// maxCacheLag is how far the standby cache may be behind for ReadCluster.
const maxCacheLag = 10 * time.Second

// ReadCluster reads what a claim would load, for questions of operators while another controller is active. only names the topics, nil
// means all. Those come from the standby cache if there is one.
func (s *Session) ReadCluster(ctx context.Context, only []string) (*api.Claimed, error) {
	st, c := s.unclaimed(), &api.Claimed{}
	var err error
	if c.Batons, err = s.ReadBatons(ctx); err != nil {
		return nil, err
	}
	if c.Deleting, err = s.ReadDeletions(ctx); err != nil {
		return nil, err
	}
	if c.Defaults, _, err = st.readDefaults(ctx); err != nil {
		return nil, err
	}
	if c.Forgotten, err = st.readForgotten(ctx); err != nil {
		return nil, err
	}
	if only == nil {
		if c.Demoted, err = st.readDemoted(ctx); err != nil {
			return nil, err
		}
		if c.Drained, err = st.readDrained(ctx); err != nil {
			return nil, err
		}
		if c.BadOwn, err = s.ReadBadOwnZnodes(ctx); err != nil {
			return nil, err
		}
	}
	read, err := s.readAllTopics(ctx, only, maxCacheLag)
	if c.Topics, c.States = read.Topics, read.States; err == nil && only == nil {
		c.Removed, err = s.listRemoved(ctx, c.Topics)
	}
	if err != nil {
		return nil, err
	}
	// States follow registrations. With an earlier list, a broker that has just returned would seem offline, and yet lead or be in sync.
	brokers, _, err := st.readBrokers(ctx)
	c.Brokers, c.BadBrokers, c.BadIDs = brokers.Brokers, brokers.Bad, brokers.BadIDs
	return c, err
}

// readAllTopics returns topics and states without a claim. They come from the standby cache if that is complete and at most maxLag behind.
// only names the topics, which are then read from ZooKeeper; nil means all.
func (s *Session) readAllTopics(ctx context.Context, only []string, maxLag time.Duration) (out api.TopicsChanged, err error) {
	cached := false
	s.withCache(func(f *standbyCache) {
		if cached = only == nil && f.img.complete && (f.img.upToDate() || time.Since(f.currentAt) <= maxLag); cached {
			out = f.img.copy()
		}
	})
	if cached {
		return out, nil
	}
	names, err := s.conn.List(ctx, pathTopics)
	if err != nil {
		return out, err
	}
	return s.unclaimed().topicsAtOnce(ctx, slices.DeleteFunc(names, func(name string) bool { return only != nil && !slices.Contains(only, name) }))
}

// copy returns all topics and states.
func (m *image) copy() api.TopicsChanged {
	topics, ids := m.reads(), make([]partition.ID, 0, m.partitions)
	for _, t := range topics {
		for _, p := range t.Partitions {
			ids = append(ids, partition.ID{Topic: t.Name, Number: p.Number})
		}
	}
	return api.TopicsChanged{Topics: topics, States: m.readStates(ids, time.Now())}
}

// HighestMinISR returns the highest min.insync.replicas of the topics and of the cluster's dynamic default, 0 if none is set.
func (s *Session) HighestMinISR(ctx context.Context) (highest int32, err error) {
	names, err := s.children(ctx, pathTopics)
	if err != nil {
		return 0, err
	}
	paths := append(mapped(names, topicConfigPath), pathBrokerDefaults)
	values := make([]int32, len(paths))
	err = s.conn.ReadMany(ctx, paths, topicsOfBatch, func(i int, n znode) {
		if value, _ := decodeMinISR(n.Data); value != nil { // ReadFacts reports invalid configurations
			values[i] = *value
		}
	})
	return slices.Max(values), err
}
