package load

import (
	"slices"
	"sync"
	"time"
)

// Wait is how long a producer has waited for the acknowledgement of a message, with all retries.
type Wait struct {
	Sent time.Time
	Took time.Duration
}

// Waits collects the waits of producers. The zero value is ready for use.
type Waits struct {
	mu  sync.Mutex
	all []Wait
}

func (w *Waits) add(one Wait) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all = append(w.all, one)
}

// During returns how long the messages have waited that were on their way at some time between from and to, the shortest wait first.
func (w *Waits) During(from, to time.Time) (took []time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, one := range w.all {
		if !one.Sent.After(to) && !one.Sent.Add(one.Took).Before(from) {
			took = append(took, one.Took)
		}
	}
	slices.Sort(took)
	return took
}
