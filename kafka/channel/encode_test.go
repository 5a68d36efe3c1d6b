package channel

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/kafka/wire"
	"baton/partition"
)

// golden reads bytes that Kafka's own classes have written; see kafka/wire/testdata/README.md.
func golden(t testing.TB) map[string][]byte {
	t.Helper()
	text, err := os.ReadFile("../wire/testdata/control.txt")
	if err != nil {
		t.Fatal(err)
	}
	out := map[string][]byte{}
	for line := range strings.Lines(string(text)) {
		name, digits, _ := strings.Cut(strings.TrimSpace(line), " ")
		if out[name], err = hex.DecodeString(digits); err != nil {
			t.Fatal(err)
		}
	}
	return out
}

func alphaID() (id cluster.TopicID) {
	for i := range id {
		id[i] = 0xa0 + byte(i)
	}
	return id
}

func state(controller epoch.Controller, leader int32, leaderEpoch epoch.Leader, version epoch.Partition, members ...int32) partition.State {
	return partition.State{ControllerEpoch: controller, LeaderAndISR: isr.LeaderAndISR{
		Leader: leader, LeaderEpoch: leaderEpoch, PartitionEpoch: version, ISR: members,
	}}
}

func goldenRequest(kind api.RequestKind, version int16) api.Request {
	recovering := state(9, -1, 6, 0, 2)
	if version >= 6 && kind == api.LeaderAndISR {
		recovering.Recovery = isr.Recovering
	}
	r := api.Request{
		Kind: kind, Broker: 1, BrokerEpoch: 4294967338, Conn: 1, Seq: 1, ControllerID: 2000001, ControllerEpoch: 9,
		Topics: []api.TopicStates{
			{Name: "alpha", ID: alphaID(), Partitions: []*api.PartitionState{
				{Number: 0, State: state(8, 1, 5, 11, 1, 2), IsNew: true, Offline: []int32{3},
					Assignment: &partition.Assignment{Replicas: []int32{1, 2, 3}, Adding: []int32{3}}},
				{Number: 3, State: recovering, Assignment: &partition.Assignment{Replicas: []int32{2, 1}, Removing: []int32{1}}},
			}},
			{Name: "beta", Partitions: []*api.PartitionState{
				{Number: 0, State: state(9, 2, 0, 0, 2, 3, 1), IsNew: true, Assignment: &partition.Assignment{Replicas: []int32{2, 3, 1}}},
			}},
		},
		Live: []cluster.Broker{
			broker(1, "host-a", 9092, "host-a.example", 9093),
			broker(2, "host-b", 19092, "host-b", 19093),
		},
	}
	r.Live[0].Rack, r.Live[0].HasRack = "r1", true
	if kind == api.UpdateMetadata {
		self := broker(2000001, "baton", 9092, "baton", 9093)
		self.HasRack = true // the empty string, which is not null
		r.Live = append(r.Live, self)
	}
	return r
}

func broker(id int32, host string, port int32, inner string, innerPort int32) cluster.Broker {
	return cluster.Broker{ID: id, Epoch: 4294967338, Endpoints: []cluster.Endpoint{
		{Listener: "PLAINTEXT", Protocol: cluster.Plaintext, Host: host, Port: port},
		{Listener: "INTERNAL", Protocol: cluster.SASLSSL, Host: inner, Port: innerPort},
	}}
}

func TestEncodingIsKafkasByteForByte(t *testing.T) {
	want := golden(t)
	ranges := map[api.RequestKind][2]int16{
		api.LeaderAndISR: {0, 7}, api.UpdateMetadata: {4, 8}, api.StopReplica: {0, 3},
	}
	var e encoder // reused, to find data that remains from an earlier request
	id := "2000001"
	for round := range 2 {
		for kind, rng := range ranges {
			for v := rng[0]; v <= rng[1]; v++ {
				name := fmt.Sprintf("%v.v%d", kind, v)
				r := goldenRequest(kind, v)
				frame, err := e.encode(&r, v, "INTERNAL", &id, 7)
				if err != nil {
					t.Fatal(name, err)
				}
				if got := frame[4:]; !bytes.Equal(got, want[name]) {
					t.Errorf("round %d %s:\n got %x\nwant %x", round, name, got, want[name])
				}
			}
		}
	}
	r := api.Request{Kind: api.UpdateMetadata, BrokerEpoch: 4294967338, ControllerID: 2000001, ControllerEpoch: 9}
	frame, _ := e.encode(&r, 8, "INTERNAL", &id, 7)
	if !bytes.Equal(frame[4:], want["UpdateMetadata.empty.v8"]) {
		t.Errorf("empty UpdateMetadata: got %x", frame[4:])
	}
}

func TestStopReplicaAboveThreeIsNeverSent(t *testing.T) {
	cfg := Config{Versions: newestVersions}
	for _, c := range []struct {
		kind      api.RequestKind
		max, want int16
	}{
		{api.StopReplica, 4, 3}, {api.StopReplica, 2, 2},
		{api.LeaderAndISR, 7, 7}, {api.LeaderAndISR, 4, 4}, {api.UpdateMetadata, 6, 6},
	} {
		if got := cfg.version(c.kind, c.max); got != c.want {
			t.Errorf("%v against a maximum of %d: sent at v%d, want v%d", c.kind, c.max, got, c.want)
		}
	}
	var e encoder
	r := goldenRequest(api.StopReplica, 4)
	if b, err := e.encode(&r, 4, "INTERNAL", new(string), 7); err == nil {
		t.Errorf("StopReplica v4 was encoded: %x", b)
	}
}

