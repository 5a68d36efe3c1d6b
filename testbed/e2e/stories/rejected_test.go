package stories

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// TestABrokerRejectsOnePartition: a topic has a configuration that brokers cannot read, so they reject each LeaderAndIsr that names it. Topics
// that are created afterwards work, and so does the failover of all others. The status names the partition.
func TestABrokerRejectsOnePartition(t *testing.T) {
	tier.Need(t, tier.CI, tier.Upgrades)
	for _, version := range []string{"2.8.2", newest} {
		t.Run(version, func(t *testing.T) {
			if version != newest {
				tier.Need(t, tier.Release)
			}
			s := begin(t, kafka.Options{Version: version}, "before")
			b := s.baton(batonproc.Options{Mode: batonproc.Active})
			s.leads(b)
			s.znode("/config/topics/bad", `{"version":1,"config":{"retention.ms":"a week"}}`)
			s.znode("/brokers/topics/bad", `{"version":2,"partitions":{"0":[1,2,3]},"adding_replicas":{},"removing_replicas":{}}`)
			for n := 1; n <= 3; n++ {
				s.says(b, fmt.Sprintf("broker %d rejects LeaderAndIsr for bad-0", n))
			}
			s.must(s.cluster.CreateTopic(s.ctx, "after", 6, 3))
			s.must(s.cluster.WaitISRFull(s.ctx, "after"))
			s.more(50)
			s.must(s.cluster.Broker(1).Kill())
			s.must(s.cluster.Broker(1).WaitGone(s.ctx))
			s.more(50)
			s.verified()
		})
	}
}

// says waits until the status contains a text.
func (s *story) says(b *batonproc.Baton, text string) {
	s.Helper()
	s.must(kafka.Eventually(s.ctx, "the status to say "+text, func(ctx context.Context) (bool, error) {
		r, err := b.CLI(ctx, "status")
		return strings.Contains(r.Stdout, text), fmt.Errorf("%w: %s", err, r.Stdout)
	}))
}
