package planner

import (
	"slices"

	"baton/cluster"
	"baton/internal/brokerstate"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// ElectLeaders is a request for preferred or unclean elections (API key 43).
type ElectLeaders struct {
	Type       ElectionType
	Partitions []partition.ID
	All        bool // elect in all partitions; the reply omits those that need no election
	Timeout    Millis
	Who, Why   string // the client or operator and the reason, empty if unknown; for the journal
	// Candidate is the requested leader, for a request with one partition. If it is nil, the type determines the leader.
	Candidate *Candidate
}

func (ElectLeaders) call() {}

// ElectLeadersReply has one entry for each requested partition, sorted. Err is set if the request is invalid, or if this Baton is not the active
// controller.
type ElectLeadersReply struct {
	Err     *kerr.Error
	Results []ElectionResult
}

func (ElectLeadersReply) reply() {}

// ElectionResult is the result for one partition. Err is nil if it has a new leader.
type ElectionResult struct {
	ID      partition.ID
	Err     *kerr.Error
	Message string // explains Err, may be empty
}

// electLeaders starts the elections of a call.
func (le *leaderElections) electLeaders(token uint64, c ElectLeaders) {
	if c.Candidate != nil && (c.All || len(c.Partitions) != 1) {
		le.m.reply(token, ElectLeadersReply{Err: kerr.InvalidRequest})
		return
	}
	e := &election{kind: c.Type, named: c.Candidate, cause: causeCall, asker: Asked{Who: c.Who, Why: c.Why}, token: token, all: c.All, deadline: le.m.now + max(c.Timeout, 0)}
	if e.named != nil {
		e.cause = causeNamed
	}
	if c.All {
		le.m.image.Each(func(t *cluster.Topic, p *cluster.Partition) {
			switch {
			case !p.Known || le.m.topicDeletions.queued(t): // these are not in the brokers' metadata
			case t.Held == "" && p.StateError() == "" && le.m.scheduler.changeOf(p) == nil && le.notNeeded(e, p):
				e.unneeded++ // the reply omits it
			default:
				e.asked = append(e.asked, partition.ID{Topic: t.Name, Number: p.Number})
			}
		})
	} else {
		e.asked = slices.Compact(slices.SortedFunc(slices.Values(c.Partitions), partition.Compare))
	}
	e.queue, e.results = e.asked, make(map[partition.ID]*refusal, len(e.asked))
	le.startElection(e)
	if e.electsPreferred() && !c.All {
		le.endDemotions(e)
	}
}

// endDemotions lets the brokers lead again that were stalled, are in sync, and are the preferred leaders of the partitions that an operator
// has named. A request for all partitions does not do that, because timers send those.
func (le *leaderElections) endDemotions(e *election) {
	var ids []int32
	for _, id := range e.asked {
		if p := le.m.image.Partition(id); p != nil && len(p.Assignment.Replicas) > 0 {
			b := p.Assignment.Replicas[0]
			if le.m.image.BrokerState(b) == brokerstate.Demoted && p.State.ISR.Has(b) && !slices.Contains(ids, b) {
				ids = append(ids, b)
			}
		}
	}
	e.restoring = true
	le.m.stalls.restore(ids, func(string) { e.restoring = false }) // after a failure, the result of each partition names `undrain`
}

// answerCalls answers the calls whose new leaders the brokers know, or whose deadline has passed, and ends elections that have all results.
func (le *leaderElections) answerCalls() {
	open := le.elections[:0]
	for _, e := range le.elections {
		if e.open() && le.m.now >= e.expires {
			le.timeOut(e)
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

// answerElection answers a call. Partitions without a result at the deadline get REQUEST_TIMED_OUT. Their elections continue, as with Kafka's
// controller.
func (le *leaderElections) answerElection(e *election) {
	if e.token == 0 || e.answered || le.m.now < e.deadline && (e.open() || !le.delivered(e)) {
		return
	}
	e.answered = true
	reply := ElectLeadersReply{Results: make([]ElectionResult, 0, len(e.asked))}
	for _, id := range e.asked {
		switch why, settled := e.results[id]; {
		case !settled:
			reply.Results = append(reply.Results, ElectionResult{ID: id, Err: kerr.RequestTimedOut})
		case why == nil:
			reply.Results = append(reply.Results, ElectionResult{ID: id})
		case !e.all || why.code != kerr.ElectionNotNeeded:
			reply.Results = append(reply.Results, ElectionResult{ID: id, Err: why.code, Message: why.text})
		}
	}
	le.m.reply(e.token, reply)
}

// delivered reports whether all connected brokers know the new leaders. Brokers that do not respond delay it for at most ToldWait. Partitions that all
// brokers know are not checked again.
func (le *leaderElections) delivered(e *election) bool {
	if len(e.undelivered) > 0 && le.m.now-e.lastElected >= le.m.settings.ToldWait {
		e.undelivered = nil
	}
	for n := len(e.undelivered); n > 0; n-- {
		if p := le.m.image.Partition(e.undelivered[n-1]); p != nil && !le.m.outbox.AllUpToDate(p) {
			return false
		}
		e.undelivered = e.undelivered[:n-1]
	}
	return true
}
