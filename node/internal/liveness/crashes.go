package liveness

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/internal/loopback"
	"baton/internal/phrase"
	"baton/internal/refusal"
	"baton/internal/sleep"
	"baton/node/internal/brokers"
	"baton/node/internal/session"
	"baton/zkstore"
)

// When a process ends, its host closes all its connections and refuses new ones. The probe shows that at once, while the ZooKeeper session
// of a broker expires some seconds later. This file collects the other evidence, and answers the same questions for other Batons.

const (
	// othersAsked is how many other brokers a Baton connects to, to find out whether it is itself cut off. othersTimeout limits that.
	othersAsked   = 5
	othersTimeout = 300 * time.Millisecond
	// witnessTimeout is how long an active Baton waits for the other Batons' answers. A Baton that has not answered by then has no say: it
	// may have ended together with the broker.
	witnessTimeout = 300 * time.Millisecond
	// vetoTime is how long it waits for a Baton that reaches the broker, after others have been refused.
	vetoTime = 100 * time.Millisecond
	// portTimeout limits one attempt to connect on behalf of another Baton.
	portTimeout = 250 * time.Millisecond
)

// AwaitLoss returns when the host of a broker refuses connections, or has closed the heartbeat and is silent. The result has the proof
// that the broker has ended, or the guard that prevents the suspicion. It means nothing if ctx has ended.
func (m *Monitor) AwaitLoss(ctx context.Context, s session.Questions, b cluster.Broker) api.BrokerRefused {
	m.followAddress(b)
	for begun := time.Now(); ctx.Err() == nil; {
		registered, p := m.Changed(), m.probeOf(b)
		changed, f := p.changed.Changed(), p.look()
		switch {
		case p.address != brokers.Address(b, m.Env.Config().ControllerListener()):
		case f.refused >= refusals && f.tried.Before(begun): // the broker may have opened its port since
			sleep.Wake(p.retry)
		case f.refused >= refusals:
			return m.confirmCrash(ctx, s, b, Refused)
		case m.isSilent(b):
			return m.confirmCrash(ctx, s, b, Silent)
		}
		select {
		case <-ctx.Done():
		case <-registered:
		case <-changed:
		}
	}
	return api.BrokerRefused{}
}

// isSilent reports whether a broker has closed the heartbeat connection, and has been silent since for broker.loss.silence.ms.
func (m *Monitor) isSilent(b cluster.Broker) bool {
	return m.probeOf(b).look().silence.lasts(time.Now(), m.Env.Config().LossSilence)
}

// confirmCrash collects the evidence that the judgement asks for. attempts is what new connections have shown: Refused or Silent.
func (m *Monitor) confirmCrash(ctx context.Context, s session.Questions, b cluster.Broker, attempts Sign) api.BrokerRefused {
	e := &evidence{of: lostBroker, new: attempts, silenceLasts: attempts == Silent, limits: limitsOf(m.Env.Config()),
		proxied: m.probeOf(b).look().proxied && !m.Env.Config().LossNoProxy, batons: len(m.Role.Standing().Others(m.Env.ID()))}
	for {
		switch r := judge(e); r.outcome {
		case askBrokers:
			e.brokers = m.askBrokers(ctx, b.ID)
		case askOpen:
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, witnessTimeout) // for the heartbeat connection and the other Batons together
			defer cancel()
			e.open = m.askOpen(ctx, b)
		case askWitnesses:
			e.witnesses = m.askWitnesses(ctx, s, b, e)
			e.silenceLasts = m.isSilent(b)
		case ended:
			return api.BrokerRefused{Silent: attempts == Silent, Evidence: e.proof()}
		case alive, unknown:
			return api.BrokerRefused{Silent: attempts == Silent, GuardName: r.guard, Guard: r.reason(e)}
		}
	}
}

// askBrokers connects to a few brokers but one. Open connections prove nothing, because an idle one outlives the network path.
func (m *Monitor) askBrokers(ctx context.Context, except int32) brokersSign {
	ctx, cancel := context.WithTimeout(ctx, othersTimeout)
	defer cancel()
	type answer struct {
		broker   int32
		accepted bool
	}
	online, answers, asked := m.Brokers.Registered(), make(chan answer, othersAsked), 0
	for _, i := range rand.Perm(len(online)) {
		if asked == othersAsked {
			break
		}
		b := online[i]
		if addr := m.addressOf(b); b.ID != except && addr != "" {
			asked++
			go func() { answers <- answer{b.ID, m.probePort(ctx, addr) == Answers} }()
		}
	}
	var yes []int32
	for no := 0; 2*len(yes) < asked && 2*no <= asked; {
		if a := <-answers; a.accepted {
			yes = append(yes, a.broker)
		} else {
			no++
		}
	}
	slices.Sort(yes)
	return brokersSign{asked: true, none: asked == 0, most: asked > 0 && 2*len(yes) >= asked, accepting: phrase.IDs(yes)}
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
	if open == Closed && m.probeOf(b).look().silence.lasts(time.Now(), c.LossSilence/2) {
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
