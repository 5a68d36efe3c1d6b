package metrics

import "github.com/prometheus/client_golang/prometheus"

type journalMetrics struct {
	entries, dropped  prometheus.Counter
	failing, uncopied prometheus.Gauge
	bytes             *prometheus.GaugeVec
}

func newJournalMetrics(s *Set) journalMetrics {
	return journalMetrics{
		entries:  s.counter("baton_journal_entries_total", "Entries written to the journal."),
		dropped:  s.counter("baton_journal_dropped_total", "Controller events that are missing in the journal, because the disk was too slow or failed."),
		failing:  s.gauge("baton_journal_failing", "1 if the last write to the journal failed."),
		uncopied: s.gauge("baton_journal_uncopied_members", "Other running Batons whose journal cannot be copied at the moment."),
		bytes:    s.gauges("baton_journal_bytes", "Size of the journals on this disk, in bytes: own, or copies of other Batons' journals.", "kind"),
	}
}

// Journal has the journal's metrics. It implements journal.Metrics.
type Journal struct{ s *Set }

// Journal returns the metrics that package journal updates.
func (s *Set) Journal() Journal { return Journal{s} }

// Written counts entries that were written to disk.
func (j Journal) Written(entries int) { j.s.own.entries.Add(float64(entries)) }

// Dropped counts events that are missing in the journal.
func (j Journal) Dropped(items int) { j.s.own.dropped.Add(float64(items)) }

// Failing records whether writing the journal fails.
func (j Journal) Failing(failing bool) { j.s.own.failing.Set(bit(failing)) }

// Size records the size of the journals on disk, in bytes.
func (j Journal) Size(own, copies int64) {
	j.s.own.bytes.WithLabelValues("own").Set(float64(own))
	j.s.own.bytes.WithLabelValues("copies").Set(float64(copies))
}

// Uncopied records the number of running Batons whose journal cannot be copied at the moment.
func (j Journal) Uncopied(members int) { j.s.own.uncopied.Set(float64(members)) }
