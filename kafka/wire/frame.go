// Package wire encodes and decodes Kafka's protocol: frames, headers and the supported versions. It corrects a few
// defects of the message library. It has no knowledge of the cluster.
//
// The messages themselves come from kmsg. This package adds:
//
//   - frame.go, header.go: length prefixes with a limit, and both headers;
//   - versions.go: the versions that Baton supports. kmsg is newer than Kafka 3.9, so its maximum versions must not
//     be advertised;
//   - codec.go: decoding that returns an error for malformed input, and a correction for kmsg's StopReplica v4, which
//     swaps two fields;
//   - conn.go, ask.go: a connection to a broker for one request at a time;
//   - layout.go: a check of the structure before decoding. kmsg trusts the number of tagged fields in a message and
//     would loop up to four billion times.
//
// testdata has the bytes that Kafka 3.9.1's own classes write.
package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
)

const (
	// MaxFrame is the largest frame from a trusted peer: Kafka's socket.request.max.bytes.
	MaxFrame = 100 << 20
	// MaxUnauthenticatedFrame is the largest frame before authentication, as in Kafka. It keeps unknown peers from
	// occupying 100 MiB of memory each.
	MaxUnauthenticatedFrame = 512 << 10

	prefixLen = 4
	// growStep is how much memory is allocated for a length prefix alone. The rest is allocated as the data arrives.
	growStep = 64 << 10
)

// FrameSizeError is the error for a frame size that is negative or above the limit. The connection cannot be used any
// more.
type FrameSizeError struct {
	Size  int32
	Bound int
}

func (e *FrameSizeError) Error() string {
	return fmt.Sprintf("invalid frame size %d: must be between 0 and %d bytes", e.Size, e.Bound)
}

// ReadFrame reads one length-prefixed frame of at most bound bytes and returns its content, in buf if that is large
// enough. The error is io.EOF only if the stream ended between two frames.
func ReadFrame(r io.Reader, buf []byte, bound int) ([]byte, error) {
	var prefix [prefixLen]byte
	if _, err := io.ReadFull(r, prefix[:]); err != nil {
		return nil, err
	}
	size := int32(binary.BigEndian.Uint32(prefix[:]))
	if size < 0 || int(size) > bound {
		return nil, &FrameSizeError{Size: size, Bound: bound}
	}
	buf = buf[:0]
	for len(buf) < int(size) {
		// At least double the buffer each time, so copying takes linear time.
		step := min(int(size)-len(buf), max(growStep, len(buf), cap(buf)-len(buf)))
		buf = slices.Grow(buf, step)
		chunk := buf[len(buf) : len(buf)+step]
		if _, err := io.ReadFull(r, chunk); err != nil {
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			return nil, err
		}
		buf = buf[:len(buf)+step]
	}
	return buf, nil
}

// BeginFrame appends space for a length prefix, which EndFrame sets.
func BeginFrame(dst []byte) []byte { return append(dst, 0, 0, 0, 0) }

// EndFrame writes the length prefix of a frame that starts at dst[start:].
func EndFrame(dst []byte, start int) []byte {
	binary.BigEndian.PutUint32(dst[start:], uint32(len(dst)-start-prefixLen))
	return dst
}
