package replicalogs

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/partition"
	"baton/partition/election"
)

// record has the leader epoch in which it was written, and a unique value.
type record struct {
	epoch int32
	by    int
}

// replica is a log with a start offset and a maximum batch size. leads is its leader epoch, -1 for a follower.
type replica struct {
	records []record
	start   int
	most    int
	leads   int32
	code    int16 // error code of a leader
	remote  bool  // a broker from 2.7 on, whose records are all in remote storage; otherwise an older one
}

func (r *replica) batch(at int) (from, to int) {
	for from = r.start; ; from = to {
		to = from + 1
		for to < len(r.records) && to-from < r.most && r.records[to].epoch == r.records[from].epoch {
			to++
		}
		if at < to {
			return from, to
		}
	}
}

// epochEnd returns the same as Kafka: the newest epoch up to the requested one that has records or is the current one, and the start of the next
// epoch. If there is no such epoch, it returns the requested one.
func (r *replica) epochEnd(asked int32) (epoch int32, end int64) {
	if asked >= r.leads {
		return r.leads, int64(len(r.records))
	}
	at := len(r.records)
	for at > r.start && r.records[at-1].epoch > asked {
		at--
	}
	if at == r.start {
		return asked, int64(at)
	}
	return r.records[at-1].epoch, int64(at)
}

func (r *replica) cache() (cache election.History) {
	for at := r.start; at < len(r.records); at++ {
		if at == r.start || r.records[at].epoch != r.records[at-1].epoch {
			cache = append(cache, election.EpochEntry{Epoch: r.records[at].epoch, Offset: int64(at)})
		}
	}
	return cache
}

func (r *replica) answer(req kmsg.Request) kmsg.Response {
	switch q := req.(type) {
	case *kmsg.ApiVersionsRequest:
		return versions(!r.remote)
	case *kmsg.ListOffsetsRequest:
		resp := q.ResponseKind().(*kmsg.ListOffsetsResponse)
		a := kmsg.NewListOffsetsResponseTopicPartition()
		if a.Offset = int64(len(r.records)); q.Topics[0].Partitions[0].Timestamp == earliest {
			if a.Offset = int64(r.start); r.start < len(r.records) {
				a.LeaderEpoch = r.records[r.start].epoch
			}
		}
		resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsResponseTopicPartition{a}}}
		return resp
	case *kmsg.FetchRequest:
		resp := q.ResponseKind().(*kmsg.FetchResponse)
		a := kmsg.NewFetchResponseTopicPartition()
		switch asked := q.Topics[0].Partitions[0]; {
		case q.Version >= 12:
			fromCache(&a, r.cache(), int64(len(r.records)), asked.LastFetchedEpoch)
		case r.remote:
			a.ErrorCode = kerr.OffsetMovedToTieredStorage.Code
		default:
			from, to := r.batch(int(asked.FetchOffset))
			a.RecordBatches = batch(r.records[from].epoch, 2)
			binary.BigEndian.PutUint64(a.RecordBatches, uint64(from))
			binary.BigEndian.PutUint32(a.RecordBatches[atDelta:], uint32(to-from-1))
		}
		resp.Topics = []kmsg.FetchResponseTopic{{Topic: "t", Partitions: []kmsg.FetchResponseTopicPartition{a}}}
		return resp
	case *kmsg.OffsetForLeaderEpochRequest:
		resp := q.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
		a := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
		asked := q.Topics[0].Partitions[0]
		a.LeaderEpoch, a.EndOffset = r.epochEnd(asked.LeaderEpoch)
		if a.ErrorCode = r.code; asked.CurrentLeaderEpoch != r.leads {
			a.ErrorCode = kerr.FencedLeaderEpoch.Code
		}
		resp.Topics = []kmsg.OffsetForLeaderEpochResponseTopic{{Topic: "t", Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{a}}}
		return resp
	}
	return nil
}

func parts(own, leader *replica) Parted {
	m := Measurer{Dial: func(_ context.Context, addr string) (net.Conn, error) {
		return served(map[string]*replica{"own": own, "leader": leader}[addr].answer), nil
	}}
	w := Wanted{Broker: 1, Addr: "own", Logs: []Partition{{ID: partition.ID{Topic: "t"}, Epoch: leader.leads}}}
	return m.Parted(context.Background(), w, []Against{{"leader", leader.leads}})[0]
}

