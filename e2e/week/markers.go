package main

import (
	"context"
	"errors"
	"time"

	"baton/e2e/kafka"
)

// A coordinator of Kafka 2.4 drops a marker that meets a failed log directory (KAFKA-9749). That can happen before any controller knows of
// the failure. The transaction hangs until an operator restarts the coordinator, so these cases are counted instead of their seconds.

// watchMarkers returns a function that finds a broker which has dropped a marker since, or nil.
func (r *run) watchMarkers() func() *kafka.Broker {
	count := func(b *kafka.Broker) int {
		n, _ := b.LogCount("KafkaStorageException while sending txn marker") // without the log, the week fails because a client hangs
		return n
	}
	before := map[*kafka.Broker]int{}
	for _, b := range r.cluster.Brokers {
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

// restartCoordinator is not a part of the week, because the other cluster may not need it.
func (r *run) restartCoordinator(ctx context.Context, b *kafka.Broker) error {
	step, _ := r.watch.at(time.Now()) // only this goroutine adds steps
	r.watch.count(step, droppedMarkers, 1)
	defer r.watch.hanging.Store(false)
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
