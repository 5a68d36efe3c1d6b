package planner

import (
	"maps"

	"baton/partition"
)

// work is everything that is pending for one partition, except the write of its state: after a broker failure that is all that most partitions have, so the
// scheduler keeps it by slot. Each field belongs to the area in its tag, and is zero if that area has nothing pending.
type work struct {
	trigger    *Trigger           `area:"scheduler"`       // why it is decided, while the decision has to wait
	retryAt    Millis             `area:"scheduler"`       // when it is decided again, after a failed write
	conflicts  int                `area:"scheduler"`       // version conflicts in a row, fewer than maxConflicts
	newEpoch   partition.Strategy `area:"scheduler"`       // why it needs a new leader epoch, although its leader stays
	read       stateRead          `area:"stateReads"`      // its state is being read again
	alters     []*alterItem       `area:"isrChanges"`      // requests of its leader; they wait only while a write or a read is in flight
	elections  []*election        `area:"leaderElections"` // requested elections that are active, oldest first
	comparison *comparison        `area:"logComparisons"`
	live       *liveLogs          `area:"logComparisons"` // only while it has a recovery
	recovery   *partitionRecovery `area:"uncleanRecovery"`
	removals   *replicaRemovals   `area:"reassignments"`
	drainUntil Millis             `area:"drains"` // until then, its next decision moves the leadership away from a drained broker
}

// settled reports whether nothing is pending that could lead to another decision.
func (w *work) settled() bool {
	return w.trigger == nil && w.newEpoch == "" && len(w.elections) == 0 && w.recovery == nil && w.removals == nil && w.drainUntil == 0
}

func (w *work) empty() bool {
	return w.settled() && w.retryAt == 0 && w.conflicts == 0 && w.read.open == 0 && len(w.alters) == 0 && w.comparison == nil
}

// workTable has the work of the partitions that have some, or had some since the last tick.
type workTable struct {
	byID map[partition.ID]*work
	none work // always empty
}

// of returns a partition's work, for reading or clearing fields.
func (t *workTable) of(id partition.ID) *work {
	if w := t.byID[id]; w != nil {
		return w
	}
	return &t.none
}

// add returns a partition's work, for setting fields.
func (t *workTable) add(id partition.ID) *work {
	w := t.byID[id]
	if w == nil {
		if w = (&work{}); t.byID == nil {
			t.byID = map[partition.ID]*work{}
		}
		t.byID[id] = w
	}
	return w
}

// dropEmpty frees memory. A map that was large stays slow to iterate over, so it goes too.
func (t *workTable) dropEmpty() {
	if maps.DeleteFunc(t.byID, func(_ partition.ID, w *work) bool { return w.empty() }); len(t.byID) == 0 {
		t.byID = nil
	}
}
