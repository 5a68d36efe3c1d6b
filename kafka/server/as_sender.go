package server

// This file opens connections to brokers that have the identity of a client whose login was not relayed.

import (
	"context"
	"net"

	"baton/config"
	"baton/kafka/sasl"
)

// dialer connects to a broker. It can be used after the client's connection has ended.
type dialer func(ctx context.Context, addr string) (net.Conn, error)

// proof returns what the client has shown in its login, nil unless Baton has verified a password.
func (c *conn) proof() *sasl.Proof {
	if c.login.session == nil {
		return nil
	}
	return c.login.session.Proof()
}

// asBaton connects with Baton's own login.
func (c *conn) asBaton(ctx context.Context, addr string) (net.Conn, error) {
	return c.cfg.Dial(ctx, c.listener, addr)
}

// beforeLogin connects as the client before its login.
func (c *conn) beforeLogin(ctx context.Context, addr string) (net.Conn, error) {
	return c.cfg.DialAsClient(ctx, c.listener, addr, c.certificate)
}

// repeating connects with a login of the client.
func (c *conn) repeating(p *sasl.Proof) dialer {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		nc, err := c.beforeLogin(ctx, addr)
		if err != nil {
			return nil, err
		}
		loggedIn, err := p.Repeat(ctx, nc)
		if err != nil {
			_ = nc.Close()
		}
		return loggedIn, err
	}
}

// asSender connects with the client's principal. It returns nil if Baton cannot: it has neither the certificates nor the Kerberos tickets
// of others, and a principal builder could take its certificate for the client's.
func (c *conn) asSender() dialer {
	switch p := c.proof(); {
	case c.login.session == nil && !c.certificate:
		return c.beforeLogin
	case p != nil && !(c.certificate && c.facts.OtherBuilder):
		return c.repeating(p)
	case c.hasOwnPrincipal():
		return c.asBaton
	}
	return nil
}

// hasOwnPrincipal reports whether the client has logged in as the same principal as Baton. On a listener for clients, a rule of
// controller.principal.map for all of them says nothing about Baton's login.
func (c *conn) hasOwnPrincipal() bool {
	return c.cfg.OwnPrincipal != nil && c.principal != config.Anonymous && c.principal == c.cfg.OwnPrincipal(c.listener) &&
		(c.usedByBrokers(c.listener) || c.relayed || c.loggedIn == c.principal)
}
