package liveness

import (
	"context"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"go.uber.org/zap"

	"baton/epoch"
	"baton/internal/base/backoff"
	"baton/internal/base/loopback"
	"baton/internal/base/refusal"
	"baton/internal/base/sleep"
	"baton/internal/model/waits"
	"baton/node/internal/session"
	"baton/zkstore"
)

// A standby watches the process of the active Baton, so that it can replace it before its ZooKeeper session expires.

// takeTurns is how long a Baton that was replaced as controller waits before it replaces another one whose port refuses connections.
// Without it, two Batons that cannot reach each other would take the role from each other all the time.
const takeTurns = time.Minute

const (
	// activeTimeout limits one attempt to connect to the active Baton, and loginLimit the TLS handshake and the login after it.
	activeTimeout = time.Second
	loginLimit    = 10 * time.Second
	// aliveTimeout is how long a standby waits for the active Baton to answer through ZooKeeper.
	aliveTimeout = time.Second
	// firstAliveTimeout replaces it if the standby has had no connection since the claim. A firewall is the likely cause then, and the
	// answer may have to wait while the active Baton loads the cluster.
	firstAliveTimeout = 3 * time.Second
	// aliveTime is how long such an answer counts.
	aliveTime = 5 * time.Second
	// lookAgain is the pause while there is no Baton to watch, or its host does not answer.
	lookAgain = 500 * time.Millisecond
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

// activeWatch is what a standby knows about the process of the active Baton.
type activeWatch struct {
	claim   claim
	open    Sign    // how the last connection has ended
	refused int     // how many connections were refused in a row
	short   int     // how many connections in a row have lasted less than a second
	plain   bool    // the active Baton does not accept this one's login, so connections stay silent
	warned  bool    // the log says that it refuses connections although it is alive
	silence silence // what has happened since its host has closed a connection
}

// WatchActive keeps a connection to the Baton that is the controller, at the port to which brokers connect. If that process ends, its host
// closes the connection and refuses new ones. This Baton then claims at once, instead of when the other session expires. If the other one
// is alive after all, it has only lost the role: its writes and requests are fenced by the controller epoch.
func (m *Monitor) WatchActive(ctx context.Context, s session.Session) {
	defer m.setEnded(claim{}) // what this Baton has seen while it lost its session is no proof in the next one
	var w activeWatch
	for ctx.Err() == nil {
		c, addr := m.watched()
		if addr == "" {
			w = activeWatch{}
			sleep.For(ctx, lookAgain)
			continue
		}
		if c != w.claim {
			w = activeWatch{claim: c}
		}
		sleep.For(ctx, m.watchOnce(ctx, s, &w, addr))
	}
}

// watched returns the claim and the address of the Baton that is the controller, if this one may replace it when its process has ended.
func (m *Monitor) watched() (_ claim, addr string) {
	st := m.Role.Standing()
	c := st.View.Controller
	if m.Env.Config().LossWitness != "connection" || st.Active || !st.Seen || !session.OtherBatonIsActive(st.View, m.Env.ID()) ||
		time.Since(st.ReplacedAt) < takeTurns || st.OnlyWatches(m.Env.Mode()) {
		return claim{}, ""
	}
	active := session.Member(st.View, c.BrokerID)
	if active == nil {
		return claim{}, ""
	}
	host, port, err := net.SplitHostPort(active.Endpoint)
	if err != nil || port == "0" || loopback.Is(host) && active.Host != m.Batons.Member().Host {
		return claim{}, ""
	}
	return claim{c.Owner, st.View.EpochVersion}, active.Endpoint
}

// watchOnce connects to the active Baton, and waits until the connection ends. It returns the pause before the next attempt.
func (m *Monitor) watchOnce(ctx context.Context, s session.Questions, w *activeWatch, addr string) time.Duration {
	c, err := m.dialActive(ctx, w, addr)
	w.silence = w.silence.after(time.Now(), err)
	if err == nil {
		w.refused, w.warned = 0, false
		m.setEnded(claim{})
		begun := time.Now()
		if w.open = m.whileActive(ctx, w, c); w.open == Closed {
			w.silence.closed = time.Now()
		}
		if time.Since(begun) >= time.Second {
			w.short = 0
		}
		w.short++ // the active Baton may have too many connections
		return afterClose.Pause(w.short - 1)
	}
	e := &evidence{of: activeBaton, open: w.open, limits: limitsOf(m.Env.Config())}
	if !refusal.ByHost(ctx, addr, err) {
		w.refused = 0
		if e.new, e.silenceLasts = Silent, w.silence.lasts(time.Now(), e.limits.silence); e.silenceLasts {
			w.silence = silence{} // each silence is judged once
		}
		if m.judgeActive(ctx, s, e) == ended {
			m.Env.Log.Warn("the active Baton has closed its connection, and answers neither new ones nor through ZooKeeper",
				zap.String("address", addr))
			m.replaceActive(ctx, w)
		}
		return lookAgain
	}
	w.refused++
	e.new, e.refusals = Refused, w.refused
	switch m.judgeActive(ctx, s, e) {
	case alive:
		if !w.warned {
			w.warned = true
			m.Env.Log.Warn("the active Baton refuses connections of this one, but is alive: it has answered through ZooKeeper",
				zap.String("address", addr))
		}
		return aliveTime
	case ended:
		m.replaceActive(ctx, w)
	}
	return afterRefusal.Pause(w.refused)
}

// judgeActive collects the evidence about the active Baton that the judgement asks for.
func (m *Monitor) judgeActive(ctx context.Context, s session.Questions, e *evidence) outcome {
	for {
		switch found := judge(e).outcome; found {
		case askBrokers:
			all := slices.Clone(m.Online())
			rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
			e.brokers = m.askBrokers(ctx, all)
		case askWitnesses:
			e.witnesses = m.askActive(ctx, s, e.open)
		default:
			return found
		}
	}
}

// askActive asks the other Batons about the active one. If it answers itself, it is alive and has its ZooKeeper session, although a
// firewall may reject connections between the two.
func (m *Monitor) askActive(ctx context.Context, s session.Questions, open Sign) witnessesSign {
	c := m.Role.Standing().View.Controller
	if c == nil {
		return witnessesSign{asked: true}
	}
	timeout := aliveTimeout
	if open == Unchecked {
		timeout = firstAliveTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	answered := func(got session.Answers) bool { return got[c.BrokerID] != "" }
	// The time makes each question a new one: answers of a Baton that has ended exist until its session expires.
	q := zkstore.Refusal{Broker: c.BrokerID, Epoch: epoch.Broker(time.Now().UnixNano()), Asker: m.Env.ID()}
	got, err := s.AskWitnesses(ctx, q, answered)
	return witnessesSign{asked: true, itself: answered(got), err: err}
}

// replaceActive lets the campaign claim the role of a Baton that has ended. Even a standby that cannot work with the brokers is better than
// that one, because it passes the role on. It only lets other standbys go first.
func (m *Monitor) replaceActive(ctx context.Context, w *activeWatch) {
	if v := m.Role.Standing().View; len(v.Members) > 2 && session.WhyUnfit(v, m.Env.ID()) != "" {
		sleep.For(ctx, unfitDelay)
	}
	m.setEnded(w.claim)
	m.changed.Notify()
}

func (m *Monitor) setEnded(c claim) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ended = c
}

// dialActive connects to the active Baton as brokers do. If it rejects the login, a connection without one shows the end of the process,
// too.
func (m *Monitor) dialActive(ctx context.Context, w *activeWatch, addr string) (net.Conn, error) {
	nc, err := m.Env.DialWithin(ctx, addr, activeTimeout)
	if err != nil || w.plain {
		return nc, err
	}
	login, cancel := context.WithTimeout(ctx, loginLimit)
	defer cancel()
	host, _, _ := net.SplitHostPort(addr) // watched has parsed it
	secured, err := m.Security.SecureTo(login, nc, m.Env.Config().ControllerListener(), host)
	if err == nil {
		return secured, nil
	}
	_ = nc.Close()
	w.plain = true
	m.Env.Log.Warn("the active Baton does not accept this one's login; its end is still detected",
		zap.String("address", addr), zap.Error(err))
	return m.Env.DialWithin(ctx, addr, activeTimeout)
}

// whileActive uses a connection until it ends or another claim is the active one, and returns how it has ended.
func (m *Monitor) whileActive(ctx context.Context, w *activeWatch, c net.Conn) Sign {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func(watched claim) {
		defer cancel()
		_ = m.Env.Await(ctx, m.Role, func() bool {
			st := m.Role.Standing()
			return !st.Seen || st.View.Controller == nil || watched != claim{st.View.Controller.Owner, st.View.EpochVersion}
		})
	}(w.claim)
	if !w.plain {
		beat := newHeartbeat(c)
		m.mu.Lock()
		m.activeBeat, m.beatOf = beat, w.claim
		m.mu.Unlock()
		return beat.run(ctx, m.Env.ID())
	}
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	_, _ = c.Read(make([]byte, 1))
	_ = c.Close()
	return Unclear
}

// ActiveHeard returns when the active Baton has last answered this one's heartbeat, or zero if that is unknown.
func (m *Monitor) ActiveHeard() time.Time {
	watched, _ := m.watched()
	m.mu.Lock()
	beat, of := m.activeBeat, m.beatOf
	m.mu.Unlock()
	if beat == nil || of != watched {
		return time.Time{}
	}
	beat.mu.Lock()
	defer beat.mu.Unlock()
	return beat.last
}
