package liveness

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"syscall"
	"time"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/base/backoff"
	"baton/internal/base/refusal"
	"baton/internal/model/slow"
	"baton/node/internal/brokers"
	"baton/whatif/observed"
)

// Each Baton keeps a heartbeat to each registered broker. A standby does so too, because it may become active when the active Baton and a
// broker end together. This is what follows from it:
//
//	the broker   evidence                                              action
//	works        it answers
//	is slow      far later than its peers and its own best, a minute   the verdict names it (package slow)
//	is doubtful  it has owed an answer for doubtAfter                  if writes wait for it, it leaves the ISRs in which it follows
//	has ended    its own socket has closed, and judge agrees           other replicas take over its partitions (crashes.go)

const (
	// answerTimeout is how long a broker may take to answer on an open connection.
	answerTimeout = 100 * time.Millisecond
	// doubtAfter is how long a broker may owe an answer until Baton looks whether writes wait for it.
	doubtAfter = 500 * time.Millisecond
	// silentShown is from when on operators see that. Shorter pauses are usual on a busy host.
	silentShown = time.Second
	// heartbeatPace lengthens the pauses in clusters with many brokers: at most 250 requests a second.
	heartbeatPace = 4 * time.Millisecond
	// standbyPause is the pause of a Baton that is not active, and so acts on no doubt.
	standbyPause = time.Second
)

// reconnect has the pauses between attempts to open the heartbeat connection to a broker.
var reconnect = backoff.Doubling[time.Duration]{First: 250 * time.Millisecond, Max: 15 * time.Second}

// brokerHeartbeat is the heartbeat connection to a registration of a broker. The mutex of the Monitor guards it.
type brokerHeartbeat struct {
	ctx          context.Context
	end          context.CancelFunc
	last         *heartbeat // the newest connection; nil: the broker has accepted none yet
	workedBefore bool       // an earlier connection to this registration has worked
	proxied      bool       // the newest connection may end at a proxy
	owes         time.Time  // since when the broker had owed an answer before the newest connection, or its first one
	times        *slow.Times
	silence      silence // what has happened since the newest connection has ended; zero while that is open
	// accepted ends the pause between two attempts when the broker has accepted a test's connection. The pause grows while a broker starts,
	// and without a heartbeat connection, neither its crash nor a silent network is noticed quickly.
	accepted chan struct{}
}

// keepHeartbeat keeps a connection to a broker until ctx ends.
func (m *Monitor) keepHeartbeat(ctx context.Context, b cluster.Broker, h *brokerHeartbeat) {
	listener := m.Env.Config().ControllerListener()
	addr := brokers.Address(b, listener)
	refusing := observed.Refusal{Broker: b.ID, Epoch: int64(b.Epoch)}
	var closedAt time.Time // when the last connection ended, if nothing was tried since
	stopMeasuring := func() {}
	defer func() { stopMeasuring() }()
	p := pulse{clientID: strconv.Itoa(int(m.Env.ID())), pause: m.pauseForBrokers, took: func(d time.Duration) {
		m.mu.Lock()
		defer m.mu.Unlock()
		h.times.Add(time.Now(), d)
	}}
	for wait := reconnect.First; addr != "" && ctx.Err() == nil; wait = reconnect.Next(wait) {
		attempt, cancel := context.WithTimeout(ctx, loginLimit)
		next, err := dialHeartbeat(func() (net.Conn, error) { return m.Security.Dial(listener)(attempt, addr) })
		cancel()
		switch {
		case err == nil && !refusing.Since.IsZero():
			refusing.Since = time.Time{}
			m.noteRefusal(refusing)
		case errors.Is(err, syscall.ECONNREFUSED) && refusing.Since.IsZero():
			refusing.Since = cmp.Or(closedAt, time.Now())
			m.noteRefusal(refusing)
		}
		if closedAt = (time.Time{}); err == nil {
			stopMeasuring()
			proxied := slices.ContainsFunc(next.conns[:], refusal.MayBeProxy)
			m.mu.Lock()
			h.workedBefore, h.owes, h.last, h.proxied, h.silence = h.worked(), h.quietSince(), next, proxied, silence{}
			m.mu.Unlock()
			begun := time.Now()
			end := next.run(ctx, p)
			if closedAt = time.Now(); closedAt.Sub(begun) > reconnect.Max {
				wait = reconnect.First / 2
			}
			if end == Closed || end == Reset {
				m.mu.Lock()
				m.testSoon(b.ID) // a standby must not go on saying that it reaches a broker that has ended
				m.mu.Unlock()
			}
			if end == Closed {
				stopMeasuring = m.startMeasuringSilence(ctx, addr, h)
			}
		}
		select {
		case <-ctx.Done():
		case <-h.accepted:
		case <-time.After(wait):
		}
	}
}

