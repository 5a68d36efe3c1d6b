package client

import (
	"crypto/tls"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"baton/testbed/simzk"
	"baton/zkstore/internal/zktest"
	"baton/zkstore/jute"
)

func TestTLSErrors(t *testing.T) {
	ca, other := zktest.NewAuthority(t, "CA"), zktest.NewAuthority(t, "another CA")
	server := &tls.Config{Certificates: []tls.Certificate{ca.Issue("server", "zk1")}, ClientAuth: tls.RequireAndVerifyClientCert,
		ClientCAs: ca.Pool()}
	secure, plain := zktest.TLSServer(t, server, simzk.Options{})
	good := tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{ca.Issue("kafka")}}
	for name, c := range map[string]struct {
		addr, host string
		change     func(*tls.Config)
		want       string
	}{
		"no TLS": {plain, "zk1", func(*tls.Config) {}, "zookeeper.connect needs the port that is secureClientPort on the servers"},
		"unknown CA": {secure, "zk1", func(c *tls.Config) { c.RootCAs = other.Pool() },
			"signed by an unknown authority: add the certificate of that CA to zookeeper.ssl.truststore.location"},
		"another host": {secure, "zk2", func(*tls.Config) {},
			"the server's certificate is not valid for the host zk2 (certificate is valid for zk1, not zk2)"},
		"no certificate": {secure, "zk1", func(c *tls.Config) { c.Certificates = nil }, "probably because it requires a certificate, and zookeeper.ssl.keystore.location has none from a CA that it accepts"},
		"rejected": {secure, "zk1", func(c *tls.Config) { c.Certificates = []tls.Certificate{other.Issue("kafka")} },
			"probably because it requires a certificate"},
		"rejected by TLS1.2": {secure, "zk1", func(c *tls.Config) {
			c.MaxVersion, c.GetClientCertificate = tls.VersionTLS12, always(other.Issue("kafka"))
		}, `probably because it does not accept the certificate of CN=kafka,O=Acme\, Inc. in zookeeper.ssl.keystore.location`},
		"rejected by TLS1.3": {secure, "zk1", func(c *tls.Config) { c.GetClientCertificate = always(other.Issue("kafka")) },
			"probably because it does not accept the certificate of CN=kafka"},
		"other versions": {secure, "zk1", func(c *tls.Config) { c.MinVersion, c.MaxVersion = tls.VersionTLS10, tls.VersionTLS10 },
			"the server rejected the TLS handshake (tls: protocol version not supported)"},
	} {
		t.Run(name, func(t *testing.T) {
			nc, err := net.Dial("tcp", c.addr)
			if err != nil {
				t.Fatal(err)
			}
			defer nc.Close()
			settings := good.Clone()
			c.change(settings)
			_, err = openSession(newTLSConn(nc, c.host, settings), "", &jute.ConnectRequest{Timeout: 10000, Password: make([]byte, 16)}, nil,
				time.Minute)
			if err == nil || !strings.Contains(causeOf(err), c.want) {
				t.Errorf("got %v, want %s", err, c.want)
			}
		})
	}
}

func always(c tls.Certificate) func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	return func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &c, nil }
}

// Connect does not wait for its time limit if only an operator can mend the handshake.
func TestConnectGivesUpOnTLS(t *testing.T) {
	ca := zktest.NewAuthority(t, "CA")
	addr, _ := zktest.TLSServer(t, &tls.Config{Certificates: []tls.Certificate{ca.Issue("server", "zk1")}}, simzk.Options{})
	cfg := testConfig(time.Minute, addr)
	cfg.TLS = func(string) *tls.Config {
		return &tls.Config{RootCAs: ca.Pool(), ServerName: "zk1", Time: func() time.Time { return time.Now().Add(2 * time.Hour) }}
	}
	t.Parallel() // the library takes a second to close
	_, err := Connect(t.Context(), cfg)
	if !strings.HasPrefix(fmt.Sprint(err), "no ZooKeeper server accepts the connection ("+addr+": the server's certificate is invalid: ") {
		t.Error(err)
	}
}
