package planner_test

import (
	"runtime"
	"testing"

	"baton/controller/api"
	"baton/controller/planner"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/testbed/planner/plannertest"
)

// The CPU time of a takeover in the loop, until every broker has been sent everything.
func BenchmarkClaim100000(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		w, c := &plannertest.InstantCluster{M: planner.New()}, plannertest.LargeClaim()
		b.StartTimer()
		w.Step(c)
	}
}

// The CPU time after the failure of a broker with 60,000 replicas, 20,000 of them leaders, until the other brokers have the new states.
func BenchmarkBrokerLost100000(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		w := &plannertest.InstantCluster{M: planner.New()}
		w.Step(plannertest.LargeClaim())
		w.Steps, w.Written = 0, 0
		b.StartTimer()
		w.Step(api.BrokersChanged{Brokers: plannertest.LargeBrokers(plannertest.BenchBrokers)})
		if w.Written != 60_000 {
			b.Fatal(w.Written, "states were written")
		}
		b.ReportMetric(float64(w.Steps), "steps")
	}
}

// The CPU time after a power loss, from the restart of the last broker until the logs are compared, all partitions have a leader and
// the brokers have the new states.
func BenchmarkClusterRestarted100000(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		w, c := &plannertest.InstantCluster{M: planner.New()}, plannertest.LargeClaim()
		c.Settings.MinComparisonWait, c.Settings.LogComparisonWait = 60_000, 600_000 // the elections wait for the last broker
		w.Step(c)
		w.Step(api.BrokersChanged{})
		restarted := plannertest.LargeBrokers(0)
		for i := range restarted {
			restarted[i].Epoch += 100
		}
		w.Step(api.BrokersChanged{Brokers: restarted[:plannertest.BenchBrokers-1]})
		w.Steps, w.Written = 0, 0
		b.StartTimer()
		w.Step(api.BrokersChanged{Brokers: restarted})
		if st := w.M.Stats(); st.Offline > 0 || w.Written == 0 {
			b.Fatal(st.Offline, "partitions are offline,", w.Written, "states were written")
		}
		b.ReportMetric(float64(w.Steps), "steps")
	}
}

// An AlterPartition of one partition in an idle cluster.
func BenchmarkAlterPartition100000(b *testing.B) {
	b.ReportAllocs()
	w := &plannertest.InstantCluster{M: planner.New()}
	w.Step(plannertest.LargeClaim())
	w.Now = 10_000 // no replica is unproven any more (unproven_replicas.go)
	w.Step(api.Tick{})
	full, short := isr.Set{1, 2, 3}, isr.Set{1, 2}
	token, version := uint64(0), epoch.Partition(1)
	for b.Loop() {
		token, version = token+1, version+1
		set := short
		if token%2 == 0 {
			set = full
		}
		w.Now++
		w.Step(api.Call{Token: token,
			Body: api.AlterPartition{Broker: 1, BrokerEpoch: 101, Items: []api.AlterItem{{Topic: "base-00000",
				Request: isr.AlterRequest{LeaderEpoch: 1, PartitionEpoch: version - 1, ISR: set}}}}})
	}
	if w.Written != int(token) {
		b.Fatal(w.Written, token)
	}
}

// The CPU time of a controlled shutdown of a broker with 60,000 replicas, 20,000 of them leaders, until it is answered and the other
// brokers have the new states.
func BenchmarkShutdown100000(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		w := &plannertest.InstantCluster{M: planner.New()}
		w.Step(plannertest.LargeClaim())
		w.Steps, w.Written, w.Replies = 0, 0, nil
		b.StartTimer()
		w.Step(api.Call{Token: 1,
			Body: api.ControlledShutdown{Broker: plannertest.BenchBrokers, BrokerEpoch: 100 + plannertest.BenchBrokers}})
		if w.Written != 60_000 || len(w.Replies) != 1 {
			b.Fatal(w.Written, "states were written,", len(w.Replies), "replies")
		}
		b.ReportMetric(float64(w.Steps), "steps")
	}
}

// The CPU time of a preferred leader election of 50,000 partitions until it is answered. The other 50,000 already have their preferred
// leaders. An election of this size writes two leader epochs for each partition.
func BenchmarkPreferred50000(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		w, c := &plannertest.InstantCluster{M: planner.New()}, plannertest.LargeClaim()
		var ids []partition.ID
		for i := range c.States {
			if s := &c.States[i]; i%2 == 0 {
				s.State.Leader = s.State.ISR[1]
				ids = append(ids, s.ID)
			}
		}
		w.Step(c)
		w.Steps, w.Written = 0, 0
		b.StartTimer()
		w.Step(api.Call{Token: 1, Body: api.ElectLeaders{Type: api.Preferred, Partitions: ids, Timeout: 60_000}})
		if w.Written != 2*50_000 || len(w.Replies) != 1 {
			b.Fatal(w.Written, "states were written,", len(w.Replies), "replies")
		}
		b.ReportMetric(float64(w.Steps), "steps")
	}
}

// The memory of an idle machine per partition: the image and the pending updates of five brokers.
func BenchmarkMemoryAtRest100000(b *testing.B) {
	for b.Loop() {
		before := heap()
		w := &plannertest.InstantCluster{M: planner.New()}
		w.Step(plannertest.LargeClaim())
		w.Now = 10_000
		w.Step(api.Tick{})
		w.Events = nil
		b.ReportMetric(float64(heap()-before)/(plannertest.BenchTopics*plannertest.BenchPartitions), "B/partition")
		runtime.KeepAlive(w)
	}
}

func heap() uint64 {
	runtime.GC()
	runtime.GC() // also frees objects with finalizers
	var st runtime.MemStats
	runtime.ReadMemStats(&st)
	return st.HeapAlloc
}

// The CPU time of a step while a broker's 60,000 replicas wait: it was passed over in their elections, and their logs are being measured.
func BenchmarkStepWhileReplicasWait100000(b *testing.B) {
	w, c := &plannertest.InstantCluster{M: planner.New()}, plannertest.LargeClaim()
	c.Settings.LogComparisonWait, c.Settings.MeasureReturned = 600_000, 600_000
	w.Step(c)
	w.Step(api.BrokersChanged{})
	restarted := plannertest.LargeBrokers(0)
	for i := range restarted {
		restarted[i].Epoch += 100
	}
	w.Step(api.BrokersChanged{Brokers: restarted[:plannertest.BenchBrokers-1]})
	w.Now += 600_000
	w.Step(api.Tick{})
	w.MeasuresNothing = true
	w.Step(api.BrokersChanged{Brokers: restarted})
	if st := w.M.Stats(); st.Offline > 0 || st.Brokers[plannertest.BenchBrokers].Untold < 10_000 {
		b.Fatal(st.Offline, "partitions are offline,", st.Brokers[plannertest.BenchBrokers].Untold, "replicas wait")
	}
	for b.Loop() {
		w.Step(api.Continue{})
	}
}
