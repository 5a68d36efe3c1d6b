// Package kerberos is the SASL mechanism GSSAPI (RFC 4752), for Baton as a client of brokers and ZooKeeper, and as a service for brokers and clients. Where
// Java and MIT differ, it does what Java does, because it reads the brokers' files.
//
// It uses the message types and the cryptography of gokrb5, and nothing else of it. That library's krb5.conf parser has no include, its readers of files
// trust the sizes in them, and its client stops working if no KDC answers when a ticket expires.
package kerberos

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"baton/internal/sleep"
)

// renewTick is how often Renew looks for tickets that are due.
const renewTick = 500 * time.Millisecond

// Logins has the tickets and keys of a process. Listeners and ZooKeeper share them if they have the same login. Its methods can be called concurrently.
type Logins struct {
	dns      resolver
	replays  *replays // of all listeners, because a message for one of them is valid for the others
	checking *checks

	mu      sync.Mutex
	caches  map[cacheKey]*cache // never removed: there is one for each login in the configuration
	keytabs map[string]*keytabFile
}

type cacheKey struct {
	Login
	conf string
}

// NewLogins returns Logins without tickets. It does no I/O.
func NewLogins() *Logins {
	return &Logins{dns: net.DefaultResolver, replays: newReplays(maxReplays, maxReplaysOfClient), checking: newChecks(),
		caches: map[cacheKey]*cache{}, keytabs: map[string]*keytabFile{}}
}

// Client returns the client side of a login.
func (l *Logins) Client(s *Settings) *Client {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := cacheKey{s.Login, s.Conf.Path}
	if l.caches[key] == nil {
		r := &requester{login: s.Login, conf: s.Conf, stateDir: s.StateDir, keytab: l.keytab(s.KeyTab), kdcs: newKDCs(s.Conf, l.dns)}
		l.caches[key] = newCache(r, l.dns)
	}
	return &Client{s, l.caches[key]}
}

// Acceptor returns the server side of a login that has a keytab.
func (l *Logins) Acceptor(s *Settings) *Acceptor {
	l.mu.Lock()
	defer l.mu.Unlock()
	return &Acceptor{s, l.keytab(s.KeyTab), l.replays, l.checking}
}

// keytab returns nil for an empty path; l.mu is held.
func (l *Logins) keytab(path string) *keytabFile {
	if path != "" && l.keytabs[path] == nil {
		l.keytabs[path] = &keytabFile{path: path}
	}
	return l.keytabs[path]
}

func (l *Logins) all() ([]*cache, []*keytabFile) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Collect(maps.Values(l.caches)), slices.Collect(maps.Values(l.keytabs))
}

// Renew replaces each ticket after half of its lifetime, until ctx ends. So new connections work for the other half if no KDC answers.
func (l *Logins) Renew(ctx context.Context) {
	for sleep.For(ctx, renewTick) {
		caches, _ := l.all()
		for _, c := range caches {
			c.renewDue(time.Now())
		}
	}
}

// NoKDC reports whether the last request for a ticket had no answer. Unlike Troubles, it reads no file, so it does not block.
func (l *Logins) NoKDC() bool {
	caches, _ := l.all()
	return slices.ContainsFunc(caches, func(c *cache) bool { return errors.Is(c.trouble(), ErrNoKDC) })
}

// Troubles returns why tickets cannot be renewed and why changed keytabs cannot be read, in a fixed order. Logins may still work.
func (l *Logins) Troubles() (out []error) {
	caches, keytabs := l.all()
	for _, c := range caches {
		if err := c.trouble(); err != nil {
			out = append(out, err)
		}
	}
	for _, k := range keytabs {
		if err := k.trouble(); err != nil {
			out = append(out, err)
		}
	}
	slices.SortFunc(out, compareErrors)
	return out
}

// guard turns a panic into an error. gokrb5 panics on some invalid messages. This package checks for the known ones, but anybody who reaches a listener
// could send another one.
func guard(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("%w: %v", errPanic, r)
	}
}

var errPanic = errors.New("the Kerberos library cannot process the message")
