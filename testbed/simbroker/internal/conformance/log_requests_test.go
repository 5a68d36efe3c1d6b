package conformance

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Replica ids of clients. Baton uses debugging for ListOffsets and OffsetForLeaderEpoch, and futureLocal for Fetch.
const consumer, debugging, futureLocal int32 = -1, -2, -3

const latest, earliest int64 = -1, -2

// logOf is a partition. Its methods create requests in the versions that Baton sends.
type logOf struct {
	topic  string
	number int32
}

func (l logOf) listOffsets(replica int32, timestamp int64) *kmsg.ListOffsetsRequest {
	p := kmsg.ListOffsetsRequestTopicPartition{Partition: l.number, CurrentLeaderEpoch: -1, Timestamp: timestamp}
	return &kmsg.ListOffsetsRequest{Version: 5, ReplicaID: replica,
		Topics: []kmsg.ListOffsetsRequestTopic{{Topic: l.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}}
}

func (l logOf) endOfEpoch(epoch int32) *kmsg.OffsetForLeaderEpochRequest {
	p := kmsg.OffsetForLeaderEpochRequestTopicPartition{Partition: l.number, CurrentLeaderEpoch: -1, LeaderEpoch: epoch}
	t := kmsg.OffsetForLeaderEpochRequestTopic{Topic: l.topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{p}}
	return &kmsg.OffsetForLeaderEpochRequest{Version: 3, ReplicaID: debugging, Topics: []kmsg.OffsetForLeaderEpochRequestTopic{t}}
}

// fetch reads up to a number of bytes from an offset, of this partition and of others of its topic.
func (l logOf) fetch(offset int64, bytes int32, others ...int32) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.ReplicaID, req.MaxBytes, req.SessionEpoch = 10, futureLocal, 16<<20, -1
	t := kmsg.FetchRequestTopic{Topic: l.topic}
	for _, n := range append([]int32{l.number}, others...) {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = n, offset, bytes
		t.Partitions = append(t.Partitions, p)
	}
	req.Topics = []kmsg.FetchRequestTopic{t}
	return req
}

// fetchEpoch claims to have more records of an epoch than any log, so that the broker says where the epoch ends.
func (l logOf) fetchEpoch(epoch int32) *kmsg.FetchRequest {
	req := l.fetch(math.MaxInt64, 1)
	req.Version, req.Topics[0].Partitions[0].LastFetchedEpoch = 12, epoch
	return req
}

// fetchAs is the Fetch of a follower or a consumer.
func (l logOf) fetchAs(replica int32, offset int64) *kmsg.FetchRequest {
	req := l.fetch(offset, 1<<20)
	req.Version, req.ReplicaID = 11, replica
	return req
}

// produce writes one batch of records whose values have a size.
func (l logOf) produce(acks int16, records, size int) *kmsg.ProduceRequest {
	const timestamp = 1_700_000_000_000
	b := kmsg.RecordBatch{PartitionLeaderEpoch: -1, Magic: 2, LastOffsetDelta: int32(records - 1), NumRecords: int32(records),
		FirstTimestamp: timestamp, MaxTimestamp: timestamp, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1}
	for i := range int32(records) {
		r := kmsg.Record{OffsetDelta: i, Value: make([]byte, size)}
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		b.Records = r.AppendTo(b.Records)
	}
	raw := b.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[8:], uint32(len(raw)-12))
	binary.BigEndian.PutUint32(raw[17:], crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
	p := kmsg.ProduceRequestTopicPartition{Partition: l.number, Records: raw}
	return &kmsg.ProduceRequest{Version: 7, Acks: acks, TimeoutMillis: 100,
		Topics: []kmsg.ProduceRequestTopic{{Topic: l.topic, Partitions: []kmsg.ProduceRequestTopicPartition{p}}}}
}

func (l logOf) deleteRecords(before int64) *kmsg.DeleteRecordsRequest {
	p := kmsg.DeleteRecordsRequestTopicPartition{Partition: l.number, Offset: before}
	return &kmsg.DeleteRecordsRequest{Version: 1, TimeoutMillis: 100,
		Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: l.topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{p}}}}
}

// write appends a batch that prepares a step.
func (r *run) write(l logOf, records, size int) { r.writeAt(r.as(superUser), l, records, size) }

func (r *run) writeAt(to client, l logOf, records, size int) {
	r.Helper()
	if answer := show(r.send(to, l.produce(1, records, size))); !strings.HasPrefix(answer, "at ") {
		r.Errorf("%s: Produce to %v: %s", r.script, l, answer)
	}
}

// fetchesEpochs reports whether the release has Fetch v12, which came with 2.7.
func (r release) fetchesEpochs() bool { return r.name >= "2.7" }
