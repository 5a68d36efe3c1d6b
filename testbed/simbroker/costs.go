package simbroker

import (
	"time"

	"baton/partition"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Costs are the times that a broker needs for LeaderAndIsr. The zero value is a broker that answers at once.
type Costs struct {
	Request time.Duration // for each request
	State   time.Duration // for each state with a higher leader epoch; the broker ignores the others
	NewLog  time.Duration // in addition, for each log that the broker creates
}

// RealCosts returns the costs of a broker 3.9.1 with 4,000 replicas in memory, which shares two cores with two others. They come
// from the timelines of testbed/bench/realbrokers, in which a state takes 0.2 to 0.6 ms and a new log 10 to 17 ms.
func RealCosts() Costs {
	return Costs{Request: 20 * ms, State: 400 * time.Microsecond, NewLog: 12 * ms}
}

// Of returns the time for one request.
func (c Costs) Of(states, newLogs int) time.Duration {
	return c.Request + time.Duration(states)*c.State + time.Duration(newLogs)*c.NewLog
}

// costOf returns the time that the broker needs for a request in its current state.
func (p *process) costOf(req *kmsg.LeaderAndISRRequest) time.Duration {
	if p.opts.Costs == (Costs{}) {
		return 0
	}
	var states, newLogs int
	for _, t := range topicStates(req) {
		for i := range t.PartitionStates {
			id := partition.ID{Topic: t.Topic, Number: t.PartitionStates[i].Partition}
			if r := p.parts[id]; r != nil && t.PartitionStates[i].LeaderEpoch <= r.leaderEpoch {
				continue
			}
			states++
			if l, _ := p.opts.Disk.find(id); l == nil {
				newLogs++
			}
		}
	}
	return p.opts.Costs.Of(states, newLogs)
}
