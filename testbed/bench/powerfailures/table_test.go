package main

import (
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/testbed/kit/load"
)

func TestTable(t *testing.T) {
	r := result{name: "seed 7", reported: map[load.Target]bool{orders0: true}, offline: []time.Duration{time.Minute, time.Second, 9e9}}
	r.verdict = verdict{acknowledged: 1500, records: losses{noDisk: 1, lateBroker: 2, timelyBroker: 3}, evidence: []string{"lost"},
		partitions: map[load.Target]losses{orders0: {1, 2, 3}, offsets0: {lateBroker: 1}, {Topic: clicks}: {noDisk: 1}}}
	kafka, baton := column{underKafka, []result{r, r}, []result{r}}, column{underBaton, []result{r, {}}, nil}
	text := table("7", []column{kafka, baton})
	for _, want := range []string{
		"| 2 failures, seeds 7 | Kafka | Baton |\n|---|--:|--:|\n| acknowledged records | 3,000 | 1,500 |\n",
		"a timely broker still had them | 6 | 3 |", "a late broker had them | 4 | 2 |", "no disk had them | 2 | 1 |",
		"which a broker had | 4 | 2, reported 1 |", "which no disk had | 2 | 1, reported 0 |",
		"(longest) | 9 (60) | 9 (60) |", "with a late broker | none | none |",
		"are slow | 3 | not played |",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	want := []string{"seed 7: Baton has lost what a timely broker had: lost",
		"seed 7: Baton has not reported the loss in __consumer_offsets-0"}
	if kafka.faults() != nil || !slices.Equal(baton.faults(), want) {
		t.Errorf("faults: %q of Kafka's controller, %q of Baton", kafka.faults(), baton.faults())
	}
	if got := (column{underBaton, nil, []result{r}}).faults(); !slices.Equal(got, want) {
		t.Errorf("faults after clean stops: %q", got)
	}
	r.shortLog = true
	if got := r.unreported(); !slices.Equal(got, []string{"clicks-0", "__consumer_offsets-0"}) {
		t.Errorf("unreported: %q", got)
	}
}

func TestPageHasEachRow(t *testing.T) {
	page, err := os.ReadFile("../../../docs/performance.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range rows {
		if !strings.Contains(string(page), "\n| "+r.name+" |") {
			t.Errorf("docs/performance.md has no row %q", r.name)
		}
	}
}

func TestProbeAddsUpPauses(t *testing.T) {
	var start time.Time
	p := newProbe(start)
	for second := range 20 {
		for _, target := range targets(topics...) {
			if silent := second > 2 && second < 7 || second > 17; target != orders0 || !silent {
				p.answered(target, start.Add(time.Duration(second)*time.Second))
			}
		}
	}
	if got := p.times(start.Add(20 * time.Second)); !slices.Equal(got, []time.Duration{(5 + 3) * time.Second}) {
		t.Errorf("offline: %v, want one partition for 8 s", got)
	}
}

func TestWrongFlags(t *testing.T) {
	for _, args := range []string{"-seeds=", "-seeds=3-1", "-failures=0", "-controllers=raft", "-wait=1m", "1-3"} {
		if _, err := parse([]string{args}, io.Discard); err == nil {
			t.Errorf("%s is accepted", args)
		}
	}
}
