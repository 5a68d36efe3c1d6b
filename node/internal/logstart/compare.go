package logstart

import (
	"context"
	"maps"
	"slices"
	"time"

	"baton/controller/api"
	"baton/epoch"
	"baton/internal/parallel"
	"baton/partition"
)

const (
	// atOnce limits the brokers that are asked concurrently.
	atOnce = 16
	// searchPause follows a search that a leader has not answered. On a stalled disk, each one would block another request handler.
	searchPause = 30 * time.Minute
)

// replica is one comparison with a leader. Is stays equal to Was unless the answers prove something else.
type replica struct {
	api.GapRead
	epoch     epoch.Broker
	leader    int32
	start     int64
	explained int64     // a start that retention has explained, which needs no second search
	judgedAt  time.Time // see topicMemory
	retention retention
	changed   time.Time // when its settings were last written, or a restart may have had that effect
	answer    int64     // to the last ListOffsets
	answered  bool
	done      bool
	unread    bool // the planner does not know yet whether it is complete
	complete  bool // the answers prove that
	searched  bool // Is has the gap that today's retention does not explain
}

func (r *replica) topic() topicID { return topicID{r.ID.Topic, r.Created} }

// isNews reports whether the planner has to be sent the result.
func (r *replica) isNews() bool { return r.Is != r.Was || r.unread && (r.complete || r.Is.To > 0) }

// narrow ends the comparison if an answer is missing, or shows that the log is complete.
func (r *replica) narrow(answered, complete bool) {
	if r.done = !answered || complete; answered && complete {
		r.Is, r.complete, r.explained = partition.Gap{}, true, 0
	}
}

// explain is narrow for an answer about retention.
func (r *replica) explain(answered, explained bool) {
	if r.narrow(answered, explained); answered && explained {
		r.explained = r.start
	}
}

// compare asks one question after the other, each about the replicas that are left. Nearly all end with the first two.
func (w *watch) compare(ctx context.Context, all []replica) {
	w.Memory.recall(ctx, all)
	defer w.Memory.keep(all)
	w.readDefaults(ctx, func(b int32) bool {
		return slices.ContainsFunc(all, func(r replica) bool { return r.Broker == b && !r.done })
	})
	own := func(r *replica) (int32, bool) { return r.Broker, true }
	// Followers come first. DeleteRecords and a new copy take their start from the leader, so its later answer is never below theirs.
	w.each(all, own, func(p *peer, some []*replica) {
		p.starts(ctx, some)
		for _, r := range some {
			start, ok := r.answer, r.answered
			r.start = start
			if r.narrow(ok && start >= 0, start <= r.Was.From); !r.done && r.Broker == r.leader {
				r.Is.Epoch, r.Is.To, r.done = r.epoch, min(start, r.Was.To), true // it was elected after a restart, and was not refilled
			}
		}
	})
	w.each(all, func(r *replica) (int32, bool) { return r.leader, true }, func(p *peer, some []*replica) {
		p.starts(ctx, some)
		for _, r := range some {
			start, ok := r.answer, r.answered
			if r.narrow(ok && start >= 0, start >= r.start); !r.done {
				r.explain(true, r.start <= r.explained)
			}
		}
	})
	w.each(all, own, func(p *peer, some []*replica) {
		topics := p.retentions(ctx, some)
		for _, r := range some {
			found, ok := topics[r.ID.Topic]
			r.retention = found
			r.explain(ok, found.explainsAnyStart())
		}
	})
	w.each(all, func(r *replica) (int32, bool) { return r.Broker, r.retention.bytes >= 0 }, func(p *peer, some []*replica) {
		sizes := p.sizes(ctx, some)
		for _, r := range some {
			size, ok := sizes[r.ID]
			r.explain(ok, r.retention.explainsSize(size))
		}
	})
	w.search(ctx, all)
	w.prove(ctx, all)
}

// search asks the leaders for the first record that retention by time keeps. A log that begins after it may have a gap.
func (w *watch) search(ctx context.Context, all []replica) {
	now := time.Now()
	w.searchLeaders(ctx, all, func(r *replica) int64 { return r.retention.keepsSince(now) }, func(r *replica) {
		first, ok := r.answer, r.answered
		if r.explain(ok, first < 0 || first >= r.start); !r.done {
			r.Is = partition.Gap{Broker: r.Broker, Epoch: r.epoch, From: max(first, r.explained), To: r.start,
				Compacted: r.retention.compacted, Possible: true}
			r.searched = true
		}
	})
}

// searchLeaders asks the leaders of the open comparisons for the first record at or after a timestamp, and calls take with each answer.
func (w *watch) searchLeaders(ctx context.Context, all []replica, timestamp func(*replica) int64, take func(*replica)) {
	now := time.Now()
	maps.DeleteFunc(w.noSearch, func(_ epoch.Broker, until time.Time) bool { return now.After(until) })
	leader := func(r *replica) (int32, bool) {
		p := w.peers[r.leader]
		return r.leader, !p.failed && w.noSearch[p.epoch].IsZero()
	}
	for _, id := range w.each(all, leader, func(p *peer, some []*replica) {
		p.offsets(ctx, some, perSearch, timestamp)
		for _, r := range some {
			take(r)
		}
	}) {
		switch p := w.peers[id]; {
		case !p.failed:
			delete(w.failedOnce, p.epoch)
		case w.failedOnce != nil && !w.failedOnce[p.epoch]:
			w.failedOnce[p.epoch] = true
		default:
			delete(w.failedOnce, p.epoch)
			w.noSearch[p.epoch] = now.Add(searchPause)
		}
	}
}

// each groups the open comparisons by the broker to ask, calls ask concurrently for these brokers, and returns them.
func (w *watch) each(all []replica, whom func(*replica) (broker int32, asks bool), ask func(*peer, []*replica)) []int32 {
	var ids []int32
	for i := range all {
		r := &all[i]
		if r.done {
			continue
		}
		if b, asks := whom(r); asks {
			p := w.peers[b]
			if p.group = append(p.group, r); len(p.group) == 1 {
				ids = append(ids, b)
			}
		}
	}
	parallel.For(len(ids), atOnce, func(i int) {
		p := w.peers[ids[i]]
		ask(p, p.group)
		p.group = p.group[:0]
	})
	return ids
}
