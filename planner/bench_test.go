package planner_test

import (
	"fmt"
	"runtime"
	"testing"

	"baton/cluster"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/planner"
	"baton/recovery"
)

// 2,000 topics of 50 partitions with three replicas each, on five brokers.
const (
	benchTopics, benchPartitions = 2000, 50
	benchBrokers                 = 5
	benchBatch                   = 200 // states in a multi
)

func benchRegistered(absent int32) (out []cluster.Broker) {
	for id := int32(1); id <= benchBrokers; id++ {
		if id != absent {
			out = append(out, cluster.Broker{ID: id, Epoch: epoch.Broker(100 + id), Endpoints: []cluster.Endpoint{{Listener: "L", Host: "h", Port: 9000 + id}}})
		}
	}
	return out
}

func benchClaimed() planner.Claimed {
	c := planner.Claimed{ID: self, Fence: epoch.Fence{Epoch: 5, Version: 5}, Batons: []int32{self}, Settings: planner.Settings{RetryAfter: 1000}, Brokers: benchRegistered(0)}
	n := 0
	for t := range benchTopics {
		topic := planner.TopicRead{Name: fmt.Sprintf("base-%05d", t), ID: cluster.TopicID{1, byte(t >> 8), byte(t)}}
		for i := range int32(benchPartitions) {
			r := []int32{int32(n%benchBrokers) + 1, int32((n+1)%benchBrokers) + 1, int32((n+2)%benchBrokers) + 1}
			n++
			topic.Partitions = append(topic.Partitions, planner.PartitionRead{Number: i, Assignment: partition.Assignment{Replicas: r}})
			c.States = append(c.States, planner.StateRead{ID: partition.ID{Topic: topic.Name, Number: i}, Exists: true, Zxid: 1000, State: partition.State{
				ControllerEpoch: 4, LeaderAndISR: isr.LeaderAndISR{Leader: r[0], LeaderEpoch: 1, ISR: r, PartitionEpoch: 1}}})
		}
		c.Topics = append(c.Topics, topic)
	}
	return c
}

// instant is a machine with a ZooKeeper and brokers that answer at once: all writes are applied in batches, and all requests succeed.
type instant struct {
	m               *planner.Machine
	now             planner.Millis
	events          []planner.Event
	steps, written  int
	replies         []planner.Reply
	measuresNothing bool
}

func (w *instant) step(ev planner.Event) {
	w.events = append(w.events, ev)
	for len(w.events) > 0 {
		ev := w.events[0]
		w.events = w.events[1:]
		w.steps++
		w.take(w.m.Step(w.now, ev))
	}
}

func (w *instant) take(p planner.Plan) {
	for _, c := range p.Channels {
		if !c.Close {
			w.events = append(w.events, planner.ChannelUp{Broker: c.Broker.ID, Epoch: c.Broker.Epoch, Conn: uint64(c.Broker.ID)})
		}
	}
	w.replies = append(w.replies, p.Replies...)
	var results []planner.Result
	for _, write := range p.Writes {
		w.written++
		version := int32(0)
		if s, ok := write.Body.(planner.SetState); ok {
			version = int32(s.State.PartitionEpoch) + 1
		}
		results = append(results, planner.Result{Seq: write.Seq, Outcome: planner.Applied, Version: version})
		if len(results) == benchBatch {
			w.events, results = append(w.events, planner.Committed{Results: results}), nil
		}
	}
	if len(results) > 0 {
		w.events = append(w.events, planner.Committed{Results: results})
	}
	for _, r := range p.Requests {
		reply := planner.BrokerReplied{Broker: r.Broker, Conn: r.Conn, Seq: r.Seq, Kind: r.Kind}
		reply.Whole = r.Kind == planner.LeaderAndISR
		w.events = append(w.events, reply)
	}
	for _, r := range p.Reads {
		if r.TopicConfig != "" {
			w.events = append(w.events, planner.TopicConfigRead{Topic: r.TopicConfig})
		}
	}
	if w.measuresNothing {
		p.Measures = nil
	}
	for _, q := range p.Measures {
		answer := planner.Measured{Token: q.Token}
		for _, a := range q.Asks {
			for _, l := range a.Logs { // all replicas have the same records
				answer.Logs = append(answer.Logs, planner.MeasuredLog{Broker: a.Broker.ID, ID: l.ID, High: 100, Log: &recovery.Log{End: 100, Last: recovery.KnownEpoch(1)}})
			}
		}
		w.events = append(w.events, answer)
	}
	if p.Again {
		w.events = append(w.events, planner.Continue{})
	}
}

// The CPU time of a takeover in the loop, until every broker has been sent everything.
func BenchmarkClaim100000(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		w, c := &instant{m: planner.New()}, benchClaimed()
		b.StartTimer()
		w.step(c)
	}
}

// The CPU time after the failure of a broker with 60,000 replicas, 20,000 of them leaders, until the other brokers have the new states.
func BenchmarkBrokerLost100000(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		w := &instant{m: planner.New()}
		w.step(benchClaimed())
		w.steps, w.written = 0, 0
		b.StartTimer()
		w.step(planner.BrokersChanged{Brokers: benchRegistered(benchBrokers)})
		if w.written != 60_000 {
			b.Fatal(w.written, "states were written")
		}
		b.ReportMetric(float64(w.steps), "steps")
	}
}

