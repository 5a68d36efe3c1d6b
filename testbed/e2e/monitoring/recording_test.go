package monitoring

// This file turns scrapes and expectations into a test for promtool.

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"baton/testbed/kit/promtool"
)

const rules = "../../../admin/metrics/rules"

type object = map[string]any

type recording struct {
	minutes      int
	series       map[string]map[int]string // the values by minute
	panels       map[string][]string       // the queries by title
	expectations []object
}

func newRecording(t *testing.T) *recording {
	text, err := os.ReadFile(filepath.Join(rules, "dashboard.json"))
	must(t, err)
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	must(t, json.Unmarshal(text, &dashboard))
	r := &recording{series: map[string]map[int]string{}, panels: map[string][]string{}}
	variables := strings.NewReplacer("$job", "kafka", "$__rate_interval", "4m")
	for _, p := range dashboard.Panels {
		for _, target := range p.Targets {
			r.panels[p.Title] = append(r.panels[p.Title], variables.Replace(target.Expr))
		}
	}
	return r
}

var sampleLine = regexp.MustCompile(`(?m)^(\w+)(?:\{(.*)\})? (\S+)$`)

// add records the next minute from the metrics of each instance.
func (r *recording) add(pages map[string]string) {
	for instance, page := range pages {
		for _, m := range sampleLine.FindAllStringSubmatch(page, -1) {
			name := fmt.Sprintf(`%s{job="kafka",instance=%q,pod=%[2]q,%s}`, m[1], instance, m[2])
			if r.series[name] == nil {
				r.series[name] = map[int]string{}
			}
			r.series[name][r.minutes] = m[3]
		}
	}
	r.minutes++
}

// expect notes what a query has to return at the last scrape.
func (r *recording) expect(query string, samples ...object) {
	r.expectations = append(r.expectations, object{"expr": query, "eval_time": fmt.Sprint(r.minutes-1, "m"), "exp_samples": samples})
}

func onceEach(alerts []string) (samples []object) {
	for _, name := range alerts {
		samples = append(samples, object{"labels": fmt.Sprintf("{alertname=%q}", name), "value": 1})
	}
	return samples
}

// firing expects exactly these alerts now, each of them once.
func (r *recording) firing(alerts ...string) {
	r.expect(`count by (alertname) (ALERTS{alertstate="firing"})`, onceEach(alerts)...)
}

// haveFired expects exactly these alerts since the start, each of them with one set of labels.
func (r *recording) haveFired(alerts ...string) {
	r.expect(`count by (alertname) (last_over_time(ALERTS{alertstate="firing"}[1d]))`, onceEach(alerts)...)
}

// shows expects the number of a panel.
func (r *recording) shows(title string, value int) {
	r.expect(r.panels[title][0], object{"labels": "{}", "value": value})
}

// check runs promtool. Like Prometheus, it gets the mark "stale" for a series that a scrape did not have.
func (r *recording) check(t *testing.T) {
	var input []object
	for name, byMinute := range r.series {
		values := make([]string, r.minutes)
		for minute := range values {
			values[minute] = cmp.Or(byMinute[minute], "stale")
		}
		input = append(input, object{"series": name, "values": strings.Join(values, " ")})
	}
	alerts, err := filepath.Abs(filepath.Join(rules, "alerts.yml"))
	must(t, err)
	text, err := json.Marshal(object{"rule_files": []string{alerts}, "evaluation_interval": "1m",
		"tests": []object{{"interval": "1m", "input_series": input, "promql_expr_test": r.expectations}}})
	must(t, err)
	file := filepath.Join(t.TempDir(), "test.yml") // JSON is YAML
	must(t, os.WriteFile(file, text, 0o600))
	promtool.Run(t, rules, "test", "rules", file)
}
