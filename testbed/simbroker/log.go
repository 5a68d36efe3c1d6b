package simbroker

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"
)

// noEpoch is an unknown leader epoch, -1 as on the wire.
const noEpoch int32 = -1

// plog is one replica's log: the record batches, and the leader epochs with their start offsets (KIP-101).
type plog struct {
	start      int64 // the log start offset; the batches below it remain, like segments that retention has not deleted yet
	batches    []batch
	epochs     []epochStart
	producers  map[int64]*producerState
	open       map[int64]openTransaction // by producer id
	topicID    [16]byte                  // partition.metadata, 2.8+
	flushed    int64                     // a power loss removes the records from this offset on
	checkpoint int64                     // the high watermark on disk
	missing    int64                     // the bytes of old records that it still has to copy (old_records.go)
}

// batch is one record batch. raw begins with the base offset.
type batch struct {
	base, last   int64
	epoch        int32
	maxTimestamp int64
	raw          []byte
}

// Record identifies a record by offset and leader epoch. If two logs have the same Record, they are equal up to it.
type Record struct {
	Epoch  int32
	Offset int64
}

// After reports whether a record was written after another one.
func (r Record) After(other Record) bool {
	return r.Epoch > other.Epoch || r.Epoch == other.Epoch && r.Offset > other.Offset
}

type epochStart struct {
	epoch int32
	start int64
}

// end is the log end offset: the offset of the next record.
func (l *plog) end() int64 {
	if n := len(l.batches); n > 0 {
		return l.batches[n-1].last + 1
	}
	return l.start
}

// size returns the bytes of all batches.
func (l *plog) size() (bytes int64) {
	for i := range l.batches {
		bytes += int64(len(l.batches[i].raw))
	}
	return bytes
}

// covers reports whether a Fetch may begin at an offset.
func (l *plog) covers(offset int64) bool { return l.start <= offset && offset <= l.end() }

// lastEpoch is the epoch of the newest entry, noEpoch if there is none.
func (l *plog) lastEpoch() int32 {
	if n := len(l.epochs); n > 0 {
		return l.epochs[n-1].epoch
	}
	return noEpoch
}

// startEpoch adds an epoch that starts at the log end. A new leader does this before it writes records.
func (l *plog) startEpoch(epoch int32) { l.noteEpoch(epoch, l.end()) }

func (l *plog) noteEpoch(epoch int32, start int64) {
	if epoch <= l.lastEpoch() {
		return
	}
	// Remove epochs with the same start offset, because they have no records.
	l.epochs = slices.DeleteFunc(l.epochs, func(e epochStart) bool { return e.start >= start })
	l.epochs = append(l.epochs, epochStart{epoch, start})
}

// endOf returns the end offset of an epoch. If the log does not have the epoch, actual is the largest lower one. found is false if the
// epoch is above all known ones.
func (l *plog) endOf(epoch int32) (actual int32, end int64, found bool) {
	if epoch == noEpoch || len(l.epochs) == 0 {
		return noEpoch, -1, false
	}
	if epoch == l.lastEpoch() {
		return epoch, l.end(), true
	}
	next := slices.IndexFunc(l.epochs, func(e epochStart) bool { return e.epoch > epoch })
	switch next {
	case -1:
		return noEpoch, -1, false
	case 0: // before the first epoch of the log
		return epoch, l.epochs[0].start, true
	}
	return l.epochs[next-1].epoch, l.epochs[next].start, true
}

// truncate removes all records from an offset on. If the offset is within a batch, the whole batch is removed, like in Kafka.
func (l *plog) truncate(to int64) {
	n := len(l.batches)
	for n > 0 && l.batches[n-1].last >= to {
		n--
	}
	clear(l.batches[n:])
	l.batches, l.start = l.batches[:n], min(l.start, to)
	end := l.end()
	l.start = min(l.start, end)
	l.dropEmptyEpochs()
	l.flushed = min(l.flushed, end)
	l.producers, l.open = nil, nil
	for i := range l.batches {
		l.storeProducer(&l.batches[i])
	}
}

// dropEmptyEpochs removes an epoch that starts at the log end: a leader adds its epoch even if it writes no records. Kafka does this when
// it truncates a log, and when it loads one.
func (l *plog) dropEmptyEpochs() {
	end := l.end()
	l.epochs = slices.DeleteFunc(l.epochs, func(e epochStart) bool { return e.start >= end })
}

