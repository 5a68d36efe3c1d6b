package readers

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"
	"golang.org/x/crypto/bcrypt"
)

// bcrypt is slow on purpose, and the controller needs the processor. So one hash is computed at a time, with a rest after it, and a host
// that has logged in needs none for its next requests. That shortcut would let the same host try passwords for free. So a wrong one
// occupies one of the host's few places for a while, even if the client disconnects, and a host without a place gets no answer at all.
const (
	reloadEvery   = 2 * time.Second
	restFactor    = 9 // a tenth of one core at most
	leastRest     = 100 * time.Millisecond
	turnWait      = 8 * time.Second // Prometheus waits for 10 s by default
	failureTime   = time.Second
	placesOfHost  = 8 // a browser sends six requests at once
	maxWaiting    = 256
	maxKnownHosts = 1024
	loginsOfHost  = 64
	warnEvery     = time.Minute
)

// The errors of Check.
var (
	ErrWrong   = errors.New("the user name or the password is wrong")
	ErrTooMany = errors.New("too many logins are being checked; try again in a few seconds")
)

// digest stands for a user, a password and the hash that it has matched.
type digest [sha256.Size]byte

// Login checks passwords against a file, which it reads again when it is used. It is safe for concurrent use.
type Login struct {
	path    string
	log     *zap.Logger
	salt    string
	turn    chan struct{}
	compare func(hash, password []byte) error

	mu      sync.Mutex
	users   Users
	read    time.Time
	failure string              // why the file could not be read last time
	known   map[string][]digest // by host
	waiting map[string]int      // the occupied places, by host
	warned  time.Time
}

// Open reads the file of users.
func Open(path string, log *zap.Logger) (*Login, error) {
	users, err := ReadUsers(path)
	if err != nil {
		return nil, err
	}
	return &Login{path: path, log: log, salt: rand.Text(), turn: make(chan struct{}, 1), compare: bcrypt.CompareHashAndPassword,
		users: users, read: time.Now(), known: map[string][]digest{}, waiting: map[string]int{}}, nil
}

// Check returns nil if a client on a host may read.
func (l *Login) Check(host, user, password string) error {
	begun := time.Now()
	hash, exists := l.hashOf(user)
	d := digest(sha256.Sum256(fmt.Appendf(nil, "%s %q %q %t %s", l.salt, user, password, exists, hash)))
	if known, err := l.enter(host, d); known || err != nil {
		return err
	}
	defer l.leave(host)
	err := l.inTurn(host, d, func() bool { return l.compare([]byte(hash), []byte(password)) == nil && exists })
	if err != nil {
		l.warn(host, err)
		time.Sleep(time.Until(begun.Add(failureTime)))
	}
	return err
}

// hashOf returns another user's hash for an unknown one, so that the time of an answer does not show which users exist.
func (l *Login) hashOf(user string) (hash string, exists bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reload()
	if hash, exists = l.users[user]; exists {
		return hash, true
	}
	for _, other := range l.users {
		return other, false
	}
	return "", false
}

// reload needs l.mu.
func (l *Login) reload() {
	if time.Since(l.read) < reloadEvery {
		return
	}
	l.read = time.Now()
	switch users, err := ReadUsers(l.path); {
	case err == nil && (l.failure != "" || !maps.Equal(users, l.users)):
		l.users, l.failure = users, ""
		l.log.Info("admin.users.file has changed", zap.Int("users", len(users)))
	case err != nil && err.Error() != l.failure:
		l.failure = err.Error()
		l.log.Error("cannot read admin.users.file, so its earlier users still apply", zap.Error(err))
	}
}

// enter takes a place unless the login is known.
func (l *Login) enter(host string, d digest) (known bool, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.waiting[host] >= placesOfHost, len(l.waiting) >= maxWaiting && l.known[host] == nil:
		return false, ErrTooMany
	case slices.Contains(l.known[host], d):
		return true, nil
	}
	l.waiting[host]++
	return false, nil
}

func (l *Login) leave(host string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.waiting[host]--; l.waiting[host] == 0 {
		delete(l.waiting, host)
	}
}

func (l *Login) inTurn(host string, d digest, matches func() bool) error {
	select {
	case l.turn <- struct{}{}:
	case <-time.After(turnWait):
		return ErrTooMany
	}
	if l.isKnown(host, d) { // another request of the same page was first
		<-l.turn
		return nil
	}
	begun := time.Now()
	defer func() { time.AfterFunc(max(leastRest, restFactor*time.Since(begun)), func() { <-l.turn }) }()
	if !matches() {
		return ErrWrong
	}
	l.remember(host, d)
	return nil
}

func (l *Login) isKnown(host string, d digest) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Contains(l.known[host], d)
}

func (l *Login) remember(host string, d digest) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.known) >= maxKnownHosts {
		clear(l.known)
	}
	earlier := l.known[host]
	l.known[host] = append([]digest{d}, earlier[:min(len(earlier), loginsOfHost-1)]...)
}

// warn leaves out the user name, because people type their password there.
func (l *Login) warn(host string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Since(l.warned) >= warnEvery {
		l.warned = time.Now()
		l.log.Warn("rejected a login; further ones are not logged for a minute", zap.String("from", host), zap.Error(err))
	}
}
