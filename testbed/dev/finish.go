package dev

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/testbed/kit/load"
)

// Finish stops the producer, reads all records and checks the result. It returns nil only if every partition that can have a leader has one,
// no acknowledged record was lost, and all states in ZooKeeper were valid.
func (w *World) Finish(ctx context.Context) error {
	w.out.Title("Summary")
	var errs []error
	if err := w.await(ctx, "leaders of all partitions that can have one", func() bool { _, wrong := w.Unled(); return len(wrong) == 0 }); err != nil {
		errs = append(errs, err)
	}
	unled, wrong := w.Unled()
	if len(unled) > 0 {
		w.out.Text(w.partitionLines(unled))
	}
	for _, p := range wrong[:min(len(wrong), maxLines)] {
		errs = append(errs, fmt.Errorf("%v is offline, but could have a leader", p.ID))
	}
	w.out.Say("%d partitions: %d with a leader, %d offline, %d of these could have a leader", len(w.history.Partitions()),
		len(w.history.Partitions())-len(unled), len(unled), len(wrong))
	total, text := w.elections.summary()
	w.out.Say("%d elections and ISR changes by the controller: %s", total, text)
	if w.savedRecords > 0 {
		w.out.Say("%d acknowledged records have survived a power failure in which Kafka's controller would have lost them", w.savedRecords)
	}
	errs = append(errs, w.readBack(ctx, len(unled) == 0))
	if v := w.history.Violations(); len(v) > 0 {
		errs = append(errs, fmt.Errorf("invalid states in ZooKeeper:\n  %s", strings.Join(v, "\n  ")))
	} else {
		w.out.Say("%d partition states written to ZooKeeper, all valid: by the active controller, with a leader from the ISR, and with increasing epochs", w.history.Writes())
	}
	return errors.Join(errs...)
}

// readBack stops the producer, and reads all acknowledged records, except those of offline partitions.
func (w *World) readBack(ctx context.Context, all bool) error {
	if w.load == nil {
		return nil
	}
	limit := w.o.Patience
	if !all {
		limit = 3 * time.Second // buffered records for offline partitions will not be acknowledged
	}
	stop, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	written, err := w.load.Stop(stop)
	w.load, w.written = nil, append(w.written, written)
	if err != nil && all {
		return fmt.Errorf("cannot stop the producer: %w", err)
	}
	for _, id := range w.elections.uncleanOnes() { // a command of `baton` may have asked for them
		w.unclean[id] = true
	}
	if !all || len(w.unclean) > 0 {
		for i := range w.written {
			w.written[i] = w.comparable(w.written[i])
		}
		w.out.Say("records of offline partitions, and of partitions with an unclean election, are not compared")
	}
	if len(written.Acked) == 0 {
		return nil
	}
	read, cancelRead := context.WithTimeout(ctx, w.o.Patience)
	defer cancelRead()
	client := append(w.clientOptions(adminUser), kgo.SeedBrokers(w.leaderSeeds()...), kgo.MetadataMinAge(100*time.Millisecond))
	report, err := load.VerifyWith(read, client, w.written...)
	if err != nil {
		return fmt.Errorf("cannot read the records: %w", err)
	}
	w.out.Say("%v", report)
	return report.Err()
}

// leaderSeeds returns the addresses of the brokers that lead a partition. Another broker may be cut off. It would name itself as a leader,
// and its old logs would look like a loss of records.
func (w *World) leaderSeeds() (out []string) {
	leads := map[int32]bool{}
	for _, p := range w.history.Partitions() {
		leads[p.State.Leader] = true
	}
	registered := w.history.Brokers()
	for _, b := range w.brokers {
		if _, online := registered[b.ID()]; online && leads[b.ID()] {
			out = append(out, b.Addr())
		}
	}
	if out == nil {
		return w.Seeds()
	}
	return out
}

// comparable keeps the records of partitions that have a leader and had no unclean election, which may lose records. It ignores the
// producer's errors for the others.
func (w *World) comparable(written load.Written) load.Written {
	for _, p := range w.history.Partitions() {
		if !w.hasLeader(p) || w.unclean[p.ID] {
			delete(written.Acked, load.Target{Topic: p.ID.Topic, Partition: p.ID.Number})
		}
	}
	written.Errors, written.FirstErrors = 0, nil
	return written
}
