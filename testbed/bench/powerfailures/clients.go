package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/internal/sleep"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
)

const (
	// pace is the time between two transactions, two commits of a group, and two retries.
	pace = 100 * time.Millisecond
	// patience is how long a producer may need to work again. After a loss of records it may never do so, under any controller.
	patience = 20 * time.Second
)

// groups have names whose hashes differ by one, so each partition of __consumer_offsets has one.
var groups = []string{"group-1", "group-2", "group-3"}

// clients are the applications during one failure. Each failure has new producers, because a loss can stop one for good.
type clients struct {
	name     string
	options  []kgo.Opt
	producer *load.Producer

	end, endConsumers context.CancelFunc
	payer, consumers  sync.WaitGroup

	mu           sync.Mutex
	acknowledged []record // of transactions
	transactions map[string]outcome
	paid         int // committed transactions
	commits      map[position]int64
}

func startClients(ctx context.Context, seeds []string, name string) (c *clients, err error) {
	c = &clients{name: name, transactions: map[string]outcome{}, commits: map[position]int64{}, options: []kgo.Opt{
		kgo.SeedBrokers(seeds...), kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(pace), kgo.RetryBackoffFn(func(int) time.Duration { return pace }),
	}}
	if c.producer, err = load.Start(load.Options{Targets: targets(orders, clicks), Rate: 75, Pace: pace, Client: c.options}); err != nil {
		return nil, err
	}
	ctx, c.end = context.WithCancel(ctx)
	c.payer.Go(func() { c.transact(ctx) })
	consuming, endConsumers := context.WithCancel(ctx)
	c.endConsumers = endConsumers
	for _, group := range groups {
		// A static member replaces the one that has lost power without waiting for its session.
		client, err := c.client(consuming, kgo.ConsumerGroup(group), kgo.InstanceID(group), kgo.ConsumeTopics(orders, clicks),
			kgo.DisableAutoCommit(), kgo.FetchMaxWait(500*time.Millisecond))
		if err != nil {
			c.close()
			return nil, err
		}
		c.consumers.Go(func() { c.consume(consuming, client, group) })
	}
	return c, nil
}

func (c *clients) client(ctx context.Context, more ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(append(more, kgo.WithContext(ctx)), c.options...)...)
}

// consume commits each time that it has read records. The client repairs its membership and its positions after errors.
func (c *clients) consume(ctx context.Context, client *kgo.Client, group string) {
	defer client.Close()
	for ; ctx.Err() == nil; sleep.For(ctx, pace) {
		records := client.PollFetches(ctx).Records()
		if len(records) == 0 || client.CommitRecords(ctx, records...) != nil {
			continue
		}
		c.mu.Lock()
		for _, r := range records {
			c.commits[position{group, load.Target{Topic: r.Topic, Partition: r.Partition}}] = r.Offset + 1
		}
		c.mu.Unlock()
	}
}

