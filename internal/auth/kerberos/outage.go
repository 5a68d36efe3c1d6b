package kerberos

import (
	"errors"
	"time"
)

// Outage says why a process gets no new tickets, and how long it can do without them.
type Outage struct {
	Err error // matches ErrNoKDC if no KDC answers; otherwise a KDC refuses the login
	// Expires is when the first ticket expires or has expired. It is zero if the process has never had one.
	Expires time.Time
}

// Outage returns why no new tickets can be had. Its Err is nil if they can. While all tickets are valid, nothing else asks a KDC for hours,
// so it sends one request for each login, and waits for the answer. The tickets in use stay as they are.
func (l *Logins) Outage() (out Outage) {
	caches, _ := l.all()
	for _, c := range caches {
		err, expires := c.probe(), c.firstExpiry()
		if err == nil {
			continue
		}
		if out.Err == nil || compareErrors(err, out.Err) < 0 {
			out.Err = err
		}
		if out.Expires.IsZero() || !expires.IsZero() && expires.Before(out.Expires) {
			out.Expires = expires
		}
	}
	return out
}

// probe returns why the login gets no tickets. It asks for a service ticket, because that sends no key, and so cannot lock the account.
func (c *cache) probe() error {
	c.mu.Lock()
	grant, err := c.grant.ticket, c.grant.err
	var known *ticket
	for _, e := range c.services {
		if e.ticket != nil && (known == nil || e.ticket.end.After(known.end)) {
			known = e.ticket
		}
	}
	c.mu.Unlock()
	if err != nil || known == nil || !grant.valid(time.Now()) {
		return err
	}
	if _, err = c.requester.serviceTicket(grant, known.service, c.requester.conf.serviceTypes); errors.Is(err, ErrNoKDC) {
		return err
	}
	return nil // a refusal is an answer
}

// firstExpiry returns when the first ticket expires, zero if there is none. A service that the KDC has refused may have been removed.
func (c *cache) firstExpiry() (first time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.grant.ticket == nil {
		return first
	}
	first = c.grant.ticket.end
	for _, e := range c.services {
		if e.ticket != nil && !e.refused() && e.ticket.end.Before(first) {
			first = e.ticket.end
		}
	}
	return first
}
