package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// uncleanFor is how long the metric of recent unclean elections stays above 0 after the last one: long enough for an alert that has to hold for a
// minute, and short enough that the alert clears.
const uncleanFor = 5 * time.Minute

// exporterNames exports some of Kafka's metrics again, under the names that other exporters of brokers give them. So alerts and dashboards made for these
// exporters work without a setting.
//
// Some expressions read "A or B", where each exporter has one of the two names. Prometheus then ignores B in a cluster that has any A. If Kafka's own
// controller is active and the brokers export B, a standby must therefore not export A: a 0 there would hide what the brokers report. The series with
// whileActive exist on the active controller only.
type exporterNames struct {
	set     *Set
	aliases []alias
	recent  *prometheus.Desc
	// unclean counts the unclean elections up to lastUnclean that had less than uncleanFor between them. Set.mu guards both.
	unclean     int
	lastUnclean time.Time
}

// alias is another name of a gauge or counter.
type alias struct {
	of          prometheus.Metric
	desc        *prometheus.Desc
	whileActive bool
}

func (x *exporterNames) add(name, sameAs, exporter string, of prometheus.Metric, whileActive bool) {
	help := "Another name of " + sameAs + ", for rules and dashboards made for " + exporter
	if whileActive {
		help += " (only while active)"
	}
	x.aliases = append(x.aliases, alias{of, prometheus.NewDesc(name, help+".", nil, nil), whileActive})
}

// Describe implements prometheus.Collector.
func (x *exporterNames) Describe(out chan<- *prometheus.Desc) {
	out <- x.recent
	for _, a := range x.aliases {
		out <- a.desc
	}
}

// Collect implements prometheus.Collector.
func (x *exporterNames) Collect(out chan<- prometheus.Metric) {
	x.set.mu.Lock()
	active, n := x.set.active, x.recentElections(x.set.now())
	x.set.mu.Unlock()
	if active || n > 0 {
		out <- prometheus.MustNewConstMetric(x.recent, prometheus.GaugeValue, float64(n))
	}
	for _, a := range x.aliases {
		if a.whileActive && !active {
			continue
		}
		var m dto.Metric
		if err := a.of.Write(&m); err != nil {
			out <- prometheus.NewInvalidMetric(a.desc, err)
			continue
		}
		// At most one of the two is set. Untyped, as by the exporters: their names do not say whether the value is a counter.
		out <- prometheus.MustNewConstMetric(a.desc, prometheus.UntypedValue, m.GetGauge().GetValue()+m.GetCounter().GetValue())
	}
}

// countUnclean counts an unclean election.
func (x *exporterNames) countUnclean(now time.Time) {
	x.set.mu.Lock()
	defer x.set.mu.Unlock()
	x.unclean, x.lastUnclean = x.recentElections(now)+1, now
}

// recentElections returns the number of unclean elections, until there was none for uncleanFor. Set.mu must be locked.
func (x *exporterNames) recentElections(now time.Time) int {
	if now.Sub(x.lastUnclean) >= uncleanFor {
		return 0
	}
	return x.unclean
}
