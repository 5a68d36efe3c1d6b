package stories

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"baton/cluster/job"
	"baton/internal/sleep"
	"baton/internal/units"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// Broker 3 dies for good during `balance`, and then a receiver of the automatic repair stalls. No command follows the one of `balance`.
func TestNightWithoutAnOperator(t *testing.T) {
	tier.Need(t, tier.Release, tier.Jobs)
	const dead = 3
	orders, archive := filledTopic{"orders", inTurns(3, 3, 3), 20}, filledTopic{"archive", inTurns(1, 3, 3), 80}
	s := beginFilled(t, kafka.Options{Overrides: map[string]string{"log.segment.bytes": "2000000"}}, orders, archive)
	s.startClients(orders, archive)
	added := []int{s.addBroker(), s.addBroker(), s.addBroker()} // no repair begins if more than a third of the brokers are dead or hang
	sets := measuresOften()
	sets["repair.auto.enable"], sets["repair.auto.delay.ms"] = "true", "10000"
	b := s.baton(batonproc.Options{Sets: sets})
	s.leads(b)
	s.startJob(b, units.MB, "balance", "--exclude-topics", "archive")
	s.copying(b, "orders")
	s.must(s.cluster.Broker(dead).Kill())

	stalled, unblock := s.stallFirstCopy("archive-0", added)
	s.Logf("%s: broker %d stalls", time.Now().Format(time.TimeOnly), stalled.ID())
	s.awaitPlacement(b, "the replicas of the dead broker to be replaced", func(p placement) bool { return p.on(dead) == 0 })
	s.until("archive to be restored without the stalled broker", func(replicas []int, state kafka.PartitionState) bool {
		return len(replicas) == 3 && len(state.ISR) == 3 && !slices.Contains(replicas, stalled.ID())
	}, "archive")

	// The stalled broker has got other replicas before, and only a restart lets it follow them again.
	s.must(stalled.Kill())
	unblock()
	s.must(stalled.WaitGone(s.ctx))
	s.startAgain(stalled.ID())
	s.jobOf(b, "the end of the repair", func(p *job.Progress) bool { return p.State == job.Ended })
	s.until("all replicas to be restored", func(replicas []int, state kafka.PartitionState) bool {
		return len(replicas) == 3 && len(state.ISR) == 3
	}, "orders", "archive", "__consumer_offsets")
	s.noThrottles()
	s.noStrayLogs()
	s.finishJobs()
}

// stallFirstCopy waits until one of some brokers begins to copy a log, and lets its next new segment hang, as stallWrites does. The broker
// keeps its session. unblock removes the cause, for the broker's next start.
func (s *story) stallFirstCopy(log string, brokers []int) (stalled *kafka.Broker, unblock func()) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, jobLimit)
	defer cancel()
	var dir string
	for stalled == nil {
		for _, id := range brokers {
			if logs, _ := logsOn(s.cluster.Broker(id)); logs[log].bytes > 0 {
				stalled, dir = s.cluster.Broker(id), logs[log].dir
			}
		}
		if !sleep.For(ctx, 10*time.Millisecond) {
			s.Fatalf("none of the brokers %v has got a copy of %s", brokers, log)
		}
	}
	var pipes []string
	unblock = func() {
		for _, pipe := range pipes {
			_ = os.Remove(pipe)
		}
	}
	s.Cleanup(unblock)
	for offset := 400; offset > 0; offset-- { // more than the large records of the log; the last ones first, because the copy goes on
		pipe := filepath.Join(dir, log, fmt.Sprintf("%020d.snapshot", offset))
		if err := syscall.Mkfifo(pipe, 0o600); !os.IsExist(err) {
			s.must(err)
			pipes = append(pipes, pipe)
		}
	}
	return stalled, unblock
}

// awaitPlacement waits until the replicas are as a test wants them, through any number of jobs.
func (s *story) awaitPlacement(b *batonproc.Baton, what string, ok func(placement) bool) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, jobLimit)
	defer cancel()
	for !ok(s.placement()) {
		if !sleep.For(ctx, time.Second) {
			s.Fatalf("waiting for %s: they are %v\n%s", what, s.placement(), s.cliOut(b, "job"))
		}
	}
	s.Logf("%s: %s\n%s", time.Now().Format(time.TimeOnly), what, s.cliOut(b, "job"))
}
