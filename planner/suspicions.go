package planner

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/backoff"
	"baton/internal/news"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
)

// BrokerRefused: a registered broker refuses connections, or is silent after it has closed them. The process may have ended, which ZooKeeper reports
// only when its session expires.
type BrokerRefused struct {
	Broker int32
	Epoch  epoch.Broker // the broker epoch of the registration whose port refuses connections
	// Served: the broker has had a connection since it registered. A broker registers before it opens its port.
	Served bool
	// Silent: the broker does not refuse connections. It has closed one that was in use, and new ones get no answer.
	Silent bool
	// Evidence says what was observed, for example "has refused 2 connections in a row, and refuses those of Baton 2".
	Evidence string
	// Guard is why the broker is not suspected although it refuses connections, for example because it accepts those of another Baton. GuardName is
	// the guard's name.
	Guard     string
	GuardName Guard
}

func (BrokerRefused) event() {}

// Guard is the name of what prevents a suspicion. The history and the metrics have these values.
type Guard string

// The guards.
const (
	GuardDisconnected Guard = "disconnected" // most other brokers refuse this Baton, too
	GuardReachable    Guard = "reachable"    // the broker accepts connections of another Baton, or answers on an open one
	GuardUnconfirmed  Guard = "unconfirmed"  // nothing else has confirmed that the broker has ended
	GuardSingleBaton  Guard = "single-baton" // no other Baton is running
	GuardFalseAlarm   Guard = "false-alarm"  // the broker was suspected by mistake
	GuardTooMany      Guard = "too-many"     // too many brokers are suspected already
	GuardOff          Guard = "off"          // broker.loss.witnesses is 0
)

// Notes about suspicions. Their kinds are also those of the journal.
const (
	NoteSuspected          NoteKind = "broker suspected"    // other in-sync replicas take over the broker's partitions
	NoteSuspicionWithdrawn NoteKind = "suspicion withdrawn" // the broker had not ended
	NoteSuspicionPrevented NoteKind = "suspicion prevented" // a guard has prevented a suspicion
	NoteSuspectReplaced    NoteKind = "suspect replaced"    // all new leaders of its partitions have confirmed their leadership
)

// ReasonSilence is the Reason of a NoteSuspected after a BrokerRefused with Silent.
const ReasonSilence = "silence"

// Suspicion settings.
const (
	// distrustDoublings limits how often the time without suspicions doubles: after 60 s, it is at most an hour.
	distrustDoublings = 6
	maxDistrust       = Millis(3_600_000)
)

// suspicions is the brokers that are registered, but accept no connections: see partition.Input.Suspect for what that means for their partitions.
type suspicions struct {
	base
	current     map[int32]Suspicion
	falseAlarms map[int32]falseAlarm
	refusals    map[int32]*Refusal
	closedAt    map[int32]Millis // when the connection was lost, for each broker that has had none since
	replacing   map[int32]*replacing
}

// Suspicion is a broker that is suspected to have ended.
type Suspicion struct {
	Since    Millis
	Evidence string
}

// Refusal is a registered broker that accepts no connections, suspected or not.
type Refusal struct {
	Since Millis // when it closed its connection, or refused the first one
	Guard string // why it is not suspected; empty if it is
	// Silent is that of the last BrokerRefused, or of the one that has made it a suspect.
	Silent bool
	// seen counts what each guard has prevented, because each is reported once.
	seen map[Guard]int
}

// falseAlarm is kept for a broker that accepted connections again under the same registration, so it had not ended.
type falseAlarm struct {
	epoch epoch.Broker
	count int
	until Millis // the broker is not suspected before this time; only its ZooKeeper session counts
}

// replacing is the partitions that a suspect led, until their new leaders have confirmed their leadership.
type replacing struct {
	waiting cluster.Slots
	moved   int
}

func (su *suspicions) reset(m *Machine) {
	*su = suspicions{base: base{m}, current: map[int32]Suspicion{}, falseAlarms: map[int32]falseAlarm{}, refusals: map[int32]*Refusal{},
		closedAt: map[int32]Millis{}, replacing: map[int32]*replacing{}}
}

// of returns the function for partition.Input: nil in the usual case that no broker is suspected.
func (su *suspicions) of() func(int32) bool {
	if su.m.image.SuspectCount() == 0 {
		return nil
	}
	return su.m.image.Suspected
}

func (su *suspicions) has(broker int32) bool { return su.m.image.Suspected(broker) }

// involve reports whether a suspect is in the ISR of a partition.
func (su *suspicions) involve(p *cluster.Partition) bool {
	return su.m.image.SuspectCount() > 0 && p.State.ISR.Any(su.has)
}

// hideRestart reports whether a partition keeps an in-sync replica that has restarted, because a suspect may have the only complete log. A new state
// with that replica would look as if it had been decided after the restart.
func (su *suspicions) hideRestart(p *cluster.Partition) bool {
	return su.involve(p) && p.State.ISR.Any(func(b int32) bool { return su.m.image.ReplicaStatus(p, b) == partition.Restarted })
}

