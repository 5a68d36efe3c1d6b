package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"baton/testbed/kit/load"
)

// variety is what real clusters differ in. It has its own random numbers, like misleading.
type variety struct {
	// releases are those of the brokers, in turns. The first is the oldest, and its inter-broker protocol is that of the cluster.
	releases []string
	size     int // bytes of a record
	// The last partitions of the producer's topic have no writes. Of these, the idle ones get records before the faults begin.
	idle, empty int
}

// usualVariety is that of runs whose subject is not the seed. 3.4.0 is the last release that rejects a StopReplica with its own epoch.
var usualVariety = variety{releases: []string{"3.4.0", "3.9.1"}, size: 20}

// recordedReleases are those that simbroker is compared with.
var recordedReleases = []string{"2.4.1", "2.8.2", "3.3.2", "3.9.1"}

func newVariety(seed uint64) *variety {
	rng := rand.New(rand.NewPCG(seed, 3))
	oldest := rng.IntN(len(recordedReleases))
	v := &variety{releases: []string{recordedReleases[oldest]}, size: 20}
	if newer := recordedReleases[oldest+1:]; len(newer) > 0 && rng.IntN(2) == 0 { // a rolling upgrade is half done
		v.releases = append(v.releases, newer[rng.IntN(len(newer))])
	}
	switch n := rng.IntN(20); {
	case n == 0: // seldom, because it takes long
		v.size = 100_000
	case n < 4:
		v.size = 4000
	}
	if rng.IntN(2) == 0 {
		v.idle, v.empty = rng.IntN(3), rng.IntN(2)
	}
	return v
}

func (w *world) varies() *variety {
	if w.variety == nil {
		return &usualVariety
	}
	return w.variety
}

func (v *variety) String() string {
	return fmt.Sprintf("Kafka %v, records of %d bytes, %d idle and %d empty partitions", v.releases, v.size, v.idle, v.empty)
}

func (v *variety) release(broker int) string { return v.releases[broker%len(v.releases)] }

// protocol returns inter.broker.protocol.version.
func (v *variety) protocol() string { return v.releases[0][:len("3.9")] }

// leadersWriteISR reports whether the protocol has no AlterPartition.
func (v *variety) leadersWriteISR() bool { return v.protocol() < "2.7" }

// busy is the number of partitions that the producer writes to.
func (v *variety) busy() int { return partitions - v.idle - v.empty }

// fillIdle writes to the idle partitions. No later leader may lack these records; see leads.
func (w *world) fillIdle(ctx context.Context) error {
	v := w.varies()
	idle := load.Partitions(topicName, v.busy()+v.idle)[v.busy():]
	if len(idle) == 0 {
		return nil
	}
	producer, err := w.startProducer(idle)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for _, target := range idle {
		if err == nil {
			err = producer.WaitMoreOf(ctx, target, 1)
		}
	}
	_, stopErr := producer.Stop(ctx)
	return errors.Join(err, stopErr)
}

// slowStart: some brokers or all restart, and need minutes for their first LeaderAndIsr, as with many logs on cold disks.
func (w *world) slowStart(ctx context.Context, r *rand.Rand) {
	takes := time.Minute + time.Duration(r.IntN(120_000))*time.Millisecond
	some := r.Perm(len(w.brokers))[:1+r.IntN(len(w.brokers))]
	w.trace.add("step: %d brokers restart, and need %v for their first LeaderAndIsr", len(some), takes)
	for _, i := range some {
		w.crash(w.brokers[i], noLoss)
		w.brokers[i].loadsUntil.Store(time.Now().Add(sessionTime + takes).UnixNano())
	}
	for _, i := range some {
		w.restart(ctx, w.brokers[i])
	}
	time.Sleep(sessionTime + takes + reaction)
}
