package metrics

import "github.com/prometheus/client_golang/prometheus"

// comparedResults are the values of the label, in the order of the parameters of Compared.
var comparedResults = [...]string{"same", "depends_on_logs", "different", "not_judged"}

func newCompared(s *Set) *prometheus.CounterVec {
	c := s.counters("baton_compared_decisions_total", "Decisions of Kafka's controller that this Baton has compared with its own: same, depends_on_logs, different or not_judged.", "result")
	for _, result := range comparedResults {
		c.WithLabelValues(result)
	}
	return c
}

// Compared counts decisions of Kafka's controller.
func (s *Set) Compared(same, byLogs, different, notJudged int) {
	for i, n := range [...]int{same, byLogs, different, notJudged} {
		s.own.compared.WithLabelValues(comparedResults[i]).Add(float64(n))
	}
}
