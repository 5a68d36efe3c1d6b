package config

import (
	"fmt"
	"strings"
	"time"

	"baton/internal/auth/kerberos"
	"baton/internal/auth/oauth"
	"baton/internal/auth/principal"
)

// ListenerSecurity has the settings for TLS and SASL that apply to a listener: those with its prefix, listener.name.<name>., before those
// without it. They are the same for connections that Baton accepts and for those that it opens.
type ListenerSecurity struct {
	Listener string // upper case; AdminListenerName for the admin listener
	Protocol string // PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL
	TLS      TLS    // for SSL and SASL_SSL
	SASL     SASL   // for SASL_PLAINTEXT and SASL_SSL
	// OnlyClients: brokers do not use the listener.
	OnlyClients bool
}

// AdminListenerName is the listener of ListenerSecurity for admin.listener. Its settings have the prefix listener.name.admin.
const AdminListenerName = "ADMIN"

// ListenerSecurity returns the settings for TLS and SASL of a listener. The protocol is empty if Baton does not serve such a listener.
func (c *Config) ListenerSecurity(listener string) ListenerSecurity {
	return c.security[strings.ToUpper(listener)]
}

// ZooKeeperTLS returns the settings for TLS to ZooKeeper, nil if zookeeper.ssl.client.enable is false.
func (c *Config) ZooKeeperTLS() *TLS { return c.zooKeeperTLS }

// OwnPrincipal is the principal that brokers see when Baton connects to them. It is empty for SSL, where it depends on Baton's certificate,
// for a login with a delegation token, which has the principal of its owner, and for OAUTHBEARER, where the token has it.
func (c *Config) OwnPrincipal() string { return c.OwnPrincipalOn(c.ControllerListener()) }

// OwnPrincipalOn is OwnPrincipal for the connections to any listener of the brokers.
func (c *Config) OwnPrincipalOn(listener string) string {
	switch s := c.ListenerSecurity(listener); {
	case s.Protocol == SSL, s.SASL.Token, s.SASL.OAuth != nil:
		return ""
	case s.SASL.Mechanism == gssapi && s.SASL.Kerberos != nil:
		user, _ := s.SASL.Kerberos.Rules.Apply(s.SASL.User) // without a rule for it, the configuration is invalid
		return c.MapPrincipal(listener, "User:"+user)
	case s.SASL.User != "":
		return c.MapPrincipal(listener, "User:"+s.SASL.User)
	}
	return c.Principal(listener)
}

// CertificatePrincipal returns the principal of a connection to an SSL listener with a certificate that has this subject (x509.Certificate.RawSubject). If
// the listener does not ask for certificates, it is that of a connection without authentication.
func (c *Config) CertificatePrincipal(listener string, subject []byte) (string, error) {
	t := c.ListenerSecurity(listener).TLS
	if t.ClientAuth == "none" {
		return c.Principal(listener), nil
	}
	name, err := principal.DistinguishedName(subject)
	if err != nil {
		return "", err
	}
	mapped, ok := t.Principals.Apply(name)
	if !ok {
		return "", fmt.Errorf("no rule of ssl.principal.mapping.rules applies to the certificate %s", name)
	}
	return c.MapPrincipal(listener, "User:"+mapped), nil
}

// ListenerValue returns the value that a setting such as ssl.client.auth has for a listener, "" for a secret one.
func (c *Config) ListenerValue(listener, key string) string {
	s := specByKey[key]
	if s == nil || !s.scoped || s.secret {
		return ""
	}
	if own, ok := c.scoped[listenerPrefix+strings.ToLower(listener)+"."+key]; ok {
		return own.Reveal()
	}
	return c.scoped[key].Reveal()
}

// TLS has the ssl.* settings of a listener, or those of the connections to ZooKeeper.
type TLS struct {
	KeyStore, TrustStore Store
	Protocols            []string // ssl.enabled.protocols
	CipherSuites         []string // nil: all
	VerifyHost           bool     // ssl.endpoint.identification.algorithm is not empty
	ClientAuth           string   // none, requested or required; on SASL_SSL, only the key with the listener's prefix counts
	Principals           *principal.Rules
}

// Store is a key store or a trust store. If it has neither a Location nor Certificates, it is not configured.
type Store struct {
	Key                   string // the setting for the location or the certificates, for messages
	Location              string // a file
	Type                  string // as configured; files are recognized by their content
	Password, KeyPassword Secret
	Certificates          string // PEM text in the configuration itself
	PrivateKey            Secret // PEM text in the configuration itself
	AnyTime               bool   // a certificate counts that is not valid now
}

// SASL has the sasl.* settings of a listener.
type SASL struct {
	Mechanism      string            // of Baton's own login at brokers: sasl.mechanism.inter.broker.protocol
	User           string            // of Baton's own login; with Kerberos, its principal
	Password       Secret            // of Baton's own login
	Token          bool              // User and Password are a delegation token
	Enabled        []string          // sasl.enabled.mechanisms
	Unsupported    map[string]string // the enabled mechanisms whose logins only brokers can verify, each with the reason
	Users          map[string]Secret
	MaxReauth      map[string]time.Duration // connections.max.reauth.ms by mechanism; 0: sessions do not end
	MaxReceiveSize int                      // sasl.server.max.receive.size
	FailureDelay   time.Duration            // connection.failed.authentication.delay.ms
	Kerberos       *kerberos.Settings       // nil: GSSAPI is not enabled
	OAuth          *oauth.Settings          // of Baton's own login; nil: that does not use OAUTHBEARER
}
