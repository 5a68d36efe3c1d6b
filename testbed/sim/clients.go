package sim

import (
	"cmp"
	"context"
	"encoding/binary"
	"hash/crc32"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/internal/sleep"
	"baton/kafka/wire"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/kit/load"
)

// clientKind says how the clients of a cluster write.
type clientKind int

const (
	// realProducer is an idempotent producer of franz-go, whose records are read back in the end.
	realProducer clientKind = iota
	// steadyWriters is one connection for each partition, which gets a record every few seconds. A real client would cost most of the time
	// of a long run.
	steadyWriters
	// noProducer leaves the writes to the events.
	noProducer
)

const (
	// idleTopic gets no records from steadyWriters.
	idleTopic    = "many"
	writeEvery   = 2 * time.Second
	writeTimeout = 4 * time.Second
	acksAll      = -1
)

// startClients returns when each partition with a producer has acknowledged a record.
func (w *world) startClients(ctx context.Context) error {
	if w.clients == realProducer {
		if err := w.fillIdle(ctx); err != nil {
			return err
		}
		return w.produce(ctx, load.Partitions(topicName, w.varies().busy()))
	}
	if w.clients == noProducer {
		return nil
	}
	w.startWriters(ctx, acksAll)
	time.Sleep(22 * time.Second) // the logs are flushed once, and Baton knows their sizes
	for id := range w.created {
		if _, ok := w.records.newest(id); !ok && w.hasWriter(id) {
			return judge.C.Errorf("%v has acknowledged no record before the faults", id)
		}
	}
	return nil
}

func (w *world) hasWriter(id partition.ID) bool {
	return w.clients == steadyWriters && w.created[id] != nil && id.Topic != idleTopic
}

func (w *world) startWriters(ctx context.Context, acks int16) {
	for id := range w.created {
		if w.hasWriter(id) {
			w.wg.Go(func() { w.keepWriting(ctx, id, acks) })
		}
	}
}

func (w *world) seeds() (out []string) {
	for _, m := range w.brokers {
		out = append(out, m.host+":9092")
	}
	return out
}

func (w *world) clientOptions() []kgo.Opt {
	network := w.net.Host(client)
	return w.secured.client([]kgo.Opt{
		kgo.SeedBrokers(w.seeds()...), kgo.MetadataMinAge(200 * time.Millisecond), kgo.MetadataMaxAge(5 * time.Second),
		kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) { return network.Dial(ctx, addr) }),
		kgo.AlwaysRetryEOF(), // otherwise franz-go assumes that a crashed broker requires SASL
		kgo.RetryBackoffFn(func(int) time.Duration { return 250 * time.Millisecond }),
	}, network.Dial)
}

// produce starts the producer and waits for the first acknowledgement. From then on the client keeps its producer id.
func (w *world) produce(ctx context.Context, to []load.Target) (err error) {
	if w.load, err = w.startProducer(to); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return w.load.WaitMore(ctx, 1)
}

func (w *world) startProducer(to []load.Target) (*load.Producer, error) {
	return load.Start(load.Options{Seeds: w.seeds(), Targets: to, Rate: 8, Size: w.varies().size,
		Client: append(w.clientOptions(), kgo.RetryTimeout(time.Hour), kgo.ProduceRequestTimeout(5*time.Second),
			kgo.ProducerBatchCompression(kgo.NoCompression()))})
}

// keepWriting is a producer for one partition. After an error, it connects to the leader that ZooKeeper names.
func (w *world) keepWriting(ctx context.Context, id partition.ID, acks int16) {
	for sleep.For(ctx, time.Second) {
		p, _ := w.history.Partition(id)
		if !p.Led() {
			continue
		}
		dialing, cancel := context.WithTimeout(ctx, writeTimeout)
		nc, err := w.net.Host(client).Dial(dialing, w.machine(p.State.Leader).host+":9092")
		if cancel(); err != nil {
			continue
		}
		conn := wire.NewConn(nc)
		for writeOne(ctx, conn, id, acks) && sleep.For(ctx, writeEvery) {
		}
		conn.Close()
	}
}

// writeOne reports whether a record was acknowledged.
func writeOne(ctx context.Context, conn *wire.Conn, id partition.ID, acks int16) bool {
	return tryWrite(ctx, conn, id, acks) == nil
}

// tryWrite returns a *kerr.Error if the broker has answered with one.
func tryWrite(ctx context.Context, conn *wire.Conn, id partition.ID, acks int16) error {
	return writeBatch(ctx, conn, id, acks, kmsg.RecordBatch{ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1})
}

// writeBatch gives a batch one record, and writes it.
func writeBatch(ctx context.Context, conn *wire.Conn, id partition.ID, acks int16, batch kmsg.RecordBatch) error {
	const beforeLength, beforeAttributes = 12, 21
	batch.FirstTimestamp = cmp.Or(batch.FirstTimestamp, time.Now().UnixMilli())
	batch.Magic, batch.MaxTimestamp, batch.NumRecords, batch.Records = 2, batch.FirstTimestamp, 1, (&kmsg.Record{Length: 6}).AppendTo(nil)
	raw := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(raw[beforeLength-4:], uint32(len(raw)-beforeLength))
	binary.BigEndian.PutUint32(raw[beforeAttributes-4:], crc32.Checksum(raw[beforeAttributes:], crc32.MakeTable(crc32.Castagnoli)))
	ctx, cancel := context.WithTimeout(ctx, writeTimeout+time.Second)
	defer cancel()
	resp, err := conn.Ask(ctx, &kmsg.ProduceRequest{Version: 7, Acks: acks, TimeoutMillis: int32(writeTimeout.Milliseconds()),
		Topics: []kmsg.ProduceRequestTopic{{Topic: id.Topic,
			Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: id.Number, Records: raw}}}}})
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
}
