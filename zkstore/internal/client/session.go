// Package client is Baton's ZooKeeper client: sessions, logins, requests, transactions and watches. It knows nothing of Kafka's
// znodes, and no other package of the product imports the client library, go-zookeeper.
//
// A Session is one ZooKeeper session on one connection object of the library. Both end together, because the library would open a
// new session by itself and send it the requests that were waiting. A SideConn is for the requests that the library lacks.
//
// A transaction passes through the library as a create request (multi.go), because the library encodes transactions slowly. libraryConn,
// between the library and TCP, sends the transaction in its place, in the same session and order. TestClientLibrary fails if a new version
// of the library does not fit.
package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"baton/zkstore/jute"

	"github.com/go-zookeeper/zk"
	"go.uber.org/zap"
)

// Library has the methods of the library's connection that a Session uses. They send a request once, and ignore the chroot. Only tests
// call them from other packages, or replace them.
type Library interface {
	Get(path string) ([]byte, *zk.Stat, error)
	GetW(path string) ([]byte, *zk.Stat, <-chan zk.Event, error)
	Exists(path string) (bool, *zk.Stat, error)
	ExistsW(path string) (bool, *zk.Stat, <-chan zk.Event, error)
	Children(path string) ([]string, *zk.Stat, error)
	ChildrenW(path string) ([]string, *zk.Stat, <-chan zk.Event, error)
	Create(path string, data []byte, flags int32, acl []zk.ACL) (string, error)
	GetACL(path string) ([]zk.ACL, *zk.Stat, error)
	SetACL(path string, acl []zk.ACL, version int32) (*zk.Stat, error)
	Sync(path string) (string, error)
	Multi(ops ...jute.MultiOp) ([]Result, error)
	Close()
}

// Session is one ZooKeeper session. All methods may be called from any goroutine. Paths are relative to the chroot.
type Session struct {
	Library // it is set before Connect returns

	cfg Config
	log *zap.Logger

	id      atomic.Int64 // the session id; 0 until a server has opened the session, and constant afterwards
	timeout atomic.Int64 // the negotiated session timeout, a time.Duration
	// life is done, with ErrSession as its cause, when the session has expired or was closed. No request is sent afterwards.
	life    context.Context
	endLife context.CancelCauseFunc

	lease       lease
	watches     watches
	multis      multis
	subscribers subscribers
	clock       serverClock

	noMultiRead   atomic.Bool            // the servers are older than ZooKeeper 3.6
	ensembleEpoch atomic.Int64           // the highest epoch of the ensemble's leader that a reply has shown, plus 1
	seen          atomic.Int64           // the highest zxid of a reply; a SideConn rejects a server that is behind it
	heard         atomic.Int64           // when the last reply came, as a result of monotonic
	subject       atomic.Pointer[string] // the subject of the client certificate that the server has received

	mu          sync.Mutex
	closing     bool              // Library.Close has been called
	connected   bool              // a server is connected; never true after the session has ended
	changed     chan struct{}     // it is closed and replaced whenever the connection is made or lost
	lost        time.Time         // when the connection was lost, or when the session was created
	resumed     time.Time         // when the session last got a connection after it had lost one; zero: never
	broken      bool              // it has lost a connection
	unreachable map[string]string // why the last attempt to connect has failed, by server
	rejecting   map[string]bool   // the servers that rejected the login at the last attempt, or with which TLS failed
	giveUp      func()            // it ends the wait for the first session
}

