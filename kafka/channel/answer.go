package channel

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/kafka/wire"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// answer converts the body of a response into an event. A partition is missing if the response does not contain it, or if its error code is
// ambiguous.
func answer(r *api.Request, version int16, body []byte) (api.BrokerReplied, error) {
	reply := api.BrokerReplied{Broker: r.Broker, Conn: r.Conn, Seq: r.Seq, Kind: r.Kind}
	if r.Kind == api.LeaderAndISR && version >= answersWithIDs {
		if refused, ok := parseSuccess(r, body); ok {
			reply.Whole, reply.Partitions = true, refused
			return reply, nil
		}
	}
	m, err := wire.DecodeResponse(apiKeys[r.Kind], version, body)
	if err != nil {
		return reply, err
	}
	switch m := m.(type) {
	case *kmsg.LeaderAndISRResponse:
		reply.Code = m.ErrorCode
		if version < answersWithIDs {
			reply.Partitions = slices.Grow(reply.Partitions, len(m.Partitions))
			for _, p := range m.Partitions {
				reply.Partitions = append(reply.Partitions, code(p.Topic, p.Partition, p.ErrorCode))
			}
		} else {
			reply.Partitions = codesByTopicID(r, m.Topics)
		}
	case *kmsg.UpdateMetadataResponse:
		reply.Code = m.ErrorCode
	case *kmsg.StopReplicaResponse:
		reply.Code = m.ErrorCode
		reply.Partitions = slices.Grow(reply.Partitions, len(m.Partitions))
		for _, p := range m.Partitions {
			reply.Partitions = append(reply.Partitions, code(p.Topic, p.Partition, p.ErrorCode))
		}
	default:
		return reply, fmt.Errorf("unexpected response %T", m)
	}
	return reply, nil
}

func code(topic string, number int32, c int16) api.PartitionCode {
	return api.PartitionCode{ID: partition.ID{Topic: topic, Number: number}, Code: c}
}

// codesByTopicID replaces the topic ids by the names in the request.
func codesByTopicID(r *api.Request, topics []kmsg.LeaderAndISRResponseTopic) []api.PartitionCode {
	places := topicPlaces(r)
	n := 0
	for i := range topics {
		n += len(topics[i].Partitions)
	}
	out := slices.Grow([]api.PartitionCode(nil), n)
	for i := range topics {
		t := &topics[i]
		if cluster.TopicID(t.TopicID).IsZero() {
			out = append(out, codesWithoutID(r, t.Partitions)...)
			continue
		}
		at, ok := places[t.TopicID]
		if !ok {
			continue // not in the request
		}
		for _, p := range t.Partitions {
			out = append(out, code(r.Topics[at].Name, p.Partition, p.ErrorCode))
		}
	}
	return out
}

// codesWithoutID handles topics without an id. Brokers return all their partitions in one entry, in any order and without names: foo-0 and
// bar-0 are both 0. If there are as many codes for a partition number as the request has partitions with it, and all codes are equal, the
// code applies to each of them. Otherwise it is ambiguous.
func codesWithoutID(r *api.Request, answers []kmsg.LeaderAndISRResponseTopicPartition) []api.PartitionCode {
	type tally struct {
		code  int16
		n     int
		mixed bool
	}
	got := make(map[int32]tally, len(answers))
	for _, p := range answers {
		t := got[p.Partition]
		t.mixed = t.mixed || (t.n > 0 && t.code != p.ErrorCode)
		t.code, t.n = p.ErrorCode, t.n+1
		got[p.Partition] = t
	}
	asked := make(map[int32]int, len(answers))
	each := func(f func(topic string, number int32)) {
		for i := range r.Topics {
			if !r.Topics[i].ID.IsZero() {
				continue
			}
			for j := range r.Topics[i].Partitions {
				f(r.Topics[i].Name, r.Topics[i].Partitions[j].Number)
			}
		}
	}
	each(func(_ string, n int32) { asked[n]++ })
	var out []api.PartitionCode
	each(func(topic string, n int32) {
		if t := got[n]; t.n == asked[n] && !t.mixed {
			out = append(out, code(topic, n, t.code))
		}
	})
	return out
}
