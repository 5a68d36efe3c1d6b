package main

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"baton/testbed/e2e/sequence"
)

const brokers = 3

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

// everyWeek are the incidents that each week has, as far as its number of incidents allows. The other kinds take turns.
var everyWeek = []string{restart, moves, removal, everything}

// usualIncidents is the number of incidents in a week, unless a flag says otherwise.
var usualIncidents = len(everyWeek) + 1

// plan draws the week of a seed: a number of ordinary operations, and incidents between them.
func plan(seed uint64, operations, incidents int) (steps []step) {
	r := rand.New(rand.NewPCG(seed, 7))
	model := sequence.NewModel(ids()...)
	for _, o := range create(orders, pays) { // The generator creates topics only while it knows few.
		model.Apply(o)
	}
	for _, o := range sequence.Work(seed, model, operations, fits) {
		steps = append(steps, step{ops: []sequence.Op{o}})
	}
	others := slices.DeleteFunc(names(), func(n string) bool { return slices.Contains(everyWeek, n) })
	kinds := slices.Clone(everyWeek)
	more := incidents - len(everyWeek)
	for i := range more {
		kinds = append(kinds, others[(int(seed)*more+i)%len(others)])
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
