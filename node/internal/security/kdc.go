package security

import (
	"context"
	"errors"
	"time"

	"baton/analysis/verdict"
	"baton/controller/journal/entry"
	"baton/internal/auth/kerberos"
	"baton/internal/sleep"
	"baton/node/internal/record"
)

// kdcPause is the time between two requests that test the KDC. No broker can start without it, so operators have to know of an outage
// long before Baton's own tickets are due.
const kdcPause = 5 * time.Second

// WatchKDC tests whether Baton gets tickets until ctx ends, and records in the journal when that changes.
func (s *Security) WatchKDC(ctx context.Context, j record.Journal) {
	if !usesKerberos(s.env.Config()) {
		return
	}
	for sleep.For(ctx, kerberosPause) {
		result := make(chan kerberos.Outage, 1)
		go func() { result <- s.kerberos.Outage() }() // a stop does not wait for a silent KDC
		select {
		case <-ctx.Done():
		case o := <-result:
			if news := s.noteOutage(o); news != "" {
				s.env.Log.Warn(news)
				j.Remark(entry.Kerberos, news)
			}
			if o.Err == nil {
				sleep.For(ctx, kdcPause-kerberosPause)
			}
		}
	}
}

// noteOutage stores the result of a test, and describes what has changed.
func (s *Security) noteOutage(o kerberos.Outage) (news string) {
	before := s.Tickets()
	if o.Err == nil {
		if s.tickets.Store(nil); before != nil {
			return "Baton gets Kerberos tickets again"
		}
		return ""
	}
	now := &verdict.Tickets{Since: time.Now(), Expire: o.Expires, NoKDC: errors.Is(o.Err, kerberos.ErrNoKDC),
		Failure: kerberos.Failure(o.Err)}
	if now.Why, now.Fix = kerberos.Explain(o.Err); before != nil {
		now.Since = before.Since
	}
	if s.tickets.Store(now); before == nil || before.NoKDC != now.NoKDC {
		return "Baton gets no Kerberos tickets: " + now.Why
	}
	return ""
}

// Tickets returns why Baton gets no Kerberos tickets, nil if it gets them or needs none. The caller must not change the result.
func (s *Security) Tickets() *verdict.Tickets { return s.tickets.Load() }
