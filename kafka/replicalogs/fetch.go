package replicalogs

import (
	"errors"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/partition"
)

const (
	futureLocal int32 = -3 // the replica id of a reader within the broker, which followers also serve, up to the log's end

	batchFetchVersion int16 = 10 // since Kafka 2.1: topics by name, no rack, the newest batch format
	epochFetchVersion int16 = 12 // since Kafka 2.7: has LastFetchedEpoch; the last version with topics by name

	// maxAnswer limits the records in a response. A broker leaves out each batch that does not fit, except for the first one of the
	// response.
	maxAnswer = 16 << 20
	// firstBatches is how many last batches the first request reads. Each one costs a cold disk several seeks.
	firstBatches = 32
)

// read is a Fetch for one log.
type read struct {
	id     partition.ID
	offset int64
	epoch  int32 // the request's LastFetchedEpoch
	bytes  int32
}

// batchAt reads the batch with an offset, and those after it that fit into bytes.
func batchAt(id partition.ID, offset int64, bytes int32) read {
	return read{id: id, offset: offset, epoch: -1, bytes: bytes}
}

// endOfEpoch claims to have more records of an epoch than any log. The broker responds with where its own log diverges from that.
func endOfEpoch(id partition.ID, epoch int32) read {
	return read{id: id, offset: math.MaxInt64, epoch: epoch, bytes: 1}
}

// fetch sends one Fetch. The reads of a topic have to be adjacent. A broker drops all partitions from a response that exceeds the client's
// quota: then dropped is set, and the request has to be repeated.
func (c *conn) fetch(version int16, reads []read) (topics []kmsg.FetchResponseTopic, dropped bool, err error) {
	req := kmsg.NewPtrFetchRequest()
	req.Version, req.ReplicaID, req.MaxBytes, req.SessionEpoch = version, futureLocal, maxAnswer, -1
	for topic, same := range byTopic(reads, func(r read) string { return r.id.Topic }) {
		t := kmsg.FetchRequestTopic{Topic: topic, Partitions: make([]kmsg.FetchRequestTopicPartition, 0, len(same))}
		for _, r := range same {
			p := kmsg.NewFetchRequestTopicPartition()
			p.Partition, p.FetchOffset, p.LastFetchedEpoch, p.PartitionMaxBytes = r.id.Number, r.offset, r.epoch, r.bytes
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := c.ask(req)
	if err != nil {
		return nil, false, err
	}
	f := resp.(*kmsg.FetchResponse)
	if f.ErrorCode != 0 {
		return nil, false, errors.New("Fetch: " + refused(f.ErrorCode))
	}
	return f.Topics, f.ThrottleMillis > 0 && len(f.Topics) == 0, nil
}

// fetchOne reads one log.
func (c *conn) fetchOne(version int16, r read) (*kmsg.FetchResponseTopicPartition, error) {
	for {
		switch topics, dropped, err := c.fetch(version, []read{r}); {
		case err != nil:
			return nil, err
		case dropped:
		case len(topics) != 1 || len(topics[0].Partitions) != 1:
			return nil, errMissing
		default:
			return &topics[0].Partitions[0], nil
		}
	}
}

// window is how many logs the next Fetch names.
type window int

// adapt sets a window after a request in which some of the named logs were served. It shrinks until a response fits into maxAnswer, into
// the quota, and well into the time-out. Otherwise it doubles, unless the broker has throttled a response before.
func (c *conn) adapt(w *window, named, served int, took time.Duration) {
	switch timeout := c.m.timeout(); {
	case served == 0 || took > timeout/2:
		*w = window(max(named/2, 1))
	case served < named:
		*w = window(served)
	case named == int(*w) && took < timeout/4 && !c.wasThrottled():
		*w = min(2**w, perRequest)
	}
}
