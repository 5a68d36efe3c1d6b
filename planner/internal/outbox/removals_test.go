package outbox

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"baton/cluster"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/planner/internal/clock"

	"github.com/twmb/franz-go/pkg/kerr"
)


// removals is an outbox with t-0 on brokers 1 and 2, which have the current state.
type removals struct {
	*testing.T
	o     *Outbox
	seq   uint64
	last  map[int32]Request // unanswered requests, by broker
	codes []int16           // the answers to DeleteReplica
}

var t0 = partition.ID{Topic: "t"}

func newRemovals(t *testing.T) *removals {
	w := &removals{T: t, o: New(cluster.NewImage(nil), cluster.Broker{ID: 2_000_001}, 5, 0), last: map[int32]Request{}}
	w.o.Begin(0, Settings{RetryAfter: 500})
	w.putTopic(3, 1, 2)
	w.register(1, 10)
	w.register(2, 11)
	w.connect(1, 1)
	w.connect(2, 2)
	for len(w.last) > 0 {
		for b := range w.last {
			w.answer(b)
		}
	}
	return w
}

// putTopic adds t-0 to the image. Its first replica leads.
func (w *removals) putTopic(e epoch.Leader, replicas ...int32) *cluster.Partition {
	w.o.image.PutTopic(cluster.Topic{Name: "t", Partitions: []cluster.Partition{{Known: true, Decided: math.MaxInt64, Assignment: &partition.Assignment{Replicas: replicas},
		State: partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: replicas[0], LeaderEpoch: e, ISR: replicas}}}}})
	return w.o.image.Partition(t0)
}

func (w *removals) register(broker int32, e epoch.Broker) {
	delete(w.last, broker)
	w.o.image.PutBroker(cluster.Broker{ID: broker, Epoch: e})
	w.o.LiveChanged()
	w.o.Register(*w.o.image.Broker(broker), w.o.Everything(), nil)
}

// connect gives a broker a new connection. A request on the old one is lost.
func (w *removals) connect(broker int32, conn uint64) {
	delete(w.last, broker)
	w.o.Disconnect(broker, w.o.byBroker[broker].conn)
	w.o.Connect(broker, w.o.image.Broker(broker).Epoch, conn)
	w.step(nil)
}

// step ends a step that has led to some facts.
func (w *removals) step(facts []Fact) {
	for _, f := range facts {
		if d, ok := f.(ReplicaDeleted); ok && d.Tag == w {
			w.codes = append(w.codes, d.Code)
		}
	}
	requests, _ := w.o.Next(Progress{Writing: &cluster.Slots{}, Pending: &cluster.Slots{}, Checking: &cluster.Slots{}, LastSeq: w.seq})
	for _, r := range requests {
		if o, open := w.last[r.Broker]; open {
			w.Fatalf("%v to %d while %v is in flight", r.Kind, r.Broker, o.Kind)
		}
		w.last[r.Broker], w.seq = r, r.Seq
	}
}

// answer answers the last request to a broker, with the same error code for each partition. A negative code leaves the partitions out.
func (w *removals) answer(broker int32, codes ...int16) {
	r, ok := w.last[broker]
	if !ok {
		w.Fatalf("broker %d was sent nothing", broker)
	}
	delete(w.last, broker)
	a := Response{Broker: broker, Conn: r.Conn, Seq: r.Seq, Kind: r.Kind}
	code := int16(0)
	if len(codes) > 0 {
		code = codes[0]
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			if code >= 0 {
				a.Partitions = append(a.Partitions, PartitionCode{ID: partition.ID{Topic: t.Name, Number: p.Number}, Code: code})
			}
		}
	}
	w.step(w.o.Answered(a))
}

// inFlight returns the request that a broker has not answered yet.
func (w *removals) inFlight(broker int32) string {
	r, ok := w.last[broker]
	if !ok {
		return "nothing"
	}
	text := r.Kind.String()
	if r.Delete {
		text += " delete"
	}
	for _, t := range r.Topics {
		for _, p := range t.Partitions {
			text += fmt.Sprintf(" %s-%d@%d", t.Name, p.Number, p.State.LeaderEpoch)
		}
	}
	return text
}

func (w *removals) want(broker int32, text string) {
	w.Helper()
	if got := w.inFlight(broker); got != text {
		w.Fatalf("broker %d was sent %q, want %q", broker, got, text)
	}
}

func (w *removals) after(ms clock.Millis) {
	w.o.Begin(w.o.now+ms, w.o.settings)
	w.step(w.o.Tick())
}

