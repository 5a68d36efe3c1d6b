package server_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/kafka/server/servertest"
	"baton/testbed/kit/tier"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// largeCount is the number of entries in a large request. The first tier and the race detector use fewer.
var largeCount = 100_000 / slowdown

// errorCodes returns the error codes of a response: the one of the whole response, if it has one, and that of each
// item.
func errorCodes(t *testing.T, resp kmsg.Response) (out []int16) {
	t.Helper()
	switch r := resp.(type) {
	case *kmsg.CreateTopicsResponse:
		for _, x := range r.Topics {
			out = append(out, x.ErrorCode)
		}
	case *kmsg.DeleteTopicsResponse:
		for _, x := range r.Topics {
			out = append(out, x.ErrorCode)
		}
	case *kmsg.CreatePartitionsResponse:
		for _, x := range r.Topics {
			out = append(out, x.ErrorCode)
		}
	case *kmsg.ElectLeadersResponse:
		out = append(out, r.ErrorCode)
		for _, x := range r.Topics {
			for _, p := range x.Partitions {
				out = append(out, p.ErrorCode)
			}
		}
	case *kmsg.AlterPartitionAssignmentsResponse:
		out = append(out, r.ErrorCode)
		for _, x := range r.Topics {
			for _, p := range x.Partitions {
				out = append(out, p.ErrorCode)
			}
		}
	case *kmsg.ListPartitionReassignmentsResponse:
		out = append(out, r.ErrorCode)
		for _, x := range r.Topics {
			out = append(out, make([]int16, len(x.Partitions))...)
		}
	case *kmsg.AlterPartitionResponse:
		out = append(out, r.ErrorCode)
		for _, x := range r.Topics {
			for _, p := range x.Partitions {
				out = append(out, p.ErrorCode)
			}
		}
	case *kmsg.ControlledShutdownResponse:
		out = append(out, r.ErrorCode)
	case *kmsg.AllocateProducerIDsResponse:
		out = append(out, r.ErrorCode)
	case *kmsg.MetadataResponse:
		for _, x := range r.Topics {
			out = append(out, x.ErrorCode)
		}
	case *kmsg.FindCoordinatorResponse:
		for _, x := range r.Coordinators {
			out = append(out, x.ErrorCode)
		}
	default:
		t.Fatalf("%T", resp)
	}
	return out
}

func create(version int16, topics ...kmsg.CreateTopicsRequestTopic) kmsg.Request {
	r := kmsg.NewPtrCreateTopicsRequest()
	r.Version, r.Topics = version, topics
	return r
}

func addExpectedConfigs(topics ...kmsg.CreateTopicsRequestTopic) kmsg.Request {
	r := kmsg.NewPtrCreateTopicsRequest()
	r.Version, r.Topics, r.ValidateOnly = 7, topics, true
	return r
}

func topic(name string, n int32, factor int16) kmsg.CreateTopicsRequestTopic {
	return kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: n, ReplicationFactor: factor}
}

func topicWithAssignment(name string, lists map[int32][]int32) kmsg.CreateTopicsRequestTopic {
	x := topic(name, -1, -1)
	for n, l := range lists {
		x.ReplicaAssignment = append(x.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: n, Replicas: l})
	}
	return x
}

func deleteByName(version int16, names ...string) kmsg.Request {
	r := kmsg.NewPtrDeleteTopicsRequest()
	r.Version = version
	for _, n := range names {
		if version < 6 {
			r.TopicNames = append(r.TopicNames, n)
		} else {
			r.Topics = append(r.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &n})
		}
	}
	return r
}

func deleteTopics(topics ...kmsg.DeleteTopicsRequestTopic) kmsg.Request {
	r := kmsg.NewPtrDeleteTopicsRequest()
	r.Version, r.Topics = 6, topics
	return r
}

func createPartitions(topics ...kmsg.CreatePartitionsRequestTopic) kmsg.Request {
	r := kmsg.NewPtrCreatePartitionsRequest()
	r.Version, r.Topics = 3, topics
	return r
}

