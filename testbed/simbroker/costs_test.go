package simbroker

import (
	"testing"
	"testing/synctest"
	"time"

	"baton/kafka/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// timeOf sends a request to broker 1 over a new connection, and returns the fake time until its response.
func (w *world) timeOf(req kmsg.Request) time.Duration {
	start := time.Now()
	conn, err := w.net.Host("client").Dial(w.Context(), "b1:9092")
	if err == nil {
		_, err = wire.AskOnce(w.Context(), conn, req)
	}
	if err != nil {
		w.Error(err)
	}
	return time.Since(start)
}

// statesOfT returns LeaderAndIsr for the first partitions of topic t, with these leader epochs.
func statesOfT(epochs ...int32) kmsg.Request {
	t := kmsg.LeaderAndISRRequestTopicState{Topic: "t", TopicID: idA}
	for n, epoch := range epochs {
		t.PartitionStates = append(t.PartitionStates,
			kmsg.LeaderAndISRRequestTopicPartition{Partition: int32(n), Leader: 1, LeaderEpoch: epoch, ISR: []int32{1}, Replicas: []int32{1}})
	}
	return &kmsg.LeaderAndISRRequest{Version: 7, BrokerEpoch: -1, TopicStates: []kmsg.LeaderAndISRRequestTopicState{t}}
}

func (w *world) setCosts(c Costs) {
	p := w.procs[1]
	ask(p, func() bool { p.opts.Costs = c; return true })
}

func TestLeaderAndISRTakesWhatItCosts(t *testing.T) {
	inWorld(t, func(w *world) {
		w.setCosts(Costs{Request: ms, State: 10 * ms, NewLog: 100 * ms})
		for _, c := range []struct {
			what   string
			epochs []int32
			want   time.Duration
		}{
			{"a new state", []int32{1}, 11 * ms},
			{"a known state and two new logs", []int32{1, 0, 0}, 221 * ms},
			{"the same again", []int32{1, 0, 0}, ms},
			{"three new states", []int32{2, 1, 1}, 31 * ms},
		} {
			if got := w.timeOf(statesOfT(c.epochs...)); got != c.want {
				t.Errorf("%s: took %v, want %v", c.what, got, c.want)
			}
		}
	})
}

func TestOnlyControlRequestsWaitForLeaderAndISR(t *testing.T) {
	inWorld(t, func(w *world) {
		w.setCosts(Costs{State: time.Second})
		go w.timeOf(statesOfT(1))
		synctest.Wait()
		if got := w.timeOf(&kmsg.MetadataRequest{Version: 9}); got != 0 {
			t.Errorf("Metadata has waited %v", got)
		}
		if got := w.timeOf(statesOfT(2)); got != 2*time.Second {
			t.Errorf("the second LeaderAndIsr took %v, want the time of both", got)
		}
	})
}
