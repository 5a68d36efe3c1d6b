package history

import (
	"context"
	"fmt"
	"slices"
	"time"

	"baton/admin"
	"baton/controller/journal"
	"baton/controller/journal/entry"
	"baton/internal/sleep"
	"baton/node/internal/batons"
	"baton/zkstore/znode"
)

// A Baton that starts with a new disk gets its earlier journals back from the others, and those of the Batons that no longer run.

// recoverWait is how long an answer waits for that.
const recoverWait = 2 * time.Second

// lacking returns the journals of a peer that this disk lacks and that no process writes any more, oldest first. They only get the room
// that is free, because this Baton may have deleted them for their age.
func lacking(theirs, local []entry.Info, isWritten func(journal.Origin) bool, room int64) (out []entry.Info) {
	last := map[string]uint64{}
	for _, i := range local {
		last[i.Origin], room = i.Last, room-i.Bytes
	}
	for _, i := range slices.Backward(theirs) {
		if o, err := journal.ParseOrigin(i.Origin); err == nil && !isWritten(o) && last[i.Origin] < i.Last && room > 0 {
			out, room = append(out, i), room-i.Bytes
		}
	}
	slices.Reverse(out)
	return out
}

// recoverFrom asks each other Baton until that has succeeded once.
func (h *History) recoverFrom(ctx context.Context, p *admin.Peer, m znode.Member, theirs []entry.Info) {
	if tried, err := h.recovery(m.ID); !tried || err != nil {
		err = h.copyLacking(ctx, p, m, theirs)
		h.mu.Lock()
		defer h.mu.Unlock()
		h.recovered[m.ID] = err
	}
}

func (h *History) copyLacking(ctx context.Context, p *admin.Peer, m znode.Member, theirs []entry.Info) error {
	h.recovering.Lock()
	defer h.recovering.Unlock()
	local, err := h.Journal.Journals()
	if err != nil {
		return err
	}
	others, _ := h.others()
	isWritten := func(o journal.Origin) bool {
		return o == h.Journal.Origin() || o.Baton == m.ID || slices.ContainsFunc(others, func(m znode.Member) bool { return m.ID == o.Baton })
	}
	for _, i := range lacking(theirs, local, isWritten, h.Journal.Room()) {
		if err := h.copyOne(ctx, p, i); err != nil {
			return fmt.Errorf("%s: %w", i.Origin, err)
		}
	}
	return nil
}

func (h *History) recovery(from int32) (tried bool, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	err, tried = h.recovered[from]
	return tried, err
}

// awaitRecovery describes what a Baton with a new disk may still lack. uncopied names the Batons that it cannot ask.
func (h *History) awaitRecovery(ctx context.Context, others []znode.Member) (missing []string) {
	ctx, cancel := context.WithTimeout(ctx, recoverWait)
	defer cancel()
	for _, m := range others {
		isOpen := func() bool {
			tried, _ := h.recovery(m.ID)
			return h.asksOthers.Load() && !tried && len(h.uncopied([]znode.Member{m})) == 0
		}
		for isOpen() && sleep.For(ctx, recoverWait/100) {
		}
		if _, err := h.recovery(m.ID); err != nil || isOpen() {
			missing = append(missing,
				fmt.Sprintf("earlier journals, if %s has some that Baton %d has not got back yet", batons.Label(m), h.Env.ID()))
		}
	}
	return missing
}
