package exemption

import (
	"slices"
	"strings"
	"testing"
)

// TestEachRowHasItsCase: each exemption has a name of its own, and a case on the manual's page, which docs.TestReference compares.
func TestEachRowHasItsCase(t *testing.T) {
	onPage, names := map[Case]bool{}, map[string]bool{}
	for _, g := range Groups() {
		for _, c := range g.Cases {
			if !strings.HasSuffix(c.What, ".") || !strings.HasSuffix(c.Why, ".") || !slices.Contains([]Kind{Physics, Price, Defect}, c.Kind) {
				t.Errorf("a case needs its kind, and sentences that say what happens and why: %+v", c)
			}
			onPage[c] = true
		}
	}
	for _, r := range table {
		if !onPage[r.limit] {
			t.Errorf("%s is in no group of the page", r)
		}
		if names[r.name] {
			t.Errorf("two rows have the name %s", r)
		}
		names[r.name] = true
	}
}

func TestCounts(t *testing.T) {
	if WaitEnded.If(false) || !WaitEnded.If(true) {
		t.Fatal("If does not return its argument")
	}
	var all Counts
	all.Add(Take())
	all.Add(Take())
	all.Add(Counts{"wait-ended": 2})
	if want := "| wait-ended | 3 | price |"; !strings.Contains(all.String(), want) {
		t.Errorf("want %q in\n%v", want, all)
	}
}
