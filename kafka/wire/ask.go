package wire

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Failure is how far a request got before it failed.
type Failure int

const (
	// NotSent means that the request could not be encoded or written.
	NotSent Failure = iota
	// NoResponse means that not even the size and the correlation id of a response arrived.
	NoResponse
	// NotKafka means that the size or the correlation id is wrong. The peer probably uses another protocol.
	NotKafka
	// Incomplete means that only the beginning of the response arrived.
	Incomplete
	// Invalid means that the response cannot be decoded.
	Invalid
)

// RequestError is the error of a request. Its text is that of its cause.
type RequestError struct {
	Failure Failure
	Cause   error
}

func (e *RequestError) Error() string { return e.Cause.Error() }
func (e *RequestError) Unwrap() error { return e.Cause }

func decodeInto(resp *kmsg.Response, req kmsg.Request) func([]byte) error {
	return func(body []byte) (err error) {
		*resp, err = DecodeResponse(req.Key(), req.GetVersion(), body)
		return err
	}
}

// frames is the memory for a request, and then for its response.
type frames struct{ buf []byte }

// exchange sends one request, and passes the body of its response to read. bound limits the size of that. The Failure has a meaning only
// with an error.
func (f *frames) exchange(out io.Writer, in *bufio.Reader, clientID string, id int32, req kmsg.Request, bound int,
	read func(body []byte) error) (_ Failure, err error) {
	if f.buf, err = AppendRequest(f.buf[:0], &clientID, id, req); err == nil {
		_, err = out.Write(f.buf)
	}
	if err != nil {
		return NotSent, err
	}
	if failure, err := peekResponse(in, id, bound); err != nil {
		return failure, err
	}
	if f.buf, err = ReadFrame(in, f.buf, bound); err != nil {
		return Incomplete, err
	}
	_, body, err := ParseResponseHeader(f.buf, req.Key(), req.GetVersion())
	if err != nil {
		return Invalid, err
	}
	return Invalid, read(body)
}

// peekResponse checks the size and the correlation id of the next response, so that no request waits for the rest of something that
// only looks like a frame.
func peekResponse(in *bufio.Reader, id int32, bound int) (Failure, error) {
	const idLen = 4
	head, err := in.Peek(prefixLen)
	if err == nil {
		if size := int32(binary.BigEndian.Uint32(head)); size < 0 || int(size) > bound {
			return NotKafka, &FrameSizeError{Size: size, Bound: bound}
		} else if size < idLen {
			return NotKafka, fmt.Errorf("response of %d bytes has no correlation id", size)
		}
		head, err = in.Peek(prefixLen + idLen)
	}
	if err == io.EOF && len(head) > 0 {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return NoResponse, err
	}
	if got := int32(binary.BigEndian.Uint32(head[prefixLen:])); got != id {
		return NotKafka, fmt.Errorf("response with correlation id %d to request %d", got, id)
	}
	return 0, nil
}
