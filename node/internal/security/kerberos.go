package security

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"baton/cluster"
	"baton/config"
	"baton/internal/auth/kerberos"
	"baton/internal/sleep"
	"baton/node/internal/record"
)

// kerberosPause is the time between two tests of the tickets and keytabs. They need no KDC while the tickets are valid.
const kerberosPause = 2 * time.Second

// ticketLimit is how long a test waits for a ticket.
const ticketLimit = 1500 * time.Millisecond

// usesKerberos reports whether a listener or the connection to ZooKeeper has GSSAPI.
func usesKerberos(c *config.Config) bool {
	return c.ZooKeeperKerberos() != nil || slices.ContainsFunc(c.Servable(), func(l config.Listener) bool {
		return c.ListenerSecurity(l.Name).SASL.Kerberos != nil
	})
}

// WatchKerberos renews the tickets until ctx ends, and keeps an alarm for each problem with Kerberos while it lasts.
func (s *Security) WatchKerberos(ctx context.Context, registered func() []cluster.Broker) {
	if !usesKerberos(s.env.Config()) {
		return
	}
	go s.kerberos.Renew(ctx)
	var before []string
	for {
		now, failures := s.kerberosProblems(ctx, registered())
		if ctx.Err() != nil {
			return
		}
		s.alarms.End(record.Kerberos, now...)
		for _, text := range now {
			if !slices.Contains(before, text) {
				s.alarms.Raise(record.Alarm{Text: text, Cause: record.Kerberos, Failure: failures[text],
					Message: "problem with Kerberos", Fields: []zap.Field{zap.String("problem", text)}})
			}
		}
		if len(now) == 0 && len(before) > 0 {
			s.env.Log.Info("Kerberos works again")
		}
		before = now
		sleep.For(ctx, kerberosPause)
	}
}

// kerberosProblems returns the texts of the alarms, and the kerberos.Failure of each text that has one.
func (s *Security) kerberosProblems(ctx context.Context, brokers []cluster.Broker) (out []string, failures map[string]string) {
	failures = map[string]string{}
	add := func(err error) { out, failures[err.Error()] = append(out, err.Error()), kerberos.Failure(err) }
	s.TestKerberos(ctx)
	for _, l := range s.env.Config().AdvertisedListeners {
		if err := s.noLogins.errorOf(l.Name); err != nil {
			add(err)
		}
	}
	if why := s.brokerWithoutUser(ctx, brokers); why != "" {
		out = append(out, why)
	}
	for _, err := range s.kerberos.Troubles() {
		add(err)
	}
	return out, failures
}

// noLogins says why nobody can log in to a listener with Kerberos. It keeps the last result while a test has none, as without a KDC.
type noLogins struct{ byListener sync.Map }

// of returns why nobody can log in to a listener. It returns "" if they can, or if that is not known.
func (r *noLogins) of(listener string) string {
	if err := r.errorOf(listener); err != nil {
		return err.Error()
	}
	return ""
}

func (r *noLogins) errorOf(listener string) error {
	stored, _ := r.byListener.Load(listener)
	err, _ := stored.(error)
	return err
}

// note stores the result of kerberos.Logins.Verify.
func (r *noLogins) note(s config.ListenerSecurity, err error) {
	switch {
	case err == nil:
		r.byListener.Delete(s.Listener)
	case !errors.Is(err, kerberos.ErrUnreachable):
	case s.OnlyClients:
		r.byListener.Store(s.Listener,
			fmt.Errorf("clients cannot log in to Baton's listener %s with Kerberos, so a takeover does not publish it: %w",
				s.Listener, err))
	default:
		r.byListener.Store(s.Listener,
			fmt.Errorf("brokers and clients cannot log in to Baton's listener %s with Kerberos: %w", s.Listener, err))
	}
}

// TestKerberos tests Baton's own service principals.
func (s *Security) TestKerberos(ctx context.Context) {
	c := s.env.Config()
	for _, l := range c.AdvertisedListeners {
		if one := c.ListenerSecurity(l.Name); one.SASL.Kerberos != nil {
			limited, cancel := context.WithTimeout(ctx, ticketLimit)
			_, err := s.kerberos.Verify(limited, one.SASL.Kerberos, l.Host)
			cancel()
			s.noLogins.note(one, err)
		}
	}
}

// WhyBrokersCannotLogIn returns why brokers that use Kerberos on a listener cannot log in to Baton, "" if they can as far as is known.
func (s *Security) WhyBrokersCannotLogIn(listener string) string {
	if s.stores.KerberosClient(listener) == nil {
		return ""
	}
	return s.noLogins.of(listener)
}

// brokerWithoutUser returns why Baton would reject the login of a registered broker, "" if it would not. A broker logs in with the
// principal of its own service.
func (s *Security) brokerWithoutUser(ctx context.Context, brokers []cluster.Broker) string {
	listener := s.env.Config().ControllerListener()
	client := s.stores.KerberosClient(listener)
	if client == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, ticketLimit)
	defer cancel()
	for _, b := range brokers {
		if e, ok := b.Endpoint(listener); ok {
			if _, err := client.UserOf(ctx, e.Host); errors.Is(err, kerberos.ErrNoUser) {
				return fmt.Sprintf("broker %d cannot log in to Baton: %v", b.ID, err)
			}
		}
	}
	return ""
}

// PrepareTickets gets the tickets for all listeners of the brokers, so that a claim or a forwarded request needs no KDC.
func (s *Security) PrepareTickets(brokers []cluster.Broker) {
	for _, b := range brokers {
		for _, e := range b.Endpoints {
			if client := s.stores.KerberosClient(e.Listener); client != nil {
				client.Prepare(e.Host)
			}
		}
	}
}

// NoKDC reports whether Baton's last request for a ticket had no answer.
func (s *Security) NoKDC() bool { return s.kerberos.NoKDC() }
