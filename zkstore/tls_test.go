package zkstore

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"baton/internal/principal"
	"baton/jute"
	"baton/zkserver"
)

// authority is a CA.
type authority struct {
	*testing.T
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newAuthority(t *testing.T, name string) *authority {
	t.Helper()
	a := &authority{T: t}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	a.cert, a.key = a.sign(template)
	return a
}

func (a *authority) sign(template *x509.Certificate) (*x509.Certificate, *ecdsa.PrivateKey) {
	a.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		a.Fatal(err)
	}
	template.SerialNumber, template.NotBefore, template.NotAfter = big.NewInt(1), time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	parent, signer := a.cert, a.key
	if parent == nil {
		parent, signer = template, key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, signer)
	if err != nil {
		a.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		a.Fatal(err)
	}
	return cert, key
}

func (a *authority) issue(name string, hosts ...string) tls.Certificate {
	a.Helper()
	cert, key := a.sign(&x509.Certificate{Subject: pkix.Name{CommonName: name, Organization: []string{"Acme, Inc."}}, DNSNames: hosts})
	return tls.Certificate{Certificate: [][]byte{cert.Raw}, PrivateKey: key}
}

func (a *authority) pool() *x509.CertPool {
	p := x509.NewCertPool()
	p.AddCert(a.cert)
	return p
}

// tlsServer starts an embedded ZooKeeper with a port for TLS, as secureClientPort, and returns its addresses.
func tlsServer(t *testing.T, settings *tls.Config, o zkserver.Options) (secure, plain string) {
	t.Helper()
	o.CertificateID = func(c *x509.Certificate) string {
		name, err := principal.DistinguishedName(c.RawSubject)
		if err != nil {
			t.Error(err)
		}
		return name
	}
	plain, srv := securedServer(t, o)
	l, err := tls.Listen("tcp", "127.0.0.1:0", settings)
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = srv.Serve(l) }()
	return l.Addr().String(), plain
}

// All connections use TLS, also after a reconnect, and know the host names of the servers. The subject of the certificate is an identity as a
// login is.
func TestTLS(t *testing.T) {
	const me = `CN=kafka,O=Acme\, Inc.`
	ca := newAuthority(t, "CA")
	for name, login := range map[string]bool{"certificate": false, "certificate and login": true} {
		t.Run(name, func(t *testing.T) {
			addr, _ := tlsServer(t, &tls.Config{Certificates: []tls.Certificate{ca.issue("server", "zk1.example")},
				ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: ca.pool()}, zkserver.Options{RequireLogin: login})
			var mu sync.Mutex
			var conns []net.Conn
			settings := &tls.Config{RootCAs: ca.pool(), Certificates: []tls.Certificate{ca.issue("kafka")}, ClientSessionCache: tls.NewLRUClientSessionCache(0)}
			cfg := Config{Servers: []string{"zk1.example:2182"}, SessionTimeout: 10 * time.Second, ConnectTimeout: time.Minute, ProtectACLs: true,
				TLS: func(string) *tls.Config { return settings },
				Dialer: func(network, _ string, timeout time.Duration) (net.Conn, error) {
					c, err := net.DialTimeout(network, addr, timeout)
					mu.Lock()
					defer mu.Unlock()
					conns = append(conns, c)
					return c, err
				}}
			want := []zk.ACL{{Perms: zk.PermAll, Scheme: "x509", ID: me}, {Perms: zk.PermRead, Scheme: "world", ID: "anyone"}}
			if login {
				cfg.Login = &Login{User: "kafka", Password: password}
				want = slices.Insert(want, 1, zk.ACL{Perms: zk.PermAll, Scheme: "sasl", ID: "kafka"})
			}
			broker, err := Connect(t.Context(), cfg)
			if err != nil {
				t.Fatal(err)
			}
			defer broker.Close()
			b := brokerOf{t, broker.conn, ""}
			b.create(libraryACL(ownersACL), 0, pathBrokerIDs, pathTopics, pathControllerEpoch)
			b.create(libraryACL(ownersACL), zk.FlagEphemeral, "/brokers/ids/1")
			s := open(t, cfg)
			claim(t, s, 2000001)
			mu.Lock()
			for _, c := range conns {
				_ = c.Close()
			}
			mu.Unlock()
			if acl, err := s.getACL(t.Context(), "/controller"); err != nil || !sameACL(acl, want) {
				t.Errorf("the ACL is %s, %v", formatACL(acl), err)
			}
			paths := make([]string, manyReads)
			for i := range paths {
				paths[i] = pathTopics
			}
			r := s.newBulkReader(0)
			defer r.close()
			if done, err := r.multiRead(t.Context(), paths, manyReads, func(int, node) {}); err != nil || done != len(paths) {
				t.Errorf("%d znodes read, %v", done, err)
			}

			// A certificate that the brokers do not have prevents a claim.
			settings = &tls.Config{RootCAs: ca.pool(), Certificates: []tls.Certificate{ca.issue("stranger")}}
			cfg.Login = nil
			if login {
				return // the server requires it
			}
			other, err := Connect(t.Context(), cfg)
			if err != nil {
				t.Fatal(err)
			}
			defer other.Close()
			v, err := other.ReadRole(t.Context())
			if err != nil || !strings.Contains(v.Protection, `Baton logs in to ZooKeeper as x509:CN=stranger,O=Acme\, Inc., but only x509:`+me+" can change ") ||
				!strings.Contains(v.ProtectionRemedy(), "a certificate for ZooKeeper with the same subject") {
				t.Errorf("%q, %q, %v", v.Protection, v.ProtectionRemedy(), err)
			}
		})
	}
}

