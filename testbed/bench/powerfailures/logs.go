package main

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/testbed/kit/load"
)

// kind is the kind of an entry.
type kind int

const (
	fromClient kind = iota
	fromCoordinator
	commitMarker
	abortMarker
)

// entry is a record in a log.
type entry struct {
	// id is unique in the partition, also if an offset is used again after a loss. All records of a transaction have the same one.
	id       string
	kind     kind
	producer int64
}

// logs has one log of each partition: those on a broker's disk, or those of the leaders.
type logs map[load.Target][]entry

// disks has the logs of each broker.
type disks map[int]logs

func messageID(producer, number uint64) string {
	return fmt.Sprintf("message %d of producer %x", number, producer)
}

// readDisks reads all logs of all brokers, which may be running.
func readDisks(c cluster) (disks, error) {
	all := disks{}
	for id := 1; id <= brokers; id++ {
		b := c.Broker(id)
		all[b.ID()] = logs{}
		for _, t := range targets(topics...) {
			file, raw, err := b.Segment(t.Topic, t.Partition)
			if err != nil {
				return nil, err
			}
			if all[b.ID()][t], err = decode(t, raw); err != nil {
				return nil, fmt.Errorf("read %s: %w", file, err)
			}
		}
	}
	return all, nil
}

// decode returns the entries in the whole batches of a log's only segment.
func decode(t load.Target, segment []byte) (out []entry, err error) {
	options := kgo.ProcessFetchPartitionOpts{Topic: t.Topic, Partition: t.Partition, KeepControlRecords: true}
	read, _ := kgo.ProcessFetchPartition(options, &kmsg.FetchResponseTopicPartition{Partition: t.Partition, RecordBatches: segment},
		kgo.DefaultDecompressor(), nil)
	if read.Err != nil {
		return nil, read.Err
	}
	for i, r := range read.Records {
		if r.Offset != int64(i) { // The missing records would count as lost.
			return nil, fmt.Errorf("record %d has offset %d: want a log of one segment, without compaction", i, r.Offset)
		}
		out = append(out, entryOf(r))
	}
	return out, nil
}

func entryOf(r *kgo.Record) entry {
	e := entry{id: fmt.Sprintf("offset %d of leader epoch %d", r.Offset, r.LeaderEpoch), kind: fromCoordinator, producer: r.ProducerID}
	switch {
	case r.Attrs.IsControl():
		e.kind = abortMarker
		if kmsg.ControlRecordKeyType(binary.BigEndian.Uint16(r.Key[2:])) == kmsg.ControlRecordKeyTypeCommit { // after the key's version
			e.kind = commitMarker
		}
	case r.Topic == payments:
		e.kind, e.id = fromClient, string(r.Value)
	case r.Topic == orders || r.Topic == clicks:
		m, _ := load.MessageOf(r) // No other producer writes to these topics.
		e.kind, e.id = fromClient, messageID(m.Producer, m.Number)
	}
	return e
}
