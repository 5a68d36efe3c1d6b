package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Rejection is a partition for which a broker rejects each LeaderAndIsr request.
type Rejection struct {
	Broker    int32
	Partition string
}

// maxRejected limits the series of baton_rejected_partition_info. baton_rejected_partitions has the total number.
const maxRejected = 50

type brokerMetrics struct {
	connected, pending     *prometheus.GaugeVec
	registered             *prometheus.GaugeVec
	registeredIDs          map[int32]bool // brokers with a series of registered; Set.mu guards it
	rejected, rejectedInfo *prometheus.GaugeVec
	requestTime            *prometheus.HistogramVec
	retries                *prometheus.CounterVec
}

func newBrokerMetrics(s *Set) brokerMetrics {
	return brokerMetrics{
		connected: s.gauges("baton_broker_connected", "1 if this controller is connected to the broker.", "broker"),
		registered: s.gauges("baton_broker_registered",
			"1 if the broker is registered in ZooKeeper, 0 if it is offline and hosts replicas (only while active).", "broker"),
		pending:      s.gauges("baton_untold_partitions", "Partitions whose current state the broker has not acknowledged yet.", "broker"),
		rejected:     s.gauges("baton_rejected_partitions", "Partitions for which the broker rejects LeaderAndIsr (none unless active).", "broker"),
		rejectedInfo: s.gauges("baton_rejected_partition_info", "Partitions for which a broker rejects LeaderAndIsr, at most 50. Always 1.", "broker", "partition"),
		requestTime: s.histograms(prometheus.HistogramOpts{Name: "baton_control_request_seconds",
			Help:    "Time from sending LeaderAndIsr, UpdateMetadata or StopReplica to the broker's response, in seconds.",
			Buckets: prometheus.ExponentialBuckets(0.0005, 2, 17)}, "api", "broker"),
		retries: s.counters("baton_control_request_retries_total", "LeaderAndIsr, UpdateMetadata and StopReplica requests that were sent again.", "api", "broker"),
	}
}

// BrokerConnected records whether the controller is connected to a broker.
func (s *Set) BrokerConnected(broker int32, ok bool) {
	s.own.connected.WithLabelValues(id(broker)).Set(bit(ok))
}

// exportRegistered updates the series of registered and offline brokers. It does not reset all of them, because a scrape in between would find none.
// s.mu must be locked.
func (s *Set) exportRegistered(now map[int32]bool) {
	for broker := range s.own.registeredIDs {
		if _, known := now[broker]; !known {
			s.own.registered.DeleteLabelValues(id(broker))
		}
	}
	for broker, ok := range now {
		s.own.registered.WithLabelValues(id(broker)).Set(bit(ok))
	}
	s.own.registeredIDs = now
}

// Untold records how many partitions have a state that a broker has not acknowledged yet.
func (s *Set) Untold(broker int32, n int) { s.own.pending.WithLabelValues(id(broker)).Set(float64(n)) }

// Rejected replaces the list of partitions that brokers reject.
func (s *Set) Rejected(all []Rejection) {
	s.own.rejected.Reset()
	s.own.rejectedInfo.Reset()
	for i, r := range all {
		s.own.rejected.WithLabelValues(id(r.Broker)).Inc()
		if i < maxRejected {
			s.own.rejectedInfo.WithLabelValues(id(r.Broker), label(r.Partition)).Set(1)
		}
	}
}

// RequestDone records the time from sending a control request to its response.
func (s *Set) RequestDone(api string, broker int32, d time.Duration) {
	s.own.requestTime.WithLabelValues(api, id(broker)).Observe(d.Seconds())
}

// RequestRetried counts a control request that was sent again.
func (s *Set) RequestRetried(api string, broker int32) {
	s.own.retries.WithLabelValues(api, id(broker)).Inc()
}
