package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

type endpointMetrics struct {
	connections prometheus.Gauge
	requests    *prometheus.CounterVec
	serviceTime *prometheus.HistogramVec
	throttled   *prometheus.CounterVec
	denied      *prometheus.CounterVec
}

func newEndpointMetrics(s *Set) endpointMetrics {
	return endpointMetrics{
		connections: s.gauge("baton_endpoint_connections", "Open connections from brokers and clients."),
		requests:    s.counters("baton_endpoint_requests_total", "Requests from brokers and clients, by result: served, proxied to a broker, refused or dropped.", "api", "how"),
		serviceTime: s.histograms(prometheus.HistogramOpts{Name: "baton_endpoint_request_seconds",
			Help: "Time from reading a request to sending its response, in seconds.", Buckets: prometheus.ExponentialBuckets(0.0005, 2, 17)}, "api", "how"),
		throttled: s.counters("baton_throttled_requests_total", "Requests that were throttled because the client exceeded its controller_mutation_rate quota.", "api"),
		denied: s.counters("baton_denied_broker_requests_total", "Requests that only brokers send, rejected because the sender's principal has no ClusterAction permission. "+
			"If a broker sent them, its ISRs do not change, or its producers get no ids.", "api"),
	}
}

// EndpointRequest counts a request by its result, and its service time. api must be a known name, not a number from the request: clients
// could create any number of series.
func (s *Set) EndpointRequest(api, how string, d time.Duration) {
	s.own.requests.WithLabelValues(api, how).Inc()
	s.own.serviceTime.WithLabelValues(api, how).Observe(d.Seconds())
}

// EndpointConnections adds delta to the number of open connections.
func (s *Set) EndpointConnections(delta int) { s.own.connections.Add(float64(delta)) }

// Throttled counts a request whose client exceeded its quota. api must be a known name, as for EndpointRequest.
func (s *Set) Throttled(api string) { s.own.throttled.WithLabelValues(api).Inc() }

// DeniedBrokerRequest counts a request that was rejected for lack of ClusterAction. api must be a known name, as for EndpointRequest.
func (s *Set) DeniedBrokerRequest(api string) { s.own.denied.WithLabelValues(api).Inc() }