func TestLeadersWithoutTheListenerAreLeftOut(t *testing.T) {
	var e encoder
	r := goldenRequest(api.LeaderAndISR, 7)
	r.Live[0].Endpoints = nil
	frame, err := e.encode(&r, 7, "INTERNAL", new(string), 7)
	if err != nil {
		t.Fatal(err)
	}
	_, body, err := wire.ParseRequestHeader(frame[4:])
	if err != nil {
		t.Fatal(err)
	}
	if _, err := wire.DecodeRequest(wire.LeaderAndIsr, 7, body); err != nil {
		t.Fatal(err)
	}
	if bytes.Contains(body, []byte("host-a")) || !bytes.Contains(body, []byte("host-b")) {
		t.Errorf("live leaders: %q", body)
	}
}

// An idle encoder stays in the pool. It must not keep the memory of an earlier image.
func TestEncoderForgetsTheRequest(t *testing.T) {
	var e encoder
	for _, kind := range []api.RequestKind{api.LeaderAndISR, api.UpdateMetadata, api.StopReplica} {
		r := goldenRequest(kind, 3)
		if _, err := e.encode(&r, 3, "INTERNAL", new(string), 7); err != nil {
			t.Fatal(err)
		}
	}
	for _, p := range e.states[:cap(e.states)] {
		if p.ISR != nil || p.Replicas != nil || p.Topic != "" {
			t.Error("LeaderAndIsr state is kept")
		}
	}
	for _, p := range e.cached[:cap(e.cached)] {
		if p.ISR != nil || p.OfflineReplicas != nil || p.Topic != "" {
			t.Error("UpdateMetadata state is kept")
		}
	}
	for _, b := range e.um.LiveBrokers[:cap(e.um.LiveBrokers)] {
		if b.Rack != nil || b.Endpoints != nil {
			t.Error("live broker is kept")
		}
	}
}

func large(kind api.RequestKind, n int) api.Request {
	r := goldenRequest(kind, 7)
	one := *r.Topics[0].Partitions[0]
	r.Topics = nil
	for i := 0; i < n; i += 10 {
		t := api.TopicStates{Name: fmt.Sprintf("topic-%06d", i), ID: alphaID()}
		for j := range 10 {
			p := one
			p.Number = int32(j)
			t.Partitions = append(t.Partitions, &p)
		}
		r.Topics = append(r.Topics, t)
	}
	return r
}

// anyState fills a partition with random values.
func anyState(r *rand.Rand) *api.PartitionState {
	ids := func() []int32 {
		if n := r.IntN(6); n > 0 {
			out := make([]int32, n-1, n)
			for i := range out {
				out[i] = int32(r.Uint32())
			}
			return out
		}
		return nil
	}
	p := &api.PartitionState{Number: int32(r.Uint32()), IsNew: r.IntN(2) == 0, Offline: ids(),
		Assignment: &partition.Assignment{Replicas: ids(), Adding: ids(), Removing: ids()}}
	p.State = state(epoch.Controller(r.Uint32()), int32(r.Uint32()), epoch.Leader(r.Uint32()), epoch.Partition(r.Uint32()), ids()...)
	p.State.Recovery = isr.Recovery(r.IntN(2))
	if r.IntN(20) == 0 {
		p.Assignment.Replicas = make([]int32, 200)
	}
	return p
}

// TestFastPathEqualsTheLibrary compares the bytes for random requests.
func TestFastPathEqualsTheLibrary(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	m := NewManager(Config{ControllerID: 2000001}, nil)
	var long, short encoder
	for n := range 2000 {
		kind := []api.RequestKind{api.LeaderAndISR, api.UpdateMetadata}[n%2]
		version := fastSince[kind] + int16(r.IntN(int([...]int16{api.LeaderAndISR: 7, api.UpdateMetadata: 8}[kind]-fastSince[kind])+1))
		req := goldenRequest(kind, version)
		req.Broker, req.BrokerEpoch, req.ControllerEpoch, req.Body = int32(n), epoch.Broker(r.Int64()), epoch.Controller(r.Uint32()), uint64(n+1)
		req.Live, req.Topics = req.Live[:r.IntN(len(req.Live)+1)], req.Topics[:r.IntN(len(req.Topics)+1)]
		for i := range r.IntN(4) {
			topic := api.TopicStates{Name: strings.Repeat("x", 1+i*(100+r.IntN(50))), ID: alphaID()}
			for range r.IntN(200) {
				topic.Partitions = append(topic.Partitions, anyState(r))
			}
			req.Topics = append(req.Topics, topic)
		}
		want, err := long.encodeAny(&req, version, "INTERNAL", &m.clientID, 7)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := short.encode(&req, version, "INTERNAL", &m.clientID, 7); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("%v v%d, %v:\n got %x\nwant %x", kind, version, err, got, want)
		}
		if kind == api.UpdateMetadata {
			tail := m.shared(&req, version)
			if got := append(appendHead(nil, &req, version, &m.clientID, 7, tail), tail...); !bytes.Equal(got, want) {
				t.Fatalf("shared, v%d:\n got %x\nwant %x", version, got, want)
			}
		}
	}
}

func BenchmarkEncode(b *testing.B) {
	versions := [...]int16{api.LeaderAndISR: 7, api.UpdateMetadata: 8, api.StopReplica: 3}
	for kind, v := range versions {
		for _, n := range []int{1000, 100_000} {
			b.Run(fmt.Sprintf("%v/%d", api.RequestKind(kind), n), func(b *testing.B) {
				r := large(api.RequestKind(kind), n)
				var e encoder
				id := "2000001"
				b.ReportAllocs()
				for b.Loop() {
					frame, err := e.encode(&r, v, "INTERNAL", &id, 7)
					if err != nil {
						b.Fatal(err)
					}
					b.SetBytes(int64(len(frame)))
				}
			})
		}
	}
}