// Connect opens a session and waits for it.
func Connect(ctx context.Context, cfg Config) (*Session, error) {
	cfg.Servers = zk.FormatServers(cfg.Servers) // adds the default port
	addresses := func(string) int { return 1 }
	if cfg.Dialer == nil {
		r := newResolver()
		cfg.Dialer, addresses = r.Dial, r.count
	}
	cfg.Login.prepare(cfg.Servers)
	s := New(cfg)
	begun := monotonic()
	c, _, err := zk.Connect(cfg.Servers, cfg.SessionTimeout,
		zk.WithEventCallback(s.OnEvent),
		zk.WithHostProvider(newHostProvider(cfg.Servers, addresses)),
		zk.WithDialer(s.dial),
		zk.WithLogger(zapLogger{s.log}),
		zk.WithMaxBufferSize(receiveLimit),
		zk.WithMaxConnBufferSize(sendBuffer))
	if err != nil {
		return nil, fmt.Errorf("connecting to ZooKeeper %s: %w", strings.Join(cfg.Servers, ","), err)
	}
	wait, cancel := context.WithTimeout(ctx, cfg.ConnectTimeout)
	defer cancel()
	s.mu.Lock()
	s.Library, s.giveUp = conn{c, &s.multis}, cancel
	s.giveUpIfRejected()
	s.mu.Unlock()
	if err := s.WaitConnected(wait); err != nil {
		why := s.whyUnreachable()
		s.Close()
		if wait.Err() != nil && ctx.Err() == nil && errors.Is(err, context.Canceled) {
			what := "login"
			if cfg.TLS != nil {
				what = "connection"
			}
			return nil, fmt.Errorf("no ZooKeeper server accepts the %s%s", what, why)
		}
		return nil, fmt.Errorf("no session with ZooKeeper %s within %s: %w%s", strings.Join(cfg.Servers, ","), cfg.ConnectTimeout, err, why)
	}
	// The session was created by the quorum after this moment.
	s.lease.start(begun, s.Timeout())
	go s.keepLease()
	return s, nil
}

// New returns a session that has no Library yet.
func New(cfg Config) *Session {
	s := &Session{cfg: cfg, log: cfg.Log, changed: make(chan struct{}), lost: time.Now(),
		unreachable: map[string]string{}, rejecting: map[string]bool{}}
	s.life, s.endLife = context.WithCancelCause(context.Background())
	return s
}

// ID returns the session id, as ephemeralOwner shows it.
func (s *Session) ID() int64 { return s.id.Load() }

// Timeout returns the negotiated session timeout.
func (s *Session) Timeout() time.Duration { return time.Duration(s.timeout.Load()) }

// Done is closed when the session has expired or was closed.
func (s *Session) Done() <-chan struct{} { return s.life.Done() }

// Connected reports whether a server is connected at the moment.
func (s *Session) Connected() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.connected
}

// Resumed returns when the session last got a connection after it had lost one, zero if that has never happened.
func (s *Session) Resumed() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.resumed
}

// Close ends the session on the server too, which removes its ephemeral znodes.
func (s *Session) Close() {
	s.end("closed")
	s.closeConn()
}

// end makes all later requests fail. It must not block: it is called from the library's goroutines.
func (s *Session) end(reason string) {
	s.mu.Lock()
	first := !s.Ended()
	s.connected = false
	s.endLife(fmt.Errorf("%w: %s", ErrSession, reason))
	s.mu.Unlock()
	if first && s.ID() != 0 {
		s.log.Info("ZooKeeper session ended", zap.String("reason", reason), zap.Int64("session", s.ID()))
	}
}

// Life is a context that is done when the session has ended.
func (s *Session) Life() context.Context { return s.life }

// Ended reports whether the session has expired or was closed.
func (s *Session) Ended() bool { return s.life.Err() != nil }

// Err is nil until the session has ended, and wraps ErrSession afterwards.
func (s *Session) Err() error { return context.Cause(s.life) }

func (s *Session) closeConn() {
	s.mu.Lock()
	conn, mine := s.Library, !s.closing && s.Library != nil
	s.closing = s.closing || mine
	s.mu.Unlock()
	if mine {
		conn.Close()
	}
}

// dial fails once the session has ended, so that the library cannot open another one.
func (s *Session) dial(network, address string, timeout time.Duration) (net.Conn, error) {
	if s.Ended() {
		return nil, errSessionCrossed
	}
	c, err := s.dialServer(network, address, timeout)
	if err != nil {
		return nil, err
	}
	return &libraryConn{Conn: c, established: s.Established, handshake: s.handshake(), login: s.cfg.Login, server: address,
		omitZxid: s.outlived(), multis: &s.multis, sawZxid: s.sawZxid, resume: s.resume,
		answered: func(err error) {
			if t, ok := c.(*tlsConn); ok {
				s.subject.Store(&t.subject)
			}
			s.noteAttempt(address, err)
			s.countLogin(err)
		}}, nil
}

