package outbox

import (
	"fmt"
	"math"
	"testing"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/clock"
	"baton/isr"
	"baton/partition"
)

// world is an outbox with t-0 on brokers 1 and 2, which have the current state.
type world struct {
	*testing.T
	o     *Outbox
	seq   uint64
	last  map[int32]api.Request // unanswered requests, by broker
	codes []int16               // the answers to DeleteReplica
}

var t0 = partition.ID{Topic: "t"}

func newWorld(t *testing.T) *world {
	w := &world{T: t, o: New(cluster.NewImage(nil), cluster.Broker{ID: 2_000_001}, 5, 0), last: map[int32]api.Request{}}
	w.o.Begin(0, Settings{RetryAfter: 500, WithholdFor: 10_000})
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
func (w *world) putTopic(e epoch.Leader, replicas ...int32) *cluster.Partition {
	w.o.image.PutTopic(cluster.Topic{Name: "t",
		Partitions: []cluster.Partition{{Known: true, Decided: math.MaxInt64, Assignment: &partition.Assignment{Replicas: replicas},
			State: partition.State{LeaderAndISR: isr.LeaderAndISR{Leader: replicas[0], LeaderEpoch: e, ISR: replicas}}}}})
	return w.o.image.Partition(t0)
}

func (w *world) register(broker int32, e epoch.Broker) {
	delete(w.last, broker)
	w.o.image.PutBroker(cluster.Broker{ID: broker, Epoch: e})
	w.o.LiveChanged()
	w.o.Register(*w.o.image.Broker(broker), w.o.Everything(), nil)
}

// connect gives a broker a new connection. A request on the old one is lost.
func (w *world) connect(broker int32, conn uint64) {
	delete(w.last, broker)
	w.o.Disconnect(broker, w.o.byBroker[broker].conn)
	w.o.Connect(broker, w.o.image.Broker(broker).Epoch, conn)
	w.step(nil)
}

// step ends a step that has led to some facts.
func (w *world) step(facts []Fact) {
	for _, f := range facts {
		if d, ok := f.(ReplicaDeleted); ok && d.Tag == w {
			w.codes = append(w.codes, d.Code)
		}
	}
	requests, _ := w.o.Next(Progress{Writing: &cluster.Slots{}, Pending: &cluster.Slots{}, LastSeq: w.seq})
	for _, r := range requests {
		if o, open := w.last[r.Broker]; open {
			w.Fatalf("%v to %d while %v is in flight", r.Kind, r.Broker, o.Kind)
		}
		w.last[r.Broker], w.seq = r, r.Seq
	}
}

// answer answers the last request to a broker, with the same error code for each partition. A negative code leaves the partitions out.
func (w *world) answer(broker int32, codes ...int16) {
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
				a.Partitions = append(a.Partitions, api.PartitionCode{ID: partition.ID{Topic: t.Name, Number: p.Number}, Code: code})
			}
		}
	}
	w.step(w.o.Answered(a))
}

// inFlight returns the request that a broker has not answered yet.
func (w *world) inFlight(broker int32) string {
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

func (w *world) want(broker int32, text string) {
	w.Helper()
	if got := w.inFlight(broker); got != text {
		w.Fatalf("broker %d was sent %q, want %q", broker, got, text)
	}
}

func (w *world) after(ms clock.Millis) {
	w.o.Begin(w.o.now+ms, w.o.settings)
	w.step(w.o.Tick())
}
