package liveness

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"reflect"
	"sync"
	"syscall"
	"time"

	"baton/cluster"
	"baton/internal/auth/kerberos"
	"baton/internal/auth/oauth"
	"baton/internal/sleep"
	kafkaprobe "baton/kafka/probe"
	"baton/kafka/secure"
	"baton/node/internal/session"
	"baton/zkstore/znode"

	"go.uber.org/zap"
)

const (
	// testTick is how often due tests are started.
	testTick = 250 * time.Millisecond
	// activeTest and standbyTest are the pauses between two tests of a connection that works.
	activeTest  = 2 * time.Second
	standbyTest = 5 * time.Second
	// loginPause is how long a broker's answer on an open connection shows that it works with this Baton. After that a test logs in again.
	loginPause = 30 * time.Second
	// testPace lengthens the pauses in clusters with many brokers: at most 40 tests a second.
	testPace = 25 * time.Millisecond
	// testsAtOnce limits the concurrent tests.
	testsAtOnce = 32
	// connectLimit is how long a host may take to accept a connection, and answerLimit how long a broker may take to log in and answer.
	connectLimit = 1500 * time.Millisecond
	answerLimit  = 5 * time.Second
)

// pause returns the time from the last test to the next one. A failed test is repeated at once. A rejected login is later repeated less and
// less often, because the broker logs each one.
func (l *brokerLink) pause(working time.Duration) time.Duration {
	switch {
	case l.failures == 0:
		return working
	case l.failures <= 6:
		return testTick
	case l.failures <= 20:
		return 2 * time.Second
	case l.sign != Rejected:
		return working
	}
	return 15 * time.Second
}

// failedBefore reports whether the last test has failed, and began before a time.
func (l *brokerLink) failedBefore(t time.Time) bool { return l.failures > 0 && l.began.Before(t) }

// due returns the brokers whose connection has to be tested now, and marks them as being tested.
func (c *connections) due(now time.Time, active bool) (out []int32) {
	working := standbyTest
	if active {
		working = activeTest
	}
	working = max(working, time.Duration(len(c.brokers))*testPace)
	for id, l := range c.brokers {
		asked := c.pending != c.answer && l.began.Before(c.received) || l.failedBefore(c.outnumbered)
		for _, answered := range c.answers { // an answer counts only after another failed test
			asked = asked || l.failures > 0 && !l.began.After(answered) && now.After(answered)
		}
		if l.testing.IsZero() && (asked || l.soon || now.Sub(l.began) >= l.pause(working)) {
			l.login = asked || l.soon || l.failures > 0 || now.Sub(l.loggedIn) >= loginPause || active && c.channels[id] == 0
			l.login = l.login || l.blocked != "" && l.blockedSign != Rejected // so that the warning ends with its cause
			l.testing, l.soon = now, false
			out = append(out, id)
		}
	}
	return out
}

// TestConnections tests the connections to the brokers, to the other Batons and to the own address until ctx ends, and writes the results
// into the member znode.
func (m *Monitor) TestConnections(ctx context.Context, s session.Session) {
	tick := time.NewTicker(testTick)
	defer tick.Stop()
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, testsAtOnce)
	var published *znode.Reach
	inbound := make(chan struct{}, 1) // held by the test of the addresses
	var next time.Time
	var wasComplete bool
	var publishedSelf znode.Member // a reload can change its mode, and a new certificate its listeners
	for ctx.Err() == nil {
		now, steady := time.Now(), s.Connected() && s.LeaseValid()
		links, active := &m.links, m.Role.Standing().Active
		m.mu.Lock()
		switch {
		case !steady:
			links.steady = time.Time{}
		case links.steady.IsZero():
			links.steady = now
		}
		due := links.due(now, active)
		asked := links.pending != links.answer
		m.mu.Unlock()
		for _, id := range due {
			running.Go(func() {
				slots <- struct{}{}
				defer func() { <-slots }()
				m.testBroker(ctx, id)
			})
		}
		if asked || !now.Before(next) {
			select {
			case inbound <- struct{}{}:
				next = now.Add(activeTest)
				running.Go(func() {
					m.testAddresses(ctx)
					m.followMovedFor(ctx, s)
					<-inbound
				})
			default:
			}
		}
		r, complete := m.reachNow()
		if complete && !wasComplete {
			m.changed.Notify() // a test that hangs stops counting after some time, without a result that would wake AwaitTests
		}
		if wasComplete = complete; complete && steady {
			r.Expires, r.BackupsFail = m.Security.CertificatesExpire(), m.BackupsFail != nil && m.BackupsFail()
			if failure := m.Journal.Failure(); failure != nil {
				r.JournalFails = failure.Since.Unix()
			}
			if active && m.Limited != nil {
				r.Limited = m.Limited()
			}
			self := m.Batons.Member()
			if (published == nil || !reflect.DeepEqual(*published, r) || self != publishedSelf) && m.publishReach(ctx, s, r) {
				published, publishedSelf = &r, self
			}
		}
		select {
		case <-ctx.Done():
		case <-m.retest:
		case <-tick.C:
		}
	}
}

// reachNow returns what the other Batons should know. complete is false until each connection has been tested once.
func (m *Monitor) reachNow() (_ znode.Reach, complete bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	return m.links.reach(now), m.links.complete(now, time.Time{})
}

