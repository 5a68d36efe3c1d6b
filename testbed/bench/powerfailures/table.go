package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"baton/internal/phrase"
	"baton/testbed/kit/load"
)

// result has the figures of one failure under one controller.
type result struct {
	verdict
	name      string
	failure   failure
	reported  map[load.Target]bool // partitions for which Baton has reported a loss, or a possible one
	shortLog  bool                 // Baton has found a log that has lost records
	elections int                  // by an operator
	offline   []time.Duration      // of each partition that was
	// The transactions that had ended when the power failed, and those from then until the last broker had returned.
	beforeOutage, inOutage int
}

func (r result) String() string {
	return fmt.Sprintf("records lost: %d of timely brokers, %d of late ones, %d of no disk; "+
		"transactions: %d before the outage, %d in it, %d after it, %d broken; offsets set back: %d",
		r.records[timelyBroker], r.records[lateBroker], r.records[noDisk],
		r.beforeOutage, r.inOutage, r.transactions-r.beforeOutage-r.inOutage, r.broken.all, r.wentBack.all)
}

// unreported names the partitions that have lost records without a report, although a broker had them or Baton has found a short log.
func (r result) unreported() (out []string) {
	for _, t := range targets(topics...) {
		if lost := r.partitions[t]; (lost.onADisk() || r.shortLog && lost != losses{}) && !r.reported[t] {
			out = append(out, fmt.Sprintf("%s-%d", t.Topic, t.Partition))
		}
	}
	return out
}

// column has the failures of all seeds under one controller.
type column struct {
	controller string
	results    []result
	chosen     []result // of withoutSamples and afterCleanStops, which only their own rows count
}

// faults describes what Baton has lost although a timely broker had it, and the losses that it should have reported. Both are expected of
// the other controllers.
func (c column) faults() (out []string) {
	if c.controller != underBaton {
		return nil
	}
	for _, r := range slices.Concat(c.results, c.chosen) {
		for _, text := range slices.Sorted(slices.Values(r.evidence)) {
			out = append(out, r.name+": Baton has lost what a timely broker had: "+text)
		}
		for _, name := range r.unreported() {
			out = append(out, r.name+": Baton has not reported the loss in "+name)
		}
	}
	return out
}

type row struct {
	name string
	cell func(column) string
}

var rows = []row{
	{"acknowledged records", sum(func(r result) int { return r.acknowledged })},
	{"lost, although a timely broker still had them", lostOfTimely},
	{"lost, and only a late broker had them", sum(func(r result) int { return r.records[lateBroker] })},
	{"lost, and no disk had them", sum(func(r result) int { return r.records[noDisk] })},
	{"internal records lost, although a timely broker had them", sum(func(r result) int { return r.internal[timelyBroker] })},
	{"transactions", sum(func(r result) int { return r.transactions })},
	{"of these, while a broker was still offline", sum(func(r result) int { return r.inOutage })},
	{"broken transactions", sum(func(r result) int { return r.broken.all })},
	{"of these, although timely brokers had complete logs", sum(func(r result) int { return r.broken.avoidable })},
	{"offsets that went back", sum(func(r result) int { return r.wentBack.all })},
	{"of these, although timely brokers had all commits", sum(func(r result) int { return r.wentBack.avoidable })},
	{"partitions that lost records which a broker had", reports(true)},
	{"partitions that lost only records which no disk had", reports(false)},
	{"elections by an operator", sum(func(r result) int { return r.elections })},
	{"seconds offline if all brokers return at once: median (longest)", offline(failure.isPrompt)},
	{"seconds offline with slow brokers", offline(func(f failure) bool { return f.slow })},
	{"seconds offline with a late broker", offline(func(f failure) bool { return f.late })},
	{"records lost if the Batons fail too, and the intact brokers are slow", ofChosen(0, lostOfTimely)},
	{"records lost in the failure after clean stops", ofChosen(1, lostOfTimely)},
	{"seconds offline in that failure", ofChosen(1, offline(failure.isPrompt))},
}

var lostOfTimely = sum(func(r result) int { return r.records[timelyBroker] })

func ofChosen(i int, cell func(column) string) func(column) string {
	return func(c column) string {
		if i >= len(c.chosen) {
			return "not played"
		}
		return cell(column{controller: c.controller, results: c.chosen[i : i+1]})
	}
}

func sum(figure func(result) int) func(column) string {
	return func(c column) string {
		n := 0
		for _, r := range c.results {
			n += figure(r)
		}
		return phrase.Thousands(n)
	}
}

// reports counts the partitions with a loss, once for each failure. Only Baton has reports.
func reports(onADisk bool) func(column) string {
	return func(c column) string {
		all, reported := 0, 0
		for _, r := range c.results {
			for t, lost := range r.partitions {
				if lost.onADisk() != onADisk {
					continue
				}
				if all++; r.reported[t] {
					reported++
				}
			}
		}
		if c.controller != underBaton || all == 0 {
			return fmt.Sprint(all)
		}
		return fmt.Sprintf("%d, reported %d", all, reported)
	}
}

func offline(counts func(failure) bool) func(column) string {
	return func(c column) string {
		var all []time.Duration
		for _, r := range c.results {
			if counts(r.failure) {
				all = append(all, r.offline...)
			}
		}
		if len(all) == 0 {
			return "none"
		}
		slices.Sort(all)
		return fmt.Sprintf("%.0f (%.0f)", all[len(all)/2].Seconds(), all[len(all)-1].Seconds())
	}
}

// table returns the figures as docs/performance.md has them. All columns have the same failures.
func table(seeds string, columns []column) string {
	var b strings.Builder
	fmt.Fprintf(&b, "| %s, seeds %s |", phrase.Count(len(columns[0].results), "failure"), seeds)
	for _, c := range columns {
		fmt.Fprintf(&b, " %s |", c.controller)
	}
	fmt.Fprintf(&b, "\n|---|%s\n", strings.Repeat("--:|", len(columns)))
	for _, r := range rows {
		fmt.Fprintf(&b, "| %s |", r.name)
		for _, c := range columns {
			fmt.Fprintf(&b, " %s |", r.cell(c))
		}
		b.WriteString("\n")
	}
	return b.String()
}
