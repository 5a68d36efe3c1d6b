// Package oauth gets and renews the tokens with which Baton logs in to brokers with OAUTHBEARER: from a token endpoint, from a file, or
// unsecured ones as Kafka's default login makes them. It verifies no token.
//
// A login waits for the endpoint only if there is no valid token and no request has failed yet.
package oauth

import (
	"context"
	"math/rand/v2"
	"reflect"
	"sync"
	"time"

	"baton/internal/backoff"
	"baton/internal/sleep"
)

const (
	// filePause is the time between two reads of a token file.
	filePause = time.Second
	// shortestUse limits the requests to an endpoint that returns the same token until it expires.
	shortestUse = 500 * time.Millisecond
	// unknownUse is how long a token is used that does not say when it expires.
	unknownUse = 5 * time.Minute
	// urgentPause limits the pauses while the endpoint is unreachable and the token expires within the next one. Brokers that start after
	// the outage must not wait long for their controller.
	urgentPause = 2 * time.Second
	// renewTick is how often Renew looks whether a request is due.
	renewTick = 100 * time.Millisecond
)

// Client has the token of one login. It is safe for concurrent use, and has at most one request in progress.
type Client struct {
	dial Dial

	mu          sync.Mutex
	settings    *Settings
	token       *Token        // the newest one, also after it has expired
	next        time.Time     // when the next request is due
	running     chan struct{} // closed when the request in progress has ended; nil: there is none
	failure     *Error        // of the last request
	failures    int           // in a row
	since, last time.Time     // when the first and the last of them began

	rejection  *Error // by a broker
	rejectedAt time.Time
}

// NewClient returns a client without a token. It starts nothing.
func NewClient(s *Settings, dial Dial) *Client { return &Client{settings: s, dial: dial} }

// Update replaces the settings. If they differ, a new token is due, and the old one is used until there is one.
func (c *Client) Update(s *Settings) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !reflect.DeepEqual(c.settings, s) {
		c.settings, c.next = s, time.Time{}
	}
}

// Renew keeps a valid token until ctx ends. Without it, only Token starts requests.
func (c *Client) Renew(ctx context.Context) {
	for ok := true; ok; ok = sleep.For(ctx, renewTick) {
		c.mu.Lock()
		c.startIfDue(time.Now())
		c.mu.Unlock()
	}
}

// Token returns a valid token, or an *Error.
func (c *Client) Token(ctx context.Context) (*Token, error) {
	for {
		c.mu.Lock()
		now := time.Now()
		if c.failure == nil && !c.token.Outlives(now) {
			c.next = now
		}
		c.startIfDue(now)
		t, failure, running, s := c.token, c.failure, c.running, c.settings
		c.mu.Unlock()
		switch {
		case t.Outlives(now):
			return t, nil
		case failure != nil:
			return nil, failure
		}
		select {
		case <-running:
		case <-ctx.Done():
			return nil, s.unreachable(context.DeadlineExceeded)
		}
	}
}

// Subject returns the user's name in the newest token, "" if there is none.
func (c *Client) Subject() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.token == nil {
		return ""
	}
	return c.token.Subject
}

// Expires returns when the newest token expires or has expired. It is zero if there is none, or if the token does not say it.
func (c *Client) Expires() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.token == nil {
		return time.Time{}
	}
	return c.token.Expires
}

// startIfDue starts a request in the background; c.mu is held.
func (c *Client) startIfDue(now time.Time) {
	if c.running != nil || now.Before(c.next) {
		return
	}
	s, done := c.settings, make(chan struct{})
	c.running = done
	go func() {
		defer close(done)
		t, failure := s.get(c.dial)
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.running = nil; c.settings == s { // otherwise the next request is due
			c.store(t, failure, now)
		}
	}()
}

