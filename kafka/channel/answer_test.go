package channel

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"baton/controller/api"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func codes(t *testing.T, r api.Request, version int16, resp kmsg.Response) []api.PartitionCode {
	t.Helper()
	resp.SetVersion(version)
	got, err := answer(&r, version, resp.AppendTo(nil))
	if err != nil {
		t.Fatal(err)
	}
	if got.Broker != r.Broker || got.Conn != r.Conn || got.Seq != r.Seq {
		t.Errorf("%+v", got)
	}
	return got.Partitions
}

func pc(topic string, n int32, c int16) api.PartitionCode {
	return api.PartitionCode{ID: partition.ID{Topic: topic, Number: n}, Code: c}
}

func TestAnswerByName(t *testing.T) {
	resp := &kmsg.LeaderAndISRResponse{Partitions: []kmsg.LeaderAndISRResponseTopicPartition{
		{Topic: "beta", Partition: 0, ErrorCode: 56}, {Topic: "alpha", Partition: 3, ErrorCode: 11},
	}}
	got := codes(t, goldenRequest(api.LeaderAndISR, 4), 4, resp)
	if want := []api.PartitionCode{pc("beta", 0, 56), pc("alpha", 3, 11)}; !reflect.DeepEqual(got, want) {
		t.Errorf("%+v", got)
	}
}

func TestAnswerByTopicID(t *testing.T) {
	resp := &kmsg.LeaderAndISRResponse{Topics: []kmsg.LeaderAndISRResponseTopic{
		{Partitions: []kmsg.LeaderAndISRResponseTopicPartition{{Partition: 0, ErrorCode: 56}}},
		{TopicID: alphaID(), Partitions: []kmsg.LeaderAndISRResponseTopicPartition{{Partition: 3, ErrorCode: 103}}},
		{TopicID: [16]byte{1}, Partitions: []kmsg.LeaderAndISRResponseTopicPartition{{Partition: 0}}},
	}}
	got := codes(t, goldenRequest(api.LeaderAndISR, 7), 7, resp)
	if want := []api.PartitionCode{pc("beta", 0, 56), pc("alpha", 3, 103)}; !reflect.DeepEqual(got, want) {
		t.Errorf("%+v", got)
	}
}

// The response for two topics without ids has only partition numbers.
func TestAnswerOfTopicsWithoutID(t *testing.T) {
	r := api.Request{Kind: api.LeaderAndISR, Topics: []api.TopicStates{
		{Name: "a", Partitions: []*api.PartitionState{{Number: 0}, {Number: 1}, {Number: 2}}},
		{Name: "b", Partitions: []*api.PartitionState{{Number: 0}, {Number: 2}, {Number: 3}}},
		{Name: "c", ID: alphaID(), Partitions: []*api.PartitionState{{Number: 0}}},
	}}
	resp := &kmsg.LeaderAndISRResponse{Topics: []kmsg.LeaderAndISRResponseTopic{
		{Partitions: []kmsg.LeaderAndISRResponseTopicPartition{
			{Partition: 0}, {Partition: 0}, // both successful
			{Partition: 1, ErrorCode: 56},                 // only one is in the request
			{Partition: 2}, {Partition: 2, ErrorCode: 56}, // one of them, it is unknown which one
			{Partition: 9}, // not in the request
		}},
	}}
	got := codes(t, r, 5, resp)
	if want := []api.PartitionCode{pc("a", 0, 0), pc("a", 1, 56), pc("b", 0, 0)}; !reflect.DeepEqual(got, want) {
		t.Errorf("%+v", got)
	}
	resp.Topics[0].Partitions = resp.Topics[0].Partitions[1:] // one result for two partitions 0
	if got, want := codes(t, r, 5, resp), []api.PartitionCode{pc("a", 1, 56)}; !reflect.DeepEqual(got, want) {
		t.Errorf("%+v", got)
	}
}

func TestTopLevelCodes(t *testing.T) {
	for kind, resp := range map[api.RequestKind]kmsg.Response{
		api.LeaderAndISR:   &kmsg.LeaderAndISRResponse{ErrorCode: 77},
		api.UpdateMetadata: &kmsg.UpdateMetadataResponse{ErrorCode: 77},
		api.StopReplica:    &kmsg.StopReplicaResponse{ErrorCode: 77},
	} {
		r := api.Request{Kind: kind, Broker: 1, Conn: 2, Seq: 3}
		for v := range int16(4) {
			resp.SetVersion(v)
			got, err := answer(&r, v, resp.AppendTo(nil))
			if want := (api.BrokerReplied{Broker: 1, Conn: 2, Seq: 3, Kind: kind, Code: 77}); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%v v%d: %+v %v", kind, v, got, err)
			}
		}
	}
}

