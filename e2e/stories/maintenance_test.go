package stories

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/docs"
	"baton/e2e/batonproc"
	"baton/e2e/kafka"
	"baton/internal/testkit/tier"
	"baton/journal/entry"
)

// An operator restarts five brokers with the script of operations.md, and drains one. Meanwhile, no partition is offline or
// has fewer in-sync replicas than min.insync.replicas, and the producer sees no error. The script runs on the host of a standby, and the
// role moves to a third Baton while a broker is drained. ssh is replaced.
func TestMaintenancePage(t *testing.T) {
	tier.Need(t, tier.Release, tier.Upgrades)
	s := begin(t, kafka.Options{Brokers: 5, Racks: []string{"a", "a", "b", "b", "c"}, Overrides: map[string]string{"min.insync.replicas": "2"}})
	ctx, cancel := context.WithTimeout(context.Background(), 25*time.Minute) // a minute or two for each broker on a busy machine
	t.Cleanup(cancel)
	s.ctx = ctx
	sets := map[string]string{"auto.leader.rebalance.enable": "true", "min.insync.replicas": "2"}
	first := s.baton(batonproc.Options{Mode: batonproc.Active, Sets: sets})
	s.leads(first)
	standby := s.baton(batonproc.Options{ID: batonproc.FirstID + 1, Mode: batonproc.Standby, Sets: sets})
	successor := s.baton(batonproc.Options{ID: batonproc.FirstID + 2, Mode: batonproc.Standby, Sets: sets})
	s.stands(standby)
	s.stands(successor)
	for _, topic := range []string{"orders", "payments"} {
		s.must(s.cluster.CreateTopic(s.ctx, topic, 15, 3))
	}
	s.produce(s.cluster.Seeds(), 15, "orders", "payments")

	sh := s.shell()
	sh.command("ssh", fmt.Sprintf(`set -e
echo "$1" >> restarted
if [ "$(wc -l < restarted)" -eq 3 ]; then baton handover %d --yes; fi
exec curl -fsS "http://%s/$1"`, successor.ID(), s.restarts()))
	page := docs.Text("operations.md")
	restart, drain := docs.Section(page, "## Restart all brokers"), docs.Section(page, "## Drain a broker")
	out := sh.run("set -x\n"+docs.Commands(restart+drain), "BATON_SOCKET="+standby.AdminSocket())
	if n := strings.Count(out, "restarted kafka"); n != 5 {
		t.Errorf("%d restarts", n)
	}
	s.leads(successor)
	s.eachCommandOnce(standby, "rolling restart", 10)
	h := s.finish()
	s.neverLeaderless(h)
	for tp, states := range h.Partitions() {
		for _, x := range states {
			if x.Err == nil && len(x.ISR) < 2 {
				t.Errorf("%v was below min.insync.replicas: %v", tp, x)
			}
		}
	}
}

// eachCommandOnce checks that the journals have a number of commands with a reason, each of which has succeeded and names the standby.
func (s *story) eachCommandOnce(standby *batonproc.Baton, reason string, want int) {
	s.Helper()
	answer, err := admin.NewClient(standby.AdminSocket()).History(s.ctx, entry.Filter{})
	s.must(err)
	found := 0
	for _, e := range answer.Entries {
		if e.Kind != entry.Command || e.Why != reason {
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

// restarts serves requests to restart a broker, such as /kafka3, and returns the address.
func (s *story) restarts() string {
	s.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var id int
		if _, err := fmt.Sscanf(r.URL.Path, "/kafka%d", &id); err != nil || id < 1 || id > len(s.cluster.Brokers) {
			http.Error(w, "unknown host "+r.URL.Path, http.StatusNotFound)
			return
		}
		broker := s.cluster.Broker(id)
		if err := broker.Terminate(s.ctx); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		if err := broker.Start(); err != nil { // as systemctl, this does not wait until the broker has registered
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		_, _ = fmt.Fprintf(w, "restarted kafka%d\n", id)
	})}
	go server.Serve(l) //nolint:errcheck // ends with the test
	s.Cleanup(func() { _ = server.Close() })
	return l.Addr().String()
}
