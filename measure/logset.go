package measure

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/partition"
	"baton/recovery"
)

const (
	latest, earliest int64 = -1, -2

	debugging   int32 = -2 // a consumer that followers also serve, up to the log's end
	futureLocal int32 = -3 // a reader within the broker, the same

	listOffsetsVersion int16 = 5  // of 2.3; the latest that 2.4 has
	fetchVersion       int16 = 10 // of 2.1: topics by name, no rack, the newest batch format

	// batchShare is how many bytes of a log's end are read. Most batches are smaller. The first batch of a response is always complete.
	batchShare = 64 << 10
	maxAnswer  = 16 << 20
)

// logSet has the results for some logs of one broker.
type logSet struct {
	rows  []row
	at    map[partition.ID]int
	asked int // requests
}

type row struct {
	Partition
	Measured // without Log, which is log if the measurement succeeds
	log      recovery.Log
	done     bool // the epoch of the last record is as exact as it can be
	// settled: the last batch ends at the log's end, so the log has not grown, and no more requests are needed.
	settled bool
	// answered is the last request with a result for the log.
	answered int
}

func newLogSet(logs []Partition) *logSet {
	s := &logSet{rows: make([]row, 0, len(logs)), at: make(map[partition.ID]int, len(logs))}
	for i, l := range logs {
		s.rows, s.at[l.ID] = append(s.rows, row{Partition: l}), i
	}
	return s
}

// fill reads the ends and the last batches, which is enough for most logs. For the others, it reads the starts, the last batches, and the ends
// again. A log that has grown meanwhile belongs to a follower that is fetching, so its end cannot be compared.
func (s *logSet) fill(c *conn) error {
	if err := s.offsets(c, latest, func(r *row, offset int64, epoch int32) {
		r.log.End, r.WasSent, r.Sent = offset, epoch >= 0, max(epoch, 0)
	}); err != nil {
		return err
	}
	if s.open() > 0 {
		if err := s.lastBatches(c, true); err != nil {
			return err
		}
	}
	if err := s.offsets(c, earliest, (*row).begin); err != nil {
		return err
	}
	for s.open() > 0 {
		before := s.open()
		if err := s.lastBatches(c, false); err != nil {
			return err
		}
		if s.open() == before {
			break
		}
	}
	return s.offsets(c, latest, func(r *row, offset int64, _ int32) {
		if offset != r.log.End {
			r.Silent = fmt.Sprintf("its log is changing: the end moved from %d to %d", r.log.End, offset)
		}
		if offset > r.log.End {
			r.GrownTo = offset
		}
	})
}

// begin stores the log's start. The epoch of the records there is the minimum for the last record's epoch.
func (r *row) begin(offset int64, epoch int32) {
	r.log.Start = offset
	r.log.Last = recovery.Epochs{Min: min(max(epoch, recovery.NoEpoch), r.Epoch), Max: r.Epoch}
	switch {
	case r.log.End == 0:
		r.log.Last, r.done = recovery.KnownEpoch(recovery.NoEpoch), true
	case r.log.End <= r.log.Start: // all deleted
		r.done = true
	}
}

func (s *logSet) open() (n int) {
	for i := range s.rows {
		if s.rows[i].open() {
			n++
		}
	}
	return n
}

// asks reports whether a log needs more requests.
func (r *row) asks() bool { return r.Silent == "" && !r.settled }

// open reports whether the last batch of a log has not been read yet.
func (r *row) open() bool { return r.asks() && !r.done && r.log.End > 0 }

// offsets reads one offset of each log that needs more requests.
func (s *logSet) offsets(c *conn, which int64, take func(r *row, offset int64, epoch int32)) error {
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version, req.ReplicaID = listOffsetsVersion, debugging
	s.each((*row).asks, func(topic string, rows []*row) {
		t := kmsg.ListOffsetsRequestTopic{Topic: topic, Partitions: make([]kmsg.ListOffsetsRequestTopicPartition, 0, len(rows))}
		for _, r := range rows {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition, p.Timestamp = r.ID.Number, which
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	})
	if len(req.Topics) == 0 {
		return nil
	}
	resp, err := c.ask(req)
	if err != nil {
		return err
	}
	s.asked++
	for _, t := range resp.(*kmsg.ListOffsetsResponse).Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			r := s.row(t.Topic, p.Partition)
			if r == nil {
				continue
			}
			r.answered = s.asked
			switch {
			case p.ErrorCode != 0:
				r.Silent = refused(p.ErrorCode)
			case p.Offset < 0:
				r.Silent = "its response has no offset"
			default:
				take(r, p.Offset, p.LeaderEpoch)
			}
		}
	}
	s.missing((*row).asks)
	return nil
}

