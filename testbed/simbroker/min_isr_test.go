package simbroker

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// From 3.7 on, a leader needs the smaller of min.insync.replicas and the number of replicas, with those that a reassignment adds.
func TestAddedReplicasCountForMinISR(t *testing.T) {
	for kafka, lenient := range map[release]bool{v2_4: false, v3_7 - 1: false, v3_7: true, v3_9: true} {
		inWorld(t, func(w *world) {
			cl := w.client(kgo.RecordRetries(1), kgo.RetryTimeout(3*time.Second), kgo.RecordDeliveryTimeout(3*time.Second))
			defer cl.Close()
			w.kill(2)
			w.kill(3)
			p := w.procs[1]
			do := func(change func()) { ask(p, func() bool { change(); return true }) }
			set := func(entity, value string) { do(func() { p.configure(entity, map[string]string{minISRKey: value}) }) }
			expect := func(when string, accepts bool) {
				t.Helper()
				time.Sleep(time.Second)
				if err := w.produce(cl, 1); (err == nil) != accepts {
					t.Errorf("%s, %s: a write with acks=all has the result %v", kafka.protocolName(), when, err)
				}
			}
			synctest.Wait() // the connections of the killed brokers may still read the release
			do(func() { p.kafka = kafka })
			w.state.Replicas = []int32{1}
			w.elect(1, 1)
			expect("with one replica", lenient)
			w.state.Replicas, w.state.AddingReplicas = []int32{2, 1}, []int32{2}
			w.elect(1, 1)
			expect("during a copy", false)
			set("brokers/<default>", "1")
			expect("with a lower default", true)
			set("brokers/1", "2")
			expect("with a higher value of the broker", false)
			set("topics/t", "1")
			expect("with a lower value of the topic", true)
		})
	}
}