// The CPU time after a power loss, from the restart of the last broker until the logs are compared, all partitions have a leader and
// the brokers have the new states.
func BenchmarkClusterRestarted100000(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		w, c := &instant{m: planner.New()}, benchClaimed()
		c.Settings.MinComparisonWait, c.Settings.LogComparisonWait = 60_000, 600_000 // the elections wait for the last broker
		w.step(c)
		w.step(planner.BrokersChanged{})
		restarted := benchRegistered(0)
		for i := range restarted {
			restarted[i].Epoch += 100
		}
		w.step(planner.BrokersChanged{Brokers: restarted[:benchBrokers-1]})
		w.steps, w.written = 0, 0
		b.StartTimer()
		w.step(planner.BrokersChanged{Brokers: restarted})
		if st := w.m.Stats(); st.Offline > 0 || w.written == 0 {
			b.Fatal(st.Offline, "partitions are offline,", w.written, "states were written")
		}
		b.ReportMetric(float64(w.steps), "steps")
	}
}

// An AlterPartition of one partition in an idle cluster.
func BenchmarkAlterPartition100000(b *testing.B) {
	b.ReportAllocs()
	w := &instant{m: planner.New()}
	w.step(benchClaimed())
	w.now = 10_000 // no replica is unproven any more (unproven_replicas.go)
	w.step(planner.Tick{})
	full, short := isr.Set{1, 2, 3}, isr.Set{1, 2}
	token, version := uint64(0), epoch.Partition(1)
	for b.Loop() {
		token, version = token+1, version+1
		set := short
		if token%2 == 0 {
			set = full
		}
		w.now++
		w.step(planner.Call{Token: token, Body: planner.AlterPartition{Broker: 1, BrokerEpoch: 101, Items: []planner.AlterItem{{Topic: "base-00000",
			Request: isr.AlterRequest{LeaderEpoch: 1, PartitionEpoch: version - 1, ISR: set}}}}})
	}
	if w.written != int(token) {
		b.Fatal(w.written, token)
	}
}

// The CPU time of a controlled shutdown of a broker with 60,000 replicas, 20,000 of them leaders, until it is answered and the other
// brokers have the new states.
func BenchmarkShutdown100000(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		w := &instant{m: planner.New()}
		w.step(benchClaimed())
		w.steps, w.written, w.replies = 0, 0, nil
		b.StartTimer()
		w.step(planner.Call{Token: 1, Body: planner.ControlledShutdown{Broker: benchBrokers, BrokerEpoch: 100 + benchBrokers}})
		if w.written != 60_000 || len(w.replies) != 1 {
			b.Fatal(w.written, "states were written,", len(w.replies), "replies")
		}
		b.ReportMetric(float64(w.steps), "steps")
	}
}

// The CPU time of a preferred leader election of 50,000 partitions until it is answered. The other 50,000 already have their preferred
// leaders.
func BenchmarkPreferred50000(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		b.StopTimer()
		w, c := &instant{m: planner.New()}, benchClaimed()
		var ids []partition.ID
		for i := range c.States {
			if s := &c.States[i]; i%2 == 0 {
				s.State.Leader = s.State.ISR[1]
				ids = append(ids, s.ID)
			}
		}
		w.step(c)
		w.steps, w.written = 0, 0
		b.StartTimer()
		w.step(planner.Call{Token: 1, Body: planner.ElectLeaders{Type: planner.Preferred, Partitions: ids, Timeout: 60_000}})
		if w.written != 50_000 || len(w.replies) != 1 {
			b.Fatal(w.written, "states were written,", len(w.replies), "replies")
		}
		b.ReportMetric(float64(w.steps), "steps")
	}
}

// The memory of an idle machine per partition: the image and the pending updates of five brokers.
func BenchmarkMemoryAtRest100000(b *testing.B) {
	for b.Loop() {
		before := heap()
		w := &instant{m: planner.New()}
		w.step(benchClaimed())
		w.now = 10_000
		w.step(planner.Tick{})
		w.events = nil
		b.ReportMetric(float64(heap()-before)/(benchTopics*benchPartitions), "B/partition")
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
	w, c := &instant{m: planner.New()}, benchClaimed()
	c.Settings.LogComparisonWait, c.Settings.MeasureReturned = 600_000, 600_000
	w.step(c)
	w.step(planner.BrokersChanged{})
	restarted := benchRegistered(0)
	for i := range restarted {
		restarted[i].Epoch += 100
	}
	w.step(planner.BrokersChanged{Brokers: restarted[:benchBrokers-1]})
	w.now += 600_000
	w.step(planner.Tick{})
	w.measuresNothing = true
	w.step(planner.BrokersChanged{Brokers: restarted})
	if st := w.m.Stats(); st.Offline > 0 || st.Brokers[benchBrokers].Untold < 10_000 {
		b.Fatal(st.Offline, "partitions are offline,", st.Brokers[benchBrokers].Untold, "replicas wait")
	}
	for b.Loop() {
		w.step(planner.Continue{})
	}
}
