// Package zkstore reads and writes Kafka's and Baton's data in ZooKeeper. No package outside of its folder connects to ZooKeeper.
//
// A Session is one ZooKeeper session, and has a part for each job, such as the Role that it reads and claims. A Store (store.go) belongs to
// one claim. It loads the cluster, watches it and writes to it. Every write checks the controller epoch of the claim. During a large change
// it also keeps a log for standbys (write_log.go).
//
// The packages below it are:
//
//   - znode: the paths and contents of znodes, and the table of Baton's own. It has no connection.
//   - standby: the cache of topics and states that a claim uses.
//   - backup: backups, restores, and the marks that show a tree with older data.
//   - internal/access: the reads, writes and ACLs that all parts share.
//   - internal/client: connections, logins and watches.
//
// Debugging:
//
//   - Baton has no session, or ZooKeeper rejects it: internal/client, and enroll.go for its id.
//   - A znode is called unreadable: package znode.
//   - A claim is slow: the metric baton_phase_seconds, load.go and standby/cache.go.
//   - ZooKeeper counts as lost or restored, or a backup fails: backup/mark.go compares, and node/internal/backups remembers and saves. Then
//     read backup/save.go and backup/restore.go.
package zkstore

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"baton/zkstore/backup"
	"baton/zkstore/internal/access"
	"baton/zkstore/internal/client"
	"baton/zkstore/standby"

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

// Session is one ZooKeeper session. Its methods, and those of its parts, may be called from any goroutine.
type Session struct {
	Role     *Role
	Batons   *Batons
	Peers    *Peers
	Reader   *Reader
	Configs  *Configs
	Records  *Records
	Jobs     *Jobs
	Standby  *standby.Keeper
	Marks    *backup.Marks
	Saver    *backup.Saver
	Restores *backup.Restores

	cfg  Config
	log  *zap.Logger
	conn *client.Session
	tree *access.Tree

	claimed atomic.Int64 // the zxid of this session's newest claim
}

// Connect opens a session and waits for it.
func Connect(ctx context.Context, cfg Config) (*Session, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	s, settings := newSession(cfg), cfg.forClient()
	settings.Saw, settings.Resume = s.Marks.Saw, s.Marks.WhyNotResume
	if s.conn, err = client.Connect(ctx, settings); err != nil {
		return nil, err
	}
	s.tree.Conn = s.conn
	return s, nil
}

// newSession joins the parts. They have no connection yet, because the connection has to know the marks.
func newSession(cfg Config) *Session {
	tree := &access.Tree{Log: cfg.Log, Chroot: cfg.Chroot, Login: (*client.Login)(cfg.Login), ProtectACLs: cfg.ProtectACLs,
		InFlight: cfg.InFlight, Reads: cfg.reads()}
	s := &Session{cfg: cfg, log: cfg.Log, tree: tree, Role: &Role{tree: tree}, Peers: &Peers{tree: tree}, Reader: &Reader{tree: tree},
		Configs: &Configs{tree: tree}, Records: &Records{tree: tree}}
	s.Batons = &Batons{tree: tree, reader: s.Reader}
	s.Jobs = &Jobs{tree: tree, role: s.Role, configs: s.Configs}
	s.Marks = backup.NewMarks(tree, s.Batons.ids.has)
	s.Saver = backup.NewSaver(tree, s.Marks, s.Role, s.Reader)
	s.Restores = backup.NewRestores(tree, s.Marks, s.Role)
	s.Standby = standby.NewKeeper(tree, cfg.Metrics, cfg.Observe, s.Marks.Saw)
	return s
}

// EnsurePaths creates the persistent znodes that are missing. With a login, it also corrects the ACLs of Baton's own.
func (s *Session) EnsurePaths(ctx context.Context) error { return s.tree.EnsurePaths(ctx) }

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
