package sample

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/cluster"
	"baton/isr"
	"baton/partition"
	"baton/planner"
	"baton/wire"
)

// flowing is a healthy leader of 100,000 partitions at its most expensive: each log grows, and each high watermark lags behind.
type flowing struct{ requests, round atomic.Int64 }

var flowingState = partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: 1, ISR: isr.Set{1, 2, 3}}}

func (f *flowing) View(use func(Cache, []cluster.Broker)) bool {
	use(f, []cluster.Broker{{ID: 1, Epoch: 1, Endpoints: []cluster.Endpoint{{Listener: "L", Host: "broker", Port: 1}}}})
	return true
}

func (*flowing) TopicNames() []string      { return []string{"t"} }
func (*flowing) Topic(string) (int64, int) { return 1, 100_000 }
func (*flowing) Sampled(int, int)          {}
func (*flowing) Oldest(time.Duration)      {}

func (*flowing) State(topic string, i int) planner.StateRead {
	return planner.StateRead{ID: partition.ID{Topic: topic, Number: int32(i)}, Exists: true, State: flowingState}
}

func (f *flowing) dial(context.Context, string) (net.Conn, error) {
	ours, theirs := net.Pipe()
	go func() {
		defer theirs.Close()
		for f.answer(theirs) == nil {
			f.requests.Add(1)
		}
	}()
	return ours, nil
}

func (f *flowing) answer(c net.Conn) error {
	frame, err := wire.ReadFrame(c, nil, 1<<20)
	if err != nil {
		return err
	}
	h, body, _ := wire.ParseRequestHeader(frame)
	req := kmsg.ListOffsetsRequest{Version: h.Version}
	if err := req.ReadFrom(body); err != nil {
		return err
	}
	asked := req.Topics[0].Partitions
	t := kmsg.ListOffsetsResponseTopic{Topic: "t", Partitions: make([]kmsg.ListOffsetsResponseTopicPartition, len(asked))}
	for i, p := range asked {
		t.Partitions[i].Partition, t.Partitions[i].Offset = p.Partition, 10*f.round.Load()-int64(req.ReplicaID)
	}
	resp := &kmsg.ListOffsetsResponse{Version: h.Version, Topics: []kmsg.ListOffsetsResponseTopic{t}}
	_, err = c.Write(wire.AppendResponse(nil, h.CorrelationID, resp))
	return err
}

// BenchmarkRoundWithoutAStall is the work of 10 s, with and without the watch for stalls. The time includes the stand-in for the broker.
func BenchmarkRoundWithoutAStall(b *testing.B) {
	for _, watched := range []bool{false, true} {
		b.Run(fmt.Sprint("watched=", watched), func(b *testing.B) {
			f := &flowing{}
			s := New(Options{Standby: f, Metrics: f, Dial: f.dial, Settings: func() Settings { return Settings{Interval: time.Second} }})
			defer s.close()
			if watched {
				s.o.Stalls = NewStalls(func() time.Duration { return 18 * time.Second }, f.dial)
			}
			for b.Loop() {
				r := round{number: uint64(f.round.Add(1))}
				s.view(b.Context(), func(from source) { s.begin(from, &r) })
				for len(r.topics) > 0 {
					some := batches{}
					s.view(b.Context(), func(from source) { s.choose(from, &r, some, slice, "L") })
					s.ask(b.Context(), some)
					s.wg.Wait()
				}
				for range 10 * time.Second / readEvery {
					if watched && len(s.judgeStalls(b.Context())) > 0 {
						b.Fatal("replicas are read")
					}
				}
			}
			b.ReportMetric(float64(f.requests.Load())/float64(b.N), "requests/op")
		})
	}
}
