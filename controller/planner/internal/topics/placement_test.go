package topics_test

import (
	"fmt"
	"testing"

	"baton/controller/api"
	"baton/partition"
	"baton/testbed/planner/plannertest"
	"baton/testbed/planner/scenario"
)

// brokerFaults keep broker 2 registered, although it does not work.
var brokerFaults = map[string]func(*plannertest.JobWorld){
	"suspected": func(w *plannertest.JobWorld) {
		w.Step(api.BrokerRefused{Broker: 2, Epoch: w.Brokers[2].Epoch, Served: true})
	},
	"stalled": func(w *plannertest.JobWorld) { w.Step(w.StallOf(2)) },
	"demoted by the previous Baton": func(w *plannertest.JobWorld) {
		w.Demoted = []api.DemotedBroker{{ID: 2, Epoch: w.Brokers[2].Epoch}}
		w.Claim()
	},
}

// placements give the topic "new" 12 partitions with three replicas.
var placements = map[string]func(*plannertest.JobWorld){
	"CreateTopics": func(w *plannertest.JobWorld) { w.Create(api.NewTopic{Name: "new", Partitions: 12, Factor: 3}) },
	"CreatePartitions": func(w *plannertest.JobWorld) {
		w.Topic("new", 1, plannertest.MB, 1, 3, 4)
		w.Call(api.CreatePartitions{Topics: []api.CreatePartitionsTopic{{Name: "new", Count: 12}}})
	},
	"a broker that counts Baton": func(w *plannertest.JobWorld) {
		t := &api.TopicRead{Name: "new", Created: w.Next()}
		for n := range int32(12) {
			t.Partitions = append(t.Partitions,
				api.PartitionRead{Number: n, Assignment: partition.Assignment{Replicas: []int32{1, 2, scenario.Self}}})
		}
		w.Topics["new"] = t
		w.Step(api.TopicsChanged{Topics: []api.TopicRead{*t}})
		w.Tick()
	},
}

func TestNewPartitionsGoToBrokersThatWork(t *testing.T) {
	for fault, fail := range brokerFaults {
		for placement, place := range placements {
			t.Run(fault+"/"+placement, func(t *testing.T) {
				w := plannertest.NewJobWorld(t, 4)
				w.Claim()
				fail(w)
				place(w)
				if n, _ := w.Share(2); n > 0 || len(w.States) != 12 {
					t.Errorf("broker 2 has %d replicas, and %d partitions have a state", n, len(w.States))
				}
			})
		}
	}
}

func TestBrokerThatDoesNotWorkIsInNoFirstISR(t *testing.T) {
	for fault, fail := range brokerFaults {
		t.Run(fault, func(t *testing.T) {
			w := plannertest.NewJobWorld(t, 3)
			w.Claim()
			fail(w)
			w.Create(api.NewTopic{Name: "all", Partitions: 3, Factor: 3})
			for n := range 3 {
				if s := w.States[plannertest.ID("all", n)].State; len(s.ISR) != 2 || s.ISR.Has(2) {
					t.Errorf("partition %d starts with %v", n, s)
				}
			}
			w.Create(api.NewTopic{Name: "alone", Partitions: -1, Factor: -1, Assignment: map[int32][]int32{0: {2}}})
			if s := w.States[plannertest.ID("alone", 0)]; s == nil || s.State.Leader != 2 {
				t.Errorf("a partition without another replica starts with %v", s)
			}
		})
	}
}

func TestNewPartitionsAreNotPiledOnTheLastBrokersWithRoom(t *testing.T) {
	for _, partitions := range []int32{120, 1} {
		for full := range int32(12) {
			w := plannertest.NewJobWorld(t, 12)
			w.Claim()
			var measured api.DisksMeasured
			for id := range full {
				measured.Full = append(measured.Full, id+1)
			}
			w.Step(measured)
			for n := range 120 / partitions {
				w.Create(api.NewTopic{Name: fmt.Sprint("t", n), Partitions: partitions, Factor: 3, Seed: uint64(n)})
			}
			for id := range w.Brokers {
				if replicas, leaders := w.Share(id); replicas > 66 || leaders > 30 || id <= full && full <= 6 && replicas > 0 {
					t.Errorf("with %d full brokers and %d partitions in a topic, broker %d has %d replicas and %d leaders",
						full, partitions, id, replicas, leaders)
				}
			}
		}
	}
}
