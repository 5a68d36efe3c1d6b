package main

import (
	"testing"
	"time"

	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
	"baton/testbed/kit/tier"
)

// Everything loses power. The empty disk returns first, and each partition of three replicas has its only complete log on one of the other
// two brokers. Only clicks-0 loses records, because both its replicas do.
func TestOnePowerFailure(t *testing.T) {
	tier.Need(t, tier.Release, tier.Soak) // it tests make power-failures
	kafka.RequireJava(t)
	s, err := open(t.Context(), t, underBaton, 5*time.Minute) // No broker is late on a busy machine.
	if err != nil {
		t.Fatal(err)
	}
	clicks0 := load.Target{Topic: clicks} // on brokers 1 and 2
	cuts := map[int32]map[load.Target]int{0: {clicks0: 30}, 1: {}}
	for _, target := range targets(orders, payments, kafka.OffsetsTopic, kafka.TransactionsTopic) {
		cuts[target.Partition%2][target] = 30
	}
	r, err := s.play(t.Context(), failure{batons: true, brokers: []damage{
		{broker: 1, empty: true}, {broker: 2, cuts: cuts[0]}, {broker: 3, cuts: cuts[1]},
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Log("\n" + table("none", []column{{controller: underBaton, results: []result{r}}}))
	for _, text := range r.evidence {
		t.Error(text)
	}
	if len(r.partitions) != 1 || r.partitions[clicks0][noDisk] == 0 {
		t.Errorf("losses: %v, want only records of clicks-0 that no disk had", r.partitions)
	}
	if r.transactions == 0 || len(r.offline) != len(targets(topics...)) {
		t.Errorf("%d transactions and %d offline partitions, want some and all", r.transactions, len(r.offline))
	}
}
