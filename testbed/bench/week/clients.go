package main

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/internal/sleep"
	"baton/testbed/kit/load"
)

// clients are those of ordinary applications: a producer with acks=all, one with acks=1, a consumer group, a transactional producer, and
// writers of large batches and of a compacted topic. Together they use each kind of compression.
type clients struct {
	options []kgo.Opt
	watch   *watch
	all     *load.Producer
	one     *load.Producer
	keyed   []*keyedWriter
	opened  []*kgo.Client // of the keyed writers and of the probe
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
	if c.all, err = c.producer(pauseAll, 30, kgo.ProducerBatchCompression(kgo.ZstdCompression())); err != nil {
		return nil, err
	}
	gzip := kgo.ProducerBatchCompression(kgo.GzipCompression())
	if c.one, err = c.producer(pauseOne, 120, gzip, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()); err != nil {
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
	// The errors of the probe are not counted, because it is no application.
	prober, err := c.client(load.WatchAnswers(func(load.Fault) {}))
	if err != nil {
		return nil, err
	}
	for _, k := range []*keyedWriter{documentWriter(), profileWriter()} {
		client, err := c.client(kgo.ProducerBatchCompression(k.compression), kgo.RecordPartitioner(kgo.ManualPartitioner()),
			kgo.UnknownTopicRetries(-1), kgo.RetryTimeout(5*time.Minute))
		if err != nil {
			return nil, err
		}
		c.keyed, c.opened = append(c.keyed, k), append(c.opened, client)
		c.running.Go(func() { k.write(ctx, client) })
	}
	c.opened = append(c.opened, prober)
	for _, broker := range prober.SeedBrokers() {
		c.running.Go(func() { c.probe(ctx, broker) })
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
	return load.Start(load.Options{
		Targets: targets(orders), Rate: rate, Size: 100, Client: c.with(more...), Acknowledged: c.watch.written(name),
	})
}

// payer is the transactional producer. It compresses with Snappy, which is the default of the client.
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
		sleep.For(ctx, 300*time.Millisecond) // the pace
	}
}

func (c *clients) transaction(ctx context.Context, client *kgo.Client) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	var records []*kgo.Record
	for _, t := range targets(pays) {
		records = append(records, &kgo.Record{Topic: t.Topic, Partition: t.Partition, Value: bytes.Repeat([]byte("paid"), 25)})
	}
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	return client.EndTransaction(ctx, kgo.TryCommit)
}

// quiet are the partitions whose writes are too rare to show when they are offline.
var quiet = targets(documents, profiles, unused)

// probe asks a broker where the quiet partitions end, as a consumer does when it starts. The broker answers for those that it leads.
func (c *clients) probe(ctx context.Context, broker *kgo.Broker) {
	for ; ctx.Err() == nil; sleep.For(ctx, 400*time.Millisecond) {
		resp, err := load.EndOffsetsRequest(quiet).RequestWith(ctx, broker)
		if err != nil {
			continue
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 {
					c.watch.ok(clientPartition{pauseQuiet, load.Target{Topic: t.Topic, Partition: p.Partition}})
				}
			}
		}
	}
}

// close ends the clients without waiting for the cluster.
func (c *clients) close() {
	c.end()
	for _, client := range c.opened {
		client.Close()
	}
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	for _, p := range []*load.Producer{c.all, c.one} {
		_, _ = p.Stop(ended) // Its records no longer matter.
	}
}

// stop ends all clients, and reads back what the producers wrote.
func (c *clients) stop(ctx context.Context, seeds []string) error {
	defer context.AfterFunc(ctx, c.close)()
	c.end()
	c.running.Wait()
	reader := []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.MetadataMinAge(100 * time.Millisecond), kgo.ClientID(auditor)}
	for _, p := range []struct {
		*load.Producer
		name, lost string
	}{{c.all, pauseAll, lostAll}, {c.one, pauseOne, lostOne}} {
		written, err := p.Stop(ctx)
		if err != nil {
			return err
		}
		report, err := load.VerifyWith(ctx, reader, written)
		if err != nil {
			return err
		}
		c.watch.lost(p.name, p.lost, report)
	}
	for _, k := range c.keyed {
		if k.err != nil {
			return fmt.Errorf("write to %s: %w", k.topic, k.err)
		}
		records, err := load.Records(ctx, reader, targets(k.topic))
		if err != nil {
			return err
		}
		for _, acked := range k.lost(records) {
			step, _ := c.watch.at(acked)
			c.watch.count(step, lostAll, 1)
		}
	}
	return nil
}
