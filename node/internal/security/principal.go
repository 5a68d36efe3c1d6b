package security

import (
	"baton/config"
)

// OwnPrincipal returns the principal that brokers see when Baton connects to them, "" if it is unknown. Brokers have the same one, unless
// each has a certificate of its own.
func (s *Security) OwnPrincipal(c *config.Config) string {
	return s.OwnPrincipalOn(c, c.ControllerListener())
}

// OwnPrincipalOn is OwnPrincipal for the connections to any listener of the brokers.
func (s *Security) OwnPrincipalOn(c *config.Config, listener string) string {
	if named := s.NamedPrincipals(); len(named) > 0 && listener == c.ControllerListener() {
		return named[len(named)-1]
	}
	if s.stores != nil && s.stores.OAuthClient(listener) != nil {
		if user := s.stores.OAuthClient(listener).Subject(); user != "" {
			return c.MapPrincipal(listener, "User:"+user)
		}
	}
	if c.ListenerSecurity(listener).Protocol != config.SSL {
		return c.OwnPrincipalOn(listener)
	}
	if s.stores == nil {
		return ""
	}
	own := s.stores.Certificate(listener)
	if own == nil {
		return ""
	}
	principal, err := c.CertificatePrincipal(listener, own.RawSubject)
	if err != nil {
		return "" // clients with this certificate are rejected
	}
	return principal
}
