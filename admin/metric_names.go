package admin

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// namingMetrics are the metrics that only exist to name a topic, a partition or a znode. Others count the same things.
var namingMetrics = []string{"baton_bad_znode_info", "baton_rejected_partition_info"}

// unnamedTexts replace the labels whose sentences can name a topic or a user. Alerts show them.
var unnamedTexts = map[string]string{
	"verdict_summary": "The verdict is only shown to a scraper with a login.",
	"verdict_advice":  "Run `baton status` on the host of a Baton.",
}

// withoutNames returns the metrics for a client that must not learn the name of a topic or a user.
func withoutNames(all prometheus.Gatherer) prometheus.Gatherer {
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		families, err := all.Gather()
		families = slices.DeleteFunc(families, func(f *dto.MetricFamily) bool { return slices.Contains(namingMetrics, f.GetName()) })
		for _, f := range families {
			for _, m := range f.GetMetric() {
				for i, l := range m.GetLabel() {
					if text, replaced := unnamedTexts[l.GetName()]; replaced {
						m.Label = slices.Clone(m.GetLabel()) // the collector keeps the original
						m.Label[i] = &dto.LabelPair{Name: l.Name, Value: &text}
					}
				}
			}
		}
		return families, err
	})
}
