package server_test

import (
	"context"
	"testing"

	"baton/kafka/server"
	"baton/kafka/server/servertest"
	"baton/kafka/wire"
)

// FuzzHandle looks for requests that cause a panic, a hang or an invalid response.
func FuzzHandle(f *testing.F) {
	add := func(key, version int16, shape servertest.Shape, active bool) {
		frame, err := wire.AppendRequest(nil, nil, 1, servertest.Request(key, version, shape))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(frame[4:], active)
	}
	// Only a few, because each seed costs a round trip between processes before new inputs are tried. The versions in
	// between differ by a field or two, which the fuzzer finds quickly.
	for key, r := range servertest.Keys() {
		if key == wire.StopReplica {
			r[1] = min(r[1], 3)
		}
		add(key, r[1], servertest.Full, true)
		add(key, r[1], servertest.Null, true)
		if r[0] != r[1] {
			add(key, r[0], servertest.Full, true)
		}
		add(key, r[0], servertest.Empty, false)
	}
	f.Add([]byte{0, 18, 0, 9, 0, 0, 0, 1}, true)
	full, standby := servertest.ServerFor(servertest.Errors), servertest.ServerFor(servertest.Standby)
	decides := server.New(server.Config{ID: servertest.BatonID}, newPlanned(0), servertest.Brokers(nil))
	denied := servertest.ServerFor(servertest.Denied)
	f.Fuzz(func(t *testing.T, frame []byte, active bool) {
		s := standby
		if active {
			s = full
			_, _ = decides.Handle(context.Background(), listener, frame) // with the decisions of the real planner
		}
		for _, s := range []*server.Server{s, denied} {
			out, err := s.Handle(context.Background(), listener, frame)
			if err != nil {
				continue
			}
			key, version := int16(frame[0])<<8|int16(frame[1]), int16(frame[2])<<8|int16(frame[3])
			if key == wire.ApiVersions && (version < 0 || version > 4) {
				version = 0
			}
			_, body, err := wire.ParseResponseHeader(out[4:], key, version)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := wire.DecodeResponse(key, version, body); err != nil {
				t.Fatal(err)
			}
		}
	})
}
