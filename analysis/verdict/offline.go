package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"baton/analysis/explain"
	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/cluster/slow"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
)

// All offline brokers are one cause, because most of their effects come from several of them together.

// A broker without replicas may have been removed on purpose. It counts as offline for this long, after a controlled shutdown and after a failure.
const (
	emptyStopped = time.Hour
	emptyFailed  = 24 * time.Hour
)

// maxGains limits Cause.Start.
const maxGains = 10

// Load is a broker in the picture of the cluster.
type Load struct {
	ID       int32     `json:"id"`
	Host     string    `json:"host,omitempty"`
	Rack     string    `json:"rack,omitempty"`
	State    State     `json:"state"`          // online, offline, shutting down, suspected or unreadable
	Since    time.Time `json:"since,omitzero"` // when it went offline; absent: unknown, or it is online
	Leaders  int       `json:"leaders"`
	Replicas int       `json:"replicas"`
	// Forgotten: an operator has said that it will not return.
	Forgotten bool `json:"forgotten,omitempty"`
	// Drained: an operator has moved its leaders away, and it gets no new ones.
	Drained      bool      `json:"drained,omitempty"`
	DrainedSince time.Time `json:"drainedSince,omitzero"` // absent: unknown
	// Crashing: it keeps crashing, so `can-stop` does not count on it.
	Crashing bool `json:"crashing,omitempty"`
	// RepeatedStops is how often it has stopped in a row, if it keeps doing so.
	RepeatedStops int `json:"repeatedStops,omitempty"`
	// AnswerMS is how long it takes to answer a heartbeat, on average over 10 s, or for how long it has been Silent; absent: unknown.
	AnswerMS *float64 `json:"answerMs,omitempty"`
	Silent   bool     `json:"silent,omitempty"`
	// Slow: it has answered far more slowly than the other brokers for a minute.
	Slow bool `json:"slow,omitempty"`
	// Emptied is when it has returned with an empty disk; absent: it has not, or that is unknown.
	Emptied time.Time `json:"emptied,omitzero"`
}

// Gain is what the start of a broker repairs, if those before it in the list run.
type Gain struct {
	Broker  int32  `json:"broker"`
	Host    string `json:"host,omitempty"`
	Leaders int    `json:"leaders"` // partitions that have a leader again
	Writes  int    `json:"writes"`  // other partitions that accept writes with acks=all again, when it has caught up
	// Waiting is how many of Leaders may first wait for other offline replicas, which may have more records.
	Waiting int `json:"waiting,omitempty"`
}

// findBrokers counts leaders and replicas, and finds the brokers that are offline.
func (s *scan) findBrokers() {
	for id, b := range countReplicas(s.d, s.d.Away) {
		facts := s.f.Brokers[id]
		l := &Load{ID: id, Host: facts.Host, Rack: cmp.Or(b.Rack, facts.Rack), State: b.State, Leaders: b.Leaders + s.f.Healthy.Leaders[id], Replicas: b.Replicas + s.f.Healthy.Replicas[id]}
		l.Drained, l.DrainedSince = b.Drained, facts.Drained
		_, replaced := s.successorOf(id)
		if replaced && s.restart.Restarts(id) { // it cannot return, so no wait for it is in time
			s.restart.InTime = false
		}
		switch age := s.f.Now.Sub(b.Since); {
		case b.State == Away && l.Replicas == 0 && (replaced || age > emptyFailed || b.ShutDown && age > emptyStopped || s.isForgotten(id)):
			continue
		case b.State == Away:
			l.Since, l.Forgotten = b.Since, s.isForgotten(id)
		case s.f.lacksSession(id), !s.f.refusesSince(id).IsZero():
			l.State, l.Since = Suspected, s.f.refusesSince(id)
		}
		if s.load[id] = l; s.mayStart(id) {
			s.down = append(s.down, id)
		} else if s.isDown(id) && s.restart.Restarts(id) {
			s.restart.down = append(s.restart.down, id)
		}
	}
	slices.Sort(s.down)
}

// refusesSince returns since when a registered broker has had no process at its port, or zero. The controller's requests show that first.
// Without a session it sends none, and then the tests of the connections count. They also refute that a broker is only stalled.
func (f *Facts) refusesSince(id int32) time.Time {
	b := f.Brokers[id]
	if b.Refuses.IsZero() && b.New.NoPort && !b.Silent.IsZero() && (f.Control != nil && f.Control.NoSession != "" || f.Stalls.Of(id) != nil) {
		return b.New.Since
	}
	return b.Refuses
}

