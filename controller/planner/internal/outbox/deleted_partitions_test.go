package outbox

import (
	"fmt"
	"testing"

	"baton/partition"
)

func TestBrokersShareTheRequestForADeletion(t *testing.T) {
	w := newWorld(t)
	for _, name := range []string{"b", "a"} {
		w.o.QueueDeletion(partition.ID{Topic: name})
	}
	requests, _ := w.o.Next(Progress{Writing: &w.o.held, Pending: &w.o.held})
	if len(requests) < 2 {
		t.Fatalf("%d requests", len(requests))
	}
	for _, r := range requests {
		if r.Body == 0 || r.Body != requests[0].Body || &r.Topics[0] != &requests[0].Topics[0] || fmt.Sprint(topicsOf(r.Topics)) != "[a b]" {
			t.Errorf("broker %d is sent %v in body %d", r.Broker, topicsOf(r.Topics), r.Body)
		}
	}
}

// Broker 2 hangs, and keeps only its own deletions in memory.
func TestNumbersOfDeletionsAreUsedAgain(t *testing.T) {
	w := newWorld(t)
	w.o.QueueDeletionOn(2, partition.ID{Topic: "stays"})
	for n := range 100 {
		name := fmt.Sprint("t", 100-n)
		w.o.QueueDeletionOn(1, partition.ID{Topic: name})
		w.step(nil)
		w.o.Tick() // the request is in flight
		if got := w.o.deleted.list(&w.o.byBroker[1].inFlight.deletions); len(got) != 1 || got[0].Topic != name {
			t.Fatalf("broker 1 is sent %v for %s", got, name)
		}
		w.answer(1)
		w.o.Tick()
	}
	if !w.o.MissesDeletion(2, partition.ID{Topic: "stays"}) || len(w.o.deleted.ids) != 2 {
		t.Errorf("the numbers are those of %v", w.o.deleted.ids)
	}
}

// The channels would send the bytes of one request for the other.
func TestADeletionSharesNoBodyWithTheLiveBrokers(t *testing.T) {
	w := newWorld(t)
	w.o.LiveChanged()
	w.o.QueueDeletionOn(1, partition.ID{Topic: "deleted"})
	requests, _ := w.o.Next(Progress{Writing: &w.o.held, Pending: &w.o.held, LastSeq: w.seq})
	if len(requests) < 2 || len(requests[0].Topics) != 1 || len(requests[1].Topics) != 0 || requests[0].Body == requests[1].Body {
		t.Errorf("%+v", requests)
	}
}
