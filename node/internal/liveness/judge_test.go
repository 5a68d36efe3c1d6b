package liveness

import (
	"strings"
	"testing"
	"time"

	"baton/controller/api"
	"baton/node/internal/session"
	"baton/zkstore"
)

// Each case of the judgement has an example, and no earlier case hides it.
func TestEachRuleHasAnExample(t *testing.T) {
	most, few := brokersSign{asked: true, most: true}, brokersSign{asked: true}
	said := func(answers ...zkstore.ProbeResult) witnessesSign {
		w := witnessesSign{asked: true, answers: session.Answers{}}
		for i, a := range answers {
			w.answers[int32(i+2)] = a
		}
		return w
	}
	failed := witnessesSign{asked: true, err: errTest}
	refusing := func(open Sign, batons int, w witnessesSign) evidence {
		return evidence{new: Refused, brokers: most, open: open, batons: batons, witnesses: w}
	}
	silent := func(lasts bool, w witnessesSign) evidence {
		return evidence{new: Silent, open: Closed, brokers: most, silenceLasts: lasts, batons: 1, witnesses: w}
	}
	active := func(open Sign, b brokersSign, w witnessesSign) evidence {
		return evidence{of: activeBaton, refusals: 3, open: open, brokers: b, witnesses: w}
	}
	vanished := func(w witnessesSign) evidence {
		return evidence{of: activeBaton, open: Silent, quiet: silentAfter, witnesses: w}
	}
	itself := witnessesSign{asked: true, itself: true}
	const cutOff, reachable, unconfirmed = api.GuardDisconnected, api.GuardReachable, api.GuardUnconfirmed
	reached := map[*rule]bool{}
	for name, c := range map[string]struct {
		evidence evidence
		rule     string // a part of its name
		outcome  outcome
		guard    api.Guard
	}{
		"a broker has just refused":          {evidence{new: Refused}, "other brokers have not", askBrokers, ""},
		"the only broker refuses":            {evidence{brokers: brokersSign{asked: true, none: true}}, "no other broker", unknown, cutOff},
		"all brokers refuse":                 {evidence{new: Refused, brokers: few}, "most other brokers", unknown, cutOff},
		"only this broker refuses":           {refusing(Unchecked, 1, witnessesSign{}), "open connection has not", askOpen, ""},
		"a firewall refuses new connections": {refusing(Answers, 1, said()), "still answers", alive, reachable},
		"a broker is starting":               {refusing(NeverOpen, 1, said(zkstore.Refused)), "may be starting", unknown, unconfirmed},
		"a firewall resets both Batons":      {refusing(Reset, 1, said(zkstore.Refused)), "a firewall may be", unknown, unconfirmed},
		"a proxy has crashed":                {evidence{brokers: most, open: Closed, proxied: true}, "of a proxy", unknown, unconfirmed},
		"a broker was killed":                {refusing(Closed, 1, witnessesSign{}), "Batons have not been asked", askWitnesses, ""},
		"ZooKeeper is offline, too":          {refusing(Closed, 1, failed), "cannot be asked", unknown, unconfirmed},
		"one witness is enough, without ZooKeeper": {evidence{new: Refused, brokers: most, open: Closed, batons: 1, witnesses: failed,
			limits: limits{witnesses: 1}}, "enough witnesses", ended, ""},
		"one witness is not enough for a silence": {evidence{new: Silent, open: Closed, silenceLasts: true, brokers: most,
			limits: limits{witnesses: 1}}, "no other Baton is running", unknown, api.GuardSingleBaton},
		"a silent broker has returned":     {silent(false, said(zkstore.Vanished)), "silence has ended", unknown, unconfirmed},
		"another Baton reaches the broker": {refusing(Closed, 1, said(zkstore.Accepted)), "accepts connections of", alive, reachable},
		"another Baton is refused, too":    {refusing(Closed, 1, said(zkstore.Refused)), "enough witnesses", ended, ""},
		"the network to a broker is cut":   {silent(true, said(zkstore.Silent)), "too few other", unknown, unconfirmed},
		"another Baton gets no answer":     {refusing(Closed, 1, said(zkstore.Silent)), "Baton has confirmed", unknown, unconfirmed},

		"the active Baton is a little late": {evidence{of: activeBaton, quiet: silentAfter - 1}, "answers heartbeats", alive, ""},
		"it has refused once":               {evidence{of: activeBaton, open: Closed, refusals: 1}, "answers heartbeats", alive, ""},
		"it has refused twice":              {evidence{of: activeBaton, open: Closed, refusals: 2}, "brokers have not", askBrokers, ""},
		"ZooKeeper has elected a leader": {evidence{of: activeBaton, open: NoZooKeeper, quiet: time.Minute, resumed: true},
			"may still be connecting", unknown, ""},
		"the active Baton was killed":      {active(Closed, most, witnessesSign{}), "its host has closed", ended, ""},
		"it was killed with the brokers":   {active(Closed, few, witnessesSign{}), "not been asked", askWitnesses, ""},
		"its connection was reset":         {active(Reset, most, witnessesSign{}), "not been asked", askWitnesses, ""},
		"its host has vanished":            {vanished(witnessesSign{}), "not been asked", askWitnesses, ""},
		"a firewall is between the Batons": {active(Reset, most, itself), "has answered through", alive, ""},
		"the standby has lost ZooKeeper":   {vanished(failed), "could not ask", unknown, ""},
		"the active Baton answers nowhere": {vanished(said()), "answers neither", ended, ""},

		"no KDC answers":            {evidence{of: testedBroker, new: NoTicket, outlivedSession: true}, "could not try", unknown, ""},
		"the password is wrong":     {evidence{of: testedBroker, new: Rejected, failing: failingTime}, "keeps rejecting", alive, ""},
		"a login has just failed":   {evidence{of: testedBroker, new: Rejected, failing: failingTime - 1}, "may have ended", unknown, ""},
		"a broker stays registered": {evidence{of: testedBroker, new: Silent, outlivedSession: true}, "has outlived", alive, ""},
		"a broker starts slowly":    {evidence{of: testedBroker, outlivedSession: true, starting: true}, "may be starting", unknown, ""},
		"all brokers were killed":   {evidence{of: testedBroker, new: Unclear, failing: 2 * failingTime}, "may have ended", unknown, ""},

		"the other process is suspended": {evidence{of: sameID, new: Answers, gone: true}, "one of its listeners", alive, ""},
		"the other process was killed":   {evidence{of: sameID, new: Refused}, "its host refuses", ended, ""},
		"this process has replaced it":   {evidence{of: sameID, gone: true}, "its host refuses", ended, ""},
		"its host cannot be reached":     {evidence{of: sameID}, "cannot be reached", unknown, ""},
	} {
		r := judge(&c.evidence)
		if reached[r] = true; !strings.Contains(r.name, c.rule) || r.outcome != c.outcome || r.guard != c.guard {
			t.Errorf("%s: the case is %q, with outcome %d and guard %q", name, r.name, r.outcome, r.guard)
		}
	}
	for i := range rules {
		if !reached[&rules[i]] {
			t.Errorf("no example reaches the case %q", rules[i].name)
		}
	}
}