func (m *Monitor) publishReach(ctx context.Context, s session.Session, r znode.Reach) bool {
	member := m.Batons.Member()
	member.Reach = &r
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if err := s.PutMember(ctx, member); err != nil {
		if ctx.Err() == nil {
			m.Env.Log.Warn("cannot tell the other Batons which brokers this one reaches", zap.Error(err))
		}
		return false
	}
	return true
}

// testBroker tests the connection to a broker once.
func (m *Monitor) testBroker(ctx context.Context, id int32) {
	m.mu.Lock()
	l := m.links.brokers[id]
	if l == nil {
		m.mu.Unlock()
		return
	}
	b, login, inUse := l.broker, l.login, m.links.channels[id] > 0
	m.mu.Unlock()
	t := test{began: time.Now()}
	if t.login = login || m.askOpen(ctx, b) != Answers; t.login {
		var asking sync.WaitGroup
		limited, cancel := context.WithTimeout(ctx, connectLimit)
		if inUse {
			asking.Go(func() { t.openWorks = !m.hangs(limited, b) })
		}
		if t.sign, t.err = m.TryBroker(ctx, b); t.err == nil {
			cancel()
		}
		asking.Wait()
		cancel()
	}
	t.timedOut = time.Since(t.began) >= answerLimit
	active, outage := m.Role.Standing().Active, m.Security.TokenOutage()
	m.mu.Lock()
	switch {
	case !active:
	case errors.Is(t.err, kerberos.ErrNoKDC), errors.Is(t.err, oauth.ErrNoEndpoint) && !m.links.brokersGetTokens(outage):
		t.sign = NoTicket
	case errors.Is(t.err, oauth.ErrNoToken):
		t.sign = NoToken
	}
	changed := m.links.finish(b, t, ctx.Err() != nil)
	reached := l.failures == 0
	if t.login && t.err == nil {
		l.probe.works()
	}
	m.mu.Unlock()
	if changed && reached {
		m.Brokers.Accepted(b, t.began)
	}
	if changed {
		m.notify()
	}
}

// test is the result of one test of a broker.
type test struct {
	failedConnection
	began     time.Time
	login     bool // it has tried a new connection
	timedOut  bool
	openWorks bool // nothing shows that the controller's open connection to the broker does not work
}

// failedConnection is why a connection could not be opened. err is nil if it could.
type failedConnection struct {
	sign Sign
	err  error
}

// finish stores the result of a test, unless that was interrupted or the registration has ended. It reports whether this is the first
// result, or the broker has become reachable or unreachable.
func (c *connections) finish(b cluster.Broker, t test, interrupted bool) (changed bool) {
	l := c.link(b)
	if l == nil {
		return false
	}
	if l.testing = (time.Time{}); interrupted {
		return false
	}
	if t.login {
		if l.blocked == "" {
			l.blockedSince = t.began
		}
		_, l.noName = errors.AsType[*net.DNSError](t.err)
		l.noPort = errors.Is(t.err, syscall.ECONNREFUSED)
		l.loggedIn, l.blocked = t.began, ""
	}
	why := ""
	switch {
	case t.err == nil:
	case t.openWorks && c.channels[b.ID] > 0: // the broker is reached, whatever a new connection does
		l.blocked, l.blockedSign = t.err.Error(), t.sign
	default:
		why = t.err.Error()
	}
	changed = (l.failures == 0) != (why == "") || l.began.IsZero()
	l.timedOut = t.timedOut
	l.tested(t.began, t.sign, why)
	return changed
}

// ChannelOpen records that the active controller has opened or lost a connection for requests to a broker. A lost one is tested at once.
func (m *Monitor) ChannelOpen(broker int32, up bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	links := &m.links
	if up {
		if links.channels == nil {
			links.channels = map[int32]int{}
		}
		links.channels[broker]++
		return
	}
	if links.channels[broker]--; links.channels[broker] <= 0 {
		delete(links.channels, broker)
	}
	m.testSoon(broker)
}

// testSoon makes the next test of a broker due; m.mu is held.
func (m *Monitor) testSoon(broker int32) {
	if l := m.links.brokers[broker]; l != nil {
		l.soon = true
		sleep.Wake(m.retest)
	}
}

// BrokerConnected records that a broker has opened a connection to this Baton, and sent a request that only brokers send.
func (m *Monitor) BrokerConnected(opened time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if links := &m.links; opened.After(links.fromBroker) {
		links.fromBroker = opened
	}
}

// tryBroker connects to a broker, logs in and requests its API versions.
func (m *Monitor) tryBroker(ctx context.Context, b cluster.Broker) (Sign, error) {
	listener := m.Env.Config().ControllerListener()
	e, ok := b.Endpoint(listener)
	if !ok {
		return Rejected, fmt.Errorf("it has no listener %s", listener)
	}
	addr := e.Address()
	nc, err := m.Env.DialWithin(ctx, addr, connectLimit)
	if err != nil {
		return connectSign(err), err
	}
	defer func() { _ = nc.Close() }()
	p := kafkaprobe.Prober{Timeout: answerLimit, Dial: func(ctx context.Context, _ string) (net.Conn, error) {
		return m.Security.SecureTo(ctx, nc, listener, e.Host)
	}}
	if err := p.Ping(ctx, addr); err != nil {
		if secure.Refused(err) {
			return Rejected, err
		}
		return Unclear, err
	}
	return Answers, nil
}

// connectSign is what a failed attempt to open a TCP connection says.
func connectSign(err error) Sign {
	if errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, io.EOF) {
		return Unclear
	}
	return Silent
}
