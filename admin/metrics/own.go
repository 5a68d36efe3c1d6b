package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// ownSet has Baton's own metrics. Each area has a file with its metrics and the methods that update them.
type ownSet struct {
	roleMetrics
	partitionMetrics
	brokerMetrics
	logMetrics
	endpointMetrics
	journalMetrics
	standbyMetrics
	aclMetrics
	securityMetrics
	lossMetrics
	backupMetrics

	verdict      *verdictMetrics
	load         *loadMetrics
	build        *prometheus.GaugeVec
	loopBusy     prometheus.Counter
	lastProgress prometheus.Gauge
}

func (s *Set) initOwn() {
	s.own = ownSet{
		roleMetrics: newRoleMetrics(s), partitionMetrics: newPartitionMetrics(s), brokerMetrics: newBrokerMetrics(s), logMetrics: newLogMetrics(s),
		endpointMetrics: newEndpointMetrics(s), journalMetrics: newJournalMetrics(s), standbyMetrics: newStandbyMetrics(s), aclMetrics: newACLMetrics(s),
		securityMetrics: newSecurityMetrics(s), lossMetrics: newLossMetrics(s), verdict: newVerdictMetrics(s), load: newLoadMetrics(s),
		backupMetrics: newBackupMetrics(s),

		build:        s.gauges("baton_build_info", "Version, commit and Go version of this Baton. Always 1.", "version", "commit", "go"),
		loopBusy:     s.counter("baton_loop_busy_seconds_total", "Time that the event loop spent processing events, in seconds. Its rate is the loop's utilisation, from 0 to 1."),
		lastProgress: s.gauge("baton_loop_last_progress_timestamp_seconds", "Unix time at which the event loop finished its last event."),
	}
	registerJobMetrics(s, s.own.verdict)
}

// LoopProgress records when the event loop finished its last event.
func (s *Set) LoopProgress(t time.Time) {
	s.own.lastProgress.Set(float64(t.UnixMilli()) / 1000)
}

func bit(on bool) float64 {
	if on {
		return 1
	}
	return 0
}
