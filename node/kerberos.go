package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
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
	for _, l := range n.config().AdvertisedListeners {
		if why := n.kerberosRefuses(ctx, l.Name); why != "" {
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

// kerberosRefuses returns why nobody can log in to a listener with Kerberos, "" if they can or if that is not known.
func (n *Node) kerberosRefuses(ctx context.Context, listener string) string {
	c := n.config()
	k := c.ListenerSecurity(listener).SASL.Kerberos
	i := slices.IndexFunc(c.AdvertisedListeners, func(l config.Listener) bool { return l.Name == listener })
	if k == nil || i < 0 {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, connectLimit)
	defer cancel()
	if _, err := n.kerberos.Verify(ctx, k, c.AdvertisedListeners[i].Host); errors.Is(err, kerberos.ErrUnreachable) {
		return fmt.Sprintf("brokers and clients cannot log in to Baton's listener %s with Kerberos: %v", listener, err)
	}
	return ""
}

// brokersCannotLogIn is kerberosRefuses for the logins of brokers.
func (n *Node) brokersCannotLogIn(ctx context.Context, listener string) string {
	if n.secure.KerberosClient(listener) == nil {
		return ""
	}
	return n.kerberosRefuses(ctx, listener)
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
