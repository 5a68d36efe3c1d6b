package brokers

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/cluster/news"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/epoch"
	"baton/internal/backoff"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
)

// Suspicion settings.
const (
	// distrustDoublings limits how often the time without suspicions doubles: after 60 s, it is at most an hour.
	distrustDoublings = 6
	maxDistrust       = api.Millis(3_600_000)
)

// Suspicions is the brokers that are registered, but accept no connections: see partition.Input.Suspect for what that means for their
// partitions.
type Suspicions struct {
	base
	current     map[int32]api.Suspicion
	falseAlarms map[int32]falseAlarm
	refusals    map[int32]*refusal
	closedAt    map[int32]api.Millis // when the connection was lost, for each broker that has had none since
	replacing   map[int32]*replacing
}

type refusal struct {
	api.Refusal
	seen map[api.Guard]int // what each guard has prevented, because each is reported once
}

// falseAlarm is kept for a broker that accepted connections again under the same registration, so it had not ended.
type falseAlarm struct {
	epoch epoch.Broker
	count int
	until api.Millis // the broker is not suspected before this time; only its ZooKeeper session counts
}

// replacing is the partitions that a suspect led, until their new leaders have confirmed their leadership.
type replacing struct {
	waiting cluster.Slots
	moved   int
}

func (su *Suspicions) Reset(env *Env) {
	*su = Suspicions{
		base:        base{env: env},
		current:     map[int32]api.Suspicion{},
		falseAlarms: map[int32]falseAlarm{},
		refusals:    map[int32]*refusal{},
		closedAt:    map[int32]api.Millis{},
		replacing:   map[int32]*replacing{},
	}
}

// of returns the function for partition.Input: nil in the usual case that no broker is suspected.
func (su *Suspicions) of() func(int32) bool {
	if su.env.Image.SuspectCount() == 0 {
		return nil
	}
	return su.env.Image.Suspected
}

func (su *Suspicions) has(broker int32) bool { return su.env.Image.Suspected(broker) }

// SuspectedAt returns since when a broker is suspected, 0 if it is not.
func (su *Suspicions) SuspectedAt(broker int32) api.Millis { return su.current[broker].Since }

// Involve reports whether a suspect is in the ISR of a partition.
func (su *Suspicions) Involve(p *cluster.Partition) bool {
	return su.env.Image.SuspectCount() > 0 && p.State.ISR.Any(su.has)
}

// HideRestart reports whether a partition keeps an in-sync replica that has restarted, because a suspect may have the only complete log. A
// new state with that replica would look as if it had been decided after the restart. An offline one can register before that write.
func (su *Suspicions) HideRestart(p *cluster.Partition) bool {
	im := su.env.Image
	return su.Involve(p) && p.State.ISR.Any(func(b int32) bool { return im.Broker(b) == nil || im.Restarted(p, b) })
}

// Disconnected notes when a broker has closed its connection.
func (su *Suspicions) Disconnected(broker int32) {
	if _, closed := su.closedAt[broker]; !closed {
		su.closedAt[broker] = su.env.Now
	}
}

