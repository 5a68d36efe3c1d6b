package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"baton/cluster"
	"baton/internal/sleep"
	"baton/planner"
	"baton/zkstore"
)

// When a pod or a virtual machine is removed, its process ends first, and then its address. So its connections are closed, but no host is left to
// refuse new ones. This is what Linux shows of it, measured in network namespaces:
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
// So the error of a new connection does not distinguish a removed host from a cut network. Only the closed connection does. The last row looks
// like the first one to a single Baton, so another one must have seen the same. A reset is enough to ask, because a large process takes a while to
// end and often leaves a request unread. It is not enough to agree, because a firewall can send it, too.

const (
	// knockTime is how long an attempt to connect waits for an answer after a closed connection, and the time until the next one.
	knockTime = 500 * time.Millisecond
	// silenceCounts is how long a silence counts after it has become long enough. Connections that were closed at quite different times have
	// different causes.
	silenceCounts = 10 * time.Second
)

// silence is what has happened since a process has closed a heartbeat connection. The zero value: it has not, or it has accepted a connection since.
type silence struct {
	closed time.Time
	// until is the end of the last attempt to connect. It is zero unless that attempt had no answer.
	until time.Time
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

// lasts reports whether the silence is as long as needed, and still counts. needed 0: no silence counts.
func (s silence) lasts(now time.Time, needed time.Duration) bool {
	return needed > 0 && !s.until.IsZero() && s.until.Sub(s.closed) >= needed && now.Sub(s.closed) < needed+silenceCounts
}

// unanswered reports whether an attempt to connect has found no host. The name of a pod is removed with it. A rejection is an answer, and other
// errors, such as too many open files, are about this host.
func unanswered(err error) bool {
	var name *net.DNSError
	var timeout net.Error
	return errors.As(err, &timeout) && timeout.Timeout() || errors.As(err, &name) && name.IsNotFound ||
		errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH) || errors.Is(err, syscall.EHOSTDOWN)
}

// startMeasuringSilence runs measureSilence until stop is called.
func (n *Node) startMeasuringSilence(ctx context.Context, addr string, h *brokerHeartbeat) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	go n.measureSilence(ctx, addr, h)
	return cancel
}

// measureSilence connects to a broker that has just closed the heartbeat connection, until it accepts a connection or its silence would not count any
// more. It opens plain connections, because a broker that is slow to finish a login is not silent.
func (n *Node) measureSilence(ctx context.Context, addr string, h *brokerHeartbeat) {
	needed := n.config().LossSilence
	s := silence{closed: time.Now()}
	sleep.For(ctx, refusedPause) // a process that ends may close its port last
	for needed > 0 && ctx.Err() == nil && !s.closed.IsZero() && time.Since(s.closed) < needed+silenceCounts {
		next := time.Now().Add(knockTime)
		nc, err := n.dialWithin(ctx, addr, knockTime)
		if err == nil {
			_ = nc.Close()
		}
		s = s.after(time.Now(), err)
		n.heartbeats.mu.Lock()
		if ctx.Err() == nil { // otherwise there is a new heartbeat connection
			h.silence = s
		}
		n.heartbeats.mu.Unlock()
		sleep.For(ctx, time.Until(next))
	}
}

// silent reports whether a broker has closed the heartbeat connection and has been silent since, for as long as needed.
func (hs *heartbeats) silent(b cluster.Broker, needed time.Duration) bool {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	h := hs.of[b.ID]
	return h != nil && h.epoch == b.Epoch && h.silence.lasts(time.Now(), needed)
}

// vanished is silent, but the connection must have been closed in order.
func (hs *heartbeats) vanished(b cluster.Broker, needed time.Duration) bool {
	hs.mu.Lock()
	h := hs.of[b.ID]
	ended := h != nil && h.last != nil && h.last.hasEnded()
	hs.mu.Unlock()
	return ended && hs.silent(b, needed)
}

// confirmSilence asks the other Batons about a broker that has closed its connection and is silent.
func (n *Node) confirmSilence(ctx context.Context, s session, b cluster.Broker) (evidence string, guard planner.Guard, why string) {
	others, _ := n.others()
	if len(others) == 0 {
		return "", planner.GuardSingleBaton, "no other Baton is running that could confirm it"
	}
	c := n.config()
	needed := max(c.LossWitnesses-1, 1)
	answers, err := n.askWitnesses(ctx, s, b, len(others), needed)
	switch {
	case err != nil:
		return "", planner.GuardUnconfirmed, "other Batons cannot be asked: " + err.Error()
	case !n.heartbeats.silent(b, c.LossSilence):
		return "", planner.GuardUnconfirmed, "its silence has ended while other Batons were asked"
	}
	return judgeSilence(answers, needed, c.LossSilence)
}

// judgeSilence decides whether enough other Batons agree that a silent broker has ended. One that only gets no answer does not agree: the network may
// be cut.
func judgeSilence(answers map[int32]zkstore.Testimony, needed int, lasted time.Duration) (evidence string, guard planner.Guard, why string) {
	refused, accepted := splitAnswers(answers)
	var vanished []string
	for id, t := range answers {
		if t == zkstore.Vanished {
			vanished = append(vanished, strconv.Itoa(int(id)))
		}
	}
	slices.Sort(vanished)
	switch {
	case len(accepted) > 0:
		return "", planner.GuardReachable, "it accepts connections of Baton " + strings.Join(accepted, ", ")
	case len(vanished)+len(refused) < needed:
		return "", planner.GuardUnconfirmed, "too few other Batons have confirmed it"
	}
	evidence = fmt.Sprintf("does not answer new ones (it has accepted none for %d ms)", lasted.Milliseconds())
	if len(vanished) > 0 {
		evidence += ", and has done the same to Baton " + strings.Join(vanished, ", ")
	}
	if len(refused) > 0 {
		evidence += ", and refuses those of Baton " + strings.Join(refused, ", ")
	}
	return evidence, "", ""
}
