package kernel

import (
	"maps"
	"slices"

	"baton/controller/api"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/partition"
	"baton/partition/unclean"
)

// Measurements is the log measurements that brokers have not answered yet.
type Measurements struct {
	base
	unanswered map[uint64]*measurement // the measurements in progress, by token
}

func (ms *Measurements) Reset(ctx *Context) {
	*ms = Measurements{base: base{ctx: ctx}, unanswered: map[uint64]*measurement{}}
}

// CandidateOf returns the log as package unclean compares it. e is the broker epoch of the registration that was asked.
func CandidateOf(l *api.MeasuredLog, e epoch.Broker) unclean.Candidate {
	c := unclean.Candidate{ID: l.Broker, Epoch: e, Silent: l.Silent, History: l.LeaderEpochs(), High: l.High}
	if l.Log != nil {
		log := *l.Log // a copy, so that it does not keep the whole measurement in memory
		c.Log = &log
	}
	return c.WithSample(l.Committed)
}

// LogsByPartition groups answers, and keeps their order.
func LogsByPartition(logs []api.MeasuredLog) map[partition.ID][]api.MeasuredLog {
	out := map[partition.ID][]api.MeasuredLog{}
	for _, l := range logs {
		out[l.ID] = append(out[l.ID], l)
	}
	return out
}

// measurement is a Measure that has not been answered.
type measurement struct {
	measure api.Measure
	until   api.Millis
	then    func([]api.MeasuredLog)
}

const (
	// NoAnswer is the reason for logs that were not answered in time.
	NoAnswer = "no answer in time"
	// measureGrace is how much longer than Within the machine waits, because the answer comes through the queue.
	measureGrace api.Millis = 2_000
)

// Measure asks brokers for logs. then is called once, with one entry for each log, in the order of asks. It has to check itself what has
// changed since the question. If the role is lost, it is not called.
func (ms *Measurements) Measure(asks []api.Ask, within api.Millis, then func([]api.MeasuredLog)) {
	ms.ctx.Seq++
	q := api.Measure{Token: ms.ctx.Seq, Asks: asks, Within: within}
	ms.unanswered[q.Token] = &measurement{measure: q, until: ms.ctx.Now + within + measureGrace, then: then}
	ms.ctx.Plan.Measures = append(ms.ctx.Plan.Measures, q)
}

// AsksOf returns the questions for the logs of each broker, without brokers that are offline.
func (ms *Measurements) AsksOf(logs map[int32][]api.AskedLog) (asks []api.Ask) {
	for _, id := range ordered.Keys(logs) {
		if b := ms.ctx.Image.Broker(id); b != nil {
			asks = append(asks, api.Ask{Broker: *b, Logs: logs[id]})
		}
	}
	return asks
}

// Measured handles the answer to a Measure.
func (ms *Measurements) Measured(e api.Measured) {
	q := ms.unanswered[e.Token]
	if q == nil {
		return // from before the claim, or timed out
	}
	delete(ms.unanswered, e.Token)
	q.then(q.complete(e.Logs))
}

// complete puts answers into the order of the questions, and adds those that are missing. Callers find an answer by the index of its
// question.
func (q *measurement) complete(logs []api.MeasuredLog) (out []api.MeasuredLog) {
	if q.answers(logs) {
		return logs
	}
	type key struct {
		broker int32
		id     partition.ID
	}
	answered := make(map[key]api.MeasuredLog, len(logs))
	for _, l := range logs {
		answered[key{l.Broker, l.ID}] = l
	}
	for _, a := range q.measure.Asks {
		for _, l := range a.Logs {
			got, ok := answered[key{a.Broker.ID, l.ID}]
			if !ok {
				got = api.MeasuredLog{Broker: a.Broker.ID, ID: l.ID, Silent: NoAnswer}
			}
			out = append(out, got)
		}
	}
	return out
}

// answers reports whether logs has the answer to each question at the question's place. That is so when every broker has answered.
func (q *measurement) answers(logs []api.MeasuredLog) bool {
	n := 0
	for _, a := range q.measure.Asks {
		for _, l := range a.Logs {
			if n == len(logs) || logs[n].Broker != a.Broker.ID || logs[n].ID != l.ID {
				return false
			}
			n++
		}
	}
	return n == len(logs)
}

// Tick ends measurements that have timed out.
func (ms *Measurements) Tick() {
	for _, token := range slices.Sorted(maps.Keys(ms.unanswered)) {
		if ms.ctx.Now >= ms.unanswered[token].until {
			ms.Measured(api.Measured{Token: token})
		}
	}
}
