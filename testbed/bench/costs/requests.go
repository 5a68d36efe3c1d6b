package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/server"
	"baton/testbed/e2e/kafka"
)

const timeoutMs = 240_000

// request makes a Kafka request that grows with the cluster.
type request struct {
	key  kmsg.Key
	note string
	make func(*site) kmsg.Request
}

// requests are in an order in which each has work to do. The other APIs get an empty request.
var requests = []request{
	{kmsg.Metadata, "", func(*site) kmsg.Request { return &kmsg.MetadataRequest{} }},
	{kmsg.AlterPartition, "shrinks", func(s *site) kmsg.Request { return s.changeISRs(s.brokers[0], s.rounds()) }},
	{kmsg.AlterPartition, "expands", func(s *site) kmsg.Request { return s.changeISRs(s.brokers[0], s.rounds()+1) }},
	{kmsg.ApiVersions, "", func(*site) kmsg.Request { return &kmsg.ApiVersionsRequest{Version: 2} }},
	{kmsg.StopReplica, "", func(*site) kmsg.Request { return &kmsg.StopReplicaRequest{Version: 3} }},
	{kmsg.AllocateProducerIDs, "", func(s *site) kmsg.Request {
		return &kmsg.AllocateProducerIDsRequest{BrokerID: 1, BrokerEpoch: s.brokers[0].epoch}
	}},
	{kmsg.DescribeConfigs, "", (*site).describeTopics},
	{kmsg.CreateTopics, "", (*site).createTenth},
	{kmsg.CreatePartitions, "", (*site).growTenth},
	{kmsg.DeleteTopics, "", func(s *site) kmsg.Request {
		return &kmsg.DeleteTopicsRequest{TimeoutMillis: timeoutMs, Topics: mapped(s.newTopics(),
			func(name string) kmsg.DeleteTopicsRequestTopic { return kmsg.DeleteTopicsRequestTopic{Topic: &name} })}
	}},
	{kmsg.AlterPartitionAssignments, "begins", func(s *site) kmsg.Request { return s.moveTenth(false) }},
	{kmsg.ListPartitionReassignments, "", func(*site) kmsg.Request {
		return &kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: timeoutMs}
	}},
	{kmsg.AlterPartitionAssignments, "cancels", func(s *site) kmsg.Request { return s.moveTenth(true) }},
	{kmsg.AlterUserSCRAMCredentials, "", (*site).addUsers},
	{kmsg.ElectLeaders, "", func(*site) kmsg.Request { return &kmsg.ElectLeadersRequest{TimeoutMillis: timeoutMs} }},
	{kmsg.ControlledShutdown, "", func(s *site) kmsg.Request {
		return &kmsg.ControlledShutdownRequest{BrokerID: s.online, BrokerEpoch: s.brokers[s.online-1].epoch}
	}},
}

func kafkaRows() []row {
	served, all := server.Served(), []request(nil)
	for _, key := range slices.Sorted(maps.Keys(served)) {
		if !slices.ContainsFunc(requests, func(r request) bool { return r.key == key }) {
			all = append(all, request{key, "empty", func(*site) kmsg.Request { return key.Request() }})
		}
	}
	return mapped(append(all, requests...), func(r request) row {
		return row{strings.TrimSpace(r.key.Name() + " " + r.note), func(ctx context.Context, s *site, c *cost) error {
			req := r.make(s)
			if req.GetVersion() == 0 {
				req.SetVersion(served[r.key])
			}
			resp, err := kafka.Ask(ctx, s.kafkaAddr, req)
			if c.refusal = mainError(resp); err != nil {
				c.refusal = err.Error()
			}
			return ctx.Err()
		}}
	})
}

var errorCode = regexp.MustCompile(`"ErrorCode":(-?[1-9]\d*)`)

// mainError returns the first error of a response that has more errors than successes.
func mainError(resp kmsg.Response) string {
	text, _ := json.Marshal(resp) // a response has only plain values
	if found := errorCode.FindAllSubmatch(text, -1); len(found) > bytes.Count(text, []byte(`"ErrorCode":0`)) {
		return "error " + string(found[0][1])
	}
	return ""
}

