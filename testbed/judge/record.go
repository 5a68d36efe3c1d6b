package judge

import (
	"sort"
	"sync"
	"time"
)

// Condition is a set of reasons why a broker does not answer, or does not do its work. The zero value is a healthy broker.
type Condition uint16

// The broker writes these.
const (
	Ended     Condition = 1 << iota // it has no process; ZooKeeper may still have the registration of the last one
	Starting                        // its process has not registered yet
	Stopping                        // it is in a controlled shutdown
	Paused                          // its process stands still
	Loading                         // it accepts no connections yet
	OpensLogs                       // it is busy with its first LeaderAndIsr
	Stalled                         // its disks or its request handlers hang

	// ZooKeeper and the network write these.

	Unregistered
	CutOff   // the active Baton cannot reach it
	Isolated // it cannot reach ZooKeeper, or another registered broker
)

const (
	// Down lasts from the beginning of a shutdown until the next process has registered.
	Down = Ended | Starting | Stopping
	// Hangs is a broker that keeps its session, and may answer no request of anybody. From outside, that looks like a firewall.
	Hangs = Loading | Stalled
	// silent is what keeps a broker from answering the active Baton.
	silent = Hangs | Ended | Starting | Paused | OpensLogs | Unregistered | CutOff
)

// Record has the history of each broker. It is safe for concurrent use, and calls nothing but its clock.
type Record struct {
	now func() time.Time

	mu      sync.Mutex
	changes map[int32][]change
	delays  map[int32][]delay
}

// change is the condition of a broker from a time on.
type change struct {
	at time.Time
	is Condition
}

// delay is a control request that a broker has held back.
type delay struct{ from, until time.Time }

// NewRecord returns a record in which no broker has started yet.
func NewRecord(now func() time.Time) *Record {
	return &Record{now: now, changes: map[int32][]change{}, delays: map[int32][]delay{}}
}

// of returns the changes of a broker, oldest first; r.mu is held.
func (r *Record) of(broker int32) []change {
	if r.changes[broker] == nil {
		r.changes[broker] = []change{{is: Ended | Unregistered}}
	}
	return r.changes[broker]
}

// Set says which of some conditions a broker is in from now on. Its other conditions stay.
func (r *Record) Set(broker int32, of, is Condition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := r.of(broker)
	if was := all[len(all)-1].is; was&of != is&of {
		r.changes[broker] = append(all, change{r.now(), was&^of | is&of})
	}
}

// Drop notes that a request of the active Baton to a broker has been lost or rejected.
func (r *Record) Drop(broker int32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := r.of(broker)
	was := all[len(all)-1].is
	r.changes[broker] = append(all, change{r.now(), was | CutOff}, change{r.now(), was})
}

// Delay notes that a broker begins to work on a control request that takes some time.
func (r *Record) Delay(broker int32, takes time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.delays[broker] = append(r.delays[broker], delay{r.now(), r.now().Add(takes)})
}

// during returns all conditions that a broker has been in between two times.
func (r *Record) during(broker int32, from, until time.Time) (seen Condition) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := r.of(broker)
	first := sort.Search(len(all), func(i int) bool { return all[i].at.After(from) })
	seen = all[max(first-1, 0)].is
	for _, c := range all[first:] {
		if !c.at.After(until) {
			seen |= c.is
		}
	}
	return seen
}

// Is reports whether a broker is in one of some conditions.
func (r *Record) Is(broker int32, c Condition) bool { return r.Was(broker, c, r.now()) }

// Was reports whether a broker has been in one of some conditions at any moment since a time.
func (r *Record) Was(broker int32, c Condition, since time.Time) bool {
	return r.during(broker, since, r.now())&c != 0
}

// CouldAnswer reports whether a broker would have answered each request of the active Baton between two times.
func (r *Record) CouldAnswer(broker int32, from, until time.Time) bool {
	return r.during(broker, from, until)&silent == 0
}

// Works reports whether a broker has been able to lead and to follow since a time. That needs no controller.
func (r *Record) Works(broker int32, since time.Time) bool { return !r.Was(broker, ^CutOff, since) }

// Began returns the times at which a broker has got into one of some conditions, oldest first.
func (r *Record) Began(broker int32, c Condition) []time.Time { return r.turns(broker, c, true) }

// Left returns the times at which a broker has left the last of some conditions, oldest first.
func (r *Record) Left(broker int32, c Condition) []time.Time { return r.turns(broker, c, false) }

func (r *Record) turns(broker int32, c Condition, into bool) (times []time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := r.of(broker)
	for i := 1; i < len(all); i++ {
		if was, is := all[i-1].is&c != 0, all[i].is&c != 0; was != is && is == into {
			times = append(times, all[i].at)
		}
	}
	return times
}

// Last returns the last of some times, or the zero time.
func Last(times []time.Time) time.Time {
	if len(times) == 0 {
		return time.Time{}
	}
	return times[len(times)-1]
}
