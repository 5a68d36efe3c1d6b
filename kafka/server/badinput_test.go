package server_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"runtime/metrics"
	"slices"
	"testing"
	"time"

	"baton/kafka/server"
	"baton/kafka/server/servertest"
	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// unusedBodies are the APIs whose requests have no field that Baton uses.
var unusedBodies = []int16{16, 35, 66} // ListGroups, DescribeLogDirs, ListTransactions

// frames returns requests of an API version, without length prefixes.
func frames(t testing.TB, key, version int16) [][]byte {
	t.Helper()
	var out [][]byte
	for _, shape := range []servertest.Shape{servertest.Full, servertest.Null} {
		r := servertest.Request(key, version, shape)
		out = append(out, r.AppendTo(wire.AppendRequestHeader(nil, wire.RequestHeader{Key: key, Version: version, CorrelationID: 1})))
	}
	return out
}

// wrongLengths are wrong counts and lengths. They are written at every position of a request.
var wrongLengths = [][]byte{
	{0x7f, 0xff, 0xff, 0xff}, {0x80, 0, 0, 0}, {0xff, 0xff, 0xff, 0xff}, {0xff, 0xff, 0xff, 0xfe}, {0, 0x0f, 0xff, 0xff},
	{0x7f, 0xff}, {0x80, 0}, {0xff, 0xff, 0xff, 0xff, 0x0f}, {0xff, 0xff, 0xff, 0xff, 0xff, 0x7f}, {0},
}

// allocated returns how many bytes this process has allocated since its start.
func allocated() uint64 {
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(s)
	return s[0].Value.Uint64()
}

// Every request is truncated at every length, gets every wrong length at every position, and additional bytes at its
// end. It must be answered or rejected immediately, without much memory.
func TestMalformedFrames(t *testing.T) {
	const most = 64 << 20 // bytes that one frame may allocate; the longest has less than 1 KB
	s := server.New(server.Config{ID: servertest.BatonID}, newPlanned(0), servertest.Brokers(nil))
	handle := func(name string, frame []byte) error {
		before, start := allocated(), time.Now()
		out, err := s.Handle(context.Background(), listener, frame)
		if took, n := time.Since(start), allocated()-before; took > 10*time.Second || n > most {
			t.Errorf("%s: took %v and %d bytes\n%x", name, took, n, frame)
		}
		if err == nil && len(out) < 8 {
			t.Errorf("%s: answered with %x\n%x", name, out, frame)
		}
		return err
	}
	for key, versions := range server.Table() {
		for v := versions[0]; v <= versions[1]; v++ {
			for _, whole := range frames(t, key, v) {
				name := fmt.Sprintf("%s v%d", kmsg.NameForKey(key), v)
				header := len(wire.AppendRequestHeader(nil, wire.RequestHeader{Key: key, Version: v}))
				asIs := handle(name, whole)
				if err := handle(name+" with additional bytes", append(bytes.Clone(whole), "tail"...)); (err == nil) != (asIs == nil) {
					t.Errorf("%s: %v, with additional bytes %v", name, asIs, err)
				}
				for n := range whole {
					if handle(name+" truncated", whole[:n]) == nil && (n < header || !slices.Contains(unusedBodies, key)) {
						t.Errorf("%s: the first %d of %d bytes are answered", name, n, len(whole))
					}
				}
				for at := 8; at < len(whole); at++ {
					for _, lie := range wrongLengths {
						handle(name+" with a wrong length", slices.Concat(whole[:at], lie, whole[min(at+len(lie), len(whole)):]))
					}
				}
			}
		}
	}
}

// checkServes checks that the server still answers on a new connection.
func checkServes(t *testing.T, r *testEndpoint) {
	t.Helper()
	if got := ask[*kmsg.ApiVersionsResponse](r.dial(t), kmsg.NewPtrApiVersionsRequest()); got.ErrorCode != 0 || len(got.ApiKeys) == 0 {
		t.Errorf("ApiVersions: %+v", got)
	}
}

