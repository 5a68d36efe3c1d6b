package liveness

import (
	"context"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"baton/internal/base/backoff"
	"baton/internal/base/loopback"
	"baton/internal/base/refusal"
	"baton/internal/base/sleep"
	"baton/internal/connect/secure"
	"baton/internal/model/waits"
	"baton/node/internal/session"
	"baton/wire"
	"baton/zkstore"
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

	// activeTimeout limits one attempt to connect to the active Baton, and loginLimit the TLS handshake and the login after it.
	activeTimeout = time.Second
	loginLimit    = 10 * time.Second
	// lookAgain is the pause while there is no Baton to watch, or its host does not answer.
	lookAgain = 500 * time.Millisecond
	// afterRejection is the pause after a rejected login, because the active Baton logs each one.
	afterRejection = time.Minute
	// unfitDelay is how long a standby that cannot work with the brokers leaves the role of a Baton that has ended to other standbys.
	unfitDelay = waits.DeadBatonMS * time.Millisecond
)

// These are the pauses before the next attempt to connect to the active Baton, after it has refused or closed connections in a row.
var (
	afterRefusal = backoff.Doubling[time.Duration]{First: 10 * time.Millisecond, Max: 640 * time.Millisecond}
	afterClose   = backoff.Doubling[time.Duration]{First: 10 * time.Millisecond, Max: 5120 * time.Millisecond}
)

// claim identifies a claim of a Baton by its session and the version of /controller_epoch. A later claim of the same session differs.
type claim struct {
	session int64
	version int32
}

// sessionIn returns the session of the claim if it is still the active one, otherwise 0.
func (c claim) sessionIn(v zkstore.RoleView) int64 {
	if v.EpochVersion != c.version {
		return 0
	}
	return c.session
}

// activeWatch is what a standby knows about the active Baton. The mutex of the Monitor guards it.
type activeWatch struct {
	claim claim
	id    int32
	began time.Time
	beat  *heartbeat // the newest one; nil: the active Baton has accepted none
	owes  time.Time  // since when it had owed an answer before that one
	heard time.Time  // when it had last answered before that one; zero: never
	// refused is how many connections were refused in a row. refusing has one slot, and is woken when these are enough.
	refused  int
	refusing chan struct{}
	// aliveAt is when it has last answered through ZooKeeper.
	aliveAt time.Time
}

// state returns since when the active Baton has owed a heartbeat, what the heartbeat shows, and when it has last answered.
func (w *activeWatch) state() (quiet time.Time, open Sign, heard time.Time) {
	if w.beat == nil {
		return w.owes, NeverOpen, w.heard
	}
	quiet, failing, last := w.beat.state()
	switch open = w.beat.sign(); {
	case last.IsZero():
		return w.owes, open, w.heard
	case failing && open == Silent:
		open = NoZooKeeper
	}
	return quiet, open, last
}

