package leaderends

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/partition"
)

// fullRequest returns as many logs as a request takes, in topics of 50, and a response in which each log ends at its index.
func fullRequest() (logs []leader, resp *kmsg.ListOffsetsResponse) {
	resp = &kmsg.ListOffsetsResponse{Version: listOffsetsVersion, ThrottleMillis: 9}
	for n := range int32(perRequest) {
		id := partition.ID{Topic: fmt.Sprintf("topic-%04d", n/50), Number: n % 50}
		if logs = append(logs, leader{id: id, broker: 1, epoch: 3}); n%50 == 0 {
			resp.Topics = append(resp.Topics, kmsg.ListOffsetsResponseTopic{Topic: id.Topic})
		}
		t := &resp.Topics[n/50]
		t.Partitions = append(t.Partitions,
			kmsg.ListOffsetsResponseTopicPartition{Partition: id.Number, Timestamp: -1, Offset: int64(n), LeaderEpoch: 3})
	}
	return logs, resp
}

// The reader agrees with kmsg, whatever the order of the response is, and rejects each response that is cut.
func TestReadOffsets(t *testing.T) {
	logs, resp := fullRequest()
	resp.Topics = []kmsg.ListOffsetsResponseTopic{resp.Topics[1], {Topic: "other", Partitions: resp.Topics[2].Partitions[:1]},
		{Topic: "empty"}, resp.Topics[0]}
	resp.Topics[0].Partitions, resp.Topics[3].Partitions = resp.Topics[0].Partitions[48:], resp.Topics[3].Partitions[:1]
	resp.Topics[0].Partitions[1].ErrorCode, resp.Topics[3].Partitions[0].Offset = kerr.UnknownServerError.Code, 1<<40
	body := resp.AppendTo(nil)
	want := []offset{{log: 98, value: 98}, {log: 99, value: 99, code: -1}, {log: 0, value: 1 << 40}}
	if got, err := readOffsets(nil, body, logs); err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %v", got, err)
	}
	for n := range body {
		if got, err := readOffsets(nil, body[:n], logs); err == nil {
			t.Errorf("%d of %d bytes: %v", n, len(body), got)
		}
	}
}

func TestARequestHasNothingOfTheOneBefore(t *testing.T) {
	logs, _ := fullRequest()
	var used, fresh offsetsRequest
	used.fill(logs, debugging)
	if a, b := used.fill(logs[45:55], asConsumer), fresh.fill(logs[45:55], asConsumer); !reflect.DeepEqual(a, b) || len(used.Topics) != 2 {
		t.Errorf("%+v, want %+v", a, b)
	}
}

// exchanging returns a function that encodes a full request, reads the response and stores it.
func exchanging(t testing.TB) func() {
	logs, resp := fullRequest()
	book, body := NewBook(), resp.AppendTo(nil)
	for _, topic := range resp.Topics {
		book.see(topic.Topic, 0, 50, 1)
	}
	var p peer
	var frame []byte
	return func() {
		frame = p.request.fill(logs, debugging).AppendTo(frame[:0])
		p.ends, _ = readOffsets(p.ends[:0], body, logs)
		if n := book.take(logs, p.ends, time.Now(), (*mark).sampled); n != len(logs) {
			t.Fatal(n)
		}
	}
}

func TestSamplesLeaveNoGarbage(t *testing.T) {
	if n := testing.AllocsPerRun(3, exchanging(t)); n > 0 {
		t.Errorf("%v allocations for a request", n)
	}
}

func BenchmarkAnswers(b *testing.B) {
	exchange := exchanging(b)
	b.ReportAllocs()
	for b.Loop() {
		exchange()
	}
}
