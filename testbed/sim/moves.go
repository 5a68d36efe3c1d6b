package sim

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"baton/internal/waits"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

// The role does not move while the active Baton can do all that its successor could. The simulation knows what each Baton really can do. So
// when a Baton loses the role without an operator's command, and its process and its session still exist, it must have had a handicap that
// its successor did not have. A broker as the successor has none. That brokers have ended, or do not reach each other, is no handicap.
//
// One guess is allowed: the role may move once while a partition rejects writes because an online replica is not in its ISR.

// handicapCounts is how long a handicap justifies a move after it has ended: the tests of both Batons, and a handover.
const handicapCounts = 10 * time.Second

// handicap is something that a Baton cannot do. The zero value is none.
type handicap struct {
	what   string
	broker int32
}

const (
	cannotSend    = "send to"
	cannotReceive = "accept connections of"
	cannotWork    = "work" // it has ended, is paused, or has lost ZooKeeper
)

// handicaps is what the Batons could not do at one time.
type handicaps struct {
	when time.Time
	of   map[int32][]handicap
	// blocked: a partition rejects writes, although it has enough online replicas.
	blocked bool
	// silent: most registered brokers do not answer. Those that are starting do not count while a partition is offline whose logs could be
	// compared.
	silent bool
}

// roleMoves checks the moves of the controller role.
type roleMoves struct {
	*world

	mu      sync.Mutex
	recent  []handicaps // of the last handicapCounts
	excused time.Time   // until when a command or a fault in ZooKeeper may move the role
	guessed bool        // the role has moved since a partition began to reject writes
	paused  time.Time   // until when the last move for a handicap delays the next one
	pause   time.Duration

	unjudged []roleMove
}

type roleMove struct {
	before, after zkhistory.Role
	at            time.Time
}

// excuse allows moves for some time, and for handicapCounts after that.
func (m *roleMoves) excuse(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if until := time.Now().Add(d + handicapCounts); until.After(m.excused) {
		m.excused = until
	}
}

// isPaused reports whether the role may not move yet, because it has just moved.
func (m *roleMoves) isPaused() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Now().Before(m.paused)
}

// started allows another guess. Only running Batons remember the last one.
func (m *roleMoves) started() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.guessed = false
}

// run records the handicaps until the context ends. Without it, no move is checked.
func (m *roleMoves) run(ctx context.Context) {
	for ctx.Err() == nil {
		now := m.look()
		m.mu.Lock()
		m.recent = append(m.recent, now)
		for _, move := range m.unjudged {
			m.judge(move)
		}
		m.unjudged = nil
		m.recent = slices.DeleteFunc(m.recent, func(h handicaps) bool { return time.Since(h.when) > handicapCounts })
		m.guessed = m.guessed && slices.ContainsFunc(m.recent, func(h handicaps) bool { return h.blocked })
		m.mu.Unlock()
		time.Sleep(m.lookEvery())
	}
}

func (m *roleMoves) look() handicaps {
	out := handicaps{when: time.Now(), of: map[int32][]handicap{}}
	var running []int32
	for _, machine := range m.machines {
		if !m.conditions.Is(machine.id, judge.Ended|judge.Starting|judge.Unregistered) {
			running = append(running, machine.id)
		}
	}
	for _, b := range m.batons {
		n := b.running.Load()
		if n == nil || n.gate.Closed() || m.net.Apart(n.host, zooKeeper) {
			out.of[b.id] = []handicap{{what: cannotWork}}
			continue
		}
		for _, id := range running {
			host := brokerHost(int(id))
			if _, open := n.channels.Load(host + ":9092"); m.net.Apart(n.host, host) || !open && !m.net.Reaches(n.host, host) {
				out.of[b.id] = append(out.of[b.id], handicap{cannotSend, id})
			}
			if !m.net.Reaches(host, n.host) {
				out.of[b.id] = append(out.of[b.id], handicap{cannotReceive, id})
			}
		}
	}
	all, silent := m.history.Partitions(), judge.Hangs
	if slices.ContainsFunc(all, func(p zkhistory.Partition) bool { return !p.Led() && len(p.Replicas) > 1 }) {
		silent = judge.Stalled
	}
	answering := slices.DeleteFunc(slices.Clone(running), func(id int32) bool { return m.conditions.Is(id, silent) })
	out.silent = 2*len(answering) < len(running)
	out.blocked = slices.ContainsFunc(all, func(p zkhistory.Partition) bool {
		return p.Led() && len(p.State.ISR) < m.mix.minISR &&
			slices.ContainsFunc(p.Replicas, func(id int32) bool { return slices.Contains(running, id) && !slices.Contains(p.State.ISR, id) })
	})
	return out
}

// unprovable reports whether a partition's leader cannot connect to the active Baton, and nothing shows that: no client writes to the
// partition, and it would accept writes. The role must stay then, so its replicas may remain out of sync.
func (w *world) unprovable(p zkhistory.Partition) bool {
	holder := w.history.Role().Holder
	return w.records.idle(p.ID) && len(p.State.ISR) >= w.mix.minISR && slices.ContainsFunc(w.batons, func(b *baton) bool {
		return b.id == holder && !w.net.Reaches(brokerHost(int(p.State.Leader)), b.host())
	})
}

// check is called after each transaction, with the role before it.
func (m *roleMoves) check(x *simzk.Txn, before, after zkhistory.Role) {
	if !before.Baton || after.Holder == before.Holder || x.Op == jute.OpCloseSession {
		return
	}
	if b := m.batons[before.Holder-firstBaton]; b.running.Load() == nil || b.endedSession.Load() == before.Session {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if slices.ContainsFunc(m.recent, func(h handicaps) bool { return len(h.of[before.Holder]) > 0 }) {
		m.pause = max(2*m.pause, waits.FirstMoveMS*time.Millisecond)
		m.paused = time.Now().Add(m.pause)
	}
	if len(m.recent) > 0 {
		m.unjudged = append(m.unjudged, roleMove{before, after, time.Now()})
	}
}

// judge is called after the next look at the cluster, because the cause of a move may have begun since the last one. m.mu is held.
func (m *roleMoves) judge(move roleMove) {
	before, after, blocked := move.before, move.after, false
	for _, h := range m.recent {
		blocked = blocked || h.blocked
		for _, lack := range h.of[before.Holder] {
			if lack.what == cannotWork || !slices.Contains(h.of[after.Holder], lack) {
				return
			}
		}
	}
	if exemption.OrderedMove.If(move.at.Before(m.excused)) {
		return
	}
	if exemption.SilentBrokers.If(slices.ContainsFunc(m.recent, func(h handicaps) bool { return h.silent })) {
		return
	}
	if exemption.GuessedMove.If(blocked && !m.guessed) {
		m.guessed = true
		return
	}
	successor := "the brokers"
	if after.Baton {
		successor = fmt.Sprint("Baton ", after.Holder)
	}
	m.violate(judge.C, "the role has moved from Baton %d to %s at %v, although it could do all that its successor could", before.Holder,
		successor, move.at.Sub(m.trace.start).Round(time.Millisecond))
}
