package metrics

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

// BrokerLoad is what a broker has reported in the last round of DescribeLogDirs.
type BrokerLoad struct {
	ID                int32
	Measured          bool  // it has reported its sizes; otherwise the other fields are ignored
	LogBytes, BytesIn int64 // BytesIn is negative if it is unknown
	Disks             []Disk
}

// Disk is a file system with log directories.
type Disk struct {
	Path        string // of its first log directory
	Used, Total int64  // Total is 0 if it is unknown
	FullIn      *int64 // seconds; nil: there is no forecast
}

// loadMetrics exports one round as a whole. It has series for brokers and disks, and none for topics or partitions.
type loadMetrics struct {
	now                                              atomic.Pointer[[]BrokerLoad]
	measured, logBytes, bytesIn, used, total, fullIn *prometheus.Desc
}

func newLoadMetrics(s *Set) *loadMetrics {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		labels = append([]string{"broker"}, labels...)
		s.checkLabels(name, labels...)
		return prometheus.NewDesc(name, help, labels, nil)
	}
	const dir = "log_dir"
	return register(s, &loadMetrics{
		measured: desc("baton_broker_load_measured",
			"1 if the broker has reported the sizes of its logs in the last round, 0 if it has not."),
		logBytes: desc("baton_broker_log_bytes", "Size of all logs of the broker."),
		bytesIn: desc("baton_broker_written_bytes_per_second",
			"Traffic to the broker's leaders and followers, as a moving average with a time constant of five minutes."),
		used:  desc("baton_disk_used_bytes", "Used space of a disk, named by its first log directory. Before Kafka 3.3: all logs.", dir),
		total: desc("baton_disk_size_bytes", "Size of a disk. Before Kafka 3.3 it needs broker.disk.capacity.", dir),
		fullIn: desc("baton_disk_full_seconds",
			"Time until a disk is full, by the growth of the last day. Absent if it does not grow.", dir),
	})
}

// Describe implements prometheus.Collector.
func (m *loadMetrics) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.measured, m.logBytes, m.bytesIn, m.used, m.total, m.fullIn} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (m *loadMetrics) Collect(out chan<- prometheus.Metric) {
	all := m.now.Load()
	if all == nil {
		return
	}
	for _, b := range *all {
		gauge := func(d *prometheus.Desc, value int64, labels ...string) {
			out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(value), append([]string{id(b.ID)}, labels...)...)
		}
		if !b.Measured {
			gauge(m.measured, 0)
			continue
		}
		gauge(m.measured, 1)
		gauge(m.logBytes, b.LogBytes)
		if b.BytesIn >= 0 {
			gauge(m.bytesIn, b.BytesIn)
		}
		named := map[string]bool{} // two series with the same labels would fail the whole scrape
		for _, d := range b.Disks {
			path := label(d.Path)
			if named[path] {
				continue
			}
			named[path] = true
			if gauge(m.used, d.Used, path); d.Total > 0 {
				gauge(m.total, d.Total, path)
			}
			if d.FullIn != nil {
				gauge(m.fullIn, *d.FullIn, path)
			}
		}
	}
}

// SetLoad replaces the load of all brokers.
func (s *Set) SetLoad(all []BrokerLoad) { s.own.load.now.Store(&all) }
