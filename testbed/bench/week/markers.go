package main

import (
	"context"
	"errors"
	"time"

	"baton/testbed/e2e/kafka"
)

// A commit that meets a failed log directory can hang until an operator restarts its coordinator, whatever the controller does. So these
// cases are counted instead of their seconds.

// droppedMarker is in the log of a coordinator of Kafka 2.4 that does not repeat a marker (KAFKA-9749).
const droppedMarker = "KafkaStorageException while sending txn marker"

// abandonedCommit is in the log of a coordinator whose own directory has failed. It never resigns, so its client goes on waiting for it.
var abandonedCommit = []string{"No longer the coordinator for transactionalId", "cancel sending any more transaction markers"}

// watchCoordinators returns a function that finds a broker which has logged one of the texts since, or nil.
func (r *run) watchCoordinators(brokers []*kafka.Broker, texts ...string) func() *kafka.Broker {
	count := func(b *kafka.Broker) (sum int) {
		for _, text := range texts {
			n, _ := b.LogCount(text) // without the log, the week fails because a client hangs
			sum += n
		}
		return sum
	}
	before := map[*kafka.Broker]int{}
	for _, b := range brokers {
		before[b] = count(b)
	}
	var found *kafka.Broker
	return func() *kafka.Broker {
		for b, n := range before {
			if found == nil && count(b) > n {
				found = b
				r.watch.hanging.Store(true)
			}
		}
		return found
	}
}

// endHang waits until transactions work again. b is the coordinator to restart, or nil if it has restarted already. That restart is not
// a part of the week, because the other cluster may not need it.
func (r *run) endHang(ctx context.Context, b *kafka.Broker) error {
	step, _ := r.watch.at(time.Now()) // only this goroutine adds steps
	r.watch.count(step, hangingCommits, 1)
	defer r.watch.hanging.Store(false)
	if b == nil {
		return r.watch.progress(ctx)
	}
	if err := r.cluster.WaitISRFull(ctx, topics()...); err != nil {
		return err
	}
	r.watch.begin("")
	defer r.watch.begin(step)
	if err := r.restartBroker(ctx, b); err != nil {
		return err
	}
	return errors.Join(r.cluster.WaitISRFull(ctx, topics()...), r.watch.progress(ctx))
}
