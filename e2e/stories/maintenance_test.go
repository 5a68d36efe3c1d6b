package stories

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"baton/docs"
	"baton/e2e/batonproc"
	"baton/e2e/kafka"
)

// An operator restarts five brokers with the script of operations.md, and drains one. Meanwhile, no partition is offline or
// has fewer in-sync replicas than min.insync.replicas, and the producer sees no error. ssh is replaced.
func TestMaintenancePage(t *testing.T) {
	matrixOnly(t)
	s := begin(t, kafka.Options{Brokers: 5, Racks: []string{"a", "a", "b", "b", "c"}, Overrides: map[string]string{"min.insync.replicas": "2"}})
	ctx, cancel := context.WithTimeout(context.Background(), 25*time.Minute) // a minute or two for each broker on a busy machine
	t.Cleanup(cancel)
	s.ctx = ctx
	b := s.baton(batonproc.Options{Mode: batonproc.Active, Sets: map[string]string{"auto.leader.rebalance.enable": "true", "min.insync.replicas": "2"}})
	s.leads(b)
	for _, topic := range []string{"orders", "payments"} {
		s.must(s.cluster.CreateTopic(s.ctx, topic, 15, 3))
	}
	s.produce(s.cluster.Seeds(), 15, "orders", "payments")

	sh := s.shell()
	sh.command("ssh", "exec curl -fsS http://"+s.restarts()+"/$1")
	page := docs.Text("operations.md")
	restart, drain := docs.Section(page, "## Restart all brokers"), docs.Section(page, "## Drain a broker")
	out := sh.run("set -x\n"+docs.Commands(restart+drain), "BATON_SOCKET="+b.AdminSocket())
	if n := strings.Count(out, "restarted kafka"); n != 5 {
		t.Errorf("%d restarts", n)
	}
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

// restarts serves requests to restart a broker, such as /kafka3, and returns the address.
func (s *story) restarts() string {
	s.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { //nolint:gosec // for one local client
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
