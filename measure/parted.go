package measure

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/recovery"
)

// Against is the leader's log, with which another one is compared, and the current leader epoch.
type Against struct {
	Addr  string
	Epoch int32
}

// Parted is a log, and the offset where it diverges from the leader's log.
type Parted struct {
	Measured
	At int64 // meaningful if Log is set
	// Elected is where the leader's log ended when it was elected, -1 if the leader does not return it.
	Elected int64
}

// epochEndVersion is OffsetForLeaderEpoch of 2.3: before it only brokers may ask.
const epochEndVersion int16 = 3

// Parted measures the logs of one broker, and finds where each one diverges from its leader's log. against has an entry for each log. The logs
// must not change meanwhile. When ctx ends, the remaining logs have an error.
//
// Two logs have the same records up to the end of the last epoch that both have. If this epoch ends at different offsets, they are the same up to
// the lower one. The leader returns the end of the epoch in its own log. In the other log, a binary search over its batches finds it, because
// followers do not return it.
func (m Measurer) Parted(ctx context.Context, w Wanted, against []Against) []Parted {
	out := make([]Parted, len(w.Logs))
	for i, got := range m.broker(ctx, w) {
		out[i].Measured = got
	}
	p := &comparison{m: m, leaders: map[string]*conn{}}
	defer p.close()
	for i := range out {
		o := &out[i]
		if o.Elected = -1; o.Log != nil {
			err := p.find(ctx, w, w.Logs[i], against[i], o)
			if err != nil && ctx.Err() != nil {
				err = errors.New("request timed out")
			}
			if err != nil {
				o.Measured = Measured{Silent: err.Error()}
			}
		}
	}
	return out
}

// comparison has the connections for one comparison.
type comparison struct {
	m       Measurer
	own     *conn // to the broker whose logs are measured
	leaders map[string]*conn
}

func (p *comparison) close() {
	if p.own != nil {
		p.own.close()
	}
	for _, c := range p.leaders {
		c.close()
	}
}

// leader returns the connection to a leader.
func (p *comparison) leader(ctx context.Context, addr string) (*conn, error) {
	if c := p.leaders[addr]; c != nil {
		return c, nil
	}
	c, err := p.m.open(ctx, addr)
	if err == nil {
		p.leaders[addr] = c
	}
	return c, err
}

func (p *comparison) find(ctx context.Context, w Wanted, log Partition, a Against, o *Parted) error {
	if !o.Log.Last.Known() {
		return fmt.Errorf("the leader epoch of its last record is unknown: %v", o.Log.Last)
	}
	c, err := p.leader(ctx, a.Addr)
	if err != nil {
		return fmt.Errorf("its leader: %w", err)
	}
	if p.own == nil {
		if p.own, err = p.m.open(ctx, w.Addr); err != nil {
			return err
		}
	}
	if _, o.Elected, err = epochEnd(c, log, a.Epoch, a.Epoch-1); err != nil {
		return fmt.Errorf("its leader: %w", err)
	}
	for hi, last := o.Log.End, o.Log.Last.Min; ; {
		epoch, end, err := epochEnd(c, log, a.Epoch, last)
		switch {
		case err != nil:
			return fmt.Errorf("its leader: %w", err)
		case hi <= o.Log.Start: // the logs have no records in common
			o.At = o.Log.Start
			return nil
		case end < 0:
			return errors.New("its leader has no leader epoch for its log")
		case epoch >= last:
			o.At = max(min(hi, end), o.Log.Start)
			return nil
		}
		// The leader's log has an earlier epoch, but not this one. The later records of this log are not in the leader's log.
		if hi, last, err = p.before(log, o.Log.Start, hi, epoch); err != nil {
			return err
		}
	}
}

// epochEnd returns where an epoch ends in the leader's log. If the log does not have it, this is the newest earlier epoch.
func epochEnd(c *conn, log Partition, current, asked int32) (epoch int32, end int64, err error) {
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.Version, req.ReplicaID = epochEndVersion, debugging
	p := kmsg.OffsetForLeaderEpochRequestTopicPartition{Partition: log.ID.Number, CurrentLeaderEpoch: current, LeaderEpoch: asked}
	req.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: log.ID.Topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{p}}}
	resp, err := c.ask(req)
	if err != nil {
		return 0, 0, err
	}
	r := resp.(*kmsg.OffsetForLeaderEpochResponse)
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return 0, 0, errors.New("its response does not contain the partition")
	}
	got := r.Topics[0].Partitions[0]
	if got.ErrorCode != 0 {
		return 0, 0, errors.New(refused(got.ErrorCode))
	}
	return got.LeaderEpoch, got.EndOffset, nil
}

// before searches between two offsets of a log for the end of the epochs up to upTo. It returns this offset and the newest of these epochs, NoEpoch
// if there is none.
func (p *comparison) before(log Partition, start, end int64, upTo int32) (at int64, newest int32, err error) {
	newest = recovery.NoEpoch
	for start < end {
		mid := start + (end-start)/2
		switch b, found, err := p.own.batch(log.ID, mid); {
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
