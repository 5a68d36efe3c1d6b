package liveness

import (
	"fmt"
	"strings"

	"baton/planner"
	"baton/zkstore"
)

// This file has the only judgement of whether a process is alive. It does no I/O and reads no clock.

// outcome is the result of a judgement, or the evidence that it needs next.
type outcome int

const (
	unknown outcome = iota // there is no proof either way, so only ZooKeeper's session decides
	alive
	ended
	askBrokers   // connect to other brokers, and judge again
	askOpen      // send a request on the heartbeat connection, and judge again
	askWitnesses // ask the other Batons through ZooKeeper, and judge again
)

// rule is one case of the judgement.
type rule struct {
	of subject
	// name says what the case is. For a lost broker, operators read it as the reason why the broker is not suspected.
	name    string
	applies func(e *evidence) bool
	outcome outcome
	guard   planner.Guard          // for a lost broker: the label of the suspicion that this case prevents
	detail  func(*evidence) string // follows the name; it may be nil
}

func always(*evidence) bool { return true }

// rules has the cases in their order of precedence. The last one of each subject always applies.
var rules = []rule{
	{of: lostBroker, name: "other brokers have not been tried", outcome: askBrokers,
		applies: func(e *evidence) bool { return !e.brokers.asked }},
	{of: lostBroker, name: "no other broker is online that could show whether this Baton is cut off", guard: planner.GuardDisconnected,
		applies: func(e *evidence) bool { return e.brokers.none }},
	{of: lostBroker, name: "most other brokers accept no connection of this Baton either", guard: planner.GuardDisconnected,
		applies: func(e *evidence) bool { return !e.brokers.most }},
	{of: lostBroker, name: "the open connection has not been tried", outcome: askOpen,
		applies: func(e *evidence) bool { return e.new == Refused && e.open == Unchecked }},
	{of: lostBroker, name: "it still answers on an open connection of this Baton", outcome: alive, guard: planner.GuardReachable,
		applies: func(e *evidence) bool { return e.open == Answers }},
	{of: lostBroker, guard: planner.GuardUnconfirmed,
		name:    "it has not accepted a connection of this Baton since it registered, so it may be starting",
		applies: func(e *evidence) bool { return e.open == NeverOpen && !e.served }},
	{of: lostBroker, guard: planner.GuardUnconfirmed,
		name:    "it has not ended the open connection, and a firewall's refusal looks the same before Linux 5.8",
		applies: func(e *evidence) bool { return e.new == Refused && mayBeFirewall(e.blindToICMP, e.open) }},
	{of: lostBroker, name: "other Batons have not been asked", outcome: askWitnesses,
		applies: func(e *evidence) bool { return e.batons > 0 && !e.witnesses.asked }},
	{of: lostBroker, name: "other Batons cannot be asked", guard: planner.GuardUnconfirmed,
		applies: func(e *evidence) bool { return e.witnesses.err != nil && e.othersNeeded() > 0 },
		detail:  func(e *evidence) string { return ": " + e.witnesses.err.Error() }},
	{of: lostBroker, name: "its silence has ended while other Batons were asked", guard: planner.GuardUnconfirmed,
		applies: func(e *evidence) bool { return e.new == Silent && !e.silenceLasts }},
	{of: lostBroker, name: "it accepts connections of Baton", outcome: alive, guard: planner.GuardReachable,
		applies: func(e *evidence) bool { return len(e.witnesses.saying(zkstore.Accepted)) > 0 },
		detail:  func(e *evidence) string { return " " + strings.Join(e.witnesses.saying(zkstore.Accepted), ", ") }},
	{of: lostBroker, name: "enough witnesses agree", outcome: ended,
		applies: func(e *evidence) bool { return e.agreeing() >= e.othersNeeded() }},
	{of: lostBroker, name: "no other Baton is running that could confirm it", guard: planner.GuardSingleBaton,
		applies: func(e *evidence) bool { return e.batons == 0 }},
	{of: lostBroker, name: "too few other Batons have confirmed it", guard: planner.GuardUnconfirmed,
		applies: func(e *evidence) bool { return e.new == Silent }},
	{of: lostBroker, name: "no other Baton has confirmed it", guard: planner.GuardUnconfirmed, applies: always},

	// For a Baton that refuses connections, two of three signs have to agree: the closed connection, brokers that do accept this Baton, and
	// no answer through ZooKeeper. For one that is silent, the first and the last one have to.
	{of: activeBaton, name: "it has not been silent for long enough after a closed connection",
		applies: func(e *evidence) bool { return e.new != Refused && !e.silenceLasts }},
	{of: activeBaton, name: "it has refused too few connections",
		applies: func(e *evidence) bool { return e.new == Refused && e.refusals < max(e.limits.refusals, 2) }},
	{of: activeBaton, name: "brokers have not been tried", outcome: askBrokers,
		applies: func(e *evidence) bool { return e.new == Refused && !e.brokers.asked }},
	{of: activeBaton, name: "the refusal may come from this Baton's own network",
		applies: func(e *evidence) bool { return e.new == Refused && e.open != Closed && !e.brokers.most }},
	{of: activeBaton, name: "its host has closed the connection, and refuses new ones while brokers accept them", outcome: ended,
		applies: func(e *evidence) bool { return e.new == Refused && e.open == Closed && e.brokers.most }},
	{of: activeBaton, name: "it has not been asked through ZooKeeper", outcome: askWitnesses,
		applies: func(e *evidence) bool { return !e.witnesses.asked }},
	{of: activeBaton, name: "it has answered through ZooKeeper", outcome: alive,
		applies: func(e *evidence) bool { return e.witnesses.itself }},
	{of: activeBaton, name: "this Baton could not ask it through ZooKeeper",
		applies: func(e *evidence) bool { return e.witnesses.err != nil }},
	{of: activeBaton, name: "it answers neither connections nor through ZooKeeper", outcome: ended, applies: always},

	// A broker that does not answer may have ended together with many others, and stays registered until its session expires.
	{of: testedBroker, name: "this Baton could not try",
		applies: func(e *evidence) bool { return e.new == NoTicket }},
	{of: testedBroker, name: "it keeps rejecting this Baton", outcome: alive,
		applies: func(e *evidence) bool { return e.new == Rejected && e.failing >= failingTime }},
	{of: testedBroker, name: "it may be starting",
		applies: func(e *evidence) bool { return e.starting }},
	{of: testedBroker, name: "its registration has outlived its session time-out", outcome: alive,
		applies: func(e *evidence) bool { return e.outlivedSession }},
	{of: testedBroker, name: "it may have ended", applies: always},

	// A process that is suspended, or has no connection to ZooKeeper, still accepts connections.
	{of: sameID, name: "one of its listeners accepts connections", outcome: alive,
		applies: func(e *evidence) bool { return e.new == Answers }},
	{of: sameID, name: "its host refuses connections, or has no process with its pid", outcome: ended,
		applies: func(e *evidence) bool { return e.new == Refused || e.gone }},
	{of: sameID, name: "its listeners cannot be reached", applies: always},
}

