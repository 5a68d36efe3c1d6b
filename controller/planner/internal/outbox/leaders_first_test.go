package outbox_test

import (
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
)

// In each election the leader answers before a follower is sent the new leader epoch. This costs at most one more request per broker.
func TestLeadersAreSentElectionsFirst(t *testing.T) {
	w := newLogWorld(t, nil)
	w.pass(1_000)
	answered := map[partition.ID]epoch.Leader{}
	requests := map[int32]int{}
	w.onRequest = func(r api.Request) {
		requests[r.Broker]++
		if r.Kind != api.LeaderAndISR {
			return
		}
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				id := partition.ID{Topic: topic.Name, Number: p.Number}
				if p.State.Leader == r.Broker {
					answered[id] = p.State.LeaderEpoch // brokers answer here before the next request is created
				} else if p.State.Leader != isr.NoLeader && answered[id] != p.State.LeaderEpoch {
					t.Errorf("broker %d is sent leader epoch %d of %v before leader %d", r.Broker, p.State.LeaderEpoch, id, p.State.Leader)
				}
			}
		}
	}
	w.step(api.BrokersChanged{Brokers: []cluster.Broker{{ID: 2, Epoch: 12}, {ID: 3, Epoch: 13}}}) // 1 goes offline
	w.pass(1_000)
	w.check()
	// Without this order there are three requests: the live brokers, a LeaderAndIsr and an UpdateMetadata.
	for b, n := range requests {
		if n > 4 {
			t.Errorf("broker %d was sent %d requests", b, n)
		}
	}
}

// A leader that does not answer delays its followers only until it counts as silent.
func TestAnUnresponsiveLeaderDelaysNoFollower(t *testing.T) {
	w := newLogWorld(t, nil)
	w.pass(1_000)
	w.silent = 2
	w.step(api.BrokersChanged{Brokers: []cluster.Broker{{ID: 2, Epoch: 12}, {ID: 3, Epoch: 13}}})
	w.pass(2_500)
	w.m.View().Image.Each(func(topic *cluster.Topic, p *cluster.Partition) {
		id := partition.ID{Topic: topic.Name, Number: p.Number}
		if got := w.brokers[3].active[id]; got != p.State.LeaderEpoch {
			t.Errorf("broker 3 has leader epoch %d of %v, which has %d", got, id, p.State.LeaderEpoch)
		}
	})
}
