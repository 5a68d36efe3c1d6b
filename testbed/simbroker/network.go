package simbroker

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"
)

// Network is a broker's network.
type Network interface {
	Listen(addr string) (net.Listener, error)
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

// TCP is the real network.
type TCP struct{}

// Listen implements Network. Like Kafka, it fixes the receive buffer (socket.receive.buffer.bytes), which tells a broker from a proxy.
func (TCP) Listen(addr string) (net.Listener, error) {
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) (err error) {
		failed := c.Control(func(fd uintptr) { err = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 102400) })
		return errors.Join(failed, err)
	}}
	return config.Listen(context.Background(), "tcp", addr)
}

// Dial implements Network.
func (TCP) Dial(ctx context.Context, addr string) (net.Conn, error) {
	d := net.Dialer{Timeout: 10 * time.Second} // socket.connection.setup.timeout.ms
	return d.DialContext(ctx, "tcp", addr)
}
