package metrics

import (
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"baton/cluster/job"
	"baton/cluster/restart"
)

// Verdict is what the web page and `baton status` say about the cluster.
type Verdict struct {
	Severity, Impact, Summary, Advice string
	Kinds                             map[string]string       // the impact of each kind of problem
	Drained                           map[int32]time.Duration // for how long each drained broker has been drained
	Stalled                           map[int32]time.Duration // the same for stalled brokers
	Answers                           map[int32]time.Duration // how long each broker takes to answer a heartbeat
	Stops                             map[int32]int           // how often each broker has stopped that keeps doing so
	Stopped                           int                     // partitions whose high watermark stands still
	LostRecords                       int64
	UnderMinISR                       *int          // by each topic's own min.insync.replicas; nil: unknown
	Job                               *job.Progress // nil: there is none, or it has ended

	Restart *restart.Progress // nil: none is unfinished
	Planned bool              // its step is the only cause
}

// verdictMetrics exports one verdict as a whole, so that no scrape has parts of two.
type verdictMetrics struct {
	now                               atomic.Pointer[Verdict]
	level, info, kinds, lost, drained *prometheus.Desc
	stalled, stopped, answers, stops  *prometheus.Desc
	restart                           restartMetrics
}

func newVerdictMetrics(s *Set) *verdictMetrics {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		s.checkLabels(name, labels...)
		return prometheus.NewDesc(name, help, labels, nil)
	}
	return register(s, &verdictMetrics{
		level: desc("baton_verdict", "The verdict of the web page and of `baton status`: 0 ok, 1 warning, 2 critical. "+
			"Absent while this Baton knows that another one is active."),
		info:    desc("baton_verdict_info", "The verdict and its first step in words. Always 1.", "verdict_impact", "verdict_summary", "verdict_advice"),
		kinds:   desc("baton_problem", "1 for each kind of problem that the verdict has found, with what clients notice of it.", "kind", "verdict_impact"),
		lost:    desc("baton_lost_records_unconfirmed", "Lost records that no operator has confirmed with `baton confirm-loss`, as far as their number is known."),
		stalled: desc("baton_broker_stalled_seconds", "For how long a stalled broker has kept other brokers waiting.", "broker"),
		answers: desc("baton_broker_answer_seconds", "How long a broker takes to answer a heartbeat, on average over 10 s, or for how long "+
			"it has been silent. Absent like baton_verdict.", "broker"),
		stopped: desc("baton_stopped_partitions", "Partitions whose high watermark has stood still below the log's end for 10 s."),
		drained: desc("baton_broker_drained_seconds", "For how long a broker has been drained. Only the active Baton has it.", "broker"),
		stops: desc("baton_broker_repeated_stops", "How often a broker has stopped in a row without `baton restart` or a drain. Absent "+
			"below three crashes or four stops of any kind.", "broker"),
		restart: newRestartMetrics(desc),
	})
}

// Describe implements prometheus.Collector.
func (m *verdictMetrics) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.level, m.info, m.kinds, m.lost, m.drained, m.stalled, m.stopped, m.answers, m.stops} {
		out <- d
	}
	m.restart.describe(out)
}

var verdictLevels = map[string]float64{"warning": 1, "critical": 2}

// Collect implements prometheus.Collector.
func (m *verdictMetrics) Collect(out chan<- prometheus.Metric) {
	v := m.now.Load()
	if v == nil {
		return
	}
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	gauge(m.level, verdictLevels[v.Severity])
	gauge(m.info, 1, v.Impact, strings.ToValidUTF8(v.Summary, "?"), strings.ToValidUTF8(v.Advice, "?"))
	m.restart.collect(v, gauge)
	gauge(m.lost, float64(v.LostRecords))
	for id, age := range v.Drained {
		gauge(m.drained, age.Seconds(), strconv.Itoa(int(id)))
	}
	gauge(m.stopped, float64(v.Stopped))
	for id, age := range v.Stalled {
		gauge(m.stalled, age.Seconds(), strconv.Itoa(int(id)))
	}
	for id, takes := range v.Answers {
		gauge(m.answers, takes.Seconds(), strconv.Itoa(int(id)))
	}
	for id, n := range v.Stops {
		gauge(m.stops, float64(n), strconv.Itoa(int(id)))
	}
	for kind, impact := range v.Kinds {
		gauge(m.kinds, 1, kind, impact)
	}
}

// SetVerdict replaces the verdict. nil: this Baton has none.
func (s *Set) SetVerdict(v *Verdict) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.own.verdict.now.Store(v)
	s.export()
}
