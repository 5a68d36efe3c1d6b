package load

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Reader reads topics all the time, as the only member of a group. The client retries what may be retried, so an error that gets here is one the
// cluster should not have given.
type Reader struct {
	client *kgo.Client
	end    context.CancelFunc
	done   chan struct{}

	mu   sync.Mutex
	next map[Target]int64 // the offset behind the last record
	errs []error
}

// ReadWith begins to read. The options of the client have the addresses of brokers.
func ReadWith(client []kgo.Opt, group string, topics ...string) (*Reader, error) {
	options := append([]kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeTopics(topics...), kgo.AlwaysRetryEOF(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.MetadataMinAge(100 * time.Millisecond)}, client...)
	cl, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	r := &Reader{client: cl, end: cancel, done: make(chan struct{}), next: map[Target]int64{}}
	go func() {
		defer close(r.done)
		for ctx.Err() == nil {
			r.take(cl.PollFetches(ctx))
		}
	}()
	return r, nil
}

func (r *Reader) take(fetches kgo.Fetches) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fetches.EachError(func(topic string, partition int32, err error) {
		if !errors.Is(err, context.Canceled) && !joinsAgain(err) && len(r.errs) < 5 {
			r.errs = append(r.errs, fmt.Errorf("reading %s-%d: %w", topic, partition, err))
		}
	})
	fetches.EachRecord(func(rec *kgo.Record) {
		t := Target{rec.Topic, rec.Partition}
		if want := r.next[t]; rec.Offset > want && len(r.errs) < 5 { // it reads some again when the group's coordinator fails
			r.errs = append(r.errs, fmt.Errorf("reading %s-%d: offset %d after %d", rec.Topic, rec.Partition, rec.Offset, want-1))
		}
		r.next[t] = max(r.next[t], rec.Offset+1)
	})
}

// joinsAgain reports whether an error only says that the group's coordinator has stopped or moved while the member was joining.
func joinsAgain(err error) bool {
	_, inGroup := errors.AsType[*kgo.ErrGroupSession](err)
	return errors.Is(err, kerr.UnknownMemberID) || inGroup && errors.Is(err, syscall.ECONNREFUSED)
}

// Stop waits until everything that a producer got acknowledged has been read, and ends. The error has those of the whole time.
func (r *Reader) Stop(ctx context.Context, w Written) error {
	defer r.client.Close()
	defer func() { r.end(); <-r.done }()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for {
		missing, err := r.missing(w)
		if missing == "" || err != nil {
			return err
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("reading everything: %w: %s", ctx.Err(), missing)
		}
	}
}

func (r *Reader) missing(w Written) (string, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for t, acked := range w.Acked {
		for _, offset := range acked {
			if offset >= r.next[t] {
				return fmt.Sprintf("%s-%d has been read up to %d, %d was acknowledged", t.Topic, t.Partition, r.next[t], offset), errors.Join(r.errs...)
			}
		}
	}
	return "", errors.Join(r.errs...)
}
