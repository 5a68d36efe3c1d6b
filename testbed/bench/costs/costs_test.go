package main

import (
	"slices"
	"strings"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/kit/tier"
)

// What the rows cost is not judged.
func TestEachRowRuns(t *testing.T) {
	tier.Need(t, tier.CI) // it builds Baton
	o, err := parse([]string{"-seed", "1", "-readers", "10"})
	if err == nil {
		o.binary, err = batonproc.Build(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	rows, err := allRows(t.Context(), o.binary)
	if err != nil {
		t.Fatal(err)
	}
	all, err := measure(t.Context(), o, shapes[0].cluster(200, 1, o.seed), rows, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"baton version", "baton job pause", "baton handback --accept-data-loss",
		"GET /api/v1/history", "DeleteTopics", "DescribeCluster empty"} {
		if i := slices.IndexFunc(all, func(c cost) bool { return c.row == name }); i < 0 || all[i].refusal != "" || all[i].peak == 0 {
			t.Errorf("%s has not run: %+v", name, all[max(i, 0)])
		}
	}
}

func TestTheWorstRowComesFirst(t *testing.T) {
	row := func(name string, small, large time.Duration, peak int64) comparison {
		return comparison{"shape", cost{processor: small, peak: 1e6}, cost{row: name, processor: large, peak: peak}}
	}
	good := []comparison{row("linear", time.Second, 10*time.Second, 1e8), row("negligible", time.Microsecond, negligible, 1e8)}
	var out strings.Builder
	if err := report(&out, options{}, good); err != nil {
		t.Error(err)
	}
	err := report(&out, options{}, append(good, row("large", 1, 1, 6e8), row("square", time.Second, 100*time.Second, 1e8)))
	square, large := strings.Index(out.String(), "square"), strings.Index(out.String(), "large")
	if err == nil || square < 0 || large < square || strings.Contains(out.String(), "linear") {
		t.Errorf("%v\n%s", err, &out)
	}
}
