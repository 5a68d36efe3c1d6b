package stories

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/internal/sleep"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
)

// The writes of broker 2 hang while it keeps its session. The verdict names it, and after a drain all partitions accept writes again.
func TestStalledDisk(t *testing.T) {
	// No leader drops a follower, so only Baton can end the stop.
	s := begin(t, kafka.Options{Overrides: map[string]string{"replica.lag.time.max.ms": "600000"}})
	b := s.baton(batonproc.Options{Sets: map[string]string{"leader.log.sample.interval.ms": "1000"}})
	s.leads(b)
	topics := []string{"one", "two", "three"}
	for i, replicas := range [][]int32{{1, 2, 3}, {2, 3, 1}, {3, 1, 2}} {
		s.must(s.cluster.Create(s.ctx, kafka.NewTopic{Name: topics[i], Replicas: [][]int32{replicas},
			Configs: map[string]*string{"segment.ms": new("1"), "segment.index.bytes": new("1024")}}))
	}
	s.write(2, topics...)
	s.must(s.cluster.WaitISRFull(s.ctx, topics...))
	s.stallWrites(s.cluster.Broker(2), topics)
	stop := s.trickle(topics)
	defer stop()

	s.statusWith(b, "Broker 2 is stalled, and writes with acks=all have stopped")
	// A proof expires after five seconds, so it can lapse for a moment on a busy machine.
	s.eventually("the plan to warn of a loss", func(ctx context.Context) (bool, error) {
		r, err := b.CLI(ctx, "drain", "2", "--dry-run")
		return strings.Contains(r.Stdout+r.Stderr, "Records with acks=1 that only it has are lost"), err
	})
	s.cli(b, 0, "drain", "2", "--yes")
	s.until("broker 2 to leave the ISRs", func(_ []int, p kafka.PartitionState) bool { return len(p.ISR) == 2 && p.Leader != 2 }, topics...)
	s.must(s.cluster.Broker(2).Kill()) // a new client could get outdated metadata from it
	s.write(1, topics...)
}

// stallWrites lets a broker's next writes hang under the lock of the log. With each new segment it writes a snapshot of the producers, and
// opening a named pipe for that blocks.
func (s *story) stallWrites(b *kafka.Broker, topics []string) {
	for _, topic := range topics {
		dir := b.DataDirs()[0]
		for _, other := range b.DataDirs() {
			if _, err := os.Stat(filepath.Join(other, topic+"-0")); err == nil {
				dir = other
			}
		}
		for offset := range 100 {
			pipe := filepath.Join(dir, topic+"-0", fmt.Sprintf("%020d.snapshot", offset))
			if err := syscall.Mkfifo(pipe, 0o600); !os.IsExist(err) {
				s.must(err)
				s.Cleanup(func() { _ = os.Remove(pipe) })
			}
		}
	}
}

// trickle offers each topic a record with acks=1 every second.
func (s *story) trickle(topics []string) (stop func()) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.cluster.Seeds()...), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	s.must(err)
	ctx, cancel := context.WithCancel(s.ctx)
	var writing sync.WaitGroup
	writing.Go(func() {
		for sleep.For(ctx, time.Second) {
			for _, topic := range topics {
				cl.Produce(ctx, &kgo.Record{Topic: topic}, nil)
			}
		}
	})
	return func() {
		cancel()
		writing.Wait()
		cl.Close()
	}
}
