package outbox

import (
	"slices"
	"testing"

	"baton/controller/api"
	"baton/epoch"
	"baton/internal/clock"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// remove removes t-0 from broker 2.
func (w *world) remove(e epoch.Leader) {
	w.o.DeleteReplica(2, t0, e, w)
	w.step(nil)
}

func (w *world) wantCodes(want ...int16) {
	w.Helper()
	if !slices.Equal(w.codes, want) {
		w.Fatalf("error codes %v, want %v", w.codes, want)
	}
}

func TestDeleteReplicaReturnsTheBrokersErrorCode(t *testing.T) {
	for _, code := range []int16{0, kerr.FencedLeaderEpoch.Code, kerr.KafkaStorageError.Code} {
		w := newWorld(t)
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

func TestDeleteReplicaIsAnsweredIfTheLogIsAlsoDeletedAsAnOrphan(t *testing.T) {
	w := newWorld(t)
	w.remove(epoch.LeaderDuringDelete)
	w.o.DeleteOrphan(2, t0)
	w.answer(2)
	w.wantCodes(0)
	if w.o.HasOrphan(2, t0) {
		t.Error("the order to delete the orphaned log has not ended")
	}
}

func TestDeleteReplicaIsSentAgainUntilAnswered(t *testing.T) {
	t.Run("rejected as a whole", func(t *testing.T) {
		w := newWorld(t)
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
		w := newWorld(t)
		w.remove(epoch.LeaderDuringDelete)
		w.answer(2, -1)
		w.want(2, "nothing")
		w.after(2_000)
		w.want(2, "StopReplica delete t-0@-2")
		w.answer(2)
		w.wantCodes(0)
	})
	t.Run("lost with its connection", func(t *testing.T) {
		w := newWorld(t)
		w.remove(epoch.LeaderDuringDelete)
		w.connect(2, 3)
		w.want(2, "nothing") // the broker may still process the first request
		w.after(resendAfter)
		w.want(2, "StopReplica delete t-0@-2")
		w.answer(2)
		w.wantCodes(0)
	})
	t.Run("not after a restart of the broker", func(t *testing.T) {
		w := newWorld(t)
		w.remove(epoch.LeaderDuringDelete)
		w.register(2, 30)
		w.after(60_000)
		w.connect(2, 3)
		for w.inFlight(2) != "nothing" {
			if w.last[2].Kind == api.StopReplica {
				w.Fatal(w.inFlight(2))
			}
			w.answer(2)
		}
		w.wantCodes()
	})
}

// A broker that still has to delete a topic's log must not be sent LeaderAndIsr for the next topic of that name: the deletion would remove
// the new log.
func TestDeleteReplicaComesBeforeTheNextTopicOfThatName(t *testing.T) {
	w := newWorld(t)
	w.remove(epoch.LeaderDuringDelete)
	w.connect(2, 3)
	w.o.Forget(w.o.image.Topic(t0.Topic))
	w.o.image.RemoveTopic("t")
	w.o.QueueFirstState(w.putTopic(0, 2))
	w.step(nil)
	for w.inFlight(1) != "nothing" {
		w.answer(1)
	}
	for w.inFlight(2) != "nothing" {
		if w.last[2].Kind != api.UpdateMetadata {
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
	w := newWorld(t)
	w.o.QueueReplicasOf(2)
	w.step(nil)
	w.want(2, "LeaderAndIsr t-0@3")
	w.o.Forget(w.o.image.Topic(t0.Topic))
	w.connect(2, 3)
	w.remove(epoch.LeaderDuringDelete)
	w.want(2, "nothing")
	w.after(resendAfter)
	w.want(2, "StopReplica delete t-0@-2")
	w.answer(2, 0)
	w.wantCodes(0)
}

// A broker whose disk hangs keeps a LeaderAndIsr for any time, and may process it after the deletion.
func TestDeleteReplicaIsRepeatedAfterAHang(t *testing.T) {
	w := newWorld(t)
	w.o.QueueReplicasOf(2)
	w.step(nil)
	w.after(30_000)
	w.want(2, "LeaderAndIsr t-0@3")
	w.o.Forget(w.o.image.Topic(t0.Topic))
	w.connect(2, 3)
	w.remove(epoch.LeaderDuringDelete)
	for range 2 {
		w.wantCodes()
		w.after(resendAfter)
		w.want(2, "StopReplica delete t-0@-2")
		w.answer(2, 0)
	}
	w.wantCodes(0)
}

func TestTheSizeOfARemovalDoesNotFollowTheBrokersSpeed(t *testing.T) {
	w := newWorld(t)
	for n := range int32(2000) {
		w.o.DeleteReplica(1, partition.ID{Topic: "x", Number: n}, epoch.LeaderDuringDelete, w)
	}
	w.step(nil)
	var sizes []int
	for _, took := range []clock.Millis{10, 5000, 10} {
		sizes = append(sizes, len(w.last[1].Topics[0].Partitions))
		w.after(took)
		w.answer(1)
	}
	if want := []int{200, 200, 200}; !slices.Equal(sizes, want) {
		t.Errorf("the requests have %v replicas, want %v", sizes, want)
	}
}

// The planner orders the deletion again after each rejection. This broker cannot carry it out.
func TestFormerLeaderWithAnotherTopicIDIsNotAskedInALoop(t *testing.T) {
	w := newWorld(t)
	w.o.settings.RejectsOldLogs = true
	w.decide(2)
	order := func() {
		w.o.QueueNewReplica(1, w.o.image.Partition(t0).Slot())
		w.o.DeleteOrphan(1, t0)
	}
	order()
	w.step(nil)
	deletions := 0
	for n := 0; w.inFlight(1) != "nothing"; n++ {
		switch kind := w.last[1].Kind; {
		case n > 10:
			t.Fatalf("broker 1 is still sent %s, after %d deletions", w.inFlight(1), deletions)
		case kind == api.LeaderAndISR:
			order()
			w.answer(1, kerr.InconsistentTopicID.Code)
		case kind == api.StopReplica:
			deletions++
			w.answer(1, kerr.KafkaStorageError.Code)
		default:
			w.answer(1)
		}
	}
	if deletions == 0 {
		t.Fatal("broker 1 was not sent StopReplica")
	}
}
