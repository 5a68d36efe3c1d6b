package history

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"baton/admin"
	"baton/controller/journal"
	"baton/controller/journal/entry"
	"baton/internal/sleep"
	"baton/node/internal/batons"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// copyAgain is the pause after a failed copy.
const copyAgain = 5 * time.Second

// CopyJournals copies the journals of all other running Batons until ctx ends.
func (h *History) CopyJournals(ctx context.Context) {
	if _, err := h.Journal.Journals(); errors.Is(err, journal.ErrOff) {
		return
	}
	h.asksOthers.Store(true)
	var wg sync.WaitGroup
	defer wg.Wait()
	copying := map[int32]context.CancelFunc{}
	at := map[int32]znode.Member{}
	for {
		changed := h.Role.Changed()
		others, known := h.others()
		for id, stop := range copying {
			i := slices.IndexFunc(others, func(m znode.Member) bool { return m.ID == id })
			if known && (i < 0 || !sameJournal(others[i], at[id])) {
				stop()
				delete(copying, id)
				h.setUncopied(at[id], nil)
			}
		}
		for _, m := range others {
			if copying[m.ID] != nil {
				continue
			}
			one, stop := context.WithCancel(ctx)
			copying[m.ID], at[m.ID] = stop, m
			room := h.Journal.Room() / int64(len(others))
			wg.Go(func() {
				defer stop()
				h.keepCopying(one, m, room)
			})
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return // the contexts of the copies end with it
		}
	}
}

// sameJournal reports whether two registrations of a Baton are of the same process, at the same address. Their other fields change, for
// example when a broker is lost. To restart the copy then would read both journals in the middle of the failover.
func sameJournal(a, b znode.Member) bool {
	return a.Owner == b.Owner && a.Host == b.Host && a.PID == b.PID && a.Admin == b.Admin && a.AdminProtocol == b.AdminProtocol
}

// errNothingWritten means that a Baton has written no journal since it started, because it was not active. That is normal.
var errNothingWritten = errors.New("its journal is empty")

// keepCopying copies the journal of one Baton until ctx ends.
func (h *History) keepCopying(ctx context.Context, m znode.Member, room int64) {
	for ctx.Err() == nil {
		p, err := h.Batons.Peer(m)
		if err == nil {
			err = h.copyFrom(ctx, p, m, room, func() { h.setUncopied(m, nil) })
		}
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			err = errors.New("the stream has ended")
		}
		if !errors.Is(err, errNothingWritten) {
			h.setUncopied(m, err)
		}
		sleep.For(ctx, copyAgain)
	}
}

// copyFrom copies the journals that a Baton has written: those of its earlier processes, as many of the newest as fit into room, and then
// the current one until the stream ends.
func (h *History) copyFrom(ctx context.Context, p *admin.Peer, m znode.Member, room int64, onSuccess func()) error {
	infos, err := p.Journals(ctx)
	if err != nil {
		return err
	}
	h.recoverFrom(ctx, p, m, infos)
	infos = slices.DeleteFunc(infos, func(i entry.Info) bool { return !strings.HasPrefix(i.Origin, fmt.Sprintf("%d-", m.ID)) })
	for i := len(infos) - 1; i >= 0; i-- {
		if room -= infos[i].Bytes; room < 0 && !infos[i].Live {
			infos = infos[i+1:]
			break
		}
	}
	for _, i := range infos {
		if i.Live {
			onSuccess()
		}
		if err := h.copyOne(ctx, p, i); err != nil {
			return fmt.Errorf("%s: %w", i.Origin, err)
		}
	}
	if !slices.ContainsFunc(infos, func(i entry.Info) bool { return i.Live }) {
		onSuccess()
		return errNothingWritten
	}
	return nil
}

// copyOne appends the entries of a journal that the copy lacks. For a Baton's current journal, it returns when the stream ends.
func (h *History) copyOne(ctx context.Context, p *admin.Peer, i entry.Info) error {
	if _, isOpen := h.copies.LoadOrStore(i.Origin, true); isOpen {
		return errors.New("it is being copied from another Baton")
	}
	defer h.copies.Delete(i.Origin)
	c, err := h.Journal.Copy(i.Origin)
	if err != nil {
		return err
	}
	defer c.Close() //nolint:errcheck // Add has returned any error
	if !i.Live && c.Last() >= i.Last {
		return nil
	}
	r, err := p.Stream(ctx, i.Origin, c.Last()+1)
	if err != nil {
		return err
	}
	defer r.Close() //nolint:errcheck // read only
	return c.Add(r)
}

// uncopied describes why the journals of these Batons are not copied.
func (h *History) uncopied(ms []znode.Member) (out []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, m := range ms {
		if why := h.failing[m.ID]; why != "" {
			out = append(out, batons.Label(m)+": "+why)
		}
	}
	return out
}

// setUncopied records why a Baton's journal cannot be copied; nil: it can. Only the first error in a row is logged.
func (h *History) setUncopied(m znode.Member, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if err != nil && h.failing[m.ID] == "" {
		h.Env.Log.Warn("cannot copy another Baton's journal, retrying", zap.String("baton", batons.Label(m)), zap.Error(err))
	}
	if err == nil {
		delete(h.failing, m.ID)
	} else {
		h.failing[m.ID] = err.Error()
	}
	h.Env.Metrics.Journal().Uncopied(len(h.failing))
}