// rounds is how often the ISRs have been changed before the rows.
func (s *site) rounds() int32 {
	if s.journal {
		return journalRounds
	}
	return 0
}

// changeISRs leaves the leader alone in the ISRs of its partitions in an even round, and takes the others back in an odd one.
func (s *site) changeISRs(b *broker, round int32) kmsg.Request {
	req := &kmsg.AlterPartitionRequest{Version: 1, BrokerID: b.id, BrokerEpoch: b.epoch}
	for _, t := range s.topics {
		out := kmsg.AlterPartitionRequestTopic{Topic: t.name}
		for n, p := range t.partitions {
			change := kmsg.AlterPartitionRequestTopicPartition{Partition: int32(n), NewISR: p.isr, PartitionEpoch: round}
			if round%2 == 0 {
				change.NewISR = []int32{b.id}
			}
			if p.leader == b.id && len(p.isr) > 1 {
				out.Partitions = append(out.Partitions, change)
			}
		}
		if len(out.Partitions) > 0 {
			req.Topics = append(req.Topics, out)
		}
	}
	return req
}

func (s *site) describeTopics() kmsg.Request {
	return &kmsg.DescribeConfigsRequest{Resources: mapped(s.topics, func(t topic) kmsg.DescribeConfigsRequestResource {
		return kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.name}
	})}
}

// newTopics returns the names for a tenth more topics, or for one.
func (s *site) newTopics() []string {
	return mapped(s.topics[:max(1, len(s.topics)/10)], func(t topic) string { return "new-" + t.name })
}

func (s *site) createTenth() kmsg.Request {
	names := s.newTopics()
	return &kmsg.CreateTopicsRequest{TimeoutMillis: timeoutMs, Topics: mapped(names, func(name string) kmsg.CreateTopicsRequestTopic {
		return kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: int32(s.size / 10 / len(names)), ReplicationFactor: 3}
	})}
}

func (s *site) growTenth() kmsg.Request {
	names := s.newTopics()
	return &kmsg.CreatePartitionsRequest{TimeoutMillis: timeoutMs, Topics: mapped(names, func(name string) kmsg.CreatePartitionsRequestTopic {
		return kmsg.CreatePartitionsRequestTopic{Topic: name, Count: int32(s.size/10/len(names)) * 3 / 2}
	})}
}

// move is a partition of Kafka's file for reassignments.
type move struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Replicas  []int32 `json:"replicas"`
}

// moves replaces the last replica of a tenth of the partitions. It avoids the last broker, which one row shuts down.
func (s *site) moves() (all []move) {
	seen := 0
	s.each(func(t *topic, n int32, p *partition) {
		for id := int32(1); seen%10 == 0 && id < s.online && p.leader >= 0 && slices.Max(p.replicas[:2]) < s.online; id++ {
			if !slices.Contains(p.replicas, id) {
				all = append(all, move{t.name, n, []int32{p.replicas[0], p.replicas[1], id}})
				break
			}
		}
		seen++
	})
	return all
}

func (s *site) writePlan() error {
	moves, err := json.Marshal(s.moves())
	if err != nil {
		return err
	}
	return os.WriteFile(s.file("plan"), fmt.Appendf(nil, `{"version":1,"partitions":%s}`, moves), 0o600)
}

func (s *site) moveTenth(cancel bool) kmsg.Request {
	req := &kmsg.AlterPartitionAssignmentsRequest{TimeoutMillis: timeoutMs}
	for _, m := range s.moves() {
		if len(req.Topics) == 0 || req.Topics[len(req.Topics)-1].Topic != m.Topic {
			req.Topics = append(req.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: m.Topic})
		}
		if cancel {
			m.Replicas = nil
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: m.Partition, Replicas: m.Replicas})
	}
	return req
}

func (s *site) addUsers() kmsg.Request {
	req := &kmsg.AlterUserSCRAMCredentialsRequest{}
	for n := range s.size / 100 {
		req.Upsertions = append(req.Upsertions, kmsg.AlterUserSCRAMCredentialsRequestUpsertion{Name: fmt.Sprint("user-", n), Mechanism: 1,
			Iterations: 4096, Salt: make([]byte, 16), SaltedPassword: make([]byte, 32)})
	}
	return req
}
