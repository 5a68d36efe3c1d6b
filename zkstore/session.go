// Package zkstore reads and writes Kafka's and Baton's data in ZooKeeper. No other package connects to ZooKeeper.
//
// A Session is one ZooKeeper session. It reads what decides about the controller role (role_*.go), claims the role (claim.go), and
// has the standby cache (cache*.go). A Store (store.go) belongs to one claim. It loads the cluster, watches it and writes to it. Every
// write checks the controller epoch of the claim. own.go lists Baton's own znodes. Connections, logins and watches are in the package
// internal/client.
//
// A standby verifies its cache before it uses it, with a sync that is answered after all changes up to the claim. During a large change it
// reads the write log instead of watching (write_log.go, cache_log.go).
//
// Debugging:
//
//   - Baton has no session, or ZooKeeper rejects it: internal/client, and enroll.go for its id.
//   - A znode is called unreadable: json*.go, and own.go.
//   - A claim is slow: the metric baton_phase_seconds, load.go and cache.go.
//   - ZooKeeper counts as lost or restored, or a backup fails: mark.go compares, and node/internal/backups remembers and saves. Then read
//     backup.go and restore.go.
package zkstore

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"baton/zkstore/internal/client"

	"go.uber.org/zap"
)

// The errors that callers handle, besides epoch.ErrFenced.
var (
	// ErrTaken: another controller claimed first, or the RoleView of the claim is outdated.
	ErrTaken = errors.New("another controller claimed the role first")
	// ErrRoleLost: this session does not own /controller.
	ErrRoleLost = errors.New("this process does not own /controller")
	// ErrSession: the session has expired or was closed. Requests in progress have an unknown outcome; none is sent after it.
	ErrSession = client.ErrSession
)

// Session is one ZooKeeper session. All methods may be called from any goroutine.
type Session struct {
	cfg  Config
	log  *zap.Logger
	conn *client.Session

	claimed atomic.Int64 // the zxid of this session's newest claim
	trail   trail

	// These fields are used only if Baton has an identity for ACLs (permissions.go).
	identities atomic.Pointer[[]clientIdentity] // the identities of this connection; nil until they are read
	sameLogin  atomic.Bool                      // the brokers are known to have the same identities
	prepared   atomic.Bool                      // prepareProtected has succeeded

	cacheMu sync.Mutex
	cache   *standbyCache // nil if this session has none
	changes changeQueue
	ended   endedTopics

	questions openQuestions

	ids       reviewedIDs
	answering sync.Once // it starts answering other processes that check the id of this Baton
	// Only Enroll uses these fields. They describe the last process that was found running with the id of this Baton.
	lastOwner  int64     // its session
	lastAnswer time.Time // when it was found
	lastInUse  error     // the error that names it

	lastValid sync.Map // the last valid registration of each broker, by the znode's name
	throttled sync.Map // the last throttleWrite of each configuration, by path
}

// Connect opens a session and waits for it.
func Connect(ctx context.Context, cfg Config) (*Session, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	s, settings := &Session{cfg: cfg, log: cfg.Log}, cfg.forClient()
	settings.Saw, settings.Resume = s.trail.saw, s.whyNotResume
	if s.conn, err = client.Connect(ctx, settings); err != nil {
		return nil, err
	}
	return s, nil
}

// ID returns the session id, as ephemeralOwner shows it.
func (s *Session) ID() int64 { return s.conn.ID() }

// Timeout returns the negotiated session timeout.
func (s *Session) Timeout() time.Duration { return s.conn.Timeout() }

// Done is closed when the session has expired or was closed.
func (s *Session) Done() <-chan struct{} { return s.conn.Done() }

// Connected reports whether a server is connected at the moment.
func (s *Session) Connected() bool { return s.conn.Connected() }

// LeaseValid reports whether the servers cannot have expired the session yet, so no other controller can have claimed because of its
// expiry. It is cheap.
func (s *Session) LeaseValid() bool { return s.conn.LeaseValid() }

// Unanswered returns for how long no server has sent anything, although a request was due.
func (s *Session) Unanswered() time.Duration { return s.conn.Unanswered() }

// Resumed returns when the session last got a connection after it had lost one, zero if that has never happened.
func (s *Session) Resumed() time.Time { return s.conn.Resumed() }

// Close ends the session on the server too, which removes its ephemeral znodes.
func (s *Session) Close() { s.conn.Close() }

// abs adds the chroot to a path.
func (s *Session) abs(path string) string { return client.Chroot(s.cfg.Chroot).Abs(path) }

// relative removes the chroot from a path.
func (s *Session) relative(path string) string { return client.Chroot(s.cfg.Chroot).Relative(path) }
