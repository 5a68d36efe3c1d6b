package replicalogs

import (
	"encoding/binary"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/partition"
)

// This file reads leader epochs from the headers of batches, for brokers before 2.7 and for logs that the leader epoch cache does not
// cover. A broker never sends a header alone, so each read costs a whole batch.

func (r *row) batchRead() read { return batchAt(r.ID, r.log.End-1, maxAnswer) }

// takeLastBatch takes the epoch of the last batch. A response without one is final only if the response was empty until then, because the
// broker leaves out batches that do not fit any more.
func (r *row) takeLastBatch(p *kmsg.FetchResponseTopicPartition, first bool) (served bool) {
	last, found := lastHead(p.RecordBatches)
	switch {
	case p.ErrorCode == kerr.OffsetMovedToTieredStorage.Code, p.ErrorCode == kerr.OffsetOutOfRange.Code:
		r.needs = sameEnd // the batch is remote, or was just deleted or truncated: only a range is known for the epoch
	case p.ErrorCode != 0:
		r.fail(refused(p.ErrorCode))
	case found:
		if r.needs = sameEnd; last.next == r.log.End {
			r.needs = nothing
		}
		if last.epoch >= 0 {
			r.lastEpochIs(last.epoch)
		}
	case first: // compaction has left no batch below the log's end
		r.needs = sameEnd
	default:
		return false
	}
	return true
}

// batch reads the batch with the given offset, or the next one if there is none.
func (c *conn) batch(id partition.ID, offset int64) (b head, found bool, err error) {
	got, err := c.fetchOne(batchFetchVersion, batchAt(id, offset, 1))
	if err != nil {
		return head{}, false, err
	}
	switch b, _, found = firstHead(got.RecordBatches); {
	case got.ErrorCode != 0:
		return head{}, false, errors.New(refused(got.ErrorCode))
	case found && b.epoch < 0:
		return head{}, false, errors.New("its batches have a format without leader epochs")
	}
	return b, found, nil
}

// head is the header of a batch.
type head struct {
	epoch      int32 // the leader epoch of the batch, -1 in the formats before 0.11
	base, next int64 // the batch's first offset, and the one after its last
}

// Offsets in a record batch; since 0.11 the same up to the magic byte.
const (
	atLength, atEpoch, atMagic = 8, 12, 16
	shortest                   = 17
	// atDelta, since 0.11, is the difference between the last and the first offset.
	atDelta, headerLen = 23, 61
)

// firstHead reads the header of the first batch, if that batch is complete.
func firstHead(raw []byte) (h head, rest []byte, found bool) {
	if len(raw) < shortest {
		return head{}, nil, false
	}
	size := int64(int32(binary.BigEndian.Uint32(raw[atLength:]))) + 12
	if size < shortest || size > int64(len(raw)) {
		return head{}, nil, false
	}
	base := int64(binary.BigEndian.Uint64(raw))
	h = head{epoch: -1, base: base, next: base + 1}
	if raw[atMagic] == 2 && size >= headerLen {
		h.epoch = int32(binary.BigEndian.Uint32(raw[atEpoch:]))
		h.next += int64(int32(binary.BigEndian.Uint32(raw[atDelta:])))
	}
	return h, raw[size:], true
}

// lastHead reads the header of the last complete batch.
func lastHead(raw []byte) (last head, found bool) {
	for h, rest, ok := firstHead(raw); ok; h, rest, ok = firstHead(rest) {
		last, found = h, true
	}
	return last, found
}
