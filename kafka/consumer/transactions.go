package consumer

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/cluster/leaders"
	"baton/internal/sleep"
	"baton/partition"
)

// This file finds out whether an open transaction can still end, which works from Kafka 3.0 on. A coordinator finishes a transaction after
// its markers are written. So one that is open both before and after that answer has missed its marker. What cannot be asked proves
// nothing.
//
// Only DescribeProducers shows whose transaction it is. That request takes the lock of a log, so it occupies a request handler while a disk
// hangs. A running Baton spares such a broker afterwards. A command remembers nothing, so it asks only where no write can be hanging.

const (
	// maxExamined limits the partitions of a leader whose transactions are examined at once. Those that hold back most come first.
	maxExamined = 500
	// hungFor is how long a broker is spared DescribeProducers after it has left one unanswered.
	hungFor = time.Hour
	// growthTime is how long a command waits for a log to grow.
	growthTime = 200 * time.Millisecond
	// unusedID is a transactional id that no client has.
	unusedID = "baton-asks-for-any-id"
)

// Hung has the brokers that have left DescribeProducers unanswered. The zero value has none.
type Hung struct {
	mu   sync.Mutex
	when map[string]time.Time // by address
}

func (h *Hung) spares(addr string) bool {
	if h == nil {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return time.Since(h.when[addr]) < hungFor
}

func (h *Hung) add(addr string) {
	if h == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.when == nil {
		h.when = map[string]time.Time{}
	}
	h.when[addr] = time.Now()
}

// openTransaction is the oldest one of a partition.
type openTransaction struct {
	question
	producer int64
	written  time.Time // the timestamp of its last record, which the producer has chosen
}

// examine sets Finished and MayEnd.
func (c *Conn) examine(ctx context.Context, asked []Question, reads []leaders.Read, in Cluster) {
	var behind []question
	for i := range reads {
		if reads[i].Code == 0 && reads[i].Behind > 0 {
			behind = append(behind, question{&reads[i], asked[i].TopicID, math.MaxInt64})
		}
	}
	if _, can := c.versions[kmsg.ListTransactions]; !can || len(behind) == 0 || len(in.Addresses) == 0 || c.Hung.spares(c.Addr) {
		return
	}
	slices.SortStableFunc(behind, func(a, b question) int { return cmp.Compare(b.Behind, a.Behind) })
	behind = behind[:min(len(behind), maxExamined)]
	slices.SortFunc(behind, func(a, b question) int { return partition.Compare(a.ID, b.ID) })
	live := c.liveTransactions(ctx, in.Addresses, time.Now())
	if c.Hung == nil {
		behind = c.withFreeLocks(ctx, behind, live, in)
	}
	open := slices.DeleteFunc(c.describeProducers(ctx, behind), func(t openTransaction) bool {
		t.MayEnd = live.mayEnd(t)
		return t.MayEnd
	})
	if len(open) == 0 {
		return
	}
	known, finished := c.transactionsOf(ctx, open, in.Addresses), behind[:0]
	for _, t := range open {
		// A timestamp alone proves no age, and ACLs hide ids from the list without a sign.
		forgotten := known.complete && in.NoACLs && in.Longest > 0 && time.Since(t.written) > in.Longest
		if t.MayEnd = known.mayEnd(t); !t.MayEnd && (known.listed[t.producer] || forgotten) {
			finished = append(finished, t.question)
		}
	}
	for _, t := range c.describeProducers(ctx, finished) {
		t.Finished = true
	}
}

// withFreeLocks returns the partitions whose logs still grow, and those to which no producer or coordinator is writing a transaction.
func (c *Conn) withFreeLocks(ctx context.Context, all []question, live *coordinated, in Cluster) (free []question) {
	later := slices.Clone(all)
	for i := range later {
		later[i].Read = new(*all[i].Read)
	}
	if sleep.For(ctx, growthTime); c.readSome(ctx, later) != nil {
		return nil
	}
	seesAll := sync.OnceValue(func() bool { return live.complete && (in.NoACLs || c.mayDescribeAnyID(ctx)) })
	for i, q := range all {
		if now := later[i]; now.Stable == q.Stable && (now.Behind > q.Behind || !live.written[q.ID] && seesAll()) {
			free = append(free, q)
		}
	}
	return free
}

func (c *Conn) mayDescribeAnyID(ctx context.Context) bool {
	resp, err := ask[*kmsg.DescribeTransactionsResponse](ctx, c, &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{unusedID}})
	return err == nil && len(resp.TransactionStates) == 1 &&
		resp.TransactionStates[0].ErrorCode != kerr.TransactionalIDAuthorizationFailed.Code
}

// describeProducers returns the transactions that hold the last stable offsets of some partitions.
func (c *Conn) describeProducers(ctx context.Context, all []question) (open []openTransaction) {
	if len(all) == 0 {
		return nil
	}
	req := &kmsg.DescribeProducersRequest{}
	for i, q := range all {
		if beginsTopic(all, i) {
			req.Topics = append(req.Topics, kmsg.DescribeProducersRequestTopic{Topic: q.ID.Topic})
		}
		t := &req.Topics[len(req.Topics)-1]
		t.Partitions = append(t.Partitions, q.ID.Number)
	}
	resp, err := ask[*kmsg.DescribeProducersResponse](ctx, c, req)
	if errors.Is(err, context.DeadlineExceeded) {
		c.Hung.add(c.Addr)
	}
	if err != nil {
		return nil
	}
	at := places(all)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			i, ok := at[partition.ID{Topic: t.Topic, Number: p.Partition}]
			for _, x := range p.ActiveProducers {
				// The last stable offset is never below the start of the log.
				if ok && x.CurrentTxnStartOffset >= 0 && x.CurrentTxnStartOffset <= all[i].Stable {
					open = append(open, openTransaction{all[i], x.ProducerID, time.UnixMilli(x.LastTimestamp)})
				}
			}
		}
	}
	return open
}
