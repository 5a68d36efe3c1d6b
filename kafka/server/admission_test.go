package server_test

import (
	"context"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"baton/controller/api"
	"baton/kafka/server"
	"baton/kafka/server/servertest"
	"baton/kafka/wire"
	"baton/testbed/kit/tier"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// dialFrom connects from an IP address of the loopback network.
func (r *testEndpoint) dialFrom(t *testing.T, ip, listener string) *peer {
	t.Helper()
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(ip)}}
	nc, err := d.DialContext(t.Context(), "tcp", r.Addr(listener).String())
	if err != nil {
		tier.Unable(t, "connecting from %s: %v", ip, err)
	}
	t.Cleanup(func() { _ = nc.Close() })
	return newPeer(t, nc)
}

// checkServed sends a request that Baton answers itself.
func (p *peer) checkServed() {
	p.t.Helper()
	ask[*kmsg.ListGroupsResponse](p, kmsg.NewPtrListGroupsRequest())
}

// A registered broker can always connect to its controller: first over the connections reserved for brokers, then in
// place of the client that has been idle the longest.
func TestConnectionsAreReservedForBrokers(t *testing.T) {
	for _, name := range []string{"max.connections", "open files"} {
		t.Run(name, func(t *testing.T) {
			r := newTestEndpoint(t, 1, func(c *server.Config) {
				if name == "max.connections" {
					c.MaxConnections = 2
				} else {
					t.Cleanup(server.SetFiles(2, 2+server.Reserved))
				}
			})
			const client, broker = "127.0.0.2", "127.0.0.1"
			idle, later := r.dialFrom(t, client, listener), r.dialFrom(t, client, listener)
			idle.checkServed()
			later.checkServed()
			r.dialFrom(t, client, listener).expectClosed()
			var brokers []*peer
			for range server.Reserved {
				p := r.dialFrom(t, broker, listener)
				ask[*kmsg.AlterPartitionResponse](p, kmsg.NewPtrAlterPartitionRequest())
				brokers = append(brokers, p)
			}
			later.checkServed()
			idle.checkServed()
			later.checkServed()
			for r.Busy() { // a busy connection would not be closed
				time.Sleep(time.Millisecond)
			}
			one := r.dialFrom(t, broker, listener)
			one.checkServed()
			idle.expectClosed()
			for _, p := range append(brokers, later, one) {
				p.checkServed()
			}
			r.dialFrom(t, client, listener).expectClosed()
		})
	}
}

// Behind address translation, brokers are recognised by a listener that only they use.
func TestBrokerListener(t *testing.T) {
	limit := 0
	r := newTestEndpoint(t, 1, func(c *server.Config) {
		c.Listeners = append(c.Listeners, server.Listener{Name: "internal", Bind: "127.0.0.1:0"})
		c.BrokerListeners = []string{"internal"}
		c.ConnectionLimit = func() int { return limit }
	})
	r.dialFrom(t, "127.0.0.2", listener).expectClosed()
	r.dialFrom(t, "127.0.0.2", "INTERNAL").checkServed()
}

// A leader sends all its ISR changes in one request, which can easily exceed 4 MiB.
func TestLargeRequests(t *testing.T) {
	const partitions = 160_000
	r := newTestEndpoint(t, 0, nil)
	r.ctl.Answer = func(_ context.Context, body api.CallBody) (api.ReplyBody, error) {
		call, _ := body.(api.AlterPartition)
		return api.AlterPartitionReply{Items: make([]api.AlterItemReply, len(call.Items))}, nil
	}
	req := kmsg.NewPtrAlterPartitionRequest()
	req.Version = 3
	topic := kmsg.NewAlterPartitionRequestTopic()
	for n := range int32(partitions) {
		p := kmsg.NewAlterPartitionRequestTopicPartition()
		p.Partition = n
		for b := range int32(3) {
			p.NewEpochISR = append(p.NewEpochISR, kmsg.AlterPartitionRequestTopicPartitionNewEpochISR{BrokerID: b, BrokerEpoch: -1})
		}
		topic.Partitions = append(topic.Partitions, p)
	}
	req.Topics = []kmsg.AlterPartitionRequestTopic{topic}
	if size := len(req.AppendTo(nil)); size < 8<<20 {
		t.Fatalf("a request of only %d bytes", size)
	}
	got := ask[*kmsg.AlterPartitionResponse](r.dial(t), req)
	if len(got.Topics) != 1 || len(got.Topics[0].Partitions) != partitions {
		t.Errorf("an answer with error %d about %d topics", got.ErrorCode, len(got.Topics))
	}
}