// disconnected notes when a broker has closed its connection.
func (su *suspicions) disconnected(broker int32) {
	if _, known := su.closedAt[broker]; !known {
		su.closedAt[broker] = su.m.now
	}
}

// brokerRefused suspects a broker, unless a guard prevents that. The channel repeats the event while the broker refuses connections.
func (su *suspicions) brokerRefused(e BrokerRefused) {
	b := su.m.image.Broker(e.Broker)
	if b == nil || b.Epoch != e.Epoch || su.has(e.Broker) {
		return
	}
	if _, registered := su.m.registeredAt[e.Broker]; registered && !e.Served || su.m.image.ShuttingDown(e.Broker) {
		return // it is starting, or stops after a controlled shutdown
	}
	r := su.refusals[e.Broker]
	if r == nil {
		r = &Refusal{Since: su.m.now, seen: map[Guard]int{}}
		if at, closed := su.closedAt[e.Broker]; closed {
			r.Since = at
		}
		su.refusals[e.Broker] = r
	}
	r.Silent = e.Silent
	name, why := su.guard(e)
	r.Guard = why
	if why != "" {
		su.prevented(e, r, name)
		return
	}
	su.m.image.SetSuspected(e.Broker, true)
	su.current[e.Broker] = Suspicion{Since: su.m.now, Evidence: e.Evidence}
	evidence := "it " + su.evidence(e, r)
	text := fmt.Sprintf("broker %d is suspected to have ended: %s", e.Broker, evidence)
	su.m.decisionRecord.addDetail(e.Broker, "", text)
	reason := ""
	if e.Silent {
		reason = ReasonSilence
	}
	su.m.note(Note{Kind: NoteSuspected, Broker: e.Broker, Text: text + ". Other in-sync replicas take over its partitions", Reason: reason,
		About: &news.About{Cause: text, Evidence: evidence}})
	su.replacing[e.Broker] = &replacing{waiting: su.ledBy(e.Broker)}
	su.m.scheduler.recheckAllOn(e.Broker)
}

// evidence completes the evidence with the time since the connection was closed.
func (su *suspicions) evidence(e BrokerRefused, r *Refusal) string {
	if _, closed := su.closedAt[e.Broker]; !closed {
		return e.Evidence
	}
	return fmt.Sprintf("closed its connection %d ms ago, and %s", su.m.now-r.Since, e.Evidence)
}

// guard returns why only the broker's session counts.
func (su *suspicions) guard(e BrokerRefused) (Guard, string) {
	s := &su.m.settings
	if e.Guard != "" {
		return e.GuardName, e.Guard
	}
	if f := su.falseAlarms[e.Broker]; f.epoch == e.Epoch && su.m.now < f.until {
		return GuardFalseAlarm, fmt.Sprintf("it was suspected by mistake %s", times(f.count))
	}
	if n := su.m.image.BrokerCount(); (len(su.current)+1)*100 > n*s.MaxSuspectsPercent {
		return GuardTooMany, fmt.Sprintf("%d of %d brokers are suspected already, and broker.loss.max.suspects.percent is %d", len(su.current), n, s.MaxSuspectsPercent)
	}
	if s.SuspectNone {
		return GuardOff, "broker.loss.witnesses is 0"
	}
	return "", ""
}

// prevented reports what a guard has prevented. An active Baton asks again until it has an answer, so a single missing confirmation means nothing.
func (su *suspicions) prevented(e BrokerRefused, r *Refusal, name Guard) {
	r.seen[name]++
	first := 1
	if name == GuardUnconfirmed {
		first = 2
	}
	if r.seen[name] != first {
		return
	}
	text := "refuses connections"
	if e.Silent {
		text = "has closed its connection and does not answer new ones"
	}
	text += ", but keeps its partitions until its ZooKeeper session expires: " + r.Guard
	if name == GuardOff {
		led := su.ledBy(e.Broker)
		text = fmt.Sprintf("%s, so other in-sync replicas would take over its partitions now (it leads %d). It keeps them until its ZooKeeper session expires: %s",
			su.evidence(e, r), led.Len(), r.Guard)
	}
	su.note(NoteSuspicionPrevented, e.Broker, text, string(name))
}

func (su *suspicions) note(kind NoteKind, broker int32, text, reason string) {
	su.m.note(Note{Kind: kind, Broker: broker, Text: fmt.Sprintf("broker %d %s", broker, text), Reason: reason})
}

func times(n int) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}

// answers ends the suspicion of a broker that accepts connections again under the same registration: its process had not ended.
func (su *suspicions) answers(broker int32) {
	delete(su.refusals, broker)
	delete(su.closedAt, broker)
	if !su.has(broker) {
		return
	}
	b := su.m.image.Broker(broker)
	f := su.falseAlarms[broker]
	if f.epoch != b.Epoch {
		f = falseAlarm{epoch: b.Epoch}
	}
	first := su.m.settings.DistrustFor
	wait := backoff.Doubling[Millis]{First: first, Max: min(first<<distrustDoublings, maxDistrust)}.Pause(f.count)
	f.count++
	f.until = su.m.now + wait
	su.falseAlarms[broker] = f
	su.withdraw(broker, fmt.Sprintf("accepts connections again, so it had not ended. For %d s, only its ZooKeeper session counts", wait/1000), "")
}

