package replicalogs

import (
	"context"
	"slices"

	"baton/internal/parallel"
	"baton/partition"
	"baton/partition/election"
)

// Asked is a measured log whose leader epochs are to be read.
type Asked struct {
	Addr string
	ID   partition.ID
	Log  election.Log
}

// Heard are the newest epochs of a log, or the reason why they are unknown.
type Heard struct {
	History election.History
	Silent  string // why History is incomplete; empty if it is complete or has Depth epochs
}

// Depth is how many epochs of a log are searched for.
const Depth = 8

// connsForHistories is how many connections to one broker read histories at a time.
const connsForHistories = 4

// Histories finds the start offsets of each log's newest epochs. From 2.7 on, that takes one request without records for each epoch. On
// older brokers it is a binary search over batches, because epochs grow with offsets: about 30 reads for an epoch in a log of a billion
// records. Logs that are finished before the time is over keep their results.
func (m Measurer) Histories(ctx context.Context, asked []Asked) []Heard {
	var shares [][]int // the indexes of the logs that share a connection
	byAddr := map[string][]int{}
	for i, a := range asked {
		if !a.Log.IsEmpty() && a.Log.Last.Known() {
			byAddr[a.Addr] = append(byAddr[a.Addr], i)
		}
	}
	for _, logs := range byAddr {
		shares = slices.AppendSeq(shares, slices.Chunk(logs, (len(logs)+connsForHistories-1)/connsForHistories))
	}
	out := make([]Heard, len(asked))
	parallel.For(len(shares), atOnce, func(share int) {
		ctx, cancel := context.WithTimeout(ctx, timeoutsForAll*m.timeout())
		defer cancel()
		c := m.connTo(ctx, asked[shares[share][0]].Addr)
		defer c.close()
		for _, i := range shares[share] {
			var err error
			if out[i].History, err = c.newestEpochs(asked[i]); err != nil {
				out[i].Silent = err.Error()
			}
		}
	})
	return out
}

// newestEpochs searches from the newest epoch to the start of the log. After an error, it returns the epochs that it has found.
func (c *conn) newestEpochs(a Asked) (found election.History, err error) {
	before := head{epoch: a.Log.Last.Max, next: a.Log.End} // what is known of its last batch
	for older := true; older && len(found) < Depth; {
		var first int64
		epoch, end := before.epoch, min(before.next, a.Log.End)
		if first, before, older, err = c.begins(a, epoch, end); err != nil || first == end {
			break
		}
		found = append(found, election.EpochEntry{Epoch: epoch, Offset: first})
	}
	slices.Reverse(found)
	return found, err
}

// begins returns the first offset of the newest epoch below end, and the batch before it, if there is one. first is end if the log has no
// record of the epoch.
func (c *conn) begins(a Asked, epoch int32, end int64) (first int64, before head, older bool, err error) {
	if e, known, err := c.cachedEnd(a.ID, epoch-1); known || err != nil {
		first = min(max(e.end, a.Log.Start), end)
		return first, head{epoch: e.epoch, next: first}, first > a.Log.Start, err
	}
	lo, hi := a.Log.Start, end
	first = end
	for lo < hi {
		mid := lo + (hi-lo)/2
		b, found, err := c.batch(a.ID, mid)
		switch {
		case err != nil:
			return 0, head{}, false, err
		case !found || b.base >= end: // no batch from here on, because of compaction
			hi = mid
		case b.epoch < epoch:
			lo, before, older = max(b.next, mid+1), b, true
		default:
			hi = mid
			first = max(min(first, b.base), a.Log.Start)
			if b.base < mid { // but not below the start of the log, which may be within a batch
				hi = max(b.base, lo)
			}
		}
	}
	return first, before, older, nil
}