// Operators read in the history what has shown that a broker has ended.
func TestProofNamesEachWitness(t *testing.T) {
	const accepted = ", while connections are accepted by broker 1"
	for want, e := range map[string]evidence{
		"has refused 2 connections in a row, and refuses those of Baton 2, 3, 4": {new: Refused,
			witnesses: witnessesSign{answers: session.Answers{4: zkstore.Refused, 3: zkstore.Refused, 2: zkstore.Refused}}},
		"has refused 2 connections in a row, and refuses those of Baton 2": {new: Refused,
			witnesses: witnessesSign{answers: session.Answers{2: zkstore.Refused}}},
		"has refused 2 connections in a row": {new: Refused},
		"does not answer new ones (it has accepted none for 1000 ms), and has done the same to Baton 2": {new: Silent,
			witnesses: witnessesSign{answers: session.Answers{2: zkstore.Vanished}}},
		"does not answer new ones (it has accepted none for 1000 ms), and refuses those of Baton 2": {new: Silent,
			witnesses: witnessesSign{answers: session.Answers{2: zkstore.Refused}}},
	} {
		e.brokers.accepting, e.limits = "1", limits{silence: time.Second}
		if got := e.proof(); got != want+accepted {
			t.Errorf("%q, want %q", got, want+accepted)
		}
	}
}
