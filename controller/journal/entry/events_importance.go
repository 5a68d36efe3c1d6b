package entry

import (
	"maps"
	"slices"

	"baton/cluster/news"
	"baton/controller/api"
)

// A rolling restart makes a dozen events for each broker. A list that has to be short must not show them instead of a crash.

// The values of Event.Importance.
const (
	routine = iota
	notable
	warning
	crash
	outage
)

func (e *event) raise(importance int) { e.Importance = max(e.Importance, importance) }

// ended rates an event in which the process or the session of a broker has ended.
func (g *grouper) ended(e *Entry, ev *event, id int32) {
	if !g.stopping[id] {
		ev.raise(crash)
	}
	// No journal has a return under Kafka's controller. Only right after a failover can another term report the same failure.
	if f := g.failed[id]; f == nil || !f.lasts() || f.claim != g.claim && e.At.Sub(f.at) > eventGap {
		g.failed[id] = &failure{at: e.At, inOrder: g.stopping[id], event: ev, claim: g.claim}
		if !g.stopping[id] {
			ev.failures = append(ev.failures, g.failed[id])
		}
	}
	delete(g.emptied, id)
}

// importanceOf rates what an event has done to partitions, and its kind.
func (e *event) importanceOf(waves []wave) int {
	// An operator who stops the only replica of a partition expects it to go offline.
	isShutdown := e.verb == news.ShuttingDown || e.verb == news.Offline && e.Importance < crash
	switch offline := count(waves, noLeader) > 0; {
	case offline && !isShutdown, slices.ContainsFunc(waves, func(w wave) bool { return w.unclean > 0 }):
		return outage
	case offline, e.verb == removed, e.Kind == EventBroker && count(waves, smallerISR) > 0, e.Kind == string(Dropped):
		return warning
	case count(waves, leaderAgain) > 0, e.Kind == EventController, e.Kind == ZooKeeper, e.Kind == string(api.NoteJob):
		return notable
	}
	return routine
}

// importanceOfNote rates a note that is an event by itself.
func importanceOfNote(n *Note) int {
	switch api.NoteKind(n.Kind) {
	case api.NoteShortLog, api.NoteGapLost:
		return outage
	case api.NoteAlarm, api.NoteBad, api.NoteDirectory, api.NoteWriteFailed, api.NoteReturned, api.NoteRescue:
		return warning
	case news.Restart:
		what := n.about().What
		if what == news.RestartStopped {
			return warning
		}
		if what != news.RestartStep {
			return notable
		}
	}
	return routine
}

// Cut returns at most Limit events of a list that begins with the newest one, in the same order. Zero is no limit.
func (f Filter) Cut(events []Event) []Event {
	if f.Limit <= 0 || len(events) <= f.Limit {
		return events
	}
	if !f.Important {
		return events[:f.Limit]
	}
	order := make([]int, len(events))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return events[b].Importance - events[a].Importance })
	byKey, keep := make(map[string]int, len(events)), map[int]bool{}
	for i := range events {
		byKey[events[i].Key()] = i
	}
	for _, i := range order {
		end, hasEnd := byKey[events[i].EndedBy]
		if hasEnd && !keep[end] && len(keep)+2 <= f.Limit {
			keep[end] = true
		}
		if len(keep) < f.Limit && (!hasEnd || keep[end]) {
			keep[i] = true
		}
	}
	kept := make([]Event, 0, f.Limit)
	for _, i := range slices.Sorted(maps.Keys(keep)) {
		kept = append(kept, events[i])
	}
	return kept
}
