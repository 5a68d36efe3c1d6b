package process

import (
	"context"
	"net"
	"time"
)

// Network opens the listeners and connections of a node. Simulations use an implementation without sockets, or one that can be
// interrupted.
type Network interface {
	Listen(addr string) (net.Listener, error)
	// Dial must return when its context ends.
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

// TCP is the network of the host.
type TCP struct{}

// Listen implements Network.
func (TCP) Listen(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }

// Dial implements Network.
func (TCP) Dial(ctx context.Context, addr string) (net.Conn, error) {
	d := net.Dialer{KeepAlive: 15 * time.Second}
	return d.DialContext(ctx, "tcp", addr)
}

// DialWithin opens a connection without TLS or a login. The limit applies only to opening it.
func (e Env) DialWithin(ctx context.Context, addr string, limit time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return e.Network.Dial(ctx, addr)
}