// handshake bounds the wait for a server's answer to a connect request. A server that is starting may never answer one,
// so the first session leaves time for a second attempt.
func (s *Session) handshake() time.Duration {
	limit := s.cfg.SessionTimeout / 3
	if s.ID() == 0 {
		limit = min(limit, s.cfg.ConnectTimeout/2)
	}
	return limit
}

// outlived reports whether the session has been without a connection for twice its timeout.
func (s *Session) outlived() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ID() != 0 && !s.connected && time.Since(s.lost) > 2*s.Timeout()
}

// Established is called when a server has answered the connect request.
func (s *Session) Established(id int64, timeout time.Duration) error {
	if id == 0 {
		return nil // expired; the library reports StateExpired
	}
	if s.Ended() || (s.ID() != 0 && s.ID() != id) {
		s.end("the server opened another session")
		go s.closeConn()
		return errSessionCrossed
	}
	s.id.Store(id)
	s.timeout.Store(int64(timeout))
	return nil
}

// OnEvent is the library's callback; it must not block.
func (s *Session) OnEvent(ev zk.Event) {
	if ev.Type == zk.EventSession {
		switch ev.State {
		case zk.StateHasSession:
			s.setConnected(true)
			s.log.Info("connected to ZooKeeper", zap.String("server", ev.Server), zap.Int64("session", s.ID()),
				zap.Duration("timeout", s.Timeout()), s.user(), s.certificateField())
			s.cfg.Metrics.SyncConnected()
		case zk.StateDisconnected:
			if s.setConnected(false) {
				s.cfg.Metrics.Disconnected()
				s.log.Warn("disconnected from ZooKeeper", zap.String("server", ev.Server), zap.Int64("session", s.ID()))
			}
			return
		case zk.StateExpired:
			s.cfg.Metrics.Expired()
			s.end("expired")
			go s.closeConn()
			return
		case zk.StateAuthFailed:
			s.cfg.Metrics.AuthFailed()
			return
		default:
			return
		}
	}
	if ev.Type == zk.EventNotWatching {
		return // the session is over
	}
	event := Event{Type: jute.EventType(ev.Type), Path: s.cfg.Chroot.Relative(ev.Path)}
	s.watches.fired(event)
	s.subscribers.notify(event)
}

func (s *Session) setConnected(now bool) (was bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	was = s.connected
	if s.Ended() || was == now {
		return was
	}
	s.connected = now
	if !now {
		s.lost, s.broken = time.Now(), true
	} else if s.heard.Store(int64(monotonic())); s.broken {
		s.resumed = time.Now()
	}
	close(s.changed)
	s.changed = make(chan struct{})
	return was
}

// WaitConnected returns nil as soon as a server is connected, and ErrSession if the session ends first.
func (s *Session) WaitConnected(ctx context.Context) error {
	for {
		s.mu.Lock()
		ok, changed := s.connected, s.changed
		s.mu.Unlock()
		switch {
		case s.Ended():
			return s.Err()
		case ok:
			return nil
		}
		select {
		case <-changed:
		case <-s.Done():
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// zapLogger writes the library's log lines at level debug. The library would write them to standard output.
type zapLogger struct{ log *zap.Logger }

func (l zapLogger) Printf(format string, a ...any) {
	l.log.Debug("zookeeper client", zap.String("line", fmt.Sprintf(format, a...)))
}

// Seen returns the highest zxid of a reply.
func (s *Session) Seen() int64 { return s.seen.Load() }

// sawZxid is called with the zxid of each reply. Its upper half is the epoch of the ensemble's leader, which each
// election raises.
func (s *Session) sawZxid(zxid int64) {
	s.heard.Store(int64(monotonic()))
	if zxid > s.seen.Load() { // the library reads one reply at a time
		s.seen.Store(zxid)
	}
	epoch := zxid >> 32
	before := s.ensembleEpoch.Load()
	if zxid > 0 && epoch > before-1 && s.cfg.LeaderEpoch != nil && s.ensembleEpoch.CompareAndSwap(before, epoch+1) {
		s.cfg.LeaderEpoch(epoch)
	}
}
