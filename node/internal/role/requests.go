package role

import (
	"context"
	"errors"
	"fmt"
	"time"

	"baton/epoch"
	"baton/node/internal/process"
	"baton/node/internal/session"
	"baton/node/internal/term"
	"baton/zkstore"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// Commands change the role only through the methods of this file. Each sends the campaign a request, which runs between two of its steps.
// What takes long, such as waiting for another controller, happens on the caller's goroutine.

// request is work for the campaign's goroutine.
type request struct {
	caller context.Context
	do     func(context.Context, session.Session) error
	done   chan error // one slot
}

// requestTimeouts limits a request, in session time-outs, because the campaign takes no step meanwhile. A hand-back needs the most: it
// writes the hold, waits until it sees the hold, and deletes /controller.
const requestTimeouts = 3

// serve runs the request until it is done, its time is over, its caller gives up or the process stops.
func (r request) serve(ctx context.Context, s session.Session) {
	limited, cancel := context.WithTimeout(r.caller, requestTimeouts*s.Timeout())
	defer cancel()
	defer context.AfterFunc(ctx, cancel)()
	r.done <- r.do(limited, s)
}

// ask runs do on the campaign's goroutine, in the session s. No request is queued, so none begins after its caller has given up.
func (c *Campaign) ask(ctx context.Context, s session.Session, do func(context.Context) error) error {
	r := request{caller: ctx, done: make(chan error, 1), do: func(ctx context.Context, now session.Session) error {
		if now != s {
			return zkstore.ErrSession
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		return do(ctx)
	}}
	select {
	case c.requests <- r:
		return <-r.done
	case <-s.Done():
		return zkstore.ErrSession
	case <-c.Published.stopped:
		return process.ErrStopping
	case <-ctx.Done():
		return fmt.Errorf("waiting for the campaign: %w", ctx.Err())
	}
}

// Takeover claims the role, even from a broker and over a hold, and without the pauses after failures. It returns the state in which this
// Baton has a term, or another Baton has the role.
func (c *Campaign) Takeover(ctx context.Context, s session.Session) (State, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	err := c.ask(ctx, s, func(context.Context) error {
		c.forced, c.moves = ctx, roleMoves{}
		c.failures.retry()
		return nil
	})
	if err != nil {
		return c.Published.State(), err
	}
	// Wait for the term, not for the znode: an earlier session may have created the znode, and the watch often reports a claim before the
	// claim itself returns.
	return c.Published.Await(ctx, func(st State) bool { return st.Active || session.OtherBatonIsActive(st.View, c.Env.ID()) })
}

// RecordTakeover writes /baton/takeover. From then on, Batons in mode observe may claim, and all take the role back from a broker.
func (c *Campaign) RecordTakeover(ctx context.Context, s session.Session, t znode.Takeover) error {
	if err := s.RecordTakeover(ctx, t); err != nil {
		return err
	}
	if err := s.PutReturns(ctx, znode.Returns{}); err != nil {
		c.Env.Log.Warn("cannot reset the pause before the role is taken back from a broker", zap.Error(err))
	}
	_ = c.ask(ctx, s, func(context.Context) error { c.approve(s); return nil }) // otherwise the campaign reads the znode later
	return nil
}

// Handback says how far a hand-back has come.
type Handback struct {
	Held     bool             // the hold is written
	Ended    epoch.Controller // the epoch of the term that was ended; 0 if this Baton had none
	Released bool             // /controller of that term is deleted
}

// Handback writes a hold, completes the open calls and the writes in flight, and deletes /controller under the fence.
func (c *Campaign) Handback(ctx context.Context, s session.Session, h znode.Hold) (done Handback, _ error) {
	err := c.ask(ctx, s, func(ctx context.Context) error {
		if err := s.PutHold(ctx, h); err != nil {
			return fmt.Errorf("writing the hold: %w", err)
		}
		done.Held = true
		// With a view from before the hold, the next step would claim the role again. If the watch fails, the campaign takes no step.
		seen, cancel := context.WithTimeout(ctx, s.Timeout())
		_ = c.Published.AwaitView(seen, func(v znode.RoleView) bool { return v.Hold != nil })
		cancel()
		t := c.endTerm(ctx, s, errors.New("handed back"), true)
		if t == nil {
			return nil
		}
		done.Ended = t.Fence().Epoch
		if err := s.Release(ctx, t.Fence()); err != nil && !isLost(err) {
			return fmt.Errorf("deleting /controller: %w; the hold stays, and deleting is tried again", err)
		}
		done.Released = true
		return nil
	})
	return done, err
}

// HandOver moves the role from one Baton to another, and waits until that one has claimed it. If this Baton is not the active one, it
// requests the consent of that one.
func (c *Campaign) HandOver(ctx context.Context, s session.Session, from, to int32) error {
	before := c.Published.State().View
	if from != c.Env.ID() {
		if err := s.PutHandover(ctx, znode.Handover{From: from, To: to, When: time.Now(), Ephemeral: true}); err != nil {
			return fmt.Errorf("requesting the handover: %w", err)
		}
		if err := c.awaitSuccessor(ctx, s, to, before); err != nil {
			return err
		}
		c.clearLateRequest(ctx, s, to)
		return nil
	}
	var ending *term.Term
	err := c.ask(ctx, s, func(ctx context.Context) error {
		ending = c.term
		return c.offer(ctx, s, znode.Handover{To: to})
	})
	if err != nil {
		return err
	}
	if err := c.awaitSuccessor(ctx, s, to, before); err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), clearTime)
		defer cancel()
		_ = c.ask(ctx, s, func(context.Context) error { c.keepRole(); return nil })
		return err
	}
	_, _ = c.Published.Await(ctx, func(st State) bool { return st.Term != ending }) // the role has moved, even if the caller cannot wait
	return nil
}
