package kafka

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"path/filepath"

	"baton/testbed/kit/securetest"
)

// Authority issues the certificates of a cluster. All of them are for the loopback address.
type Authority struct {
	ca     *securetest.Pair
	format string
}

const storePassword = "of the stores"

// NewAuthority makes one that writes stores in a format of package securetest.
func NewAuthority(format string) (*Authority, error) {
	ca, err := securetest.NewCA("CA of the tests")
	return &Authority{ca, format}, err
}

// nameOf is the distinguished name of a user's certificate, as Java writes it.
func nameOf(user string) string { return "CN=" + user + ",O=Baton" }

func (a *Authority) issue(user string) (*securetest.Pair, error) {
	hosts := append([]string{"127.0.0.1", "localhost"}, certifiedHosts()...)
	return a.ca.Issue(securetest.Options{Name: pkix.Name{CommonName: user, Organization: []string{"Baton"}}, Hosts: hosts})
}

// Stores writes a key store with a new certificate, and a trust store, and returns their settings.
func (a *Authority) Stores(dir, user string) (map[string]string, error) {
	pair, err := a.issue(user)
	if err != nil {
		return nil, err
	}
	files, err := pair.Write(dir, user, a.format, storePassword)
	return files.Settings(), err
}

// client is how a client connects; with a user, it has a certificate.
func (a *Authority) client(user string) (*tls.Config, error) {
	roots := x509.NewCertPool()
	roots.AddCert(a.ca.Certificate)
	config := &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
	if user == "" {
		return config, nil
	}
	pair, err := a.issue(user)
	if err != nil {
		return nil, err
	}
	config.Certificates = []tls.Certificate{{Certificate: [][]byte{pair.Certificate.Raw}, PrivateKey: pair.Key}}
	return config, nil
}

// Authority returns the one that has issued the cluster's certificates.
func (c *Cluster) Authority() *Authority { return c.authority }

// ClientTLS is how a client connects to a listener with TLS: with the certificate of a user, or with none for "".
func (c *Cluster) ClientTLS(user string) (*tls.Config, error) { return c.authority.client(user) }

// Server is how a node of the cluster that is no process of its own accepts connections: from clients with a certificate.
func (a *Authority) Server(user string) (*tls.Config, error) {
	config, err := a.client(user)
	if err == nil {
		config.ClientAuth, config.ClientCAs = tls.RequireAndVerifyClientCert, config.RootCAs
	}
	return config, err
}

// Reach tells Ask and ClientOptions that clients need a certificate for an address that belongs to no Cluster, until env ends.
func (a *Authority) Reach(env Env, addr, user string) error {
	config, err := a.client(user)
	if err == nil {
		accesses.Store(addr, &access{tls: config})
		env.Cleanup(func() { accesses.Delete(addr) })
	}
	return err
}

// RenewCertificate replaces the certificate in the broker's key store, and returns the new one. The broker itself reads the file when it starts.
func (b *Broker) RenewCertificate() (*x509.Certificate, error) {
	pair, err := b.cluster.authority.issue(userOf(Internal))
	if err != nil {
		return nil, err
	}
	_, err = pair.Write(filepath.Dir(b.properties), userOf(Internal), b.cluster.authority.format, storePassword)
	return pair.Certificate, err
}