// get returns a token that is valid now.
func (s *Settings) get(dial Dial) (t *Token, failure *Error) {
	switch {
	case s.file != "":
		t, failure = s.readFile(time.Now())
	case s.Source != "":
		t, failure = s.request(dial)
	default:
		t, failure = s.makeUnsecured(time.Now())
	}
	if failure == nil && !t.Outlives(time.Now()) {
		return nil, s.expired(t)
	}
	return t, failure
}

// store takes in the result of a request, and sets the time of the next one; c.mu is held.
func (c *Client) store(t *Token, failure *Error, began time.Time) {
	now, s := time.Now(), c.settings
	if c.failure = failure; failure == nil {
		c.token, c.failures, c.next = t, 0, now.Add(s.use(t, now, rand.Float64()))
		return
	}
	if c.last = began; c.failures == 0 {
		c.since = began
	}
	pause := backoff.Doubling[time.Duration]{First: s.firstPause, Max: s.maxPause}.Pause(c.failures)
	switch {
	case s.file != "":
		pause = filePause
	case failure.Kind == Refused: // the same request is refused again, and the endpoint may count it against the client
		pause = s.maxPause
	case failure.Kind == Unreachable && !c.token.Outlives(now.Add(pause)):
		pause = min(pause, urgentPause)
	}
	c.failures, c.next = c.failures+1, now.Add(pause)
}

// use returns how long a token is used before the next one is requested, by the rules of Kafka's sasl.login.refresh.* settings. random is
// between 0 and 1.
func (s *Settings) use(t *Token, now time.Time, random float64) time.Duration {
	if s.file != "" {
		return filePause
	}
	if t.Expires.IsZero() {
		return unknownUse
	}
	const latest = 0.95 // the settings allow a time after the token's end
	left := t.Expires.Sub(now)
	d := time.Duration(min(s.factor+s.jitter*random, latest) * float64(left))
	if s.minPeriod+s.buffer <= left {
		d = max(min(d, left-s.buffer), s.minPeriod)
	}
	return max(d, shortestUse)
}

// Rejected explains that a broker has not accepted a token. A new one may help, as after a change of the signing key, so it is requested
// after the longest pause at the latest. If that already fails, the broker may only have seen the token expire a little earlier than
// Baton, so the result is that failure.
func (c *Client) Rejected(t *Token) *Error {
	c.mu.Lock()
	defer c.mu.Unlock()
	const clockSkew = 30 * time.Second
	if c.failure != nil && !t.Outlives(time.Now().Add(clockSkew)) {
		return c.failure
	}
	if soon := t.received.Add(c.settings.maxPause); t == c.token && c.failure == nil && soon.Before(c.next) {
		c.next = soon
	}
	c.rejection, c.rejectedAt = c.settings.rejected(t), time.Now()
	return c.rejection
}

// Rejection returns the explanation if a broker has rejected a token within the last minute. Baton repeats its logins more often than that.
func (c *Client) Rejection() *Error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.rejectedAt) >= time.Minute {
		return nil
	}
	return c.rejection
}

// Outage says why a client gets no new tokens, and how long it can do without them.
type Outage struct {
	Err         *Error
	Since, Last time.Time // when the first and the last of the failed requests began
	// Expires is when the newest token expires or has expired, and Lifetime how long it was valid. Both are zero if there never was a
	// token, or if it does not say when it expires; then Valid tells these cases apart.
	Expires  time.Time
	Lifetime time.Duration
	Valid    bool // the newest token can still be used
}

// Outage returns nil while the client gets tokens. A single failure does not count while the old token is valid: a file may be
// half written.
func (c *Client) Outage() *Outage {
	c.mu.Lock()
	defer c.mu.Unlock()
	valid := c.token.Outlives(time.Now())
	if c.failure == nil || valid && c.failures == 1 && c.failure.Kind != Refused {
		return nil
	}
	o := &Outage{Err: c.failure, Since: c.since, Last: c.last, Valid: valid}
	if t := c.token; t != nil && !t.Expires.IsZero() {
		o.Expires, o.Lifetime = t.Expires, t.Expires.Sub(t.received)
	}
	return o
}
