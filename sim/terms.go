package sim

import (
	"slices"
	"time"

	"baton/zkserver"
)

// term is a time in which a Baton has had /controller.
type term struct {
	from, until time.Time // until is zero while it lasts
	// afterUnrecorded: the previous controller has not recorded which brokers are offline. Kafka's controller never does, and neither does a
	// Baton that fails just after its claim.
	afterUnrecorded bool
}

// noteRole is called when /controller is created or deleted. w.linksMu is held.
func (w *world) noteRole(claimed, byBaton bool) {
	if last := len(w.terms) - 1; last >= 0 && w.terms[last].until.IsZero() {
		w.terms[last].until = time.Now()
	}
	if claimed && byBaton {
		w.terms = append(w.terms, term{from: time.Now(), afterUnrecorded: !w.isRecorded})
	}
	w.isRecorded = w.isRecorded && !claimed
}

// noteAbsences notes whether a transaction has told the next Baton since when brokers are offline.
func (w *world) noteAbsences(x *zkserver.Txn) {
	w.linksMu.Lock()
	defer w.linksMu.Unlock()
	for _, c := range x.Changes {
		w.isRecorded = w.isRecorded || c.Path == "/baton/brokers"
	}
}

func (w *world) allTerms() []term {
	w.linksMu.Lock()
	defer w.linksMu.Unlock()
	return slices.Clone(w.terms)
}

// termBefore returns the last term that had begun at a time.
func (w *world) termBefore(at time.Time) (last term) {
	for _, t := range w.allTerms() {
		if !t.from.After(at) {
			last = t
		}
	}
	return last
}

func (w *world) lastClaim() time.Time { return w.termBefore(time.Now()).from }
