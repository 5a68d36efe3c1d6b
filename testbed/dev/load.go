package dev

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/partition"
	"baton/testbed/kit/load"
)

// ledger has only two replicas, so that two failures are enough to take it offline.
var ledger = partition.ID{Topic: "ledger"}

const firstTopic, secondTopic = "orders", "payments"

// topicNames are the names of the other topics.
func (w *World) topicNames() (names []string) {
	for i := range w.o.Topics {
		switch i {
		case 0:
			names = append(names, firstTopic)
		case 1:
			names = append(names, secondTopic)
		default:
			names = append(names, fmt.Sprintf("topic-%d", i+1))
		}
	}
	return names
}

// client returns a new Kafka client, without cached metadata.
func (w *World) client() (*kgo.Client, error) { return w.clientOf(adminUser) }

// clientOf returns a client that logs in as a user if the cluster is secured.
func (w *World) clientOf(user string) (*kgo.Client, error) {
	return kgo.NewClient(append(w.clientOptions(user), kgo.SeedBrokers(w.Seeds()...), kgo.MetadataMinAge(100*time.Millisecond))...)
}

// clientOptions returns the options with which a user's Kafka client connects and logs in.
func (w *World) clientOptions(user string) (opts []kgo.Opt) {
	var secured *tls.Config
	if s := w.cluster.security; s != nil {
		var login kgo.Opt
		secured, login = s.client(user)
		opts = append(opts, login)
	}
	switch {
	case w.o.Network != nil: // franz-go accepts a dialer or TLS settings, not both
		return append(opts, kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) {
			c, err := w.o.Network.Dial(ctx, addr)
			if err != nil || secured == nil {
				return c, err
			}
			cfg := secured.Clone()
			cfg.ServerName, _, _ = net.SplitHostPort(addr) // Dial has accepted the address
			return tls.Client(c, cfg), nil
		}))
	case secured != nil:
		return append(opts, kgo.DialTLSConfig(secured))
	}
	return opts
}

// CreateTopics creates the topics and waits until all partitions have leaders. The client finds the controller in the brokers' metadata.
func (w *World) CreateTopics(ctx context.Context) error {
	client, err := w.client()
	if err != nil {
		return err
	}
	defer client.Close()
	factor := int16(min(3, w.o.Brokers))
	want := 1
	for _, name := range w.topicNames() {
		t := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: int32(w.o.Partitions), ReplicationFactor: factor}
		if err := w.createTopic(ctx, client, t); err != nil {
			return err
		}
		want += w.o.Partitions
	}
	t := kmsg.CreateTopicsRequestTopic{Topic: ledger.Topic, NumPartitions: -1, ReplicationFactor: -1}
	t.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{2, 3}}}
	if err := w.createTopic(ctx, client, t); err != nil {
		return err
	}
	err = w.await(ctx, "leaders", func() bool {
		all, _ := w.Unled()
		return len(all) == 0 && len(w.history.Partitions()) == want
	})
	w.elections.chapter()
	return err
}

func (w *World) createTopic(ctx context.Context, client *kgo.Client, topic kmsg.CreateTopicsRequestTopic) (err error) {
	// The brokers may not know the controller yet.
	waited := w.await(ctx, "topic "+topic.Topic, func() bool { err = createOnce(ctx, client, topic); return err == nil })
	return errors.Join(waited, err)
}

// createOnce sends one CreateTopics request.
func createOnce(ctx context.Context, client *kgo.Client, topic kmsg.CreateTopicsRequestTopic) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics, req.TimeoutMillis = append(req.Topics, topic), 30_000
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	t := resp.Topics[0]
	if err := kerr.ErrorForCode(t.ErrorCode); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		if t.ErrorMessage != nil {
			return fmt.Errorf("%w: %s", err, *t.ErrorMessage)
		}
		return err
	}
	return nil
}

// Produce starts the producer for all partitions. It writes Options.Rate records per second with acks=all.
func (w *World) Produce() error {
	var targets []load.Target
	for _, p := range w.history.Partitions() {
		targets = append(targets, load.Target{Topic: p.ID.Topic, Partition: p.ID.Number})
	}
	p, err := load.Start(load.Options{Seeds: w.Seeds(), Targets: targets, Rate: w.o.Rate, OutlastsLoss: true,
		// A partition may be offline for any time, so the producer retries without a limit.
		Client: append(w.clientOptions(adminUser), kgo.MetadataMaxAge(2*time.Second), kgo.RetryTimeout(24*time.Hour),
			kgo.WithHooks(&w.acknowledged), kgo.MaxBufferedRecords(1_000_000),
			kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }))})
	if err != nil {
		return err
	}
	w.load = p
	return nil
}

// Acked returns the numbers of acknowledged records and of errors.
func (w *World) Acked() (acked, failed int) {
	if w.load == nil {
		return 0, 0
	}
	for _, earlier := range w.written {
		acked, failed = acked+earlier.Count(), failed+earlier.Errors
	}
	return acked + w.load.Acked(), failed + w.load.Errors()
}

// Progress waits until more records were acknowledged, by the given partitions or by any, and prints their number.
func (w *World) Progress(ctx context.Context, only ...partition.ID) error {
	if w.load == nil {
		return nil
	}
	const more = 20
	start, _ := w.Acked()
	var err error
	ctx, cancel := context.WithTimeout(ctx, w.o.Patience)
	defer cancel()
	if len(only) == 0 {
		err = w.load.WaitMore(ctx, more)
	} else {
		for _, id := range only {
			err = errors.Join(err, w.load.WaitMoreOf(ctx, load.Target{Topic: id.Topic, Partition: id.Number}, more))
		}
	}
	acked, failed := w.Acked()
	if err == nil {
		w.out.Say("%d records acknowledged (%d more), %d errors", acked, acked-start, failed)
	}
	return err
}

// acknowledgedOffsets has the offset after the producer's last acknowledged record, for each partition.
type acknowledgedOffsets struct{ ends sync.Map }

// OnProduceRecordUnbuffered implements kgo.HookProduceRecordUnbuffered.
func (a *acknowledgedOffsets) OnProduceRecordUnbuffered(r *kgo.Record, err error) {
	if err == nil && r.Offset >= 0 {
		a.ends.Store(partition.ID{Topic: r.Topic, Number: r.Partition}, r.Offset+1)
	}
}

func (a *acknowledgedOffsets) end(id partition.ID) int64 {
	stored, _ := a.ends.Load(id)
	end, _ := stored.(int64)
	return end
}
