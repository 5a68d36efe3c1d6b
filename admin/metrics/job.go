package metrics

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"baton/cluster/job"
)

// jobMetrics exports the job of a verdict. It has no series while there is no job, or after its end.
type jobMetrics struct {
	of                                                               *verdictMetrics
	state, steps, bytes, copied, rate, left, waits, stuck, throttles *prometheus.Desc
}

func registerJobMetrics(s *Set, of *verdictMetrics) {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		s.checkLabels(name, labels...)
		return prometheus.NewDesc(name, help, labels, nil)
	}
	register(s, &jobMetrics{of: of,
		state: desc("baton_job_state", "1 for the state of the job: running, paused or cancelling. Like the other metrics of the job, "+
			"it is absent after the job's end, and while this Baton knows that another one is active.", "job_state"),
		steps:     desc("baton_job_steps", "Steps of the job that are waiting, running, done or skipped.", "step_state"),
		bytes:     desc("baton_job_bytes", "Size of all copies of the job."),
		copied:    desc("baton_job_copied_bytes", "The part of the job's copies that has arrived."),
		rate:      desc("baton_job_rate_bytes_per_second", "The rate that the job now allows each broker that receives copies."),
		left:      desc("baton_job_remaining_seconds", "Estimated time until the job ends. Absent while it is unknown."),
		waits:     desc("baton_job_wait_seconds", "For how long the job has been waiting or slower, by the kind of cause.", "kind"),
		stuck:     desc("baton_job_stuck_copies", "Copies of the job that have not grown for ten minutes, up to 50."),
		throttles: desc("baton_job_throttles", "Brokers and topics that have a throttle of the job."),
	})
}

// Describe implements prometheus.Collector.
func (m *jobMetrics) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.state, m.steps, m.bytes, m.copied, m.rate, m.left, m.waits, m.stuck, m.throttles} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (m *jobMetrics) Collect(out chan<- prometheus.Metric) {
	v := m.of.now.Load()
	if v == nil || v.Job == nil {
		return
	}
	gauge := func(d *prometheus.Desc, value int64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(value), labels...)
	}
	j := v.Job
	gauge(m.state, 1, label(string(j.State)))
	for state, n := range map[string]int{"waiting": j.Waiting, "running": j.Running, "done": j.Done, "skipped": j.Skipped} {
		gauge(m.steps, int64(n), state)
	}
	gauge(m.bytes, j.Bytes)
	gauge(m.copied, j.CopiedBytes)
	gauge(m.rate, j.RateNow)
	gauge(m.throttles, int64(j.Throttles))
	gauge(m.stuck, int64(len(slices.DeleteFunc(slices.Clone(j.Copies), func(c job.Copy) bool { return !c.Stuck }))))
	if j.SecondsLeft != nil {
		gauge(m.left, *j.SecondsLeft)
	}
	longest := map[job.WaitKind]int64{} // two series with the same labels would fail the whole scrape
	for _, w := range j.Waits {
		longest[w.Kind] = max(longest[w.Kind], w.Seconds)
	}
	for kind, seconds := range longest {
		gauge(m.waits, seconds, string(kind))
	}
}
