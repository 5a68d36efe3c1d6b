package main

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"

	"go.uber.org/zap"

	"baton/admin"
	"baton/config"
	"baton/internal/auth/principal"
	"baton/kafka/secure"
)

// adminTLS secures admin.listener and the connections to other Batons.
type adminTLS struct {
	listeners *secure.Listeners
	config    atomic.Pointer[config.Config]
	log       *zap.Logger
}

// newAdminTLS reads the stores of admin.listener. Without TLS, it returns nil.
func newAdminTLS(c *config.Config, log *zap.Logger, m secure.Metrics) (*adminTLS, error) {
	s := c.ListenerSecurity(config.AdminListenerName)
	if s.Protocol == "" {
		return nil, nil
	}
	l, err := secure.Start([]config.ListenerSecurity{s}, log)
	if err != nil {
		return nil, err
	}
	l.Count(m)
	t := &adminTLS{listeners: l, log: log}
	t.config.Store(c)
	if len(c.AdminReaders) == 0 && trustsPublicCAs(c) {
		log.Warn("there is no ssl.truststore.location, so every public CA is trusted; only admin.commanders and other Batons can read from admin.listener")
	}
	return t, nil
}

// following returns load, and applies what it reads to admin.listener, too.
func (t *adminTLS) following(load func() (*config.Config, []config.Warning, error)) func() (*config.Config, []config.Warning, error) {
	if t == nil {
		return load
	}
	return func() (*config.Config, []config.Warning, error) {
		c, warnings, err := load()
		if err == nil {
			t.config.Store(t.config.Load().Reload(c))
			t.listeners.Update([]config.ListenerSecurity{c.ListenerSecurity(config.AdminListenerName)})
		}
		return c, warnings, err
	}
}

// address returns the address of admin.listener for other Batons. Its host is one for which the certificate is valid, if there is any.
func (t *adminTLS) address(bound string) string {
	certificate := t.listeners.Certificate(config.AdminListenerName)
	host, port, err := net.SplitHostPort(bound)
	if err != nil || certificate == nil {
		return bound
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return bound
	}
	c := t.config.Load()
	configured, _, _ := net.SplitHostPort(c.AdminListener)
	if ip.IsLoopback() {
		// Other hosts recognize by a loopback address that they cannot connect. Batons on this host need the name, if only that is valid.
		_, byAddress := secure.VerifyHost(certificate, host)
		if _, byName := secure.VerifyHost(certificate, configured); byAddress != nil && byName == nil {
			return net.JoinHostPort(configured, port)
		}
		return bound
	}
	hosts := append([]string{configured, host}, c.Hosts()...)
	for _, h := range hosts {
		if ip, err := netip.ParseAddr(h); h == "" || err == nil && ip.IsUnspecified() {
			continue
		}
		if _, err := secure.VerifyHost(certificate, h); err == nil {
			return net.JoinHostPort(h, port)
		}
	}
	t.log.Warn("other Batons cannot copy the journal of this one: the certificate of admin.listener is valid for none of its host names", zap.Strings("hosts", hosts))
	return bound
}

// server returns the options of the admin endpoints.
func (t *adminTLS) server() *admin.TLS {
	if t == nil {
		return nil
	}
	return &admin.TLS{Principals: t.principals, Accept: func(ctx context.Context, nc net.Conn) (net.Conn, string, error) {
		return t.listeners.Server(ctx, nc, config.AdminListenerName)
	}}
}

func (t *adminTLS) principals() admin.Principals {
	c := t.config.Load()
	p := admin.Principals{Readers: c.AdminReaders, Commanders: c.AdminCommanders, Own: t.own(c)}
	if len(p.Readers) == 0 && trustsPublicCAs(c) {
		p.Readers = []string{p.Own}
	}
	return p
}

// trustsPublicCAs reports whether there is no trust store, so that the CAs of the system count. These issue certificates to everybody.
func trustsPublicCAs(c *config.Config) bool {
	s := c.ListenerSecurity(config.AdminListenerName).TLS.TrustStore
	return s.Location == "" && s.Certificates == ""
}

// own is the principal of Baton's own certificate, empty if it has none.
func (t *adminTLS) own(c *config.Config) string {
	certificate := t.listeners.Certificate(config.AdminListenerName)
	if certificate == nil {
		return ""
	}
	subject, err := principal.DistinguishedName(certificate.RawSubject)
	if err != nil {
		return ""
	}
	name, ok := c.ListenerSecurity(config.AdminListenerName).TLS.Principals.Apply(subject)
	if !ok {
		return ""
	}
	return "User:" + name
}
