package main

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/e2e/load"
)

// clients are those of an ordinary application: a producer with acks=all, one with acks=1, a consumer group, and a transactional producer.
type clients struct {
	options []kgo.Opt
	watch   *watch
	all     *load.Producer
	one     *load.Producer
	end     context.CancelFunc
	running sync.WaitGroup
}

func startClients(seeds []string, w *watch) (c *clients, err error) {
	ctx, end := context.WithCancel(context.Background())
	c = &clients{watch: w, end: end, options: []kgo.Opt{
		kgo.SeedBrokers(seeds...), load.WatchAnswers(w.fault), kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }), // as Kafka's Java client
		// A stopped process answers nothing. The clients' own patience is not what is compared.
		kgo.ProduceRequestTimeout(2 * time.Second), kgo.RequestTimeoutOverhead(2 * time.Second),
	}}
	if c.all, err = c.producer(pauseAll, 30); err != nil {
		return nil, err
	}
	if c.one, err = c.producer(pauseOne, 120, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()); err != nil {
		return nil, err
	}
	reader, err := c.client(kgo.ConsumerGroup("app"), kgo.ConsumeTopics(orders), kgo.FetchMaxWait(500*time.Millisecond))
	if err != nil {
		return nil, err
	}
	payer, err := c.payer()
	if err != nil {
		return nil, err
	}
	c.running.Go(func() { c.consume(ctx, reader) })
	c.running.Go(func() { c.transact(ctx, payer) })
	return c, nil
}

func (c *clients) with(more ...kgo.Opt) []kgo.Opt { return slices.Concat(c.options, more) }

func (c *clients) client(more ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(c.with(more...)...)
}

func (c *clients) producer(name string, rate int, more ...kgo.Opt) (*load.Producer, error) {
	return load.Start(load.Options{Targets: targets(orders), Rate: rate, Client: c.with(more...), Acknowledged: c.watch.written(name)})
}

// payer is the transactional producer.
func (c *clients) payer() (*kgo.Client, error) {
	return c.client(kgo.TransactionalID("app"), kgo.TransactionTimeout(30*time.Second), kgo.RecordPartitioner(kgo.ManualPartitioner()))
}

// consume reads what the producers write, as the only member of a group.
func (c *clients) consume(ctx context.Context, client *kgo.Client) {
	defer client.Close()
	for ctx.Err() == nil {
		client.PollFetches(ctx).EachPartition(func(p kgo.FetchTopicPartition) {
			if len(p.Records) > 0 {
				c.watch.ok(clientPartition{pauseGroup, load.Target{Topic: p.Topic, Partition: p.Partition}})
			}
		})
	}
}

// transact commits one transaction after the other. After an error, it starts again with a new client, which aborts what the old one has left.
func (c *clients) transact(ctx context.Context, client *kgo.Client) {
	defer func() { client.Close() }()
	for ctx.Err() == nil {
		if c.transaction(ctx, client) == nil {
			c.watch.ok(clientPartition{client: pauseTxn})
		} else if next, err := c.payer(); err == nil {
			client.Close()
			client = next
		}
		select {
		case <-time.After(300 * time.Millisecond): // the pace
		case <-ctx.Done():
		}
	}
}

func (c *clients) transaction(ctx context.Context, client *kgo.Client) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	var records []*kgo.Record
	for _, t := range targets(pays) {
		records = append(records, &kgo.Record{Topic: t.Topic, Partition: t.Partition, Value: []byte("paid")})
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	return client.EndTransaction(ctx, kgo.TryCommit)
}

// stop ends all clients, and reads back what the producers wrote.
func (c *clients) stop(ctx context.Context, seeds []string) error {
	c.end()
	c.running.Wait()
	for _, p := range []struct {
		*load.Producer
		name, lost string
	}{{c.all, pauseAll, lostAll}, {c.one, pauseOne, lostOne}} {
		written, err := p.Stop(ctx)
		if err != nil {
			return err
		}
		report, err := load.Verify(ctx, seeds, written)
		if err != nil {
			return err
		}
		c.watch.lost(p.name, p.lost, report)
	}
	return nil
}
