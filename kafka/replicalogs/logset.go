package replicalogs

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/partition"
	"baton/partition/election"
)

const (
	latest, earliest int64 = -1, -2

	debugging          int32 = -2 // the replica id of a consumer that followers also serve, up to the log's end
	listOffsetsVersion int16 = 5  // since Kafka 2.3; the latest version that 2.4 has
)

// need is what has to be read next of a log. A log takes these steps in order, and skips those that it does not need.
type need int8

const (
	logEnd need = iota
	logStart
	cachedEpoch // the epoch of the last record, from the leader epoch cache
	lastBatch   // the epoch of the last record, from the record itself
	sameEnd     // the log's end once more, unless something else has shown that it has not moved
	nothing
)

// logSet measures some logs of one broker together.
type logSet struct {
	rows   []row
	sorted []*row // the rows, sorted by topic
	at     map[partition.ID]*row
	batch  []*row // see needing
}

// row is the measurement of one log.
type row struct {
	Partition
	Measured // the result so far; its Log is set to log only if the measurement succeeds
	log      election.Log
	needs    need
	search   epochSearch
	awaited  bool // the log is in the request whose response is being read
}

func newLogSet(logs []Partition) *logSet {
	s := &logSet{rows: make([]row, len(logs)), sorted: make([]*row, len(logs)), at: make(map[partition.ID]*row, len(logs))}
	for i, l := range logs {
		r := &s.rows[i]
		r.Partition, s.sorted[i], s.at[l.ID] = l, r, r
	}
	slices.SortStableFunc(s.sorted, func(a, b *row) int { return cmp.Compare(a.ID.Topic, b.ID.Topic) })
	return s
}

// measure returns a result for each log. An error is the reason only for the logs that are not finished.
func (s *logSet) measure(c *conn) []Measured {
	err := s.fill(c)
	s.findLeaders(c)
	out, logs := make([]Measured, len(s.rows)), make([]election.Log, len(s.rows)) // a pointer to a row would keep all rows in memory
	for i := range s.rows {
		r := &s.rows[i]
		switch out[i] = r.Measured; {
		case r.needs != nothing:
			out[i].Silent = err.Error()
		case r.Silent == "":
			logs[i], out[i].Log = r.log, &logs[i]
		}
	}
	return out
}

// fill sends requests until no log needs one.
func (s *logSet) fill(c *conn) error {
	if err := s.offsets(c, logEnd, latest, (*row).takeEnd); err != nil {
		return err
	}
	if err := s.offsets(c, logStart, earliest, (*row).takeStart); err != nil {
		return err
	}
	if err := s.cachedEpochs(c); err != nil {
		return err
	}
	if err := s.fetchAll(c, lastBatch, batchFetchVersion, &c.batches, (*row).batchRead, (*row).takeLastBatch); err != nil {
		return err
	}
	return s.offsets(c, sameEnd, latest, (*row).takeEndAgain)
}

// findLeaders asks whether the broker leads the logs that grow, and those of which it may know the newest leader epoch. Only a leader
// answers OffsetForLeaderEpoch.
func (s *logSet) findLeaders(c *conn) {
	var asked []comparison
	for _, r := range s.sorted {
		if r.WasSent && (r.GrownTo > 0 || r.Sent >= r.Epoch || r.Epoch == math.MaxInt32) {
			asked = append(asked, comparison{id: r.ID, current: r.Sent})
		}
	}
	if len(asked) == 0 {
		return
	}
	for i, e := range leaderEnds(c, asked, func(x comparison) int32 { return x.current }) {
		s.at[asked[i].id].Leads = e.err == nil
	}
}

func (r *row) takeEnd(offset int64, epoch int32) {
	r.log.End, r.WasSent, r.Sent, r.needs = offset, epoch >= 0, max(epoch, 0), logStart
	if offset == 0 {
		r.log.Last, r.needs = election.KnownEpoch(election.NoEpoch), nothing
	}
}

// takeStart stores the log's start. The epoch of the records there is the minimum for the last record's epoch.
func (r *row) takeStart(offset int64, epoch int32) {
	r.log.Start = offset
	r.log.Last = election.Epochs{Min: min(max(epoch, election.NoEpoch), r.Epoch), Max: r.Epoch}
	r.needs, r.search = cachedEpoch, newEpochSearch(epoch, r.Epoch)
	if r.log.End <= r.log.Start { // all records are deleted
		r.needs = sameEnd
	}
}

func (r *row) takeEndAgain(offset int64, _ int32) {
	if r.needs = nothing; offset != r.log.End {
		r.endMoved(offset)
	}
}

// endMoved fails a log that is being written or truncated, because its end cannot be compared.
func (r *row) endMoved(to int64) {
	r.fail(fmt.Sprintf("its log is changing: the end moved from %d to %d", r.log.End, to))
	if to > r.log.End {
		r.GrownTo = to
	}
}

