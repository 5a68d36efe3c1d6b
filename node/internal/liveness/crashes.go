package liveness

import (
	"context"
	"slices"
	"time"

	"baton/channel"
	"baton/cluster"
	"baton/internal/base/loopback"
	"baton/internal/base/refusal"
	"baton/node/internal/session"
	"baton/planner"
	"baton/zkstore"
)

// The active controller's channel to a broker reports that the broker refuses connections, or has closed one and is silent. This file
// collects the other evidence, and answers the same questions for other Batons.

const (
	// refusals is how many connections in a row a host has to refuse. A single one can meet a listener that is being reconfigured.
	refusals = 2
	// witnessTimeout is how long an active Baton waits for the other Batons' answers. A Baton that has not answered by then has no say: it
	// may have ended together with the broker.
	witnessTimeout = 300 * time.Millisecond
	// vetoTime is how long it waits for a Baton that reaches the broker, after others have been refused.
	vetoTime = 100 * time.Millisecond
	// portTimeout limits one attempt to connect on behalf of another Baton.
	portTimeout = 250 * time.Millisecond
)

// CrashDetection returns the settings with which the channels of a term detect that a broker has crashed. They can be reloaded.
func (m *Monitor) CrashDetection(s session.Questions) channel.CrashDetection {
	return channel.CrashDetection{
		Refusals: refusals, Silent: m.isSilent,
		Judge: func(ctx context.Context, l channel.Lost) (string, planner.Guard, string) {
			return m.confirmCrash(ctx, s, l)
		},
	}
}

// isSilent reports whether a broker has closed the heartbeat connection, and has been silent since for broker.loss.silence.ms.
func (m *Monitor) isSilent(b cluster.Broker) bool {
	return m.heartbeatOf(b).silence.lasts(time.Now(), m.Env.Config().LossSilence)
}

// confirmCrash returns the proof that a broker has ended, or the guard that prevents the suspicion, and why.
func (m *Monitor) confirmCrash(ctx context.Context, s session.Questions, l channel.Lost) (proof string, _ planner.Guard, why string) {
	b := l.Broker
	e := &evidence{of: lostBroker, new: Refused, proxied: m.heartbeatOf(b).proxied && !m.Env.Config().LossNoProxy,
		batons: len(m.Role.Standing().Others(m.Env.ID())), limits: limitsOf(m.Env.Config())}
	if l.Silent {
		e.new, e.silenceLasts = Silent, true
	}
	for {
		switch r := judge(e); r.outcome {
		case askBrokers:
			e.brokers = m.askBrokers(ctx, l.Others)
		case askOpen:
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, witnessTimeout) // for the heartbeat connection and the other Batons together
			defer cancel()
			e.open = m.askOpen(ctx, b)
		case askWitnesses:
			e.witnesses = m.askWitnesses(ctx, s, b, e)
			e.silenceLasts = m.isSilent(b)
		case ended:
			return e.proof(), "", ""
		case alive, unknown:
			return "", r.guard, r.reason(e)
		}
	}
}

// askBrokers connects to a few of some brokers. Open connections prove nothing, because an idle one outlives the network path.
func (m *Monitor) askBrokers(ctx context.Context, others []cluster.Broker) brokersSign {
	accepting, most := channel.MostAccept(ctx, others, m.Env.Config().ControllerListener(), m.Env.Network.Dial)
	return brokersSign{asked: true, none: len(others) == 0, most: most, accepting: accepting}
}

// askWitnesses asks the other Batons what happens to their connections to a broker.
func (m *Monitor) askWitnesses(ctx context.Context, s session.Questions, b cluster.Broker, e *evidence) witnessesSign {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	veto := time.AfterFunc(witnessTimeout, cancel)
	defer veto.Stop()
	answers, err := s.AskWitnesses(ctx, zkstore.Refusal{Broker: b.ID, Epoch: b.Epoch, Asker: m.Env.ID()}, func(got session.Answers) bool {
		w := witnessesSign{answers: got}
		if len(w.saying(zkstore.Refused)) >= max(e.othersNeeded(), 1) {
			veto.Reset(vetoTime)
		}
		return len(w.saying(zkstore.Accepted)) > 0 || len(got) >= e.batons
	})
	return witnessesSign{asked: true, answers: answers, err: err}
}

// AnswerBatons answers the questions of other Batons. It returns at once, and the answers end with the session.
func (m *Monitor) AnswerBatons(_ context.Context, s session.Session) {
	go s.AnswerProbes(m.Env.ID(), m.probeForBaton)
}

// probeForBaton connects to a broker on behalf of another Baton. It takes the address from the broker's registration. A loopback address
// means this host, so the answer counts only if the other Baton runs here, too.
func (m *Monitor) probeForBaton(ctx context.Context, r zkstore.Refusal) zkstore.ProbeResult {
	c, asker, registered := m.Env.Config(), session.Member(m.Role.Standing().View, r.Asker), m.Online()
	i := slices.IndexFunc(registered, func(b cluster.Broker) bool { return b.ID == r.Broker && b.Epoch == r.Epoch })
	if asker == nil || i < 0 {
		return zkstore.Silent
	}
	b := registered[i]
	e, ok := b.Endpoint(c.ControllerListener())
	if !ok || loopback.Is(e.Host) && asker.Host != m.Batons.Member().Host {
		return zkstore.Silent
	}
	open := m.askOpen(ctx, b)
	if open == Answers {
		return zkstore.Accepted // although it may refuse new connections
	}
	// Half of the time is enough, because the Baton that asks may have noticed the closed connection earlier.
	if open == Closed && m.heartbeatOf(b).silence.lasts(time.Now(), c.LossSilence/2) {
		return zkstore.Vanished
	}
	for range refusals {
		attempt, cancel := context.WithTimeout(ctx, portTimeout)
		got := m.probePort(attempt, e.Address())
		cancel()
		if got == Answers {
			return zkstore.Accepted
		} else if got != Refused {
			return zkstore.Silent
		}
	}
	return zkstore.Refused
}

// probePort connects to an address and sends nothing.
func (m *Monitor) probePort(ctx context.Context, addr string) Sign {
	c, err := m.Env.Network.Dial(ctx, addr)
	switch {
	case err == nil:
		_ = c.Close()
		return Answers
	case refusal.ByHost(ctx, addr, err):
		return Refused
	}
	return Silent
}
