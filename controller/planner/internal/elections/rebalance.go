package elections

import (
	"fmt"

	"baton/cluster/brokerstate"
	"baton/cluster/news"
	"baton/controller/api"
	"baton/internal/ordered"
	"baton/internal/rate"
	"baton/partition"
)

// FirstRebalance is how long after a claim the first run begins.
const FirstRebalance api.Millis = 5_000

// rebalance is the auto leader rebalance. From time to time it checks all partitions, in slices, and elects the preferred leaders of
// brokers that lead too few of the partitions whose preferred leader they are.
type rebalance struct {
	next     api.Millis // when the next run begins, counted from the end of the previous one
	phase    rebalancePhase
	topics   []string // the topics that this run has not checked yet
	byBroker map[int32]*balance
	pace     rate.Limiter[api.Millis] // limits the elections of this run
	// recheckAt is when the first broker may have settled that gets no leaders in this run, 0: there is none.
	recheckAt api.Millis
}

// rebalancePhase is how far a run of the auto leader rebalance is.
type rebalancePhase int

const (
	idle     rebalancePhase = iota // the next run has not begun
	counting                       // each step counts the partitions of some topics
	electing                       // its election is open, and ends the run
)

// balance is the result for one broker.
type balance struct {
	preferred int            // partitions whose preferred leader it is
	notLed    []partition.ID // partitions whose preferred leader it is, but which it does not lead
}

// recheckBy makes the next run begin at the given time, or before.
func (r *rebalance) recheckBy(at api.Millis) {
	if r.recheckAt == 0 || at < r.recheckAt {
		r.recheckAt = at
	}
}

// IntervalChanged makes the next run of the auto leader rebalance begin within the new interval.
func (le *LeaderElections) IntervalChanged() {
	le.balance.next = min(le.balance.next, le.env.Now+le.env.Settings.RebalanceEvery)
}

// rebalanceTick begins a run when it is due, and none is open. It only lists the topics: RebalanceStep counts them in slices, so that a
// large cluster delays no election.
func (le *LeaderElections) rebalanceTick() {
	r := &le.balance
	if !le.env.Settings.AutoRebalance || le.env.BrokerSettings.Unknown() || r.phase != idle || le.env.Now < r.next {
		return
	}
	r.phase, r.byBroker, r.pace = counting, map[int32]*balance{}, rate.New(le.env.Now, 1)
	for _, t := range le.env.Image.Topics() {
		r.topics = append(r.topics, t.Name)
	}
}

// RebalanceStep counts the partitions of some topics for a run of the auto leader rebalance, so that no step takes long. After the last
// topic it starts the election, even an empty one, because its end sets the time of the next run.
func (le *LeaderElections) RebalanceStep() {
	r := &le.balance
	if r.phase != counting {
		return
	}
	for looked := 0; len(r.topics) > 0; {
		if looked >= maxChecked {
			le.env.Plan.Again = true
			return
		}
		looked += le.countPreferred(r.topics[0])
		r.topics = r.topics[1:]
	}
	e := &election{kind: api.Preferred, cause: causeBalance, automatic: true, twoEpochs: true, queue: le.unbalanced()}
	e.done = func() {
		next := le.env.Now + le.env.Settings.RebalanceEvery
		if r.recheckAt > 0 {
			next = min(next, max(le.env.Now, r.recheckAt))
		}
		le.balance = rebalance{next: next}
	}
	r.phase, r.byBroker = electing, nil
	le.startElection(e)
}

// countPreferred counts a topic's partitions by preferred leader, and returns how many there are. The result only limits the work of a
// step, so a deleted topic counts as one.
func (le *LeaderElections) countPreferred(topic string) int {
	t := le.env.Image.Topic(topic)
	if t == nil || le.env.TopicDeletions.Queued(t) {
		return 1
	}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		if len(p.Assignment.Replicas) == 0 {
			continue
		}
		first := p.Assignment.Replicas[0]
		h := le.balance.byBroker[first]
		if h == nil {
			h = &balance{}
			le.balance.byBroker[first] = h
		}
		h.preferred++
		if p.Known && p.State.Leader != first {
			h.notLed = append(h.notLed, partition.ID{Topic: topic, Number: p.Number})
		}
	}
	return len(t.Partitions)
}

// unbalanced returns the partitions whose preferred leader has to be elected. It chooses brokers that have settled and whose share of
// partitions with another leader is above the limit, and partitions for which the election would succeed.
func (le *LeaderElections) unbalanced() []partition.ID {
	var ids []partition.ID
	for _, b := range ordered.Keys(le.balance.byBroker) {
		h := le.balance.byBroker[b]
		if len(h.notLed)*100 <= h.preferred*le.env.Settings.RebalancePercent {
			continue
		}
		if le.env.Image.Broker(b) == nil || !le.env.Image.BrokerState(b).May(brokerstate.Lead) {
			continue
		}
		if why, again := le.unsettled(b); why != "" {
			le.balance.recheckBy(again)
			le.env.Note(api.Note{Kind: api.NoteElections, Broker: b, About: &news.About{Cause: causeBalance},
				Text: fmt.Sprintf("auto leader rebalance: broker %d is the preferred leader of %d partitions "+
					"and does not lead %d of them; it has to wait: %s",
					b, h.preferred, len(h.notLed), why)})
			continue
		}
		before := len(ids)
		for _, id := range h.notLed {
			if p := le.env.Image.Partition(id); p != nil && p.StateError() == "" && le.env.Image.ReplicaStatus(p, b) == partition.Alive &&
				p.State.ISR.Has(b) && !p.Gaps().Has(b) && le.env.Image.BrokerState(b).May(brokerstate.GetLeaders) {
				ids = append(ids, id)
			}
		}
		if n := len(ids) - before; n > 0 {
			le.env.Note(api.Note{Kind: api.NoteElections, Broker: b, About: &news.About{Cause: causeBalance},
				Text: fmt.Sprintf("auto leader rebalance: broker %d is the preferred leader of %d partitions "+
					"and does not lead %d of them; electing it for %d",
					b, h.preferred, len(h.notLed), n)})
		}
	}
	return ids
}
