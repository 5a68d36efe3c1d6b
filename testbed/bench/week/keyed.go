package main

import (
	"context"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/internal/sleep"
)

// keyedWriter writes one batch after the other with acks=all, and remembers the last acknowledged value of each key.
type keyedWriter struct {
	topic       string
	every       time.Duration
	compression kgo.CompressionCodec
	batch       func(n int) []*kgo.Record // returns the keys and values of the nth batch

	last map[string]keyedValue
	err  error // that ended the writing
}

type keyedValue struct {
	checksum uint32 // 0 for a tombstone
	acked    time.Time
}

// documentSizes take turns. Their number has no divisor in common with that of the partitions, so each partition gets each size.
var documentSizes = []int{999_000, 70_000, 2_000, 300_000, 20_000, 130_000, 66_000}

// documentWriter writes large batches, and does so seldom, because they cost the brokers much.
func documentWriter() *keyedWriter {
	random := rand.NewChaCha8([32]byte{})
	batch := func(n int) []*kgo.Record {
		value := make([]byte, documentSizes[n%len(documentSizes)])
		_, _ = random.Read(value) // It never fails.
		return []*kgo.Record{{Key: fmt.Append(nil, "document-", n), Value: value}}
	}
	return &keyedWriter{topic: documents, every: 2 * time.Second, compression: kgo.NoCompression(), batch: batch}
}

// profileWriter overwrites and deletes a few keys again and again, so that compaction leaves gaps between the offsets.
func profileWriter() *keyedWriter {
	batch := func(n int) (records []*kgo.Record) {
		for i := range 5 {
			r := &kgo.Record{Key: fmt.Appendf(nil, "user-%d-%d", n%partitions[profiles], (n+i)%10)}
			if (n+i)%7 != 0 {
				r.Value = []byte(strings.Repeat(fmt.Sprint("version ", n), 20))
			}
			records = append(records, r)
		}
		return records
	}
	return &keyedWriter{topic: profiles, every: time.Second, compression: kgo.Lz4Compression(), batch: batch}
}

// write writes until ctx ends. It completes the batch in flight unless the client is closed, so the last value of each key is known.
func (k *keyedWriter) write(ctx context.Context, client *kgo.Client) {
	k.last = map[string]keyedValue{}
	for n := 0; ctx.Err() == nil; n++ {
		records := k.batch(n)
		for _, r := range records {
			r.Topic, r.Partition = k.topic, int32(n%partitions[k.topic])
		}
		if k.err = client.ProduceSync(context.WithoutCancel(ctx), records...).FirstErr(); k.err != nil {
			return
		}
		for _, r := range records {
			k.last[string(r.Key)] = keyedValue{crc32.ChecksumIEEE(r.Value), time.Now()}
		}
		sleep.For(ctx, k.every)
	}
}

// lost returns the times at which those values were acknowledged that are not the last ones of their keys in the topic.
func (k *keyedWriter) lost(topic []*kgo.Record) (acked []time.Time) {
	found := map[string]uint32{}
	for _, r := range topic {
		found[string(r.Key)] = crc32.ChecksumIEEE(r.Value)
	}
	for key, v := range k.last {
		if found[key] != v.checksum {
			acked = append(acked, v.acked)
		}
	}
	return acked
}
