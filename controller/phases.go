package controller

import (
	"maps"
	"slices"
	"time"

	"baton/controller/api"
)

// Phases are the durations of an operation's phases, each from the trigger to the end of the phase. 0 means that there was no such phase.
type Phases struct {
	Trigger Trigger
	// Read: the cluster is loaded. Decide: the last write is decided. Write: ZooKeeper has acknowledged the last write.
	// FirstTold, LastTold: the first and the last broker have replied to a request with the new states.
	Read, Decide, Write, FirstTold, LastTold time.Duration
	Writes, Requests                         int
}

// Trigger is the cause of an operation that is timed.
type Trigger string

// The triggers.
const (
	TriggerClaim      Trigger = "claim"
	TriggerBrokerLost Trigger = "broker_lost"
	TriggerShutdown   Trigger = "controlled_shutdown"
	TriggerElections  Trigger = "elections"
)

// giveUpPhases is when an operation is reported as it is, because a broker may be unreachable for days.
const giveUpPhases = 5 * time.Minute

// phases times the operations of a term. The event loop passes every event with its plan. Later decisions, and those in steps, count for the
// latest operation. The writes of other calls do not count.
type phases struct {
	claim time.Time // when the term began
	works []*timed  // unfinished operations, the latest last
	// busy has the request in flight to each broker. After a claim, brokers that are not connected yet have an empty one.
	busy    map[int32]sent
	observe func(Phases)
}

// sent is the request in flight to a broker.
type sent struct {
	seq  uint64
	kind api.RequestKind
	at   time.Time
}

// timed is one operation.
type timed struct {
	Phases
	begun   time.Time
	open    []span         // the writes without a result
	more    bool           // the operation continues in later steps
	waits   map[int32]sent // when all writes have a result: brokers that may not have the new states yet
	written time.Time      // when ZooKeeper acknowledged the first write, or the cluster was loaded
}

// span is the range of sequence numbers of one plan's writes.
type span struct {
	first, last uint64
	left        int
}

func newPhases(began time.Time, observe func(Phases)) *phases {
	return &phases{claim: began, busy: map[int32]sent{}, observe: observe}
}

// triggerOf returns which operation an event with its plan starts, "" if none.
func triggerOf(ev api.Event, p *api.Plan) Trigger {
	switch ev := ev.(type) {
	case api.Claimed:
		return TriggerClaim
	case api.BrokersChanged:
		if slices.ContainsFunc(p.Channels, func(c api.ChannelChange) bool { return c.Close }) {
			return TriggerBrokerLost
		}
	case api.PreferredRequested:
		return TriggerElections
	case api.Call:
		switch ev.Body.(type) {
		case api.ControlledShutdown:
			return TriggerShutdown
		case api.ElectLeaders:
			return TriggerElections
		}
	}
	return ""
}

// step processes an event that arrived at came, and its plan.
func (p *phases) step(ev api.Event, came, now time.Time, plan *api.Plan) {
	trigger := triggerOf(ev, plan)
	_, call := ev.(api.Call)
	switch {
	case trigger == TriggerClaim:
		p.works = append(p.works, &timed{Phases: Phases{Trigger: trigger, Read: came.Sub(p.claim)}, begun: p.claim, written: now})
		for _, c := range plan.Channels {
			p.busy[c.Broker.ID] = sent{}
		}
	case trigger != "" && (len(plan.Writes) > 0 || plan.Again):
		p.works = append(p.works, &timed{Phases: Phases{Trigger: trigger}, begun: came})
	}
	if len(p.works) == 0 && len(plan.Requests) == 0 && len(p.busy) == 0 {
		return
	}
	p.answered(ev, now)
	if n := len(p.works); n > 0 && (trigger != "" || !call) {
		p.works[n-1].decided(plan, now)
	}
	for _, c := range plan.Channels {
		if c.Close {
			delete(p.busy, c.Broker.ID)
		}
	}
	for _, r := range plan.Requests {
		p.busy[r.Broker] = sent{r.Seq, r.Kind, now}
		for _, w := range p.works {
			w.Requests++
		}
	}
	kept := p.works[:0]
	for _, w := range p.works {
		done := w.done(p.busy)
		if !done && now.Sub(w.begun) < giveUpPhases {
			kept = append(kept, w)
			continue
		}
		if done {
			w.LastTold = now.Sub(w.begun)
		}
		if w.Writes > 0 || w.Trigger == TriggerClaim {
			p.observe(w.Phases)
		}
	}
	clear(p.works[len(kept):])
	p.works = kept
}

// underWay reports whether there is an unfinished operation that started after a time.
func (p *phases) underWay(after time.Time) bool {
	return slices.ContainsFunc(p.works, func(w *timed) bool { return w.begun.After(after) })
}

// answered processes the replies of ZooKeeper and the brokers.
func (p *phases) answered(ev api.Event, now time.Time) {
	switch ev := ev.(type) {
	case api.Committed:
		for _, w := range p.works {
			w.wrote(ev.Results, now)
		}
	case api.ChannelDown:
		delete(p.busy, ev.Broker)
	case api.BrokerReplied:
		r := p.busy[ev.Broker]
		if r.seq != ev.Seq {
			return
		}
		delete(p.busy, ev.Broker)
		for _, w := range p.works {
			if w.FirstTold == 0 && r.kind == api.LeaderAndISR && !w.written.IsZero() && !r.at.Before(w.written) {
				w.FirstTold = now.Sub(w.begun)
			}
		}
	}
}

// decided adds the writes of a plan. The brokers to wait for are determined again after them.
func (w *timed) decided(plan *api.Plan, now time.Time) {
	w.more = plan.Again
	if w.Trigger == TriggerClaim && w.Decide == 0 {
		w.Decide = now.Sub(w.begun)
	}
	if len(plan.Writes) == 0 {
		return
	}
	w.waits = nil
	w.Decide = now.Sub(w.begun)
	w.Writes += len(plan.Writes)
	s := span{plan.Writes[0].Seq, plan.Writes[0].Seq, len(plan.Writes)}
	for _, x := range plan.Writes {
		s.first, s.last = min(s.first, x.Seq), max(s.last, x.Seq)
	}
	w.open = append(w.open, s)
}

// wrote counts the results that belong to the operation's writes.
func (w *timed) wrote(results []api.Result, now time.Time) {
	for _, r := range results {
		for i := range w.open {
			if s := &w.open[i]; r.Seq >= s.first && r.Seq <= s.last {
				if s.left--; s.left == 0 {
					w.open = append(w.open[:i], w.open[i+1:]...)
				}
				w.Write = now.Sub(w.begun)
				if w.written.IsZero() {
					w.written = now
				}
				break
			}
		}
	}
}

// done reports whether all writes have a result, and every broker that had a request in flight then has replied to all its requests.
func (w *timed) done(busy map[int32]sent) bool {
	if len(w.open) > 0 || w.more {
		return false
	}
	if w.waits == nil {
		w.waits = maps.Clone(busy)
	}
	for b := range w.waits {
		if _, is := busy[b]; !is {
			delete(w.waits, b)
		}
	}
	return len(w.waits) == 0
}
