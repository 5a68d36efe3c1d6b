package dev

import (
	"context"
	"errors"
	"net"
	"sync"

	"baton/testbed/simbroker"
)

// Net is a network of hosts on loopback addresses. Connections between two hosts can be cut, and its process can end. A listening host
// is identified by its addresses, a dialling host by its NetHost.
type Net struct {
	transport simbroker.Network

	mu     sync.Mutex
	owners map[string]string // address to host
	cut    map[[2]string]bool
	down   map[string]bool
	conns  map[*netConn]struct{}
	ports  map[*netListener]struct{}
}

// NewNet returns a network without any cut connections.
func NewNet() *Net {
	return &Net{owners: map[string]string{}, cut: map[[2]string]bool{}, down: map[string]bool{}, conns: map[*netConn]struct{}{},
		ports: map[*netListener]struct{}{}, transport: simbroker.TCP{}}
}

// Host returns the network for one host.
func (n *Net) Host(name string) *NetHost { return &NetHost{n: n, name: name} }

// Own assigns an address to a host that does not listen through its NetHost.
func (n *Net) Own(host, addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.owners[addr] = host
}

func between(a, b string) [2]string {
	if a > b {
		a, b = b, a
	}
	return [2]string{a, b}
}

// Cut closes and refuses connections between two hosts until Heal.
func (n *Net) Cut(a, b string) {
	n.mu.Lock()
	n.cut[between(a, b)] = true
	n.mu.Unlock()
	n.closeConns(func(c *netConn) bool { return c.hosts == between(a, b) })
}

// Heal undoes Cut.
func (n *Net) Heal(a, b string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.cut, between(a, b))
}

// Down permanently ends the process of a host, like kill -9. It closes its listeners and connections, including those of external clients.
// The operating system then refuses connections to its ports, which is how a standby learns that the active Baton has ended.
func (n *Net) Down(host string) {
	n.mu.Lock()
	n.down[host] = true
	for l := range n.ports {
		if l.h.name == host {
			_ = l.Listener.Close()
			delete(n.ports, l)
		}
	}
	n.mu.Unlock()
	n.closeConns(func(c *netConn) bool { return c.owner == host }) // the other ends must see that their peer has closed them
}

func (n *Net) closeConns(which func(*netConn) bool) {
	n.mu.Lock()
	var closed []*netConn
	for c := range n.conns {
		if which(c) {
			closed = append(closed, c)
		}
	}
	n.mu.Unlock()
	for _, c := range closed {
		_ = c.Close()
	}
}

// admit registers host a's end of a connection, or closes it if its hosts cannot reach each other.
func (n *Net) admit(c net.Conn, a, b string) (net.Conn, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.down[a] || n.down[b] || n.cut[between(a, b)] {
		_ = c.Close()
		return nil, errUnreachable
	}
	out := &netConn{Conn: c, n: n, owner: a, hosts: between(a, b)}
	n.conns[out] = struct{}{}
	return out, nil
}

var errUnreachable = errors.New("unreachable: the connection has been cut")

// NetHost is the network of one host, as brokers and Batons see it.
type NetHost struct {
	n    *Net
	name string
}

// Listen implements simbroker.Network.
func (h *NetHost) Listen(addr string) (net.Listener, error) {
	l, err := h.n.transport.Listen(addr)
	if err != nil {
		return nil, err
	}
	h.n.Own(h.name, l.Addr().String())
	out := &netListener{l, h}
	h.n.mu.Lock()
	defer h.n.mu.Unlock()
	h.n.ports[out] = struct{}{}
	return out, nil
}

// Dial connects to an address, unless the connection is cut.
func (h *NetHost) Dial(ctx context.Context, addr string) (net.Conn, error) {
	h.n.mu.Lock()
	to := h.n.owners[addr]
	unreachable := h.n.down[h.name] || h.n.cut[between(h.name, to)]
	h.n.mu.Unlock()
	if unreachable {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: errUnreachable}
	}
	c, err := h.n.transport.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return h.n.admit(c, h.name, to)
}

type netListener struct {
	net.Listener
	h *NetHost
}

// Accept rejects connections to a host that is down. Dial already rejects connections between hosts that are cut off from each other.
func (l *netListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if in, err := l.h.n.admit(c, l.h.name, ""); err == nil {
			return in, nil
		}
	}
}

func (l *netListener) Close() error {
	l.h.n.mu.Lock()
	delete(l.h.n.ports, l)
	l.h.n.mu.Unlock()
	return l.Listener.Close()
}

type netConn struct {
	net.Conn
	n     *Net
	owner string // the host that has this end
	hosts [2]string
}

func (c *netConn) Close() error {
	c.n.mu.Lock()
	delete(c.n.conns, c)
	c.n.mu.Unlock()
	return c.Conn.Close()
}
