package server_test

import (
	"context"
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"baton/kafka/server"
	"baton/kafka/server/servertest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const javaSoftware = "apache-kafka-java"

// introduce sends the ApiVersions request of a client library.
func (p *peer) introduce(software, clientID string) {
	p.client = clientID
	p.ask(&kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: software, ClientSoftwareVersion: "1.0"})
}

// openFor returns how long the server keeps the connection without a request, or limit if it keeps it that long.
func (p *peer) openFor(limit time.Duration) time.Duration {
	p.t.Helper()
	begun := time.Now()
	_ = p.nc.SetReadDeadline(begun.Add(limit))
	_, err := p.br.ReadByte()
	if err == nil {
		p.t.Fatal("the server sends data without a request")
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		_ = p.nc.SetDeadline(time.Now().Add(time.Hour))
	}
	return time.Since(begun)
}

// idleEndpoint runs a test with a connection to an endpoint, in fake time.
func idleEndpoint(t *testing.T, idle time.Duration, test func(*testing.T, *servertest.Controller, *peer)) {
	synctest.Test(t, func(t *testing.T) {
		ln, ctl := make(pipes), servertest.NewController(servertest.ViewFor(servertest.Full))
		s := server.New(server.Config{
			ID: servertest.BatonID, Listeners: []server.Listener{{Name: listener}}, IdleTimeout: idle,
			Listen: func(string) (net.Listener, error) { return ln, nil },
			Dial:   func(context.Context, string, string) (net.Conn, error) { return new(loginBroker).dial("baton") },
		}, ctl, servertest.Brokers{{ID: 1, Addr: "h:1"}})
		if err := s.Listen(); err != nil {
			t.Fatal(err)
		}
		serveUntilCleanup(t, s)
		test(t, ctl, (&relayingEndpoint{t: t, ln: ln}).dial())
	})
}

func TestIdleTimeoutByClient(t *testing.T) {
	const soon, usual = time.Second, 10 * time.Minute
	type keys = []kmsg.Key
	for name, c := range map[string]struct {
		software, clientID string
		requests           keys
		setting, want      time.Duration
	}{
		"Java producer":                      {javaSoftware, "producer-1", keys{kmsg.InitProducerID, kmsg.Metadata}, 0, soon},
		"Java consumer":                      {javaSoftware, "billing-7", keys{kmsg.Metadata, kmsg.FindCoordinator}, 0, soon},
		"Java client that chose another":     {javaSoftware, "", nil, 0, soon},
		"Java producer without a time-out":   {javaSoftware, "p", keys{kmsg.Metadata}, -1, soon},
		"Java producer with a short setting": {javaSoftware, "p", keys{kmsg.Metadata}, soon / 2, soon / 2},
		"Java admin client":                  {javaSoftware, "adminclient-1", keys{kmsg.Metadata}, 0, usual},
		"Java admin client with its own id":  {javaSoftware, "tool", keys{kmsg.CreateTopics, kmsg.ApiVersions, kmsg.Metadata}, 0, usual},
		"the same with a forwarded request":  {javaSoftware, "tool", keys{kmsg.DescribeACLs}, 0, usual},
		"broker before its first request":    {javaSoftware, "1", nil, 0, usual},
		"broker":                             {javaSoftware, "1", keys{kmsg.AlterPartition}, 0, usual},
		"sarama":                             {"sarama", "producer-1", keys{kmsg.Metadata}, 0, usual},
		"librdkafka":                         {"librdkafka", "rdkafka", keys{kmsg.Metadata}, 0, usual},
		"franz-go":                           {"kgo", "kgo", keys{kmsg.Metadata}, 0, usual},
		"library with a similar name":        {javaSoftware + "script", "p", keys{kmsg.Metadata}, 0, usual},
		"library without a name":             {"", "p", keys{kmsg.ApiVersions, kmsg.Metadata}, 0, usual},
	} {
		t.Run(name, func(t *testing.T) {
			idleEndpoint(t, c.setting, func(t *testing.T, _ *servertest.Controller, p *peer) {
				if c.software != "" {
					p.introduce(c.software, c.clientID)
				}
				for _, key := range c.requests {
					p.ask(key.Request())
				}
				expect(t, "open for", p.openFor(time.Hour), c.want)
			})
		})
	}
}

func TestJavaClientKeepsConnectionInUse(t *testing.T) {
	idleEndpoint(t, 0, func(t *testing.T, _ *servertest.Controller, p *peer) {
		p.introduce(javaSoftware, "p")
		for range 5 {
			expect(t, "open for", p.openFor(time.Second/2), time.Second/2)
			p.ask(metadataAll(4))
		}
	})
}

// A standby is not among the nodes, so a client uses it only to bootstrap, however slowly it polls.
func TestStandbyKeepsIdleJavaClient(t *testing.T) {
	idleEndpoint(t, 0, func(t *testing.T, ctl *servertest.Controller, p *peer) {
		ctl.SetActive(false)
		p.introduce(javaSoftware, "p")
		expect(t, "open for", p.openFor(time.Hour), 10*time.Minute)
	})
}

// Java clients send ApiVersions v0 before a login, and name their software after it. They log in again before their session ends.
func TestIdleJavaClientWithLogin(t *testing.T) {
	relaying(t, 1, "", nil, func(t *testing.T, r *relayingEndpoint) {
		r.brokers[0].lifetime = time.Hour
		p := r.dial()
		p.ask(kmsg.NewPtrApiVersionsRequest())
		p.authenticate(oauthBearer, secretOf("alice"))
		p.introduce(javaSoftware, "p")
		p.authenticate(oauthBearer, secretOf("alice"))
		p.ask(metadataAll(4))
		expect(t, "open for", p.openFor(time.Hour), time.Second)
		expect(t, "connections to the broker", r.brokers[0].connections(), 0)
	})
}
