package check

// This file checks that Baton can connect to the brokers on each listener on which it needs them for logins or permissions.

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"baton/cluster"
	"baton/cluster/published"
	"baton/config"
	"baton/internal/parallel"
	"baton/kafka/probe"
	"baton/kafka/sasl"
	"baton/kafka/secure"
)

// Relay is the result of a connection to the address that a broker advertises for a listener. Nothing logs in on it.
type Relay struct {
	Listener string
	Broker   int32
	Addr     string
	// From is the address of this host on the connection.
	From netip.Addr
	Err  string
	// Explained: Err is about TLS, and says what helps.
	Explained bool
}

// needsBroker reports whether a login reaches the controller only with a connection to the same listener of a broker.
func needsBroker(r config.LoginRoute) bool {
	return r.Way == config.LoginRelayed || r.Permissions == config.PermitByAsking
}

// readRelays connects to the brokers as Baton does for a client, with the listener's own trust store.
func (f *Facts) readRelays(ctx context.Context, p Prober) {
	for _, l := range f.Config.Servable() {
		routes := slices.DeleteFunc(f.routes(l.Name), func(r config.LoginRoute) bool { return !needsBroker(r) && r.Login != sasl.Plain })
		if len(routes) == 0 {
			continue
		}
		s := f.Config.ListenerSecurity(l.Name)
		stores, err := secure.New([]config.ListenerSecurity{s}, nil)
		if err != nil {
			continue // reported by certificates()
		}
		p.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			return secure.Dial(ctx, addr, probe.DialTCP, func(nc net.Conn, host string) (net.Conn, error) {
				if s.TLS.ClientAuth == "required" {
					return stores.ClientTLS(ctx, nc, l.Name, host)
				}
				return stores.AnonymousTLS(ctx, nc, l.Name, host)
			})
		}
		brokers := slices.DeleteFunc(slices.Clone(f.Brokers), func(b Broker) bool {
			e, ok := b.Endpoint(l.Name)
			used := func(r config.LoginRoute) bool { return !r.OwnHostOnly || f.Config.OnOwnHost(l.Name, e.Host) }
			// A broker that does not answer at all, or has another protocol, is reported by brokers() and listeners().
			return !ok || b.Baton || b.Err != "" || cluster.ProtocolName(e.Protocol) != l.Protocol || !slices.ContainsFunc(routes, used)
		})
		found := make([]Relay, len(brokers))
		parallel.For(len(brokers), maxParallel, func(i int) { found[i] = p.relay(ctx, &brokers[i], l.Name) })
		f.Relays = append(f.Relays, found...)
	}
}

// relay requests the API versions, which a broker sends before any login. With TLS 1.3, only that shows that it accepts the handshake.
func (p Prober) relay(ctx context.Context, b *Broker, listener string) Relay {
	e, _ := b.Endpoint(listener)
	out := Relay{Listener: listener, Broker: b.ID, Addr: e.Address()}
	c, err := p.brokers().Connect(ctx, out.Addr)
	if err == nil {
		defer c.Close()
		out.From = localAddr(c)
		_, err = probe.APIVersions(c)
	}
	if err != nil {
		_, out.Explained = errors.AsType[*secure.HandshakeError](err)
		out.Err = err.Error()
	}
	return out
}

// relays reports the brokers to which Baton cannot relay the logins of a listener.
func (e *evaluation) relays(listener string) {
	var failed []string
	var first Relay
	tested := 0
	for _, r := range e.Relays {
		if r.Listener != listener {
			continue
		}
		if tested++; r.Err != "" {
			if failed = append(failed, fmt.Sprint(r.Broker)); len(failed) == 1 {
				first = r
			}
		}
	}
	if len(failed) == 0 {
		return
	}
	fix := "let Baton's host reach the addresses in the brokers' advertised.listeners: open the firewall, or add their names to DNS"
	if first.Explained {
		fix = "correct the setting that the message names; with the prefix " + listenerPrefix(listener) + " it applies to this listener only"
	}
	effect := "Baton tries the other brokers, so logins can take longer"
	if len(failed) == tested && !slices.ContainsFunc(e.routes(listener), needsBroker) {
		effect = "No broker can confirm passwords for PLAIN, so a user whom the brokers refuse is admitted while Baton's files have it"
	} else if len(failed) == tested {
		effect = "Clients whose logins or permissions only a broker knows cannot reach the controller. " + published.WithoutController
	}
	e.add(Warn, "listener "+listener, fix, "Baton cannot connect to this listener of brokers %s (broker %d at %s: %s). %s",
		joinFirst(failed), first.Broker, first.Addr, first.Err, effect)
}
