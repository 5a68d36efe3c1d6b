package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"

	"baton/admin"
	"baton/cmd/controller/internal/address"
	"baton/partition"
)

// saramaElector implements elector with sarama's admin client.
type saramaElector struct {
	client sarama.Client
	admin  sarama.ClusterAdmin
}

// newSaramaElector connects to the first broker that is reachable.
func newSaramaElector(addrs []string, c address.Client) (elector, error) {
	if _, err := c.Reach(context.Background(), addrs); err != nil { // sarama's errors do not say how far a connection got
		return nil, err
	}
	cfg := sarama.NewConfig()
	cfg.ClientID = "baton-elect"
	cfg.Version = sarama.V2_4_0_0          // the oldest brokers that Baton leads
	cfg.Net.ReadTimeout = 75 * time.Second // the controller responds within 60 s
	cfg.Net.Proxy.Enable, cfg.Net.Proxy.Dialer = true, c
	client, err := sarama.NewClient(addrs, cfg)
	if err != nil {
		return nil, admin.Unreachable("cannot connect to a broker at %s: %w", strings.Join(addrs, ","), err)
	}
	cluster, err := sarama.NewClusterAdminFromClient(client)
	if err != nil {
		return nil, admin.Unreachable("cannot find the controller: %w", errors.Join(err, client.Close()))
	}
	return &saramaElector{client, cluster}, nil
}

// Close ends the connections.
func (s *saramaElector) Close() { _ = s.admin.Close() }

// Partitions implements elector.
func (s *saramaElector) Partitions(topics []string) ([]partitionInfo, error) {
	found, err := s.admin.DescribeTopics(topics)
	if err != nil {
		return nil, err
	}
	var out []partitionInfo
	for _, t := range found {
		if !errors.Is(t.Err, sarama.ErrNoError) && !errors.Is(t.Err, sarama.ErrUnknownTopicOrPartition) && !errors.Is(t.Err, sarama.ErrLeaderNotAvailable) {
			return nil, fmt.Errorf("topic %s: %w", t.Name, t.Err)
		}
		for _, p := range t.Partitions {
			out = append(out, partitionInfo{partition.ID{Topic: t.Name, Number: p.ID}, p.Leader, p.Replicas, p.Isr, p.OfflineReplicas})
		}
	}
	slices.SortFunc(out, func(a, b partitionInfo) int { return partition.Compare(a.ID, b.ID) })
	return out, nil
}

// Elect implements elector. A broker that is not the controller returns NOT_CONTROLLER for each partition, which sarama does
// not handle.
func (s *saramaElector) Elect(unclean bool, ids []partition.ID) ([]electionResult, error) {
	kind, partitions := sarama.PreferredElection, map[string][]int32{}
	if unclean {
		kind = sarama.UncleanElection
	}
	for _, id := range ids {
		partitions[id.Topic] = append(partitions[id.Topic], id.Number)
	}
	for try := 1; ; try++ {
		found, err := s.admin.ElectLeaders(kind, partitions)
		if errors.Is(err, sarama.ErrNotController) {
			return nil, admin.Unreachable("no active controller: the brokers name one that has lost the role or its ZooKeeper session")
		}
		if errors.Is(err, sarama.ErrClusterAuthorizationFailed) {
			return nil, errors.New("CLUSTER_AUTHORIZATION_FAILED: elections need the permission Alter on the cluster")
		}
		if code := sarama.ErrNoError; errors.As(err, &code) {
			return nil, fmt.Errorf("ElectLeaders: %w", err)
		}
		if err != nil { // sarama tries again after a lost connection, so even a refused one may follow a request that was begun
			return nil, admin.Unreachable("the outcome is unknown, see `baton partitions`: ElectLeaders: %w", err)
		}
		out, moved := outcomes(ids, found)
		if !moved || try == 5 {
			return out, nil
		}
		time.Sleep(time.Duration(try) * 200 * time.Millisecond)
		if _, err := s.client.RefreshController(); err != nil {
			return nil, fmt.Errorf("cannot find the controller: %w", err)
		}
	}
}

// outcomes returns the results in the order of ids. moved: the broker that responded is not the controller.
func outcomes(ids []partition.ID, found map[string]map[int32]*sarama.PartitionResult) (out []electionResult, moved bool) {
	for _, id := range ids {
		r := found[id.Topic][id.Number]
		e := electionResult{ID: id}
		switch {
		case r == nil:
			e.Error = "no result"
		case errors.Is(r.ErrorCode, sarama.ErrNoError):
		default:
			code := kerr.TypedErrorForCode(int16(r.ErrorCode))
			e.Error, e.NotNeeded = code.Message, code == kerr.ElectionNotNeeded
			if r.ErrorMessage != nil {
				e.Message = *r.ErrorMessage
			}
			moved = moved || code == kerr.NotController
		}
		out = append(out, e)
	}
	return out, moved
}