// remove removes t-0 from broker 2.
func (w *removals) remove(e epoch.Leader) {
	w.o.DeleteReplica(2, t0, e, w)
	w.step(nil)
}

func (w *removals) wantCodes(want ...int16) {
	w.Helper()
	if !slices.Equal(w.codes, want) {
		w.Fatalf("error codes %v, want %v", w.codes, want)
	}
}

func TestDeleteReplicaReturnsTheBrokersErrorCode(t *testing.T) {
	for _, code := range []int16{0, kerr.FencedLeaderEpoch.Code, kerr.KafkaStorageError.Code} {
		w := newRemovals(t)
		p := w.o.image.Partition(t0)
		p.Assignment.Replicas, p.State.ISR = []int32{1}, isr.Set{1}
		w.remove(3)
		w.want(2, "StopReplica delete t-0@3")
		w.want(1, "nothing")
		w.answer(2, code)
		w.wantCodes(code)
		w.after(60_000)
		w.want(2, "nothing")
	}
}

func TestDeleteReplicaIsSentAgainUntilAnswered(t *testing.T) {
	t.Run("rejected as a whole", func(t *testing.T) {
		w := newRemovals(t)
		w.remove(epoch.LeaderDuringDelete)
		r := w.last[2]
		delete(w.last, 2)
		w.step(w.o.Answered(Response{Broker: 2, Conn: 2, Seq: r.Seq, Kind: r.Kind, Code: kerr.StaleBrokerEpoch.Code}))
		w.want(2, "nothing")
		w.after(500)
		w.want(2, "StopReplica delete t-0@-2")
		w.wantCodes()
	})
	t.Run("missing in the response", func(t *testing.T) {
		w := newRemovals(t)
		w.remove(epoch.LeaderDuringDelete)
		w.answer(2, -1)
		w.want(2, "nothing")
		w.after(2_000)
		w.want(2, "StopReplica delete t-0@-2")
		w.answer(2)
		w.wantCodes(0)
	})
	t.Run("lost with its connection", func(t *testing.T) {
		w := newRemovals(t)
		w.remove(epoch.LeaderDuringDelete)
		w.connect(2, 3)
		w.want(2, "nothing") // the broker may still process the first request
		w.after(resendAfter)
		w.want(2, "StopReplica delete t-0@-2")
		w.answer(2)
		w.wantCodes(0)
	})
	t.Run("not after a restart of the broker", func(t *testing.T) {
		w := newRemovals(t)
		w.remove(epoch.LeaderDuringDelete)
		w.register(2, 30)
		w.after(60_000)
		w.connect(2, 3)
		for w.inFlight(2) != "nothing" {
			if w.last[2].Kind == StopReplica {
				w.Fatal(w.inFlight(2))
			}
			w.answer(2)
		}
		w.wantCodes()
	})
}

// A broker that still has to delete a topic's log must not be sent LeaderAndIsr for the next topic of that name: the deletion would remove the new
// log.
func TestDeleteReplicaComesBeforeTheNextTopicOfThatName(t *testing.T) {
	w := newRemovals(t)
	w.remove(epoch.LeaderDuringDelete)
	w.connect(2, 3)
	w.o.Forget(t0, w.o.image.Partition(t0).Slot())
	w.o.image.RemoveTopic("t")
	w.o.QueueFirstState(w.putTopic(0, 2))
	w.step(nil)
	for w.inFlight(1) != "nothing" {
		w.answer(1)
	}
	for w.inFlight(2) != "nothing" {
		if w.last[2].Kind != UpdateMetadata {
			t.Fatal(w.inFlight(2))
		}
		w.answer(2)
	}
	w.after(resendAfter)
	w.want(2, "StopReplica delete t-0@-2")
	w.answer(2)
	w.wantCodes(0)
	w.want(2, "LeaderAndIsr t-0@0")
}

// A LeaderAndIsr that was lost with its connection may still be processed. It would create a log again that was deleted before.
func TestDeleteReplicaWaitsForALostLeaderAndISR(t *testing.T) {
	w := newRemovals(t)
	w.o.QueueReplicasOf(2)
	w.step(nil)
	w.want(2, "LeaderAndIsr t-0@3")
	w.o.Forget(t0, w.o.image.Partition(t0).Slot())
	w.connect(2, 3)
	w.remove(epoch.LeaderDuringDelete)
	w.want(2, "nothing")
	w.after(resendAfter)
	w.want(2, "StopReplica delete t-0@-2")
	w.answer(2, 0)
	w.wantCodes(0)
}
