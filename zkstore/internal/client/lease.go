package client

import (
	"sync"
	"sync/atomic"
	"time"

	"baton/internal/sleep"
)

var processStart = time.Now()

// monotonic is the time since the process started. It includes the time during which the process was stopped, so a stopped process
// has no lease when it continues.
func monotonic() time.Duration { return time.Since(processStart) }

// lease is the time until which the servers cannot have expired the session.
//
// Only a sync extends it, because the leader of the ensemble answers it, and the leader alone expires sessions: the connected server
// may be cut off from the leader. The leader does not learn from the sync that the session is alive, but from the server's periodic
// report, up to half a tick later. So a successful sync proves that the leader knows of requests from at least half a tick before
// it. A session timeout is at least two ticks. So the lease counts from the newest sync that is at least a quarter of the timeout
// older than the one that was just answered.
type lease struct {
	// until is the end of the lease, as a result of monotonic. It is less than a session timeout after a moment at which the leader
	// knew of the session.
	until atomic.Int64

	mu     sync.Mutex
	issued []time.Duration // when the successful syncs were sent from which the lease may still count, oldest first
}

func (l *lease) start(at, timeout time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.issued = append(l.issued[:0], at)
	l.until.Store(int64(at + timeout*9/10))
}

// confirm records that a sync that was sent at that time has been answered.
func (l *lease) confirm(at, timeout time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.issued = append(l.issued, at)
	for len(l.issued) > 1 && l.issued[1] <= at-timeout/4 {
		l.issued = l.issued[1:]
	}
	if base := l.issued[0]; base <= at-timeout/4 {
		l.until.Store(int64(base + timeout*9/10))
	}
}

func (l *lease) valid() bool { return int64(monotonic()) < l.until.Load() }

// LeaseValid reports whether the servers cannot have expired the session yet, so no other controller can have claimed because of its
// expiry. It is cheap.
func (s *Session) LeaseValid() bool { return !s.Ended() && s.lease.valid() }

// renewals is how often the lease is renewed within a session timeout.
const renewals = 8

// Unanswered returns for how long no server has sent anything, although a renewal of the lease was due. A server that is only busy with
// this session's requests keeps sending their replies.
func (s *Session) Unanswered() time.Duration {
	return max(0, monotonic()-time.Duration(s.heard.Load())-s.Timeout()/renewals)
}

// keepLease renews the lease until the session ends.
func (s *Session) keepLease() {
	for !s.Ended() {
		at := monotonic()
		_, err := call(s.life, s, "sync", "/", func(c Library) (string, error) { return c.Sync(s.cfg.Chroot.Abs("/")) })
		if err == nil || Classify(err) == NoNode {
			s.lease.confirm(at, s.Timeout())
		}
		sleep.For(s.life, s.Timeout()/renewals)
	}
}
