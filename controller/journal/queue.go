package journal

import (
	"sync"
	"time"

	"baton/controller/api"
	"baton/controller/journal/entry"
	"baton/internal/sleep"
)

// maxQueued limits the queue, in rows. A row is, for example, a partition in a decision or in a request to a broker.
const maxQueued = 500_000

// item is something to write. The goroutine of Run converts it to entries, to keep this work out of the controller's loop.
type item struct {
	at    time.Time
	epoch int32
	what  any // []*api.Decision, []api.DecisionResult, api.Request, response, entry.Note, entry.Entry
	rows  int
}

// response is a broker's response, and the time since its request was sent.
type response struct {
	api.BrokerReplied
	took time.Duration
}

// queue has a limited size. It never blocks: add drops and counts an item that does not fit.
type queue struct {
	mu      sync.Mutex
	items   []item
	rows    int
	max     int
	dropped int           // items since the last take
	signal  chan struct{} // one slot: there are items
	filling chan struct{} // one slot: a third of the room is used
}

func (q *queue) add(i item) {
	q.mu.Lock()
	if q.rows+i.rows > q.max && len(q.items) > 0 {
		q.dropped++
	} else {
		q.items, q.rows = append(q.items, i), q.rows+i.rows
	}
	if q.rows > q.max/3 {
		sleep.Wake(q.filling)
	}
	q.mu.Unlock()
	sleep.Wake(q.signal)
}

// take returns the queued items and empties the queue, which then reuses buf.
func (q *queue) take(buf []item) (items []item, dropped int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	items, dropped = q.items, q.dropped
	clear(buf)
	select {
	case <-q.filling:
	default:
	}
	q.items, q.rows, q.dropped = buf[:0], 0, 0
	return items, dropped
}

func rowsOf(items []item) (rows int) {
	for i := range items {
		rows += items[i].rows
	}
	return rows
}

// entries converts an item to journal entries.
func (i item) entries() []entry.Entry {
	switch what := i.what.(type) {
	case []*api.Decision:
		return entry.OfDecisions(i.epoch, what)
	case []api.DecisionResult:
		return entry.OfOutcomes(i.epoch, what)
	case api.Request:
		return []entry.Entry{entry.OfRequest(i.epoch, what)}
	case response:
		return []entry.Entry{entry.OfAnswer(i.epoch, what.BrokerReplied, what.took.Milliseconds())}
	case entry.Note:
		return []entry.Entry{{Kind: entry.Noted, Epoch: i.epoch, Notes: []entry.Note{what}}}
	case entry.Entry:
		what.Epoch = i.epoch
		return []entry.Entry{what}
	}
	return nil
}