// Like Kafka, Baton closes the connection, except for ApiVersions, which is answered with the supported versions.
func TestUnsupportedVersions(t *testing.T) {
	r, _ := newPlannedEndpoint(t, 0)
	for _, key := range slices.Sorted(maps.Keys(server.Table())) {
		versions := server.Table()[key]
		for _, v := range []int16{-1, -32768, versions[0] - 1, versions[1] + 1, 32767} {
			p := r.dial(t)
			frame := wire.AppendRequestHeader(wire.BeginFrame(nil), wire.RequestHeader{Key: key, Version: v, CorrelationID: 7})
			if _, err := p.nc.Write(wire.EndFrame(append(frame, make([]byte, 64)...), 0)); err != nil {
				t.Fatal(err)
			}
			if key != wire.ApiVersions {
				p.expectClosed()
				continue
			}
			answer, err := wire.ReadFrame(p.br, nil, wire.MaxFrame)
			if err != nil {
				t.Fatal(err)
			}
			got := kmsg.NewApiVersionsResponse()
			if err := got.ReadFrom(answer[4:]); err != nil || got.ErrorCode != 35 || len(got.ApiKeys) != 1 || got.ApiKeys[0].MaxVersion != versions[1] {
				t.Errorf("ApiVersions v%d: %+v, %v", v, got, err)
			}
		}
	}
	checkServes(t, r)
}

// A length prefix alone must not allocate memory, and an invalid one closes the connection.
func TestLengthPrefixes(t *testing.T) {
	r, _ := newPlannedEndpoint(t, 0)
	prefix := func(n uint32) []byte { return binary.BigEndian.AppendUint32(nil, n) }
	for _, n := range []uint32{0, 1, 7, 0xffffffff, 0x80000000, 0x7fffffff, wire.MaxFrame + 1} {
		p := r.dial(t)
		if _, err := p.nc.Write(append(prefix(n), make([]byte, min(n, 7))...)); err != nil {
			t.Fatal(err)
		}
		p.expectClosed()
	}
	checkServes(t, r)

	const peers = 50
	before := allocated()
	var all []*peer
	for range peers {
		p := r.dial(t)
		if _, err := p.nc.Write(append(prefix(wire.MaxFrame), "something"...)); err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	checkServes(t, r) // connections are accepted in order, so the others are all being read now
	if n := allocated() - before; n > peers<<20 {
		t.Errorf("%d bytes were allocated for %d announcements of 100 MB", n, peers)
	}
	for _, p := range all {
		_ = p.nc.Close()
	}
	// A large frame is read completely, also if it has additional bytes after the request.
	p := r.dial(t)
	head := wire.AppendRequestHeader(prefix(32<<20), wire.RequestHeader{Key: wire.CreateTopics, Version: 4, CorrelationID: 5})
	if _, err := p.nc.Write(append(head, make([]byte, 32<<20-len(head)+4)...)); err != nil {
		t.Fatal(err)
	}
	if got := p.readCorrelation(); got != 5 {
		t.Errorf("an answer to request %d", got)
	}
	// A few bytes can become many structs, so requests with more elements than any cluster needs are rejected.
	p = r.dial(t)
	const many = 4_000_001
	head = wire.AppendRequestHeader(prefix(0), wire.RequestHeader{Key: wire.Metadata, Version: 0, CorrelationID: 6})
	head = append(append(head, prefix(many)...), make([]byte, 2*many)...) // empty names
	binary.BigEndian.PutUint32(head, uint32(len(head)-4))
	_, _ = p.nc.Write(head) // fails if the connection is closed already
	p.expectClosed()
	p = r.dial(t)
	p.send(&kmsg.ElectLeadersRequest{Version: 1, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: "t", Partitions: make([]int32, many)}}})
	p.expectClosed()
	checkServes(t, r)
}