func TestTLSErrors(t *testing.T) {
	ca, other := newAuthority(t, "CA"), newAuthority(t, "another CA")
	server := &tls.Config{Certificates: []tls.Certificate{ca.issue("server", "zk1")}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: ca.pool()}
	secure, plain := tlsServer(t, server, zkserver.Options{})
	good := tls.Config{RootCAs: ca.pool(), Certificates: []tls.Certificate{ca.issue("kafka")}}
	for name, c := range map[string]struct {
		addr, host string
		change     func(*tls.Config)
		want       string
	}{
		"no TLS":         {plain, "zk1", func(*tls.Config) {}, "zookeeper.connect needs the port that is secureClientPort on the servers"},
		"unknown CA":     {secure, "zk1", func(c *tls.Config) { c.RootCAs = other.pool() }, "signed by an unknown authority: add the certificate of that CA to zookeeper.ssl.truststore.location"},
		"another host":   {secure, "zk2", func(*tls.Config) {}, "the server's certificate is not valid for the host zk2 (certificate is valid for zk1, not zk2)"},
		"no certificate": {secure, "zk1", func(c *tls.Config) { c.Certificates = nil }, "probably because it requires a certificate, and zookeeper.ssl.keystore.location has none from a CA that it accepts"},
		"rejected":       {secure, "zk1", func(c *tls.Config) { c.Certificates = []tls.Certificate{other.issue("kafka")} }, "probably because it requires a certificate"},
		"rejected by TLS1.2": {secure, "zk1", func(c *tls.Config) {
			c.MaxVersion, c.GetClientCertificate = tls.VersionTLS12, always(other.issue("kafka"))
		}, `probably because it does not accept the certificate of CN=kafka,O=Acme\, Inc. in zookeeper.ssl.keystore.location`},
		"rejected by TLS1.3": {secure, "zk1", func(c *tls.Config) { c.GetClientCertificate = always(other.issue("kafka")) }, "probably because it does not accept the certificate of CN=kafka"},
		"other versions":     {secure, "zk1", func(c *tls.Config) { c.MinVersion, c.MaxVersion = tls.VersionTLS10, tls.VersionTLS10 }, "the server rejected the TLS handshake (tls: protocol version not supported)"},
	} {
		t.Run(name, func(t *testing.T) {
			nc, err := net.Dial("tcp", c.addr)
			if err != nil {
				t.Fatal(err)
			}
			defer nc.Close()
			settings := good.Clone()
			c.change(settings)
			_, err = openSession(newTLSConn(nc, c.host, settings), "", &jute.ConnectRequest{Timeout: 10000, Password: make([]byte, 16)}, nil, time.Minute)
			if err == nil || !strings.Contains(causeOf(err), c.want) {
				t.Errorf("got %v, want %s", err, c.want)
			}
		})
	}
}

func always(c tls.Certificate) func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	return func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &c, nil }
}
