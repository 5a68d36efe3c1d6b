package server

import (
	"context"
	"net"
)

// Table returns the versions of every API that Baton answers itself, so tests can cover all of them.
func Table() map[int16][2]int16 {
	out := map[int16][2]int16{}
	for key, a := range apiTable {
		out[key.Int16()] = [2]int16{a.min, a.max}
	}
	return out
}

// SetFiles sets the file limits of new servers until restore is called.
func SetFiles(clients, brokers int) (restore func()) {
	before := readFileLimits
	readFileLimits = func() fileLimits { return fileLimits{all: clients + brokers, clients: clients, brokers: brokers} }
	return func() { readFileLimits = before }
}

// Reserved is how many connections are reserved for each broker.
const Reserved = reservedPerBroker

// Busy reports whether a request is being handled. A client may have its response a little earlier.
func (s *Server) Busy() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.conns {
		if c != nil && c.busy.Load() {
			return true
		}
	}
	return false
}

// HandleFrom is Handle without the encoding of the response, for a client with an address.
func (s *Server) HandleFrom(ctx context.Context, listener string, from net.Addr, frame []byte) error {
	var reserved reservation
	defer reserved.shrink(0)
	_, _, err := s.answer(ctx, s.accessOf(s.senderOf(listener, from)), frame, &reserved)
	return err
}

// LimitResponses replaces the budgets for responses, and returns a function that reports whether they have room for so many bytes.
func (s *Server) LimitResponses(bytes int) (hasRoom func(int) bool) {
	s.responses = responseMemory{newBudget(bytes), newBudget(bytes)}
	return func(n int) bool {
		ok := s.responses.awaited.units.TryAcquire(int64(n))
		if ok {
			s.responses.awaited.units.Release(int64(n))
		}
		return ok
	}
}

// NoMetrics counts nothing. Fakes embed it.
type NoMetrics = noMetrics
