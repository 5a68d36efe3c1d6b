package outbox

import "baton/internal/clock"

// A broker whose host has died stays registered until its session expires, and an idle connection does not show that. Only an answer to a
// new request proves that it runs. Any request will do. If none is pending, the broker is sent an UpdateMetadata without partitions, for
// which it copies no metadata.

// probes is what a broker has been asked, and has answered, as numbers of requests.
type probes struct {
	wantedFrom   uint64 // it has to answer this request, or a later one
	lastAnswered uint64
}

// Probe makes sure that a broker is sent a request whose number is higher than seq.
func (qs *queues) Probe(broker int32, seq uint64) {
	if q := qs.byBroker[broker]; q != nil {
		q.wantedFrom = max(q.wantedFrom, seq+1)
	}
}

// HasAnsweredAfter reports whether a broker is connected, and has accepted a request whose number is higher than seq. In a machine that
// only answers questions, brokers have no queue, and count as answering.
func (qs *queues) HasAnsweredAfter(broker int32, seq uint64) bool {
	q := qs.byBroker[broker]
	return q == nil || q.up && q.lastAnswered > seq
}

// HasAnsweredWithin reports whether a broker is connected, and has accepted its last request no longer ago than age.
func (qs *queues) HasAnsweredWithin(broker int32, age clock.Millis) bool {
	q := qs.byBroker[broker]
	return q != nil && q.up && !q.repeats && qs.now-q.answeredAt <= age
}

// IsProbed reports whether a broker has yet to answer a request that Probe has asked for.
func (qs *queues) IsProbed(broker int32) bool {
	return qs.Registered(broker) && qs.byBroker[broker].needsProbe()
}

func (p *probes) needsProbe() bool { return p.lastAnswered < p.wantedFrom }
