package stories

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/controller/journal/entry"
	"baton/docs"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// An operator restarts five brokers with the commands of restart.md, and drains one. Meanwhile, no partition is offline or
// has fewer in-sync replicas than min.insync.replicas, and the producer sees no error. They run on the host of a standby, and the
// role moves to a third Baton while a broker is drained. ssh is replaced.
func TestMaintenancePage(t *testing.T) {
	tier.Need(t, tier.Release, tier.Upgrades)
	s := begin(t, kafka.Options{Brokers: 5, Racks: []string{"a", "a", "b", "b", "c"},
		Overrides: map[string]string{"auto.leader.rebalance.enable": "true", "min.insync.replicas": "2"}})
	ctx, cancel := context.WithTimeout(context.Background(), 25*time.Minute) // a minute or two for each broker on a busy machine
	t.Cleanup(cancel)
	s.ctx = ctx
	first := s.baton(batonproc.Options{Mode: batonproc.Active})
	s.leads(first)
	standby := s.baton(batonproc.Options{ID: batonproc.FirstID + 1, Mode: batonproc.Standby})
	successor := s.baton(batonproc.Options{ID: batonproc.FirstID + 2, Mode: batonproc.Standby})
	s.stands(standby)
	s.stands(successor)
	for _, topic := range []string{"orders", "payments"} {
		s.must(s.cluster.CreateTopic(s.ctx, topic, 15, 3))
	}
	s.produce(s.cluster.Seeds(), 15, "orders", "payments")

	sh, hosts := s.shell(), s.brokerHosts()
	sh.command("ssh", fmt.Sprintf(`set -e
echo "$1" >> restarted
if [ "$(wc -l < restarted)" -eq 3 ]; then baton handover %d --yes; fi
exec curl -fsS "%s/$1"`, successor.ID(), hosts.URL))
	restart, drain := docs.Text("restart.md"), docs.Section(docs.Text("operations.md"), "## Drain a broker")
	// The run has ended by then, so there is nothing to stop.
	commands := docs.Commands(restart+drain, "{host}", "kafka{id}", "--stop", "--stop || [ $? = 3 ]")
	sh.run("set -x\n"+commands, "BATON_SOCKET="+standby.AdminSocket(), "BATON_YES=true", "BATON_PAUSE=0s")
	hosts.expectEachOnce()
	s.leads(successor)
	s.eachCommandOnce(standby, "rolling restart", 10)
	s.neverUnderMinISR(s.finish())
}

// eachCommandOnce checks the journals for a number of drains and undrains with a reason, which have succeeded and name the standby.
func (s *story) eachCommandOnce(standby *batonproc.Baton, reason string, want int) {
	s.Helper()
	answer, err := admin.NewClient(standby.AdminSocket()).History(s.ctx, entry.Filter{})
	s.must(err)
	found := 0
	for _, e := range answer.Entries {
		if e.Kind != entry.Command || e.Why != reason || !strings.Contains(e.Text, "drain ") {
			continue
		}
		if found++; e.Error != "" || !strings.Contains(e.Who, fmt.Sprint(" via Baton ", standby.ID())) {
			s.Errorf("the journal has %+v", e)
		}
	}
	if found != want {
		s.Errorf("the journals have %d commands for %q, want %d", found, reason, want)
	}
}
