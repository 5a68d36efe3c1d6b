package elections

import (
	"slices"

	"baton/cluster"
	"baton/cluster/brokerstate"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// ElectLeaders starts the elections of a call. AnswerCalls replies. A call that names its leader has to be for exactly one partition. A
// call for all partitions queues only those that may need an election, so that a large cluster costs little.
func (le *LeaderElections) ElectLeaders(token uint64, c api.ElectLeaders) {
	if c.Candidate != nil && (c.All || len(c.Partitions) != 1) {
		le.env.Reply(token, api.ElectLeadersReply{Err: kerr.InvalidRequest})
		return
	}
	e := &election{kind: c.Type, named: c.Candidate, cause: causeCall, asker: api.Asked{Who: c.Who, Why: c.Why}, token: token, all: c.All,
		deadline: le.env.Now + max(c.Timeout, 0), hurryAt: le.env.HurryAt(c.Timeout)}
	if e.named != nil {
		e.cause = causeNamed
	}
	if c.All {
		le.env.Image.Each(func(t *cluster.Topic, p *cluster.Partition) {
			switch {
			case !p.Known || le.env.TopicDeletions.Queued(t): // these are not in the brokers' metadata
			case t.Held == "" && p.StateError() == "" && le.env.Scheduler.ChangeOf(p) == nil && le.notNeeded(e, p):
				e.unneeded++ // the reply omits it
			default:
				e.asked = append(e.asked, partition.ID{Topic: t.Name, Number: p.Number})
			}
		})
	} else {
		e.asked = slices.Compact(slices.SortedFunc(slices.Values(c.Partitions), partition.Compare))
	}
	e.queue, e.results = e.asked, make(map[partition.ID]*kernel.Rejection, len(e.asked))
	le.startElection(e)
	if e.electsPreferred() && !c.All {
		le.endDemotions(e)
	}
}

// endDemotions lets the brokers lead again that were stalled, are in sync, and are the preferred leaders of the partitions that an operator
// has named. A request for all partitions does not do that, because timers send those.
func (le *LeaderElections) endDemotions(e *election) {
	var ids []int32
	for _, id := range e.asked {
		if p := le.env.Image.Partition(id); p != nil && len(p.Assignment.Replicas) > 0 {
			b := p.Assignment.Replicas[0]
			if le.env.Image.BrokerState(b) == brokerstate.Demoted && p.State.ISR.Has(b) && !slices.Contains(ids, b) {
				ids = append(ids, b)
			}
		}
	}
	e.endsDemotion = true
	le.env.Stalls.EndDemotion(ids, func(string) { e.endsDemotion = false }) // after a failure, the result of each partition names `undrain`
}

// AnswerCalls answers the calls whose new leaders the brokers know, or whose deadline has passed, and ends elections that have all results.
// An election that is answered at its deadline stays open, and continues until it expires.
func (le *LeaderElections) AnswerCalls() {
	open := le.elections[:0]
	for _, e := range le.elections {
		if e.open() && le.env.Now >= e.expires {
			le.timeOut(e)
		}
		if e.token != 0 && !e.hurries && le.env.Now >= e.hurryAt {
			le.hurry(e)
		}
		le.answerElection(e)
		if e.open() || e.token != 0 && !e.answered {
			open = append(open, e)
			continue
		}
		le.noteResult(e)
		if e.done != nil {
			e.done()
		}
	}
	clear(le.elections[len(open):])
	le.elections = open
}

// hurry ends a call's waits for portions, and for brokers to confirm its leaders.
func (le *LeaderElections) hurry(e *election) {
	e.hurries = true
	for id, w := range le.work.All {
		if e.large && slices.Contains(w.elections, e) {
			le.env.Scheduler.Recheck(id)
		}
	}
}

// answerElection answers a call. Partitions without a result at the deadline get REQUEST_TIMED_OUT. Their elections continue, as with
// Kafka's controller.
func (le *LeaderElections) answerElection(e *election) {
	if e.token == 0 || e.answered || le.env.Now < e.deadline && (e.open() || !e.hurries && !le.delivered(e)) {
		return
	}
	e.answered = true
	reply := api.ElectLeadersReply{Results: make([]api.ElectionResult, 0, len(e.asked))}
	for _, id := range e.asked {
		switch why, settled := e.results[id]; {
		case !settled:
			reply.Results = append(reply.Results, api.ElectionResult{ID: id, Err: kerr.RequestTimedOut})
		case why == nil:
			reply.Results = append(reply.Results, api.ElectionResult{ID: id})
		case !e.all || why.Code != kerr.ElectionNotNeeded:
			reply.Results = append(reply.Results, api.ElectionResult{ID: id, Err: why.Code, Message: why.Text})
		}
	}
	le.env.Reply(e.token, reply)
}

// delivered reports whether all connected brokers know the new leaders. Brokers that do not respond delay it for at most ToldWait.
// Partitions that all brokers know are not checked again.
func (le *LeaderElections) delivered(e *election) bool {
	if len(e.undelivered) > 0 && le.env.Now-e.lastElected >= le.env.Settings.ToldWait {
		e.undelivered = nil
	}
	for n := len(e.undelivered); n > 0; n-- {
		if p := le.env.Image.Partition(e.undelivered[n-1]); p != nil && !le.env.Outbox.AllUpToDate(p) {
			return false
		}
		e.undelivered = e.undelivered[:n-1]
	}
	return true
}
