package secure

import (
	"context"
	"crypto/tls"
	"net"
	"runtime"
)

// turns limits how many TLS handshakes with the clients of a listener, or on their behalf, compute at a time. Hundreds of them would keep
// all processors busy, and an election would wait behind them. A handshake gives up its turn while it waits for its peer.
type turns chan struct{}

func newTurns() turns { return make(turns, max(1, runtime.GOMAXPROCS(0)/2)) }

func (t turns) take() { t <- struct{}{} }
func (t turns) pass() { <-t }

// turnConn is a connection below TLS whose handshake takes turns.
type turnConn struct {
	net.Conn
	turns turns // nil before and after the handshake
}

// handshake does the handshake of the TLS connection above. If t is nil, it does not wait for turns.
func (c *turnConn) handshake(ctx context.Context, above *tls.Conn, t turns) error {
	if c.turns = t; t != nil {
		t.take()
		defer t.pass()
	}
	defer func() { c.turns = nil }()
	return above.HandshakeContext(ctx)
}

// Read implements net.Conn.
func (c *turnConn) Read(b []byte) (int, error) {
	if c.turns != nil {
		c.turns.pass()
		defer c.turns.take()
	}
	return c.Conn.Read(b)
}

// Write implements net.Conn.
func (c *turnConn) Write(b []byte) (int, error) {
	if c.turns != nil {
		c.turns.pass()
		defer c.turns.take()
	}
	return c.Conn.Write(b)
}
