package metrics

import (
	"math"
	"slices"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// latency exports a summary as the usual exporters of brokers do: untyped series with the label quantile, and the series _count and _sum. The summary
// of client_golang differs in two points, and it cannot have both labels of the median:
//   - It has NaN if nothing was observed recently. One NaN makes a sum over all instances NaN.
//   - The median has the label 0.5. The exporters append Kafka's percentile to "0.", which makes 0.50.
type latency struct {
	summary               prometheus.Collector // a Summary or a SummaryVec
	quantiles, count, sum *prometheus.Desc
}

func newLatency(summary prometheus.Collector, name, help string, labels ...string) latency {
	labels = slices.Sorted(slices.Values(labels)) // as a metric has their values
	return latency{summary: summary,
		quantiles: prometheus.NewDesc(name, help, append(append([]string(nil), labels...), "quantile"), nil),
		count:     prometheus.NewDesc(name+"_count", "Observations of "+name+".", labels, nil),
		sum:       prometheus.NewDesc(name+"_sum", "Sum of the observations of "+name+".", labels, nil)}
}

// Describe implements prometheus.Collector.
func (l latency) Describe(out chan<- *prometheus.Desc) {
	out <- l.quantiles
	out <- l.count
	out <- l.sum
}

// Collect implements prometheus.Collector.
func (l latency) Collect(out chan<- prometheus.Metric) {
	summaries := make(chan prometheus.Metric)
	go func() {
		l.summary.Collect(summaries)
		close(summaries)
	}()
	for s := range summaries {
		var m dto.Metric
		if err := s.Write(&m); err != nil {
			out <- prometheus.NewInvalidMetric(l.quantiles, err)
			continue
		}
		series := func(desc *prometheus.Desc, value float64, labels ...string) {
			out <- prometheus.MustNewConstMetric(desc, prometheus.UntypedValue, value, labels...)
		}
		var labels []string
		for _, pair := range m.GetLabel() {
			labels = append(labels, pair.GetValue())
		}
		for _, q := range m.GetSummary().GetQuantile() {
			value := q.GetValue()
			if math.IsNaN(value) {
				value = 0
			}
			for _, text := range quantileLabels(q.GetQuantile()) {
				series(l.quantiles, value, append(labels[:len(labels):len(labels)], text)...)
			}
		}
		series(l.count, float64(m.GetSummary().GetSampleCount()), labels...)
		series(l.sum, m.GetSummary().GetSampleSum(), labels...)
	}
}

func quantileLabels(q float64) []string {
	text := strconv.FormatFloat(q, 'f', -1, 64)
	if text == "0.5" {
		return []string{text, "0.50"}
	}
	return []string{text}
}
