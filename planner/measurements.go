package planner

import (
	"maps"
	"slices"

	"baton/cluster"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/partition"
	"baton/recovery"
)

// measurements is the log measurements that brokers have not answered yet.
type measurements struct {
	base
	unanswered map[uint64]*measurement // the measurements in progress, by token
}

func (ms *measurements) reset(m *Machine) {
	*ms = measurements{base: base{m}, unanswered: map[uint64]*measurement{}}
}

// Measured answers a Measure. A log that it leaves out counts as not answered.
type Measured struct {
	Token uint64
	Logs  []MeasuredLog
}

func (Measured) event() {}

// MeasuredLog is the result for one replica's log. If it could not be measured, Log is nil and Silent says why.
type MeasuredLog struct {
	Broker int32
	ID     partition.ID
	Log    *recovery.Log
	Silent string
	// Parted is the diverging offset: up to it, the log has the same records as that of AskedLog.Leader.
	Parted int64
	// WasSent: the broker's process was sent a leader of the partition, and Sent is that leader's epoch. A process that has just started was
	// sent none.
	WasSent bool
	Sent    epoch.Leader
	// Newer is the leader epoch of the last record, if it is above AskedLog.Epoch, as after ZooKeeper was restored from an older copy. Then Log is nil.
	Newer epoch.Leader
	// High is the replica's own high watermark. Records below it were committed.
	High int64
	// GrownTo is the last end of a log that has grown during the measurement, as on a busy partition. Then Log is nil.
	GrownTo int64
	// Leads: the log has grown, and the broker leads the partition in the epoch Sent. For other logs this is not known.
	Leads bool
	// LeastLost is how many committed records were lost, at least, when AskedLog.Leader was elected.
	LeastLost int64
	// Committed is the last known high watermark of the partition, nil if none is known. CommittedAge is how long before the measurement its
	// leader was asked for it, 0 if that is not known.
	Committed    *recovery.HighWatermark
	CommittedAge Millis
}

// candidateOf returns the log as package recovery compares it. e is the broker epoch of the registration that was asked.
func candidateOf(l *MeasuredLog, e epoch.Broker) recovery.Candidate {
	c := recovery.Candidate{ID: l.Broker, Epoch: e, Silent: l.Silent}
	if l.Log != nil {
		log := *l.Log // a copy, so that it does not keep the whole measurement in memory
		c.Log = &log
	}
	return c
}

// logsByPartition groups answers, and keeps their order.
func logsByPartition(logs []MeasuredLog) map[partition.ID][]MeasuredLog {
	out := map[partition.ID][]MeasuredLog{}
	for _, l := range logs {
		out[l.ID] = append(out[l.ID], l)
	}
	return out
}

// Measure asks online brokers what the logs of their replicas contain. Exactly one Measured with the same Token answers it. Logs that are not
// measured Within that time count as not answered. Both the code that asks the brokers and the machine check the time.
type Measure struct {
	Token  uint64 // unique during the machine's life
	Asks   []Ask  // one for each broker
	Within Millis
}

// Ask is the question to one broker.
type Ask struct {
	Broker cluster.Broker // the registration that is asked
	Logs   []AskedLog
}

// AskedLog is one replica's log. None of its records has a leader epoch above Epoch. If Leader is not nil, it leads in that epoch, and the log
// is compared with the leader's.
type AskedLog struct {
	ID     partition.ID
	Epoch  epoch.Leader
	Leader *cluster.Broker
}

// measurement is a Measure that has not been answered.
type measurement struct {
	measure Measure
	until   Millis
	then    func([]MeasuredLog)
}

const (
	// noAnswer is the reason for logs that were not answered in time.
	noAnswer = "no answer in time"
	// measureGrace is how much longer than Within the machine waits, because the answer comes through the queue.
	measureGrace Millis = 2_000
)

// measure asks brokers for logs. then is called once, with one entry for each log, in the order of asks. It has to check itself what has changed
// since the question. If the role is lost, it is not called.
func (ms *measurements) measure(asks []Ask, within Millis, then func([]MeasuredLog)) {
	ms.m.seq++
	q := Measure{Token: ms.m.seq, Asks: asks, Within: within}
	ms.unanswered[q.Token] = &measurement{measure: q, until: ms.m.now + within + measureGrace, then: then}
	ms.m.plan.Measures = append(ms.m.plan.Measures, q)
}

// asksOf returns the questions for the logs of each broker, without brokers that are offline.
func (ms *measurements) asksOf(logs map[int32][]AskedLog) (asks []Ask) {
	for _, id := range ordered.Keys(logs) {
		if b := ms.m.image.Broker(id); b != nil {
			asks = append(asks, Ask{Broker: *b, Logs: logs[id]})
		}
	}
	return asks
}

// measured handles the answer to a Measure.
func (ms *measurements) measured(e Measured) {
	q := ms.unanswered[e.Token]
	if q == nil {
		return // from before the claim, or timed out
	}
	delete(ms.unanswered, e.Token)
	q.then(q.complete(e.Logs))
}

// complete puts answers into the order of the questions, and adds those that are missing.
func (q *measurement) complete(logs []MeasuredLog) (out []MeasuredLog) {
	if q.answers(logs) {
		return logs
	}
	type key struct {
		broker int32
		id     partition.ID
	}
	answered := make(map[key]MeasuredLog, len(logs))
	for _, l := range logs {
		answered[key{l.Broker, l.ID}] = l
	}
	for _, a := range q.measure.Asks {
		for _, l := range a.Logs {
			got, ok := answered[key{a.Broker.ID, l.ID}]
			if !ok {
				got = MeasuredLog{Broker: a.Broker.ID, ID: l.ID, Silent: noAnswer}
			}
			out = append(out, got)
		}
	}
	return out
}

// answers reports whether logs has the answer to each question at the question's place. That is so when every broker has answered.
func (q *measurement) answers(logs []MeasuredLog) bool {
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

// tick ends measurements that have timed out.
func (ms *measurements) tick() {
	for _, token := range slices.Sorted(maps.Keys(ms.unanswered)) {
		if ms.m.now >= ms.unanswered[token].until {
			ms.measured(Measured{Token: token})
		}
	}
}
