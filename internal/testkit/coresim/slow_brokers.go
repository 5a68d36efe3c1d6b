package coresim

import "baton/planner"

// What a request costs a slow broker. A run has few partitions, so each costs far more than on a real broker.
const (
	slowRequest planner.Millis = 20
	slowState   planner.Millis = 100
	slowNewLog  planner.Millis = 500
)

// withSlowBrokers makes LeaderAndIsr take time, also after the faults have ended.
func withSlowBrokers(s *sim) { s.slowBrokers = true }

// costOf returns how long a broker works on a request before it takes effect.
func (s *sim) costOf(r planner.Request) planner.Millis {
	if !s.slowBrokers || r.Kind != planner.LeaderAndISR {
		return 0
	}
	cost := slowRequest
	for _, t := range r.Topics {
		for i := range t.Partitions {
			if cost += slowState; t.Partitions[i].IsNew {
				cost += slowNewLog
			}
		}
	}
	return cost
}
