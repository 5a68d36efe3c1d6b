package stories

import (
	"context"
	"sync"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
)

// TestARestartedBrokerKnowsAllTopics: clients ask a broker for all topics while it restarts. From its first answer with nodes on, which is the
// first one that clients believe, it names every topic with all partitions.
func TestARestartedBrokerKnowsAllTopics(t *testing.T) {
	s := begin(t, kafka.Options{}, "orders")
	b := s.baton(batonproc.Options{Mode: batonproc.Active})
	s.leads(b)
	s.must(s.cluster.CreateTopic(s.ctx, "many", 300, 3))
	s.must(s.cluster.WaitISRFull(s.ctx, "many"))
	broker := s.cluster.Broker(2)
	s.must(broker.Kill())
	s.must(broker.WaitGone(s.ctx))

	asking, stop := context.WithCancel(s.ctx)
	var wg sync.WaitGroup
	believed, incomplete := 0, 0
	wg.Go(func() {
		for asking.Err() == nil {
			r, err := metadata(asking, broker.Addr())
			if err != nil || len(r.Brokers) == 0 {
				time.Sleep(time.Millisecond)
				continue
			}
			// A broker reads the topics and the nodes from its metadata one after the other, and its first UpdateMetadata can come in between.
			if believed++; believed == 1 && len(r.Topics) == 0 {
				continue
			}
			partitions := map[string]int{}
			for _, t := range r.Topics {
				partitions[*t.Topic] = len(t.Partitions)
			}
			if partitions["orders"] != 6 || partitions["many"] != 300 {
				incomplete++
			}
		}
	})
	s.must(broker.Restart(s.ctx))
	s.must(s.cluster.WaitISRFull(s.ctx, "many"))
	stop()
	wg.Wait()
	if believed < 2 || incomplete > 0 {
		t.Errorf("%d of %d answers lack topics or partitions", incomplete, believed)
	}
	s.verified()
}
