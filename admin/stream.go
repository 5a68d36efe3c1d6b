package admin

import (
	"encoding/json"
	"net/http"
	"sync"
)

// stream writes lines and flushes each one, so that the client receives it immediately. A Node may report progress from
// any goroutine, even after its method has returned: lines after the last one are dropped.
type stream struct {
	mu    sync.Mutex
	enc   *json.Encoder
	flush func() error
	began bool
	done  bool
}

func (s *stream) write(l Line) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.done {
		return
	}
	s.began, s.done = true, l.Done
	// The command continues if the client has disconnected, so errors do not matter.
	_ = s.enc.Encode(l)
	_ = s.flush()
}

// abandon ends a stream that has no lines yet, so that the response can be an error. It reports whether it did.
func (s *stream) abandon() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.done = s.done || !s.began
	return !s.began
}

func orEmpty[T any](s []T) []T {
	if s == nil {
		return []T{}
	}
	return s
}

func newStream(w http.ResponseWriter) *stream {
	w.Header().Set("Content-Type", "application/x-ndjson")
	return &stream{enc: json.NewEncoder(w), flush: http.NewResponseController(w).Flush}
}
