package metrics

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"
)

// maxBadPaths limits the series of baton_bad_znode_info. baton_bad_znodes has the total number.
const maxBadPaths = 50

type partitionMetrics struct {
	elections, rejectedISRChanges, alarms *prometheus.CounterVec
	conflicts                             prometheus.Counter
	badCount                              prometheus.Gauge
	badPaths                              *prometheus.GaugeVec
}

func newPartitionMetrics(s *Set) partitionMetrics {
	s.gaugeOf[&s.exported.UnderReplicated] = s.activeGauge("baton_under_replicated_partitions",
		"Partitions with fewer in-sync replicas than replicas.")
	s.gaugeOf[&s.exported.UnderMinISR] = s.activeGauge("baton_under_min_isr_partitions",
		"Partitions with fewer in-sync replicas than min.insync.replicas.")
	s.gaugeOf[&s.exported.Reassigning] = s.activeGauge("baton_reassigning_partitions", "Partitions that are being reassigned.")
	s.gaugeOf[&s.exported.OfflineWithLive] = s.activeGauge("baton_offline_with_live_replica_partitions",
		"Offline partitions that have a live replica, which an operator can make the leader with an unclean election.")
	s.gaugeOf[&s.exported.Forgotten] = s.activeGauge("baton_forgotten_brokers",
		"Offline brokers for which nothing waits since `baton forget-broker`. baton_broker_registered leaves them out.")
	m := partitionMetrics{
		elections: s.counters("baton_elections_total", "Changes of a partition's leader or ISR that this controller wrote to ZooKeeper.", "strategy"),
		rejectedISRChanges: s.counters("baton_refused_isr_changes_total",
			"ISR changes that a partition leader requested (AlterPartition) and the controller rejected, by error.", "reason"),
		conflicts: s.counter("baton_conflicts_total", "Writes to ZooKeeper that failed because the znode had changed. The decision is made again from its new content."),
		alarms:    s.counters("baton_alarms_total", "Alarms: events that an operator should look at.", "kind"),
		badCount:  s.gauge("baton_bad_znodes", "Znodes with invalid content."),
		badPaths:  s.gauges("baton_bad_znode_info", "Paths of znodes with invalid content, at most 50. Always 1.", "path"),
	}
	for _, kind := range []string{"alarm", "bad-znode"} {
		m.alarms.WithLabelValues(kind) // increase() ignores the first value of a new series, so an alert would miss the first alarm
	}
	return m
}

// Election counts a change of leader or ISR that was written to ZooKeeper, by its strategy. Unclean elections also count in Kafka's own metric.
func (s *Set) Election(strategy string) {
	s.election(strategy).Inc()
	if strategy == "unclean" {
		s.kafka.unclean.Inc()
		s.names.countUnclean(s.now())
	}
}

// election caches the counter of each strategy: the failure of a broker causes one election per partition, and a lookup by label allocates.
func (s *Set) election(strategy string) prometheus.Counter {
	s.strategies.Lock()
	defer s.strategies.Unlock()
	c := s.strategies.of[strategy]
	if c == nil {
		c = s.own.elections.WithLabelValues(label(strategy))
		s.strategies.of[strategy] = c
	}
	return c
}

// RefusedISRChanges counts partitions whose AlterPartition request was rejected, by the name of the error.
func (s *Set) RefusedISRChanges(reason string, n int) {
	s.own.rejectedISRChanges.WithLabelValues(label(reason)).Add(float64(n))
}

// Conflict counts a write that failed because the znode had another version.
func (s *Set) Conflict() { s.own.conflicts.Inc() }

// Alarm counts an event that an operator should look at. kind is one of a few constants, never free text.
func (s *Set) Alarm(kind string) { s.own.alarms.WithLabelValues(label(kind)).Inc() }

// Source is the part of Baton that has read invalid znodes.
type Source string

// The sources: the znodes that decide who is controller, those with the cluster's topics and partitions, and those with ACLs.
// SourceWatched is SourceCluster for a Baton that is not active. It does not count while the Baton is.
const (
	SourceRole    Source = "role"
	SourceCluster Source = "cluster"
	SourceWatched Source = "watched"
	SourceACLs    Source = "acls"
)

// BadZnodes replaces a source's list of invalid znodes. The metric has the first maxBadPaths paths in alphabetical order.
func (s *Set) BadZnodes(from Source, now []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Equal(s.bad[from], now) {
		return
	}
	s.bad[from] = slices.Clone(now)
	s.exportBad()
}

// exportBad updates the metrics of invalid znodes. s.mu must be locked.
func (s *Set) exportBad() {
	if s.active {
		delete(s.bad, SourceWatched)
	}
	paths := slices.Concat(s.bad[SourceRole], s.bad[SourceCluster], s.bad[SourceWatched], s.bad[SourceACLs])
	slices.Sort(paths)
	paths = slices.Compact(paths)
	s.own.badCount.Set(float64(len(paths)))
	s.own.badPaths.Reset()
	for _, p := range paths[:min(len(paths), maxBadPaths)] {
		s.own.badPaths.WithLabelValues(label(p)).Set(1)
	}
}
