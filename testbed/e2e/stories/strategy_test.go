package stories

import (
	"context"
	"os"
	"strings"
	"testing"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// TestRecoveryStrategies is the incident of TestRecoveryPage four times over, each topic with another
// unclean.recovery.strategy, which is switched on while Baton runs: `longest` has the live replica lead that loses less, `first`
// the first one, `wait` gives the last in-sync replica its time, and so it does not lose anything; `none` does nothing.
func TestRecoveryStrategies(t *testing.T) {
	tier.Need(t, tier.Release, tier.EachKafka, tier.Soak) // sim has the same on simulated brokers
	s := begin(t, kafka.Options{Overrides: map[string]string{"min.insync.replicas": "1"}})
	config := s.ownConfig()
	own, err := os.ReadFile(config)
	s.must(err)
	b := s.baton(batonproc.Options{Config: config})
	s.leads(b)
	topics := []string{"longest", "first", "wait", "none"}
	kill := s.dying(topics)
	s.write(12, topics...)
	kill(3, 2, 2, 1)
	s.write(6, topics...)
	kill(1, 2, 2)
	s.write(2, topics...)
	kill(2, -1, 2)
	s.back(1, 3)
	contains(t, s.cli(b, 0, "explain", "longest-0"), "1 could lead, but with loss of records, and unclean election is off")

	s.must(os.WriteFile(config, append(own, "\nunclean.recovery.strategy=longest\nunclean.recovery.strategy.topics=first=first,wai*=wait,none=none\n"...), 0o600))
	contains(t, s.cliOut(b, "config", "reload"), "unclean.recovery.strategy.topics")
	s.until("1 to lead, which has more", ledBy(1), "longest")
	s.until("3 to lead, which is the first", ledBy(3), "first")
	s.measuredEnd(1, "longest", 18)
	s.measuredEnd(3, "first", 12)
	why := s.cli(b, 0, "why", "longest-0")
	contains(t, why, "allowed by unclean.recovery.strategy=longest: all live replicas were measured")
	t.Log(why)
	explained := s.cli(b, 0, "explain", "wait-0")
	contains(t, explained, "unclean.recovery.strategy=wait (static, for the topic) waits for the ISR until")
	t.Log(explained)
	contains(t, s.cli(b, 0, "explain", "none-0"), "unclean election is off")
	s.must(kafka.Eventually(s.ctx, "wait-0 to be counted", func(context.Context) (bool, error) {
		text, err := s.metrics(b)
		return strings.Contains(text, `baton_recovering_partitions{kind="waiting"} 1`), err
	}))

	s.must(s.cluster.Broker(2).Start())
	s.until("2 to lead, which was in sync", ledBy(2), "wait", "none")
	s.measuredEnd(2, "wait", 20)
}
