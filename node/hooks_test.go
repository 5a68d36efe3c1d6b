package node

// This file lets a test delay or fail one call of a session. A fault of the server could not select that call among the node's requests.

import (
	"context"
	"errors"
	"math"
	"sync"
	"time"

	"baton/controller/api"
	"baton/epoch"
	"baton/internal/auth/acl"
	"baton/node/internal/session"
	"baton/zkstore"
	"baton/zkstore/znode"
)

// moment is a place in a session at which a hook runs.
type moment int

const (
	beforeClaim moment = iota
	afterClaim         // ZooKeeper has applied it, and the campaign does not know that yet
	beforeRelease
	beforeOffer
	beforeConsent
	beforeClearHandover
	beforeRoleView // the watch has read a view, and the campaign does not have it yet
	beforeLoad
	beforeWatchACLs
	beforeExpireTokens
	moments
)

// always is the number of times for a hook that is never removed.
const always = math.MaxInt

var errTest = errors.New("for the test")

// hooks are shared by the sessions of all nodes.
type hooks struct {
	mu sync.Mutex
	at [moments]struct {
		hook          func(context.Context) error
		left, reached int
	}
}

// on sets the hook for the next times that a session reaches a moment. An error of the hook becomes the result of the session's call.
func (h *hooks) on(m moment, times int, hook func(context.Context) error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.at[m].hook, h.at[m].left = hook, times
}

// once runs f the next time that a session reaches a moment.
func (h *hooks) once(m moment, f func()) {
	h.on(m, 1, func(context.Context) error { f(); return nil })
}

// failing makes a call fail with errTest a number of times.
func (h *hooks) failing(m moment, times int) {
	h.on(m, times, func(context.Context) error { return errTest })
}

// reached returns how often the sessions have reached a moment.
func (h *hooks) reached(m moment) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.at[m].reached
}

func (h *hooks) run(ctx context.Context, m moment) error {
	h.mu.Lock()
	at := h.at[m]
	h.at[m].left, h.at[m].reached = at.left-1, at.reached+1
	h.mu.Unlock()
	if at.left <= 0 {
		return nil
	}
	return at.hook(ctx)
}

// before makes a call, unless the hook before it fails.
func (h *hooks) before(ctx context.Context, m moment, call func() error) error {
	if err := h.run(ctx, m); err != nil {
		return err
	}
	return call()
}

// hookedSession is a real session that runs the hooks.
type hookedSession struct {
	session.Session
	hooks   *hooks
	endTerm chan error // makes the store of the current term fail
}

func (s *hookedSession) Claim(ctx context.Context, c zkstore.Claim) (fence epoch.Fence, err error) {
	if err = s.hooks.run(ctx, beforeClaim); err != nil {
		return fence, err
	}
	if fence, err = s.Session.Claim(ctx, c); err != nil {
		return fence, err
	}
	return fence, s.hooks.run(ctx, afterClaim)
}

func (s *hookedSession) Release(ctx context.Context, f epoch.Fence) error {
	return s.hooks.before(ctx, beforeRelease, func() error { return s.Session.Release(ctx, f) })
}

func (s *hookedSession) OfferHandover(ctx context.Context, f epoch.Fence, h znode.Handover) error {
	return s.hooks.before(ctx, beforeOffer, func() error { return s.Session.OfferHandover(ctx, f, h) })
}

func (s *hookedSession) PutHandoverConsent(ctx context.Context, f epoch.Fence, h znode.Handover) error {
	return s.hooks.before(ctx, beforeConsent, func() error { return s.Session.PutHandoverConsent(ctx, f, h) })
}

func (s *hookedSession) ClearHandover(ctx context.Context) error {
	return s.hooks.before(ctx, beforeClearHandover, func() error { return s.Session.ClearHandover(ctx) })
}

func (s *hookedSession) WatchRole(ctx context.Context, callback func(znode.RoleView)) error {
	return s.Session.WatchRole(ctx, func(v znode.RoleView) {
		if s.hooks.run(ctx, beforeRoleView) == nil {
			callback(v)
		}
	})
}

func (s *hookedSession) WatchACLs(ctx context.Context, changed func(bool, []acl.Znode), reading func(bool)) error {
	return s.hooks.before(ctx, beforeWatchACLs, func() error { return s.Session.WatchACLs(ctx, changed, reading) })
}

func (s *hookedSession) ExpireTokens(ctx context.Context, f epoch.Fence, now time.Time) (int, error) {
	if err := s.hooks.run(ctx, beforeExpireTokens); err != nil {
		return 0, err
	}
	return s.Session.ExpireTokens(ctx, f, now)
}

func (s *hookedSession) Store(f epoch.Fence) session.Store { return hookedStore{s.Session.Store(f), s} }

type hookedStore struct {
	session.Store
	of *hookedSession
}

func (s hookedStore) Load(ctx context.Context) (*api.Claimed, error) {
	if err := s.of.hooks.run(ctx, beforeLoad); err != nil {
		return nil, err
	}
	return s.Store.Load(ctx)
}

func (s hookedStore) Run(ctx context.Context, sink func(api.Event)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- s.Store.Run(ctx, sink) }()
	select {
	case err := <-ended:
		return err
	case err := <-s.of.endTerm:
		cancel()
		<-ended
		return err
	}
}
