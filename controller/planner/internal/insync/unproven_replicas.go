package insync

import (
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/internal/backoff"
	"baton/internal/waits"
	"baton/isr"
	"baton/partition"
)

// AlterPartition in ZooKeeper clusters does not say which broker epoch of a follower the leader means: before v3 there is no field, and in
// v3 brokers send -1. So a request may be about a follower before its restart, in which it has lost records (KIP-903). After a broker has
// registered, its replicas are unproven: a request that arrives now does not add them to an ISR. This ends
//   - when a request from before the restart would have arrived (provenAt), or
//   - with a new leader epoch, in which the follower has not fetched before its restart.
//
// A leader repeats a rejected request at the next fetch of the follower, which may be a few milliseconds later, and logs each rejection. So
// the answer is delayed, and has the current state instead of an error. Then the leader makes a new request, which counts.

const (
	// lateRequest is how long, in milliseconds, a leader's request may take until it arrives. While an answer is delayed, the leader's next
	// request waits as well.
	lateRequest api.Millis = waits.LateISRChangeMS
	// brokerStart is the least time between the start of a broker's process and its registration.
	brokerStart api.Millis = 1000
	// maxResponseDelay is how long an answer is delayed at most. The leader sends no other ISR changes in that time.
	maxResponseDelay api.Millis = waits.DelayedISRChangeMS
)

// unprovenReplicas are the replicas of one broker that may not join an ISR before provenAt.
type unprovenReplicas struct {
	slots    cluster.Slots
	provenAt api.Millis
}

// provenAt returns when the replicas of a broker that registers now are no longer unproven. offline is what is known of its time offline.
// Until then a leader's request to add one of them to an ISR may be about the broker's previous process, which may have had more records.
func (ic *ISRChanges) provenAt(offline api.Away) api.Millis {
	switch _, claims := ic.env.Event.(api.Claimed); {
	case claims: // leaders repeat the requests that no controller has answered
		return ic.env.Now + lateRequest
	case offline.Leaving: // after a controlled shutdown, the session is closed last
		return min(offline.At+lateRequest, ic.env.Now+lateRequest-brokerStart)
	}
	return ic.env.Now + lateRequest - brokerStart
}

// BrokerRegistered marks the replicas of a broker as unproven, except those with a leader epoch that was written while it was disconnected.
func (ic *ISRChanges) BrokerRegistered(b int32, offline api.Away) {
	u := &unprovenReplicas{ic.env.Image.HostedBy(b).Clone(), ic.provenAt(offline)}
	if missed := ic.missedEpochs[b]; missed != nil {
		u.slots.RemoveAll(missed)
		delete(ic.missedEpochs, b)
	}
	ic.unproven[b] = u
}

// BrokerConnected is called when a broker can be sent the leader epochs that it has missed.
func (ic *ISRChanges) BrokerConnected(b int32) { delete(ic.missedEpochs, b) }

// BrokerOffline answers the delayed requests that would add the broker, because their leaders' writes wait for it.
func (ic *ISRChanges) BrokerOffline(b int32) {
	delete(ic.unproven, b)
	ic.AnswerDelayed(b)
}

// NewEpoch notes that ZooKeeper has acknowledged a new leader epoch of the partition. Requests from before a restart have an older epoch,
// so the replicas are proven. So is that of a disconnected broker when it registers, because its old process has never learned this epoch.
func (ic *ISRChanges) NewEpoch(p *cluster.Partition) {
	for _, b := range p.Assignment.Replicas {
		if u := ic.unproven[b]; u != nil {
			u.slots.Remove(p.Slot())
		}
		if !ic.env.Outbox.Connected(b) {
			if ic.missedEpochs[b] == nil {
				ic.missedEpochs[b] = &cluster.Slots{}
			}
			ic.missedEpochs[b].Add(p.Slot())
		}
	}
}

// unprovenAmong returns the unproven brokers that a request adds to the ISR. It is called when the request arrives, because waiting does
// not make the request newer.
func (ic *ISRChanges) unprovenAmong(p *cluster.Partition, it *alterItem) isr.Set {
	return it.req.ISR.Filter(func(b int32) bool {
		u := ic.unproven[b]
		return p != nil && !p.State.ISR.Has(b) && u != nil && ic.env.Now < u.provenAt && u.slots.Has(p.Slot())
	})
}

// delayResponse reports whether the answer to a request that adds an unproven replica has to wait. It does not if the request also removes
// a replica: the leader acknowledges no writes until it knows that.
func (ic *ISRChanges) delayResponse(p *cluster.Partition, it *alterItem) bool {
	if it.delayed || it.call.shrinks {
		return false
	}
	it.delayed = true
	until := ic.env.Now
	for _, b := range it.req.ISR {
		if u := ic.unproven[b]; u != nil && !ic.proven(p, it, b) {
			until = max(until, min(u.provenAt, ic.env.Now+maxResponseDelay))
		}
	}
	ic.delayedResponses = append(ic.delayedResponses, delayedResponse{it, until})
	return true
}

