package sim

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"baton/config"
	"baton/kafka/sasl"
	"baton/testbed/judge"
	"baton/testbed/kit/securetest"
	"baton/testbed/simbroker"
)

// secured makes all processes of a world use SASL_SSL or SASL_PLAINTEXT. Brokers and Batons
// log in with PLAIN, clients with SCRAM, which has longer sessions: franz-go logs in again a second before a session ends, and brokers accept
// one login a second. A nil *secured means PLAINTEXT.
type secured struct {
	protocol string
	ca       *x509.Certificate
	settings string // of brokers and Batons
	listener config.ListenerSecurity
}

func newSecured(protocol string) (*secured, error) {
	ca, err := securetest.NewCA("ca")
	if err != nil {
		return nil, err
	}
	var hosts []string
	for net := range 3 { // brokers, and each Baton with an address for each start
		for host := range 30 {
			hosts = append(hosts, fmt.Sprintf("10.0.%d.%d", net, host+1))
		}
	}
	pair, err := ca.Host(hosts...)
	if err != nil {
		return nil, err
	}
	key, err := pair.KeyStore(securetest.PEM, "")
	if err != nil {
		return nil, err
	}
	key = key[:len(key)-len(securetest.Certificates(pair.Chain()...))]
	text := func(pem []byte) string { return strings.ReplaceAll(string(pem), "\n", `\n`) }
	s := &secured{protocol: protocol, ca: ca.Certificate}
	s.settings = fmt.Sprintf("security.inter.broker.protocol=%s\nsasl.mechanism.inter.broker.protocol=PLAIN\nsasl.enabled.mechanisms=PLAIN,%s\nconnections.max.reauth.ms=2500\n"+
		"listener.name.%[3]s.plain.connections.max.reauth.ms=1000\n"+
		"listener.name.%[3]s.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=broker password=secret user_broker=secret;\n"+
		"ssl.keystore.type=PEM\nssl.keystore.certificate.chain=%[4]s\nssl.keystore.key=%[5]s\nssl.truststore.type=PEM\nssl.truststore.certificates=%[6]s\n",
		protocol, sasl.ScramSHA256, strings.ToLower(protocol), text(securetest.Certificates(pair.Chain()...)), text(key), text(securetest.Certificates(ca.Certificate)))
	cfg, _, err := config.Parse(strings.NewReader("node.id=1\nzookeeper.connect=z\nlisteners="+protocol+"://10.0.0.1:9092\n"+s.settings), "sim", nil)
	if err != nil {
		return nil, err
	}
	s.listener = cfg.ListenerSecurity(protocol)
	return s, nil
}

// checkLogins receives the log of a broker. No broker or Baton may let its session expire: the broker would close the connection. A
// connection of franz-go can expire, and it opens another one.
func (w *world) checkLogins(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); strings.Contains(text, sasl.ErrExpired.Error()) && strings.Contains(text, "User:broker") {
		w.violate(judge.C, "%s", text)
	}
}

// createUser creates the user of the clients.
func (s *secured) createUser(ctx context.Context, n simbroker.Network) error {
	if s == nil {
		return nil
	}
	user, err := simbroker.ScramUser(sasl.ScramSHA256, "client", "sesame")
	if err != nil {
		return err
	}
	return simbroker.CreateZnodes(ctx, simbroker.ZooKeeper{Servers: []string{zooKeeper + ":2181"}, Dialer: simbroker.ZooKeeperDialer(n)}, user)
}

// name is the name of the brokers' and the Batons' listener.
func (s *secured) name() string {
	if s == nil {
		return "PLAINTEXT"
	}
	return s.protocol
}

func (s *secured) batonSettings() string {
	if s == nil {
		return ""
	}
	return s.settings
}

func (s *secured) brokerSettings() []config.ListenerSecurity {
	if s == nil {
		return nil
	}
	return []config.ListenerSecurity{s.listener}
}

// client adds TLS and a login to the options of a Kafka client.
func (s *secured) client(options []kgo.Opt, dial func(ctx context.Context, addr string) (net.Conn, error)) []kgo.Opt {
	if s == nil {
		return options
	}
	options = append(slices.Clip(options), kgo.SASL(scram.Auth{User: "client", Pass: "sesame"}.AsSha256Mechanism()))
	if s.protocol != config.SASLSSL {
		return options
	}
	roots := x509.NewCertPool()
	roots.AddCert(s.ca)
	return append(options, kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) {
		c, err := dial(ctx, addr)
		if err != nil {
			return nil, err
		}
		host, _, _ := net.SplitHostPort(addr)
		return tls.Client(c, &tls.Config{RootCAs: roots, ServerName: host, MinVersion: tls.VersionTLS12}), nil
	}))
}
