package wire

import (
	"context"
	"errors"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// connTo returns a connection to a peer that answers each request with the result of respond, and closes the connection if more is false.
func connTo(t *testing.T, respond func(RequestHeader) (response []byte, more bool)) *Conn {
	here, there := net.Pipe()
	go func() {
		defer there.Close()
		for more := true; more; {
			frame, err := ReadFrame(there, nil, MaxFrame)
			if err != nil {
				return
			}
			h, _, _ := ParseRequestHeader(frame)
			var response []byte
			response, more = respond(h)
			there.Write(response)
		}
	}()
	c := NewConn(here)
	t.Cleanup(c.Close)
	return c
}

func TestConnNumbersItsRequests(t *testing.T) {
	c := connTo(t, func(h RequestHeader) ([]byte, bool) {
		return AppendResponse(nil, h.CorrelationID, &kmsg.MetadataResponse{Version: 1, ControllerID: h.CorrelationID}), *h.ClientID == "baton"
	})
	for want := int32(1); want <= 3; want++ {
		ctx, cancel := context.WithCancel(t.Context())
		resp, err := c.Ask(ctx, &kmsg.MetadataRequest{Version: 1})
		cancel() // the context of a finished request must not close the connection
		if err != nil || resp.(*kmsg.MetadataResponse).ControllerID != want || !c.Open() {
			t.Fatalf("request %d: %v, %v", want, resp, err)
		}
	}
}

func TestConnFailures(t *testing.T) {
	for response, want := range map[string]Failure{
		"":                                     NoResponse,
		"\x00\x00\x00\x08\x00":                 NoResponse,
		"HTTP/1.1 400 Bad Request":             NotKafka,
		"\x00\x00\x00\x00":                     NotKafka,
		"\x00\x00\x00\x41\x00\x00\x00\x01":     NotKafka, // above MaxResponse
		"\x00\x00\x00\x40\x00\x00\x00\x02":     NotKafka,
		"\x00\x00\x00\x40\x00\x00\x00\x01":     Incomplete,
		"\x00\x00\x00\x05\x00\x00\x00\x01\x00": Invalid,
	} {
		c := connTo(t, func(RequestHeader) ([]byte, bool) { return []byte(response), false })
		c.MaxResponse = 0x40
		_, err := c.Ask(t.Context(), &kmsg.MetadataRequest{Version: 1})
		if e, ok := errors.AsType[*RequestError](err); !ok || e.Failure != want {
			t.Errorf("%q: %#v, want failure %d", response, err, want)
		}
		if _, again := c.Ask(t.Context(), &kmsg.MetadataRequest{Version: 1}); again != err || c.Open() {
			t.Errorf("%q: the next request: %v, want the same error and a closed connection", response, again)
		}
	}
}

func TestConnEndsWithTheContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	c := connTo(t, func(RequestHeader) ([]byte, bool) {
		cancel()
		return nil, true
	})
	if _, err := c.Ask(ctx, &kmsg.MetadataRequest{Version: 1}); err == nil || c.Open() {
		t.Errorf("a request to a broker that hangs: error %v, open %v", err, c.Open())
	}
}
