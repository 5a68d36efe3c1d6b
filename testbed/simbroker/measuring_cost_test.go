package simbroker

import (
	"bufio"
	"context"
	"encoding/binary"
	"net"
	"slices"
	"testing"

	"baton/kafka/replicalogs"
	"baton/kafka/wire/wiretest"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/partition/election"
)

// fillLarge gives broker 1 the topic "large". Each log is one batch of a size, with 10 records of leader epoch 3.
func (w *world) fillLarge(partitions, size int) (logs []replicalogs.Partition) {
	metadata := kmsg.UpdateMetadataRequestTopicState{Topic: "large"}
	leaders := kmsg.LeaderAndISRRequestTopicState{Topic: "large"}
	for n := range int32(partitions) {
		metadata.PartitionStates = append(metadata.PartitionStates, kmsg.UpdateMetadataRequestTopicPartition{Partition: n, Leader: 1})
		leaders.PartitionStates = append(leaders.PartitionStates,
			kmsg.LeaderAndISRRequestTopicPartition{Partition: n, Leader: 1, LeaderEpoch: 3, ISR: []int32{1}, Replicas: []int32{1}})
		logs = append(logs, replicalogs.Partition{ID: partition.ID{Topic: "large", Number: n}, Epoch: 7})
	}
	large := batch{raw: append(rawBatch(10, -1, 0), make([]byte, size-batchHeader)...)}
	binary.BigEndian.PutUint32(large.raw[atLength:], uint32(size-12))
	large.place(0, 3)
	p := w.procs[1]
	ask(p, func() bool {
		updateMetadata(p, nil, &kmsg.UpdateMetadataRequest{Version: 6, ControllerID: controllerID, BrokerEpoch: -1,
			TopicStates: []kmsg.UpdateMetadataRequestTopicState{metadata}})
		leaderAndISR(p, nil, &kmsg.LeaderAndISRRequest{Version: 4, ControllerID: controllerID, BrokerEpoch: -1,
			TopicStates: []kmsg.LeaderAndISRRequestTopicState{leaders}})
		for _, l := range logs {
			p.parts[l.ID].log.append(large)
		}
		return true
	})
	return logs
}

// relayed returns a dialer whose responses pass through see.
func (w *world) relayed(see func(kmsg.Response)) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		broker, err := w.net.Host("operator").Dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		ours, theirs := net.Pipe()
		in := bufio.NewReader(broker)
		go func() {
			defer broker.Close()
			wiretest.Serve(theirs, func(req kmsg.Request) (kmsg.Response, bool) {
				resp, err := wiretest.Ask(broker, in, "relay", 1, req)
				if err == nil {
					see(resp)
				}
				return resp, err == nil
			})
		}()
		return ours, nil
	}
}

func TestOnlyTheFirstBatchOfAResponseMayExceedTheLimits(t *testing.T) {
	inWorld(t, func(w *world) {
		w.fillLarge(4, 1000)
		req := kmsg.NewPtrFetchRequest()
		req.Version, req.ReplicaID, req.MaxBytes = 10, futureReplica, 2500
		req.Topics = []kmsg.FetchRequestTopic{{Topic: "large"}}
		for n, limit := range []int32{999, 999, 1000, 1000} {
			p := kmsg.NewFetchRequestTopicPartition()
			p.Partition, p.PartitionMaxBytes = int32(n), limit
			req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
		}
		sizes, _ := ask(w.procs[1], func() (sizes []int) {
			fetch(w.procs[1], &request{}, req, func(resp kmsg.Response) {
				for _, p := range resp.(*kmsg.FetchResponse).Topics[0].Partitions {
					sizes = append(sizes, len(p.RecordBatches))
				}
			})
			return sizes
		})
		if want := []int{1000, 0, 1000, 0}; !slices.Equal(sizes, want) {
			t.Errorf("the partitions have %v bytes, want %v", sizes, want)
		}
	})
}

// TestLargeLastBatchesAreCheapToMeasure: a broker with Fetch v12 sends no records, and an older one sends each batch once.
func TestLargeLastBatchesAreCheapToMeasure(t *testing.T) {
	const partitions, size = 300, 70_000
	for newestFetch, wantBytes := range map[int16]int{11: partitions * size, 12: 0} {
		inWorld(t, func(w *world) {
			fetches, bytes := 0, 0
			m := replicalogs.Measurer{Dial: w.relayed(func(resp kmsg.Response) {
				switch r := resp.(type) {
				case *kmsg.ApiVersionsResponse:
					at := slices.IndexFunc(r.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == kmsg.Fetch.Int16() })
					r.ApiKeys[at].MaxVersion = newestFetch
				case *kmsg.FetchResponse:
					fetches++
					for _, p := range r.Topics[0].Partitions {
						bytes += len(p.RecordBatches)
					}
				}
			})}
			for n, got := range m.Measure(w.Context(), []replicalogs.Wanted{{Addr: "b1:9092", Logs: w.fillLarge(partitions, size)}})[0] {
				if got.Log == nil || *got.Log != (election.Log{End: 10, Last: election.KnownEpoch(3)}) {
					t.Fatalf("Fetch v%d, log %d: %+v %s", newestFetch, n, got.Log, got.Silent)
				}
			}
			if fetches > 5 || bytes != wantBytes {
				t.Errorf("Fetch v%d: %d requests and %d bytes of records, want at most 5 and %d", newestFetch, fetches, bytes, wantBytes)
			}
		})
	}
}
