package stories

import (
	"context"
	"strconv"
	"strings"
	"testing"
	"time"

	"baton/internal/sleep"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/javaclient"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// The role moves under transactions, and under an admin client that creates, grows and deletes a topic every second. No client gets an
// error, no broker's controller is broken afterwards, and no log is left over.
func TestRoleChangesUnderClients(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka)
	changeRoles(t, "", 3, 1)
}

func TestHundredRoleChanges(t *testing.T) {
	tier.Need(t, tier.Release)
	for _, version := range []string{kafka.DefaultVersion, "2.8.2"} {
		t.Run(version, func(t *testing.T) { changeRoles(t, version, 100, 8) })
	}
}

// changeRoles runs takeovers and hand-backs, with a handover between every fifth pair.
func changeRoles(t *testing.T, version string, takeovers, topicsAtOnce int) {
	s := begin(t, kafka.Options{Version: version, Overrides: map[string]string{"log.segment.delete.delay.ms": "200"}}, "orders")
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute+time.Duration(takeovers)*10*time.Second)
	defer cancel()
	s.ctx = ctx
	s.must(s.cluster.CreateTopic(ctx, "payments", 3, 3))
	active, standby := s.baton(batonproc.Options{Mode: batonproc.Standby}), s.baton(batonproc.Options{ID: secondID, Mode: batonproc.Standby})
	s.stands(active)
	s.stands(standby)
	s.takeOverDuringDeletion(active)
	s.cli(active, 0, "handback", "--yes")

	java := javaclient.New(t)
	clients := func(verb string, args ...string) string {
		t.Helper()
		out, err := java.Do(verb, strings.Join(s.cluster.Seeds(), ","), args...)
		s.must(err)
		return out
	}
	clients("startChurn", "payments", strconv.Itoa(topicsAtOnce))
	s.eventually("the first transaction", func(context.Context) (bool, error) { return !strings.HasSuffix(clients("churned"), " 0"), nil })
	changes := 0
	change := func(verb string) {
		t.Helper()
		changes++
		sleep.For(ctx, time.Duration(300+changes*370%1000)*time.Millisecond) // the changes meet the admin client at all of its steps
		s.cli(active, 0, verb, "--yes")
	}
	for round := range takeovers {
		if change("takeover"); round%5 == 0 {
			change("handover")
			active, standby = standby, active
			s.leads(active)
		}
		change("handback")
	}
	t.Logf("%d changes of the role; topics and transactions: %s", changes, clients("stopChurn"))
	s.deleted(awhile, "churn") // this matches the logs of all those topics
	s.controllersAreWhole()
	s.neverLeaderless(s.finish())
}

// takeOverDuringDeletion lets the broker's controller see a topic deletion first, and the new owner of /controller right after it.
func (s *story) takeOverDuringDeletion(b *batonproc.Baton) {
	s.Helper()
	s.must(s.cluster.CreateTopic(s.ctx, "old", 3, 3))
	former := s.servingBroker()
	s.must(former.Pause())
	s.znode("/admin/delete_topics/old", "")
	resumed := make(chan error, 1)
	go func() {
		// On a busy machine, the broker's session matters more than the order.
		ctx, cancel := context.WithTimeout(s.ctx, time.Second)
		defer cancel()
		_, _ = s.cluster.WaitController(ctx, func(id int) bool { return id == b.ID() })
		resumed <- former.Resume()
	}()
	s.cli(b, 0, "takeover", "--yes")
	s.must(<-resumed)
	s.deleted(awhile, "old")
}

// controllersAreWhole looks for KAFKA-12315: for its symptom, and for its cause, because a broker may not have had the role since then.
func (s *story) controllersAreWhole() {
	s.Helper()
	for _, b := range s.cluster.Brokers {
		for _, line := range []string{"batch is not empty", "Controller moved to another broker when"} {
			if n, err := b.LogCount(line); err != nil || n > 0 {
				s.Errorf("broker %d has logged %q %d times (%v)", b.ID(), line, n, err)
			}
		}
	}
}
