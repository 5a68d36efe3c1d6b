package outbox_test

import (
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/partition"
)

// leadershipCheck reports new leaders that are sent their leader epoch before the old leader, which is online, knows that it was replaced.
type leadershipCheck struct {
	t     *testing.T
	led   map[partition.ID]int32 // the leader that was sent last
	told  map[replicaOf]int32    // the leader in the newest state that a broker was sent
	moved int
}

type replicaOf struct {
	id     partition.ID
	broker int32
}

func (c *leadershipCheck) step(requests []api.Request) {
	each := func(do func(r api.Request, id partition.ID, p *api.PartitionState)) {
		for _, r := range requests {
			if r.Kind != api.LeaderAndISR {
				continue
			}
			for _, topic := range r.Topics {
				for _, p := range topic.Partitions {
					do(r, partition.ID{Topic: topic.Name, Number: p.Number}, p)
				}
			}
		}
	}
	each(func(r api.Request, id partition.ID, p *api.PartitionState) {
		if p.State.Leader >= 0 {
			c.told[replicaOf{id, r.Broker}] = p.State.Leader
		}
	})
	each(func(r api.Request, id partition.ID, p *api.PartitionState) {
		if p.State.Leader != r.Broker {
			return
		}
		if old, known := c.led[id]; known && old != r.Broker {
			if c.moved++; c.told[replicaOf{id, old}] != r.Broker {
				c.t.Errorf("broker %d is sent that it leads %v in epoch %d, and broker %d still leads it", r.Broker, id, p.State.LeaderEpoch, old)
			}
		}
		c.led[id] = r.Broker
	})
}

// Whatever moves the leadership: an old leader that is online is told no later than its successor.
func TestReplacedLeadersAreToldNoLaterThanTheirSuccessors(t *testing.T) {
	all := api.ElectLeaders{All: true, Timeout: 30_000}
	t05 := partition.ID{Topic: "t05"} // on 3, 1, 2
	drain := func(w *logWorld) {
		w.call(api.ChangeDrained{Drain: []api.DrainedBroker{{ID: 2, PerSecond: 1000}}})
		w.pass(1_000)
	}
	for name, move := range map[string]func(*logWorld){
		"controlled shutdown": func(w *logWorld) { w.call(api.ControlledShutdown{Broker: 2, BrokerEpoch: 12}) },
		"drain":               drain,
		"preferred election": func(w *logWorld) {
			drain(w)
			w.call(api.ChangeDrained{Undrain: []int32{2}})
			w.call(all)
		},
		"rebalance": func(w *logWorld) {
			drain(w)
			w.step(api.SettingsChanged{Settings: api.Settings{RetryAfter: 500, DeleteTopics: true, AutoRebalance: true,
				RebalanceEvery: 5_000}})
			w.call(api.ChangeDrained{Undrain: []int32{2}})
			w.pass(400_000)
		},
		"requested election": func(w *logWorld) {
			p := w.m.View().Image.Partition(t05)
			w.call(api.ElectLeaders{Partitions: []partition.ID{t05}, Timeout: 30_000,
				Candidate: &api.Candidate{ID: 1, PartitionEpoch: p.State.PartitionEpoch}})
		},
		"reassignment": func(w *logWorld) {
			w.call(api.AlterReassignments{Items: []api.Reassignment{{ID: t05, Replicas: []int32{1, 2}}}, Timeout: 30_000})
		},
		"suspicion": func(w *logWorld) {
			w.step(api.SettingsChanged{Settings: api.Settings{RetryAfter: 500, DeleteTopics: true, MaxSuspectsPercent: 50,
				DistrustFor: 60_000}})
			w.step(api.BrokerRefused{Broker: 2, Epoch: 12, Served: true, Evidence: "refuses connections"})
			for _, topic := range w.m.View().Image.Topics() {
				w.step(api.TopicConfigRead{Topic: topic.Name})
			}
		},
		"another controller's election": func(w *logWorld) {
			st := w.m.View().Image.Partition(t05).State
			st.Leader, st.LeaderEpoch, st.PartitionEpoch, st.ControllerEpoch = 1, st.LeaderEpoch+1, st.PartitionEpoch+1, 4
			w.step(api.ISRChanged{Partitions: []partition.ID{t05}})
			w.step(api.Refreshed{States: []api.StateRead{{ID: t05, Exists: true, State: st, Zxid: 90}}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := leadershipCheck{t: t, led: map[partition.ID]int32{}, told: map[replicaOf]int32{}}
			w := newLogWorld(t, nil)
			w.pass(1_000)
			w.m.View().Image.Each(func(topic *cluster.Topic, p *cluster.Partition) {
				c.led[partition.ID{Topic: topic.Name, Number: p.Number}] = p.State.Leader
			})
			w.onStep = c.step
			move(w)
			w.pass(2_000)
			if c.moved == 0 {
				t.Error("no leader was moved")
			}
		})
	}
}

func (w *logWorld) call(body api.CallBody) { w.step(api.Call{Token: 1, Body: body}) }