// common returns how many records two logs have in common.
func common(a, b []record) (n int) {
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// TestParted simulates random histories of three replicas with unclean elections, and compares each log with the one of the last leader.
func TestParted(t *testing.T) {
	asked := 0
	for seed := range uint64(3000) {
		r := rand.New(rand.NewPCG(seed, 7))
		var logs [3][]record
		leader, epoch := 0, int32(0)
		for epoch = range int32(2 + r.IntN(8)) {
			leader = r.IntN(3)
			for range r.IntN(6) {
				logs[leader] = append(logs[leader], record{epoch, r.Int()})
			}
			for id := range logs {
				if id != leader && r.IntN(3) > 0 {
					n := common(logs[id], logs[leader])
					logs[id] = append([]record{}, logs[leader][:n+r.IntN(len(logs[leader])-n+1)]...)
				}
			}
		}
		for id, l := range logs {
			if id == leader {
				continue
			}
			n := common(l, logs[leader])
			own := &replica{records: l, start: r.IntN(max(min(n, 2, len(l)-1), 0) + 1), most: 1 + r.IntN(4), leads: -1, remote: seed%2 == 0}
			got := parts(own, &replica{records: logs[leader], most: 1, leads: epoch})
			if got.Log == nil || got.At != int64(n) {
				t.Fatalf("seed %d: parted at %d (%s), want %d: %v, of leader %v", seed, got.At, got.Silent, n, l, logs[leader])
			}
			before := slices.IndexFunc(logs[leader], func(r record) bool { return r.epoch == epoch })
			if before < 0 {
				before = len(logs[leader])
			}
			if got.Elected != int64(before) {
				t.Fatalf("seed %d: the leader was elected at %d, want %d: %v", seed, got.Elected, before, logs[leader])
			}
			asked++
		}
	}
	t.Logf("%d logs compared", asked)
}

// TestNotParted: logs that cannot be compared have a reason.
func TestNotParted(t *testing.T) {
	one := []record{{0, 1}, {1, 2}}
	refuses := &replica{records: one, most: 1, leads: 3, code: kerr.NotLeaderForPartition.Code}
	if got := parts(&replica{records: one, most: 1}, refuses); !strings.HasPrefix(got.Silent, "its leader: ") || got.Log != nil {
		t.Errorf("%+v", got)
	}
	noEpochs := &replica{records: []record{{-1, 1}}, most: 1}
	got := parts(noEpochs, &replica{records: one, most: 1, leads: 3})
	if !strings.HasPrefix(got.Silent, "the leader epoch of its last record") {
		t.Errorf("%+v", got)
	}
}

func TestLogWithoutRecordsLosesNone(t *testing.T) {
	two := []record{{0, 1}, {1, 2}}
	got := parts(&replica{records: two, most: 1, start: 2}, &replica{records: two[:1], most: 1, leads: 3})
	if got.Log == nil || got.At != 2 {
		t.Errorf("%+v", got)
	}
}

// TestManyLogsAreComparedTogether: the leader gets two requests for each thousand logs, and each log gets its own result.
func TestManyLogsAreComparedTogether(t *testing.T) {
	own, w, against := alike(1500, &broker{}), Wanted{Addr: "own"}, []Against{}
	for n := range int32(len(own.held)) {
		w.Logs = append(w.Logs, Partition{ID: partition.ID{Topic: []string{"b", "a"}[n%2], Number: n}, Epoch: 9})
		against = append(against, Against{Addr: "leader", Epoch: 9})
	}
	requests := 0
	leader := func(req kmsg.Request) kmsg.Response {
		requests++
		resp := req.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
		for _, topic := range req.(*kmsg.OffsetForLeaderEpochRequest).Topics {
			out := kmsg.OffsetForLeaderEpochResponseTopic{Topic: topic.Topic}
			for _, p := range topic.Partitions {
				a := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
				a.Partition, a.LeaderEpoch, a.EndOffset = p.Partition, 7, int64(p.Partition%11)
				out.Partitions = append(out.Partitions, a)
			}
			resp.Topics = append(resp.Topics, out)
		}
		return resp
	}
	m := Measurer{Dial: func(_ context.Context, addr string) (net.Conn, error) {
		return served(map[string]func(kmsg.Request) kmsg.Response{"own": own.answer, "leader": leader}[addr]), nil
	}}
	for n, got := range m.Parted(t.Context(), w, against) {
		if got.Log == nil || got.At != int64(n%11) {
			t.Fatalf("log %d: %+v", n, got)
		}
	}
	if requests != 4 {
		t.Errorf("the leader got %d requests", requests)
	}
}