func partitionsOf(name string, count int32, lists ...[]int32) kmsg.CreatePartitionsRequestTopic {
	x := kmsg.CreatePartitionsRequestTopic{Topic: name, Count: count}
	for _, l := range lists {
		x.Assignment = append(x.Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: l})
	}
	return x
}

func elect(version int16, kind int8, name string, numbers ...int32) kmsg.Request {
	r := kmsg.NewPtrElectLeadersRequest()
	r.Version, r.ElectionType, r.TimeoutMillis = version, kind, 1000
	r.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: name, Partitions: numbers}}
	return r
}

func reassign(name string, n int32, lists ...[]int32) kmsg.Request {
	r := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	x := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: name}
	for _, l := range lists {
		x.Partitions = append(x.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: n, Replicas: l})
	}
	r.Topics = append(r.Topics, x)
	return r
}

func list(name string, numbers ...int32) kmsg.Request {
	r := kmsg.NewPtrListPartitionReassignmentsRequest()
	r.Topics = []kmsg.ListPartitionReassignmentsRequestTopic{{Topic: name, Partitions: numbers}}
	return r
}

// alter returns a request of broker 1, which leads all partitions of t.
func alter(version int16, name string, n int32, members ...int32) *kmsg.AlterPartitionRequest {
	r := kmsg.NewPtrAlterPartitionRequest()
	r.Version, r.BrokerID, r.BrokerEpoch = version, 1, 100
	p := kmsg.AlterPartitionRequestTopicPartition{Partition: n, LeaderEpoch: 7, PartitionEpoch: 3, NewISR: members}
	for _, b := range members {
		p.NewEpochISR = append(p.NewEpochISR, kmsg.AlterPartitionRequestTopicPartitionNewEpochISR{BrokerID: b, BrokerEpoch: -1})
	}
	x := kmsg.AlterPartitionRequestTopic{Topic: name, Partitions: []kmsg.AlterPartitionRequestTopicPartition{p}}
	if name == "t" {
		x.TopicID = servertest.TopicID(0)
	} else {
		x.TopicID = servertest.TopicID(40_000)
	}
	r.Topics = append(r.Topics, x)
	return r
}

func alterEpochs(leader, partition int32) kmsg.Request {
	r := alter(3, "t", 0, 1, 2)
	r.Topics[0].Partitions[0].LeaderEpoch, r.Topics[0].Partitions[0].PartitionEpoch = leader, partition
	return r
}

func shutdown(broker int32, epoch int64) kmsg.Request {
	r := kmsg.NewPtrControlledShutdownRequest()
	r.Version, r.BrokerID, r.BrokerEpoch = 3, broker, epoch
	return r
}

func producerIDs(broker int32, epoch int64) kmsg.Request {
	r := kmsg.NewPtrAllocateProducerIDsRequest()
	r.BrokerID, r.BrokerEpoch = broker, epoch
	return r
}

func repeat[T any](n int, f func(int) T) []T {
	out := make([]T, n)
	for i := range out {
		out[i] = f(i)
	}
	return out
}

func upTo(n int32) []int32 { return repeat(int(n), func(i int) int32 { return int32(i) }) }

