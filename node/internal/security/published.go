package security

// This file decides on which listeners clients find Baton in the metadata.

import (
	"net"
	"slices"
	"time"

	"baton/config"
	"baton/kafka/secure"
)

// Bound notes the optional listeners that the endpoint has left out. addr returns nil for them.
func (s *Security) Bound(addr func(listener string) net.Addr) {
	c := s.env.Config()
	for _, l := range c.Servable() {
		if c.OptionalListener(l.Name) && addr(l.Name) == nil {
			s.unbound.Store(l.Name, true)
		}
	}
}

// WhyUnpublished returns why clients would fail if they found Baton in the metadata of a listener, "" if they would not. They do not try
// another node after a failed login or TLS handshake.
func (s *Security) WhyUnpublished(listener string) string {
	c := s.env.Config()
	_, unbound := s.unbound.Load(listener)
	switch l := c.ListenerSecurity(listener); {
	case l.OnlyClients && s.noLogins.of(listener) != "":
		return "they cannot log in to Baton with Kerberos"
	case unbound:
		return "Baton could not open its address in listeners, see its log"
	case c.OptionalListener(listener) && l.Protocol == config.SASLSSL:
		return s.whyCertificateRejected(c, listener)
	}
	return ""
}

// whyCertificateRejected returns why the clients of a listener with TLS reject Baton's certificate, "" if nothing says that they do.
func (s *Security) whyCertificateRejected(c *config.Config, listener string) string {
	certificate, now := s.stores.Certificate(listener), time.Now()
	i := slices.IndexFunc(c.AdvertisedListeners, func(l config.Listener) bool { return l.Name == listener })
	switch {
	case certificate == nil:
		return "Baton cannot read its key store or trust store, see `baton check`"
	case now.After(certificate.NotAfter) || now.Before(certificate.NotBefore):
		return "Baton's certificate is not valid now, see `baton check`"
	case i >= 0 && c.ListenerSecurity(listener).TLS.VerifyHost:
		if _, err := secure.VerifyHost(certificate, c.AdvertisedListeners[i].Host); err != nil {
			return "they would reject Baton's certificate: " + err.Error()
		}
	}
	return ""
}