// judge returns the first case that applies to the evidence.
func judge(e *evidence) *rule {
	for i := range rules {
		if r := &rules[i]; r.of == e.of && r.applies(e) {
			return r
		}
	}
	panic("liveness: the last case of a subject has to apply")
}

// mayBeFirewall reports whether a firewall may be what refuses connections, although they look refused by the host. Where the two look the
// same, the process must also have ended the heartbeat connection: one in a long pause keeps that open without answering.
func mayBeFirewall(blindToICMP bool, open Sign) bool {
	return blindToICMP && open != Closed && open != Reset
}

// reason returns the case as a text for operators.
func (r *rule) reason(e *evidence) string {
	if r.detail == nil {
		return r.name
	}
	return r.name + r.detail(e)
}

// proof describes for operators why a lost broker has ended. The text continues a sentence about the broker.
func (e *evidence) proof() string {
	refused := e.witnesses.saying(zkstore.Refused)
	text := fmt.Sprintf("has refused %d connections in a row", e.limits.refusals)
	if e.new == Silent {
		text = fmt.Sprintf("does not answer new ones (it has accepted none for %d ms)", e.limits.silence.Milliseconds())
		if vanished := e.witnesses.saying(zkstore.Vanished); len(vanished) > 0 {
			text += ", and has done the same to Baton " + strings.Join(vanished, ", ")
		}
	}
	if len(refused) > 0 {
		text += ", and refuses those of Baton " + strings.Join(refused, ", ")
	}
	if e.new == Refused && len(refused) < e.othersNeeded() {
		text += ", and its host has closed one that was in use"
	}
	return text + ", while connections are accepted by broker " + e.brokers.accepting
}
