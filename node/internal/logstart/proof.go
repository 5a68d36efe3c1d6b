package logstart

import (
	"context"

	"baton/zkstore/znode"
)

// A gap that today's retention does not explain may be the work of an earlier one. ZooKeeper shows when settings were last written, but not
// what has changed. So the gap is only possible, unless it has arisen since then, or was proven before. Some restarts
// count like such a write; see restarts.go.

// prove looks for the proof of each possible gap that the search has found.
func (w *watch) prove(ctx context.Context, all []replica) {
	var open []*replica
	var logs []znode.LogStart
	for i := range all {
		switch r := &all[i]; {
		case r.done || !r.searched:
			r.done = true
		case !r.Was.Possible && r.Is.From < r.Was.To:
			r.prove(r.Was.From)
		default:
			open, logs = append(open, r), append(logs, znode.LogStart{Topic: r.ID.Topic, Created: r.Created, Broker: r.Broker})
		}
	}
	if len(open) == 0 {
		return
	}
	read, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	changed, err := w.Memory.store.SettingsChanged(read, logs)
	if err != nil {
		return
	}
	for i, r := range open {
		if r.changed = later(changed[i], w.Memory.lastRestart(r)); !r.changed.After(r.judgedAt) {
			r.prove(0) // the settings have never changed, or the log was complete after that
		}
	}
	w.searchLeaders(ctx, all, func(r *replica) int64 { return r.changed.UnixMilli() }, func(r *replica) {
		if r.answered && r.answer >= 0 && r.answer < r.start { // this record was written after the change
			r.prove(r.answer)
		}
	})
}

// prove ends the comparison with the part of its gap that no retention has deleted, which begins no earlier than an offset.
func (r *replica) prove(from int64) {
	r.Is.From, r.Is.Possible, r.done = max(r.Is.From, from), false, true
}

// isJudged reports whether the comparison has left no doubt.
func (r *replica) isJudged() bool { return r.complete || r.searched && !r.Is.Possible }
