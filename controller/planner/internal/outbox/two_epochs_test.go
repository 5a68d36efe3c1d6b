package outbox

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

// decide queues the next leader epoch of t-0, without ending the step.
func (w *world) decide(leader int32) {
	p := w.o.image.Partition(t0)
	from := p.State
	p.State.Leader, p.State.LeaderEpoch, p.State.PartitionEpoch = leader, from.LeaderEpoch+1, from.PartitionEpoch+1
	w.o.QueueDecision(t0, p, from, nil)
}

// twoEpochs returns a world in which broker 2 has replaced broker 1 with the leader epochs 4 and 5.
func twoEpochs(t *testing.T) *world {
	w := newWorld(t)
	t.Cleanup(func() {
		if err := w.o.Verify(); err != nil {
			t.Error(err)
		}
	})
	w.decide(2)
	w.decide(2)
	w.step(nil)
	w.want(1, "LeaderAndIsr t-0@4")
	w.want(2, "nothing")
	return w
}

func TestAReplacedLeaderStopsWithTheEarlierEpochAndFollowsWithTheCurrentOne(t *testing.T) {
	w := twoEpochs(t)
	w.answer(1)
	w.want(1, "nothing")
	w.want(2, "LeaderAndIsr t-0@5")
	w.answer(2)
	w.want(1, "LeaderAndIsr t-0@5")
}

func TestTheWaitForASlowSuccessorBeginsWithItsRequest(t *testing.T) {
	w := twoEpochs(t)
	w.after(leaderDelay)
	w.answer(2) // UpdateMetadata
	w.answer(1)
	w.after(leaderDelay)
	w.want(1, "UpdateMetadata t-0@5")
	w.answer(1)
	w.after(silentAfter - 2*leaderDelay)
	w.want(1, "nothing")
	w.after(leaderDelay)
	w.after(leaderDelay)
	w.want(1, "LeaderAndIsr t-0@5")
}

func TestASuccessorWaitsForTheEarlierEpochForALimitedTime(t *testing.T) {
	w := twoEpochs(t)
	w.after(leaderDelay)
	w.answer(2) // UpdateMetadata
	w.after(leaderDelay)
	w.want(2, "nothing")
	w.after(silentAfter - 2*leaderDelay)
	w.want(2, "LeaderAndIsr t-0@5")
	w.answer(2)
	w.answer(1)
	w.want(1, "LeaderAndIsr t-0@5")
}

func TestASuccessorDoesNotWaitForALeaderWithoutAConnection(t *testing.T) {
	w := twoEpochs(t)
	delete(w.last, 1)
	w.o.Disconnect(1, 1)
	w.step(nil)
	w.want(2, "LeaderAndIsr t-0@5")
	w.answer(2)
	w.connect(1, 3)
	w.want(1, "LeaderAndIsr t-0@4")
	w.answer(1, kerr.StaleControllerEpoch.Code) // the first request has arrived
	w.want(1, "LeaderAndIsr t-0@5")
}

func TestTheEarlierEpochIsNotRepeatedAfterAnError(t *testing.T) {
	w := twoEpochs(t)
	w.answer(1, kerr.InconsistentTopicID.Code)
	w.want(1, "LeaderAndIsr t-0@5")
	w.want(2, "LeaderAndIsr t-0@5")
}

func TestAnEpochThatWasSentIsNotSentAgainAsTheEarlierOne(t *testing.T) {
	w := newWorld(t)
	w.decide(2)
	w.step(nil)
	w.want(1, "LeaderAndIsr t-0@4")
	w.want(2, "LeaderAndIsr t-0@4")
	w.decide(2)
	w.answer(2)
	w.want(2, "LeaderAndIsr t-0@5")
	w.answer(1)
	w.answer(2)
	w.want(1, "LeaderAndIsr t-0@5")
}

func TestALeaderThatIsElectedAgainGetsNoEarlierEpoch(t *testing.T) {
	w := newWorld(t)
	w.decide(2)
	w.decide(2)
	w.decide(1)
	w.step(nil)
	w.want(1, "LeaderAndIsr t-0@6")
}

func TestTheWaitForALeaderThatHangsAgainHasAConstantLimit(t *testing.T) {
	w := newWorld(t)
	w.o.Probe(1, w.seq)
	w.step(nil)
	w.after(14_000)
	w.answer(1)
	w.decide(2)
	w.decide(2)
	w.step(nil)
	began := w.o.now
	for w.inFlight(2) != "LeaderAndIsr t-0@5" && w.o.now < began+60_000 {
		if w.inFlight(2) != "nothing" {
			w.answer(2)
		}
		w.after(leaderDelay)
	}
	if waited := w.o.now - began; waited != 6_000 {
		t.Errorf("the successor has waited for %d ms", waited)
	}
}