// TestParseSuccess: parseSuccess returns the same as the message library, and leaves unusual responses to it.
func TestParseSuccess(t *testing.T) {
	asked := func(numbers ...int32) (out []*api.PartitionState) {
		for _, n := range numbers {
			out = append(out, &api.PartitionState{Number: n})
		}
		return out
	}
	r := api.Request{Kind: api.LeaderAndISR, Topics: []api.TopicStates{
		{Name: "a", ID: [16]byte{1}, Partitions: asked(0, 1, 2)}, {Name: "b", ID: [16]byte{2}, Partitions: asked(5, 300, 301)}, {Name: "c", ID: [16]byte{3}, Partitions: asked(7)}}}
	topic := func(id byte, codes ...[2]int) kmsg.LeaderAndISRResponseTopic {
		out := kmsg.LeaderAndISRResponseTopic{TopicID: [16]byte{id}}
		for _, c := range codes {
			out.Partitions = append(out.Partitions, kmsg.LeaderAndISRResponseTopicPartition{Partition: int32(c[0]), ErrorCode: int16(c[1])})
		}
		return out
	}
	a, b, c := topic(1, [2]int{0}, [2]int{1}, [2]int{2}), topic(2, [2]int{301, 56}, [2]int{5}, [2]int{300, -1}), topic(3, [2]int{7})
	tagged := topic(3, [2]int{7})
	tagged.Partitions[0].UnknownTags.Set(7, []byte("x"))
	for name, x := range map[string]struct {
		code   int16
		topics []kmsg.LeaderAndISRResponseTopic
		whole  bool
	}{
		"in order":           {0, []kmsg.LeaderAndISRResponseTopic{a, b, c}, true},
		"mixed up":           {0, []kmsg.LeaderAndISRResponseTopic{c, a, b}, true},
		"none":               {0, nil, false},
		"a topic is missing": {0, []kmsg.LeaderAndISRResponseTopic{a, b}, false},
		"a topic twice":      {0, []kmsg.LeaderAndISRResponseTopic{a, b, b}, false},
		"not asked":          {0, []kmsg.LeaderAndISRResponseTopic{a, b, topic(9, [2]int{7})}, false},
		"a partition less":   {0, []kmsg.LeaderAndISRResponseTopic{topic(1, [2]int{0}, [2]int{1}), b, c}, false},
		"a partition twice":  {0, []kmsg.LeaderAndISRResponseTopic{topic(1, [2]int{0}, [2]int{1}, [2]int{1}), b, c}, false},
		"another partition":  {0, []kmsg.LeaderAndISRResponseTopic{a, topic(2, [2]int{5}, [2]int{299}, [2]int{301}), c}, false},
		"number too high":    {0, []kmsg.LeaderAndISRResponseTopic{topic(1, [2]int{0}, [2]int{1}, [2]int{3}), b, c}, false},
		"number below 0":     {0, []kmsg.LeaderAndISRResponseTopic{topic(1, [2]int{0}, [2]int{1}, [2]int{-1}), b, c}, false},
		"refused":            {11, []kmsg.LeaderAndISRResponseTopic{a, b, c}, false},
		"without ids":        {0, []kmsg.LeaderAndISRResponseTopic{a, b, topic(0, [2]int{7})}, false},
		"with tags":          {0, []kmsg.LeaderAndISRResponseTopic{a, b, tagged}, false},
	} {
		for version := int16(answersWithIDs); version <= 7; version++ {
			resp := kmsg.LeaderAndISRResponse{Version: version, ErrorCode: x.code, Topics: x.topics}
			body := resp.AppendTo(nil)
			got, whole := parseSuccess(&r, body)
			if whole != x.whole {
				t.Errorf("%s, version %d: whole %v", name, version, whole)
			}
			want := slices.DeleteFunc(codesByTopicID(&r, resp.Topics), func(p api.PartitionCode) bool { return p.Code == 0 })
			if whole && !slices.Equal(got, want) {
				t.Errorf("%s, version %d: got %+v, want %+v", name, version, got, want)
			}
			for n := range body {
				if _, whole := parseSuccess(&r, body[:n]); whole {
					t.Errorf("%s, version %d: %d bytes of %d are an answer", name, version, n, len(body))
				}
			}
			if _, whole := parseSuccess(&r, append(body, 0)); whole {
				t.Errorf("%s, version %d: something is behind it", name, version)
			}
		}
	}
}

func TestNumbersFarApart(t *testing.T) {
	var n awaitedPartitions
	if n.begin([]*api.PartitionState{{Number: 0}, {Number: 1 << 30}}) {
		t.Error("a table of a billion numbers")
	}
	if !n.begin(nil) || n.first(0) {
		t.Error("nothing was asked")
	}
}

// BenchmarkAnswer parses a response with 20,000 partitions.
func BenchmarkAnswer(b *testing.B) {
	r, resp := api.Request{Kind: api.LeaderAndISR}, &kmsg.LeaderAndISRResponse{Version: 7}
	for t := range 400 {
		id := [16]byte{1, byte(t), byte(t >> 8)}
		r.Topics = append(r.Topics, api.TopicStates{Name: fmt.Sprintf("topic-%04d", t), ID: id})
		topic := kmsg.LeaderAndISRResponseTopic{TopicID: id}
		for n := range int32(50) {
			r.Topics[t].Partitions = append(r.Topics[t].Partitions, &api.PartitionState{Number: n})
			topic.Partitions = append(topic.Partitions, kmsg.LeaderAndISRResponseTopicPartition{Partition: n})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	body := resp.AppendTo(nil)
	b.ReportAllocs()
	for b.Loop() {
		if a, err := answer(&r, 7, body); err != nil || !a.Whole {
			b.Fatal(a, err)
		}
	}
}
