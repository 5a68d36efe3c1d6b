package replicalogs

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire/wiretest"
	"baton/partition"
	"baton/partition/election"
)

// held is a log of the fake broker.
type held struct {
	start, end int64
	first      int32            // epoch of the records at the start
	last       []byte           // what a Fetch at the end reads
	cache      election.History // the leader epoch cache
	remote     bool             // the last batch is only in remote storage
	code       int16
	fetchCode  int16
	grows      int64 // after the first request
	sent       int32 // the last leader epoch that the broker was sent
	leads      bool
	left       bool // missing in every response
}

// broker is a fake broker. The partition number is the index of the log.
type broker struct {
	held      []held
	old       bool          // before 2.7
	batchSize int           // each batch counts as so many bytes
	seek      time.Duration // to read one batch
	quota     int           // a Fetch response with more logs is throttled; -1: all are
	hangsAt   int           // the number of the first request that gets no response
	mute      bool

	requests, batches int
	mutedUntil        time.Time
	impatient         bool // a request came while the connection was muted
}

const throttleTime = 2 * time.Second

func (b *broker) answer(req kmsg.Request) kmsg.Response {
	b.requests++
	b.impatient = b.impatient || time.Now().Before(b.mutedUntil)
	if b.requests == b.hangsAt {
		time.Sleep(time.Minute)
	}
	switch r := req.(type) {
	case *kmsg.ApiVersionsRequest:
		return versions(b.old)
	case *kmsg.ListOffsetsRequest:
		return b.offsets(r)
	case *kmsg.FetchRequest:
		return b.fetch(r)
	case *kmsg.OffsetForLeaderEpochRequest:
		return b.epochEnds(r)
	}
	return nil
}

func versions(old bool) kmsg.Response {
	fetch := kmsg.ApiVersionsResponseApiKey{ApiKey: kmsg.Fetch.Int16(), MaxVersion: 12}
	if old {
		fetch.MaxVersion = 11
	}
	return &kmsg.ApiVersionsResponse{ApiKeys: []kmsg.ApiVersionsResponseApiKey{fetch}}
}

