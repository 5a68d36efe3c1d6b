package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"baton/config"
	"baton/internal/auth/kerberos"
	"baton/internal/parallel"
	"baton/kafka/sasl"
)

// KerberosService is the result of a login to one of Baton's own listeners with Kerberos.
type KerberosService struct {
	Listener  string
	Principal string // for which brokers and clients get a ticket
	Err, Fix  string
	Untested  bool // only the keytab was read, because the login cannot get tickets
}

// readKerberos tests Baton's own service principals.
func (f *Facts) readKerberos(ctx context.Context, p Prober, logins *kerberos.Logins) {
	ctx, cancel := context.WithTimeout(ctx, p.brokers().Limit())
	defer cancel()
	for _, l := range f.Config.AdvertisedListeners {
		k := f.Config.ListenerSecurity(l.Name).SASL.Kerberos
		if k == nil {
			continue
		}
		s := KerberosService{Listener: l.Name, Untested: k.AcceptOnly}
		var err error
		if s.Principal, err = logins.Verify(ctx, k, l.Host); err != nil {
			s.Err, s.Fix = kerberos.Explain(err)
		}
		f.Kerberos = append(f.Kerberos, s)
	}
}

// readBrokerUsers finds the users that Baton's rules make of the brokers' principals. A broker logs in with the principal of its own service.
func (f *Facts) readBrokerUsers(ctx context.Context, p Prober, logins *kerberos.Logins) {
	listener := f.Config.ControllerListener()
	s := f.Config.ListenerSecurity(listener).SASL
	if s.Mechanism != sasl.GSSAPI || s.Kerberos == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, p.brokers().Limit())
	defer cancel()
	client := logins.Client(s.Kerberos)
	parallel.For(len(f.Brokers), maxParallel, func(i int) {
		b := &f.Brokers[i]
		e, ok := b.Endpoint(listener)
		if !ok || b.Baton {
			return
		}
		// The connection to the broker has reported any other error.
		switch user, err := client.UserOf(ctx, e.Host); {
		case err == nil:
			b.Principal = f.Config.MapPrincipal(listener, "User:"+user)
		case errors.Is(err, kerberos.ErrNoUser):
			b.NoUser, b.NoUserFix = kerberos.Explain(err)
		}
	})
}

// kerberosServices checks that brokers and clients can get a ticket for Baton, and that Baton can decrypt it.
func (e *evaluation) kerberosServices() {
	for _, s := range e.Kerberos {
		item := "Kerberos " + s.Listener
		switch brokers := e.Config.ListenerSecurity(e.Config.ControllerListener()).SASL; {
		case s.Err != "" && brokers.Kerberos == nil: // as for any other listener of clients that Baton cannot serve
			e.add(Warn, item, cmp.Or(s.Fix, "see the KDC's log"), "%s", s.Err)
		case s.Err != "":
			e.add(Fail, item, cmp.Or(s.Fix, "see the KDC's log"), "%s", s.Err)
		case s.Untested:
			e.add(Warn, item, "log in to this listener of Baton with one of Kafka's tools", "the keytab has a key of %s, but with isInitiator=false, Baton cannot ask the KDC for it", s.Principal)
		default:
			e.add(OK, item, "", "the KDC knows %s, and the keytab has its key", s.Principal)
		}
	}
}

// kerberosUsers checks that Baton and the brokers make the same user names of principals.
func (e *evaluation) kerberosUsers() {
	if i := slices.IndexFunc(e.Brokers, func(b Broker) bool { return b.NoUser != "" }); i >= 0 {
		e.add(Fail, "Kerberos realm", e.Brokers[i].NoUserFix, "brokers %s cannot log in to Baton: %s", joinFirst(e.brokerIDs(func(b Broker) bool { return b.NoUser != "" })), e.Brokers[i].NoUser)
	}
	var differences []config.Mismatch
	brokers := map[config.Mismatch][]string{}
	for _, b := range e.Brokers {
		for _, d := range e.Config.CompareKerberos(b.Configs) {
			if brokers[d] == nil {
				differences = append(differences, d)
			}
			brokers[d] = append(brokers[d], fmt.Sprint(b.ID))
		}
	}
	for _, d := range differences {
		e.add(Fail, d.Key, "set "+d.Key+"="+d.Theirs+" for Baton", "Baton has %q, brokers %s have %q: they would authenticate clients differently", d.Ours, joinFirst(brokers[d]), d.Theirs)
	}
}
