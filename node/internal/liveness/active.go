package liveness

import (
	"context"
	"net"
	"sync"
	"time"

	"baton/internal/loopback"
	"baton/internal/sleep"
	"baton/internal/waits"
	"baton/kafka/wire"
	"baton/node/internal/session"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

// A standby watches the active Baton, so that it can replace it before its ZooKeeper session expires. The role is then never free, and no
// broker can win it. The standby asks through ZooKeeper only while heartbeats are missing, so a healthy pair writes nothing for this.

const (
	// silentAfter is how long the active Baton may owe a heartbeat, and aliveTimeout how long it may then take to answer through ZooKeeper.
	silentAfter  = 750 * time.Millisecond
	aliveTimeout = 750 * time.Millisecond
	// askAgain is the pause between two questions.
	askAgain = 2 * time.Second
	// takeTurns is how long a Baton is wary after it was replaced as controller. Two that are short of processor time would otherwise take
	// the role from each other all the time.
	takeTurns = time.Minute

	// lookAgain is the pause while there is no Baton to watch.
	lookAgain = 500 * time.Millisecond
	// longestBatonPause limits the pause between two attempts to connect. An answer through ZooKeeper does not end it, because the active
	// Baton may have too many connections.
	longestBatonPause = 5 * time.Second
	// unfitDelay is how long a standby that cannot work with the brokers leaves the role of a Baton that has ended to other standbys.
	unfitDelay = waits.DeadBatonMS * time.Millisecond
)

// claim identifies a claim of a Baton by its session and the version of /controller_epoch. A later claim of the same session differs.
type claim struct {
	session int64
	version int32
}

// sessionIn returns the session of the claim if it is still the active one, otherwise 0.
func (c claim) sessionIn(v znode.RoleView) int64 {
	if v.EpochVersion != c.version {
		return 0
	}
	return c.session
}

// activeWatch is what a standby knows about the active Baton.
type activeWatch struct {
	*probe
	claim   claim
	id      int32
	aliveAt time.Time // when it has last answered through ZooKeeper
}

// WatchActive lets the campaign claim the role when the Baton that has it has ended, is silent, or has lost ZooKeeper.
func (m *Monitor) WatchActive(ctx context.Context, s session.Session) {
	for ctx.Err() == nil {
		if c, id, addr := m.watched(); c != (claim{}) {
			m.watchClaim(ctx, s, &activeWatch{probe: newProbe(addr), claim: c, id: id})
		} else {
			sleep.For(ctx, lookAgain)
		}
	}
}

// watched returns the claim and the id of the Baton that is the controller, if this one may replace it. addr is its port for brokers, or
// empty if this Baton cannot connect to that.
func (m *Monitor) watched() (_ claim, id int32, addr string) {
	st := m.Role.Standing()
	c := st.View.Controller
	if m.Env.Config().LossWitness != "connection" || st.Active || !st.Seen || !session.OtherBatonIsActive(st.View, m.Env.ID()) ||
		st.OnlyWatches(m.Env.Mode()) {
		return claim{}, 0, ""
	}
	active := session.Member(st.View, c.BrokerID)
	if active == nil {
		return claim{}, 0, ""
	}
	if host, port, err := net.SplitHostPort(active.Endpoint); err == nil && port != "0" {
		if !loopback.Is(host) || active.Host == m.Batons.Member().Host {
			addr = active.Endpoint
		}
	}
	return claim{c.Owner, st.View.EpochVersion}, c.BrokerID, addr
}

// watchClaim judges the active Baton again and again, until its claim is not the watched one any more.
func (m *Monitor) watchClaim(ctx context.Context, s session.Session, w *activeWatch) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	m.setWatch(w)
	defer m.setWatch(nil) // what this Baton has seen while it lost its session is no proof in the next one
	isWatched := func() bool { c, _, at := m.watched(); return c == w.claim && at == w.address }
	running.Go(func() {
		defer cancel()
		_ = m.Env.Await(ctx, m.Role, func() bool { return !isWatched() })
	})
	refusing := make(chan struct{}, 1)
	if w.address != "" {
		running.Go(func() { m.keep(ctx, w.probe, m.activeTarget(w.address, refusing)) })
	}
	for ctx.Err() == nil && isWatched() { // a reload can end the watch, too
		e, pause := &evidence{of: activeBaton}, askAgain
		r := m.judgeActive(ctx, s, w, e)
		if r.outcome == ended && m.letOthersGoFirst(ctx) {
			r = m.judgeActive(ctx, s, w, e)
		}
		if r.outcome == alive {
			m.setEnded(claim{})
		} else if r.outcome == ended && ctx.Err() == nil && m.setEnded(w.claim) {
			m.Env.Log.Warn("the active Baton has failed", zap.Int32("baton", w.id), zap.String("evidence", r.name))
			m.changed.Notify()
		}
		if e.quiet < silentAfter {
			pause = silentAfter - e.quiet
		}
		select {
		case <-ctx.Done():
		case <-refusing:
		case <-time.After(pause):
		}
	}
}

