package admin

import (
	"context"
	"net"
	"net/http"
)

// SocketOver serves the Unix socket of a Server on another listener, and returns a client that connects with dial.
func (s *Server) SocketOver(l net.Listener, dial func(context.Context) (net.Conn, error)) *Client {
	s.listeners["unix"] = l
	connect := func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) }
	return &Client{socket: "memory", base: "http://localhost",
		http: &http.Client{Transport: &http.Transport{DialContext: connect, DisableKeepAlives: true}}}
}

// SocketHandler returns the endpoints with the rights of the Unix socket.
func (s *Server) SocketHandler() http.Handler { return s.handler(overSocket) }
