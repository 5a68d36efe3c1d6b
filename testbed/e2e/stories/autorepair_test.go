package stories

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"baton/internal/sleep"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
	"baton/testbed/kit/tier"
)

// repairDelay is longer than the restart of a broker on a busy machine.
const repairDelay = 70 * time.Second

// Each partition has a replica in each of three racks, and rack a has a spare broker. Restarts and the outage of rack c copy nothing.
// A dead broker in rack a is replaced, although the active Baton is killed during the delay.
func TestAutomaticRepair(t *testing.T) {
	tier.Need(t, tier.Release, tier.Jobs, tier.Soak) // a release has TestNightWithoutAnOperator
	orders := filledTopic{"orders", inTurns(3, 3, 3), 12}
	s := beginFilled(t, kafka.Options{Brokers: 4, Racks: []string{"a", "b", "c", "a"}}, orders)
	s.startClients(orders)
	sets := map[string]string{"repair.auto.enable": "true", "repair.auto.delay.ms": strconv.FormatInt(repairDelay.Milliseconds(), 10)}
	sets["log.comparison.min.wait.ms"] = "5000" // so that no comparison of logs is what holds the repair back
	first := s.baton(batonproc.Options{Sets: sets})
	s.leads(first)
	second := s.baton(batonproc.Options{ID: secondID, Sets: sets})
	s.stands(second)
	before := s.placement()
	copiesNothing := func(what string) {
		t.Helper()
		s.must(s.cluster.WaitISRFull(s.ctx, "orders"))
		s.must(s.cluster.WaitISRFull(s.ctx, "__consumer_offsets"))
		hasJob, _, err := s.cluster.Conn.Exists("/baton/job")
		if moved := s.placement().since(before); err != nil || hasJob || len(moved) > 0 {
			t.Fatalf("%s has started a job (%t, %v), or moved %v", what, hasJob, err, moved)
		}
		t.Logf("%s: %s has copied nothing", time.Now().Format(time.TimeOnly), what)
	}

	for _, b := range s.cluster.Brokers {
		s.must(b.Restart(s.ctx))
		copiesNothing("the restart of broker " + id(b.ID()))
	}

	// A consumer group reports errors while no broker runs. The producer goes on, and all its records are read at the end.
	s.must(s.reader.Stop(s.ctx, load.Written{}))
	s.reader = nil

	// Broker 1 starts last, when it has been offline for longer than the delay.
	for _, b := range s.cluster.Brokers {
		s.must(b.Kill())
	}
	s.outlastsDelay(1)
	s.announces(first, "more than a third of the brokers are offline")
	s.startAgain(2, 3, 4)
	s.announces(first, "Automatic repair will begin for broker 1 at")
	s.startAgain(1)
	copiesNothing("the restart of all brokers")

	s.must(s.cluster.Broker(3).Kill())
	s.outlastsDelay(3)
	s.announces(first, "will not begin for broker 3, because none of its replicas can be replaced")
	s.startAgain(3)
	copiesNothing("the outage of rack c")

	killed := time.Now()
	s.must(s.cluster.Broker(1).Kill())
	s.announces(first, "Automatic repair will begin for broker 1 at")
	s.must(first.Kill())
	s.leads(second)
	p := s.jobEnds(second, 0)
	waited, now := time.UnixMilli(p.Since).Sub(killed), s.placement()
	if t.Logf("the job began after %v", waited); waited < repairDelay || now.on(1) > 0 || len(now.since(before)) != before.on(1) {
		t.Errorf("the replicas were %v, and are %v", before, now)
	}
	journal := s.cliOut(second, "history")
	t.Log(journal)
	contains(t, journal, "automatic repair: broker 1 has been offline since")
	s.more(20)
	s.finishJobs()
}

// outlastsDelay returns when a repair of a broker that was killed would have begun.
func (s *story) outlastsDelay(broker int) {
	s.Helper()
	s.must(s.cluster.Broker(broker).WaitGone(s.ctx))
	sleep.For(s.ctx, repairDelay+15*time.Second)
}

func (s *story) startAgain(brokers ...int) {
	s.Helper()
	for _, b := range brokers {
		s.must(s.cluster.Broker(b).Start())
	}
	for _, b := range brokers {
		s.must(s.cluster.Broker(b).WaitRegistered(s.ctx))
	}
}

// announces waits until the verdict has a text.
func (s *story) announces(b *batonproc.Baton, text string) {
	s.Helper()
	s.eventually("the verdict to say: "+text, func(ctx context.Context) (bool, error) {
		_, body, err := b.Get(ctx, "/api/v1/problems")
		return strings.Contains(body, text), fmt.Errorf("it is %s (%v)", body, err)
	})
}
