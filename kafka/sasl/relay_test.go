package sasl

import (
	"context"
	"errors"
	"net"
	"testing"

	"baton/config"
	"baton/internal/auth/kerberos"
	"baton/internal/auth/principal"
	"baton/kafka/wire"
	"baton/testbed/kit/kdctest"
	"baton/testbed/kit/localkdc"
	"baton/testbed/kit/securetest"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// noBrokers would relay the logins of all users but kafka, and has no broker for them.
type noBrokers struct{ needs []Need }

func (*noBrokers) Route(string) config.LoginRoute {
	return config.LoginRoute{Way: config.LoginRelayed, Verifiable: true, OwnHostOnly: true}
}

func (*noBrokers) RelaysUser(_, user string) (relay, verify bool) { return user != "kafka", true }

func (b *noBrokers) Open(_ context.Context, _ *kmsg.SASLHandshakeRequest, need Need) error {
	b.needs = append(b.needs, need)
	return errors.New("no broker")
}

func (*noBrokers) Ask(context.Context, kmsg.Request) (kmsg.Response, error) {
	return nil, net.ErrClosed
}

// Baton opens a ticket to see whether it is a broker's, and can still finish the login itself.
func TestTicketDecidesWhoVerifiesIt(t *testing.T) {
	t.Parallel()
	kdc := kdctest.Start(t, localkdc.Options{})
	settings := func(name string) *kerberos.Settings {
		k, err := securetest.KerberosSettings(kdc.Conf, name, kdc.Keytab(name), "kafka")
		if err != nil {
			t.Fatal(err)
		}
		k.Rules, _ = principal.ParseKerberosRules("DEFAULT", kdc.Realm)
		return k
	}
	own := settings("kafka/h")
	for user, k := range map[string]*kerberos.Settings{"kafka": own, "alice": settings("alice")} {
		s, brokers := config.SASL{Mechanism: GSSAPI, Enabled: []string{GSSAPI}, Kerberos: own}, &noBrokers{}
		session := NewServer(s, nil).Relaying(brokers).NewRelayingSession(brokers)
		client, server := net.Pipe()
		go func() {
			for !session.Authenticated() {
				frame, _ := wire.ReadFrame(server, nil, wire.MaxFrame)
				r, handled := session.Handle(t.Context(), frame)
				if !handled {
					r.Frame = wire.AppendResponse(nil, 1, kmsg.NewPtrApiVersionsResponse())
				}
				if r.Err != nil {
					_ = server.Close() // not after a login: the client could no longer reset the deadline of a closed pipe
					return
				}
				_, _ = server.Write(r.Frame)
			}
		}()
		_, err := LoginAt(t.Context(), client, s, Broker{Host: "h", Kerberos: kerberos.NewLogins().Client(k)})
		if err != nil || session.Principal() != "User:"+user || session.Relayed() {
			t.Errorf("%s is %q: %v", user, session.Principal(), err)
		}
		if tried := len(brokers.needs) == 1 && brokers.needs[0].OwnHostOnly; tried != (user == "alice") {
			t.Errorf("%s: %+v", user, brokers.needs)
		}
	}
}
