package liveness

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"baton/cluster"
	"baton/cluster/observed"
	"baton/cluster/slow"
	"baton/epoch"
	"baton/node/internal/brokers"
)

// Each Baton keeps a probe of each registered broker. A standby does so too, because it may become active when the active Baton and a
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
	// longestBrokerPause limits the pause between two attempts to connect. A connection test that succeeds ends it earlier.
	longestBrokerPause = 15 * time.Second
)

// brokerProbe is the probe of a registration of a broker.
type brokerProbe struct {
	*probe
	session context.Context
	end     context.CancelFunc
	times   *slow.Times // the mutex of the Monitor guards it
}

// startProbe gives a registration a new probe, which lasts as long as ctx; m.mu is held.
func (m *Monitor) startProbe(ctx context.Context, l *brokerLink, address string) {
	p := &brokerProbe{probe: newProbe(address), session: ctx, times: &slow.Times{}}
	ctx, p.end = context.WithCancel(ctx)
	if l.probe = p; address != "" {
		go m.probeBroker(ctx, l.broker, p)
	}
}

// followAddress replaces the probe of a running broker that has changed its address.
func (m *Monitor) followAddress(b cluster.Broker) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if l, address := m.links.link(b), brokers.Address(b, m.Env.Config().ControllerListener()); l != nil && l.probe.address != address {
		l.probe.end()
		m.startProbe(l.probe.session, l, address)
	}
}

// addressOf returns where the probe of a registration finds its broker.
func (m *Monitor) addressOf(b cluster.Broker) string {
	return cmp.Or(m.probeOf(b).address, brokers.Address(b, m.Env.Config().ControllerListener()))
}

func (m *Monitor) probeBroker(ctx context.Context, b cluster.Broker, p *brokerProbe) {
	t := target{pulse: m.pulseForBrokers(), listener: m.Env.Config().ControllerListener(), longestPause: longestBrokerPause,
		afterRejection: longestBrokerPause}
	t.took = func(d time.Duration) {
		m.mu.Lock()
		defer m.mu.Unlock()
		p.times.Add(time.Now(), d)
	}
	var refusing time.Time
	t.noticed = func(f finding) {
		m.mu.Lock()
		defer m.mu.Unlock()
		if !f.refusing.Equal(refusing) {
			refusing = f.refusing
			r := observed.Refusal{Broker: b.ID, Epoch: int64(b.Epoch), Since: refusing}
			m.refusals = append(m.refusals, observed.Change{At: time.Now(), Refused: &r})
		}
		if f.hasJustEnded() { // a standby must not go on saying that it reaches a broker that has ended
			m.testSoon(b.ID)
		}
	}
	m.keep(ctx, p.probe, t)
}

func (m *Monitor) pulseForBrokers() pulse {
	return pulse{clientID: strconv.Itoa(int(m.Env.ID())), pause: m.pauseForBrokers}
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

// owesFor returns for how long a doubtful broker has owed an answer, and 0 for any other one.
func (p *brokerProbe) owesFor() time.Duration {
	if since := p.look().quiet; !since.IsZero() && time.Since(since) >= doubtAfter {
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
		if l.probe.owesFor() > 0 {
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
		if takes, known := l.probe.times.Average(); known {
			owes := l.probe.owesFor()
			answers[id], times[id] = slow.Answers{Takes: max(takes, owes), Silent: owes >= silentShown}, l.probe.times
		}
	}
	return answers, slow.Find(times)
}

// probeOf returns the probe of a registration. If that is not known, the probe has found nothing.
func (m *Monitor) probeOf(b cluster.Broker) *probe {
	m.mu.Lock()
	defer m.mu.Unlock()
	if l := m.links.link(b); l != nil {
		return l.probe.probe
	}
	return newProbe("")
}

// askOpen sends a broker a request on the heartbeat connection, and returns what that connection shows.
func (m *Monitor) askOpen(ctx context.Context, b cluster.Broker) Sign {
	p := m.probeOf(b)
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	if beat := p.newest(); beat != nil && p.look().open != NeverOpen && beat.answers(ctx) {
		return Answers
	}
	return p.look().open
}

// hangs reports whether the heartbeat connection to a broker is open, and has no answer until ctx ends. Without that connection, only the
// time-out of a request shows that the controller's own one does not work.
func (m *Monitor) hangs(ctx context.Context, b cluster.Broker) bool {
	last := m.probeOf(b).newest()
	return last != nil && !last.answers(ctx) && ctx.Err() != nil
}
