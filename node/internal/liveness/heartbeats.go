package liveness

import (
	"cmp"
	"context"
	"errors"
	"syscall"
	"time"

	"baton/cluster"
	"baton/internal/base/backoff"
	"baton/node/internal/brokers"
	"baton/whatif/observed"
)

// Each Baton keeps a heartbeat connection to each registered broker. It shows what refused connections leave open: whether the broker's
// process has ended. A standby keeps them too, because it may become active when the active Baton and a broker end together.

// answerTimeout is how long a broker may take to answer on an open connection.
const answerTimeout = 100 * time.Millisecond

// reconnect has the pauses between attempts to open the heartbeat connection to a broker.
var reconnect = backoff.Doubling[time.Duration]{First: 250 * time.Millisecond, Max: 15 * time.Second}

// brokerHeartbeat is the heartbeat connection to a registration of a broker. The mutex of the Monitor guards it.
type brokerHeartbeat struct {
	ctx          context.Context
	end          context.CancelFunc
	last         *heartbeat // the newest connection; nil: the broker has accepted none yet
	workedBefore bool       // an earlier connection to this registration has worked
	silence      silence    // what has happened since the newest connection has ended; zero while that is open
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
	for wait := reconnect.First; addr != "" && ctx.Err() == nil; wait = reconnect.Next(wait) {
		attempt, cancel := context.WithTimeout(ctx, loginLimit)
		nc, err := m.Security.Dial(listener)(attempt, addr)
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
			next := newHeartbeat(nc)
			m.mu.Lock()
			h.workedBefore, h.last, h.silence = h.worked(), next, silence{}
			m.mu.Unlock()
			begun := time.Now()
			end := next.run(ctx, m.Env.ID())
			if closedAt = time.Now(); closedAt.Sub(begun) > reconnect.Max {
				wait = reconnect.First / 2
			}
			if end == Closed || end == Reset {
				m.mu.Lock()
				m.testSoon(b.ID) // a standby must not go on saying that it reaches a broker that has ended
				m.mu.Unlock()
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
	return h.last.ending()
}

// hangs reports whether the heartbeat connection to a broker is open, and has no answer until ctx ends. Without that connection, only the
// time-out of a request shows that the controller's own one does not work.
func (m *Monitor) hangs(ctx context.Context, b cluster.Broker) bool {
	last := m.heartbeatOf(b).last
	return last != nil && !last.answers(ctx) && ctx.Err() != nil
}
