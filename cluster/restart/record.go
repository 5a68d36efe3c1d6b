// Package restart has the record of a rolling restart, which ZooKeeper keeps in /baton/restart. It excludes a second run, and lets a run
// be resumed after its process was killed. It never has the operator's command, and no controller acts on it.
package restart

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// MaxBrokers limits the brokers of one run.
const MaxBrokers = 1_000

// Record is how far the last rolling restart has come.
type Record struct {
	Owner    string    `json:"owner"`             // a random name of the process that has written it last
	Sequence int64     `json:"sequence"`          // grows with each write; 0: there has been no rolling restart
	Replaces int64     `json:"replaces"`          // the sequence that the owner had read before its first write
	Stopped  bool      `json:"stopped,omitempty"` // the owner has ended
	Who      string    `json:"who"`               // the operator
	Since    time.Time `json:"since,omitzero"`    // when the run began, by the operator's clock
	Brokers  []Target  `json:"brokers"`           // in the order of the plan
	Activity Activity  `json:"activity,omitzero"` // absent up to release 0.6.0
	Baseline Baseline  `json:"baseline,omitzero"` // absent up to release 0.6.0
	PauseMS  *int64    `json:"pauseMs,omitempty"` // --pause, which a resumed run keeps; absent up to release 0.6.0

	// Age is how long ago ZooKeeper has stored it, at the time of the read.
	Age time.Duration `json:"-"`
}

// Baseline is the health of the cluster when the run began. Without it, a resumed run would take the harm that has stopped it for normal.
type Baseline struct {
	Brokers []int32 `json:"brokers"`        // the registered ones; empty: there is no baseline
	Harm    *Harm   `json:"harm,omitempty"` // absent up to release 1.0.0
}

// Harm sums up the causes of a verdict that harm clients or redundancy.
type Harm struct {
	Causes      []string  `json:"causes,omitempty"`      // each is a kind, often with a broker
	Failing     int       `json:"failing,omitempty"`     // partitions whose clients get errors
	Degraded    int       `json:"degraded,omitempty"`    // those, and the under-replicated ones
	LostRecords int64     `json:"lostRecords,omitempty"` // in losses that no operator has confirmed
	LastLoss    time.Time `json:"lastLoss,omitzero"`
}

// Target is a broker that the run restarts.
type Target struct {
	ID      int32 `json:"id"`                // broker.id
	Step    int   `json:"step"`              // brokers with the same number restart together
	Phase   Phase `json:"phase"`             // waiting, started, failed, done or abandoned
	Epoch   int64 `json:"epoch,omitempty"`   // its broker epoch before the command
	Drained bool  `json:"drained,omitempty"` // this run may have drained it, and has not undone that
	// Returned is its broker epoch after the command. It is absent until a process has seen that, and up to release 0.6.0.
	Returned int64 `json:"returned,omitempty"`
	// Inherited is set if an earlier process has run its command. The owner only waits for this broker, and does not start it.
	Inherited bool `json:"inherited,omitempty"`
	// Ended is set once a process has seen the end of its command.
	Ended bool `json:"ended,omitempty"`
	// Listeners are those that it had before its command.
	Listeners []string `json:"listeners,omitempty"`
	// Emptied is the broker epoch with which it has returned with an empty disk.
	Emptied int64 `json:"emptied,omitempty"`
}

// Phase is how far the restart of a broker has come.
type Phase string

// The phases.
const (
	Waiting   Phase = "waiting"
	Started   Phase = "started" // the command may have run
	Failed    Phase = "failed"  // the command has failed, or has not stopped the broker in time
	Done      Phase = "done"
	Abandoned Phase = "abandoned"
)

// ErrReplaced is the error for a write that Accepts does not allow.
var ErrReplaced = errors.New("another `baton restart` has taken over the rolling restart")

// Accepts reports whether next may replace the record. A process writes before each command, so one that was replaced starts no more.
func (r Record) Accepts(next Record) bool {
	if next.Owner == r.Owner {
		return next.Sequence >= r.Sequence // a write is repeated if its reply is lost
	}
	return next.Replaces == r.Sequence
}

// Check returns an error for a record that no run writes.
func (r Record) Check() error {
	if r.Owner == "" || r.Sequence <= r.Replaces || len(r.Brokers) > MaxBrokers {
		return fmt.Errorf("expected an owner, a sequence above the one that it replaces, and at most %d brokers", MaxBrokers)
	}
	for i, b := range r.Brokers {
		if !slices.Contains([]Phase{Waiting, Started, Failed, Done, Abandoned}, b.Phase) || b.ID < 0 || r.Target(b.ID) != &r.Brokers[i] {
			return fmt.Errorf("broker %d in phase %q: expected each broker once, in a known phase", b.ID, b.Phase)
		}
	}
	return nil
}

// Target returns the entry of a broker, nil if the run does not restart it.
func (r Record) Target(id int32) *Target {
	if i := slices.IndexFunc(r.Brokers, func(b Target) bool { return b.ID == id }); i >= 0 {
		return &r.Brokers[i]
	}
	return nil
}

// Where returns the ids of some brokers.
func (r Record) Where(selected func(Target) bool) (ids []int32) {
	for _, b := range r.Brokers {
		if selected(b) {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// In returns the ids of the brokers in some phases.
func (r Record) In(phases ...Phase) []int32 {
	return r.Where(func(b Target) bool { return slices.Contains(phases, b.Phase) })
}

// Remaining returns the brokers whose restart has not ended.
func (r Record) Remaining() []int32 { return r.In(Waiting, Started, Failed) }

// Move puts brokers into a phase.
func (r Record) Move(ids []int32, to Phase) {
	for _, id := range ids {
		r.Target(id).Phase = to
	}
}

// Clone returns an independent copy. Baseline.Harm and the lists of listeners are only ever replaced.
func (r Record) Clone() Record {
	r.Brokers, r.Baseline.Brokers = slices.Clone(r.Brokers), slices.Clone(r.Baseline.Brokers)
	return r
}

// WithoutNewKeys returns a copy that a Baton of release 1.0.0 stores. Its API refuses keys that it does not know.
func (r Record) WithoutNewKeys() Record {
	r = r.Clone()
	r.Activity.Since, r.Baseline.Harm = time.Time{}, nil
	for i := range r.Brokers {
		r.Brokers[i].Listeners, r.Brokers[i].Emptied = nil, 0
	}
	return r
}
