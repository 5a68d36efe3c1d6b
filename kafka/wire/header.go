package wire

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// RequestHeader is the header of a request.
type RequestHeader struct {
	Key           int16
	Version       int16
	CorrelationID int32
	ClientID      *string // can be nil
}

// errShort is the cause of a MalformedError if bytes are missing.
var errShort = errors.New("not enough bytes")

// UnsupportedError is the error for an unknown API key or an unsupported version.
type UnsupportedError struct{ Key, Version int16 }

func (e *UnsupportedError) Error() string {
	return fmt.Sprintf("unsupported request: API key %d version %d", e.Key, e.Version)
}

// MalformedError is the error for a message that does not have the format of its API key and version.
type MalformedError struct {
	Key, Version int16
	Cause        error
}

func (e *MalformedError) Error() string {
	return fmt.Sprintf("malformed message: API key %d version %d: %v", e.Key, e.Version, e.Cause)
}

func (e *MalformedError) Unwrap() error { return e.Cause }

// firstFlexible has the first flexible version of each API key, which uses compact encodings and tagged fields, or
// -1. It is read from kmsg once. Unlike the maximum version, it never changes after a release.
var firstFlexible = func() (t [128]int16) {
	for key := range t {
		t[key] = -1
		r := kmsg.RequestForKey(int16(key))
		if r == nil {
			continue
		}
		for v := int16(0); v <= r.MaxVersion(); v++ {
			if r.SetVersion(v); r.IsFlexible() {
				t[key] = v
				break
			}
		}
	}
	return t
}()

// Flexible reports whether a version of a request and its response is flexible, so it has tagged fields. Response
// headers have one exception: see AppendResponseHeader.
func Flexible(key, version int16) bool {
	if key < 0 || int(key) >= len(firstFlexible) {
		return false
	}
	first := firstFlexible[key]
	return first >= 0 && version >= first
}

// ParseRequestHeader splits a frame into header and body. It accepts all API keys of kmsg and all versions, because
// requests can also be forwarded. If it returns an error, the header has the fields that could be parsed, because an
// ApiVersions request with an unknown version must be answered with its correlation id.
func ParseRequestHeader(frame []byte) (RequestHeader, []byte, error) {
	var h RequestHeader
	if len(frame) < 8 {
		return h, nil, &MalformedError{Key: -1, Version: -1, Cause: errShort}
	}
	h.Key = int16(binary.BigEndian.Uint16(frame))
	h.Version = int16(binary.BigEndian.Uint16(frame[2:]))
	h.CorrelationID = int32(binary.BigEndian.Uint32(frame[4:]))
	// ControlledShutdown v0 has a different header, without a client id. Only brokers older than 0.9 send it.
	if h.Version < 0 || (h.Key == ControlledShutdown && h.Version == 0) || kmsg.RequestForKey(h.Key) == nil {
		return h, nil, &UnsupportedError{Key: h.Key, Version: h.Version}
	}
	rest, err := h.readClientID(frame[8:])
	if err == nil && Flexible(h.Key, h.Version) {
		rest, err = skipTags(rest)
	}
	if err != nil {
		return h, nil, &MalformedError{Key: h.Key, Version: h.Version, Cause: err}
	}
	return h, rest, nil
}

// readClientID reads a nullable string with a length of two bytes. Flexible versions have the same encoding.
func (h *RequestHeader) readClientID(b []byte) ([]byte, error) {
	if len(b) < 2 {
		return nil, errShort
	}
	n := int(int16(binary.BigEndian.Uint16(b)))
	b = b[2:]
	if n < 0 {
		return b, nil
	}
	if n > len(b) {
		return nil, errShort
	}
	id := string(b[:n])
	h.ClientID = &id
	return b[n:], nil
}

// AppendRequestHeader appends the header of a request.
func AppendRequestHeader(dst []byte, h RequestHeader) []byte {
	dst = binary.BigEndian.AppendUint16(dst, uint16(h.Key))
	dst = binary.BigEndian.AppendUint16(dst, uint16(h.Version))
	dst = binary.BigEndian.AppendUint32(dst, uint32(h.CorrelationID))
	if h.ClientID == nil {
		dst = append(dst, 0xff, 0xff)
	} else {
		dst = binary.BigEndian.AppendUint16(dst, uint16(len(*h.ClientID)))
		dst = append(dst, *h.ClientID...)
	}
	if Flexible(h.Key, h.Version) {
		dst = append(dst, 0)
	}
	return dst
}

// hasResponseTags reports whether the response header has tagged fields. That of ApiVersions never has, because
// clients read it before they know the supported versions.
func hasResponseTags(key, version int16) bool {
	return key != ApiVersions && Flexible(key, version)
}

// AppendResponseHeader appends the header of a response to a request of that key and
// version.
func AppendResponseHeader(dst []byte, key, version int16, correlationID int32) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(correlationID))
	if hasResponseTags(key, version) {
		dst = append(dst, 0)
	}
	return dst
}

// ParseResponseHeader splits a response frame into its correlation id and its body.
func ParseResponseHeader(frame []byte, key, version int16) (int32, []byte, error) {
	if len(frame) < 4 {
		return 0, nil, &MalformedError{Key: key, Version: version, Cause: errShort}
	}
	id, rest := int32(binary.BigEndian.Uint32(frame)), frame[4:]
	if hasResponseTags(key, version) {
		var err error
		if rest, err = skipTags(rest); err != nil {
			return id, nil, &MalformedError{Key: key, Version: version, Cause: err}
		}
	}
	return id, rest, nil
}
