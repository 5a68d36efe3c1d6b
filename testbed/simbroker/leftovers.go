package simbroker

import (
	"encoding/binary"
	"hash/crc32"
	"slices"

	"baton/partition"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Leftover is a log that a broker has kept, because it was offline when Kafka's controller removed its replica or deleted its topic.
type Leftover struct{ log *plog }

// ofDeletedTopic is the timestamp of the records of a deleted topic. Brokers can take such a record for one of a later topic with the same
// offset and leader epoch, and replicate it. Has does not.
const ofDeletedTopic int64 = 1

// LeftoverOfDeletedTopic returns a log with some committed records of one leader epoch. topicID is zero for a topic without an id.
func LeftoverOfDeletedTopic(topicID [16]byte, epoch int32, records int64) Leftover {
	one := kmsg.RecordBatch{Magic: 2, FirstTimestamp: ofDeletedTopic, MaxTimestamp: ofDeletedTopic, ProducerID: -1, ProducerEpoch: -1,
		FirstSequence: -1, NumRecords: 1, Records: (&kmsg.Record{Length: 6}).AppendTo(nil)}
	raw := one.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[atLength:], uint32(len(raw)-atEpoch))
	binary.BigEndian.PutUint32(raw[atChecksum:], crc32.Checksum(raw[atAttributes:], crc32.MakeTable(crc32.Castagnoli)))
	l := &plog{topicID: topicID, flushed: records, checkpoint: records}
	for offset := range records {
		b := batch{maxTimestamp: ofDeletedTopic, raw: slices.Clone(raw)}
		b.place(offset, epoch)
		l.append(b)
	}
	return Leftover{l}
}

// CopyLog returns a log as the broker would leave it if it stopped now. ok is false if there is none.
func (b *Broker) CopyLog(id partition.ID) (copied Leftover, ok bool) {
	copied = readDisk(b, func(d *Disk) Leftover {
		original, _ := d.find(id)
		if original == nil {
			return Leftover{}
		}
		l := &plog{start: original.start, topicID: original.topicID, flushed: original.end(), checkpoint: original.checkpoint}
		for _, b := range original.batches {
			l.append(b)
		}
		return Leftover{l}
	})
	return copied, copied.log != nil
}

// Keep gives a broker a leftover, unless it has a log of that partition. A running broker acts as if it had found the log at its start.
func (b *Broker) Keep(id partition.ID, l Leftover) (kept bool) {
	return readDisk(b, func(d *Disk) bool {
		if existing, _ := d.find(id); existing != nil || d.usable() == nil {
			return false
		}
		d.usable().logs[id] = l.log
		return true
	})
}

// RemoveLeftover deletes a log that a running broker has not opened for a replica, like an operator who removes its directory.
func (b *Broker) RemoveLeftover(id partition.ID) bool {
	removed, _ := inspect(b, func(p *process) bool {
		l, dir := p.opts.Disk.find(id)
		if r := p.parts[id]; l == nil || r != nil && r.log != nil {
			return false
		}
		delete(dir.logs, id)
		return true
	})
	return removed
}

// HasLogOfDeletedTopic reports whether a log begins with a record of LeftoverOfDeletedTopic.
func (b *Broker) HasLogOfDeletedTopic(id partition.ID) bool {
	return readDisk(b, func(d *Disk) bool {
		l, _ := d.find(id)
		return l != nil && len(l.batches) > 0 && l.batches[0].maxTimestamp == ofDeletedTopic
	})
}

// TopicID returns the id in the partition.metadata of a log. It is zero if there is no such file.
func (b *Broker) TopicID(id partition.ID) [16]byte {
	return readDisk(b, func(d *Disk) (topicID [16]byte) {
		if l, _ := d.find(id); l != nil {
			topicID = l.topicID
		}
		return topicID
	})
}
