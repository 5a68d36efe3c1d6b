package coresim

import "baton/controller/api"

// What a request costs a slow broker. A run has few partitions, so each costs far more than on a real broker.
const (
	slowRequest api.Millis = 20
	slowState   api.Millis = 100
	slowNewLog  api.Millis = 500
)

// withSlowBrokers makes LeaderAndIsr take time, also after the faults have ended.
func withSlowBrokers(s *sim) { s.slowBrokers = true }

// costOf returns how long a broker works on a request before it takes effect.
func (s *sim) costOf(r api.Request) api.Millis {
	if !s.slowBrokers || r.Kind != api.LeaderAndISR {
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
