package secure

import (
	"baton/internal/auth/kerberos"
	"baton/kafka/sasl"
)

// Kerberos returns the tickets and keys of all listeners. The connections to ZooKeeper can share them.
func (l *Listeners) Kerberos() *kerberos.Logins { return l.kerberos }

// KerberosClient returns the client with which Baton logs in to a listener of the brokers, nil if that login does not use Kerberos.
func (l *Listeners) KerberosClient(listener string) *kerberos.Client {
	if x := l.named[listener]; x != nil {
		if s := x.settings.Load().SASL; s.Mechanism == sasl.GSSAPI && s.Kerberos != nil && !s.Kerberos.AcceptOnly {
			return l.kerberos.Client(s.Kerberos)
		}
	}
	return nil
}
