package metrics

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Build has the labels of baton_build_info.
type Build struct{ Version, Commit, Go string }

// Set has all metrics of one Baton.
type Set struct {
	reg      prometheus.Registerer
	constant map[string]string // metrics.labels
	err      error             // the first failure to register, reported by New

	kafka kafkaSet
	own   ownSet
	names *exporterNames
	now   func() time.Time

	mu     sync.Mutex
	active bool
	// exported is counts as the gauges have them: zero unless active. gaugeOf has the gauge of each of its numbers.
	counts, exported Counts
	gaugeOf          map[*int]prometheus.Gauge
	queues           map[int32]int // queued requests by broker; kafka.totalQueue is always their sum
	bad              map[Source][]string

	strategies struct {
		sync.Mutex
		of map[string]prometheus.Counter // baton_elections_total by strategy
	}
}

// New creates a Set and registers it with reg. The constant labels (metrics.labels) are added to every metric. New fails if
// a metric already has a label of such a name, or if reg already has a Set.
func New(reg prometheus.Registerer, constant map[string]string, build Build) (*Set, error) {
	s := &Set{reg: prometheus.WrapRegistererWith(constant, reg), constant: constant, queues: map[int32]int{}, bad: map[Source][]string{},
		gaugeOf: map[*int]prometheus.Gauge{}, now: time.Now}
	s.checkLabels("metrics of the Go runtime", "version", "quantile", "le")
	s.strategies.of = map[string]prometheus.Counter{}
	s.initKafka()
	s.initOwn()
	if s.err != nil {
		return nil, s.err
	}
	s.own.build.WithLabelValues(build.Version, build.Commit, build.Go).Set(1)
	s.SetRole(Standby)
	return s, nil
}

// checkLabels rejects a constant label that a metric already has. Otherwise client_golang would panic at the first observation,
// long after the start.
func (s *Set) checkLabels(metric string, labels ...string) {
	for _, name := range labels {
		if _, twice := s.constant[name]; twice && s.err == nil {
			s.err = fmt.Errorf("metrics.labels: label %s is already in use by %s", name, metric)
		}
	}
}

// register keeps the first error, which New returns.
func register[C prometheus.Collector](s *Set, c C) C {
	if err := s.reg.Register(c); err != nil && s.err == nil {
		s.err = fmt.Errorf("metrics: %w", err)
	}
	return c
}

func (s *Set) gauge(name, help string) prometheus.Gauge {
	return register(s, prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help}))
}

// whileActive is a metric about the cluster that only the active Baton knows. Other Batons leave it out, because 0 would say that all is
// well.
type whileActive struct {
	prometheus.Collector
	s *Set
}

// Collect implements prometheus.Collector.
func (c whileActive) Collect(out chan<- prometheus.Metric) {
	c.s.mu.Lock()
	active := c.s.active
	c.s.mu.Unlock()
	if active {
		c.Collector.Collect(out)
	}
}

func activeOpts(name, help string) prometheus.GaugeOpts {
	return prometheus.GaugeOpts{Name: name, Help: strings.TrimSuffix(help, ".") + " (only while active)."}
}

func (s *Set) activeGauge(name, help string) prometheus.Gauge {
	g := prometheus.NewGauge(activeOpts(name, help))
	register(s, whileActive{g, s})
	return g
}

func (s *Set) activeGauges(name, help string, labels ...string) *prometheus.GaugeVec {
	s.checkLabels(name, labels...)
	g := prometheus.NewGaugeVec(activeOpts(name, help), labels)
	register(s, whileActive{g, s})
	return g
}

func (s *Set) gauges(name, help string, labels ...string) *prometheus.GaugeVec {
	s.checkLabels(name, labels...)
	return register(s, prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: name, Help: help}, labels))
}

func (s *Set) counter(name, help string) prometheus.Counter {
	return register(s, prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help}))
}

func (s *Set) counters(name, help string, labels ...string) *prometheus.CounterVec {
	s.checkLabels(name, labels...)
	return register(s, prometheus.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels))
}

// summaryOpts has the percentiles of Kafka's timers and histograms. MaxAge is the time after which Kafka resets the
// event queue's histogram if there are no events.
func summaryOpts(name, help string) prometheus.SummaryOpts {
	return prometheus.SummaryOpts{Name: name, Help: help, MaxAge: 5 * time.Minute,
		Objectives: map[float64]float64{0.5: 0.05, 0.75: 0.02, 0.95: 0.01, 0.98: 0.005, 0.99: 0.001, 0.999: 0.0001}}
}

func (s *Set) summary(name, help string) prometheus.Summary {
	summary := prometheus.NewSummary(summaryOpts(name, help))
	register(s, newLatency(summary, name, help))
	return summary
}

func (s *Set) summaries(name, help string, labels ...string) *prometheus.SummaryVec {
	s.checkLabels(name, labels...)
	summaries := prometheus.NewSummaryVec(summaryOpts(name, help), labels)
	register(s, newLatency(summaries, name, help, labels...))
	return summaries
}

func (s *Set) histograms(opts prometheus.HistogramOpts, labels ...string) *prometheus.HistogramVec {
	s.checkLabels(opts.Name, labels...)
	return register(s, prometheus.NewHistogramVec(opts, labels))
}

func millis(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

func id(broker int32) string { return strconv.FormatInt(int64(broker), 10) }

// ForgetBroker removes the series of a broker that is no longer registered, except the counters that say how it has ended.
func (s *Set) ForgetBroker(broker int32) {
	b := id(broker)
	s.kafka.queueSize.DeleteLabelValues(b)
	s.kafka.requestQueueTime.DeleteLabelValues(b)
	s.own.pending.DeleteLabelValues(b)
	s.own.connected.DeleteLabelValues(b)
	s.own.requestTime.DeletePartialMatch(prometheus.Labels{"broker": b})
	s.own.retries.DeletePartialMatch(prometheus.Labels{"broker": b})
	s.mu.Lock()
	defer s.mu.Unlock()
	s.kafka.totalQueue.Sub(float64(s.queues[broker]))
	delete(s.queues, broker)
}

// label makes a valid label value of any text: short enough, and valid UTF-8.
func label(text string) string {
	const limit = 200
	return strings.ToValidUTF8(text[:min(len(text), limit)], "?")
}
