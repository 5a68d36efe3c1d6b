package replicalogs

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/partition"
	"baton/partition/election"
)

// kept is a log of batches, with gaps because of compaction.
type kept struct {
	batches []head
	old     bool             // of a format without epochs
	cache   election.History // nil on a broker before 2.7
	reads   int
}

func (k *kept) answer(req kmsg.Request) kmsg.Response {
	r, isFetch := req.(*kmsg.FetchRequest)
	if !isFetch {
		return versions(k.cache == nil)
	}
	resp := r.ResponseKind().(*kmsg.FetchResponse)
	a := kmsg.NewFetchResponseTopicPartition()
	from := r.Topics[0].Partitions[0].FetchOffset
	if r.Version >= 12 {
		fromCache(&a, k.cache, k.batches[len(k.batches)-1].next, r.Topics[0].Partitions[0].LastFetchedEpoch)
	}
	for _, b := range k.batches {
		if b.next > from {
			k.reads++
			a.RecordBatches = whole(b, k.old)
			break
		}
	}
	if r.ReplicaID != futureLocal {
		a.ErrorCode = kerr.NotLeaderForPartition.Code
	}
	resp.Topics = []kmsg.FetchResponseTopic{{Topic: r.Topics[0].Topic, Partitions: []kmsg.FetchResponseTopicPartition{a}}}
	return resp
}

// whole is the header of a batch. The next batch is truncated, as by a broker with a small buffer.
func whole(b head, old bool) []byte {
	raw := batch(b.epoch, 2)
	binary.BigEndian.PutUint64(raw, uint64(b.base))
	binary.BigEndian.PutUint32(raw[atDelta:], uint32(b.next-b.base-1))
	if old {
		raw[atMagic] = 1
	}
	return append(raw, raw[:20]...)
}

func (k *kept) history(l election.Log) Heard {
	m := Measurer{Dial: answering(k.answer)}
	return m.Histories(context.Background(), []Asked{{ID: partition.ID{Topic: "t"}, Log: l}})[0]
}

// TestHistories compares the result of the binary search with the log, for logs with gaps.
func TestHistories(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		var k kept
		var want election.History
		start, at, epoch := rnd.Int64N(100), int64(0), int32(0)
		at = start
		for range 1 + rnd.IntN(60) {
			if rnd.IntN(4) == 0 {
				epoch += 1 + rnd.Int32N(3)
			}
			b := head{epoch: epoch, base: at, next: at + 1 + rnd.Int64N(20)}
			if at = b.next; rnd.IntN(5) == 0 {
				at += rnd.Int64N(50) // a gap
			}
			if len(want) == 0 || want[len(want)-1].Epoch != epoch {
				want = append(want, election.EpochEntry{Epoch: epoch, Offset: b.base})
			}
			k.batches = append(k.batches, b)
		}
		last := k.batches[len(k.batches)-1]
		l, newest := election.Log{Start: start, End: last.next, Last: election.KnownEpoch(last.epoch)}, want[max(0, len(want)-Depth):]
		for _, k.cache = range []election.History{nil, want} {
			k.reads = 0
			if got := k.history(l); got.Silent != "" || !slices.Equal(got.History, newest) || k.cache != nil && k.reads > 0 {
				t.Fatalf("found %v %s with %d batches read, want %v in %v", got.History, got.Silent, k.reads, newest, k.batches)
			}
		}
	}
}

// A follower that has copied a compacted log has no epoch for the offsets before its first batch.
func TestHistoryEndsWithTheCache(t *testing.T) {
	k := kept{batches: []head{{5, 100, 110}, {7, 110, 120}}, cache: cacheOf(5, 100, 7, 110)}
	if got := k.history(election.Log{End: 120, Last: election.KnownEpoch(7)}); !slices.Equal(got.History, k.cache) {
		t.Error(got)
	}
}

func TestHistoryOfALargeLog(t *testing.T) {
	k := kept{batches: []head{{0, 0, 400_000_000}, {3, 400_000_000, 1_000_000_000}}}
	for i := range int64(1000) {
		k.batches = append(k.batches, head{4, 1_000_000_000 + 100*i, 1_000_000_100 + 100*i})
	}
	got := k.history(election.Log{End: 1_000_100_000, Last: election.KnownEpoch(4)})
	want := election.History{{Epoch: 0}, {Epoch: 3, Offset: 400_000_000}, {Epoch: 4, Offset: 1_000_000_000}}
	if !slices.Equal(got.History, want) || k.reads > 100 {
		t.Errorf("%v after %d reads", got, k.reads)
	}
}

func TestHistoriesThatAreNotKnown(t *testing.T) {
	old := kept{batches: []head{{0, 0, 10}}, old: true}
	if got := old.history(election.Log{End: 10, Last: election.KnownEpoch(4)}); !strings.Contains(got.Silent, "without leader epochs") ||
		len(got.History) > 0 {
		t.Error(got)
	}
	for _, l := range []election.Log{{End: 10, Last: election.Epochs{Min: 1, Max: 2}}, {Start: 5, End: 5, Last: election.KnownEpoch(2)}} {
		if got := old.history(l); got.Silent != "" || len(got.History) > 0 {
			t.Error(got)
		}
	}
	refuses := answering(func(req kmsg.Request) kmsg.Response {
		resp, isFetch := req.ResponseKind().(*kmsg.FetchResponse)
		if !isFetch {
			return versions(false)
		}
		resp.ErrorCode = kerr.UnknownServerError.Code
		return resp
	})
	got := Measurer{Dial: refuses}.Histories(context.Background(), []Asked{{Log: election.Log{End: 10, Last: election.KnownEpoch(4)}}})
	if !strings.HasPrefix(got[0].Silent, "Fetch: ") {
		t.Error(got)
	}
}