// A client that sends only a part of a large request must not block the requests of brokers.
func TestLargeRequestsOfBrokersDoNotWaitForClients(t *testing.T) {
	r := newTestEndpoint(t, 0, func(c *server.Config) { c.MaxFrame = 16 << 20 })
	slow := r.dial(t)
	if _, err := slow.nc.Write([]byte{1, 0, 0, 0, 0, 3, 0, 0}); err != nil { // the start of a Metadata request of 16 MiB
		t.Fatal(err)
	}
	slow.checkNoResponse()
	req := kmsg.NewPtrAlterPartitionRequest()
	req.Version = 0
	for range 40_000 {
		req.Topics = append(req.Topics, kmsg.AlterPartitionRequestTopic{Topic: "a topic", Partitions: []kmsg.AlterPartitionRequestTopicPartition{}})
	}
	ask[*kmsg.AlterPartitionResponse](r.dial(t), req)
}

// checkNoResponse checks that the server neither answers nor closes the connection immediately.
func (p *peer) checkNoResponse() {
	p.t.Helper()
	_ = p.nc.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	if _, err := p.br.ReadByte(); err == nil {
		p.t.Fatal("an answer to half a request")
	}
	_ = p.nc.SetReadDeadline(time.Now().Add(5 * time.Minute))
}

// A connection to a broker is closed if its client is idle for a while. The client's next request is answered as
// before.
func TestIdleClientsCloseBrokerConnection(t *testing.T) {
	r := newTestEndpoint(t, 1, func(c *server.Config) { c.IdleTimeout = 10 * time.Second })
	p := r.dial(t)
	p.send(kmsg.NewPtrDescribeACLsRequest()) // forwarded to a broker
	p.readCorrelation()
	for end := time.Now().Add(time.Minute); r.brokers[0].Connections() > 0; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("the connection to the broker stays open")
		}
	}
	p.send(kmsg.NewPtrDescribeACLsRequest())
	if got := p.readCorrelation(); got != 2 {
		t.Errorf("an answer to request %d", got)
	}
}

// Brokers can connect beyond the limit any number of times.
func TestBrokerConnectsAgainAndAgain(t *testing.T) {
	r := newTestEndpoint(t, 1, func(c *server.Config) { c.ConnectionLimit = func() int { return 0 } })
	for range 100 {
		p := r.dial(t)
		p.checkServed()
		_ = p.nc.Close()
	}
}

// Requests of more than 4 MiB are handled one after the other, because each one needs many times its size.
func TestHugeRequestsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctl, proceed := servertest.NewController(servertest.ViewFor(servertest.Full)), make(chan struct{})
		ctl.Answer = func(context.Context, api.CallBody) (api.ReplyBody, error) {
			<-proceed
			return api.AlterPartitionReply{}, nil
		}
		s := server.New(server.Config{}, ctl, servertest.Brokers{})
		req := &kmsg.AlterPartitionRequest{Topics: slices.Repeat([]kmsg.AlterPartitionRequestTopic{{Topic: strings.Repeat("t", 30_000)}}, 150)}
		frame, err := wire.AppendRequest(nil, nil, 1, req)
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			go s.Handle(t.Context(), listener, frame[4:])
		}
		for want := 1; want <= 2; want++ {
			if synctest.Wait(); len(ctl.Calls()) != want {
				t.Errorf("%d requests have reached the controller, want %d", len(ctl.Calls()), want)
			}
			proceed <- struct{}{}
		}
	})
}