// BrokerRefused suspects a broker, unless a guard prevents that. The channel repeats the event while the broker refuses heartbeats. A
// broker that is starting, or ends after a controlled shutdown, refuses them without having crashed.
func (su *Suspicions) BrokerRefused(e api.BrokerRefused) {
	b := su.env.Image.Broker(e.Broker)
	if b == nil || b.Epoch != e.Epoch || su.has(e.Broker) {
		return
	}
	if _, registered := su.env.RegisteredAt[e.Broker]; registered && !e.Served || su.env.Image.ShuttingDown(e.Broker) {
		return // it is starting, or stops after a controlled shutdown
	}
	r := su.refusals[e.Broker]
	if r == nil {
		r = &refusal{Refusal: api.Refusal{Since: su.env.Now}, seen: map[api.Guard]int{}}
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
	su.suspect(e, r)
}

// suspect marks a broker as suspected, reports the evidence, and has its partitions decided again, which gives them other leaders.
func (su *Suspicions) suspect(e api.BrokerRefused, r *refusal) {
	su.env.Image.SetSuspected(e.Broker, true)
	su.env.BrokerHistory.WaitInterrupted(e.Broker)
	su.current[e.Broker] = api.Suspicion{Since: su.env.Now, Evidence: e.Evidence}
	evidence := "it " + su.evidence(e, r)
	text := fmt.Sprintf("broker %d is suspected to have ended: %s", e.Broker, evidence)
	su.env.DecisionRecord.AddDetail(e.Broker, "", text)
	reason := ""
	if e.Silent {
		reason = api.ReasonSilence
	}
	su.env.Note(api.Note{Kind: api.NoteSuspected, Broker: e.Broker, Text: text + ". Other in-sync replicas take over its partitions",
		Reason: reason, About: &news.About{Cause: text, Evidence: evidence}})
	su.replacing[e.Broker] = &replacing{waiting: su.ledBy(e.Broker)}
	su.env.Scheduler.RecheckAllOn(e.Broker)
}

// evidence completes the evidence with the time since the connection was closed.
func (su *Suspicions) evidence(e api.BrokerRefused, r *refusal) string {
	if _, closed := su.closedAt[e.Broker]; !closed {
		return e.Evidence
	}
	return fmt.Sprintf("closed its connection %d ms ago, and %s", su.env.Now-r.Since, e.Evidence)
}

// guard returns why a broker that refuses connections is not suspected, and keeps its partitions until its session expires. Both results
// are empty if it may be suspected. GuardOff comes last, because its report says that the broker would have been suspected otherwise.
func (su *Suspicions) guard(e api.BrokerRefused) (api.Guard, string) {
	s := &su.env.Settings
	if e.Guard != "" {
		return e.GuardName, e.Guard
	}
	if f := su.falseAlarms[e.Broker]; f.epoch == e.Epoch && su.env.Now < f.until {
		return api.GuardFalseAlarm, fmt.Sprintf("it was suspected by mistake %s", times(f.count))
	}
	if n := su.env.Image.BrokerCount(); (len(su.current)+1)*100 > n*s.MaxSuspectsPercent {
		return api.GuardTooMany, fmt.Sprintf("%d of %d brokers are suspected already, and broker.loss.max.suspects.percent is %d",
			len(su.current), n, s.MaxSuspectsPercent)
	}
	if s.SuspectNone {
		return api.GuardOff, "broker.loss.witnesses is 0"
	}
	return "", ""
}

// prevented reports what a guard has prevented. An active Baton asks again until it has an answer, so a single missing confirmation means
// nothing.
func (su *Suspicions) prevented(e api.BrokerRefused, r *refusal, name api.Guard) {
	r.seen[name]++
	first := 1
	if name == api.GuardUnconfirmed {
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
	if name == api.GuardOff {
		led := su.ledBy(e.Broker)
		text = fmt.Sprintf("%s, so other in-sync replicas would take over its partitions now (it leads %d). It keeps them until its ZooKeeper "+
			"session expires: %s", su.evidence(e, r), led.Len(), r.Guard)
	}
	su.note(api.NoteSuspicionPrevented, e.Broker, text, string(name))
}

func (su *Suspicions) note(kind api.NoteKind, broker int32, text, reason string) {
	su.env.Note(api.Note{Kind: kind, Broker: broker, Text: fmt.Sprintf("broker %d %s", broker, text), Reason: reason})
}

func times(n int) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}

// Answers ends the suspicion of a broker that accepts connections again under the same registration: its process had not ended. It is then
// not suspected for a time, which doubles with each such mistake.
func (su *Suspicions) Answers(broker int32) {
	delete(su.refusals, broker)
	delete(su.closedAt, broker)
	if !su.has(broker) {
		return
	}
	b := su.env.Image.Broker(broker)
	f := su.falseAlarms[broker]
	if f.epoch != b.Epoch {
		f = falseAlarm{epoch: b.Epoch}
	}
	first := su.env.Settings.DistrustFor
	wait := backoff.Doubling[api.Millis]{First: first, Max: min(first<<distrustDoublings, maxDistrust)}.Pause(f.count)
	f.count++
	f.until = su.env.Now + wait
	su.falseAlarms[broker] = f
	su.withdraw(broker, fmt.Sprintf("accepts connections again, so it had not ended. For %d s, only its ZooKeeper session counts", wait/1000),
		"")
}

// withdraw ends a suspicion. off: the detection was switched off.
func (su *Suspicions) withdraw(broker int32, why string, off api.Guard) {
	delete(su.current, broker)
	delete(su.replacing, broker)
	su.env.Image.SetSuspected(broker, false)
	su.env.DecisionRecord.AddDetail(broker, "", fmt.Sprintf("broker %d %s", broker, why))
	su.note(api.NoteSuspicionWithdrawn, broker, why, string(off))
	su.env.Scheduler.RecheckAllOn(broker)
}

// SettingsChanged withdraws all suspicions if the detection was switched off.
func (su *Suspicions) SettingsChanged() {
	if !su.env.Settings.SuspectNone {
		return
	}
	for _, id := range ordered.Keys(su.current) {
		su.withdraw(id, "is no longer suspected to have ended: broker.loss.witnesses is 0 now, so only its ZooKeeper session counts",
			api.GuardOff)
	}
}

// RegistrationEnded ends a suspicion because ZooKeeper has decided: the broker is offline, or has registered again.
func (su *Suspicions) RegistrationEnded(broker int32) {
	delete(su.current, broker)
	delete(su.falseAlarms, broker)
	delete(su.refusals, broker)
	delete(su.closedAt, broker)
	delete(su.replacing, broker)
}

// ledBy returns the partitions that a broker leads.
func (su *Suspicions) ledBy(broker int32) (led cluster.Slots) {
	for slot := range su.env.Image.HostedBy(broker).All() {
		if t, p := su.env.Image.At(slot); p.Known && p.State.Leader == broker && t.Held == "" {
			led.Add(slot)
		}
	}
	return led
}

func (su *Suspicions) ForgetPartition(_ partition.ID, p *cluster.Partition) {
	for _, r := range su.replacing {
		r.waiting.Remove(p.Slot())
	}
}

// ReportReplaced reports when all new leaders of a suspect's partitions have confirmed their leadership. It does so once for each
// suspicion, with the time since the connection was closed, and decides nothing.
func (su *Suspicions) ReportReplaced() {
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
			took := su.env.Now - su.refusals[broker].Since
			su.env.Note(api.Note{Kind: api.NoteSuspectReplaced, Broker: broker, Took: took, About: &news.About{MS: int64(took)},
				Text: fmt.Sprintf("%d ms after broker %d closed its connection, the new leaders of its partitions have confirmed their leadership "+
					"(partitions: %d)", took, broker, r.moved)})
		}
	}
}

