package node

import (
	"context"
	"net"
	"strconv"
	"time"

	"baton/check"
)

// Network opens the listeners and connections of a node. Simulations use an implementation without sockets, or one that can be
// interrupted.
type Network interface {
	Listen(addr string) (net.Listener, error)
	// Dial must return when its context ends.
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

type tcp struct{}

func (tcp) Listen(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }

func (tcp) Dial(ctx context.Context, addr string) (net.Conn, error) {
	d := net.Dialer{KeepAlive: 15 * time.Second}
	return d.DialContext(ctx, "tcp", addr)
}

// prober sends requests to brokers over the controller's listener.
func (n *Node) prober(timeout time.Duration) check.Prober {
	return check.Prober{Timeout: timeout, Dial: n.dial(n.config().ControllerListener())}
}

// dialWithin opens a connection without TLS or a login. The limit applies only to opening it.
func (n *Node) dialWithin(ctx context.Context, addr string, limit time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return n.network.Dial(ctx, addr)
}

// dialZooKeeper is the dialer of the ZooKeeper library, which passes no context.
func (n *Node) dialZooKeeper(_, addr string, timeout time.Duration) (net.Conn, error) {
	return n.dialWithin(context.Background(), addr, timeout)
}

// port returns the port of a bound address. ok is false if it has none.
func port(a net.Addr) (_ int, ok bool) {
	if a == nil {
		return 0, false
	}
	_, text, err := net.SplitHostPort(a.String())
	if err != nil {
		return 0, false
	}
	p, err := strconv.Atoi(text)
	return p, err == nil
}
