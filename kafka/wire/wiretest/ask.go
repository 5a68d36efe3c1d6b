package wiretest

import (
	"bufio"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire"
)

// Ask sends one request and reads its response, on a connection that a test also uses for other bytes. in reads from the connection to
// which out writes. The caller sets the deadline.
func Ask(out io.Writer, in *bufio.Reader, clientID string, correlationID int32, req kmsg.Request) (kmsg.Response, error) {
	frame, err := wire.AppendRequest(nil, &clientID, correlationID, req)
	if err != nil {
		return nil, err
	}
	if _, err = out.Write(frame); err != nil {
		return nil, err
	}
	if frame, err = wire.ReadFrame(in, nil, wire.MaxFrame); err != nil {
		return nil, err
	}
	id, body, err := wire.ParseResponseHeader(frame, req.Key(), req.GetVersion())
	if err != nil {
		return nil, err
	}
	if id != correlationID {
		return nil, fmt.Errorf("the response has the correlation id %d, and not %d", id, correlationID)
	}
	return wire.DecodeResponse(req.Key(), req.GetVersion(), body)
}

// WriteFrame writes body as one frame.
func WriteFrame(w io.Writer, body []byte) error {
	_, err := w.Write(wire.EndFrame(append(wire.BeginFrame(nil), body...), 0))
	return err
}