// purge raises the start offset. The epoch that covers the new start begins there, and older ones are forgotten.
func (l *plog) purge(before int64) {
	if before <= l.start {
		return
	}
	l.start = before
	for len(l.epochs) > 1 && l.epochs[1].start <= before {
		l.epochs = l.epochs[1:]
	}
	if len(l.epochs) > 0 {
		l.epochs[0].start = max(l.epochs[0].start, before)
	}
}

// append adds a batch at the log end, and stores its epoch and producer state.
func (l *plog) append(b batch) {
	l.noteEpoch(b.epoch, max(b.base, l.start))
	l.batches = append(l.batches, b)
	l.storeProducer(&b)
}

// find returns the index of the first batch whose last offset is at least this offset.
func (l *plog) find(offset int64) int {
	i, _ := slices.BinarySearchFunc(l.batches, offset, func(b batch, o int64) int { return cmp.Compare(b.last, o) })
	return i
}

// has reports whether a record is in the log. No client can read one below the start, although its batch is still there.
func (l *plog) has(r Record) bool {
	i := l.find(r.Offset)
	return r.Offset >= l.start && i < len(l.batches) && l.batches[i].base <= r.Offset && l.batches[i].epoch == r.Epoch &&
		l.batches[i].maxTimestamp != ofDeletedTopic
}

// read returns at most maxBytes of the batches from an offset up to a bound. As in Kafka, the last batch may be incomplete, but not the
// first one: with atLeastOne it may exceed maxBytes, and otherwise it is left out.
func (l *plog) read(from, upTo int64, maxBytes int32, atLeastOne bool) []byte {
	out := []byte{}
	for i := l.find(from); i < len(l.batches) && l.batches[i].last < upTo; i++ {
		raw, room := l.batches[i].raw, int(maxBytes)-len(out)
		switch {
		case len(raw) <= room:
			out = append(out, raw...)
		case len(out) > 0:
			return append(out, raw[:room]...)
		case atLeastOne:
			return slices.Clone(raw)
		default:
			return out
		}
	}
	return out
}

// Positions of fields in a record batch of format v2.
const (
	batchHeader    = 61
	atLength       = 8
	atEpoch        = 12
	atMagic        = 16
	atChecksum     = 17
	atAttributes   = 21
	atLastDelta    = 23
	atMaxTimestamp = 35
	atProducerID   = 43
	atProducer     = 51
	atSequence     = 53
)

var errCorrupt = errors.New("not a record batch of format v2")

// wholeBatches removes an incomplete batch from the end of a Fetch response.
func wholeBatches(raw []byte) []byte {
	n := 0
	for n+atEpoch <= len(raw) {
		next := n + atEpoch + int(binary.BigEndian.Uint32(raw[n+atLength:]))
		if next > len(raw) {
			break
		}
		n = next
	}
	return raw[:n]
}

// parseBatches splits a record set. It copies the bytes, because the base offset and the leader epoch are written into them.
func parseBatches(raw []byte) (out []batch, err error) {
	for len(raw) > 0 {
		if len(raw) < batchHeader {
			return nil, errCorrupt
		}
		size := int(int32(binary.BigEndian.Uint32(raw[atLength:]))) + 12
		if size < batchHeader || size > len(raw) || raw[atMagic] != 2 {
			return nil, errCorrupt
		}
		b := batch{raw: slices.Clone(raw[:size])}
		b.base = int64(binary.BigEndian.Uint64(b.raw))
		b.last = b.base + b.lastDelta()
		b.epoch = int32(binary.BigEndian.Uint32(b.raw[atEpoch:]))
		b.maxTimestamp = int64(binary.BigEndian.Uint64(b.raw[atMaxTimestamp:]))
		if b.last < b.base {
			return nil, errCorrupt
		}
		out, raw = append(out, b), raw[size:]
	}
	return out, nil
}

func (b *batch) lastDelta() int64 { return int64(int32(binary.BigEndian.Uint32(b.raw[atLastDelta:]))) }

// place sets a batch's base offset and leader epoch. The checksum does not cover them.
func (b *batch) place(base int64, epoch int32) {
	b.base, b.last, b.epoch = base, base+b.lastDelta(), epoch
	binary.BigEndian.PutUint64(b.raw, uint64(base))
	binary.BigEndian.PutUint32(b.raw[atEpoch:], uint32(epoch))
}
