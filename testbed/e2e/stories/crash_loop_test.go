package stories

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/cluster/job"
	"baton/internal/sleep"
	"baton/internal/units"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// Broker 3 begins to crash during `balance`, and never stops. It is never offline for the delay. No command follows the one of `balance`.
func TestCrashLoopDuringBalance(t *testing.T) {
	tier.Need(t, tier.Release, tier.Jobs)
	const crashing = 3
	orders := filledTopic{"orders", inTurns(6, 3, 3), 20}
	s := beginFilled(t, kafka.Options{}, orders)
	s.startClients(orders)
	s.addBroker()
	sets := measuresOften()
	sets["repair.auto.enable"], sets["repair.auto.delay.ms"] = "true", "90000"
	b := s.baton(batonproc.Options{Sets: sets})
	s.leads(b)
	s.startJob(b, units.MB, "balance")
	s.copying(b, "orders")
	stop := s.keepCrashing(s.cluster.Broker(crashing), 30*time.Second)
	defer stop()

	s.awaitPlacement(b, "the replicas of the crashing broker to be replaced", func(p placement) bool { return p.on(crashing) == 0 })
	s.jobOf(b, "the end of the repair", func(p *job.Progress) bool { return p.State == job.Ended && p.Automatic() })
	s.until("all replicas to be restored", func(replicas []int, state kafka.PartitionState) bool {
		return len(replicas) == 3 && len(state.ISR) == 3
	}, "orders", "__consumer_offsets")
	stop()
	s.noCopyIsRepeated()
	s.noThrottles()
	s.noStrayLogs()
	s.finishJobs()
}

// keepCrashing kills a broker now and after each period, and starts it again. On a busy machine it may run longer, until it has registered.
// After stop, it stays offline.
func (s *story) keepCrashing(b *kafka.Broker, period time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(s.ctx)
	var loop sync.WaitGroup
	loop.Go(func() {
		for {
			next, err := time.Now().Add(period), b.Kill()
			if ctx.Err() != nil {
				return
			}
			if s.Logf("%s: broker %d has crashed", time.Now().Format(time.TimeOnly), b.ID()); err == nil {
				err = b.Restart(ctx)
			}
			if err != nil && ctx.Err() == nil {
				s.Errorf("cannot restart broker %d: %v", b.ID(), err)
				return
			}
			sleep.For(ctx, time.Until(next))
		}
	})
	return func() { cancel(); loop.Wait() }
}

// noCopyIsRepeated checks that no replica has been in sync, has left its assignment, and was added again.
func (s *story) noCopyIsRepeated() {
	s.Helper()
	type replica struct {
		topic, partition string
		broker           int
	}
	removed := map[replica]bool{} // it has the replicas that have been in sync
	for _, c := range s.changesAfter(0).Changes {
		var znode struct {
			Partitions map[string][]int
			ISR        []int
		}
		rest, isTopic := strings.CutPrefix(c.Path, "/brokers/topics/")
		if !isTopic || json.Unmarshal(c.Data, &znode) != nil {
			continue
		}
		path := strings.Split(rest, "/")
		for _, broker := range znode.ISR {
			if r := (replica{path[0], path[2], broker}); !removed[r] {
				removed[r] = false
			}
		}
		for r, was := range removed {
			if r.topic != rest {
				continue
			}
			if removed[r] = !slices.Contains(znode.Partitions[r.partition], r.broker); was && !removed[r] {
				s.Errorf("%s: the complete copy %v was deleted, and is copied again", c.Time.Format(time.TimeOnly), r)
			}
		}
	}
}
