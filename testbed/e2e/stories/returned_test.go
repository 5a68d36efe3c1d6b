package stories

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// The only in-sync replica dies while one topic is written to, and two others have not been for some time. What each of the two other replicas
// lacks, counted on the disks, is within what is shown before an election; for an idle topic it is exact. They are elected for the idle topics,
// and write on. Then the old leader returns with its disk, and Baton reports the records that only it had. Of one topic, the new leader has
// nothing of the last two leader epochs.
func TestReturnedLeader(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka)
	s := begin(t, kafka.Options{Overrides: map[string]string{"min.insync.replicas": "1"}})
	b := s.baton(batonproc.Options{Sets: map[string]string{"leader.log.sample.interval.ms": "500"}})
	s.leads(b)
	topics := []string{"longest", "first", "busy"}
	kill := s.dying(topics)
	s.write(60, topics...)
	kill(3, 2, 2, 1)
	s.write(30, topics...)
	kill(1, 2, 2)
	s.write(10, topics...)
	stop := s.writing("busy")
	s.sampled(b, 80*len(topics)) // twice a second: 6 s of a session, three times, and more
	kill(2, -1, 2)
	acked := stop()
	had := map[string][]kafka.Batch{}
	for _, topic := range topics {
		had[topic] = s.batches(2, topic)
	}
	if n := len(had["busy"]); n < 100+acked {
		t.Errorf("%d records on the dead leader's disk, of 100 and %d that were acknowledged", n, acked)
	}

	s.back(1, 3)
	for _, topic := range topics {
		s.measuredEnd(1, topic, 90)
		s.measuredEnd(3, topic, 60)
	}
	idle, busy := s.foretold(b, "longest", "longest"), s.foretold(b, "busy", "longest")
	for i, broker := range map[int]int{1: 3, 2: 1} { // by their place among the replicas
		exactly(t, idle.Replicas[i].Log, s.lacks(broker, "longest", had["longest"]))
		l := busy.Replicas[i].Log
		within(t, l, s.lacks(broker, "busy", had["busy"]))
		if l.LossMin == nil || l.LossMax == nil || *l.LossMin == *l.LossMax {
			t.Errorf("a busy leader's loss is two numbers: %s", lossOf(l))
		}
	}
	t.Log(s.cli(b, 0, "elect", "unclean", "longest-0", "--candidate", "longest", "--yes", "--accept-data-loss"))
	s.cli(b, 0, "elect", "unclean", "first-0", "--candidate", "3", "--accept-data-loss", "--yes")
	s.until("1 to lead", ledBy(1), "longest")
	s.until("3 to lead", ledBy(3), "first")
	s.write(5, "longest", "first")

	s.back(2)
	s.must(s.cluster.WaitISRFull(s.ctx, topics...))
	for topic, x := range map[string]struct{ leader, lost int }{"longest": {1, 10}, "first": {3, 40}} {
		if n := s.lacks(x.leader, topic, had[topic]); n != x.lost {
			t.Errorf("%s: %d of %d records are really lost, want %d", topic, n, len(had[topic]), x.lost)
		}
		report := fmt.Sprintf("%d records are lost, offsets %d to 99", x.lost, 100-x.lost)
		why := s.cli(b, 0, "why", topic+"-0")
		contains(t, why, report)
		contains(t, why, "the log of the former leader 2 ended at 100")
		contains(t, s.cli(b, 0, "explain", topic+"-0"), report)
	}
	metrics, err := s.metrics(b)
	s.must(err)
	contains(t, metrics, `baton_returned_logs_total{result="measured"} 2`)
	contains(t, metrics, "baton_lost_records_total 50")
}

// dying creates topics of one partition on brokers 2, 3 and 1. Its result kills a broker, and waits for this leader and this ISR.
func (s *story) dying(topics []string) (kill func(broker, leader int, isr ...int)) {
	s.Helper()
	for _, topic := range topics {
		s.must(s.cluster.CreateTopicOn(s.ctx, topic, []int32{2, 3, 1}))
	}
	return func(broker, leader int, isr ...int) {
		s.Helper()
		s.must(s.cluster.Broker(broker).Kill())
		s.until(fmt.Sprintf("broker %d to be offline", broker), isrIs(leader, isr...), topics...)
	}
}

// batches reads a broker's log of a topic's partition 0 from its disk. Every record here has a batch of its own.
func (s *story) batches(broker int, topic string) []kafka.Batch {
	s.Helper()
	_, all, err := s.cluster.Broker(broker).Log(topic)
	s.must(err)
	return all
}

// lacks counts the records that a broker's log of a topic does not have.
func (s *story) lacks(broker int, topic string, records []kafka.Batch) int {
	s.Helper()
	have := s.batches(broker, topic)
	return len(slices.DeleteFunc(slices.Clone(records), func(b kafka.Batch) bool { return slices.Contains(have, b) }))
}

// sampled waits until so many more times a broker has said where a log ends that it leads.
func (s *story) sampled(b *batonproc.Baton, more int) {
	s.Helper()
	count := func() (n int) {
		text, err := s.metrics(b)
		s.must(err)
		for line := range strings.Lines(text) {
			if v, ok := strings.CutPrefix(line, `baton_leader_log_samples_total{result="answered"} `); ok {
				n, _ = strconv.Atoi(strings.TrimSpace(v))
			}
		}
		return n
	}
	ctx, cancel := context.WithTimeout(s.ctx, 2*time.Minute)
	defer cancel()
	before := count()
	s.must(kafka.Eventually(ctx, "samples", func(context.Context) (bool, error) { return count() >= before+more, nil }))
}

// writing writes to a topic's partition 0, a hundred records a second, until it is stopped; the result is how many were acknowledged.
func (s *story) writing(topic string) (stop func() int) {
	s.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.cluster.Seeds()...), kgo.DisableIdempotentWrite())
	s.must(err)
	ctx, cancel := context.WithCancel(s.ctx)
	acked := make(chan int, 1)
	go func() {
		defer cl.Close()
		pace := time.NewTicker(10 * time.Millisecond)
		defer pace.Stop()
		n := 0
		for cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: fmt.Appendf(nil, "more %d", n)}).FirstErr() == nil {
			n++
			<-pace.C
		}
		acked <- n
	}()
	s.Cleanup(cancel)
	return func() int { cancel(); return <-acked }
}
