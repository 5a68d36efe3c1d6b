package zkstore

import (
	"context"
	"slices"
	"time"

	"baton/controller/api"
	"baton/zkstore/znode"
)

// maxCacheLag is how far the standby cache may be behind for ReadCluster.
const maxCacheLag = 10 * time.Second

// ReadCluster reads what a claim would load, for questions of operators while another controller is active. only names the topics, nil
// means all. Those come from the standby cache if there is one.
func (s *Session) ReadCluster(ctx context.Context, only []string) (*api.Claimed, error) {
	st, c := s.unclaimed(), &api.Claimed{}
	var err error
	if c.Batons, err = s.Reader.ReadBatons(ctx); err != nil {
		return nil, err
	}
	if c.Deleting, err = s.Reader.ReadDeletions(ctx); err != nil {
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
		if c.BadOwn, err = s.Records.ReadBadOwnZnodes(ctx); err != nil {
			return nil, err
		}
	}
	read, err := s.readAllTopics(ctx, only, maxCacheLag)
	if c.Topics, c.States = read.Topics, read.States; err == nil && only == nil {
		c.Removed, err = s.Records.listRemoved(ctx, c.Topics)
	}
	if err != nil {
		return nil, err
	}
	// States follow registrations. With an earlier list, a broker that has just returned would seem offline, and yet lead or be in sync.
	brokers, _, err := st.s.Reader.readBrokers(ctx)
	c.Brokers, c.BadBrokers, c.BadIDs = brokers.Brokers, brokers.Bad, brokers.BadIDs
	return c, err
}

// readAllTopics returns topics and states without a claim. They come from the standby cache if that is complete and at most maxLag behind.
// only names the topics, which are then read from ZooKeeper; nil means all.
func (s *Session) readAllTopics(ctx context.Context, only []string, maxLag time.Duration) (out api.TopicsChanged, err error) {
	if only == nil {
		if cached, ok := s.Standby.Copy(maxLag); ok {
			return cached, nil
		}
	}
	names, err := s.conn.List(ctx, znode.PathTopics)
	if err != nil {
		return out, err
	}
	return s.unclaimed().topicsAtOnce(ctx, slices.DeleteFunc(names, func(name string) bool { return only != nil && !slices.Contains(only, name) }))
}
