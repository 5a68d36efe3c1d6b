package main

import (
	"slices"
	"strings"
	"testing"
)

func TestCompare(t *testing.T) {
	var all []result
	for n, secs := range []float64{1, 1, 2, 2} {
		for _, r := range []result{{Contender: against, Binary: "a", Seconds: secs}, {Contender: "baton", Binary: "b", Seconds: 3, Offline: &offline{}}} {
			r.Size, r.Scenario, r.Run = "100 on 5", "ZooKeeper outage", n+1
			if r.Contender == against {
				r.Offline = &offline{Partitions: 5, Longest: 0.5}
			}
			all = append(all, r)
		}
	}
	s, ok := compare(all)
	want := [][]string{
		{"100 on 5", "ZooKeeper outage", "seconds", "1.500", "3.000", "+100.0 %", "100.0 %"},
		{"100 on 5", "ZooKeeper outage", "partitions without a leader", "5", "0", "-100.0 %", "0.0 %"},
		{"100 on 5", "ZooKeeper outage", "longest without a leader, seconds", "0.500", "0.000", "-100.0 %", "0.0 %"},
	}
	if !ok || !slices.EqualFunc(s.rows, want, slices.Equal[[]string]) || strings.Contains(s.note, "same binary") {
		t.Errorf("%q", s)
	}
	for i := range all {
		all[i].Binary = "a"
	}
	if s, _ := compare(all); !strings.Contains(s.note, "same binary") {
		t.Error(s.note)
	}
	if _, ok := compare(all[:1]); ok {
		t.Error("one Baton is compared with none")
	}
}

func TestFlagsOfTwoBatons(t *testing.T) {
	for _, c := range []struct {
		args  string
		who   string
		alone bool
	}{
		{"", "kafka tuned single job baton", false},
		{"-against old", "against baton", true},
		{"-against old -contenders kafka,baton", "against kafka baton", false},
	} {
		f, err := parse(strings.Fields(c.args))
		var who []string
		for _, one := range f.who {
			who = append(who, one.name)
		}
		if err != nil || strings.Join(who, " ") != c.who || f.options.alone != c.alone {
			t.Errorf("%q: %v play, alone: %t, %v", c.args, who, f.options.alone, err)
		}
	}
	for _, args := range []string{"-contenders against", "-damaged -1", "-zookeepers 0"} {
		if _, err := parse(strings.Fields(args)); err == nil {
			t.Errorf("%q is accepted", args)
		}
	}
}
