package outbox

import (
	"fmt"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/internal/clock"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A broker that cannot create the log of one partition rejects the whole LeaderAndIsr that names it, with UNKNOWN_SERVER_ERROR. It may be
// out of memory maps, or not know a setting of the topic. So a rejected request is sent again in two halves, and each half that is rejected
// in halves again, until a request names only the partition that causes this. That partition then has a retry pause of its own, like one
// that was answered with its own error code.
//
// The broker has processed a part of a rejected request. It may have stored leader epochs without starting to fetch, and ignores requests
// with the same epoch afterwards (STALE_CONTROLLER_EPOCH). These partitions get a new leader epoch.

// rejections is what a broker has rejected since its last registration.
type rejections struct {
	// isolated are the partitions of rejected requests that no accepted request has named since. parts are the requests in which they are sent
	// again, apart from all other partitions. Slots in parts that are not in isolated are ignored.
	isolated cluster.Slots
	parts    [][]int32
	// alone are the partitions that were rejected in a request of their own, with the error code. Their retry pauses are in delayed.
	alone map[partition.ID]int16
	// maybeStored are the partitions whose leader epoch the broker may have stored without starting to fetch.
	maybeStored cluster.Slots
	// alreadyStored are the partitions whose leader epoch the broker already had when this controller sent it for the first time; see
	// reportStuckFollowers.
	alreadyStored cluster.Slots
	inARow        int          // rejected requests since the last accepted one
	until         clock.Millis // the earliest time at which the next part of a rejected request is sent
	lastWasPart   bool         // the last request was a part, so the next one is not
	// maxStopped limits the replicas in a StopReplica after a rejection; 0: the limit of all requests.
	maxStopped int
}

// maxInARow is how many requests in a row a broker may reject before there is a pause between them. Finding one partition takes at most 20.
const maxInARow = 32

// concernsRequest reports whether an error code of a whole request has nothing to do with the partitions in it.
func concernsRequest(code int16) bool {
	switch code {
	case kerr.StaleControllerEpoch.Code, kerr.StaleBrokerEpoch.Code, kerr.ClusterAuthorizationFailed.Code, kerr.UnsupportedVersion.Code:
		return true
	}
	return false
}

// leaderAndISRRejected queues the partitions of a rejected LeaderAndIsr for two requests, with half of them each. A single partition gets a
// retry pause instead. A request that only opened logs is not repeated: its replicas are released without a measurement.
func (q *brokerQueue) leaderAndISRRejected(e Response) {
	out := q.inFlight
	out.part, q.justRegistered = nil, false
	q.requeue()
	if out.opensLogs {
		for id := range partitionsOf(out.named) {
			q.endWithholding(id, "the request to open the log was rejected: "+kerr.TypedErrorForCode(e.Code).Message)
		}
		return
	}
	r := &q.rejections
	r.inARow++
	if r.inARow > maxInARow {
		r.until = q.now + q.retryPause(r.inARow-maxInARow)
	}
	r.maybeStored.AddAll(&out.items)
	r.isolated.AddAll(&out.items)
	items := out.items.List()
	q.image.SortByName(items)
	switch n := len(items); n {
	case 0: // the partitions were deleted meanwhile
	case 1:
		q.rejectedAlone(e, items[0])
	default:
		r.parts = append(r.parts, items[:n/2:n/2], items[n/2:])
		q.report(Problem{Broker: e.Broker, Text: fmt.Sprintf("broker %d rejected LeaderAndIsr for %d partitions: %s; "+
			"it is sent again in two halves, to find the partition that causes this", e.Broker, n, kerr.TypedErrorForCode(e.Code).Message)})
	}
}

// rejectedAlone starts the retry pause of a partition that was rejected in a request of its own. The pause grows with each failure, and
// only the first one is reported.
func (q *brokerQueue) rejectedAlone(e Response, slot int32) {
	id := q.image.ID(slot)
	w := wait{failures: q.delayed[id].failures + 1}
	w.until = q.now + q.retryPause(w.failures)
	q.delayed[id] = w
	if _, reported := q.alone[id]; !reported {
		n := Problem{Alarm: true, Broker: e.Broker, Partition: id, Text: fmt.Sprintf("broker %d rejects LeaderAndIsr for %v: %s. "+
			"It does not host this replica until it accepts the request, which is sent again and again; the broker's log names the cause",
			e.Broker, id, kerr.TypedErrorForCode(e.Code).Message)}
		for other := range q.alone {
			if other.Topic == id.Topic {
				n.Alarm = false // one alarm for each topic
			}
		}
		q.report(n)
	}
	if q.alone == nil {
		q.alone = map[partition.ID]int16{}
	}
	q.alone[id] = e.Code
}

// leaderAndISRAccepted ends the isolation and the retry pauses of the partitions in a LeaderAndIsr that was not rejected as a whole.
func (q *brokerQueue) leaderAndISRAccepted(e Response, out *outstanding) {
	r := &q.rejections
	r.inARow, r.until = 0, 0
	if r.isolated.Len() == 0 {
		return
	}
	r.isolated.RemoveAll(&out.items)
	for id := range r.alone {
		if p := q.image.Partition(id); p != nil && out.items.Has(p.Slot()) {
			delete(r.alone, id)
			delete(q.delayed, id)
			q.report(Problem{Broker: e.Broker, Partition: id, Text: fmt.Sprintf("broker %d accepts LeaderAndIsr for %v again", e.Broker, id)})
		}
	}
}

// reportIfStored decides whether a partition of a rejected request needs a new leader epoch, now that the broker has answered for this
// partition.
func (q *brokerQueue) reportIfStored(slot int32, code int16) {
	if !q.maybeStored.Has(slot) {
		if code == kerr.StaleControllerEpoch.Code {
			q.alreadyStored.Add(slot)
		}
		return
	}
	q.maybeStored.Remove(slot)
	if _, p := q.image.At(slot); code == kerr.StaleControllerEpoch.Code && p.State.Leader != isr.NoLeader {
		q.report(NeedsEpoch{q.image.ID(slot)})
	}
}

const (
	// stuckAfter is how long after the last change of its ISR, and after the claim, a partition gets a new leader epoch for a follower that
	// may not fetch.
	stuckAfter clock.Millis = 30_000
	// stuckEvery is how often followers are checked.
	stuckEvery clock.Millis = 10_000
)

// reportStuckFollowers handles requests that were rejected under an earlier controller. This controller cannot know which followers have
// stored their leader epoch without starting to fetch. But such followers leave the ISR and do not rejoin it. Their partitions get one new
// leader epoch.
func (qs *queues) reportStuckFollowers() {
	if qs.now < qs.nextStuck || qs.now < qs.claimedAt+stuckAfter {
		return
	}
	qs.nextStuck = qs.now + stuckEvery
	for _, b := range qs.image.Brokers() {
		q := qs.byBroker[b.ID]
		if q == nil {
			continue
		}
		for slot := range q.alreadyStored.All() {
			_, p := qs.image.At(slot)
			if p.State.ISR.Has(b.ID) || qs.now < clock.Millis(p.ISRSince+1)*1000+stuckAfter {
				continue
			}
			q.alreadyStored.Remove(slot)
			if p.State.Leader != isr.NoLeader && p.IsVisibleOn(b.ID) {
				qs.report(NeedsEpoch{qs.image.ID(slot)})
			}
		}
	}
}

// nextPart takes the partitions that can be sent now from the next part of a rejected request. The rest of that part goes to the end of the
// line, and is never merged with another one, or the halving would not end. If no part can be sent, it returns one partition that was
// rejected alone, and whose pause is over. unknownLeader says that the broker needs the list of live brokers first; the part then stays.
func (se *selector) nextPart(q *brokerQueue) (due []int32, unknownLeader bool) {
	r := &q.rejections
	if se.now < r.until {
		return nil, false
	}
	for range len(r.parts) {
		var rest []int32
		for _, slot := range r.parts[0] {
			if !r.isolated.Has(slot) || r.alone[se.image.ID(slot)] != 0 {
				continue
			}
			t, p := se.image.At(slot)
			switch ready, unknown := se.isSendable(q, t, p, false); {
			case ready && se.leaders.waitsForOther(q, p):
				rest = append(rest, slot)
			case ready:
				due, unknownLeader = append(due, slot), unknownLeader || unknown
			case q.leaderAndISR.Has(slot):
				rest = append(rest, slot)
			default:
				r.isolated.Remove(slot)
			}
		}
		if unknownLeader {
			return nil, true
		}
		r.parts = r.parts[1:]
		if len(rest) > 0 {
			r.parts = append(r.parts, rest)
		}
		if len(due) > 0 {
			return due, false
		}
	}
	for _, id := range ordered.KeysFunc(r.alone, partition.Compare) {
		p := se.image.Partition(id)
		if p == nil || !q.leaderAndISR.Has(p.Slot()) {
			delete(r.alone, id)
			delete(q.delayed, id)
			if p != nil {
				r.isolated.Remove(p.Slot())
			}
			continue
		}
		if q.delayed[id].until > se.now {
			continue
		}
		if ready, unknown := se.isSendable(q, se.image.Topic(id.Topic), p, false); ready && !se.leaders.waitsForOther(q, p) {
			return []int32{p.Slot()}, unknown
		}
	}
	return nil, false
}

// nextRejectedPart returns the next request for partitions that a broker has rejected together with others. If the broker does not know one
// of their leaders yet, it is first sent the live brokers, because it would ignore that leader.
func (sc *scheduler) nextRejectedPart(q *brokerQueue) (api.Request, bool) {
	if q.isolated.Len() == 0 {
		return api.Request{}, false
	}
	due, unknownLeader := sc.selector.nextPart(q)
	switch {
	case unknownLeader:
		return sc.builder.updateMetadata(q, nil), true
	case len(due) == 0:
		return api.Request{}, false
	}
	r := sc.builder.leaderAndISR(q, due)
	q.inFlight.part = due
	return r, true
}

// requeueRejected queues the partitions that a broker rejected under its last registration for a request of their own.
func (q *brokerQueue) requeueRejected(rejected []partition.ID) {
	var part []int32
	for _, id := range rejected {
		if p := q.image.Partition(id); p != nil && q.leaderAndISR.Has(p.Slot()) {
			part = append(part, p.Slot())
			q.isolated.Add(p.Slot())
		}
	}
	if len(part) > 0 {
		q.parts, q.lastWasPart = append(q.parts, part), true // all other partitions are sent first
	}
}

// stopReplicaRejected halves the number of replicas in the next StopReplica, until a request names only the one that causes the rejection.
// That one has its own retry pause.
func (q *brokerQueue) stopReplicaRejected(e Response) {
	out := q.inFlight
	n := max(out.items.Len(), len(out.removals))
	q.requeue()
	q.maxStopped = max(n/2, 1)
	if n > 1 {
		return
	}
	for id := range out.removals {
		q.removals.get(id).notBefore = q.now + RemovalRetry
		q.report(Problem{Broker: e.Broker, Partition: id,
			Text: fmt.Sprintf("broker %d rejects StopReplica with delete for %v: %s", e.Broker, id, kerr.TypedErrorForCode(e.Code).Message)})
	}
	for slot := range out.items.All() {
		q.stopReplica.Remove(slot)
		q.report(Problem{Broker: e.Broker, Partition: q.image.ID(slot),
			Text: fmt.Sprintf("broker %d rejects StopReplica for %v: %s", e.Broker, q.image.ID(slot), kerr.TypedErrorForCode(e.Code).Message)})
	}
}

// stopReplicaAccepted doubles the number of replicas in the next StopReplica.
func (q *brokerQueue) stopReplicaAccepted() {
	q.maxStopped *= 2
	if q.maxStopped > maxReducedStops {
		q.maxStopped = 0
	}
}

// maxReducedStops is the number of replicas in a StopReplica above which the limit after a rejection is lifted.
const maxReducedStops = 10_000

// stopReplicaLimit returns how many replicas the next StopReplica to a broker may name.
func (q *brokerQueue) stopReplicaLimit() int {
	if q.maxStopped > 0 {
		return min(q.maxStopped, q.maxPartitions())
	}
	return q.maxPartitions()
}

// Rejected returns the partitions for which a broker rejects each LeaderAndIsr, for the status and the metrics.
func (qs *queues) Rejected() (out []api.Rejected) {
	for _, b := range qs.image.Brokers() {
		q := qs.byBroker[b.ID]
		if q == nil {
			continue
		}
		for _, id := range ordered.KeysFunc(q.alone, partition.Compare) {
			out = append(out, api.Rejected{Broker: b.ID, Partition: id, Error: kerr.TypedErrorForCode(q.alone[id]).Message})
		}
	}
	return slices.Clip(out)
}
