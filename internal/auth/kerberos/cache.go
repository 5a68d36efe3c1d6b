package kerberos

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"

	"baton/internal/backoff"
)

// maxTickets limits the services for which a login keeps a ticket. Beyond it, the one that was not needed for the longest time is dropped.
const maxTickets = 4096

// retryPauses are the pauses after requests for a ticket that fail in a row.
var retryPauses = backoff.Doubling[time.Duration]{First: time.Second, Max: 10 * time.Second}

// cache keeps the tickets of a login. Callers get a valid ticket at once. Requests run in goroutines of their own and outlast the caller, so that a KDC that is
// slower than the time limit of a connection still provides the ticket for the next attempt.
type cache struct {
	requester *requester
	dns       resolver

	mu       sync.Mutex // guards the entries, too; never held during I/O
	grant    entry      // the ticket-granting ticket
	services map[target]*entry
}

// entry is the state of one ticket. At most one request for it is in progress.
type entry struct {
	ticket  *ticket       // the last one that a KDC has given; nil: none yet
	due     time.Time     // when the next request should begin
	ended   time.Time     // when the last one has ended
	used    time.Time     // when a caller last needed the ticket
	err     error         // of the last request
	pause   time.Duration // after that error; 0 exactly if err is nil
	pending chan struct{} // closed when the request in progress has ended; nil: there is none
}

func newCache(r *requester, dns resolver) *cache {
	return &cache{requester: r, dns: dns, services: map[target]*entry{}}
}

// refused reports whether the last request has failed for another reason than the network. Such a request is not repeated before its pause has ended, even if
// a caller waits. A key that the KDC has rejected has a much longer pause, see wrongkeys.go.
func (e *entry) refused() bool { return e.err != nil && !errors.Is(e.err, ErrNoKDC) }

// finish records the result of a request.
func (e *entry) finish(now time.Time, t *ticket, err error) {
	e.ended, e.err = now, err
	if err != nil {
		e.pause = retryPauses.Next(e.pause)
		e.due = now.Add(e.pause)
		return
	}
	e.ticket, e.pause, e.due = t, 0, t.due
	if earliest := now.Add(renewTick); e.due.Before(earliest) {
		e.due = earliest
	}
}

// start begins a request if one is due, or if a caller has no ticket; c.mu is held.
func (c *cache) start(e *entry, now time.Time, request func(old *ticket) (*ticket, error)) {
	if e.pending != nil || now.Before(e.due) && (e.ticket.valid(now) || e.refused()) {
		return
	}
	done, old := make(chan struct{}), e.ticket
	e.pending = done
	go func() {
		t, err := request(old)
		c.mu.Lock()
		defer c.mu.Unlock()
		e.finish(time.Now(), t, err)
		e.pending = nil
		close(done)
	}()
}

// service returns the entry for a server, and begins its request if necessary; c.mu is held.
func (c *cache) service(t target, now time.Time) *entry {
	e := c.services[t]
	if e == nil {
		c.makeRoom()
		e = &entry{}
		c.services[t] = e
	}
	e.used = now
	c.start(e, now, c.request(t))
	return e
}

func (c *cache) makeRoom() {
	if len(c.services) < maxTickets {
		return
	}
	var oldest target
	for t, e := range c.services {
		if other := c.services[oldest]; other == nil || e.used.Before(other.used) {
			oldest = t
		}
	}
	delete(c.services, oldest)
}

// prepare gets a ticket in the background.
func (c *cache) prepare(t target) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.service(t, time.Now())
}

// get returns a valid ticket. It waits for a KDC only if there is none.
func (c *cache) get(ctx context.Context, t target) (*ticket, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.service(t, time.Now())
	if e.ticket.valid(time.Now()) {
		return e.ticket, nil
	}
	return c.result(ctx, t, e)
}

// newest returns a ticket that a KDC has given after a time, and waits for one that is being replaced.
func (c *cache) newest(ctx context.Context, t target, after time.Time) (*ticket, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.services[t]; e != nil && e.ended.Before(after) {
		e.due = time.Time{}
	}
	return c.result(ctx, t, c.service(t, time.Now()))
}

