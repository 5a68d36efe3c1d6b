package history

import (
	"context"
	"fmt"
	"slices"
	"time"

	"baton/admin"
	"baton/internal/base/sleep"
	"baton/journal"
	"baton/journal/entry"
	"baton/node/internal/batons"
	"baton/zkstore"
)

// A Baton that starts with a new disk gets its earlier journals back from the others, and those of the Batons that no longer run.

// recoverWait is how long an answer waits for that.
const recoverWait = 2 * time.Second

// lacking returns the journals of a peer that this disk lacks and that no process writes any more, oldest first and as far as they fit
// into room. One that is older than all local ones of its Baton was deleted here for its age.
func lacking(theirs, local []entry.Info, isWritten func(journal.Origin) bool, room int64) (out []entry.Info) {
	last, oldest := map[string]uint64{}, map[int32]int64{}
	for _, i := range slices.Backward(local) {
		if o, err := journal.ParseOrigin(i.Origin); err == nil && !i.Live {
			last[i.Origin], oldest[o.Baton] = i.Last, o.Start
		}
	}
	for _, i := range slices.Backward(theirs) {
		o, err := journal.ParseOrigin(i.Origin)
		if err != nil || isWritten(o) || o.Start < oldest[o.Baton] || last[i.Origin] >= i.Last {
			continue
		}
		if room -= i.Bytes; room < 0 && len(out) > 0 {
			break
		}
		out = append(out, i)
	}
	slices.Reverse(out)
	return out
}

// recoverFrom asks each other Baton once.
func (h *History) recoverFrom(ctx context.Context, p *admin.Peer, m zkstore.Member, theirs []entry.Info) error {
	if h.hasRecovered(m.ID) {
		return nil
	}
	h.recovering.Lock()
	defer h.recovering.Unlock()
	local, err := h.Journal.Journals()
	if err != nil {
		return err
	}
	others, _ := h.others()
	isWritten := func(o journal.Origin) bool {
		return o == h.Journal.Origin() || o.Baton == m.ID || slices.ContainsFunc(others, func(m zkstore.Member) bool { return m.ID == o.Baton })
	}
	for _, i := range lacking(theirs, local, isWritten, h.Journal.Room()/2) {
		if err := h.copyOne(ctx, p, i); err != nil {
			return fmt.Errorf("%s: %w", i.Origin, err)
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.recovered[m.ID] = true
	return nil
}

func (h *History) hasRecovered(from int32) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.recovered[from]
}

// awaitRecovery describes what a Baton with a new disk may still lack. uncopied names the Batons that it cannot ask.
func (h *History) awaitRecovery(ctx context.Context, others []zkstore.Member) (missing []string) {
	ctx, cancel := context.WithTimeout(ctx, recoverWait)
	defer cancel()
	for _, m := range others {
		isOpen := func() bool {
			return h.hasNewDisk.Load() && !h.hasRecovered(m.ID) && len(h.uncopied([]zkstore.Member{m})) == 0
		}
		for isOpen() && sleep.For(ctx, recoverWait/100) {
		}
		if isOpen() {
			missing = append(missing, fmt.Sprintf("the earlier journals of Baton %d, which it is getting back from %s", h.Env.ID(), batons.Label(m)))
		}
	}
	return missing
}
