package controller

import (
	"errors"
	"slices"
	"sync"
	"time"

	"baton/controller/api"
	"baton/controller/planner"
	"baton/internal/sleep"
)

// maxCalls limits the calls of clients and brokers in the queue. Internal events need no limit: each one is the result of a request, and there
// is at most one request in flight to each broker, and one write for each partition.
const maxCalls = 10_000

// ErrBusy rejects a call because maxCalls others are waiting.
var ErrBusy = errors.New("too many requests are waiting for the controller")

// entry is one item for the event loop: an event or a view.
type entry struct {
	event api.Event
	view  func(*planner.Machine)
	class class
	since time.Time
}

// class is the priority of an entry. The failure of a broker and an ISR change must not wait behind 10,000 new topics or 50,000
// preferred-leader elections, nor behind their results.
//
// Entries of one class keep their order: a broker's replies and the end of its connection, changes of topics, and calls of one kind.
// BatonsChanged comes before the BrokersChanged that contains Batons. Entries of different classes need no order. BrokersChanged contains all
// brokers, and a channel belongs to one registration. A partition has at most one write in flight, so its results are in order in any
// class. A result and a Refreshed of the same partition may arrive in any order, because the machine compares versions.
type class int

const (
	urgent  class = iota // broker failures, ISR changes and their results
	answers              // other results that must not wait, and ticks
	bulk                 // events that can be very many, and views, which must see all earlier events
	classes
)

// classOf returns the class of an event without an explicit one.
func classOf(ev api.Event) class {
	switch e := ev.(type) {
	case api.BatonsChanged, api.BrokersChanged, api.ISRChanged, api.LogDirFailed, api.RoleLost, api.Claimed:
		return urgent
	case api.Call:
		switch e.Body.(type) {
		case api.AlterPartition, api.ControlledShutdown:
			return urgent
		}
	case api.DefaultsChanged, api.TopicConfigRead: // an unclean election depends on their order
		return answers
	case api.BrokersStalled, api.FollowersAwaited, api.ChannelUp, api.ChannelDown, api.BrokerRefused, api.BrokerReplied, api.Refreshed,
		api.Measured, api.LeadersFenced, api.SettingsChanged, api.Tick, api.Continue:
		return answers
	}
	return bulk
}

// committed returns the class for the results of writes.
func committed(of api.Class) class {
	return [api.Classes]class{api.Bulk: bulk, api.Topics: bulk, api.Offline: answers, api.ISR: urgent}[of]
}

// maxSkipped is how many entries of higher classes are taken before a waiting one.
const maxSkipped = 50

// queue is the one way into the loop.
type queue struct {
	mu      sync.Mutex
	waiting [classes][]entry
	passed  [classes]int // by class: how many entries of higher classes were taken while its first entry waited
	// calls is the number of waiting calls until close, at most maxCalls.
	calls int
	// There is at most one waiting Tick, and one Continue.
	ticked, continued bool
	// closed stays true, and waiting is empty then.
	closed bool
	signal chan struct{} // one slot: the queue is not empty
}

func newQueue() *queue { return &queue{signal: make(chan struct{}, 1)} }

// push adds an event. After close it is dropped, because the term has ended.
func (q *queue) push(ev api.Event) { _ = q.add(entry{event: ev, class: classOf(ev)}) }

// add rejects a call if too many are waiting, and all entries after close. It drops a Tick or Continue if one is waiting already.
func (q *queue) add(e entry) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return api.ErrNotActive
	}
	switch e.event.(type) {
	case api.Call:
		if q.calls >= maxCalls {
			return ErrBusy
		}
		q.calls++
	case api.Tick:
		if q.ticked {
			return nil
		}
		q.ticked = true
	case api.Continue:
		if q.continued {
			return nil
		}
		q.continued = true
	}
	e.since = time.Now()
	q.waiting[e.class] = append(q.waiting[e.class], e)
	sleep.Wake(q.signal)
	return nil
}

// size returns the number of waiting entries.
func (q *queue) size() (n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, w := range q.waiting {
		n += len(w)
	}
	return n
}

// take returns the next entry: of the highest class that is not empty, unless an entry of a lower class was skipped too often.
func (q *queue) take() (e entry, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	next := classes
	for c := bulk; c >= urgent; c-- {
		if len(q.waiting[c]) > 0 && (next == classes || q.passed[next] < maxSkipped) {
			next = c
		}
	}
	if next == classes {
		return e, false
	}
	for c := next + 1; c < classes; c++ {
		if len(q.waiting[c]) > 0 {
			q.passed[c]++
		}
	}
	q.passed[next] = 0
	e = q.waiting[next][0]
	q.waiting[next][0] = entry{} // release the memory of the event, because the array is still used
	if q.waiting[next] = q.waiting[next][1:]; len(q.waiting[next]) == 0 {
		q.waiting[next] = nil
	}
	switch e.event.(type) {
	case api.Call:
		q.calls--
	case api.Tick:
		q.ticked = false
	case api.Continue:
		q.continued = false
	}
	return e, true
}

// close makes add reject all entries, and returns the waiting ones.
func (q *queue) close() []entry {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	out := slices.Concat(q.waiting[:]...)
	q.waiting = [classes][]entry{}
	return out
}
