package config

import (
	"fmt"
	"slices"
	"strings"
)

const adminProtocolKey = "admin.security.protocol"

func adminSpecs() []spec {
	return []spec{
		word(adminProtocolKey, Plaintext, "PLAINTEXT or SSL. With SSL, admin.listener uses HTTPS with the settings ssl.*, or those with the prefix listener.name.admin., and clients are recognized "+
			"by their certificates.",
			func(c *Config) *string { return &c.AdminProtocol }, func(v string) (string, error) {
				if v = strings.ToUpper(trim(v)); v == Plaintext || v == SSL {
					return v, nil
				}
				return "", fmt.Errorf("%s or %s", Plaintext, SSL)
			}),
		build("admin.readers", "", "Principals that can read status, metrics, snapshots and journals over HTTPS, Type:name, separated by "+
			"semicolons. Empty: if the brokers demand no login and have no authorizer, every client with a certificate from a CA in "+
			"ssl.truststore.location; otherwise only admin.commanders and other Batons.",
			func(c *Config) *[]string { return &c.AdminReaders }, parsePrincipals, formatPrincipals, reload),
		build("admin.commanders", "", "Principals that can send commands over HTTPS, such as `baton handback`, Type:name, separated by semicolons. Empty: commands work only on the host of "+
			"Baton.",
			func(c *Config) *[]string { return &c.AdminCommanders }, parsePrincipals, formatPrincipals, reload),
		text("admin.users.file", "", "File with the bcrypt hashes of users who can read from admin.listener with a password: "+
			"basic_auth_users as for Prometheus' exporters, or lines of htpasswd. Changes of its content apply within 2 s. Empty: no passwords.",
			func(c *Config) *string { return &c.AdminUsersFile }),
	}
}

// secureAdmin finds the settings for TLS of the admin listener.
func (l *loader) secureAdmin() {
	c := l.c
	if c.AdminProtocol != SSL {
		for key, principals := range map[string][]string{"admin.readers": c.AdminReaders, "admin.commanders": c.AdminCommanders} {
			if len(principals) > 0 {
				l.warn(SeverityWarn, []string{key}, "%s: %s has no effect, because %s is not %s", l.raw[key].where, key, adminProtocolKey, SSL)
			}
		}
		return
	}
	if c.AdminListener == "" || l.failed["admin.listener"] {
		return
	}
	if slices.ContainsFunc(c.Listeners, func(l Listener) bool { return l.Name == AdminListenerName }) {
		l.bad(adminProtocolKey, "PLAINTEXT, because listeners has a listener with the name "+AdminListenerName+", whose settings have the same prefix")
		return
	}
	s := scope{l, AdminListenerName}
	t := s.tls()
	t.ClientAuth, t.Principals = "requested", s.principals() // probes have no certificate
	if !t.KeyStore.configured() {
		s.wrong("ssl.keystore.location", "a key store with a certificate for Baton's host, because "+adminProtocolKey+" is "+SSL)
	}
	c.security[AdminListenerName] = ListenerSecurity{Listener: AdminListenerName, Protocol: SSL, TLS: t}
}
