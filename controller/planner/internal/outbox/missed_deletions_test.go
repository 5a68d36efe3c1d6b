package outbox

import (
	"fmt"
	"testing"

	"baton/partition"
)

func TestOfflineBrokersShareTheNewestDeletions(t *testing.T) {
	w := newWorld(t)
	w.o.QueueDeletion(partition.ID{Topic: "confirmed"})
	w.step(nil)
	w.answer(1)
	w.answer(2)
	w.o.QueueDeletion(partition.ID{Topic: "pending"})
	w.o.Unregister(1)
	w.o.Unregister(2)
	w.o.QueueDeletion(partition.ID{Topic: "missed"})
	for broker, want := range map[int32]string{1: "[missed-0 pending-0]", 3: "[confirmed-0 missed-0 pending-0]"} {
		w.register(broker, 20)
		if got := fmt.Sprint(w.o.deleted.list(&w.o.byBroker[broker].deletions)); got != want {
			t.Errorf("broker %d is sent %s, want %s", broker, got, want)
		}
	}

	const deleted = maxMissedDeletions * 3 / 2
	for n := range int32(deleted) {
		w.o.QueueDeletion(partition.ID{Topic: "large", Number: n})
	}
	w.register(2, 30)
	got := w.o.deleted.list(&w.o.byBroker[2].deletions)
	if n := len(got); n < maxMissedDeletions || n > maxMissedDeletions*5/4 || int(got[0].Number) != deleted-n {
		t.Errorf("%d deletions are kept, from %v on", n, got[0])
	}
}