// pauseForBrokers returns the average pause of the heartbeats to brokers.
func (m *Monitor) pauseForBrokers() time.Duration {
	pause := standbyPause
	if m.Role.Standing().Active {
		pause = heartbeatPause
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return max(pause, time.Duration(len(m.links.brokers))*heartbeatPace)
}

// quietSince returns since when the broker has owed an answer, zero if it owes none. A proxy accepts a new connection without the broker,
// so only an answer ends that time.
func (h *brokerHeartbeat) quietSince() time.Time {
	if h.last == nil {
		return h.owes
	}
	quiet, _, last := h.last.state()
	if last.IsZero() {
		return h.owes
	}
	return quiet
}

// owesFor returns for how long a doubtful broker has owed an answer, and 0 for any other one.
func (h *brokerHeartbeat) owesFor() time.Duration {
	if since := h.quietSince(); !since.IsZero() && time.Since(since) >= doubtAfter {
		return time.Since(since)
	}
	return 0
}

// Doubtful returns the brokers that owe an answer, with their broker epochs.
func (m *Monitor) Doubtful() map[int32]epoch.Broker {
	m.mu.Lock()
	defer m.mu.Unlock()
	epochs := map[int32]epoch.Broker{}
	for id, l := range m.links.brokers {
		if l.beat.owesFor() > 0 {
			epochs[id] = l.broker.Epoch
		}
	}
	return epochs
}

// AnswerTimes returns how the brokers answer their heartbeats, and the slow ones. Those that have never answered are missing.
func (m *Monitor) AnswerTimes() (map[int32]slow.Answers, []slow.Broker) {
	m.mu.Lock()
	defer m.mu.Unlock()
	answers, times := map[int32]slow.Answers{}, map[int32]*slow.Times{}
	for id, l := range m.links.brokers {
		if takes, known := l.beat.times.Average(); known {
			owes := l.beat.owesFor()
			answers[id], times[id] = slow.Answers{Takes: max(takes, owes), Silent: owes >= silentShown}, l.beat.times
		}
	}
	return answers, slow.Find(times)
}

// noteRefusal notes since when the host of a broker refuses connections. The zero time means that it accepts them.
func (m *Monitor) noteRefusal(r observed.Refusal) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refusals = append(m.refusals, observed.Change{At: time.Now(), Refused: &r})
}

// worked reports whether a connection has worked since the broker registered.
func (h *brokerHeartbeat) worked() bool { return h.workedBefore || h.last != nil && h.last.worked() }

// heartbeatOf returns a copy of the state of the connection to a registration. It is empty if that is not known.
func (m *Monitor) heartbeatOf(b cluster.Broker) *brokerHeartbeat {
	m.mu.Lock()
	defer m.mu.Unlock()
	if l := m.links.link(b); l != nil {
		return new(*l.beat)
	}
	return &brokerHeartbeat{}
}

// askOpen sends a broker a request on the heartbeat connection, and returns what that connection shows.
func (m *Monitor) askOpen(ctx context.Context, b cluster.Broker) Sign {
	h := m.heartbeatOf(b)
	if !h.worked() {
		return NeverOpen
	}
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	if h.last.answers(ctx) {
		return Answers
	}
	return h.last.sign()
}

// hangs reports whether the heartbeat connection to a broker is open, and has no answer until ctx ends. Without that connection, only the
// time-out of a request shows that the controller's own one does not work.
func (m *Monitor) hangs(ctx context.Context, b cluster.Broker) bool {
	last := m.heartbeatOf(b).last
	return last != nil && !last.answers(ctx) && ctx.Err() != nil
}
