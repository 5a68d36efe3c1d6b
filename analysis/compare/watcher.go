package compare

import (
	"slices"
	"time"

	"baton/cluster/observed"
)

// Record is what one Baton has compared in a part of a watch. A watch lasts while it has a connection to ZooKeeper and a broker is the controller.
type Record struct {
	Baton int32     `json:"baton"`
	Began time.Time `json:"began"`           // the watch
	Seq   int       `json:"seq"`             // of the record in the watch
	Until time.Time `json:"until"`           // it has lasted at least that long
	Ended string    `json:"ended,omitempty"` // why it ended then

	Incidents  []Incident `json:"incidents,omitempty"`
	ISRChanges int        `json:"isrChanges,omitempty"` // that leaders have requested; they are no decisions
}

// Tally adds up the incidents.
func (r *Record) Tally() (t Tally) {
	for i := range r.Incidents {
		t.add(r.Incidents[i].Tally)
	}
	return t
}

// claimTime is how long nothing is judged after a takeover, which needs the processors.
const claimTime = 3 * time.Second

// A watch without decisions has its first record after firstRecord, and then one after each nextRecord. After a crash, the time since counts as a gap.
const (
	firstRecord = time.Minute
	nextRecord  = 30 * time.Minute
)

// Watcher compares the decisions of one watch after the other.
type Watcher struct {
	Baton int32

	unclean uncleanSince
	watches []*watch // oldest first; all but the last have ended
}

// Unclean is unclean.leader.election.enable for topics without a value of their own, as Baton would apply it.
type Unclean struct {
	Allowed bool // unless the cluster has a dynamic default
	Fixed   bool // even then
	Unknown bool // no registered broker has reported its settings
}

type uncleanSince struct {
	Unclean
	since time.Time
}

// SetUnclean gives the watcher the value from now on.
func (w *Watcher) SetUnclean(u Unclean, now time.Time) {
	if u != w.unclean.Unclean {
		w.unclean = uncleanSince{u, now}
	}
}

type watch struct {
	*judge
	Record
	recorded time.Time
}

// Add takes in a change.
func (w *Watcher) Add(c observed.Change) {
	if c.Began {
		w.Add(observed.Change{At: c.At, Ended: observed.Disconnected})
		w.watches = append(w.watches, &watch{judge: newJudge(c.At, &w.unclean), Record: Record{Baton: w.Baton, Began: c.At.UTC()},
			recorded: c.At})
		return
	}
	switch now := w.current(); {
	case now == nil:
	case c.Ended != "":
		now.Until, now.Ended = c.At.UTC(), c.Ended
	default:
		now.add(c)
	}
}

func (w *Watcher) current() *watch {
	if n := len(w.watches); n > 0 && w.watches[n-1].Ended == "" {
		return w.watches[n-1]
	}
	return nil
}

// Current returns a record without decisions for the watch in progress, nil if there is none.
func (w *Watcher) Current(now time.Time) *Record {
	c := w.current()
	if c == nil {
		return nil
	}
	return &Record{Baton: c.Baton, Began: c.Began, Until: now.UTC()}
}

// FailedDirs returns the online brokers with a failed log directory, as far as the watch in progress has seen their reports.
func (w *Watcher) FailedDirs() (out []int32) {
	if c := w.current(); c != nil {
		for id := range c.brokers.registrations {
			if r := c.brokers.at(id, open-1); r != nil && r.failedDir {
				out = append(out, id)
			}
		}
	}
	slices.Sort(out)
	return out
}

// Step judges some of the decisions that are due, for a few milliseconds. It returns a record if there is one to keep, and whether more is due.
func (w *Watcher) Step(now time.Time) (_ *Record, more bool) {
	if len(w.watches) == 0 {
		return nil, false
	}
	c := w.watches[0]
	ended := c.Ended != ""
	if c.Ended == observed.Takeover && now.Sub(c.Until) < claimTime {
		return nil, false
	}
	if c.step(now, ended) || ended && len(c.pending) > 0 {
		return nil, true
	}
	if ended {
		w.watches = w.watches[1:]
	} else {
		c.Until = now.UTC()
	}
	pause := nextRecord
	if c.Seq == 0 {
		pause = firstRecord
	}
	more = ended && len(w.watches) > 0
	if len(c.incidents.open) == 0 && c.Until.Sub(c.recorded) < pause && !(ended && c.Seq > 0) {
		return nil, more
	}
	c.Seq, c.recorded = c.Seq+1, now
	r := c.Record
	r.Incidents, r.ISRChanges = c.incidents.take()
	return &r, more
}
