package securetest

import (
	"context"
	"net"

	"github.com/twmb/franz-go/pkg/sasl"

	"baton/internal/auth/kerberos"
)

// KerberosSettings returns the settings of a principal with a keytab, whose servers have the service name.
func KerberosSettings(conf, principal, keytab, service string) (*kerberos.Settings, error) {
	options := map[string]string{"useKeyTab": "true", "keyTab": keytab, "principal": principal, "serviceName": service}
	return kerberos.ReadSettings(func(name string) string { return options[name] }, conf, nil)
}

// GSSAPI returns the mechanism with which a client of franz-go logs in as a principal. It keeps its tickets.
func GSSAPI(s *kerberos.Settings) sasl.Mechanism { return gssapi{kerberos.NewLogins().Client(s)} }

type gssapi struct{ client *kerberos.Client }

// Name implements sasl.Mechanism.
func (gssapi) Name() string { return "GSSAPI" }

// Authenticate implements sasl.Mechanism.
func (g gssapi) Authenticate(ctx context.Context, addr string) (sasl.Session, []byte, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, nil, err
	}
	attempt, err := g.client.Begin(ctx, host, "")
	if err != nil {
		return nil, nil, err
	}
	return &gssapiSession{attempt: attempt}, attempt.First, nil
}

type gssapiSession struct {
	attempt  *kerberos.Attempt
	answered bool
}

// Challenge implements sasl.Session.
func (s *gssapiSession) Challenge(offer []byte) (done bool, answer []byte, err error) {
	if s.answered {
		return true, nil, nil
	}
	s.answered = true
	answer, err = s.attempt.Answer(offer)
	return false, answer, err
}

// ZooKeeperGSSAPI returns simzk.Options.GSSAPI for a server with these settings. id makes the id for ACLs of a client's principal.
func ZooKeeperGSSAPI(s *kerberos.Settings, id func(principal string) string) func() func([]byte) ([]byte, string, error) {
	acceptor := kerberos.NewLogins().Acceptor(s)
	return func() func([]byte) ([]byte, string, error) {
		exchange := acceptor.Begin()
		return func(message []byte) ([]byte, string, error) {
			answer, done, err := exchange.Next(message)
			if done {
				return nil, id(exchange.Client()), nil
			}
			return answer, "", err
		}
	}
}