// WatchActive lets the campaign claim the role when the Baton that has it has ended, is silent, or has lost ZooKeeper.
func (m *Monitor) WatchActive(ctx context.Context, s session.Session) {
	for ctx.Err() == nil {
		if c, id, addr := m.watched(); c != (claim{}) {
			now := time.Now()
			m.watchClaim(ctx, s, &activeWatch{claim: c, id: id, began: now, owes: now, refusing: make(chan struct{}, 1)}, addr)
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
func (m *Monitor) watchClaim(ctx context.Context, s session.Session, w *activeWatch, addr string) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	m.setWatch(w)
	defer m.setWatch(nil) // what this Baton has seen while it lost its session is no proof in the next one
	isWatched := func() bool { c, _, at := m.watched(); return c == w.claim && at == addr }
	running.Go(func() {
		defer cancel()
		_ = m.Env.Await(ctx, m.Role, func() bool { return !isWatched() })
	})
	if addr != "" {
		running.Go(func() { m.keepActiveHeartbeat(ctx, w, addr) })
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
		case <-w.refusing:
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
			all := slices.Clone(m.Online())
			rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
			e.brokers = m.askBrokers(ctx, all)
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
	replaced, resumed := m.Role.Standing().ReplacedAt, s.Resumed()
	m.mu.Lock()
	defer m.mu.Unlock()
	quiet, open, heard := w.state()
	if e.quiet, e.open, e.refusals = 0, open, w.refused; !quiet.IsZero() {
		e.quiet = time.Since(quiet)
	}
	e.wary = heard.IsZero() || w.aliveAt.After(quiet) || time.Since(replaced) < takeTurns && (open != Closed || w.refused < refusals)
	// A session that is new may have begun during such an election, too.
	e.resumed = time.Since(resumed) < s.Timeout()/2 || open == NoZooKeeper && time.Since(w.began) < s.Timeout()/2
}

// askActive asks the active Baton through ZooKeeper. If it answers, it works, although a firewall may be between the two.
func (m *Monitor) askActive(ctx context.Context, s session.Session, w *activeWatch, wary bool) witnessesSign {
	timeout := aliveTimeout
	if wary { // the answer may have to wait while that Baton loads the cluster. Its session lasts at least twice as long.
		timeout = s.Timeout() / 3
	}
	answered, err := s.AskBaton(ctx, m.Env.ID(), w.id, timeout)
	m.mu.Lock()
	defer m.mu.Unlock()
	if quiet, _, _ := w.state(); answered {
		if !quiet.IsZero() && !w.aliveAt.After(quiet) {
			m.Env.Log.Warn("the active Baton does not answer the heartbeats of this one, but is alive: it has answered through ZooKeeper")
		}
		if w.aliveAt = time.Now(); w.beat != nil {
			w.beat.dropIfStuck()
		}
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

// keepActiveHeartbeat keeps a heartbeat to the port of the active Baton to which brokers connect, until ctx ends.
func (m *Monitor) keepActiveHeartbeat(ctx context.Context, w *activeWatch, addr string) {
	p := pulse{clientID: wire.StandbyClientID, pause: func() time.Duration { return heartbeatPause }}
	for short, pause := 0, time.Duration(0); ctx.Err() == nil; sleep.For(ctx, pause) {
		beat, err := dialHeartbeat(func() (net.Conn, error) { return m.dialActive(ctx, addr) })
		refused := m.noteAttempt(w, beat, err != nil && refusal.ByHost(ctx, addr, err))
		switch begun := time.Now(); {
		case err == nil:
			if beat.run(ctx, p); time.Since(begun) >= time.Second {
				short = 0
			}
			pause, short = afterClose.Pause(short), short+1 // the active Baton may have too many connections
		case refused > 0:
			pause = afterRefusal.Pause(refused)
		case secure.Refused(err):
			pause = afterRejection
			m.Env.Log.Warn("the active Baton does not accept this one's login, so its failure is noticed later",
				zap.String("address", addr), zap.Error(err))
		default:
			pause = lookAgain
		}
	}
}

// noteAttempt notes an attempt to connect to the active Baton, and returns how many were refused in a row. beat is nil after a failure.
func (m *Monitor) noteAttempt(w *activeWatch, beat *heartbeat, refused bool) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	if beat != nil {
		w.owes, _, w.heard = w.state()
		w.beat = beat
	}
	if !refused {
		w.refused = 0
	} else if w.refused++; w.refused == refusals {
		sleep.Wake(w.refusing)
	}
	return w.refused
}

// dialActive connects to the active Baton as brokers do.
func (m *Monitor) dialActive(ctx context.Context, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, loginLimit)
	defer cancel()
	connect := func(ctx context.Context, addr string) (net.Conn, error) {
		return m.Env.DialWithin(ctx, addr, activeTimeout)
	}
	return secure.Dial(ctx, addr, connect, func(nc net.Conn, host string) (net.Conn, error) {
		return m.Security.SecureTo(ctx, nc, m.Env.Config().ControllerListener(), host)
	})
}

// ActiveHeard returns when the active Baton has last answered this one's heartbeat, or zero if that is unknown.
func (m *Monitor) ActiveHeard() (heard time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.active != nil {
		_, _, heard = m.active.state()
	}
	return heard
}
