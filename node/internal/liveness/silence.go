package liveness

import (
	"errors"
	"net"
	"syscall"
	"time"
)

// When a pod or a virtual machine is removed, its process ends first, and then its address. So its connections are closed, but no host is
// left to refuse new ones. This is what Linux shows of it, measured in network namespaces:
//
//	                                      an open connection   new connections
//	killed; link or address removed       closed at once       no answer; refused only until the removal
//	  on the same subnet                                       EHOSTUNREACH after half a minute or later, when the ARP entry has expired
//	  behind a router without a route                          EHOSTUNREACH or ENETUNREACH for a few, then no answer: ICMP has a rate limit
//	killed with unread data; removed      reset                no answer
//	link removed first, or only cut       stays open           as in the first three rows
//	stopped (SIGSTOP)                     stays open           accepted until the accept queue is full, then no answer
//	closed by the process; packets lost   closed at once       no answer
//
// So the error of a new connection does not distinguish a removed host from a cut network. Only the closed connection does. The last row
// looks like the first one to a single Baton, so another one must have seen the same. A reset proves nothing, because a firewall can
// send it, too.

const (
	// silentAttempt is how long an attempt to connect waits for an answer after a closed connection, and the time until the next one.
	silentAttempt = 500 * time.Millisecond
	// silenceCounts is how long a silence counts after it has become long enough. Connections that were closed at quite different times
	// have different causes.
	silenceCounts = 10 * time.Second
)

// silence is what has happened since a process has closed a heartbeat connection. The zero value: it has not, or it has accepted a
// connection since.
type silence struct {
	closed time.Time
	// until is the end of the last attempt to connect. It is zero unless that attempt had no answer.
	until time.Time
}

// silenceAfter returns the silence that begins when a heartbeat ends.
func silenceAfter(end Sign, now time.Time) (s silence) {
	if end == Closed {
		s.closed = now
	}
	return s
}

// after returns the silence after an attempt to connect, which has ended with err.
func (s silence) after(now time.Time, err error) silence {
	switch {
	case err == nil || s.closed.IsZero():
		return silence{}
	case unanswered(err):
		return silence{s.closed, now}
	}
	return silence{closed: s.closed}
}

// mayCount reports whether the silence is recent enough to count, now or later. needed 0: no silence counts.
func (s silence) mayCount(now time.Time, needed time.Duration) bool {
	return needed > 0 && !s.closed.IsZero() && now.Sub(s.closed) < needed+silenceCounts
}

// lasts reports whether the silence is as long as needed, and still counts.
func (s silence) lasts(now time.Time, needed time.Duration) bool {
	return s.mayCount(now, needed) && !s.until.IsZero() && s.until.Sub(s.closed) >= needed
}

// unanswered reports whether an attempt to connect has found no host. The name of a pod is removed with it. A rejection is an answer, and
// other errors, such as too many open files, are about this host.
func unanswered(err error) bool {
	var name *net.DNSError
	var timeout net.Error
	return errors.As(err, &timeout) && timeout.Timeout() || errors.As(err, &name) && name.IsNotFound ||
		errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH) || errors.Is(err, syscall.EHOSTDOWN)
}
