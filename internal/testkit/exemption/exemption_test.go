package exemption

import (
	"os"
	"strings"
	"testing"
)

func TestManualHasEachLimit(t *testing.T) {
	names := map[string]bool{}
	for _, r := range table {
		page, err := os.ReadFile("../../../docs/" + r.page)
		if err != nil {
			t.Fatal(err)
		}
		if r.limit == "" || !strings.Contains(strings.Join(strings.Fields(string(page)), " "), r.limit) {
			t.Errorf("%s: docs/%s does not say %q", r, r.page, r.limit)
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
	if want := "| wait-ended | 3 | limits.md"; !strings.Contains(all.String(), want) {
		t.Errorf("want %q in\n%v", want, all)
	}
}

func TestForLoss(t *testing.T) {
	forgotten, offline, online := Copy{Forgotten: true}, Copy{}, Copy{Measurable: true}
	for name, c := range map[string]struct {
		copies         []Copy
		passOver, want *Row
	}{
		"a controller has deleted the last copy": {nil, WaitEnded, nil},
		"only the forgotten broker has it":       {[]Copy{forgotten}, nil, OnlyForgotten},
		"an offline broker has it, too":          {[]Copy{forgotten, offline}, nil, nil},
		"the wait for that one has ended":        {[]Copy{forgotten, offline}, WaitEnded, WaitEnded},
		"an online broker has it":                {[]Copy{offline, online}, WaitEnded, nil},
	} {
		if got := ForLoss(c.copies, c.passOver); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
