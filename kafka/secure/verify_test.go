package secure

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"testing"
	"time"

	"baton/config"
	"baton/testbed/kit/securetest"
)

func TestMatchesHost(t *testing.T) {
	for _, c := range []struct {
		pattern, host string
		want          bool
	}{
		{"broker-1.example.com", "BROKER-1.example.com", true}, {"*.example.com", "broker-1.example.com", true}, {"*.example.com", "a.b.example.com", false},
		{"*.*.kafka.example.com", "a.b.kafka.example.com", true}, {"broker.*.example.com", "broker.zone-a.example.com", true}, {"b*r.example.com", "broker.example.com", true},
		{"b*r.example.com", "backup.example.com", false}, {"*", "broker", false}, {"*.*", "broker.example", false}, {"a.*", "a.b", false}, {"*.example.com", "example.com", false}, {"", "", false},
	} {
		if got := matchesHost(c.pattern, c.host); got != c.want {
			t.Errorf("%q for %q: %v", c.pattern, c.host, got)
		}
	}
	for host, want := range map[string]bool{"baton-1.example.com": false, "baton": false, "baton_1": true, "-baton": true, "10.0.0.1": false, "[::1]": false, "baton..com": true, "baton.": false} {
		if got := JavaRefuses(host); got != want {
			t.Errorf("%s: %v", host, got)
		}
	}
}

// TestSHA1: certificates that an old CA has signed with SHA-1 count, but no others that Go refuses.
func TestSHA1(t *testing.T) {
	issue := func(name string, algorithm x509.SignatureAlgorithm, by *x509.Certificate, key *rsa.PrivateKey) (*x509.Certificate, *rsa.PrivateKey) {
		t.Helper()
		own, err := rsa.GenerateKey(rand.Reader, 2048)
		if err != nil {
			t.Fatal(err)
		}
		template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(0, 0, 5),
			SignatureAlgorithm: algorithm, BasicConstraintsValid: true, IsCA: by == nil}
		if by == nil {
			by, key = template, own
		}
		der, err := x509.CreateCertificate(rand.Reader, template, by, &own.PublicKey, key)
		if err != nil {
			t.Fatal(err)
		}
		c, err := x509.ParseCertificate(der)
		if err != nil {
			t.Fatal(err)
		}
		return c, own
	}
	ca, key := issue("ca", x509.SHA256WithRSA, nil, nil)
	other, _ := issue("ca", x509.SHA256WithRSA, nil, nil)
	for _, algorithm := range []x509.SignatureAlgorithm{x509.SHA256WithRSA, x509.SHA1WithRSA} {
		host, _ := issue("host", algorithm, ca, key)
		for _, trusted := range []*x509.Certificate{ca, other} {
			m := &material{trusted: []*x509.Certificate{trusted}, roots: x509.NewCertPool()}
			m.roots.AddCert(trusted)
			for days, valid := range map[int]bool{1: true, 7: false} {
				err := m.verifyChain([]*x509.Certificate{host}, x509.ExtKeyUsageServerAuth, time.Now().AddDate(0, 0, days))
				if (err == nil) != (valid && trusted == ca) {
					t.Errorf("%v, known CA: %v, in %d days: %v", algorithm, trusted == ca, days, err)
				}
			}
		}
	}
}

type names map[string][]string

func (n names) LookupHost(_ context.Context, host string) ([]string, error) { return n[host], nil }
func (n names) LookupAddr(_ context.Context, addr string) ([]string, error) { return n[addr], nil }

// TestZooKeeperHosts: ZooKeeper's client accepts a certificate for the address of a name, and for the name of an address.
func TestZooKeeperHosts(t *testing.T) {
	w := newWorld(t)
	dns := names{"zk1": {"10.0.0.1"}, "10.0.0.1": {"zk1."}}
	for _, c := range []struct {
		host  string
		valid []string
		want  bool
	}{{"zk1", []string{"zk1"}, true}, {"zk1", []string{"10.0.0.1"}, true}, {"10.0.0.1", []string{"zk1"}, true}, {"zk1", []string{"zk2", "10.0.0.2"}, false}, {"zk3", []string{"zk1"}, false}} {
		certificate := w.issue(securetest.Options{Hosts: c.valid}).Certificate
		m := &material{trusted: []*x509.Certificate{certificate}}
		settings, err := m.client(config.TLS{VerifyHost: true}, c.host, nil)
		if err != nil {
			t.Fatal(err)
		}
		err = zooKeeperHosts(settings, c.host, dns).VerifyConnection(tls.ConnectionState{PeerCertificates: []*x509.Certificate{certificate}})
		if (err == nil) != c.want {
			t.Errorf("%s with a certificate for %v: %v", c.host, c.valid, err)
		}
	}
}
