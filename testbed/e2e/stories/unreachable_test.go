package stories

import (
	"net"
	"strings"
	"testing"

	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// Another program answers at the address that Baton publishes, so Baton can connect to it, and brokers do not find a controller there. Replicas of a restarted
// broker would never return to the ISR. Baton notices that, and returns the role to the brokers.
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
	b := s.takesOver(map[string]string{"advertised.listeners": strings.Join(published, ",")})
	s.must(s.cluster.Broker(2).Kill())
	s.must(s.cluster.Broker(2).Restart(s.ctx))
	s.embedded()
	s.must(s.cluster.WaitISRFull(s.ctx, s.topics...))
	contains(t, s.cli(b, 0, "status"), "brokers do not connect to it")
	s.more(100)
}