// lastBatches reads the last batch of each open log. The first batch of a response is always complete, so each request completes at least one log.
// In the first round, the starts of the logs are unknown: a batch that cannot be read may have been deleted.
func (s *logSet) lastBatches(c *conn, first bool) error {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.ReplicaID, req.MaxBytes, req.SessionEpoch = fetchVersion, futureLocal, maxAnswer, -1
	s.each((*row).open, func(topic string, rows []*row) {
		t := kmsg.FetchRequestTopic{Topic: topic, Partitions: make([]kmsg.FetchRequestTopicPartition, 0, len(rows))}
		for _, r := range rows {
			p := kmsg.NewFetchRequestTopicPartition()
			p.Partition, p.FetchOffset, p.PartitionMaxBytes = r.ID.Number, r.log.End-1, batchShare
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	})
	resp, err := c.ask(req)
	if err != nil {
		return err
	}
	f := resp.(*kmsg.FetchResponse)
	if f.ErrorCode != 0 {
		return errors.New("Fetch: " + refused(f.ErrorCode))
	}
	bytes := 0
	s.asked++
	for _, t := range f.Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			r := s.row(t.Topic, p.Partition)
			if r == nil || !r.open() {
				continue
			}
			r.answered = s.asked
			r.High = max(r.High, p.HighWatermark)
			bytes += len(p.RecordBatches)
			epoch, end, found := lastBatch(p.RecordBatches)
			if first {
				if p.ErrorCode == 0 && found && 0 <= epoch && epoch <= r.Epoch && end == r.log.End && p.LogStartOffset >= 0 {
					r.settled, r.log.Start, r.log.Last = true, p.LogStartOffset, recovery.KnownEpoch(epoch)
				}
				continue
			}
			switch {
			case p.ErrorCode != 0:
				r.Silent = refused(p.ErrorCode)
			case found && epoch > r.Epoch:
				r.Silent, r.Newer = fmt.Sprintf("its last record has leader epoch %d, but the epoch in ZooKeeper is %d", epoch, r.Epoch), epoch
			case found:
				r.done = true
				if epoch >= 0 { // records of a format before 0.11 have none
					r.log.Last = recovery.KnownEpoch(epoch)
				}
			}
		}
	}
	if first {
		return nil
	}
	if bytes == 0 { // no batches below the log's end, because of compaction: only a range is known for the epoch
		for i := range s.rows {
			if r := &s.rows[i]; r.answered == s.asked {
				r.done = true
			}
		}
	}
	s.missing((*row).open)
	return nil
}

// each calls do with the selected rows of each topic, in order.
func (s *logSet) each(meant func(*row) bool, do func(topic string, rows []*row)) {
	rows := make([]*row, 0, len(s.rows))
	for i := range s.rows {
		if meant(&s.rows[i]) {
			rows = append(rows, &s.rows[i])
		}
	}
	byTopic := func(a, b *row) int { return cmp.Compare(a.ID.Topic, b.ID.Topic) }
	if !slices.IsSortedFunc(rows, byTopic) {
		slices.SortStableFunc(rows, byTopic)
	}
	for len(rows) > 0 {
		n := slices.IndexFunc(rows, func(r *row) bool { return r.ID.Topic != rows[0].ID.Topic })
		if n < 0 {
			n = len(rows)
		}
		do(rows[0].ID.Topic, rows[:n])
		rows = rows[n:]
	}
}

func (s *logSet) row(topic string, number int32) *row {
	i, ok := s.at[partition.ID{Topic: topic, Number: number}]
	if !ok {
		return nil
	}
	return &s.rows[i]
}

// missing marks the logs that were in the last request, but not in the response.
func (s *logSet) missing(meant func(*row) bool) {
	for i := range s.rows {
		if r := &s.rows[i]; meant(r) && r.answered != s.asked {
			r.Silent = "its response does not contain the partition"
		}
	}
}

// results returns the rows. err is the reason for logs without a result.
func (s *logSet) results(err error) []Measured {
	out := make([]Measured, len(s.rows))
	for i := range s.rows {
		r := &s.rows[i]
		switch out[i] = r.Measured; {
		case r.Silent != "":
		case err != nil:
			out[i].Silent = err.Error()
		default:
			out[i].Log = &r.log
		}
	}
	return out
}

// refused returns the text for an error code.
func refused(code int16) string {
	switch err := kerr.TypedErrorForCode(code); err {
	case kerr.UnknownTopicOrPartition, kerr.NotLeaderForPartition:
		return "it has not opened the log: " + err.Message
	case nil:
		return fmt.Sprintf("error %d", code)
	default:
		return err.Message
	}
}

// Offsets in a record batch; since 0.11 the same up to the magic byte.
const (
	atLength, atEpoch, atMagic = 8, 12, 16
	shortest                   = 17
	// atDelta, since 0.11, is the difference between the last and the first offset.
	atDelta, headerLen = 23, 61
)

// lastBatch returns the leader epoch of the last complete batch, -1 in formats without epochs, and the offset after it.
func lastBatch(raw []byte) (epoch int32, end int64, found bool) {
	for len(raw) >= shortest {
		size := int64(int32(binary.BigEndian.Uint32(raw[atLength:]))) + 12
		if size < shortest || size > int64(len(raw)) {
			break
		}
		epoch, end, found = -1, int64(binary.BigEndian.Uint64(raw))+1, true
		if raw[atMagic] == 2 {
			epoch = int32(binary.BigEndian.Uint32(raw[atEpoch:]))
			if size >= headerLen {
				end += int64(int32(binary.BigEndian.Uint32(raw[atDelta:])))
			}
		}
		raw = raw[size:]
	}
	return epoch, end, found
}
