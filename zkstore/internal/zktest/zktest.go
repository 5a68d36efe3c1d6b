// Package zktest has the servers and connections that the tests of zkstore and of its client share.
package zktest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net"
	"testing"
	"time"

	"baton/internal/auth/principal"
	"baton/testbed/simzk"
)

// Authority is a certificate authority.
type Authority struct {
	t    *testing.T
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func NewAuthority(t *testing.T, name string) *Authority {
	t.Helper()
	a := &Authority{t: t}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign}
	a.cert, a.key = a.sign(template)
	return a
}

func (a *Authority) sign(template *x509.Certificate) (*x509.Certificate, *ecdsa.PrivateKey) {
	a.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	template.SerialNumber, template.NotBefore, template.NotAfter = big.NewInt(1), time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	parent, signer := a.cert, a.key
	if parent == nil {
		parent, signer = template, key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, &key.PublicKey, signer)
	if err != nil {
		a.t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		a.t.Fatal(err)
	}
	return cert, key
}

func (a *Authority) Issue(name string, hosts ...string) tls.Certificate {
	a.t.Helper()
	cert, key := a.sign(&x509.Certificate{Subject: pkix.Name{CommonName: name, Organization: []string{"Acme, Inc."}}, DNSNames: hosts})
	return tls.Certificate{Certificate: [][]byte{cert.Raw}, PrivateKey: key}
}

func (a *Authority) Pool() *x509.CertPool {
	p := x509.NewCertPool()
	p.AddCert(a.cert)
	return p
}

// TLSServer starts an embedded ZooKeeper with a port for TLS, as secureClientPort, and returns its addresses.
func TLSServer(t *testing.T, settings *tls.Config, o simzk.Options) (secure, plain string) {
	t.Helper()
	o.CertificateID = func(c *x509.Certificate) string {
		name, err := principal.DistinguishedName(c.RawSubject)
		if err != nil {
			t.Error(err)
		}
		return name
	}
	plain, srv := Server(t, o)
	l, err := tls.Listen("tcp", "127.0.0.1:0", settings)
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = srv.Serve(l) }()
	return l.Addr().String(), plain
}

// Password is that of the users of Server.
const Password = "a p\\ssw\"ord é"

// Server starts an embedded ZooKeeper with the users kafka and other.
func Server(t *testing.T, o simzk.Options) (addr string, srv *simzk.Server) {
	t.Helper()
	o.TickTime, o.MaxSession = 100*time.Millisecond, 20*time.Second
	if o.Users == nil {
		o.Users = map[string]string{"kafka": Password, "other": Password}
	}
	srv, err := simzk.New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = srv.Close() })
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = srv.Serve(l) }()
	return l.Addr().String(), srv
}
