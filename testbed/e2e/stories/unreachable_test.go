package stories

import (
	"net"
	"strings"
	"testing"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// Another program answers at the address that Baton publishes, so Baton can connect to it, and brokers do not find a controller there.
// Replicas of a restarted broker would never return to the ISR. `takeover` refuses. If the address changes after the takeover, Baton
// notices that, and returns the role to the brokers.
func TestBrokersDoNotFindBaton(t *testing.T) {
	tier.Need(t, tier.Release)
	s := begin(t, kafka.Options{}, "orders")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_ = c.Close()
		}
	}()
	var published []string
	for _, name := range s.cluster.Listeners() {
		published = append(published, name+"://"+l.Addr().String())
	}
	sets := map[string]string{"advertised.listeners": strings.Join(published, ",")}
	standby := s.baton(batonproc.Options{Mode: batonproc.Standby, Sets: sets})
	s.must(standby.WaitStandby(s.ctx))
	contains(t, s.cli(standby, 3, "takeover", "--yes"), "nobody can connect to Baton at "+l.Addr().String())
	s.must(standby.Terminate(s.ctx))

	s.must(s.takesOver(nil).Terminate(s.ctx))
	s.embedded()
	b := s.baton(batonproc.Options{Mode: batonproc.Standby, Sets: sets})
	s.leads(b)
	s.must(s.cluster.Broker(2).Kill())
	s.must(s.cluster.Broker(2).Restart(s.ctx))
	s.embedded()
	s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
	contains(t, s.cli(b, 0, "status"), "brokers do not connect to it")
	s.more(100)
}