func (s *scan) isDown(id int32) bool {
	l := s.load[id]
	return l != nil && (l.State == Away || l.State == Suspected || l.State == ShuttingDown)
}

func (s *scan) loads() []Load {
	out := []Load{}
	for _, id := range slices.Sorted(maps.Keys(s.load)) {
		_, s.load[id].Crashing = s.f.crashing(id)
		s.load[id].RepeatedStops, s.load[id].Emptied = s.f.CrashLoops[id].Repeated.Stops, s.f.Emptied[id].UTC()
		if a, known := s.f.Answers[id]; known {
			s.load[id].AnswerMS, s.load[id].Silent = a.MS(), a.Silent
			s.load[id].Slow = slices.ContainsFunc(s.f.Slow, func(b slow.Broker) bool { return b.ID == id })
		}
		out = append(out, *s.load[id])
	}
	return out
}

// demand is partitions that work again when some of the same offline brokers run.
type demand struct {
	brokers    []int32
	missing    int // how many of them
	offline    bool
	awaited    []int32 // the election may wait for those that are still offline then
	forgotten  []int32 // the in-sync replicas, if `forget-broker` has to be repeated after the start
	partitions int
}

// need adds the demand of a partition whose clients get errors.
func (s *scan) need(t *snapshot.Topic, p *snapshot.Partition, h partition.Health) {
	if !h.Offline && !h.UnderMinISR {
		return
	}
	d := demand{brokers: slices.DeleteFunc(slices.Clone(s.helpers(p, h)), func(id int32) bool { return !s.isDown(id) }), missing: 1, offline: h.Offline}
	switch {
	case s.needsOtherReplica(p):
		d.forgotten = p.ISR
	case comparing(p):
		d.brokers = slices.DeleteFunc(d.brokers, s.isForgotten)
		d.missing = len(d.brokers)
	case !h.Offline:
		failed := isr.Set(p.FailedDirs).Filter(isr.Set(p.Replicas).Has) // it also has replicas that were replaced
		d.missing = max(1, s.d.NeededISR(t, p)-(len(p.Replicas)-len(d.brokers)-len(failed)))
	case !p.New && s.d.UnderBaton():
		d.awaited = slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return !s.mayHaveMore(p, id) })
	}
	s.key = fmt.Append(s.key[:0], d.missing, d.offline, d.awaited, d.forgotten)
	s.brokers(d.brokers, nil)
	if s.demands[string(s.key)] == nil {
		s.demands[string(s.key)] = &d
	}
	s.demands[string(s.key)].partitions++
}

// mayHaveMore reports whether an offline replica may have been in sync shortly before the partition lost its leader.
func (s *scan) mayHaveMore(p *snapshot.Partition, id int32) bool {
	if !s.isDown(id) || slices.Contains(p.NeverInSync, id) {
		return false
	}
	since := s.load[id].Since
	return slices.Contains(p.ISR, id) || p.LastLeader == nil || since.IsZero() ||
		p.LastLeader.Lost.Sub(since) <= election.SameCauseMS*time.Millisecond
}

// startOrder returns the offline brokers, each time the one that repairs most.
func (s *scan) startOrder() (out []Gain) {
	for left := slices.Clone(s.down); len(left) > 0 && len(out) < maxGains; {
		leaders, writes, wanted := map[int32]int{}, map[int32]int{}, map[int32]int{}
		for _, d := range s.demands {
			for _, id := range d.brokers {
				switch {
				case d.missing > 1 || d.forgotten != nil:
					wanted[id] += d.partitions
				case d.missing == 1 && d.offline:
					leaders[id] += d.partitions
				case d.missing == 1:
					writes[id] += d.partitions
				}
			}
		}
		best := slices.MaxFunc(left, func(a, b int32) int {
			return cmp.Or(cmp.Compare(leaders[a], leaders[b]), cmp.Compare(writes[a], writes[b]), cmp.Compare(wanted[a], wanted[b]), cmp.Compare(s.load[a].Replicas, s.load[b].Replicas))
		})
		gain := Gain{Broker: best, Host: s.load[best].Host, Leaders: leaders[best], Writes: writes[best]}
		left = slices.DeleteFunc(left, func(id int32) bool { return id == best })
		for _, d := range s.demands {
			if !slices.Contains(d.brokers, best) {
				continue
			}
			if d.missing--; d.missing == 0 && slices.ContainsFunc(d.awaited, func(id int32) bool { return slices.Contains(left, id) }) {
				gain.Waiting += d.partitions
			}
		}
		out = append(out, gain)
	}
	return out
}

