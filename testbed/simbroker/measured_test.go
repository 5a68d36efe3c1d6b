package simbroker

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"baton/kafka/replicalogs"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/partition/election"
)

// measureAll measures the logs of t-0 on all three brokers.
func (w *world) measureAll() (out []replicalogs.Measured) {
	w.Helper()
	network := w.net.Host("operator")
	m := replicalogs.Measurer{Timeout: 5 * time.Second,
		Dial: func(ctx context.Context, addr string) (net.Conn, error) { return network.Dial(ctx, addr) }}
	wanted := []replicalogs.Wanted{}
	for _, addr := range []string{"b1:9092", "b2:9092", "b3:9092"} {
		wanted = append(wanted, replicalogs.Wanted{Addr: addr,
			Logs: []replicalogs.Partition{{ID: partition.ID{Topic: "t"}, Epoch: w.state.LeaderEpoch}}})
	}
	for _, one := range m.Measure(context.Background(), wanted) {
		out = append(out, one[0])
	}
	return out
}

// TestMeasuredLogs: the last in-sync replica of a partition goes offline and restarts.
func TestMeasuredLogs(t *testing.T) {
	inWorld(t, func(w *world) {
		cl := w.client()
		defer cl.Close()
		if err := w.produce(cl, 4); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		w.net.Cut("b1", "b3")
		w.elect(1, 1, 2) // epoch 1
		last := w.client(kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()))
		defer last.Close()
		if err := w.produce(last, 3); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		w.net.Cut("b1", "b2")
		if err := w.produce(last, 2); err != nil {
			t.Fatal(err)
		}
		w.check("cut off", &election.Log{End: 9, Last: election.KnownEpoch(1)}, &election.Log{End: 7, Last: election.KnownEpoch(1)},
			&election.Log{End: 4, Last: election.KnownEpoch(0)})
		w.kill(1)
		w.elect(-1, 1)
		w.kill(2)
		w.start(2)
		w.check("the leader is offline, broker 2 restarted and got no LeaderAndIsr yet",
			nil, nil, &election.Log{End: 4, Last: election.KnownEpoch(0)})
		w.sendUpdateMetadata()
		w.sendLeaderAndISR()
		w.check("the brokers got LeaderAndIsr without a leader",
			nil, &election.Log{End: 7, Last: election.KnownEpoch(1)}, &election.Log{End: 4, Last: election.KnownEpoch(0)})
		w.start(1)
		w.sendUpdateMetadata()
		w.sendLeaderAndISR()
		w.check("the leader restarted and got LeaderAndIsr without a leader",
			&election.Log{End: 9, Last: election.KnownEpoch(1)}, &election.Log{End: 7, Last: election.KnownEpoch(1)},
			&election.Log{End: 4, Last: election.KnownEpoch(0)})
	})
}

// The controller takes a leader epoch in an answer for proof that the process has kept running.
func TestOnlyAProcessThatWasSentALeaderAnswersWithAnEpoch(t *testing.T) {
	inWorld(t, func(w *world) {
		expect := func(when string, want ...int32) {
			t.Helper()
			synctest.Wait()
			for i, got := range w.measureAll() {
				if got.Log == nil || got.WasSent != (want[i] != noEpoch) || got.WasSent && got.Sent != want[i] {
					t.Errorf("%s: broker %d answers %+v, want the leader epoch %v", when, i+1, got, want[i])
				}
			}
		}
		w.elect(1, 1, 2, 3)
		w.kill(3)
		w.start(3)
		w.elect(-1, 1, 2, 3)
		expect("without a leader", 1, 1, noEpoch)
		w.elect(2, 2)
		w.elect(-1, 2)
		expect("after another leader", 3, 3, 3)
	})
}

func (w *world) check(when string, want ...*election.Log) {
	w.Helper()
	synctest.Wait()
	for i, got := range w.measureAll() {
		if (got.Log == nil) != (want[i] == nil) || got.Log != nil && *got.Log != *want[i] {
			w.Errorf("%s: broker %d: %+v %s, want %+v", when, i+1, got.Log, got.Silent, want[i])
		}
	}
}
