package replicalogs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/partition"
	"baton/partition/election"
)

// Against is the leader's log, with which another one is compared, and the current leader epoch.
type Against struct {
	Addr  string
	Epoch int32
}

// Parted is a log, and the offset where it diverges from the leader's log.
type Parted struct {
	Measured
	At int64 // the offset where the log diverges; valid only if Log is set
	// Elected is where the leader's log ended when it was elected, -1 if the leader does not return it.
	Elected int64
}

// epochEndVersion is OffsetForLeaderEpoch of 2.3: before it only brokers may ask.
const epochEndVersion int16 = 3

// Parted measures the logs of one broker, and finds where each one diverges from its leader's log. against has an entry for each log. The logs
// must not change meanwhile. When ctx ends, the remaining logs have an error.
//
// Two logs have the same records up to the end of the last epoch that both have. If this epoch ends at different offsets, they are the same
// up to the lower one. The leader returns the end of the epoch in its own log. In the other log, the leader epoch cache has it, or before
// 2.7 a binary search over its batches finds it.
func (m Measurer) Parted(ctx context.Context, w Wanted, against []Against) []Parted {
	own, leaders := m.connTo(ctx, w.Addr), map[string]*conn{}
	defer own.close()
	out := make([]Parted, 0, len(w.Logs))
	for logs := range slices.Chunk(w.Logs, perRequest) {
		byLeader := map[string][]comparison{}
		for i, got := range newLogSet(logs).measure(own) {
			a := against[len(out)]
			out = append(out, Parted{Measured: got, Elected: -1})
			if got.Log != nil {
				byLeader[a.Addr] = append(byLeader[a.Addr], comparison{id: logs[i].ID, current: a.Epoch, Parted: &out[len(out)-1]})
			}
		}
		for _, addr := range slices.Sorted(maps.Keys(byLeader)) {
			if leaders[addr] == nil {
				leaders[addr] = m.connTo(ctx, addr)
			}
			compare(own, leaders[addr], byLeader[addr])
		}
	}
	for _, c := range leaders {
		c.close()
	}
	return out
}

// comparison compares a measured log with its leader's.
type comparison struct {
	*Parted
	id      partition.ID
	current int32 // the leader's epoch
}

// compare compares logs with the same leader. Two requests are enough for all logs whose last epoch the leader has, too.
func compare(own, leader *conn, all []comparison) {
	slices.SortStableFunc(all, func(a, b comparison) int { return cmp.Compare(a.id.Topic, b.id.Topic) })
	elected := leaderEnds(leader, all, func(x comparison) int32 { return x.current - 1 })
	last := leaderEnds(leader, all, func(x comparison) int32 { return x.Log.Last.Min })
	for i, x := range all {
		err := elected[i].err
		if err == nil {
			x.Elected = elected[i].end
			x.At, err = x.divergesAt(own, leader, last[i])
		}
		if err != nil {
			x.Measured = Measured{Silent: err.Error()}
		}
	}
}

// divergesAt continues from the leader's answer for the epoch of the log's last record.
func (x comparison) divergesAt(own, leader *conn, theirs leaderEnd) (at int64, err error) {
	if x.Log.Start < x.Log.End && !x.Log.Last.Known() {
		return 0, fmt.Errorf("the leader epoch of its last record is unknown: %v", x.Log.Last)
	}
	for hi, last := x.Log.End, x.Log.Last.Min; hi > x.Log.Start; {
		switch {
		case theirs.err != nil:
			return 0, theirs.err
		case theirs.end < 0:
			return 0, errors.New("its leader has no leader epoch for its log")
		case theirs.epoch >= last:
			return max(min(hi, theirs.end), x.Log.Start), nil
		}
		// The leader's log has an earlier epoch, but not this one. The later records of this log are not in the leader's log.
		if hi, last, err = own.before(x.id, x.Log.Start, hi, theirs.epoch); err != nil {
			return 0, err
		}
		theirs = leaderEnds(leader, []comparison{x}, func(comparison) int32 { return last })[0]
	}
	return x.Log.Start, nil // the logs have no records in common, or this one has none at all
}

// leaderEnd is a leader's answer for one log.
type leaderEnd struct {
	epochEnd
	err error
}

// leaderEnds returns where an epoch ends in each of a leader's logs. If a log does not have it, this is the newest earlier epoch.
func leaderEnds(leader *conn, all []comparison, epochOf func(comparison) int32) []leaderEnd {
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.Version, req.ReplicaID = epochEndVersion, debugging
	for topic, same := range byTopic(all, func(x comparison) string { return x.id.Topic }) {
		t := kmsg.OffsetForLeaderEpochRequestTopic{Topic: topic}
		for _, x := range same {
			p := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
			p.Partition, p.CurrentLeaderEpoch, p.LeaderEpoch = x.id.Number, x.current, epochOf(x)
			t.Partitions = append(t.Partitions, p)
		}
		req.Topics = append(req.Topics, t)
	}
	answers := map[partition.ID]kmsg.OffsetForLeaderEpochResponseTopicPartition{}
	resp, err := leader.ask(req)
	if err == nil {
		for _, t := range resp.(*kmsg.OffsetForLeaderEpochResponse).Topics {
			for _, p := range t.Partitions {
				answers[partition.ID{Topic: t.Topic, Number: p.Partition}] = p
			}
		}
	}
	out := make([]leaderEnd, len(all))
	for i, x := range all {
		switch p, answered := answers[x.id]; {
		case !answered:
			out[i].err = fmt.Errorf("its leader: %w", cmp.Or(err, errMissing))
		case p.ErrorCode != 0:
			out[i].err = errors.New("its leader: " + refused(p.ErrorCode))
		default:
			out[i].epochEnd = epochEnd{p.LeaderEpoch, p.EndOffset}
		}
	}
	return out
}

// before searches between two offsets of a log for the end of the epochs up to upTo. It returns this offset, and the newest of these epochs
// if the offset is above start.
func (c *conn) before(id partition.ID, start, end int64, upTo int32) (at int64, newest int32, err error) {
	if e, known, err := c.cachedEnd(id, upTo); known || err != nil {
		return min(max(e.end, start), end), e.epoch, err
	}
	newest = election.NoEpoch
	for start < end {
		mid := start + (end-start)/2
		switch b, found, err := c.batch(id, mid); {
		case err != nil:
			return 0, 0, err
		case !found:
			return 0, 0, fmt.Errorf("no record with a leader epoch at offset %d", mid)
		case b.epoch <= upTo:
			newest, start = b.epoch, min(max(b.next, mid+1), end)
		default:
			end = max(min(b.base, mid), start)
		}
	}
	return start, newest, nil
}
