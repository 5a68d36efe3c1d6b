package brokers

import (
	"strings"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/isr"
	"baton/kafka/channel"
	"baton/partition"
)

// Requests stay below socket.request.max.bytes, for Kafka's default and for lower values.
func TestPerRequest(t *testing.T) {
	for maxBytes, want := range map[int]int{100 << 20: maxPerRequest, 4 << 20: 2048, 1: 1} {
		if got := perRequest(maxBytes); got != want {
			t.Errorf("%d bytes: %d partitions, want %d", maxBytes, got, want)
		}
	}
	replicas := make([]int32, 150)
	p := &api.PartitionState{State: partition.State{LeaderAndISR: isr.LeaderAndISR{ISR: replicas}}, Assignment: &partition.Assignment{Replicas: replicas}}
	for _, kind := range []api.RequestKind{api.LeaderAndISR, api.UpdateMetadata} {
		r := api.Request{Kind: kind}
		for range 100 {
			r.Topics = append(r.Topics, api.TopicStates{Name: strings.Repeat("x", 249), ID: cluster.TopicID{1}, Partitions: []*api.PartitionState{p}})
		}
		frame, err := channel.Encode(&r, 7, "", "1", 1)
		if err != nil {
			t.Fatal(err)
		}
		if len(frame) > 100*bytesOfPartition {
			t.Errorf("%v: %d bytes a partition", kind, len(frame)/100)
		}
	}
}