func (r *row) lastEpochIs(epoch int32) {
	if r.log.Last = election.KnownEpoch(epoch); epoch > r.Epoch {
		r.Newer = epoch
		r.fail(fmt.Sprintf("its last record has leader epoch %d, but the epoch in ZooKeeper is %d", epoch, r.Epoch))
	}
}

func (r *row) fail(why string) { r.Silent, r.needs = why, nothing }

// offsets reads one offset of each log with a need.
func (s *logSet) offsets(c *conn, n need, which int64, take func(r *row, offset int64, epoch int32)) error {
	rows := s.needing(n, perRequest)
	if len(rows) == 0 {
		return nil
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.Version, req.ReplicaID = listOffsetsVersion, debugging
	for topic, same := range byTopic(rows, func(r *row) string { return r.ID.Topic }) {
		t := kmsg.ListOffsetsRequestTopic{Topic: topic, Partitions: make([]kmsg.ListOffsetsRequestTopicPartition, 0, len(same))}
		for _, r := range same {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition, p.Timestamp = r.ID.Number, which
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := c.ask(req)
	if err != nil {
		return err
	}
	defer expect(rows)()
	for _, t := range resp.(*kmsg.ListOffsetsResponse).Topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			switch r := s.answered(t.Topic, p.Partition); {
			case r == nil:
			case p.ErrorCode != 0:
				r.fail(refused(p.ErrorCode))
			case p.Offset < 0:
				r.fail("its response has no offset")
			default:
				take(r, p.Offset, p.LeaderEpoch)
			}
		}
	}
	return nil
}

// cachedEpochs searches the leader epoch caches of all logs at once. It leaves the logs of an old broker to lastBatch.
func (s *logSet) cachedEpochs(c *conn) error {
	rows := s.needing(cachedEpoch, perRequest)
	if len(rows) == 0 {
		return nil
	}
	if served, err := c.servesEpochs(); !served {
		for _, r := range rows {
			r.needs = lastBatch
		}
		return err
	}
	return s.fetchAll(c, cachedEpoch, epochFetchVersion, &c.epochs, (*row).epochRead,
		func(r *row, p *kmsg.FetchResponseTopicPartition, _ bool) bool { r.takeEpochEnd(p); return true })
}

// fetchAll repeats a Fetch until no log has a need. take is told whether the response had no records before the partition's, and reports
// whether the broker has served it. Each response that is not throttled advances at least its first log.
func (s *logSet) fetchAll(c *conn, n need, version int16, w *window, readOf func(*row) read,
	take func(r *row, p *kmsg.FetchResponseTopicPartition, first bool) bool) error {
	var reads []read
	for rows := s.needing(n, int(*w)); len(rows) > 0; rows = s.needing(n, int(*w)) {
		reads = slices.Grow(reads[:0], len(rows))
		for _, r := range rows {
			reads = append(reads, readOf(r))
		}
		begun := time.Now()
		if begun.Before(c.mutedUntil) {
			begun = c.mutedUntil
		}
		topics, dropped, err := c.fetch(version, reads)
		if err != nil {
			return err
		}
		served := 0
		if !dropped {
			served = s.takeFetched(rows, topics, take)
		}
		c.adapt(w, len(rows), served, time.Since(begun))
	}
	return nil
}

func (s *logSet) takeFetched(rows []*row, topics []kmsg.FetchResponseTopic,
	take func(*row, *kmsg.FetchResponseTopicPartition, bool) bool) (served int) {
	defer expect(rows)()
	first := true
	for _, t := range topics {
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if r := s.answered(t.Topic, p.Partition); r != nil {
				r.High = max(r.High, p.HighWatermark)
				if take(r, p, first) {
					served++
				}
				first = first && len(p.RecordBatches) == 0
			}
		}
	}
	return served
}

// needing returns the first logs with a need, sorted by topic. The next call overwrites the result.
func (s *logSet) needing(n need, most int) []*row {
	rows := s.batch[:0]
	for _, r := range s.sorted {
		if r.needs == n && len(rows) < most {
			rows = append(rows, r)
		}
	}
	s.batch = rows
	return rows
}

// expect marks the logs of a request. Its result fails those that the response has left out.
func expect(rows []*row) (done func()) {
	for _, r := range rows {
		r.awaited = true
	}
	return func() {
		for _, r := range rows {
			if r.awaited {
				r.awaited = false
				r.fail(errMissing.Error())
			}
		}
	}
}

// answered returns the log of a partition in a response, nil if the request did not name it.
func (s *logSet) answered(topic string, number int32) *row {
	r := s.at[partition.ID{Topic: topic, Number: number}]
	if r == nil || !r.awaited {
		return nil
	}
	r.awaited = false
	return r
}

// byTopic yields each run of adjacent items with the same topic.
func byTopic[T any](items []T, topicOf func(T) string) iter.Seq2[string, []T] {
	return func(yield func(string, []T) bool) {
		for len(items) > 0 {
			topic, n := topicOf(items[0]), 1
			for n < len(items) && topicOf(items[n]) == topic {
				n++
			}
			if !yield(topic, items[:n]) {
				return
			}
			items = items[n:]
		}
	}
}
