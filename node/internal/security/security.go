// Package security has the key stores, trust stores, Kerberos tickets and OAuth tokens of a node, and opens connections with them.
package security

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"baton/analysis/verdict"
	"baton/config"
	"baton/internal/auth/kerberos"
	"baton/internal/cached"
	"baton/kafka/secure"
	"baton/node/internal/process"
	"baton/node/internal/record"
	"baton/node/zksettings"
)

// Security is safe for concurrent use.
type Security struct {
	env    process.Env
	alarms *record.Alarms
	stores *secure.Listeners // nil if a store cannot be used
	err    error             // why stores is nil

	kerberos          *kerberos.Logins
	zooKeeperKerberos *kerberos.Client // nil: the login for ZooKeeper does not use Kerberos
	noLogins          noLogins
	unbound           sync.Map // names of the optional listeners that the endpoint has left out
	tickets           atomic.Pointer[verdict.Tickets]

	files  *cached.Value[*config.Config] // nil: there are none
	former formerLogins
	named  atomic.Pointer[[]namedPrincipal] // ordered by broker epoch; nil before the first answer
}

// Open reads the stores of the listeners. If that fails, Err says why, and the process must not start.
func Open(env process.Env, alarms *record.Alarms) *Security {
	s := &Security{env: env, alarms: alarms}
	if s.stores, s.err = secure.Start(Settings(env.Config()), env.Log.Named("security")); s.err != nil {
		s.stores, s.kerberos = nil, kerberos.NewLogins()
		return s
	}
	s.stores.Count(env.Metrics)
	s.stores.ConnectWith(env.Network.Dial)
	s.kerberos = s.stores.Kerberos()
	if k := env.Config().ZooKeeperKerberos(); k != nil {
		s.zooKeeperKerberos = s.kerberos.Client(k)
	}
	env.Metrics.CertificateExpiry(s.stores.Expiry)
	return s
}

// Err returns why a store cannot be used.
func (s *Security) Err() error { return s.err }

// WatchStores reads the stores again whenever their files change, until ctx ends.
func (s *Security) WatchStores(ctx context.Context) { s.stores.Watch(ctx) }

// Reload applies the settings of a configuration that was read again.
func (s *Security) Reload(c *config.Config) {
	s.OutdateFiles()
	s.stores.Update(Settings(c))
}

// Settings lists the settings of the listeners that Baton serves, and those for ZooKeeper.
func Settings(c *config.Config) []config.ListenerSecurity {
	var out []config.ListenerSecurity
	for _, l := range c.Servable() {
		if one := c.ListenerSecurity(l.Name); one.Protocol != "" {
			out = append(out, one)
		}
	}
	if t := c.ZooKeeperTLS(); t != nil {
		out = append(out, config.ListenerSecurity{Listener: zksettings.Name, Protocol: config.SSL, TLS: *t})
	}
	return out
}

// SecuresListeners reports whether a listener that Baton serves has TLS or a login.
func SecuresListeners(c *config.Config) bool {
	return slices.ContainsFunc(Settings(c), func(l config.ListenerSecurity) bool {
		return l.Protocol != config.Plaintext && l.Listener != zksettings.Name
	})
}

// CheckCertificates reports certificates that brokers and clients will reject. They may not verify the host, so this is no reason to stop.
func (s *Security) CheckCertificates() {
	c := s.env.Config()
	for _, l := range c.AdvertisedListeners {
		certificate := s.stores.Certificate(l.Name)
		if certificate == nil || !c.ListenerSecurity(l.Name).TLS.VerifyHost {
			continue
		}
		if _, err := secure.VerifyHost(certificate, l.Host); err != nil {
			s.alarms.Raise(record.Alarm{Text: fmt.Sprintf("brokers and clients on listener %s cannot connect to Baton: %v", l.Name, err),
				Message: "brokers and clients cannot verify Baton's certificate",
				Fields:  []zap.Field{zap.String("listener", l.Name), zap.Error(err)}})
		}
	}
}

// CertificatesExpire returns when the first of Baton's certificates expires, in seconds since 1970, or 0 if it has none.
func (s *Security) CertificatesExpire() (first int64) {
	for _, at := range s.stores.Expiry() {
		if first == 0 || at.Unix() < first {
			first = at.Unix()
		}
	}
	return first
}

// WhyCertificateInvalid returns why brokers reject Baton's certificate at this time, "" if they do not.
func (s *Security) WhyCertificateInvalid(listener string) string {
	c := s.stores.Certificate(listener)
	switch now := time.Now(); {
	case c == nil:
		return ""
	case now.After(c.NotAfter):
		return fmt.Sprintf("its certificate for listener %s has expired at %s, so brokers cannot connect to it: renew it",
			listener, c.NotAfter.UTC().Format(time.RFC3339))
	case now.Before(c.NotBefore):
		return fmt.Sprintf("its certificate for listener %s is not valid before %s, so brokers cannot connect to it: check the clock",
			listener, c.NotBefore.UTC().Format(time.RFC3339))
	}
	return ""
}
