// Package liveness finds out which brokers and Batons are alive, and how well this Baton can work with the brokers.
//
// One probe watches each broker, and on a standby the active Baton (probe.go). brokers.go has the table from its evidence to the action.
// One pure function decides whether a process is alive (evidence.go, judge.go): a broker that the active Baton has lost (crashes.go), the
// active Baton (active.go), and another process with the same id (same_id.go). The connection tests ask through the probe, and add what it
// cannot show: that new logins work (tests.go). What follows from them for the controller role is pure, too (connections.go, transfer.go).
//
// The package does not change the role. The campaign reads Facts, and is woken through Changed.
//
// Debugging: transfer.go decides whether the role moves because of connections, and starting.go while brokers start.
// controller/planner/internal/insync/stuck_isrs.go finds a replica that does not join its ISR.
package liveness

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"baton/cluster"
	"baton/cluster/observed"
	"baton/controller/journal"
	"baton/internal/sleep"
	"baton/node/internal/batons"
	"baton/node/internal/brokers"
	"baton/node/internal/process"
	"baton/node/internal/record"
	"baton/node/internal/security"
	"baton/node/internal/session"
	"baton/zkstore/znode"
)

// Options are what a Monitor needs.
type Options struct {
	Env      process.Env
	Role     session.Source
	Alarms   *record.Alarms
	Security *security.Security
	Batons   *batons.Batons
	Brokers  *brokers.Registry
	// Online returns the online brokers, with the addresses that running brokers have changed. It may block.
	Online func() []cluster.Broker
	// BackupsFail is published with the results of the connection tests. It may be nil.
	BackupsFail func() bool
	// Journal may be nil. Its failure is published, too.
	Journal *journal.Journal
	// Limited is published with them while this Baton is active. It may be nil.
	Limited func() []znode.LimitedListener
	// TryBroker replaces the connection test of a broker. It may be nil.
	TryBroker func(context.Context, cluster.Broker) (Sign, error)
}

// Monitor is safe for concurrent use, and returns copies.
type Monitor struct {
	Options
	changed process.Signal
	retest  chan struct{} // one slot: wakes TestConnections

	mu       sync.Mutex
	links    connections
	ended    claim             // the claim of the active Baton, if it has failed
	refusals []observed.Change // for TakeRefusals
	active   *activeWatch      // nil: no active Baton is watched
}

// New returns a monitor that has observed nothing yet.
func New(o Options) *Monitor {
	m := &Monitor{Options: o, retest: make(chan struct{}, 1)}
	if m.TryBroker == nil {
		m.TryBroker = m.tryBroker
	}
	return m
}

// Changed returns a channel that is closed when there are new facts.
func (m *Monitor) Changed() <-chan struct{} { return m.changed.Changed() }

// notify wakes TestConnections, which publishes the results, and all that wait for facts. It does not block.
func (m *Monitor) notify() {
	sleep.Wake(m.retest)
	m.changed.Notify()
}

// Registered starts to observe new registrations of brokers, and forgets those that have ended. The probes last as long as ctx.
func (m *Monitor) Registered(ctx context.Context, registered []cluster.Broker) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range m.links.register(time.Now(), registered) {
		l.probe.end()
	}
	for _, l := range m.links.brokers {
		if l.probe == nil || l.probe.session.Err() != nil {
			m.startProbe(ctx, l, brokers.Address(l.broker, m.Env.Config().ControllerListener()))
		}
	}
	m.notify()
}

// Facts is what the connections mean for the controller role.
type Facts struct {
	// WhyCutOff says why this Baton certainly cannot work with the brokers. It is "" if there is no such proof.
	WhyCutOff string
	// WhyLeftToBrokers says why this Baton leaves the role with the brokers for now: they could not connect to it.
	WhyLeftToBrokers string
	Untested         bool     // there are brokers, and none has been tested yet
	Incomplete       bool     // a connection has not been tested yet
	Transfer         Transfer // what an active controller should do because of its connections
	EndedSession     int64    // the session of the Baton that owns /controller, if it has ended or is silent
}

