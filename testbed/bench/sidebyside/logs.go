package main

import (
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/kafka/wire"
)

// Replica ids of readers that every replica serves up to its log end, whether it leads or not.
const (
	debuggingConsumer = -2 // ListOffsets
	futureReplica     = -3 // Fetch
)

const (
	logEnd       = 1000     // log end offset of every replica, unless it lost records
	lost         = 100      // how many records a damaged replica has lost
	newestFrom   = 500      // the first record of the newest leader epoch
	batchRecords = 100      // records in each batch
	batchBytes   = 16 << 10 // the default batch.size of producers
)

// replicaLogs answers what a broker answers about the logs of its replicas. Only replicas that a LeaderAndIsr has named since the
// broker started have an open log. The logs are computed and not stored: each has records 0 to logEnd. Those below newestFrom were
// written in leader epoch 0, and the others in the epoch newest.
type replicaLogs struct {
	layout *layout
	id     int32

	mu       sync.Mutex
	replicas []replica // by partition
	// damaged is the setting -damaged once the broker has crashed, 0 before: in every so many-th partition the preferred replica has
	// lost its newest records.
	damaged int
	newest  int32
	// copying is when a job began; zero: none runs.
	copying time.Time
}

type replica struct {
	epoch int32 // newest leader epoch that the broker was sent with a leader; -1: none
	open  bool
	leads bool
}

// restart forgets which logs are open.
func (l *replicaLogs) restart(damaged int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.replicas, l.damaged = nil, damaged
}

// writtenIn sets the leader epoch of the newest records.
func (l *replicaLogs) writtenIn(epoch int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.newest = epoch
}

// repair gives damaged replicas their records back, as replication does in time.
func (l *replicaLogs) repair() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.damaged = 0
}

// opening takes in the partitions of one LeaderAndIsr. The caller holds l.mu until the whole request has been visited.
func (l *replicaLogs) opening() visitor {
	var from, count int
	return visitor{
		topic: func(name, _ []byte, _ int) {
			if from, count = l.layout.find(name); from+count > len(l.replicas) {
				l.replicas = append(l.replicas, make([]replica, l.layout.total()-len(l.replicas))...)
			}
		},
		partition: func(number int32, h sentState) {
			if int(number) >= count {
				return
			}
			// A state without a leader only opens the log. A broker that reported its epoch would look as if ZooKeeper had been restored.
			if r := &l.replicas[from+int(number)]; h.leader >= 0 {
				*r = replica{epoch: h.epoch, open: true, leads: h.leader == l.id}
			} else if !r.open {
				*r = replica{epoch: -1, open: true}
			}
		},
	}
}

// deleted closes a log.
func (l *replicaLogs) deleted(topic string, number int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if from, count := l.layout.find([]byte(topic)); int(number) < count && from+int(number) < len(l.replicas) {
		l.replicas[from+int(number)] = replica{}
	}
}

// find returns the log end offset of a replica, or the error of a broker that does not serve the reader.
func (l *replicaLogs) find(topic string, number int32, anyReplica bool) (r replica, end int64, code int16) {
	from, count := l.layout.find([]byte(topic))
	i := from + int(number)
	if number < 0 || int(number) >= count || i >= len(l.replicas) || !l.replicas[i].open {
		return r, 0, kerr.UnknownTopicOrPartition.Code
	}
	if r = l.replicas[i]; !r.leads && !anyReplica {
		return r, 0, kerr.NotLeaderForPartition.Code
	}
	end = logEnd
	if l.damaged > 0 && i%l.damaged == 0 && l.layout.first(i) == l.id {
		end -= lost
	}
	return r, end, 0
}

// describeLogDirs reports all open logs, so that Baton measures the load during each scenario, as it does with real brokers.
func (l *replicaLogs) describeLogDirs(h wire.RequestHeader) []byte {
	l.mu.Lock()
	replicas := slices.Clone(l.replicas) // a LeaderAndIsr does not wait for the response
	copied := copiedSince(l.copying)
	l.mu.Unlock()
	dir := kmsg.DescribeLogDirsResponseDir{Dir: "/data", TotalBytes: -1, UsableBytes: -1}
	for i, r := range replicas {
		if !r.open {
			continue
		}
		topic, number := l.layout.partition(i)
		if n := len(dir.Topics); n == 0 || dir.Topics[n-1].Topic != topic {
			dir.Topics = append(dir.Topics, kmsg.DescribeLogDirsResponseDirTopic{Topic: topic})
		}
		t := &dir.Topics[len(dir.Topics)-1]
		p := kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: int32(number), Size: logBytes}
		if !l.layout.has(i, l.id) {
			p.Size = copied
		}
		t.Partitions = append(t.Partitions, p)
	}
	resp := &kmsg.DescribeLogDirsResponse{Version: h.Version, Dirs: []kmsg.DescribeLogDirsResponseDir{dir}}
	return wire.AppendResponse(nil, h.CorrelationID, resp)
}

