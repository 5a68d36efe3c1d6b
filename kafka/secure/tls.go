package secure

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/config"
)

// sessions is how many TLS sessions clients keep to resume them.
const sessions = 4096

func readStores(t config.TLS, now time.Time) (_ *material, err error) {
	m := &material{}
	if configured(t.KeyStore) {
		if m.certificate, err = identity(t.KeyStore, now); err != nil {
			return nil, err
		}
	}
	if !configured(t.TrustStore) {
		m.roots, err = x509.SystemCertPool()
		return m, err
	}
	if m.trusted, err = authorities(t.TrustStore); err != nil {
		return nil, err
	}
	m.roots = x509.NewCertPool()
	for _, c := range m.trusted {
		m.roots.AddCert(c)
	}
	return m, nil
}

var versions = map[string]uint16{
	"TLSv1": tls.VersionTLS10, "TLSv1.1": tls.VersionTLS11, "TLSv1.2": tls.VersionTLS12, "TLSv1.3": tls.VersionTLS13,
}

// base has the settings that servers and clients share.
func base(t config.TLS) (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12, MaxVersion: tls.VersionTLS13, DynamicRecordSizingDisabled: true}
	if len(t.Protocols) > 0 {
		var enabled []uint16
		for _, p := range t.Protocols {
			if v, ok := versions[strings.TrimSpace(p)]; ok {
				enabled = append(enabled, v)
			}
		}
		if len(enabled) == 0 {
			return nil, fmt.Errorf("ssl.enabled.protocols: Baton supports none of %s; use TLSv1.2,TLSv1.3", strings.Join(t.Protocols, ","))
		}
		c.MinVersion, c.MaxVersion = slices.Min(enabled), slices.Max(enabled)
	}
	return c, suites(c, t.CipherSuites)
}

// suites applies ssl.cipher.suites. Those of TLS 1.3 cannot be chosen in Go, but a list without any of them excludes TLS 1.3, and a list
// with no others excludes TLS 1.2, as in Java.
func suites(c *tls.Config, names []string) error {
	if len(names) == 0 {
		return nil
	}
	known := append(tls.CipherSuites(), tls.InsecureCipherSuites()...)
	tls13 := false
	for _, n := range names {
		n = strings.TrimSpace(n)
		if rest, ok := strings.CutPrefix(n, "SSL_"); ok {
			n = "TLS_" + rest // Java's old names
		}
		i := slices.IndexFunc(known, func(s *tls.CipherSuite) bool { return s.Name == n })
		switch {
		case i < 0:
		case slices.Equal(known[i].SupportedVersions, []uint16{tls.VersionTLS13}):
			tls13 = true
		default:
			c.CipherSuites = append(c.CipherSuites, known[i].ID)
		}
	}
	if !tls13 {
		c.MaxVersion = min(c.MaxVersion, tls.VersionTLS12)
	}
	if len(c.CipherSuites) == 0 {
		c.MinVersion = max(c.MinVersion, tls.VersionTLS13)
	}
	if c.MinVersion > c.MaxVersion {
		return fmt.Errorf("ssl.cipher.suites: Baton supports none of %s with the protocols of ssl.enabled.protocols", strings.Join(names, ","))
	}
	return nil
}

// server makes the configuration for accepted connections. m has a certificate.
func (m *material) server(t config.TLS) (*tls.Config, error) {
	c, err := base(t)
	if err != nil {
		return nil, err
	}
	c.Certificates = []tls.Certificate{*m.certificate}
	c.ClientCAs = m.roots // sent as a hint which certificates are accepted
	switch t.ClientAuth {
	case "required":
		c.ClientAuth = tls.RequireAnyClientCert
	case "requested":
		c.ClientAuth = tls.RequestClientCert
	}
	c.VerifyConnection = func(cs tls.ConnectionState) error {
		if len(cs.PeerCertificates) == 0 {
			return nil // ClientAuth has decided
		}
		return m.verifyChain(cs.PeerCertificates, x509.ExtKeyUsageClientAuth, time.Now())
	}
	return c, nil
}

// client makes the configuration for connections to a host.
func (m *material) client(t config.TLS, host string, legacy func(host string, c *x509.Certificate)) (*tls.Config, error) {
	c, err := base(t)
	if err != nil {
		return nil, err
	}
	c.ServerName = host
	c.InsecureSkipVerify = true // VerifyConnection verifies: Go's own check refuses certificates that Java accepts
	c.VerifyConnection = func(cs tls.ConnectionState) error {
		if err := m.verifyChain(cs.PeerCertificates, x509.ExtKeyUsageServerAuth, time.Now()); err != nil || !t.VerifyHost {
			return err
		}
		byName, err := VerifyHost(cs.PeerCertificates[0], host)
		if byName && legacy != nil {
			legacy(host, cs.PeerCertificates[0])
		}
		return err
	}
	c.GetClientCertificate = func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if m.certificate == nil || r.SupportsCertificate(m.certificate) != nil {
			return &tls.Certificate{}, nil // none, as in Java
		}
		return m.certificate, nil
	}
	return c, nil
}

// ClientConfig reads the stores once and returns a configuration for connections to a host name or an IP address. Listeners.ClientConfig
// follows renewed stores.
func ClientConfig(t config.TLS, host string) (*tls.Config, error) {
	m, err := readStores(t, time.Now())
	if err != nil {
		return nil, err
	}
	return m.client(t, host, nil)
}
