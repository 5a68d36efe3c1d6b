// Package wiretest simulates brokers for tests of packages that send requests to them.
package wiretest

import (
	"bufio"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire"
)

// Serve answers the requests on a connection with the results of answer, until the peer closes it or answer returns
// open=false. If resp is nil, the request gets no response. It also accepts requests that Baton does not serve.
func Serve(conn net.Conn, answer func(kmsg.Request) (resp kmsg.Response, open bool)) {
	defer func() { _ = conn.Close() }()
	in := bufio.NewReader(conn)
	for {
		frame, err := wire.ReadFrame(in, nil, wire.MaxFrame)
		if err != nil {
			return
		}
		h, body, err := wire.ParseRequestHeader(frame)
		if err != nil {
			return
		}
		req := kmsg.RequestForKey(h.Key)
		req.SetVersion(h.Version)
		if req.ReadFrom(body) != nil {
			return
		}
		resp, open := answer(req)
		if !open {
			return
		}
		if resp == nil {
			continue
		}
		if _, err := conn.Write(wire.AppendResponse(nil, h.CorrelationID, resp)); err != nil {
			return
		}
	}
}
