package measure

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/internal/parallel"
	"baton/partition"
	"baton/recovery"
)

// Asked is a measured log whose leader epochs are to be read.
type Asked struct {
	Addr string
	ID   partition.ID
	Log  recovery.Log
}

// Heard are the newest epochs of a log, or the reason why they are unknown.
type Heard struct {
	History recovery.History
	Silent  string // "" if History is complete or has Depth epochs
}

// Depth is how many epochs of a log are searched for.
const Depth = 8

// Histories finds the start offsets of each log's newest epochs. It uses a binary search, because epochs grow with offsets. Each step reads the
// header of one batch. In a log of a billion records, this takes about 30 reads for an epoch.
func (m Measurer) Histories(ctx context.Context, asked []Asked) []Heard {
	out := make([]Heard, len(asked))
	parallel.For(len(asked), atOnce, func(i int) { out[i] = m.history(ctx, asked[i]) })
	return out
}

func (m Measurer) history(ctx context.Context, a Asked) (out Heard) {
	if a.Log.Start >= a.Log.End || !a.Log.Last.Known() {
		return Heard{}
	}
	timeout := m.timeout()
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c, err := m.open(ctx, a.Addr)
	if err == nil {
		defer c.close()
		out.History, err = c.epochs(a)
	}
	switch {
	case ctx.Err() != nil:
		out.Silent = fmt.Sprintf("no answer within %s", timeout)
	case err != nil:
		out.Silent = err.Error()
	}
	return out
}

// epochs searches from the newest epoch to the start of the log. After an error, it returns the epochs that it has found.
func (c *conn) epochs(a Asked) (found recovery.History, err error) {
	before := head{epoch: a.Log.Last.Max, next: a.Log.End} // what is known of its last batch
	for known := true; known && len(found) < Depth; {
		var first int64
		epoch := before.epoch
		if first, before, known, err = c.begins(a, epoch, min(before.next, a.Log.End)); err != nil {
			break
		}
		found = append(found, recovery.EpochEntry{Epoch: epoch, Offset: first})
	}
	slices.Reverse(found)
	return found, err
}

// begins returns the first offset of the newest epoch below end, and the batch before it, if there is one.
func (c *conn) begins(a Asked, epoch int32, end int64) (first int64, before head, older bool, err error) {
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

// batch reads the batch with the given offset, or the next one if there is none.
func (c *conn) batch(id partition.ID, offset int64) (b head, found bool, err error) {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.ReplicaID, req.MaxBytes, req.SessionEpoch = fetchVersion, futureLocal, maxAnswer, -1
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = id.Number, offset, 1 // the first batch is always complete
	req.Topics = []kmsg.FetchRequestTopic{{Topic: id.Topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp, err := c.ask(req)
	if err != nil {
		return head{}, false, err
	}
	f := resp.(*kmsg.FetchResponse)
	switch {
	case f.ErrorCode != 0:
		return head{}, false, errors.New("Fetch: " + refused(f.ErrorCode))
	case len(f.Topics) != 1 || len(f.Topics[0].Partitions) != 1:
		return head{}, false, errors.New("its response does not contain the partition")
	}
	got := &f.Topics[0].Partitions[0]
	switch b, found = firstBatch(got.RecordBatches); {
	case got.ErrorCode != 0:
		return head{}, false, errors.New(refused(got.ErrorCode))
	case found && b.epoch < 0:
		return head{}, false, errors.New("its batches have a format without leader epochs")
	}
	return b, found, nil
}

// head is the header of a batch.
type head struct {
	epoch      int32
	base, next int64 // its first offset, and the one after its last
}

// firstBatch reads the header of the first batch. The epoch is -1 in formats without epochs.
func firstBatch(raw []byte) (head, bool) {
	switch {
	case len(raw) < atDelta+4:
		return head{}, false
	case raw[atMagic] != 2:
		return head{epoch: -1}, true
	}
	base := int64(binary.BigEndian.Uint64(raw))
	return head{epoch: int32(binary.BigEndian.Uint32(raw[atEpoch:])), base: base, next: base + int64(int32(binary.BigEndian.Uint32(raw[atDelta:]))) + 1}, true
}