// judgeActive collects the evidence about the active Baton that the judgement asks for. A heartbeat that comes meanwhile counts.
func (m *Monitor) judgeActive(ctx context.Context, s session.Session, w *activeWatch, e *evidence) *rule {
	for {
		m.observeActive(s, w, e)
		switch r := judge(e); r.outcome {
		case askBrokers:
			e.brokers = m.askBrokers(ctx, w.id)
		case askWitnesses:
			e.witnesses = m.askActive(ctx, s, w, e.wary)
		default:
			return r
		}
	}
}

// observeActive fills in what is known without asking. After an election in ZooKeeper, each session has its whole time-out again, so a
// standby can wait for half of it.
func (m *Monitor) observeActive(s session.Session, w *activeWatch, e *evidence) {
	replaced, resumed, f := m.Role.Standing().ReplacedAt, s.Resumed(), w.look()
	if e.quiet, e.open, e.refusals = 0, f.open, f.refused; !f.quiet.IsZero() {
		e.quiet = time.Since(f.quiet)
	}
	e.wary = f.heard.IsZero() || w.aliveAt.After(f.quiet) || time.Since(replaced) < takeTurns && (f.open != Closed || f.refused < refusals)
	// A session that is new may have begun during such an election, too.
	e.resumed = time.Since(resumed) < s.Timeout()/2 || f.open == NoZooKeeper && time.Since(w.began) < s.Timeout()/2
}

// askActive asks the active Baton through ZooKeeper. If it answers, it works, although a firewall may be between the two.
func (m *Monitor) askActive(ctx context.Context, s session.Session, w *activeWatch, wary bool) witnessesSign {
	timeout := aliveTimeout
	if wary { // the answer may have to wait while that Baton loads the cluster. Its session lasts at least twice as long.
		timeout = s.Timeout() / 3
	}
	answered, err := s.AskBaton(ctx, m.Env.ID(), w.id, timeout)
	if quiet := w.look().quiet; answered {
		if !quiet.IsZero() && !w.aliveAt.After(quiet) {
			m.Env.Log.Warn("the active Baton does not answer the heartbeats of this one, but is alive: it has answered through ZooKeeper")
		}
		w.aliveAt = time.Now()
		w.dropIfStuck()
	}
	return witnessesSign{asked: true, itself: answered, err: err}
}

// letOthersGoFirst waits if this Baton cannot work with the brokers, and reports whether it did. Even such a standby is better than a
// Baton that has failed, because it passes the role on.
func (m *Monitor) letOthersGoFirst(ctx context.Context) (waited bool) {
	v := m.Role.Standing().View
	return len(v.Members) > 2 && session.WhyUnfit(v, m.Env.ID()) != "" && sleep.For(ctx, unfitDelay)
}

func (m *Monitor) setEnded(c claim) (changed bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	changed, m.ended = m.ended != c, c
	return changed
}

func (m *Monitor) setWatch(w *activeWatch) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.active, m.ended = w, claim{}
}

// activeTarget is the port of the active Baton to which brokers connect. refusing is woken when its host has refused enough connections.
func (m *Monitor) activeTarget(addr string, refusing chan struct{}) target {
	return target{
		pulse:    pulse{clientID: wire.StandbyClientID, pause: func() time.Duration { return heartbeatPause }},
		listener: m.Env.Config().ControllerListener(), longestPause: longestBatonPause, afterRejection: time.Minute, connectLimit: connectLimit,
		noticed: func(f finding) {
			if f.refused == refusals {
				sleep.Wake(refusing)
			} else if f.rejected != nil {
				m.Env.Log.Warn("the active Baton does not accept this one's login, so its failure is noticed later",
					zap.String("address", addr), zap.Error(f.rejected))
			}
		},
	}
}

// ActiveHeard returns when the active Baton has last answered this one's heartbeat, or zero if that is unknown.
func (m *Monitor) ActiveHeard() (heard time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.active != nil {
		heard = m.active.look().heard
	}
	return heard
}
