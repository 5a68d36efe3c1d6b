package stories

import (
	"bufio"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire/wiretest"
)

// Every starting client may ask Baton for the metadata, and then stays connected for minutes. 5,000 of them keep neither
// brokers nor new clients from it: by default there is no limit, and with one, brokers get through all the same.
func TestIdleClients(t *testing.T) {
	tier.Need(t, tier.Release, tier.Soak) // its 5,000 clients slow down the stories beside it
	const clients = 5_000
	s := begin(t, kafka.Options{}, "orders")
	for _, limited := range []bool{false, true} {
		sets := map[string]string{}
		if limited {
			sets["max.connections"] = strconv.Itoa(clients)
		}
		s.step("limited "+strconv.FormatBool(limited), func(s *story) {
			b := s.baton(batonproc.Options{Sets: sets})
			s.leads(b)
			s.crowd(b, clients)
			// A broker that restarts connects to Baton again, and the leaders ask it for ISR changes.
			s.must(s.cluster.Broker(3).Kill())
			s.must(s.cluster.WaitNotLeading(s.ctx, 3, "orders"))
			s.more(20)
			s.must(s.cluster.Broker(3).Restart(s.ctx))
			s.must(s.cluster.WaitISRFull(s.ctx, "orders"))
			if !limited {
				s.must(s.cluster.Via(b.Addr()).CreateTopic(s.ctx, "late", 3, 3))
			}
			s.must(b.Terminate(s.ctx))
		})
	}
	s.finish()
}

// crowd connects clients that ask for the versions and the metadata, and stay.
func (s *story) crowd(b *batonproc.Baton, n int) {
	s.Helper()
	var wg sync.WaitGroup
	turns := make(chan struct{}, 50)
	for range n {
		turns <- struct{}{}
		wg.Go(func() {
			defer func() { <-turns }()
			if err := s.visit(b.Addr()); err != nil {
				s.Errorf("a client: %v", err)
			}
		})
	}
	wg.Wait()
	if s.Failed() {
		s.FailNow()
	}
}

func (s *story) visit(addr string) error {
	d := net.Dialer{Timeout: time.Minute}
	nc, err := d.DialContext(s.ctx, "tcp", addr)
	if err != nil {
		return err
	}
	s.Cleanup(func() { _ = nc.Close() })
	in := bufio.NewReader(nc)
	if err := nc.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		return err
	}
	for i, req := range []kmsg.Request{kmsg.NewPtrApiVersionsRequest(), kmsg.NewPtrMetadataRequest()} {
		req.SetVersion(3)
		if _, err := wiretest.Ask(nc, in, "idle", int32(i), req); err != nil {
			return err
		}
	}
	return nc.SetDeadline(time.Time{})
}
