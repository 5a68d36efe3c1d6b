// Package zksettings turns Baton's configuration into the settings of a ZooKeeper session, for the process and for commands alike.
package zksettings

import (
	"crypto/tls"

	"baton/config"
	"baton/internal/auth/kerberos"
	"baton/kafka/secure"
	"baton/zkstore"
)

// Name is the name of the TLS settings for ZooKeeper among those of the listeners. No listener can have it: theirs are upper case.
const Name = "zookeeper"

// Of returns the settings of a session. stores is needed with TLS, and tickets for a login with Kerberos.
func Of(c *config.Config, stores *secure.Listeners, tickets *kerberos.Client) zkstore.Config {
	out := zkstore.Config{
		Servers: c.ZooKeeperServers, Chroot: c.ZooKeeperChroot, ProtectACLs: c.ZooKeeperSetACL, TLS: TLS(c, stores),
		SessionTimeout: c.ZooKeeperSessionTimeout, ConnectTimeout: c.ZooKeeperConnectionTimeout,
	}
	if l := c.ZooKeeperLogin; l != nil {
		out.Login = &zkstore.Login{User: l.User, Password: l.Password.Reveal(), Context: c.ZooKeeperSASLContext, Kerberos: tickets}
	}
	return out
}

// TLS returns the TLS settings for each server. It returns nil if the connection to ZooKeeper does not use TLS.
func TLS(c *config.Config, stores *secure.Listeners) func(host string) *tls.Config {
	if c.ZooKeeperTLS() == nil {
		return nil
	}
	return func(host string) *tls.Config {
		settings, err := stores.ClientConfig(Name, host)
		if err != nil { // the stores cannot be read yet, so every server is refused with that reason
			return &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true,
				VerifyConnection: func(tls.ConnectionState) error { return err }}
		}
		return secure.ZooKeeperHosts(settings, host)
	}
}