// confirmed removes the partitions whose new leader has confirmed its leadership, up to the first one whose leader has not. It reports
// whether none is left.
func (su *Suspicions) confirmed(broker int32, r *replacing) bool {
	if su.env.Scheduler.AnyBusy(&r.waiting) {
		return false
	}
	var done cluster.Slots
	defer func() { r.waiting.RemoveAll(&done) }()
	for slot := range r.waiting.All() {
		if su.env.Scheduler.IsPostponed(su.env.Image.ID(slot)) {
			return false
		}
		_, p := su.env.Image.At(slot)
		if p.State.Leader != broker && p.State.Leader != isr.NoLeader {
			if su.env.Outbox.LacksLeaderAndISR(p.State.Leader, slot) {
				return false
			}
			r.moved++
		}
		done.Add(slot)
	}
	return true
}

// Input completes the input of a decision about a partition with a suspect among its replicas. hasMinISR is false if the topic's
// min.insync.replicas has to be read first.
func (su *Suspicions) Input(in *partition.Input, id partition.ID, p *cluster.Partition) (hasMinISR bool) {
	in.Suspect = su.of()
	if in.Suspect == nil || !su.Involve(p) {
		return true
	}
	c, hasMinISR := su.env.TopicConfigs.Of(id.Topic)
	if !hasMinISR {
		su.env.TopicConfigs.ReadConfig(id.Topic)
		return false
	}
	in.MinISR = su.env.TopicConfigs.MinISR(c, p)
	return true
}

// InitialStatus returns the statuses for the first state of a partition. Suspects count as offline if another replica is online. Otherwise
// they keep their status, because a suspicion may be wrong, and the partition would get no leader at all.
func (su *Suspicions) InitialStatus(replicas []int32, status func(int32) partition.ReplicaStatus) func(int32) partition.ReplicaStatus {
	online := func(id int32) bool { s := status(id); return s == partition.Alive || s == partition.Restarted }
	if su.env.Image.SuspectCount() == 0 || !slices.ContainsFunc(replicas, func(id int32) bool { return online(id) && !su.has(id) }) {
		return status
	}
	return func(id int32) partition.ReplicaStatus {
		if su.has(id) {
			return partition.Offline
		}
		return status(id)
	}
}

// AddToStats adds the refusals and suspicions to the brokers' entries, as copies, because other goroutines read them.
func (su *Suspicions) AddToStats(st *api.Stats) {
	for id, r := range su.refusals {
		b := st.Brokers[id]
		copied := r.Refusal
		b.Refusal = &copied
		if s, suspected := su.current[id]; suspected {
			b.Suspicion = &s
		}
		st.Brokers[id] = b
	}
}

func (su *Suspicions) DropBroker(id int32) { delete(su.closedAt, id) }

func (su *Suspicions) Verify(v *kernel.Violations) {
	for b := range su.current {
		v.Require(su.has(b) && su.refusals[b] != nil, "a suspect is none in the image, or does not refuse connections")
	}
	for b, r := range su.replacing {
		v.Require(su.has(b) && su.env.Image.HasSlots(&r.waiting),
			"a broker is replaced that is no suspect, or for a partition that is not in the image")
	}
}
