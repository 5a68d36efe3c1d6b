package zkstore

import (
	"context"
	"fmt"
	"math"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/partition"
	"baton/zkstore/znode"
)

// SurveyOutage reads what a claim would load, without a claim, and returns an error if the cluster could not be led. It uses the standby
// cache if there is one. It also reports whether all in-sync replicas of a partition with several replicas have failed.
func (s *Session) SurveyOutage(ctx context.Context) (bool, error) {
	st := s.unclaimed()
	brokers, _, err := st.s.Reader.readBrokers(ctx)
	if err != nil {
		return false, fmt.Errorf("%s cannot be read: %w", znode.PathBrokerIDs, err)
	}
	work, err := st.readWork(ctx)
	if err != nil {
		return false, fmt.Errorf("%s cannot be read: %w", znode.PathDeleteTopics, err)
	}
	read, err := s.readAllTopics(ctx, nil, math.MaxInt64) // the cache, however far it is behind
	if err != nil {
		return false, fmt.Errorf("%s cannot be read: %w", znode.PathTopics, err)
	}
	for _, r := range read.States {
		if e := r.State.ControllerEpoch; e > epoch.MaxController {
			return false, fmt.Errorf("%s has controller epoch %d, which is too close to the largest value (%d) to claim above it",
				znode.StatePath(r.ID), e, math.MaxInt32)
		}
	}
	return hasOutage(brokers.Brokers, read, work.Deleting), nil
}

// hasOutage looks for a partition of which no in-sync replica has been registered since its state was written.
func hasOutage(brokers []cluster.Broker, read api.TopicsChanged, deleting []string) bool {
	since := map[int32]int64{}
	for _, b := range brokers {
		since[b.ID] = int64(b.Epoch)
	}
	failed := map[partition.ID]bool{}
	for _, r := range read.States {
		stayed := func(id int32) bool { return since[id] != 0 && since[id] < r.Zxid }
		if r.Exists && r.Bad == "" && !slices.ContainsFunc(r.State.ISR, stayed) {
			failed[r.ID] = true
		}
	}
	return slices.ContainsFunc(read.Topics, func(t api.TopicRead) bool {
		return slices.ContainsFunc(t.Partitions, func(p api.PartitionRead) bool {
			return len(p.Assignment.Replicas) > 1 && failed[partition.ID{Topic: t.Name, Number: p.Number}]
		}) && !slices.Contains(deleting, t.Name)
	})
}