func (s *scan) offlineBrokers(c *Cause) {
	if len(s.f.PersistentBrokers) > 0 {
		s.persistentBrokers(c)
		return
	}
	c.Start = s.startOrder()
	c.Steps, c.Since = []explain.Action{s.start(c.Start[0])}, time.Time{}
	c.restarts = true
	for _, id := range s.down {
		l := s.load[id]
		if !l.Since.IsZero() && (c.Since.IsZero() || l.Since.Before(c.Since)) {
			c.Since = l.Since
		}
	}
	first := s.load[s.down[0]]
	switch n := len(s.down); {
	case n == 1 && first.State == ShuttingDown:
		c.Title = fmt.Sprintf("Broker %d is shutting down", first.ID)
	case n == 1:
		c.Title = fmt.Sprintf("Broker %d is offline", first.ID)
	case n == len(s.load):
		c.Title = fmt.Sprintf("All %d brokers are offline", n)
		for _, l := range s.load { // that holds since the last one has failed
			if l.Since.After(c.Since) {
				c.Since = l.Since
			}
		}
	case first.Rack != "" && !slices.ContainsFunc(s.loads(), func(l Load) bool { return s.isDown(l.ID) != (l.Rack == first.Rack) }):
		c.Title = "Rack " + shorten(first.Rack, maxNamed) + " is offline"
		c.Details = append(c.Details, fmt.Sprintf("All of its %d brokers are offline, and no other one: check the power and the network of the rack.", n))
	case n <= maxNames:
		c.Title = upper(brokerNames(s.down)) + " are offline"
	default:
		c.Title = fmt.Sprintf("%d of %d brokers are offline", n, len(s.load))
	}
	if len(c.Details) == 0 && slices.ContainsFunc(s.down, s.onlySessionEnded) {
		c.Details = append(c.Details, "If the process of an offline broker still runs, check its connection to "+s.registry()+".")
	}
	s.addWaitingWrites(c, s.down)
	c.Details = append(c.Details, s.wereFull(s.down...)...)
	if len(s.down) == 1 && first.Replicas == 0 {
		s.emptyBroker(c, first)
	}
	if c.Effects.Offline == 0 && s.replaces(s.down...) && advances(s.d.Job) {
		c.Steps, c.restarts = []explain.Action{s.awaitJob(s.down...)}, false
	}
}

// addWaitingWrites adds the effects of brokers that are down, but still leaders or in ISRs. It reports whether there are any.
func (s *scan) addWaitingWrites(c *Cause, down []int32) bool {
	stuck, inSync := 0, 0
	for _, id := range down {
		l := s.load[id]
		if l.State == Suspected && s.d.BrokerState(id).May(brokerstate.Work) {
			stuck += l.Leaders
		}
		if l.State == Suspected || !s.online[id] {
			inSync = max(inSync, s.awaiting(id)) // brokers can have the same partitions
		}
	}
	switch {
	case stuck > 0:
		c.Impact = ClientErrors
		c.Effects.Unconfirmed = stuck
		c.Details = append(c.Details, "A leader that accepts no connections keeps "+phrase.Many(stuck, "partition")+
			" until its ZooKeeper session has expired.",
			"Until then, writes with acks=all fail or wait on at least "+phrase.Many(max(stuck, inSync), "partition")+".")
	case inSync > 0:
		if c.Impact == Unnoticed {
			c.Impact, c.summary = ClientErrors, c.Title+", and writes with acks=all wait."
		}
		until := "the controller has removed it"
		if slices.ContainsFunc(down, s.registered) {
			until = "its ZooKeeper session has expired"
		}
		c.Details = append(c.Details, "Where it is still in the ISR, writes with acks=all wait until "+until+".")
	case c.Impact == Unnoticed && s.allConfirmed():
		c.summary = c.Title + ". All partitions accept writes."
	}
	return stuck+inSync > 0
}

// registry names what a broker has to reach to be online.
func (s *scan) registry() string {
	if s.d.Controller.Kind == snapshot.KRaftController {
		return "the KRaft controllers"
	}
	return "ZooKeeper"
}