// withdraw ends a suspicion. off: the detection was switched off.
func (su *suspicions) withdraw(broker int32, why string, off Guard) {
	delete(su.current, broker)
	delete(su.replacing, broker)
	su.m.image.SetSuspected(broker, false)
	su.m.decisionRecord.addDetail(broker, "", fmt.Sprintf("broker %d %s", broker, why))
	su.note(NoteSuspicionWithdrawn, broker, why, string(off))
	su.m.scheduler.recheckAllOn(broker)
}

// settingsChanged withdraws all suspicions if the detection was switched off.
func (su *suspicions) settingsChanged() {
	if !su.m.settings.SuspectNone {
		return
	}
	for _, id := range ordered.Keys(su.current) {
		su.withdraw(id, "is no longer suspected to have ended: broker.loss.witnesses is 0 now, so only its ZooKeeper session counts", GuardOff)
	}
}

// registrationEnded ends a suspicion because ZooKeeper has decided: the broker is offline, or has registered again.
func (su *suspicions) registrationEnded(broker int32) {
	delete(su.current, broker)
	delete(su.falseAlarms, broker)
	delete(su.refusals, broker)
	delete(su.closedAt, broker)
	delete(su.replacing, broker)
}

// ledBy returns the partitions that a broker leads.
func (su *suspicions) ledBy(broker int32) (led cluster.Slots) {
	for slot := range su.m.image.HostedBy(broker).All() {
		if t, p := su.m.image.At(slot); p.Known && p.State.Leader == broker && t.Held == "" {
			led.Add(slot)
		}
	}
	return led
}

func (su *suspicions) forgetPartition(_ partition.ID, p *cluster.Partition) {
	for _, r := range su.replacing {
		r.waiting.Remove(p.Slot())
	}
}

// reportReplaced reports when all new leaders of a suspect's partitions have confirmed their leadership.
func (su *suspicions) reportReplaced() {
	if len(su.replacing) == 0 {
		return
	}
	for _, broker := range ordered.Keys(su.replacing) {
		r := su.replacing[broker]
		if !su.confirmed(broker, r) {
			continue
		}
		delete(su.replacing, broker)
		if r.moved > 0 {
			took := su.m.now - su.refusals[broker].Since
			su.m.note(Note{Kind: NoteSuspectReplaced, Broker: broker, Took: took, About: &news.About{MS: int64(took)},
				Text: fmt.Sprintf("%d ms after broker %d closed its connection, the new leaders of its partitions have confirmed their leadership (partitions: %d)", took, broker, r.moved)})
		}
	}
}

// confirmed removes the partitions whose new leader has confirmed its leadership, up to the first one whose leader has not. It reports whether none
// is left.
func (su *suspicions) confirmed(broker int32, r *replacing) bool {
	if su.m.scheduler.anyBusy(&r.waiting) {
		return false
	}
	var done cluster.Slots
	defer func() { r.waiting.RemoveAll(&done) }()
	for slot := range r.waiting.All() {
		if su.m.scheduler.isPostponed(su.m.image.ID(slot)) {
			return false
		}
		_, p := su.m.image.At(slot)
		if p.State.Leader != broker && p.State.Leader != isr.NoLeader {
			if su.m.outbox.LacksLeaderAndISR(p.State.Leader, slot) {
				return false
			}
			r.moved++
		}
		done.Add(slot)
	}
	return true
}

// input completes the input of a decision about a partition with a suspect among its replicas. known is false if the topic's min.insync.replicas
// has to be read first.
func (su *suspicions) input(in *partition.Input, id partition.ID, p *cluster.Partition) (known bool) {
	in.Suspect = su.of()
	if in.Suspect == nil || !su.involve(p) {
		return true
	}
	c, known := su.m.topicConfigs.of(id.Topic)
	if !known {
		su.m.topicConfigs.readConfig(id.Topic)
		return false
	}
	in.MinISR = su.m.topicConfigs.minISR(c, p)
	return true
}

// initialStatus returns the statuses for the first state of a partition. Suspects count as offline if another replica is online.
func (su *suspicions) initialStatus(replicas []int32, status func(int32) partition.ReplicaStatus) func(int32) partition.ReplicaStatus {
	online := func(id int32) bool { s := status(id); return s == partition.Alive || s == partition.Restarted }
	if su.m.image.SuspectCount() == 0 || !slices.ContainsFunc(replicas, func(id int32) bool { return online(id) && !su.has(id) }) {
		return status
	}
	return func(id int32) partition.ReplicaStatus {
		if su.has(id) {
			return partition.Offline
		}
		return status(id)
	}
}

func (su *suspicions) addToStats(st *Stats) {
	for id, r := range su.refusals {
		b := st.Brokers[id]
		copied := *r
		b.Refusal = &copied
		if s, suspected := su.current[id]; suspected {
			b.Suspicion = &s
		}
		st.Brokers[id] = b
	}
}
