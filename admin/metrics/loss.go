package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// lossMetrics are about brokers that are suspected to have ended before their ZooKeeper session expires.
type lossMetrics struct {
	suspected, silent, falseAlarms, prevented *prometheus.CounterVec
	replaced                                  *prometheus.HistogramVec
}

func newLossMetrics(s *Set) lossMetrics {
	return lossMetrics{
		suspected: s.counters("baton_broker_suspicions_total",
			"How often other in-sync replicas have taken over a broker's partitions because it accepted no connections, although its ZooKeeper session was open.", "broker"),
		silent:      s.counters("baton_broker_silence_suspicions_total", "Those suspicions in which the broker did not refuse connections, but closed them and was silent (broker.loss.silence.ms).", "broker"),
		falseAlarms: s.counters("baton_broker_false_alarms_total", "Suspicions that were withdrawn, because the broker accepted connections again under the same registration.", "broker"),
		prevented: s.counters("baton_broker_suspicions_prevented_total", "Suspicions that a guard has prevented. guard is disconnected (most other brokers refuse this Baton, too), "+
			"reachable (the broker accepts connections of another Baton, or answers on an open one), unconfirmed, single-baton, false-alarm, too-many or off (broker.loss.witnesses=0).", "broker", "guard"),
		replaced: s.histograms(prometheus.HistogramOpts{Name: "baton_broker_loss_seconds",
			Help:    "Time from a broker's closed connection until all new leaders of its partitions have confirmed their leadership, in seconds.",
			Buckets: prometheus.ExponentialBuckets(0.025, 2, 10)}),
	}
}

// Suspected counts a broker that is suspected to have ended.
func (s *Set) Suspected(broker int32) { s.own.suspected.WithLabelValues(id(broker)).Inc() }

// SuspectedForSilence counts, in addition to Suspected, a suspect that has closed its connections and is silent.
func (s *Set) SuspectedForSilence(broker int32) { s.own.silent.WithLabelValues(id(broker)).Inc() }

// FalseAlarm counts a suspicion that was withdrawn.
func (s *Set) FalseAlarm(broker int32) { s.own.falseAlarms.WithLabelValues(id(broker)).Inc() }

// SuspicionPrevented counts a suspicion that a guard has prevented.
func (s *Set) SuspicionPrevented(broker int32, guard string) {
	s.own.prevented.WithLabelValues(id(broker), guard).Inc()
}

// SuspectReplaced records the time until the new leaders of a suspect's partitions have confirmed their leadership.
func (s *Set) SuspectReplaced(d time.Duration) { s.own.replaced.WithLabelValues().Observe(d.Seconds()) }

// DropBroker removes all series of a broker that has left long ago.
func (s *Set) DropBroker(broker int32) {
	s.ForgetBroker(broker)
	for _, c := range []*prometheus.CounterVec{s.own.suspected, s.own.silent, s.own.falseAlarms, s.own.prevented} {
		c.DeletePartialMatch(prometheus.Labels{"broker": id(broker)})
	}
}
