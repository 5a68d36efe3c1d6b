package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/docs"
)

// firstPrintout returns the first output that a page shows.
func firstPrintout(t *testing.T, page string) string {
	t.Helper()
	blocks := docs.Blocks(docs.Text(page))
	i := slices.IndexFunc(blocks, func(b docs.Block) bool { return b.Language == "text" })
	if i < 0 {
		t.Fatalf("%s shows no output", page)
	}
	return blocks[i].Text
}

func TestTroubleshootingShowsARealVerdict(t *testing.T) {
	t.Parallel()
	d := rackedCluster(1)
	d.Brokers, d.Away = d.Brokers[1:], []snapshot.Away{{ID: 1}}
	p := &d.Topics[0].Partitions[0]
	p.Leader, p.Offline = -1, []int32{1}
	r := verdict.Judge(&verdict.Facts{Cluster: d, Brokers: map[int32]verdict.BrokerFacts{1: {Host: "kafka1"}}}, 0)
	var out strings.Builder
	new(terminal).verdict(&out, &r)
	causes(&out, &r)
	if got := out.String(); got != firstPrintout(t, "troubleshooting.md") {
		t.Errorf("troubleshooting.md should show:\n%s", got)
	}
}

func TestRecoveryShowsARealExplanation(t *testing.T) {
	t.Parallel()
	printed, err := os.ReadFile("testdata/explain-leaderless.golden")
	if err != nil {
		t.Fatal(err)
	}
	shown := regexp.MustCompile(`[\d-]+ [\d:]+Z`).ReplaceAllString(firstPrintout(t, "recovery.md"), "TIME")
	for line := range strings.Lines(shown) {
		if !strings.Contains(string(printed), strings.TrimSpace(line)) {
			t.Errorf("recovery.md has a line that `explain` does not print: %s", line)
		}
	}
}