// Requests with a valid format and invalid content get Kafka's error code for each item, in limited time and memory,
// and nothing is written to ZooKeeper.
func TestRequestsThatMakeNoSense(t *testing.T) {
	tier.Need(t, tier.First, tier.NoRace)
	const (
		topics  = 5000
		most    = 1 << 30         // bytes that one request of at most 4 MB may allocate
		longest = 4 * time.Minute // a quadratic algorithm takes longer; nothing else does, even with the race detector on a busy machine
	)
	if !tier.Has(tier.CI) {
		largeCount = 10_000
	}
	r, ctl := newPlannedEndpoint(t, topics)
	long := strings.Repeat("x", math.MaxInt16)
	name := func(i int) string { return fmt.Sprintf("new-%d", i) }
	code := func(e ...*kerr.Error) (out []int16) {
		for _, e := range e {
			if e == nil {
				out = append(out, 0)
			} else {
				out = append(out, e.Code)
			}
		}
		return out
	}
	all := func(top []int16, n int, e *kerr.Error) []int16 {
		return append(top, slices.Repeat([]int16{e.Code}, n)...)
	}
	for _, c := range []struct {
		what string
		req  kmsg.Request
		want []int16
	}{
		{"CreateTopics: -2 partitions", create(7, topic("a", -2, 1)), code(kerr.InvalidPartitions)},
		{"CreateTopics: no partitions", create(7, topic("a", 0, 1)), code(kerr.InvalidPartitions)},
		{"CreateTopics: highest number of partitions", create(7, topic("a", math.MaxInt32, 1)), code(kerr.InvalidPartitions)},
		{"CreateTopics: too many partitions in total", addExpectedConfigs(repeat(40, func(i int) kmsg.CreateTopicsRequestTopic { return topic(name(i), 150_000, 1) })...), all(code(nil), 39, kerr.InvalidPartitions)},
		{"CreateTopics: factor 0", create(7, topic("a", 1, 0)), code(kerr.InvalidReplicationFactor)},
		{"CreateTopics: factor -2", create(7, topic("a", 1, -2)), code(kerr.InvalidReplicationFactor)},
		{"CreateTopics: factor 32767", create(7, topic("a", 1, math.MaxInt16)), code(kerr.InvalidReplicationFactor)},
		{"CreateTopics: existing topic", create(7, topic("t", 1, 1)), code(kerr.TopicAlreadyExists)},
		{"CreateTopics: duplicate topic", create(7, topic("a", 1, 1), topic("a", 1, 1)), code(kerr.InvalidRequest)},
		{"CreateTopics: empty name", create(7, topic("", 1, 1)), code(kerr.InvalidTopicException)},
		{"CreateTopics: a path", create(7, topic("../../etc", 1, 1)), code(kerr.InvalidTopicException)},
		{"CreateTopics: the longest name, v1", create(1, topic(long, 1, 1)), code(kerr.InvalidTopicException)},
		{"CreateTopics: the longest name, v7", create(7, topic(long, 1, 1)), code(kerr.InvalidTopicException)},
		{"CreateTopics: partition -1", create(7, topicWithAssignment("a", map[int32][]int32{-1: {1}})), code(kerr.InvalidReplicaAssignment)},
		{"CreateTopics: a gap", create(7, topicWithAssignment("a", map[int32][]int32{0: {1}, 2: {1}})), code(kerr.InvalidReplicaAssignment)},
		{"CreateTopics: replica -1", create(7, topicWithAssignment("a", map[int32][]int32{0: {-1}})), code(kerr.InvalidReplicaAssignment)},
		{"CreateTopics: duplicate replica", create(7, topicWithAssignment("a", map[int32][]int32{0: {1, 1}})), code(kerr.InvalidReplicaAssignment)},
		{"CreateTopics: no replica", create(7, topicWithAssignment("a", map[int32][]int32{0: {}})), code(kerr.InvalidReplicaAssignment)},
		{"CreateTopics: 900,000 replicas with a duplicate, v1", create(1, topicWithAssignment("a", map[int32][]int32{0: append(upTo(900_000), 0)})), code(kerr.InvalidReplicaAssignment)},
		{"CreateTopics: many invalid names", create(7, repeat(largeCount, func(i int) kmsg.CreateTopicsRequestTopic { return topic(fmt.Sprintf("bad name %d", i), 1, 1) })...), all(nil, largeCount, kerr.InvalidTopicException)},
		{"CreateTopics: many topics without partitions", create(7, repeat(largeCount, func(i int) kmsg.CreateTopicsRequestTopic { return topic(name(i), 0, 1) })...), all(nil, largeCount, kerr.InvalidPartitions)},
		{"CreateTopics: many duplicates", create(7, repeat(largeCount, func(int) kmsg.CreateTopicsRequestTopic { return topic("a", 1, 1) })...), code(kerr.InvalidRequest)},
		{"CreateTopics: many valid topics, validate only", addExpectedConfigs(repeat(largeCount, func(i int) kmsg.CreateTopicsRequestTopic { return topic(name(i), 1, 1) })...), make([]int16, largeCount)},

		{"DeleteTopics: unknown", deleteByName(5, "none"), code(kerr.UnknownTopicOrPartition)},
		{"DeleteTopics: empty name", deleteByName(6, ""), code(kerr.UnknownTopicOrPartition)},
		{"DeleteTopics: duplicate unknown name", deleteByName(6, "none", "none"), code(kerr.UnknownTopicOrPartition, kerr.UnknownTopicOrPartition)},
		{"DeleteTopics: unknown id", deleteTopics(kmsg.DeleteTopicsRequestTopic{TopicID: servertest.TopicID(50_000)}), code(kerr.UnknownTopicID)},
		{"DeleteTopics: name and id", deleteTopics(kmsg.DeleteTopicsRequestTopic{Topic: ptr("t"), TopicID: servertest.TopicID(0)}), code(kerr.InvalidRequest)},
		{"DeleteTopics: neither name nor id", deleteTopics(kmsg.DeleteTopicsRequestTopic{}), code(kerr.UnknownTopicOrPartition)},
		{"DeleteTopics: many unknown topics", deleteByName(6, repeat(largeCount, name)...), all(nil, largeCount, kerr.UnknownTopicOrPartition)},

		{"CreatePartitions: unknown", createPartitions(partitionsOf("none", 9)), code(kerr.UnknownTopicOrPartition)},
		{"CreatePartitions: to -1", createPartitions(partitionsOf("t", -1)), code(kerr.InvalidPartitions)},
		{"CreatePartitions: to the lowest number", createPartitions(partitionsOf("t", math.MinInt32)), code(kerr.InvalidPartitions)},
		{"CreatePartitions: to fewer", createPartitions(partitionsOf("t", 2)), code(kerr.InvalidPartitions)},
		{"CreatePartitions: to the same number", createPartitions(partitionsOf("t", 3)), code(kerr.InvalidPartitions)},
		{"CreatePartitions: to the highest number", createPartitions(partitionsOf("t", math.MaxInt32)), code(kerr.InvalidPartitions)},
		{"CreatePartitions: duplicate topic", createPartitions(partitionsOf("t", 4), partitionsOf("t", 5)), code(kerr.InvalidRequest)},
		{"CreatePartitions: onto unknown brokers", createPartitions(partitionsOf("t", 4, []int32{1, 2, 77})), code(kerr.InvalidReplicaAssignment)},
		{"CreatePartitions: onto broker -1", createPartitions(partitionsOf("t", 4, []int32{1, 2, -1})), code(kerr.InvalidReplicaAssignment)},
		{"CreatePartitions: duplicate replica", createPartitions(partitionsOf("t", 4, []int32{1, 2, 2})), code(kerr.InvalidReplicaAssignment)},
		{"CreatePartitions: too few assignments", createPartitions(partitionsOf("t", 5, []int32{1, 2, 3})), code(kerr.InvalidReplicaAssignment)},
		{"CreatePartitions: 900,000 replicas", createPartitions(partitionsOf("t", 4, upTo(900_000))), code(kerr.InvalidReplicaAssignment)},
		{"CreatePartitions: many unknown topics", createPartitions(repeat(largeCount, func(i int) kmsg.CreatePartitionsRequestTopic { return partitionsOf(name(i), 9) })...), all(nil, largeCount, kerr.UnknownTopicOrPartition)},

		{"ElectLeaders: unknown topic", elect(2, 0, "none", 0), code(nil, kerr.UnknownTopicOrPartition)},
		{"ElectLeaders: partition -1", elect(2, 0, "t", -1), code(nil, kerr.UnknownTopicOrPartition)},
		{"ElectLeaders: unclean, partition -1", elect(2, 1, "t", -1), code(nil, kerr.UnknownTopicOrPartition)},
		{"ElectLeaders: type 9", elect(2, 9, "t", 0), code(kerr.UnknownServerError, kerr.UnknownServerError)},
		{"ElectLeaders: duplicate partition", elect(2, 0, "t", 0, 0), code(nil, kerr.ElectionNotNeeded)},
		{"ElectLeaders: many unknown partitions", elect(2, 0, "t", repeat(largeCount, func(i int) int32 { return int32(i + 3) })...), all(code(nil), largeCount, kerr.UnknownTopicOrPartition)},

		{"AlterPartitionReassignments: unknown topic", reassign("none", 0, []int32{1}), code(nil, kerr.UnknownTopicOrPartition)},
		{"AlterPartitionReassignments: partition -1", reassign("t", -1, []int32{1}), code(nil, kerr.UnknownTopicOrPartition)},
		{"AlterPartitionReassignments: no replicas", reassign("t", 0, []int32{}), code(nil, kerr.InvalidReplicaAssignment)},
		{"AlterPartitionReassignments: duplicate replica", reassign("t", 0, []int32{1, 1}), code(nil, kerr.InvalidReplicaAssignment)},
		{"AlterPartitionReassignments: to broker -1", reassign("t", 0, []int32{-1}), code(nil, kerr.InvalidReplicaAssignment)},
		{"AlterPartitionReassignments: to an unknown broker", reassign("t", 0, []int32{77}), code(nil, kerr.InvalidReplicaAssignment)},
		{"AlterPartitionReassignments: to Baton", reassign("t", 0, []int32{servertest.BatonID}), code(nil, kerr.InvalidReplicaAssignment)},
		{"AlterPartitionReassignments: cancel without a reassignment", reassign("t", 0, nil), code(nil, kerr.NoReassignmentInProgress)},
		{"AlterPartitionReassignments: cancel for an unknown topic", reassign("none", 0, nil), code(nil, kerr.NoReassignmentInProgress)},
		{"AlterPartitionReassignments: duplicate partition, the last entry applies", reassign("t", 0, []int32{1}, []int32{}), code(nil, kerr.InvalidReplicaAssignment)},
		{"AlterPartitionReassignments: 900,000 replicas", reassign("t", 0, upTo(900_000)), code(nil, kerr.InvalidReplicaAssignment)},
		{"AlterPartitionReassignments: many unknown partitions", func() kmsg.Request {
			r := kmsg.NewPtrAlterPartitionAssignmentsRequest()
			r.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: "t", Partitions: repeat(largeCount, func(i int) kmsg.AlterPartitionAssignmentsRequestTopicPartition {
				return kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: int32(i + 3), Replicas: []int32{1}}
			})}}
			return r
		}(), all(code(nil), largeCount, kerr.UnknownTopicOrPartition)},

		{"ListPartitionReassignments: unknown topic", list("none", 0), code(nil)},
		{"ListPartitionReassignments: partition -1", list("t", -1), code(nil)},
		{"ListPartitionReassignments: duplicate partition", list("t", 0, 0), code(nil)},
		{"ListPartitionReassignments: many unknown partitions", list("t", upTo(int32(largeCount))...), code(nil)},

		{"AlterPartition: unknown topic", alter(1, "none", 0, 1), code(nil, kerr.OperationNotAttempted)},
		{"AlterPartition: unknown id", alter(3, "none", 0, 1), code(nil, kerr.OperationNotAttempted)},
		{"AlterPartition: partition -1", alter(3, "t", -1, 1), code(nil, kerr.OperationNotAttempted)},
		{"AlterPartition: empty ISR", alter(3, "t", 0), code(nil, kerr.IneligibleReplica)},
		{"AlterPartition: without its leader", alter(3, "t", 0, 2, 3), code(nil, kerr.IneligibleReplica)},
		{"AlterPartition: duplicate member", alter(3, "t", 0, 1, 2, 2), code(nil, kerr.IneligibleReplica)},
		{"AlterPartition: member -1", alter(3, "t", 0, 1, -1), code(nil, kerr.IneligibleReplica)},
		{"AlterPartition: a broker without a replica", alter(3, "t", 0, 1, 77), code(nil, kerr.IneligibleReplica)},
		{"AlterPartition: below v2", alter(1, "t", 0, 1, 77), code(nil, kerr.OperationNotAttempted)},
		{"AlterPartition: leader epoch -1", alterEpochs(-1, 3), code(nil, kerr.FencedLeaderEpoch)},
		{"AlterPartition: leader epoch of the future", alterEpochs(math.MaxInt32, 3), code(nil, kerr.NotController)},
		{"AlterPartition: partition epoch -1", alterEpochs(7, -1), code(nil, nil)},
		{"AlterPartition: 300,000 members", alter(3, "t", 0, append([]int32{1}, upTo(300_000)...)...), code(nil, kerr.IneligibleReplica)},
		{"AlterPartition: the leader 900,000 times", alter(2, "t", 0, slices.Repeat([]int32{1}, 900_000)...), code(nil, kerr.IneligibleReplica)},
		{"AlterPartition: sent by an unknown broker", func() kmsg.Request { r := alter(3, "t", 0, 1); r.BrokerID = -1; return r }(), code(kerr.StaleBrokerEpoch)},
		{"AlterPartition: old broker epoch", func() kmsg.Request { r := alter(3, "t", 0, 1); r.BrokerEpoch = 99; return r }(), code(kerr.StaleBrokerEpoch)},
		{"AlterPartition: many unknown partitions", func() kmsg.Request {
			r := alter(3, "t", 0, 1)
			r.Topics[0].Partitions = repeat(largeCount, func(i int) kmsg.AlterPartitionRequestTopicPartition {
				p := r.Topics[0].Partitions[0]
				p.Partition = int32(i + 3)
				return p
			})
			return r
		}(), all(code(nil), largeCount, kerr.OperationNotAttempted)},

		{"ControlledShutdown: unknown broker", shutdown(77, 100), code(kerr.BrokerNotAvailable)},
		{"ControlledShutdown: broker -1", shutdown(-1, 100), code(kerr.BrokerNotAvailable)},
		{"ControlledShutdown: Baton", shutdown(servertest.BatonID, 100), code(kerr.BrokerNotAvailable)},
		{"ControlledShutdown: epoch of the past", shutdown(1, 99), code(kerr.StaleBrokerEpoch)},
		{"ControlledShutdown: epoch of the future", shutdown(1, math.MaxInt64), code(kerr.StaleBrokerEpoch)},

		{"AllocateProducerIds: unknown broker", producerIDs(77, 100), code(kerr.BrokerIDNotRegistered)},
		{"AllocateProducerIds: broker -1", producerIDs(-1, 100), code(kerr.BrokerIDNotRegistered)},
		{"AllocateProducerIds: wrong broker epoch", producerIDs(1, -1), code(kerr.StaleBrokerEpoch)},

		{"Metadata: many unknown topics", func() kmsg.Request {
			m := metadataFor(12, repeat(largeCount, name)...)
			m.AllowAutoTopicCreation = false
			return m
		}(), all(nil, largeCount, kerr.UnknownTopicOrPartition)},
		{"FindCoordinator: type 9", func() kmsg.Request {
			f := kmsg.NewPtrFindCoordinatorRequest()
			f.Version, f.CoordinatorType, f.CoordinatorKeys = 4, 9, repeat(largeCount, name)
			return f
		}(), all(nil, largeCount, kerr.InvalidRequest)},
	} {
		t.Run(c.what, func(t *testing.T) {
			p, before, start := r.dial(t), allocated(), time.Now()
			got := errorCodes(t, p.ask(c.req))
			if took, n := time.Since(start), allocated()-before; took > longest || n > most {
				t.Errorf("took %v and %d bytes", took, n)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("codes %v (%d), want %v (%d)", got[:min(len(got), 5)], len(got), c.want[:min(len(c.want), 5)], len(c.want))
			}
			if w := ctl.takeWrites(); len(w) > 0 {
				t.Errorf("%d writes, the first is %+v", len(w), w[0])
			}
		})
	}
	checkServes(t, r)
}
