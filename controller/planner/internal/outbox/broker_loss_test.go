package outbox_test

import (
	pq "container/heap"
	"testing"

	"baton/controller/api"
	"baton/controller/planner"
	"baton/partition"
	"baton/testbed/planner/plannertest"
)

// timedWorld is a machine in simulated time. ZooKeeper applies a limited number of writes per second, in their order, and brokers need
// time for each request.
type timedWorld struct {
	m          *planner.Machine
	now        float64 // milliseconds
	perSecond  float64 // writes that ZooKeeper applies
	roundTrip  float64 // milliseconds until a broker responds
	events     timedEvents
	seq        int
	writesDone float64 // when ZooKeeper has applied all writes so far
	sent       []sentRequest
}

type sentRequest struct {
	at float64
	api.Request
}

type timedEvent struct {
	at    float64
	seq   int
	event api.Event
}

type timedEvents []timedEvent

func (e timedEvents) Len() int { return len(e) }
func (e timedEvents) Less(i, j int) bool {
	return e[i].at < e[j].at || e[i].at == e[j].at && e[i].seq < e[j].seq
}
func (e timedEvents) Swap(i, j int) { e[i], e[j] = e[j], e[i] }
func (e *timedEvents) Push(x any)   { *e = append(*e, x.(timedEvent)) }
func (e *timedEvents) Pop() any {
	last := len(*e) - 1
	x := (*e)[last]
	*e = (*e)[:last]
	return x
}

func (w *timedWorld) add(after float64, ev api.Event) {
	w.seq++
	pq.Push(&w.events, timedEvent{w.now + after, w.seq, ev})
}

// run processes events until the given time.
func (w *timedWorld) run(until float64) {
	for w.events.Len() > 0 && w.events[0].at <= until {
		e := pq.Pop(&w.events).(timedEvent)
		w.now = e.at
		w.take(w.m.Step(api.Millis(w.now), e.event))
		if _, ok := e.event.(api.Tick); ok {
			w.add(250, e.event)
		}
	}
	w.now = until
}

func (w *timedWorld) take(p api.Plan) {
	var results []api.Result
	for i, write := range p.Writes {
		version := int32(write.Body.(api.SetState).State.PartitionEpoch) + 1
		results = append(results, api.Result{Seq: write.Seq, Outcome: api.Applied, Version: version})
		w.writesDone = max(w.writesDone, w.now) + 1000/w.perSecond
		if len(results) == plannertest.BenchBatch || i == len(p.Writes)-1 {
			w.add(w.writesDone-w.now, api.Committed{Results: results})
			results = nil
		}
	}
	for _, r := range p.Requests {
		w.sent = append(w.sent, sentRequest{w.now, r})
		w.add(w.roundTrip, api.BrokerReplied{Broker: r.Broker, Conn: r.Conn, Seq: r.Seq, Kind: r.Kind, Whole: r.Kind == api.LeaderAndISR})
	}
	if p.Again {
		w.add(1, api.Continue{})
	}
}

// TestClientsLearnNewLeadersFirst: a broker fails that led 4,000 of 20,000 partitions and followed 8,000 more. Clients find the new leaders
// in the metadata of any live broker. It has the first ones while others are being written, and the last ones as soon as the new leaders
// know.
func TestClientsLearnNewLeadersFirst(t *testing.T) {
	const topics, leaders, lostAt = plannertest.BenchTopics / 5, 4_000, 30_000.0
	for _, c := range []struct {
		name          string
		perSecond     float64
		maxPerRequest int
		most          int // requests with partitions to one broker
	}{
		{"ZooKeeper is slow", 6_000, 0, 12},
		{"the limit of a request leads to several", 30_000, 4_000, 5},
		{"ZooKeeper is fast", 30_000, 0, 4},
		{"all new leaders are written within the interval", 100_000, 0, 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			claimed := plannertest.LargeClaim()
			claimed.Topics, claimed.States = claimed.Topics[:topics], claimed.States[:topics*plannertest.BenchPartitions]
			claimed.Settings.MaxPerRequest = c.maxPerRequest
			i := &plannertest.InstantCluster{M: planner.New()}
			i.Step(claimed)
			w := &timedWorld{m: i.M, now: 20_000, perSecond: c.perSecond, roundTrip: 2}
			w.add(0, api.Tick{})
			w.run(lostAt)
			w.sent = nil
			w.add(0, api.BrokersChanged{Brokers: plannertest.LargeBrokers(plannertest.BenchBrokers)})
			w.run(60_000)
			leadersKnow, clientsKnow, requests := w.newLeaders(plannertest.BenchBrokers)
			for broker, sizes := range requests {
				if early := leadersKnow-lostAt > 100; len(sizes) > c.most || sizes[0] > leaders || early && sizes[0] == leaders {
					t.Errorf("the leaders know after %.0f ms, and broker %d was sent UpdateMetadata with %v partitions", leadersKnow-lostAt, broker, sizes)
				}
			}
			if clientsKnow > leadersKnow+30 {
				t.Errorf("the leaders know after %.0f ms, the metadata is complete after %.0f ms", leadersKnow-lostAt, clientsKnow-lostAt)
			}
		})
	}
}

// newLeaders returns when the last new leader was sent LeaderAndIsr for a partition that a broker had led, when the metadata of all brokers
// named none but the new leaders, and how many partitions the UpdateMetadata requests to each broker had.
func (w *timedWorld) newLeaders(was int32) (leadersKnow, clientsKnow float64, requests map[int32][]int) {
	requests = map[int32][]int{}
	known := map[int32]map[partition.ID]bool{}
	for _, r := range w.sent {
		n := 0
		for _, topic := range r.Topics {
			n += len(topic.Partitions)
			for _, p := range topic.Partitions {
				id := partition.ID{Topic: topic.Name, Number: p.Number}
				if p.Assignment.Replicas[0] != was {
					continue
				}
				if r.Kind == api.LeaderAndISR && p.State.Leader == r.Broker {
					leadersKnow = r.at
				}
				if known[r.Broker] == nil {
					known[r.Broker] = map[partition.ID]bool{}
				}
				if r.Kind == api.UpdateMetadata && p.State.Leader != was && !known[r.Broker][id] {
					known[r.Broker][id], clientsKnow = true, r.at
				}
			}
		}
		if r.Kind == api.UpdateMetadata && n > 0 {
			requests[r.Broker] = append(requests[r.Broker], n)
		}
	}
	return leadersKnow, clientsKnow, requests
}