// Observe takes in who has the role and what the other Batons have written, and returns what follows. Only the campaign calls it.
func (m *Monitor) Observe(v znode.RoleView, active bool) Facts {
	now, id, timeout := time.Now(), m.Env.ID(), m.Brokers.LongestSessionTimeout()
	m.mu.Lock()
	defer m.mu.Unlock()
	c := &m.links
	c.session, c.startTime = timeout, m.Env.Config().LogComparisonWait
	if !active {
		c.followAwaited(v)
	}
	c.stuck.observe(now, v, active)
	if c.observe(now, id, v.Members, active) {
		sleep.Wake(m.retest)
	}
	return Facts{
		WhyCutOff: cmp.Or(c.expired, c.whyCutOff(now), c.stuck.away), WhyLeftToBrokers: c.stuck.away,
		Untested: c.untested(), Incomplete: !c.complete(now, time.Time{}),
		Transfer: c.transfer(now, id, v.Members), EndedSession: m.ended.sessionIn(v),
	}
}

// WhyNoHandover returns why this Baton must not get the role from a Baton that works, "" if it may.
func (m *Monitor) WhyNoHandover() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.links.whyNoHandover(time.Now())
}

// WhyNoTakeover returns why this Baton must not take the role from a broker that works, "" if it may.
func (m *Monitor) WhyNoTakeover() string {
	members := m.Role.Standing().View.Members
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.links.whyNoTakeover(time.Now(), m.Env.ID(), members)
}

// AwaitTests waits until each connection has been tested once.
func (m *Monitor) AwaitTests(ctx context.Context) error {
	return m.Env.Await(ctx, m, func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.links.complete(time.Now(), time.Time{})
	})
}

// Findings is what the connection tests have found, for operators.
type Findings struct {
	Transfer Transfer
	Failing  map[int32]Failure   // the brokers whose last test has failed
	Blocked  map[int32]Failure   // the brokers to which new connections fail, while the open ones work
	Waiting  map[int32]time.Time // since when each running test has waited for its result
	Batons   []int32             // the other Batons whose address for brokers accepts no connections of this one
	Silent   []int32             // those of them whose host does not answer at all
	Doubts   []string            // what fails without keeping this Baton from its work, as far as is known
}

// Failure says since when and why the tests of a broker fail.
type Failure struct {
	Since  time.Time
	Sign   Sign
	Why    string
	NoName bool // the broker's name cannot be resolved
	NoPort bool // the connection was refused
	// StartsUntil is until when the broker counts as starting; zero: it does not.
	StartsUntil time.Time
	TimedOut    bool // the last test has got no answer, as from a process that hangs while its host accepts connections
}

// Findings returns the current results of the connection tests.
func (m *Monitor) Findings() Findings {
	now, id, members := time.Now(), m.Env.ID(), m.Role.Standing().View.Members
	m.mu.Lock()
	defer m.mu.Unlock()
	c := &m.links
	f := Findings{Transfer: c.transfer(now, id, members), Failing: map[int32]Failure{}, Batons: c.batons,
		Blocked: map[int32]Failure{}, Waiting: map[int32]time.Time{}, Doubts: c.doubts(now, id, members)}
	for _, other := range members {
		if _, silent := c.silent[other.Endpoint]; silent && slices.Contains(c.batons, other.ID) {
			f.Silent = append(f.Silent, other.ID)
		}
	}
	for broker, l := range c.brokers {
		if !l.testing.IsZero() {
			f.Waiting[broker] = l.testing
		}
		if l.failures > 0 {
			f.Failing[broker] = Failure{l.failed, l.sign, l.why, l.noName, l.noPort, c.startsUntil(l, now), l.timedOut}
		} else if l.blocked != "" {
			f.Blocked[broker] = Failure{l.blockedSince, l.blockedSign, l.blocked, l.noName, l.noPort, time.Time{}, l.timedOut}
		}
	}
	return f
}

// TakeRefusals returns when the hosts of brokers have begun or ceased to refuse connections since the last call.
func (m *Monitor) TakeRefusals() []observed.Change {
	m.mu.Lock()
	defer m.mu.Unlock()
	taken := m.refusals
	m.refusals = nil
	return taken
}
