package node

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
	"baton/internal/secure/kerberos"
	"baton/internal/sleep"
)

// kerberosPause is the time between two tests of the tickets and keytabs. They need no KDC while the tickets are valid.
const kerberosPause = 2 * time.Second

// usesKerberos reports whether a listener or the connection to ZooKeeper has GSSAPI.
func usesKerberos(c *config.Config) bool {
	return c.ZooKeeperKerberos() != nil || slices.ContainsFunc(c.Servable(), func(l config.Listener) bool { return c.ListenerSecurity(l.Name).SASL.Kerberos != nil })
}

// watchKerberos renews the tickets until ctx ends, and keeps an alarm for each problem with Kerberos while it lasts.
func (n *Node) watchKerberos(ctx context.Context) {
	if !usesKerberos(n.config()) {
		return
	}
	go n.kerberos.Renew(ctx)
	var before []string
	for {
		now := n.kerberosProblems(ctx)
		if ctx.Err() != nil {
			return
		}
		if !slices.Equal(now, before) {
			n.alarms.end(causeKerberos)
			for _, text := range now {
				if n.alarms.raise(alarm{cause: causeKerberos}, text); !slices.Contains(before, text) {
					n.log.Error("problem with Kerberos", zap.String("problem", text))
				}
			}
			if before = now; len(now) == 0 {
				n.log.Info("Kerberos works again")
			}
		}
		sleep.For(ctx, kerberosPause)
	}
}

func (n *Node) kerberosProblems(ctx context.Context) (out []string) {
	n.testKerberos(ctx)
	for _, l := range n.config().AdvertisedListeners {
		if why := n.noLogins.of(l.Name); why != "" {
			out = append(out, why)
		}
	}
	if why := n.brokerWithoutUser(ctx); why != "" {
		out = append(out, why)
	}
	for _, err := range n.kerberos.Troubles() {
		out = append(out, err.Error())
	}
	return out
}

// noLogins says why nobody can log in to a listener with Kerberos. It keeps the last result while a test has none, as without a KDC.
type noLogins struct{ byListener sync.Map }

// of returns "" if they can, or if that is not known.
func (r *noLogins) of(listener string) string {
	stored, _ := r.byListener.Load(listener)
	why, _ := stored.(string)
	return why
}

// note stores the result of kerberos.Logins.Verify.
func (r *noLogins) note(s config.ListenerSecurity, err error) {
	switch {
	case err == nil:
		r.byListener.Delete(s.Listener)
	case !errors.Is(err, kerberos.ErrUnreachable):
	case s.OnlyClients:
		r.byListener.Store(s.Listener, fmt.Sprintf("clients cannot log in to Baton's listener %s with Kerberos, so a takeover does not publish it: %v", s.Listener, err))
	default:
		r.byListener.Store(s.Listener, fmt.Sprintf("brokers and clients cannot log in to Baton's listener %s with Kerberos: %v", s.Listener, err))
	}
}

// testKerberos tests Baton's own service principals.
func (n *Node) testKerberos(ctx context.Context) {
	c := n.config()
	for _, l := range c.AdvertisedListeners {
		if s := c.ListenerSecurity(l.Name); s.SASL.Kerberos != nil {
			limited, cancel := context.WithTimeout(ctx, connectLimit)
			_, err := n.kerberos.Verify(limited, s.SASL.Kerberos, l.Host)
			cancel()
			n.noLogins.note(s, err)
		}
	}
}

// brokersCannotLogIn returns why brokers that use Kerberos on a listener cannot log in to Baton, "" if they can as far as is known.
func (n *Node) brokersCannotLogIn(listener string) string {
	if n.secure.KerberosClient(listener) == nil {
		return ""
	}
	return n.noLogins.of(listener)
}

// misleadsClients reports whether clients would fail if they found Baton in the metadata of a listener. They do not try another node after a failed login.
func (n *Node) misleadsClients(listener string) bool {
	return n.config().ListenerSecurity(listener).OnlyClients && n.noLogins.of(listener) != ""
}

// brokerWithoutUser returns why Baton would reject the login of a registered broker, "" if it would not. A broker logs in with the principal of its own service.
func (n *Node) brokerWithoutUser(ctx context.Context) string {
	listener := n.config().ControllerListener()
	client := n.secure.KerberosClient(listener)
	if client == nil {
		return ""
	}
	n.role.mu.Lock()
	brokers := n.role.registered
	n.role.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, connectLimit)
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

// prepareTickets gets the tickets for all listeners of the brokers, so that a claim or a forwarded request needs no KDC.
func (n *Node) prepareTickets(brokers []cluster.Broker) {
	for _, b := range brokers {
		for _, e := range b.Endpoints {
			if client := n.secure.KerberosClient(e.Listener); client != nil {
				client.Prepare(e.Host)
			}
		}
	}
}

// noKDC reports whether Baton's last request for a ticket had no answer.
func (n *Node) noKDC() bool {
	return slices.ContainsFunc(n.kerberos.Troubles(), func(err error) bool { return errors.Is(err, kerberos.ErrNoKDC) })
}
