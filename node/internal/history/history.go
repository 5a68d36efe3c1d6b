// Package history answers from the journals of all Batons, and keeps a copy of each, so that it outlives the disk of its Baton.
package history

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"baton/controller/journal"
	"baton/controller/journal/entry"
	"baton/internal/parallel"
	"baton/node/internal/batons"
	"baton/node/internal/process"
	"baton/node/internal/session"
	"baton/zkstore/znode"
)

// Options are what a History needs.
type Options struct {
	Env     process.Env
	Role    session.Source
	Journal *journal.Journal // nil: none is kept
	Batons  *batons.Batons
}

// History is safe for concurrent use.
type History struct {
	Options

	asksOthers atomic.Bool // CopyJournals runs
	recovering sync.Mutex  // held by copyLacking
	copies     sync.Map    // the names of the journals that are being copied

	mu        sync.Mutex
	recovered map[int32]error  // the result of recoverFrom for each Baton
	failing   map[int32]string // why the journal of each Baton cannot be copied
}

// New returns a history. CopyJournals fills it with the other Batons' journals.
func New(o Options) *History {
	return &History{Options: o, failing: map[int32]string{}, recovered: map[int32]error{}}
}

// others returns the other running Batons. known is false without a session.
func (h *History) others() (others []znode.Member, known bool) {
	st := h.Role.Standing()
	return st.Others(h.Env.ID()), st.Seen
}

// Entries returns the entries of this Baton's journals and, unless local, those of all other running Batons.
func (h *History) Entries(ctx context.Context, f entry.Filter, local bool) (entry.Answer, error) {
	own, err := h.Journal.Select(ctx, f)
	if local {
		return own, err
	}
	answers := []entry.Answer{own}
	if err != nil {
		answers[0] = entry.Answer{Unreached: []string{fmt.Sprintf("Baton %d, which received the request: %v", h.Env.ID(), err)}}
	}
	others, known := h.others()
	if !known {
		answers = append(answers, entry.Answer{Unreached: []string{"other Batons: unknown while ZooKeeper is offline"}})
	}
	asked := make([]entry.Answer, len(others))
	parallel.For(len(others), len(others), func(i int) {
		p, err := h.Batons.Peer(others[i])
		if err == nil {
			asked[i], err = p.History(ctx, f)
		}
		if err != nil {
			asked[i] = entry.Answer{Unreached: []string{batons.Label(others[i]) + ": " + err.Error()}}
		}
	})
	a := entry.Merge(f, append(answers, asked...)...)
	if known {
		a.Gone = h.offlineJournals(a.Journals, others)
	}
	return a, ctx.Err()
}

// Events sums up the journals. This Baton has copies of the other Batons' journals. If its own journal is off, it asks another Baton.
func (h *History) Events(ctx context.Context, f entry.Filter, local bool) (entry.EventList, error) {
	if local {
		return h.Journal.Events(ctx, f)
	}
	others, known := h.others()
	unrecovered := h.awaitRecovery(ctx, others)
	list, err := h.Journal.Events(ctx, f)
	for _, m := range others {
		if !errors.Is(err, journal.ErrOff) {
			break
		}
		if p, peerErr := h.Batons.Peer(m); peerErr == nil {
			if l, peerErr := p.Events(ctx, f); peerErr == nil {
				list, err = l, nil
			}
		}
	}
	if err != nil {
		return list, err
	}
	if !known {
		list.Unreached = append(list.Unreached, "other Batons: unknown while ZooKeeper is offline")
		return list, nil
	}
	list.Unreached = append(list.Unreached, h.uncopied(others)...)
	list.Missing = append(list.Missing, unrecovered...)
	for _, m := range others {
		if since := m.JournalFailsSince(); !since.IsZero() && (f.Until.IsZero() || f.Until.After(since)) {
			list.Missing = append(list.Missing, fmt.Sprintf("the entries of %s since %s, because it cannot write its journal", batons.Label(m),
				since.UTC().Format(time.RFC3339)))
		}
	}
	list.Gone = h.offlineJournals(list.Journals, others)
	return list, nil
}

// offlineJournals describes, for each Baton that is not running, how much of its journal is available.
func (h *History) offlineJournals(journals []entry.Holding, others []znode.Member) []string {
	running := map[int32]bool{h.Env.ID(): true}
	for _, m := range others {
		running[m.ID] = true
	}
	newest := map[int32]entry.Holding{}
	for _, one := range journals {
		if o, err := journal.ParseOrigin(one.Origin); err == nil && !running[o.Baton] && len(one.Ranges) > 0 &&
			one.LastAt.After(newest[o.Baton].LastAt) {
			newest[o.Baton] = one
		}
	}
	out := []string{}
	for _, id := range slices.Sorted(maps.Keys(newest)) {
		last := newest[id]
		out = append(out, fmt.Sprintf("Baton %d is not running; its journal is known up to entry %d, %s", id,
			last.Ranges[len(last.Ranges)-1][1], last.LastAt.UTC().Format(time.RFC3339Nano)))
	}
	return out
}