// result returns that of the request in progress, or of the last one; c.mu is held.
func (c *cache) result(ctx context.Context, t target, e *entry) (*ticket, error) {
	if !c.await(ctx, e) {
		return nil, &Error{Text: fmt.Sprintf("no KDC has answered in time with a ticket for %s", t), Fix: "check DNS, the KDCs, and their addresses in " + c.requester.conf.Path, cause: ErrNoKDC}
	}
	if e.err != nil {
		return nil, e.err
	}
	return e.ticket, nil
}

// await waits for the request in progress, if there is one. It returns false if ctx has ended before. c.mu is held before and afterwards.
func (c *cache) await(ctx context.Context, e *entry) bool {
	done := e.pending
	if done == nil {
		return true
	}
	c.mu.Unlock()
	defer c.mu.Lock()
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}

// request returns the function that gets a new ticket for a server.
func (c *cache) request(t target) func(old *ticket) (*ticket, error) {
	return func(old *ticket) (*ticket, error) {
		grant, err := c.granted(old.valid(time.Now()))
		if err != nil {
			return nil, err
		}
		conf := c.requester.conf
		kinds := conf.serviceTypes
		if t.asBroker {
			kinds = conf.brokerTypes
		}
		got, err := c.requester.serviceTicket(grant, t.name(c.dns, conf), kinds)
		if code := codeOf(err); code != 0 && code != errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN {
			c.replace(&c.grant, grant) // the KDC may have new keys
		}
		if err != nil {
			return nil, err
		}
		// A ticket ends with the ticket-granting ticket, so both are replaced together.
		if grant.due.Before(got.due) && grant.due.After(time.Now()) {
			got.due = grant.due
		}
		return got, nil
	}
}

// granted returns a valid ticket-granting ticket. With newest, it waits for the next one if that is due, because tickets from the old one would end with it.
func (c *cache) granted(newest bool) (*ticket, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := &c.grant
	if c.start(e, time.Now(), c.requester.grant); newest || !e.ticket.valid(time.Now()) {
		c.await(context.Background(), e) // requests have time limits
	}
	if e.err != nil && !e.ticket.valid(time.Now()) {
		return nil, e.err
	}
	return e.ticket, nil
}

// replace makes a ticket due that was not accepted, at most once a second. It stays in use until there is another one.
func (c *cache) replace(e *entry, t *ticket) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if soon := e.ended.Add(retryPauses.First); e.ticket == t && e.err == nil && soon.Before(e.due) {
		e.due = soon
	}
}

// rejected replaces the ticket for a server, which may have new keys.
func (c *cache) rejected(server target, t *ticket) {
	c.mu.Lock()
	e := c.services[server]
	c.mu.Unlock()
	if e != nil {
		c.replace(e, t)
		c.prepare(server)
	}
}

// renewDue begins the requests that are due. A service that the KDC does not know is given up when its ticket has expired, until a caller needs it again: its host may
// have been removed.
func (c *cache) renewDue(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.services) > 0 && !now.Before(c.grant.due) {
		c.start(&c.grant, now, c.requester.grant)
	}
	for t, e := range c.services {
		if !now.Before(e.due) && (e.ticket.valid(now) || codeOf(e.err) != errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN) {
			c.start(e, now, c.request(t))
		}
	}
}

// trouble returns why tickets cannot be replaced, nil if they can. The refusal of a single service does not count: the connection to it reports that.
func (c *cache) trouble() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.grant.err
	for _, e := range c.services {
		if c.grant.err == nil && errors.Is(e.err, ErrNoKDC) && (err == nil || compareErrors(e.err, err) < 0) {
			err = e.err
		}
	}
	switch t := c.grant.ticket; {
	case err == nil:
		return nil
	case t.valid(time.Now()):
		return fmt.Errorf("cannot renew Baton's Kerberos tickets, which expire at %s: %w", t.end.UTC().Format(time.RFC3339), err)
	}
	return fmt.Errorf("Baton has no Kerberos ticket for new connections: %w", err) //nolint:staticcheck // a name
}
