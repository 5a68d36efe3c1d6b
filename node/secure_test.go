package node_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/zap/zaptest"

	"baton/admin"
	"baton/config"
	"baton/kafka/secure"
	"baton/testbed/kit/securetest"
	"baton/testbed/simbroker"
)

// tlsNetwork is the network of a simulated broker whose listener uses TLS and requires client certificates.
type tlsNetwork struct {
	simbroker.TCP
	security *secure.Listeners
}

const listener = "PLAINTEXT" // only a name: listener.security.protocol.map says what it is

func (n tlsNetwork) Listen(addr string) (net.Listener, error) {
	c, err := n.security.ServerConfig(listener)
	if err != nil {
		return nil, err
	}
	l, err := n.TCP.Listen(addr)
	if err != nil {
		return nil, err
	}
	return tls.NewListener(l, c), nil
}

func (n tlsNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	nc, err := n.TCP.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	return n.security.Client(ctx, nc, listener, host)
}

// TestTakeoverWithTLS: all connections between brokers, clients and two Batons use TLS with client certificates. The active one stops, the other one
// takes over, and elects a leader when a broker fails.
func TestTakeoverWithTLS(t *testing.T) {
	ca, err := securetest.NewCA("test CA")
	if err != nil {
		t.Fatal(err)
	}
	host, err := ca.Host("127.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	files, err := host.Write(t.TempDir(), "host", securetest.PKCS12, "secret")
	if err != nil {
		t.Fatal(err)
	}
	settings := []string{"listener.security.protocol.map=" + listener + ":SSL", "ssl.client.auth=required"}
	for k, v := range files.Settings() {
		settings = append(settings, k+"="+v)
	}
	store := func(key, file string) config.Store {
		return config.Store{Key: key, Location: file, Password: config.NewSecret(files.Password)}
	}
	security, err := secure.New([]config.ListenerSecurity{{Listener: listener, Protocol: config.SSL, TLS: config.TLS{
		KeyStore: store("ssl.keystore.location", files.KeyStore), TrustStore: store("ssl.truststore.location", files.TrustStore),
		VerifyHost: true, ClientAuth: "required",
	}}}, zaptest.NewLogger(t))
	if err != nil {
		t.Fatal(err)
	}
	network := tlsNetwork{security: security}

	zooKeeper := startZooKeeper(t)
	dial := func(_, addr string, timeout time.Duration) (net.Conn, error) {
		return net.DialTimeout("tcp", addr, timeout)
	}
	var brokers []*simbroker.Broker
	var seeds []string
	for id := int32(1); id <= 3; id++ {
		b := simbroker.New(simbroker.Options{ID: id, Network: network,
			ZooKeeper: simbroker.ZooKeeper{Servers: []string{zooKeeper}, SessionTimeout: 10 * time.Second, Dialer: dial}})
		if err := b.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		brokers = append(brokers, b)
		seeds = append(seeds, b.Addr(listener))
	}
	first := startProcess(t, 2000001, "active", zooKeeper, settings...)
	await(t, "active controller", func() error { return readyAs(first, admin.RoleActive) })
	second := startProcess(t, 2000002, "standby", zooKeeper, settings...)
	await(t, "standby", func() error { return readyAs(second, admin.RoleStandby) })
	createTopic(t, seeds, kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) { return network.Dial(ctx, addr) }))
	if err := first.Stop(); err != nil {
		t.Error(err)
	}
	await(t, "takeover", func() error { return readyAs(second, admin.RoleActive) })
	brokers[0].Close()
	await(t, "election", func() error {
		x, _ := second.why(t, true)
		if x.Leader == nil {
			return fmt.Errorf("%+v", x)
		}
		return led(x, 2)
	})
}
