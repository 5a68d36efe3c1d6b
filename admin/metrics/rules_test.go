package metrics

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"baton/docs"
	"baton/testbed/kit/promtool"
	"baton/testbed/kit/tier"
)

var (
	described  = regexp.MustCompile(`^Desc\{fqName: "(\w+)"`)
	metricName = regexp.MustCompile(`\b(baton|kafka_controller|kafka_server)_\w+`)
)

// TestRulesNameExistingMetrics: an alert on a metric that does not exist never fires, and promtool cannot know.
func TestRulesNameExistingMetrics(t *testing.T) {
	_, reg := newSet(t, nil)
	have := map[string]bool{}
	descriptions := make(chan *prometheus.Desc, 1000)
	reg.Describe(descriptions)
	close(descriptions)
	for d := range descriptions {
		have[described.FindStringSubmatch(d.String())[1]] = true
	}
	for _, file := range []string{"alerts.yml", "alerts_test.yml", "dashboard.json"} {
		text, err := os.ReadFile(filepath.Join("rules", file))
		if err != nil {
			t.Fatal(err)
		}
		names := metricName.FindAllString(string(text), -1)
		if len(names) == 0 {
			t.Errorf("%s names no metrics", file)
		}
		for _, name := range names {
			if !have[strings.TrimSuffix(name, "_bucket")] {
				t.Errorf("%s: there is no metric %s", file, name)
			}
		}
	}
}

// A rule that keeps a label of pods takes each pod for a cluster of its own.
func TestRulesLeaveOutTheSameLabels(t *testing.T) {
	text, err := os.ReadFile("rules/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	lists := regexp.MustCompile(`(?m)^[^#\n]*without \((.*?)\)`).FindAllStringSubmatch(string(text), -1)
	for _, list := range lists {
		if first := lists[0][1]; !strings.HasPrefix(list[1], first) || !strings.Contains(first, "apps_kubernetes_io_pod_index") {
			t.Errorf("a rule has without (%s): copy the list of the first one, with the labels of pods", list[1])
		}
	}
	if len(lists) == 0 {
		t.Error("no rule leaves out labels")
	}
}

// TestCurrentValues: panels with a single value show the present. Over a time range, the previous active controller would still be there, too.
func TestCurrentValues(t *testing.T) {
	text, err := os.ReadFile("rules/dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Panels []struct {
			Type, Title string
			Targets     []struct{ Instant bool }
		}
	}
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}
	for _, p := range dashboard.Panels {
		for _, x := range p.Targets {
			if want := p.Type == "stat"; x.Instant != want {
				t.Errorf("%s: instant=%v, want %v", p.Title, x.Instant, want)
			}
		}
	}
}

// TestRules runs the tests of the alert rules with promtool, which also checks the expressions of the dashboard.
func TestRules(t *testing.T) {
	tier.Need(t, tier.CI) // it may fetch promtool
	promtool.Run(t, "rules", "test", "rules", "rules/alerts_test.yml")
	promtool.Run(t, "rules", "check", "rules", dashboardAsRules(t))
}

// TestScrapeConfigs checks the examples of the page about monitoring.
func TestScrapeConfigs(t *testing.T) {
	tier.Need(t, tier.CI) // it may fetch promtool
	n := 0
	for _, block := range docs.Blocks(docs.Text("monitoring.md")) {
		if block.Language != "yaml" {
			continue
		}
		n++
		file := filepath.Join(t.TempDir(), "prometheus.yml")
		if err := os.WriteFile(file, []byte(block.Text), 0o600); err != nil {
			t.Fatal(err)
		}
		promtool.Run(t, "rules", "check", "config", file)
	}
	if n == 0 {
		t.Error("the page has no example")
	}
}

// dashboardAsRules writes a file with a recording rule for each expression of the dashboard, because promtool does not read dashboards.
func dashboardAsRules(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("rules/dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(text, &dashboard); err != nil {
		t.Fatal(err)
	}
	type rule struct {
		Record string            `json:"record"`
		Expr   string            `json:"expr"`
		Labels map[string]string `json:"labels"` // promtool rejects rules without any difference
	}
	var rules []rule
	for _, p := range dashboard.Panels {
		for _, x := range p.Targets {
			rules = append(rules, rule{"panel", strings.ReplaceAll(x.Expr, "$__rate_interval", "1m"), map[string]string{"title": p.Title, "expr": x.Expr}})
		}
	}
	if len(rules) < 10 {
		t.Fatalf("only %d expressions", len(rules))
	}
	file := filepath.Join(t.TempDir(), "dashboard.yml") // JSON is YAML
	out, err := json.Marshal(map[string]any{"groups": []any{map[string]any{"name": "dashboard", "rules": rules}}})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, out, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}