// delayedResponse is a request whose answer is delayed.
type delayedResponse struct {
	*alterItem
	until api.Millis
}

// AnswerDelayed answers the requests that were delayed for long enough, and all that would add a broker which has ended: its leaders wait
// for it.
func (ic *ISRChanges) AnswerDelayed(ended int32) {
	if len(ic.delayedResponses) == 0 {
		return
	}
	var due []*alterItem
	rest := ic.delayedResponses[:0]
	for _, d := range ic.delayedResponses {
		if d.until <= ic.env.Now || d.req.ISR.Has(ended) {
			due = append(due, d.alterItem)
		} else {
			rest = append(rest, d)
		}
	}
	clear(ic.delayedResponses[len(rest):])
	ic.delayedResponses = rest
	for _, it := range due {
		ic.alter(it)
	}
}

// proven reports whether a request may add a broker, considering the broker's restarts.
func (ic *ISRChanges) proven(p *cluster.Partition, it *alterItem, b int32) bool {
	return p.State.ISR.Has(b) || !it.unproven.Has(b) && !ic.env.Image.RegisteredAfter(it.registrationCount, b)
}

// addsStopping reports whether a request adds a broker that is shutting down, or has just done so. It follows for a moment what it has led
// until then. Its leader then gets the current state instead of an error, too, but at once: until it has the answer, writes with acks=all
// wait for the broker.
func (ic *ISRChanges) addsStopping(p *cluster.Partition, it *alterItem) bool {
	return it.call.version > 0 && slices.ContainsFunc(it.req.ISR, func(b int32) bool {
		last, offline := ic.env.OfflineBrokers[b]
		return !p.State.ISR.Has(b) && (ic.env.Image.ShuttingDown(b) || offline && last.Leaving && ic.env.Now < last.At+lateRequest)
	})
}

// fenceStale handles leaders up to Kafka 3.1. If such a leader gets an error code for its AlterPartition, it never withdraws the request.
// So the partition gets a new leader epoch. The request then belongs to an older epoch, and is answered accordingly. It reports false, and
// withdraws its wish for an epoch, if no write has begun. The caller then has to answer the item.
func (ic *ISRChanges) fenceStale(it *alterItem) (done bool) {
	due := ic.env.Scheduler.NeededEpoch(it.id) // a new epoch that is needed for another reason has the same effect
	if due == "" {
		ic.env.Scheduler.NeedEpoch(it.id, partition.Refence)
	}
	ic.env.Decide(it.id)
	if ic.env.Scheduler.ChangeOf(ic.env.Image.Partition(it.id)) == nil {
		if due == "" {
			ic.env.Scheduler.EpochRaised(it.id)
		}
		return false
	}
	ic.wait(it)
	return true
}

// fencePause limits how often fenceIneligible may raise the leader epoch of a partition.
type fencePause struct{ next, wait api.Millis }

// fenceBackoff gives the wait of each fencePause of a partition.
var fenceBackoff = backoff.Doubling[api.Millis]{First: 2_000, Max: 16_000}

// fenceIneligible calls fenceStale if a request adds a broker that may not join the ISR. That broker may have lost its ZooKeeper session
// and still fetch. Until there is a new leader epoch, a leader up to Kafka 3.1 counts all replicas that it has asked for as in sync. If
// that follower then stops, the leader acknowledges no more writes with acks=all.
//
// The leader sends the same request again after the follower's next fetch. So a partition gets a new epoch for this reason only every few
// seconds. In the meantime the request is answered with UNKNOWN_SERVER_ERROR at the next tick. The leader handles this like
// OPERATION_NOT_ATTEMPTED: it sends the request again at once, which is why the answer waits for the tick. Error codes that make it stop
// doing so would freeze its ISR forever.
func (ic *ISRChanges) fenceIneligible(it *alterItem) (done bool) {
	r := ic.fencePauses[it.id]
	if r.next > ic.env.Now {
		ic.unread = append(ic.unread, it)
		return true
	}
	wait := fenceBackoff.Next(r.wait)
	ic.fencePauses[it.id] = fencePause{ic.env.Now + wait, wait}
	return ic.fenceStale(it)
}

// forgetFencePauses forgets partitions that have not needed a new epoch for a while.
func (ic *ISRChanges) forgetFencePauses() {
	for id, r := range ic.fencePauses {
		if ic.env.Now >= r.next+fenceBackoff.Max {
			delete(ic.fencePauses, id)
		}
	}
}