func (l *replicaLogs) listOffsets(h wire.RequestHeader, body []byte) ([]byte, error) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version = h.Version
	if err := req.ReadFrom(body); err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	resp := kmsg.NewPtrListOffsetsResponse()
	resp.Version = h.Version
	for _, t := range req.Topics {
		topic := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			one := kmsg.NewListOffsetsResponseTopicPartition()
			one.Partition, one.Offset = p.Partition, -1
			r, end, code := l.find(t.Topic, p.Partition, req.ReplicaID == debuggingConsumer)
			switch one.ErrorCode = code; {
			case code != 0:
			case p.Timestamp == -1: // latest
				one.Offset, one.LeaderEpoch = end, r.epoch
			default: // earliest; no scenario has records with other timestamps
				one.Offset, one.LeaderEpoch = 0, 0
			}
			topic.Partitions = append(topic.Partitions, one)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return wire.AppendResponse(nil, h.CorrelationID, resp), nil
}

// epochEnd looks into the leader epoch cache: it returns the newest epoch up to the requested one, and where that ends. Both are -1 for an
// epoch above the newest one. The cache of a leader has its own epoch, too.
func (l *replicaLogs) epochEnd(r replica, end int64, asked int32) (epoch int32, offset int64) {
	switch {
	case asked < 0:
	case asked < l.newest:
		return 0, newestFrom
	case asked == l.newest, r.leads && asked < r.epoch:
		return l.newest, end
	case r.leads && asked == r.epoch:
		return asked, end
	}
	return -1, -1
}

func (l *replicaLogs) offsetForLeaderEpoch(h wire.RequestHeader, body []byte) ([]byte, error) {
	req := kmsg.OffsetForLeaderEpochRequest{Version: h.Version}
	if err := req.ReadFrom(body); err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	resp := &kmsg.OffsetForLeaderEpochResponse{Version: h.Version}
	for _, t := range req.Topics {
		topic := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			r, end, code := l.find(t.Topic, p.Partition, false)
			one := kmsg.OffsetForLeaderEpochResponseTopicPartition{Partition: p.Partition, ErrorCode: code, LeaderEpoch: -1, EndOffset: -1}
			if code == 0 {
				one.LeaderEpoch, one.EndOffset = l.epochEnd(r, end, p.LeaderEpoch)
			}
			topic.Partitions = append(topic.Partitions, one)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return wire.AppendResponse(nil, h.CorrelationID, resp), nil
}

// fetch returns at most one batch of each log. Only the first one of the response may exceed the limits.
func (l *replicaLogs) fetch(h wire.RequestHeader, body []byte) ([]byte, error) {
	req := kmsg.NewPtrFetchRequest()
	req.Version = h.Version
	if err := req.ReadFrom(body); err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	resp := kmsg.NewPtrFetchResponse()
	resp.Version = h.Version
	left := req.MaxBytes
	for _, t := range req.Topics {
		topic := kmsg.FetchResponseTopic{Topic: t.Topic, Partitions: make([]kmsg.FetchResponseTopicPartition, 0, len(t.Partitions))}
		for i := range t.Partitions {
			p := &t.Partitions[i]
			one := l.fetchOne(t.Topic, p, req.ReplicaID, left == req.MaxBytes || batchBytes <= min(left, p.PartitionMaxBytes))
			left -= int32(len(one.RecordBatches))
			topic.Partitions = append(topic.Partitions, one)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return wire.AppendResponse(nil, h.CorrelationID, resp), nil
}

func (l *replicaLogs) fetchOne(topic string, p *kmsg.FetchRequestTopicPartition, reader int32, fits bool) kmsg.FetchResponseTopicPartition {
	one := kmsg.NewFetchResponseTopicPartition()
	one.Partition, one.HighWatermark = p.Partition, -1
	r, end, code := l.find(topic, p.Partition, reader == futureReplica)
	epoch, ends := l.epochEnd(r, end, p.LastFetchedEpoch)
	switch one.ErrorCode = code; {
	case code != 0:
		return one
	case epoch >= 0 && (epoch < p.LastFetchedEpoch || ends < p.FetchOffset):
		one.DivergingEpoch.Epoch, one.DivergingEpoch.EndOffset = epoch, ends
	case epoch < 0 && p.LastFetchedEpoch >= 0, p.FetchOffset < 0, p.FetchOffset > end:
		one.ErrorCode = kerr.OffsetOutOfRange.Code
		return one
	case p.FetchOffset < end && fits:
		one.RecordBatches = l.batchAt(p.FetchOffset)
	}
	one.HighWatermark, one.LastStableOffset, one.LogStartOffset = end, end, 0
	return one
}

// batchAt returns the batch with an offset. It has a header and the right size; no controller reads its records.
func (l *replicaLogs) batchAt(offset int64) []byte {
	const atLength, atEpoch, atMagic, atLastDelta = 8, 12, 16, 23
	b := make([]byte, batchBytes)
	binary.BigEndian.PutUint64(b, uint64(offset-offset%batchRecords))
	binary.BigEndian.PutUint32(b[atLength:], batchBytes-atEpoch)
	if offset >= newestFrom {
		binary.BigEndian.PutUint32(b[atEpoch:], uint32(l.newest))
	}
	b[atMagic] = 2
	binary.BigEndian.PutUint32(b[atLastDelta:], batchRecords-1)
	return b
}
