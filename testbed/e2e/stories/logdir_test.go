package stories

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// A log directory of a broker fails under a leader: another replica takes over, and the
// directory's replicas come back with the broker.
func TestLogDirFailure(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka)
	s := begin(t, kafka.Options{LogDirs: 2, Overrides: map[string]string{"replica.high.watermark.checkpoint.interval.ms": "500"}}, "orders")
	b := s.baton(batonproc.Options{Mode: batonproc.Active})
	s.leads(b)
	const broker = 2
	dir := s.cluster.Broker(broker).DataDirs()[0]
	failed := s.replicasIn(dir)
	s.must(os.Rename(dir, dir+".gone")) // the next checkpoint of the high watermark finds no directory
	for _, n := range failed {
		s.eventually("the failed replica to leave the ISR", func(context.Context) (bool, error) {
			p, err := s.cluster.State("orders", n)
			return err == nil && p.Leader >= 0 && p.Leader != broker && !slices.Contains(p.ISR, broker), fmt.Errorf("orders-%s is %+v, %w", n, p, err)
		})
	}
	s.more(200)
	s.must(s.cluster.Broker(broker).Kill())
	s.must(s.cluster.Broker(broker).WaitGone(s.ctx)) // a broker does not start beside its own old registration
	s.must(os.Rename(dir+".gone", dir))
	s.must(s.cluster.Broker(broker).Restart(s.ctx))
	s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
	s.finish()
}

// replicasIn returns the partitions of orders whose replica is in a log directory.
func (s *story) replicasIn(dir string) (numbers []string) {
	s.Helper()
	entries, err := os.ReadDir(dir)
	s.must(err)
	for _, e := range entries {
		if n, ok := strings.CutPrefix(e.Name(), "orders-"); ok && e.IsDir() {
			numbers = append(numbers, n)
		}
	}
	if len(numbers) == 0 {
		s.Fatalf("no replica of orders in %s", dir)
	}
	return numbers
}
