package server_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"baton/controller/api"
	"baton/kafka/server"
	"baton/kafka/server/servertest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestMalformedInputClosesConnection(t *testing.T) {
	r := newTestEndpoint(t, 1, nil)
	good := r.dial(t)
	for name, raw := range map[string]string{
		"negative length":                 "\xff\xff\xff\xff",
		"length above the limit":          "\x7f\xff\xff\xff",
		"shorter than a header":           "\x00\x00\x00\x04\x00\x12\x00\x00",
		"unknown key":                     "\x00\x00\x00\x0a\x7f\x00\x00\x00\x00\x00\x00\x01\xff\xff",
		"KRaft's Vote":                    "\x00\x00\x00\x0b\x00\x34\x00\x00\x00\x00\x00\x01\xff\xff\x00",
		"version that is too high":        "\x00\x00\x00\x0a\x00\x03\x00\x63\x00\x00\x00\x01\xff\xff",
		"negative version":                "\x00\x00\x00\x0a\x00\x03\xff\xff\x00\x00\x00\x01\xff\xff",
		"client id longer than the frame": "\x00\x00\x00\x0a\x00\x03\x00\x00\x00\x00\x00\x01\x00\x7f",
		"array longer than the frame":     "\x00\x00\x00\x0e\x00\x03\x00\x01\x00\x00\x00\x01\xff\xff\x7f\xff\xff\xff",
		"four billion tags":               "\x00\x00\x00\x10\x00\x3c\x00\x00\x00\x00\x00\x01\xff\xff\x00\x00\xff\xff\xff\xff\x0f",
		"ControlledShutdown v0":           "\x00\x00\x00\x0c\x00\x07\x00\x00\x00\x00\x00\x01\x00\x00\x00\x01",
		"SASL, which is not supported":    "\x00\x00\x00\x0a\x00\x11\x00\x01\x00\x00\x00\x01\xff\xff",
	} {
		t.Run(name, func(t *testing.T) {
			p := r.dial(t)
			if _, err := p.nc.Write([]byte(raw)); err != nil {
				t.Fatal(err)
			}
			p.expectClosed()
		})
	}
	ask[*kmsg.ListGroupsResponse](good, kmsg.NewPtrListGroupsRequest())
}

func TestConnectionLimitKeepsOpenConnections(t *testing.T) {
	r := newTestEndpoint(t, 0, func(c *server.Config) { c.MaxConnections = 1 })
	first := r.dial(t)
	ask[*kmsg.ListGroupsResponse](first, kmsg.NewPtrListGroupsRequest())
	r.dial(t).expectClosed()
	ask[*kmsg.ListGroupsResponse](first, kmsg.NewPtrListGroupsRequest())
}

func TestIdleConnectionsAreClosed(t *testing.T) {
	r := newTestEndpoint(t, 0, func(c *server.Config) { c.IdleTimeout = 20 * time.Millisecond })
	r.dial(t).expectClosed()
}

func TestPipelinedRequests(t *testing.T) {
	r := newTestEndpoint(t, 1, nil)
	p := r.dial(t)
	for range 5 {
		p.send(kmsg.NewPtrListGroupsRequest())
		p.send(metadataAll(4))
		p.send(kmsg.NewPtrDescribeACLsRequest()) // forwarded to a broker
	}
	for want := int32(1); want <= 15; want++ {
		if got := p.readCorrelation(); got != want {
			t.Fatalf("answer %d, want %d", got, want)
		}
	}
}

func TestListenReleasesAllListenersOnError(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	s := server.New(server.Config{ID: 1, Listeners: []server.Listener{
		{Name: "A", Bind: "127.0.0.1:0"}, {Name: "B", Bind: taken.Addr().String()},
	}}, servertest.NewController(servertest.ViewFor(servertest.Empty)), servertest.Brokers(nil))
	if err := s.Listen(); err == nil {
		t.Fatal("bound a port that is taken")
	}
	if a := s.Addr("A"); a != nil {
		t.Fatalf("listener A is still bound to %v", a)
	}
}

func TestOptionalListenerIsLeftOutOnError(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	s := server.New(server.Config{ID: 1, OptionalListeners: []string{"A"}, Listeners: []server.Listener{
		{Name: "A", Bind: taken.Addr().String()}, {Name: "B", Bind: "127.0.0.1:0"},
	}}, servertest.NewController(servertest.ViewFor(servertest.Empty)), servertest.Brokers(nil))
	if err := s.Listen(); err != nil || s.Addr("A") != nil || s.Addr("B") == nil {
		t.Fatalf("%v: A is at %v, B at %v", err, s.Addr("A"), s.Addr("B"))
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := s.Serve(ctx); err != nil {
		t.Error(err)
	}
}

func metadataAll(version int16) *kmsg.MetadataRequest {
	m := kmsg.NewPtrMetadataRequest()
	m.Version = version
	if version == 0 {
		m.Topics = []kmsg.MetadataRequestTopic{}
	}
	return m
}

func TestPanicInHandlerClosesConnection(t *testing.T) {
	r := newTestEndpoint(t, 0, nil)
	good := r.dial(t)
	r.ctl.Answer = func(context.Context, api.CallBody) (api.ReplyBody, error) { panic("planted") }
	p := r.dial(t)
	p.send(kmsg.NewPtrAlterPartitionRequest())
	p.expectClosed()
	ask[*kmsg.ListGroupsResponse](good, kmsg.NewPtrListGroupsRequest())
}

func TestServeWaitsForRequests(t *testing.T) {
	var handled atomic.Bool
	t.Cleanup(func() { // after Serve has returned
		if !handled.Load() {
			t.Error("Serve has returned during a request")
		}
	})
	r, begun := newTestEndpoint(t, 0, nil), make(chan struct{})
	r.ctl.Answer = func(ctx context.Context, _ api.CallBody) (api.ReplyBody, error) {
		close(begun)
		<-ctx.Done()
		time.Sleep(100 * time.Millisecond) // slow to end
		handled.Store(true)
		return nil, ctx.Err()
	}
	r.dial(t).send(kmsg.NewPtrAllocateProducerIDsRequest())
	<-begun
}