// notNeeded returns the step that comes before the start of the offline brokers, if no partition will need them: the repair of all their
// replicas goes on, or it has ended.
func (s *scan) notNeeded(c *Cause) (_ explain.Action, ok bool) {
	switch {
	case c.Kind != brokersOffline || !c.restarts || c.Impact != Unnoticed:
	case slices.ContainsFunc(s.down, func(id int32) bool { return !s.mayForget(id) || s.notInJob[id] }):
	case s.repairing && slices.ContainsFunc(s.down, func(id int32) bool { return s.replaceable[id] }):
		return awaitEnd, true
	case !s.d.Controller.Watching && !slices.ContainsFunc(s.down, func(id int32) bool { return s.load[id].Replicas > 0 }):
		return s.forgetStep(s.down[0], false), true
	}
	return explain.Action{}, false
}

// onlySessionEnded reports whether a broker with replicas has left ZooKeeper for no known reason.
func (s *scan) onlySessionEnded(id int32) bool {
	a := s.d.OfflineBroker(id)
	return s.load[id].Replicas > 0 && s.f.fullPaths(id) == "" && a != nil && !a.InOrder
}

// emptyBroker says when the warning about an offline broker without replicas ends.
func (s *scan) emptyBroker(c *Cause, l *Load) {
	a := s.d.OfflineBroker(l.ID)
	if a == nil || l.Since.IsZero() {
		c.Details = append(c.Details, "It has no replicas.")
		return
	}
	why := "a day after its failure"
	if c.Until = l.Since.Add(emptyFailed); a.InOrder {
		c.Until, why = l.Since.Add(emptyStopped), "an hour after its controlled shutdown"
	}
	lead := "This"
	if s.d.UnderBaton() {
		lead = fmt.Sprintf("If it was removed on purpose, run `baton forget-broker %d`. Otherwise this", l.ID)
	}
	c.Details = append(c.Details, fmt.Sprintf("It has no replicas. %s warning ends by itself at %s, %s.", lead, explain.Stamp(c.Until), why))
}

// allConfirmed reports whether all online brokers know the state of the partitions.
func (s *scan) allConfirmed() bool {
	for id, b := range s.f.Brokers {
		if !s.isDown(id) && (b.Pending > 0 || !b.Silent.IsZero()) {
			return false
		}
	}
	return true
}

// start is the step that starts a broker.
func (s *scan) start(g Gain) explain.Action {
	a := explain.Action{Do: s.f.makeRoomAndStart(g.Broker)}
	switch ends := s.f.Brokers[g.Broker].SessionEnds; {
	case s.load[g.Broker].State == ShuttingDown:
		a.Do += " when it has stopped"
	case !ends.IsZero(): // Kafka exits if it is still registered
		a.Do += " after " + clock(ends) + ", when its old ZooKeeper session has expired"
	case s.load[g.Broker].State == Suspected:
		a.Do += " when its old ZooKeeper session has expired"
	case len(s.down) > 1:
		a.Do += " first"
	}
	switch {
	case g.Leaders > 0:
		a.Then = "then " + phrase.Many(g.Leaders, "partition") + verb(g.Leaders, " has", " have") + " a leader again"
		if len(s.f.Losses) == 0 { // after a power failure, an intact disk lacks the end of its logs
			a.Then += ". If its disk is intact, no records are lost"
		}
		if g.Waiting > 0 {
			a.Then += ". Start the other offline brokers, too: they may have more records, so the election of " +
				phrase.Many(g.Waiting, "partition") + " waits for them for a limited time"
		} else if !s.d.UnderBaton() && len(s.down) > 1 {
			a.Then += ". Kafka's controller compares no logs, so it also elects a replica that has lost records"
		}
	case g.Writes > 0:
		a.Then = "when it has caught up, " + phrase.Many(g.Writes, "partition") + verb(g.Writes, " accepts", " accept") + " all writes again"
	}
	var forgotten []int32
	for _, d := range s.demands {
		if slices.Contains(d.brokers, g.Broker) {
			forgotten = append(forgotten, d.forgotten...)
		}
	}
	if len(forgotten) > 0 && s.d.UnderBaton() {
		if again := explain.ForgetAfterStart(slices.Min(forgotten)); a.Then == "" {
			a.Then = again
		} else {
			a.Then += ". " + upper(again)
		}
	}
	return a
}
