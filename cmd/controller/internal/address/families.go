package address

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"syscall"
)

// Go's dialer takes whichever address family of a name answers. A Java client uses only one: IPv4 if the name has such an address, unless
// java.net.preferIPv6Addresses is set.

// over returns a client that uses only one address family: "tcp4" or "tcp6".
func (c Client) over(family string) Client {
	dial := c.Network
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	c.Network = func(ctx context.Context, _, addr string) (net.Conn, error) { return dial(ctx, family, addr) }
	return c
}

// lacksFamily reports whether a connection has failed because the name has no address of its family, or this host has none.
func lacksFamily(err error) bool {
	name, inDNS := errors.AsType[*net.DNSError](err)
	_, noAddress := errors.AsType[*net.AddrError](err)
	return isNoConnection(err) &&
		(inDNS && name.IsNotFound || noAddress || errors.Is(err, syscall.EADDRNOTAVAIL) || errors.Is(err, syscall.EAFNOSUPPORT))
}

// openAsJava connects as a Java client does by default.
func (c Client) openAsJava(ctx context.Context, addr string) (net.Conn, error) {
	nc, err := c.over("tcp4").open(ctx, addr, nil)
	if lacksFamily(err) {
		return c.open(ctx, addr, nil)
	}
	return nc, err
}

// visitEachFamily returns what a Java client finds by default, and notes if the other address family of the name differs.
func (c Client) visitEachFamily(ctx context.Context, addr string) visit {
	host, _, _ := net.SplitHostPort(addr)
	// Each host has both families for localhost, and most listeners use one.
	if _, err := netip.ParseAddr(host); err == nil || host == "localhost" {
		return c.visit(ctx, addr)
	}
	var second visit
	var visiting sync.WaitGroup
	visiting.Go(func() {
		ctx, cancel := partOf(ctx, 3) // a firewall that drops IPv6 must leave time for the Baton's second address
		defer cancel()
		second = c.over("tcp6").visit(ctx, addr)
	})
	v := c.over("tcp4").visit(ctx, addr)
	visiting.Wait()
	_, unresolved := errors.AsType[*net.DNSError](second.err) // some name servers do not answer a question for IPv6
	switch {
	case unresolved, lacksFamily(second.err), errors.Is(second.err, syscall.ENETUNREACH):
	case lacksFamily(v.err):
		return second
	case v.err != nil:
		v.onlyIPv6 = second.err == nil
	default:
		v.ipv6 = second.err
	}
	return v
}
