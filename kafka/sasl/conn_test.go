package sasl

import (
	"bytes"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"baton/kafka/wire"
)

// echo is a server that returns every request after its login. It stops reading for as long as it authenticates, and answers in order,
// like a broker.
func echo(t *testing.T, nc net.Conn, s *Session, logins *atomic.Int32) {
	defer func() { _ = nc.Close() }()
	for {
		frame, err := wire.ReadFrame(nc, nil, 1<<20)
		if err != nil {
			return
		}
		time.Sleep(time.Millisecond)
		r, ok := s.Handle(t.Context(), frame)
		out := r.Frame
		if !ok {
			out = wire.EndFrame(append(wire.BeginFrame(nil), frame...), 0)
		}
		if r.Err != nil {
			t.Errorf("the server closes the connection: %v", r.Err)
			return
		}
		for len(out) > 0 { // in small parts
			n := min(len(out), 100)
			if _, err := nc.Write(out[:n]); err != nil {
				return
			}
			out = out[n:]
		}
		logins.Store(int32(s.Logins()))
	}
}

// TestReauthentication sends random requests over a session of one second, with several of them in progress.
func TestReauthentication(t *testing.T) {
	for seed := range uint64(12) {
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 1))
			s := settings(Mechanisms()[seed%3], "alice", "secret")
			lifetime := time.Duration(200+rng.IntN(3000)) * time.Millisecond
			s.MaxReauth = map[string]time.Duration{s.Mechanism: lifetime}
			client, server := net.Pipe()
			var logins atomic.Int32
			go echo(t, server, NewServer(s, users{"alice": "secret"}).NewSession(), &logins)
			nc, err := Login(t.Context(), client, s)
			if err != nil {
				t.Fatal(err)
			}
			const requests = 400
			var want bytes.Buffer
			var sent [][]byte
			for range requests {
				body := make([]byte, 8+rng.IntN(300))
				for i := range body {
					body[i] = byte(rng.Uint32())
				}
				binary.BigEndian.PutUint16(body, 3) // Metadata
				sent = append(sent, wire.EndFrame(append(wire.BeginFrame(nil), body...), 0))
				want.Write(sent[len(sent)-1])
			}
			pause := func(rng *rand.Rand) {
				if rng.IntN(4) == 0 {
					time.Sleep(time.Duration(rng.IntN(200)) * time.Millisecond)
				}
			}
			got := make([]byte, want.Len())
			read := make(chan error, 1)
			alone := seed%2 == 0 // one goroutine, with one request at a time
			if !alone {
				go func() {
					_, err := io.ReadFull(nc, got)
					read <- err
				}()
			}
			at := 0
			for _, frame := range sent {
				pause(rng)
				_ = nc.SetDeadline(time.Now().Add(10 * time.Second))
				for rest := frame; len(rest) > 0; {
					n := 1 + rng.IntN(len(rest))
					if _, err := nc.Write(rest[:n]); err != nil {
						t.Fatal(err)
					}
					rest = rest[n:]
				}
				if alone {
					_ = nc.SetReadDeadline(time.Now().Add(time.Second))
					if _, err := io.ReadFull(nc, got[at:at+len(frame)]); err != nil {
						t.Fatal(err)
					}
					at += len(frame)
				}
			}
			if !alone {
				if err := <-read; err != nil {
					t.Fatal(err)
				}
			}
			if !bytes.Equal(got, want.Bytes()) {
				t.Error("the responses are not those to the requests")
			}
			if n := logins.Load(); n < 3 {
				t.Errorf("%d logins with a lifetime of %v", n, lifetime)
			}
			_ = nc.Close()
			synctest.Wait()
		})
	}
}
