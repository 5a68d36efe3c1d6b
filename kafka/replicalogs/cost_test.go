package replicalogs

import (
	"encoding/binary"
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/partition/election"
)

const usual = "0…10 epoch 7"

// alike gives a broker n logs that are measured as usual.
func alike(n int, b *broker) *broker {
	last := batch(7, 2)
	binary.BigEndian.PutUint32(last[atDelta:], 9)
	b.held = slices.Repeat([]held{{end: 10, first: 2, cache: cacheOf(2, 0, 7, 4), last: last}}, n)
	return b
}

// outcomes measures a broker's logs, and counts each result.
func outcomes(b *broker) map[string]int {
	count := map[string]int{}
	for _, m := range measureOne(b, 9) {
		count[text(m)]++
	}
	return count
}

func TestCostOfAThousandLogs(t *testing.T) {
	for name, c := range map[string]struct {
		broker            broker
		requests, batches int
	}{
		"batches of 1 MB on a cold disk":    {broker{batchSize: 1 << 20, seek: time.Second}, 7, 0},
		"old broker, small batches":         {broker{old: true, batchSize: 100}, 9, 1000},
		"old broker, batches of 70 kB":      {broker{old: true, batchSize: 70_000}, 10, 1000},
		"old broker, batches of 1 MB":       {broker{old: true, batchSize: 1 << 20}, 66, 1000},
		"old broker, batches of 20 MB":      {broker{old: true, batchSize: 20 << 20}, 1003, 1000},
		"old broker, 12 ms for each batch":  {broker{old: true, seek: 12 * time.Millisecond}, 13, 1000},
		"quota for 300 logs in a response":  {broker{quota: 300}, 21, 0},
		"old broker, quota for 300 batches": {broker{old: true, quota: 300}, 14, 2000},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := alike(1000, &c.broker)
			if got := outcomes(b); got[usual] != 1000 || b.requests > c.requests || b.batches > c.batches || b.impatient {
				t.Errorf("%s: %v with %d requests and %d batches; impatient: %v", name, got, b.requests, b.batches, b.impatient)
			}
		})
	}
}

func TestEmptyLogsNeedOneRequest(t *testing.T) {
	b := &broker{held: make([]held, 1000)}
	if got := outcomes(b); got["0…0 epoch -1"] != 1000 || b.requests != 1 {
		t.Errorf("%v with %d requests", got, b.requests)
	}
}

func TestFinishedLogsAreKept(t *testing.T) {
	for name, c := range map[string]struct {
		broker   broker
		finished int // at least
		reason   string
	}{
		"a request hangs":                {broker{hangsAt: 8}, 1000, "no answer within 5s"},
		"old broker, a request hangs":    {broker{old: true, hangsAt: 6}, 96, "no answer within 5s"},
		"old broker, a very slow disk":   {broker{old: true, seek: 100 * time.Millisecond}, 128, "no answer in time"},
		"old broker, a low quota":        {broker{old: true, quota: 20, seek: 50 * time.Millisecond}, 100, errThrottled.Error()},
		"other clients use up the quota": {broker{quota: -1}, 0, errThrottled.Error()},
	} {
		synctest.Test(t, func(t *testing.T) {
			begun := time.Now()
			got := outcomes(alike(2000, &c.broker))
			if got[usual] < c.finished || got[usual]+got[c.reason] != 2000 || got[c.reason] == 0 || time.Since(begun) > 15*time.Second {
				t.Errorf("%s: %v after %s", name, got, time.Since(begun))
			}
			time.Sleep(time.Hour) // until the fake broker has ended its request
		})
	}
}

// TestEpochSearch: for any cache, the search finds the epoch of the last record, or says that the cache does not have it.
func TestEpochSearch(t *testing.T) {
	rnd := rand.New(rand.NewPCG(3, 4))
	for range 20_000 {
		// The first entry is after the log's start in some caches, and the last one has no records in some.
		cache := election.History{{Epoch: rnd.Int32N(2) * rnd.Int32N(300), Offset: rnd.Int64N(2)}}
		for range rnd.IntN(5) {
			last := cache[len(cache)-1]
			cache = append(cache, election.EpochEntry{Epoch: last.Epoch + 1 + rnd.Int32N(1<<rnd.IntN(8)), Offset: last.Offset + 1})
		}
		newest := cache[len(cache)-1]
		r := row{Partition: Partition{Epoch: rnd.Int32N(2*newest.Epoch + 2)}, log: election.Log{End: max(newest.Offset+rnd.Int64N(2), 1)}}
		first, want := int32(-1), int32(-1)
		for _, e := range cache {
			if e.Offset == 0 {
				first = e.Epoch
			}
			if e.Offset < r.log.End {
				want = e.Epoch
			}
		}
		r.takeStart(0, first)
		for requests := 0; r.needs == cachedEpoch; requests++ {
			if requests > 2*bits.Len32(uint32(max(r.Epoch, newest.Epoch)))+3 {
				t.Fatalf("%v, end %d, epoch %d: %d requests", cache, r.log.End, r.Epoch, requests)
			}
			a := kmsg.NewFetchResponseTopicPartition()
			fromCache(&a, cache, r.log.End, r.epochRead().epoch)
			r.takeEpochEnd(&a)
		}
		provable := want > 0 || want == 0 && first == 0
		if provable != (r.needs == nothing) || provable && r.log.Last != election.KnownEpoch(want) {
			t.Fatalf("%v, end %d, epoch %d: found %v, need %d, want %d", cache, r.log.End, r.Epoch, r.log.Last, r.needs, want)
		}
	}
}

func TestBusyLogsNeedFewRequestsAfterManyEpochs(t *testing.T) {
	for last := int32(997); last <= 1000; last++ {
		b := &broker{held: []held{{end: 10, cache: cacheOf(0, 0, last, 4)}}}
		if got := measureOne(b, 1000)[0]; got.Log == nil || got.Log.Last != election.KnownEpoch(last) || b.requests > 7 {
			t.Errorf("last epoch %d: %s with %d requests", last, text(got), b.requests)
		}
	}
}
