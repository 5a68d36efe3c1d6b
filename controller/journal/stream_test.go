package journal

import (
	"bytes"
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"baton/controller/api"
	"baton/controller/journal/entry"
	"baton/testbed/kit/bubble"
)

type lockedBuffer struct {
	mu   sync.Mutex
	data []byte
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.data = append(b.data, p...)
	return len(p), nil
}

// A copy gets a small entry at once, those of a large change after it, and all of them once and in order, over several segments.
func TestCopiesWaitForLargeChanges(t *testing.T) {
	bubble.Test(t, func(t *testing.T) {
		j, _ := begun(t, Options{Dir: t.TempDir(), Baton: 7})
		ctx, cancel := context.WithCancel(t.Context())
		var stream lockedBuffer
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		wg.Go(func() { _ = j.Stream(ctx, &stream, func() error { return nil }, j.Origin().String(), 1) })
		copied := func() (n uint64) {
			synctest.Wait()
			stream.mu.Lock()
			defer stream.mu.Unlock()
			damaged, err := Read(bytes.NewReader(stream.data), func(e entry.Entry) {
				if n++; e.Seq != n {
					t.Fatalf("entry %d is number %d", e.Seq, n)
				}
			})
			if damaged > 0 || err != nil {
				t.Fatal(damaged, err)
			}
			return n
		}
		change := func(steps int) {
			for range steps {
				j.Planned(1, nil, make([]api.DecisionResult, manyRows))
				time.Sleep(100 * time.Millisecond)
			}
		}
		synctest.Wait()
		if say(j, "small"); copied() != 1 {
			t.Fatal("a small entry waits")
		}
		if change(20); copied() != 1 {
			t.Fatal("entries are copied during a large change")
		}
		if time.Sleep(largeBatchDelay + quietFor); copied() != 21 {
			t.Fatalf("%d entries after the change", copied())
		}
		if change(int(maxCopyWait/(100*time.Millisecond)) + 5); copied() == 21 {
			t.Fatal("a change that does not end is never copied")
		}
	})
}
