package load

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"reflect"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/internal/sleep"
	"baton/kafka/wire"
)

// Fault is an error that a client was answered, or a connection that failed. The client repeats the request, so that the application
// does not notice more than a pause.
type Fault struct {
	Connection bool
	What       string // "Produce: NOT_LEADER_OR_FOLLOWER", "connection refused"
}

// reconnectBackoff is reconnect.backoff.ms of Kafka's Java client.
const reconnectBackoff = 50 * time.Millisecond

// WatchAnswers reports the faults of a client that connects without TLS. It reads the responses on their way to the client.
func WatchAnswers(report func(Fault)) kgo.Opt {
	var d net.Dialer
	return kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		conn, err := d.DialContext(ctx, network, addr)
		if err != nil {
			if !errors.Is(err, context.Canceled) {
				report(Fault{true, "connection " + reason(err)})
			}
			sleep.For(ctx, reconnectBackoff) // the client may try again at once
			return nil, err
		}
		return &watched{Conn: conn, report: report, asked: map[int32]asked{}}, nil
	})
}

func reason(err error) string {
	if errors.Is(err, syscall.ECONNREFUSED) {
		return "refused"
	}
	return "failed"
}

// asked is a request without a response yet.
type asked struct{ key, version int16 }

// watched is a connection whose responses are decoded.
type watched struct {
	net.Conn
	report func(Fault)

	mu     sync.Mutex
	asked  map[int32]asked // by correlation id
	closed bool
	in     bytes.Buffer // the beginning of the next response
}

// Write is called once for each request.
func (w *watched) Write(b []byte) (int, error) {
	if len(b) >= 12 {
		w.mu.Lock()
		w.asked[int32(binary.BigEndian.Uint32(b[8:]))] = asked{int16(binary.BigEndian.Uint16(b[4:])), int16(binary.BigEndian.Uint16(b[6:]))}
		w.mu.Unlock()
	}
	return w.Conn.Write(b)
}

func (w *watched) Read(b []byte) (int, error) {
	n, err := w.Conn.Read(b)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.in.Write(b[:n])
	for w.in.Len() >= 4 {
		size := int(binary.BigEndian.Uint32(w.in.Bytes()))
		if w.in.Len() < 4+size {
			break
		}
		w.answered(w.in.Next(4 + size)[4:])
	}
	if err != nil && len(w.asked) > 0 && !w.closed {
		w.report(Fault{true, "connection lost with a request in flight"})
		w.asked = map[int32]asked{}
	}
	return n, err
}

func (w *watched) Close() error {
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	return w.Conn.Close()
}

func (w *watched) answered(frame []byte) {
	if len(frame) < 4 {
		return
	}
	id := int32(binary.BigEndian.Uint32(frame))
	to, ok := w.asked[id]
	if !ok {
		return
	}
	delete(w.asked, id)
	_, body, err := wire.ParseResponseHeader(frame, to.key, to.version)
	if err != nil {
		return
	}
	resp, err := wire.DecodeResponse(to.key, to.version, body)
	if err != nil {
		return
	}
	codes(reflect.ValueOf(resp), func(code int16) {
		name := fmt.Sprint("code ", code)
		if e := kerr.TypedErrorForCode(code); e != nil {
			name = e.Message
		}
		w.report(Fault{false, kmsg.NameForKey(to.key) + ": " + name})
	})
}

// codes calls f for each error code in a response.
func codes(v reflect.Value, f func(int16)) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			codes(v.Elem(), f)
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Struct {
			for i := range v.Len() {
				codes(v.Index(i), f)
			}
		}
	case reflect.Struct:
		for i := range v.NumField() {
			switch field := v.Type().Field(i); {
			case field.Name == "ErrorCode":
				if code := int16(v.Field(i).Int()); code != 0 {
					f(code)
				}
			case field.Name != "UnknownTags" && field.IsExported():
				codes(v.Field(i), f)
			}
		}
	}
}
