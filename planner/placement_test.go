package planner_test

import (
	"fmt"
	"slices"
	"testing"

	"baton/partition"
	"baton/planner"
)

// brokerFaults keep broker 2 registered, although it does not work.
var brokerFaults = map[string]func(*jobWorld){
	"suspected": func(w *jobWorld) { w.step(planner.BrokerRefused{Broker: 2, Epoch: w.brokers[2].epoch, Served: true}) },
	"stalled":   func(w *jobWorld) { w.step(w.stallOf(2)) },
	"demoted by the previous Baton": func(w *jobWorld) {
		w.demoted = []planner.DemotedBroker{{ID: 2, Epoch: w.brokers[2].epoch}}
		w.claim()
	},
}

// placements give the topic "new" 12 partitions with three replicas.
var placements = map[string]func(*jobWorld){
	"CreateTopics": func(w *jobWorld) { w.create(planner.NewTopic{Name: "new", Partitions: 12, Factor: 3}) },
	"CreatePartitions": func(w *jobWorld) {
		w.topic("new", 1, mb, 1, 3, 4)
		w.call(planner.CreatePartitions{Topics: []planner.CreatePartitionsTopic{{Name: "new", Count: 12}}})
	},
	"a broker that counts Baton": func(w *jobWorld) {
		t := &planner.TopicRead{Name: "new", Created: w.next()}
		for n := range int32(12) {
			t.Partitions = append(t.Partitions, planner.PartitionRead{Number: n, Assignment: partition.Assignment{Replicas: []int32{1, 2, self}}})
		}
		w.topics["new"] = t
		w.step(planner.TopicsChanged{Topics: []planner.TopicRead{*t}})
		w.tick()
	},
}

func (w *jobWorld) create(t planner.NewTopic) {
	w.call(planner.CreateTopics{Topics: []planner.NewTopic{t}})
}

// share counts the partitions with a replica on a broker, and those whose preferred leader it is.
func (w *jobWorld) share(broker int32) (replicas, leaders int) {
	for _, t := range w.topics {
		for _, p := range t.Partitions {
			if i := slices.Index(p.Assignment.Replicas, broker); i == 0 {
				replicas, leaders = replicas+1, leaders+1
			} else if i > 0 {
				replicas++
			}
		}
	}
	return replicas, leaders
}

func TestNewPartitionsGoToBrokersThatWork(t *testing.T) {
	for fault, fail := range brokerFaults {
		for placement, place := range placements {
			t.Run(fault+"/"+placement, func(t *testing.T) {
				w := newJobWorld(t, 4)
				w.claim()
				fail(w)
				place(w)
				if n, _ := w.share(2); n > 0 || len(w.states) != 12 {
					t.Errorf("broker 2 has %d replicas, and %d partitions have a state", n, len(w.states))
				}
			})
		}
	}
}

func TestBrokerThatDoesNotWorkIsInNoFirstISR(t *testing.T) {
	for fault, fail := range brokerFaults {
		t.Run(fault, func(t *testing.T) {
			w := newJobWorld(t, 3)
			w.claim()
			fail(w)
			w.create(planner.NewTopic{Name: "all", Partitions: 3, Factor: 3})
			for n := range 3 {
				if s := w.states[tp("all", n)].State; len(s.ISR) != 2 || s.ISR.Has(2) {
					t.Errorf("partition %d starts with %v", n, s)
				}
			}
			w.create(planner.NewTopic{Name: "alone", Partitions: -1, Factor: -1, Assignment: map[int32][]int32{0: {2}}})
			if s := w.states[tp("alone", 0)]; s == nil || s.State.Leader != 2 {
				t.Errorf("a partition without another replica starts with %v", s)
			}
		})
	}
}

func TestNewPartitionsAreNotPiledOnTheLastBrokersWithRoom(t *testing.T) {
	for _, partitions := range []int32{120, 1} {
		for full := range int32(12) {
			w := newJobWorld(t, 12)
			w.claim()
			var measured planner.DisksMeasured
			for id := range full {
				measured.Full = append(measured.Full, id+1)
			}
			w.step(measured)
			for n := range 120 / partitions {
				w.create(planner.NewTopic{Name: fmt.Sprint("t", n), Partitions: partitions, Factor: 3, Seed: uint64(n)})
			}
			for id := range w.brokers {
				if replicas, leaders := w.share(id); replicas > 66 || leaders > 30 || id <= full && full <= 6 && replicas > 0 {
					t.Errorf("with %d full brokers and %d partitions in a topic, broker %d has %d replicas and %d leaders",
						full, partitions, id, replicas, leaders)
				}
			}
		}
	}
}
