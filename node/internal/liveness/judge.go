package liveness

import (
	"fmt"
	"strings"

	"baton/controller/api"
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
	guard   api.Guard              // for a lost broker: the label of the suspicion that this case prevents
	detail  func(*evidence) string // follows the name; it may be nil
}

func always(*evidence) bool { return true }

// rules has the cases in their order of precedence. The last one of each subject always applies.
var rules = []rule{
	{of: lostBroker, name: "other brokers have not been tried", outcome: askBrokers,
		applies: func(e *evidence) bool { return !e.brokers.asked }},
	{of: lostBroker, name: "no other broker is online that could show whether this Baton is cut off", guard: api.GuardDisconnected,
		applies: func(e *evidence) bool { return e.brokers.none }},
	{of: lostBroker, name: "most other brokers accept no connection of this Baton either", guard: api.GuardDisconnected,
		applies: func(e *evidence) bool { return !e.brokers.most }},
	{of: lostBroker, name: "the open connection has not been tried", outcome: askOpen,
		applies: func(e *evidence) bool { return e.open == Unchecked }},
	{of: lostBroker, name: "it still answers on an open connection of this Baton", outcome: alive, guard: api.GuardReachable,
		applies: func(e *evidence) bool { return e.open == Answers }},
	{of: lostBroker, guard: api.GuardUnconfirmed,
		name:    "it has not accepted a connection of this Baton since it registered, so it may be starting",
		applies: func(e *evidence) bool { return e.open == NeverOpen }},
	// Only the broker's own socket proves its end. Other Batons may be behind the same firewall or proxy, so they cannot replace that proof.
	{of: lostBroker, name: "it has not closed its connections in order, so a firewall may be the cause", guard: api.GuardUnconfirmed,
		applies: func(e *evidence) bool { return e.open != Closed }},
	{of: lostBroker, guard: api.GuardUnconfirmed,
		name:    "its port may be that of a proxy, whose end says nothing about the broker (broker.loss.no.proxy)",
		applies: func(e *evidence) bool { return e.proxied }},
	{of: lostBroker, name: "other Batons have not been asked", outcome: askWitnesses,
		applies: func(e *evidence) bool { return e.batons > 0 && !e.witnesses.asked }},
	{of: lostBroker, name: "other Batons cannot be asked", guard: api.GuardUnconfirmed,
		applies: func(e *evidence) bool { return e.witnesses.err != nil && e.othersNeeded() > 0 },
		detail:  func(e *evidence) string { return ": " + e.witnesses.err.Error() }},
	{of: lostBroker, name: "its silence has ended while other Batons were asked", guard: api.GuardUnconfirmed,
		applies: func(e *evidence) bool { return e.new == Silent && !e.silenceLasts }},
	{of: lostBroker, name: "it accepts connections of Baton", outcome: alive, guard: api.GuardReachable,
		applies: func(e *evidence) bool { return len(e.witnesses.saying(zkstore.Accepted)) > 0 },
		detail:  func(e *evidence) string { return " " + strings.Join(e.witnesses.saying(zkstore.Accepted), ", ") }},
	{of: lostBroker, name: "enough witnesses agree", outcome: ended,
		applies: func(e *evidence) bool { return e.agreeing() >= e.othersNeeded() }},
	{of: lostBroker, name: "no other Baton is running that could confirm it", guard: api.GuardSingleBaton,
		applies: func(e *evidence) bool { return e.batons == 0 }},
	{of: lostBroker, name: "too few other Batons have confirmed it", guard: api.GuardUnconfirmed,
		applies: func(e *evidence) bool { return e.new == Silent }},
	{of: lostBroker, name: "no other Baton has confirmed it", guard: api.GuardUnconfirmed, applies: always},

	// A mistake about the active Baton only moves the role, because the controller epoch fences it.
	{of: activeBaton, name: "it answers heartbeats", outcome: alive,
		applies: func(e *evidence) bool { return e.quiet < silentAfter && e.refusals < refusals }},
	{of: activeBaton, name: "brokers have not been tried", outcome: askBrokers,
		applies: func(e *evidence) bool { return e.hasCrashed() && !e.brokers.asked }},
	{of: activeBaton, name: "its host has closed the connection, and refuses new ones while brokers accept them", outcome: ended,
		applies: func(e *evidence) bool { return e.hasCrashed() && e.brokers.most }},
	{of: activeBaton, name: "it may still be connecting after an election in ZooKeeper",
		applies: func(e *evidence) bool { return e.resumed && (e.wary || e.open == NoZooKeeper) }},
	{of: activeBaton, name: "it has not been asked through ZooKeeper", outcome: askWitnesses,
		applies: func(e *evidence) bool { return !e.witnesses.asked }},
	{of: activeBaton, name: "it has answered through ZooKeeper", outcome: alive,
		applies: func(e *evidence) bool { return e.witnesses.itself }},
	{of: activeBaton, name: "this Baton could not ask it through ZooKeeper",
		applies: func(e *evidence) bool { return e.witnesses.err != nil }},
	{of: activeBaton, name: "it answers neither heartbeats nor through ZooKeeper", outcome: ended, applies: always},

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

// hasCrashed reports whether the active Baton looks as it does after a crash. That needs no question through ZooKeeper.
func (e *evidence) hasCrashed() bool { return e.open == Closed && e.refusals >= refusals && !e.wary }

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
	text := fmt.Sprintf("has refused %d connections in a row", refusals)
	if e.new == Silent {
		text = fmt.Sprintf("does not answer new ones (it has accepted none for %d ms)", e.limits.silence.Milliseconds())
		if vanished := e.witnesses.saying(zkstore.Vanished); len(vanished) > 0 {
			text += ", and has done the same to Baton " + strings.Join(vanished, ", ")
		}
	}
	if len(refused) > 0 {
		text += ", and refuses those of Baton " + strings.Join(refused, ", ")
	}
	return text + ", while connections are accepted by broker " + e.brokers.accepting
}
