package kerberos

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"
	"time"
	"unique"
)

// The limits of the logins that are remembered, for ten minutes by default. One client that logs in without a pause cannot lock out the brokers.
const (
	maxReplays         = 500_000
	maxReplaysOfClient = 100_000
)

// replays has the authenticators that are still valid, so that nobody can log in with a copy of another client's messages. Only clients with a valid ticket
// add to it.
type replays struct {
	limit, clientLimit int

	// seen has exactly the hashes in order, and counts has the number of entries of each client that has any.
	mu     sync.Mutex
	order  []replay // oldest first
	seen   map[authenticatorHash]struct{}
	counts map[unique.Handle[string]]int
}

type authenticatorHash [16]byte

type replay struct {
	hash   authenticatorHash
	client unique.Handle[string]
	until  int64 // by the wall clock, as the times in authenticators
}

func newReplays(limit, clientLimit int) *replays {
	return &replays{limit: limit, clientLimit: clientLimit, seen: map[authenticatorHash]struct{}{}, counts: map[unique.Handle[string]]int{}}
}

// add remembers an authenticator for a time. It returns an error if it is known, or if there is no room for it.
func (r *replays) add(client string, authenticator []byte, now time.Time, keep time.Duration) error {
	sum := sha256.Sum256(authenticator)
	next := replay{authenticatorHash(sum[:]), unique.Make(client), now.Add(keep).UnixNano()}
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(r.order) > 0 && r.order[0].until < now.UnixNano() {
		old := r.order[0]
		r.order = r.order[1:]
		delete(r.seen, old.hash)
		if r.counts[old.client]--; r.counts[old.client] == 0 {
			delete(r.counts, old.client)
		}
	}
	switch _, known := r.seen[next.hash]; {
	case known:
		return errors.New("the message is a replay of an earlier login")
	case r.counts[next.client] >= r.clientLimit:
		return fmt.Errorf("%w: this client has logged in %d times within %s, which is the limit", ErrUndecided, r.clientLimit, keep)
	case len(r.order) >= r.limit:
		return fmt.Errorf("%w: clients have logged in %d times within %s, which is the limit", ErrUndecided, r.limit, keep)
	}
	r.order = append(r.order, next)
	r.seen[next.hash] = struct{}{}
	r.counts[next.client]++
	return nil
}
