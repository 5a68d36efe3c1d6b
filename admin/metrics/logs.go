package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

type logMetrics struct {
	measured    *prometheus.CounterVec
	measureTime prometheus.Histogram
	recovering  *prometheus.GaugeVec
	returned    *prometheus.CounterVec
	lostRecords prometheus.Counter
	samples     *prometheus.CounterVec
	sampleAge   prometheus.Gauge
}

func newLogMetrics(s *Set) logMetrics {
	return logMetrics{
		measured: s.counters("baton_measured_logs_total", "Replicas whose log the controller measured for an election: measured, or silent (no usable response).", "how"),
		measureTime: register(s, prometheus.NewHistogram(prometheus.HistogramOpts{Name: "baton_measurement_seconds",
			Help: "Time to measure the logs of a partition's replicas, in seconds.", Buckets: prometheus.ExponentialBuckets(0.001, 2, 15)})),
		recovering: s.activeGauges("baton_recovering_partitions",
			"Offline partitions that are being recovered: waiting (for a replica to come online), measuring (the logs), "+
				"or doubtful (an operator has to decide).", "kind"),
		returned: s.counters("baton_returned_logs_total",
			"Former in-sync replicas that came online after an unclean election: measured, or not_measured (log not compared with the leader's).", "result"),
		lostRecords: s.counter("baton_lost_records_total",
			"Acknowledged records that were certainly lost, as the verdict counts them. Each counts on the Baton that has recorded it."),
		samples:   s.counters("baton_leader_log_samples_total", "Partitions whose leader was asked for its log end offset: answered or failed.", "result"),
		sampleAge: s.gauge("baton_leader_log_sample_age_seconds", "Age of the oldest known log end offset of any partition leader, in seconds (0 unless active)."),
	}
}

// Measured records the measurement of replicas' logs: how many logs were measured, how many were not, and the time that it took.
func (s *Set) Measured(measured, silent int, took time.Duration) {
	s.own.measured.WithLabelValues("measured").Add(float64(measured))
	s.own.measured.WithLabelValues("silent").Add(float64(silent))
	s.own.measureTime.Observe(took.Seconds())
}

// Recovering records the number of offline partitions that are being recovered, by what they wait for.
func (s *Set) Recovering(waiting, measuring, doubtful int) {
	s.own.recovering.WithLabelValues("waiting").Set(float64(waiting))
	s.own.recovering.WithLabelValues("measuring").Set(float64(measuring))
	s.own.recovering.WithLabelValues("doubtful").Set(float64(doubtful))
}

// ReturnedLog counts a former in-sync replica that came online after an unclean election.
func (s *Set) ReturnedLog(measured bool) {
	result := "not_measured"
	if measured {
		result = "measured"
	}
	s.own.returned.WithLabelValues(result).Inc()
}

// LostRecords counts acknowledged records that no replica has.
func (s *Set) LostRecords(n int64) { s.own.lostRecords.Add(float64(n)) }

// Samples records the requests for partition leaders' log end offsets. It implements leaderends.Metrics.
type Samples struct{ s *Set }

// Samples returns the metrics that package leaderends updates.
func (s *Set) Samples() Samples { return Samples{s} }

// Sampled counts the partitions whose leader returned its log end offset, and those whose leader did not.
func (x Samples) Sampled(answered, failed int) {
	x.s.own.samples.WithLabelValues("answered").Add(float64(answered))
	x.s.own.samples.WithLabelValues("failed").Add(float64(failed))
}

// Oldest records the age of the oldest log end offset of any partition leader.
func (x Samples) Oldest(age time.Duration) { x.s.own.sampleAge.Set(age.Seconds()) }
