package zkstore

import (
	"context"
	"slices"
	"time"

	"baton/partition"
	"baton/planner"
)

// maxCacheLag is how far the standby cache may be behind for ReadCluster.
const maxCacheLag = 10 * time.Second

// ReadCluster reads what a claim would load, for questions of operators while another controller is active. only names the topics, nil means all. Those
// come from the standby cache if there is one.
func (s *Session) ReadCluster(ctx context.Context, only []string) (*planner.Claimed, error) {
	st := s.unclaimed()
	brokers, _, err := st.readBrokers(ctx)
	if err != nil {
		return nil, err
	}
	c := &planner.Claimed{Brokers: brokers.Brokers, BadBrokers: brokers.Bad, BadIDs: brokers.BadIDs}
	if c.Batons, err = s.ReadBatons(ctx); err != nil {
		return nil, err
	}
	if c.Deleting, err = s.ReadDeletions(ctx); err != nil {
		return nil, err
	}
	if c.Defaults, _, err = st.readDefaults(ctx); err != nil {
		return nil, err
	}
	if only == nil && s.copyCache(c) {
		return c, nil
	}
	names, err := s.children(ctx, pathTopics)
	if err != nil {
		return nil, err
	}
	news, err := st.topicsAtOnce(ctx, slices.DeleteFunc(names, func(name string) bool { return only != nil && !slices.Contains(only, name) }))
	c.Topics, c.States = news.Topics, news.States
	return c, err
}

// copyCache adds the topics and states of the standby cache. It returns false if that is incomplete or far behind.
func (s *Session) copyCache(c *planner.Claimed) bool {
	f := s.currentFollower()
	if f == nil {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.img == nil || !f.img.complete || !f.img.upToDate() && time.Since(f.currentAt) > maxCacheLag {
		return false
	}
	c.Topics = f.img.reads()
	ids := make([]partition.ID, 0, f.img.partitions)
	for _, t := range c.Topics {
		for _, p := range t.Partitions {
			ids = append(ids, partition.ID{Topic: t.Name, Number: p.Number})
		}
	}
	c.States = f.img.readStates(ids, time.Now())
	return true
}

// HighestMinISR returns the highest min.insync.replicas of the topics and of the cluster's dynamic default, 0 if none is set.
func (s *Session) HighestMinISR(ctx context.Context) (highest int32, err error) {
	names, err := s.children(ctx, pathTopics)
	if err != nil {
		return 0, err
	}
	paths := append(mapped(names, topicConfigPath), pathBrokerDefaults)
	values := make([]int32, len(paths))
	err = s.getMany(ctx, paths, topicsOfBatch, func(i int, n node) {
		if value, _ := decodeMinISR(n.data); value != nil { // ReadFacts reports invalid configurations
			values[i] = *value
		}
	})
	return slices.Max(values), err
}
