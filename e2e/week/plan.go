package main

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"baton/e2e/load"
	"baton/e2e/sequence"
)

const (
	brokers = 3
	orders  = "orders" // what producers and the consumer group use
	pays    = "payments"
)

// partitions of the topics under load.
var partitions = map[string]int{orders: 6, pays: 3}

func targets(topic string) []load.Target { return load.Partitions(topic, partitions[topic]) }

// step is one event of a week: ordinary work, or an incident.
type step struct {
	ops      []sequence.Op
	incident string // a key of incidents
	broker   int    // that the incident concerns
}

func (s step) name() string {
	if s.incident != "" {
		return s.incident
	}
	return work
}

func (s step) String() string {
	if s.incident != "" {
		return fmt.Sprintf("%s (broker %d)", s.incident, s.broker)
	}
	return s.ops[0].String()
}

// setUp creates the topics under load, whose replicas are spread evenly. Unclean elections are off, whatever the default.
func setUp() (ops []sequence.Op) {
	no, two := "false", "2"
	for _, topic := range []string{orders, pays} {
		o := sequence.Op{Kind: sequence.Create, Topic: topic, Settings: []sequence.Setting{
			{Name: "unclean.leader.election.enable", Value: &no}, {Name: "min.insync.replicas", Value: &two}}}
		for p := range partitions[topic] {
			o.Assignment = append(o.Assignment, replicas(p))
		}
		ops = append(ops, o)
	}
	return ops
}

// replicas are all brokers, beginning with a different one for each n.
func replicas(n int) (out []int32) {
	for i := range brokers {
		out = append(out, int32((n+i)%brokers)+1)
	}
	return out
}

// plan draws the week of a seed: so many ordinary operations, and incidents between them. Each week has a planned restart, and leaders that
// move under load; the others take turns.
func plan(seed uint64, operations, incidents int) (steps []step) {
	r := rand.New(rand.NewPCG(seed, 7))
	model := sequence.NewModel(ids()...)
	for _, o := range setUp() {
		model.Apply(o)
	}
	for _, o := range sequence.Work(seed, model, operations, fits) {
		steps = append(steps, step{ops: []sequence.Op{o}})
	}
	others := slices.DeleteFunc(names(), func(n string) bool { return n == restart || n == moves })
	kinds := []string{restart, moves}
	for i := range max(0, incidents-2) {
		kinds = append(kinds, others[(int(seed)*(incidents-2)+i)%len(others)])
	}
	for _, kind := range kinds[:min(incidents, len(kinds))] {
		steps = slices.Insert(steps, r.IntN(len(steps)+1), step{incident: kind, broker: 1 + r.IntN(brokers)})
	}
	return steps
}

func ids() (out []int32) {
	for b := range int32(brokers) {
		out = append(out, b+1)
	}
	return out
}

// fits leaves out what would end the load, and partitions that an incident could take offline for good.
func fits(o sequence.Op) bool {
	if o.Invalid != "" {
		return true
	}
	loaded := func(topic string) bool { return partitions[topic] > 0 }
	for _, replicas := range o.Assignment {
		if len(replicas) < 2 {
			return false
		}
	}
	for _, m := range o.Moves {
		if len(m.To) < 2 || loaded(m.Topic) && len(m.To) < brokers {
			return false
		}
	}
	for _, s := range o.Settings {
		if o.Kind == sequence.DefaultConfig && s.Name == "unclean.leader.election.enable" {
			return false
		}
	}
	switch o.Kind {
	case sequence.Create, sequence.Delete, sequence.TopicConfig, sequence.AddPartitions:
		return !loaded(o.Topic)
	}
	return true
}
