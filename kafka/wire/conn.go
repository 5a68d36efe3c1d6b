package wire

import (
	"bufio"
	"context"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ClientID is the client id of the requests that Baton sends as a client. Brokers choose the quota by it.
const ClientID = "baton"

// Conn is a connection to a broker for one request at a time. It is not safe for concurrent use: end a request through its context.
type Conn struct {
	// ClientID is sent with each request, and MaxResponse limits the size of a response in bytes. NewConn sets ClientID and MaxFrame.
	ClientID    string
	MaxResponse int

	nc   net.Conn
	in   *bufio.Reader
	sent int32  // the correlation id of the last request
	err  error  // why the connection is closed; nil while it is open
	kept frames // see AskAndRead
}

// NewConn takes over a connection on which TLS and the login are complete. Its deadline stays in force.
func NewConn(nc net.Conn) *Conn {
	return &Conn{ClientID: ClientID, MaxResponse: MaxFrame, nc: nc, in: bufio.NewReader(nc)}
}

// Ask sends a request and returns its response, or a *RequestError. If ctx ends meanwhile, the connection is closed, which ends a read
// from a broker that hangs. An error closes it too, because a late response must not be taken for that of the next request. All later
// requests then fail with the same error.
func (c *Conn) Ask(ctx context.Context, req kmsg.Request) (resp kmsg.Response, err error) {
	err = c.ask(ctx, new(frames), req, decodeInto(&resp, req)) // a response may share memory with its frame
	return resp, err
}

// AskAndRead is Ask for requests that are sent all the time. It passes the body of the response to read, which must not keep it: the
// connection uses that memory for the next call. An error of read counts as an invalid response.
func (c *Conn) AskAndRead(ctx context.Context, req kmsg.Request, read func(body []byte) error) error {
	return c.ask(ctx, &c.kept, req, read)
}

func (c *Conn) ask(ctx context.Context, f *frames, req kmsg.Request, read func(body []byte) error) error {
	if c.err != nil {
		return c.err
	}
	stop := context.AfterFunc(ctx, func() { _ = c.nc.Close() })
	c.sent++
	failure, err := f.exchange(c.nc, c.in, c.ClientID, c.sent, req, c.MaxResponse, read)
	if interrupted := !stop(); err != nil {
		c.closeWith(&RequestError{failure, err})
		return c.err
	} else if interrupted {
		c.Close()
	}
	return nil
}

// Open reports whether the connection can take another request, as far as this side knows.
func (c *Conn) Open() bool { return c.err == nil }

// NetConn returns the underlying connection, for its addresses and its TLS state.
func (c *Conn) NetConn() net.Conn { return c.nc }

// Close closes the connection. It may be called again.
func (c *Conn) Close() { c.closeWith(&RequestError{NotSent, net.ErrClosed}) }

func (c *Conn) closeWith(err error) {
	if c.err == nil {
		c.err = err
		_ = c.nc.Close() // nothing is buffered
	}
}

// AskOnce sends one request on a new connection, and closes it.
func AskOnce(ctx context.Context, nc net.Conn, req kmsg.Request) (kmsg.Response, error) {
	c := NewConn(nc)
	defer c.Close()
	return c.Ask(ctx, req)
}