func (b *broker) offsets(r *kmsg.ListOffsetsRequest) kmsg.Response {
	resp := r.ResponseKind().(*kmsg.ListOffsetsResponse)
	for _, t := range r.Topics {
		out := kmsg.NewListOffsetsResponseTopic()
		out.Topic = t.Topic
		for _, p := range t.Partitions {
			h := b.held[p.Partition]
			a := kmsg.NewListOffsetsResponseTopicPartition()
			a.Partition, a.ErrorCode, a.Offset, a.LeaderEpoch = p.Partition, h.code, h.start, h.first
			if p.Timestamp == latest {
				if a.Offset, a.LeaderEpoch = h.end, h.sent; b.requests > 1 {
					a.Offset += h.grows
				}
			}
			if r.ReplicaID != debugging {
				a.ErrorCode = kerr.NotLeaderForPartition.Code
			}
			if !h.left {
				out.Partitions = append(out.Partitions, a)
			}
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// epochEnds answers only for the logs that the broker leads.
func (b *broker) epochEnds(r *kmsg.OffsetForLeaderEpochRequest) kmsg.Response {
	resp := r.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
	for _, t := range r.Topics {
		out := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			a := kmsg.OffsetForLeaderEpochResponseTopicPartition{Partition: p.Partition}
			if !b.held[p.Partition].leads {
				a.ErrorCode = kerr.NotLeaderForPartition.Code
			}
			out.Partitions = append(out.Partitions, a)
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// fetch lets only the first batch exceed the limits, and drops the partitions of a throttled response, like real brokers.
func (b *broker) fetch(r *kmsg.FetchRequest) kmsg.Response {
	resp := r.ResponseKind().(*kmsg.FetchResponse)
	size, named := 0, 0
	for _, t := range r.Topics {
		out := kmsg.NewFetchResponseTopic()
		out.Topic = t.Topic
		for _, p := range t.Partitions {
			named++
			h := b.held[p.Partition]
			a := kmsg.NewFetchResponseTopicPartition()
			switch a.Partition, a.HighWatermark = p.Partition, h.start; {
			case h.fetchCode != 0:
				a.ErrorCode = h.fetchCode
			case r.Version >= 12:
				fromCache(&a, h.cache, h.end+h.grows, p.LastFetchedEpoch)
			case p.FetchOffset != h.end-1 || r.ReplicaID != futureLocal:
				a.ErrorCode = kerr.OffsetOutOfRange.Code
			case h.remote:
				a.ErrorCode = kerr.OffsetMovedToTieredStorage.Code
			case len(h.last) > 0 && (size == 0 || b.batchSize <= min(int(p.PartitionMaxBytes), int(r.MaxBytes)-size)):
				time.Sleep(b.seek)
				a.RecordBatches, size = h.last, size+max(b.batchSize, 1)
				b.batches++
			}
			out.Partitions = append(out.Partitions, a)
		}
		resp.Topics = append(resp.Topics, out)
	}
	if b.quota != 0 && named > b.quota {
		resp.Topics, resp.ThrottleMillis, b.mutedUntil = nil, int32(throttleTime.Milliseconds()), time.Now().Add(throttleTime)
	}
	return resp
}

// fromCache answers a Fetch beyond the log's end as Kafka's LeaderEpochFileCache.endOffsetFor does.
func fromCache(a *kmsg.FetchResponseTopicPartition, cache election.History, end int64, asked int32) {
	higher := slices.IndexFunc(cache, func(e election.EpochEntry) bool { return e.Epoch > asked })
	switch d := &a.DivergingEpoch; {
	case len(cache) > 0 && cache[len(cache)-1].Epoch == asked:
		d.Epoch, d.EndOffset = asked, end
	case higher < 0 || asked < 0:
		a.ErrorCode = kerr.OffsetOutOfRange.Code
	case higher == 0:
		d.Epoch, d.EndOffset = asked, cache[0].Offset
	default:
		d.Epoch, d.EndOffset = cache[higher-1].Epoch, cache[higher].Offset
	}
}

// cacheOf returns a leader epoch cache from pairs of an epoch and its first offset.
func cacheOf(pairs ...int32) (cache election.History) {
	for pair := range slices.Chunk(pairs, 2) {
		cache = append(cache, election.EpochEntry{Epoch: pair[0], Offset: int64(pair[1])})
	}
	return cache
}

func (b *broker) dial(ctx context.Context, addr string) (net.Conn, error) {
	if b.mute {
		return answering(func(kmsg.Request) kmsg.Response { return nil })(ctx, addr)
	}
	return answering(b.answer)(ctx, addr)
}

// answering returns a dialer to a fake broker. A nil response closes the connection.
func answering(answer func(kmsg.Request) kmsg.Response) func(context.Context, string) (net.Conn, error) {
	return func(context.Context, string) (net.Conn, error) { return served(answer), nil }
}

// served is a connection to a fake broker.
func served(answer func(kmsg.Request) kmsg.Response) net.Conn {
	ours, theirs := net.Pipe()
	go wiretest.Serve(theirs, func(req kmsg.Request) (kmsg.Response, bool) {
		resp := answer(req)
		return resp, resp != nil
	})
	return ours
}

// batch is the header of a batch with a leader epoch.
func batch(epoch int32, magic byte) []byte {
	raw := make([]byte, 61)
	binary.BigEndian.PutUint32(raw[atLength:], 49)
	binary.BigEndian.PutUint32(raw[atEpoch:], uint32(epoch))
	raw[atMagic] = magic
	return raw
}

func measureOne(b *broker, epochs int32) []Measured {
	w := Wanted{Broker: 1}
	for i := range b.held {
		w.Logs = append(w.Logs, Partition{ID: partition.ID{Topic: "t", Number: int32(i)}, Epoch: epochs})
	}
	return Measurer{Dial: b.dial}.Measure(context.Background(), []Wanted{w})[0]
}

func text(m Measured) string {
	if m.Leads {
		return fmt.Sprintf("leads, grown to %d", m.GrownTo)
	}
	if m.GrownTo > 0 {
		return fmt.Sprintf("grown to %d: %s", m.GrownTo, m.Silent)
	}
	if m.Log == nil {
		return m.Silent
	}
	return fmt.Sprintf("%d…%d epoch %v", m.Log.Start, m.Log.End, m.Log.Last)
}

func TestIdleLeaderIsFoundIfItsEpochMayBeTheNewest(t *testing.T) {
	follower := held{sent: 8, end: 10, first: 2, cache: cacheOf(2, 0, 7, 4), last: batch(7, 2)}
	leader := follower
	leader.leads = true
	for epoch, want := range map[int32]bool{7: true, 8: true, 9: false, math.MaxInt32: true} {
		got := measureOne(&broker{held: []held{follower, leader}}, epoch)
		if got[0].Leads || got[1].Leads != want || got[1].Log == nil {
			t.Errorf("up to epoch %d: %+v", epoch, got)
		}
	}
}

func TestMeasure(t *testing.T) {
	const newer, grown = "its last record has leader epoch 11, but the epoch in ZooKeeper is 9",
		"grown to 12: its log is changing: the end moved from 10 to 12"
	cases := []struct {
		held      held
		want, old string // old: what a broker before 2.7 gives instead
	}{
		{held{end: 10, first: 2, cache: cacheOf(2, 0, 7, 4), last: batch(7, 2)}, "0…10 epoch 7", ""},
		{held{end: 10, first: 2, cache: cacheOf(2, 0, 7, 4, 9, 10), last: batch(7, 2)}, "0…10 epoch 7", ""},
		{held{start: 3, end: 10, first: 2, last: append(batch(6, 2), batch(7, 2)...)}, "3…10 epoch 7", ""},
		{held{end: 10, first: 2, last: append(batch(6, 2), batch(7, 2)[:30]...)}, "0…10 epoch 6", ""},
		{held{end: 10, first: -1, cache: cacheOf(9, 10), last: batch(7, 2)}, "0…10 epoch 7", ""}, // the file of the cache was deleted
		{held{end: 10, first: -1, last: batch(0, 1)}, "0…10 epoch -1…9", ""},
		{held{end: 10, first: 2}, "0…10 epoch 2…9", ""},
		{held{end: 10, first: 2, cache: cacheOf(2, 0, 7, 4), remote: true}, "0…10 epoch 7", "0…10 epoch 2…9"},
		{held{end: 10, first: 2, remote: true}, "0…10 epoch 2…9", ""},
		{held{first: 3, cache: cacheOf(3, 0)}, "0…0 epoch -1", ""},
		{held{start: 5, end: 5, first: 2, cache: cacheOf(2, 5)}, "5…5 epoch 2…9", ""},
		{held{end: 10, first: 2, cache: cacheOf(2, 0, 11, 4), last: batch(11, 2)}, newer, ""},
		{held{end: 10, first: 2, cache: cacheOf(2, 0, 7, 4), last: batch(7, 2), grows: 2}, grown, ""},
		{held{end: 10, first: 2, cache: cacheOf(2, 0, 7, 4), last: batch(7, 2), grows: 2, leads: true}, "leads, grown to 12", ""},
		{held{code: kerr.UnknownTopicOrPartition.Code}, "it has not opened the log: UNKNOWN_TOPIC_OR_PARTITION", ""},
		{held{code: kerr.KafkaStorageError.Code}, "KAFKA_STORAGE_ERROR", ""},
		{held{end: 10, fetchCode: kerr.TopicAuthorizationFailed.Code},
			"Baton's user lacks the permission DESCRIBE or READ on the topic: TOPIC_AUTHORIZATION_FAILED", ""},
		{held{left: true}, "its response does not contain the partition", ""},
	}
	for _, b := range []*broker{{}, {old: true}, {batchSize: 2 * maxAnswer}, {old: true, batchSize: 2 * maxAnswer}} {
		for _, c := range cases {
			b.held = append(b.held, c.held)
		}
		for i, m := range measureOne(b, 9) {
			want := cases[i].want
			if b.old && cases[i].old != "" {
				want = cases[i].old
			}
			if got := text(m); got != want {
				t.Errorf("log %d, old broker %v, batches of %d bytes: %s, want %s", i, b.old, b.batchSize, got, want)
			}
		}
	}
}

// TestSilentBrokers: brokers that do not respond do not affect the others.
func TestSilentBrokers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		good := &broker{held: []held{{end: 10, last: batch(7, 2)}}}
		hangs := func(ctx context.Context, _ string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			context.AfterFunc(ctx, func() { _ = theirs.Close() })
			return ours, nil
		}
		dial := map[string]func(context.Context, string) (net.Conn, error){
			"good": good.dial, "hangs": hangs, "closes": (&broker{mute: true}).dial,
			"refuses": func(context.Context, string) (net.Conn, error) { return nil, errors.New("connection refused") },
		}
		m := Measurer{Timeout: time.Second, Dial: func(ctx context.Context, addr string) (net.Conn, error) { return dial[addr](ctx, addr) }}
		var wanted []Wanted
		for _, addr := range []string{"hangs", "good", "closes", "refuses"} {
			wanted = append(wanted, Wanted{Addr: addr, Logs: []Partition{{ID: partition.ID{Topic: "t"}, Epoch: 9}}})
		}
		start := time.Now()
		got := m.Measure(context.Background(), wanted)
		if took := time.Since(start); took != time.Second {
			t.Errorf("took %s", took)
		}
		for i, want := range []string{"no answer within 1s", "0…10 epoch 7", "ListOffsets: ", "connect: connection refused"} {
			if text := text(got[i][0]); !strings.HasPrefix(text, want) {
				t.Errorf("%s: %s, want %s", wanted[i].Addr, text, want)
			}
		}
		if *got[1][0].Log != (election.Log{End: 10, Last: election.KnownEpoch(7)}) {
			t.Error(got[1][0].Log)
		}
	})
}
