package metrics

import (
	"cmp"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"baton/cluster/restart"
)

// restartMetrics are the part of a verdict about a rolling restart.
type restartMetrics struct {
	planned, offline, underMinISR, brokers, done, stopped, restarting *prometheus.Desc
}

func newRestartMetrics(desc func(name, help string, labels ...string) *prometheus.Desc) restartMetrics {
	const accepted = " because of a rolling restart's step that is in time, as its operator has accepted."
	return restartMetrics{
		planned: desc("baton_verdict_planned", "1 if the verdict's only cause is a rolling restart's step that is in time, "+
			"and does only accepted harm."),
		offline:     desc("baton_restart_accepted_offline_partitions", "Partitions that are offline"+accepted),
		underMinISR: desc("baton_restart_accepted_under_min_isr_partitions", "Partitions that are below min.insync.replicas"+accepted),
		brokers:     desc("baton_restart_brokers", "The brokers of the unfinished rolling restart. Absent if there is none."),
		done:        desc("baton_restart_done_brokers", "The brokers that the unfinished rolling restart is done with."),
		stopped:     desc("baton_restart_stopped", "1 if the unfinished rolling restart has stopped, 0 while it runs."),
		restarting:  desc("baton_broker_restarting", "1 for each broker of a rolling restart's step that is in time.", "broker"),
	}
}

func (m restartMetrics) describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.planned, m.offline, m.underMinISR, m.brokers, m.done, m.stopped, m.restarting} {
		out <- d
	}
}

func (m restartMetrics) collect(v *Verdict, gauge func(*prometheus.Desc, float64, ...string)) {
	p, oneIf := cmp.Or(v.Restart, &restart.Progress{}), map[bool]float64{true: 1}
	gauge(m.planned, oneIf[v.Planned])
	gauge(m.offline, float64(p.AcceptedOffline))
	gauge(m.underMinISR, float64(p.AcceptedUnderMinISR))
	if v.Restart == nil {
		return
	}
	gauge(m.brokers, float64(p.Total))
	gauge(m.done, float64(len(p.Done)))
	gauge(m.stopped, oneIf[p.State == restart.Stopped])
	for _, id := range p.Step() {
		gauge(m.restarting, 1, strconv.Itoa(int(id)))
	}
}