// transact aborts every fifth transaction, and commits the others. After an error, a new client fences the old one.
func (c *clients) transact(ctx context.Context) {
	for n := 1; ctx.Err() == nil; {
		client, err := c.client(ctx, kgo.TransactionalID(c.name), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
		if err != nil {
			return // waitWritten reports that no transaction is committed.
		}
		// A record that a broker keeps refusing ends only with its client.
		isOpen := context.AfterFunc(ctx, client.Close)
		for ; err == nil; n++ {
			err = c.transaction(ctx, client, fmt.Sprintf("transaction %d of %s", n, c.name), n%5 != 0)
			sleep.For(ctx, pace)
		}
		if isOpen() {
			client.Close()
		}
	}
}

func (c *clients) transaction(ctx context.Context, client *kgo.Client, id string, commit bool) error {
	if err := errors.Join(ctx.Err(), client.BeginTransaction()); err != nil {
		return err
	}
	var records []*kgo.Record
	for _, t := range targets(payments) {
		records = append(records, &kgo.Record{Topic: t.Topic, Partition: t.Partition, Value: []byte(id)})
	}
	written := client.ProduceSync(ctx, records...)
	end, err := aborted, written.FirstErr()
	if err == nil {
		err = client.EndTransaction(ctx, kgo.TransactionEndTry(commit))
		if commit && err == nil {
			end = committed
		} else if commit {
			end = uncertain
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range written {
		if w.Err == nil {
			c.acknowledged = append(c.acknowledged, record{load.Target{Topic: payments, Partition: w.Record.Partition}, id})
			c.transactions[id] = end
		}
	}
	if end == committed {
		c.paid++
	}
	return err
}

// waitWritten waits until the logs of the clients have grown by more than a cut takes, and each group has committed each offset.
func (c *clients) waitWritten(ctx context.Context) error {
	if err := c.producer.WaitMore(ctx, longestCut+20); err != nil {
		return err
	}
	return c.await(ctx, "transactions and commits", func() bool {
		return c.paid > longestCut/2 && len(c.commits) == len(groups)*len(targets(orders, clicks)) // A marker is a record, too.
	})
}

func (c *clients) await(ctx context.Context, what string, holds func() bool) error {
	return kafka.Eventually(ctx, what, func(context.Context) (bool, error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		return holds(), fmt.Errorf("%d committed transactions, %d committed offsets", c.paid, len(c.commits))
	})
}

// ended returns the number of transactions that have ended so far, and that the judge will see.
func (c *clients) ended() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.transactions)
}

// stopConsumers keeps the groups from committing again, which would hide an offset that went back.
func (c *clients) stopConsumers() {
	c.endConsumers()
	c.consumers.Wait()
}

// stop ends the producers when they work again, and returns the clients' part of the observation.
func (c *clients) stop(ctx context.Context) (o observation, err error) {
	patient, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	paidAfter := func(n int) { // It is no error if the producer is stuck: its transactions are judged as they are.
		c.mu.Lock()
		goal := c.paid + n
		c.mu.Unlock()
		_ = c.await(patient, "more transactions", func() bool { return c.paid >= goal })
	}
	paidAfter(1)
	c.mu.Lock()
	o = observation{acknowledged: c.acknowledged, transactions: maps.Clone(c.transactions), commits: maps.Clone(c.commits)}
	c.acknowledged = nil
	c.mu.Unlock()
	paidAfter(1) // A commit returns before its markers are written, but the next transaction begins after that.

	written, _ := c.producer.Stop(patient) // What it could not write was not acknowledged.
	for t, numbers := range written.Acked {
		for number := range numbers {
			o.acknowledged = append(o.acknowledged, record{t, messageID(written.Producer, number)})
		}
	}
	c.close()
	o.offsets, err = c.fetchOffsets(ctx)
	return o, err
}

// close ends the clients without waiting for the cluster.
func (c *clients) close() {
	c.end()
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_, _ = c.producer.Stop(ended) // Its records no longer matter.
	c.payer.Wait()
	c.consumers.Wait()
}

func (c *clients) fetchOffsets(ctx context.Context) (map[position]int64, error) {
	client, err := c.client(ctx)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	offsets := map[position]int64{}
	for _, group := range groups {
		err := kafka.Eventually(ctx, "the offsets of "+group, func(ctx context.Context) (bool, error) {
			req := kmsg.NewPtrOffsetFetchRequest()
			req.Group = group
			resp, err := req.RequestWith(ctx, client)
			if err != nil {
				return false, err
			}
			err = kerr.ErrorForCode(resp.ErrorCode)
			for _, t := range resp.Topics {
				for _, p := range t.Partitions {
					err = errors.Join(err, kerr.ErrorForCode(p.ErrorCode))
					offsets[position{group, load.Target{Topic: t.Topic, Partition: p.Partition}}] = p.Offset
				}
			}
			return err == nil, err
		})
		if err != nil {
			return nil, err
		}
	}
	return offsets, nil
}
