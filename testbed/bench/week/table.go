package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// pair is a week under both controllers.
type pair struct {
	Seed         uint64
	Version      string // of Kafka
	Plan         []string
	Kafka, Baton week
	Differences  []string // in ZooKeeper, in what brokers say, and in answers
}

func newPair(seed uint64, version string, steps []step, kafka, baton week) pair {
	p := pair{Seed: seed, Version: version, Kafka: kafka, Baton: baton, Differences: differences(version, steps, kafka, baton)}
	for _, s := range steps {
		p.Plan = append(p.Plan, s.name()+": "+s.String())
	}
	return p
}

const differing = "differences in ZooKeeper, in metadata, and in answers to the same requests"

// measure is something that is compared, with the slack that clearlyWorse gives a week.
type measure struct {
	what, short string
	slack       float64
}

// rows are compared for whole weeks, and for each step.
var rows = []measure{
	{pauseAll, "acks=all", 0.3}, {pauseOne, "acks=1", 0.3}, {pauseGroup, "group", 0.3}, {pauseTxn, "transactions", 0.3},
	{pauseQuiet, "quiet", 0.3}, {answers, "errors", 10}, {connections, "connections", 3}, {lines, "log lines", 10},
	{lostAll, "lost, acks=all", -1}, {lostOne, "lost, acks=1", 2},
	{roleMoved, "moves", 0.5}, {roleUnexplained, "unexplained", -1}, {leftLogs, "left logs", -1},
}

// withCodes returns the rows, and after them one for hanging transactions if there were any, and one for each
// error code that clients got, by name.
func withCodes(pairs []pair) []measure {
	codes := map[string]bool{}
	for _, p := range pairs {
		for _, w := range []week{p.Kafka, p.Baton} {
			for _, step := range w.Values {
				for what := range step {
					if strings.HasPrefix(what, codePrefix) {
						codes[what] = true
					}
				}
			}
		}
	}
	all := slices.Clone(rows)
	if slices.ContainsFunc(pairs, func(p pair) bool { return p.Kafka.sum("", hangingCommits)+p.Baton.sum("", hangingCommits) > 0 }) {
		all = append(all, measure{what: hangingCommits, slack: 0.2})
	}
	for _, what := range slices.Sorted(maps.Keys(codes)) {
		all = append(all, measure{what: what, slack: 10})
	}
	return all
}

// sum returns the values of a week for one step, or for all steps if it is empty.
func (w week) sum(step, what string) (n float64) {
	for s, v := range w.Values {
		if step == "" || s == step {
			n += v[what]
		}
	}
	return n
}

// verdict is what a comparison says about Baton.
type verdict int

const (
	notWorse verdict = iota
	waited           // It is worse, but only by the wait that it is allowed.
	isWorse
)

// mark returns a figure of Baton as the tables show it.
func (v verdict) mark(figure string) string {
	switch v {
	case waited:
		return figure + " (wait)"
	case isWorse:
		return "**" + figure + "**"
	}
	return figure
}

// cell compares one thing in all weeks in which a step occurs.
func cell(pairs []pair, step string, m measure) (kafka, baton float64, v verdict) {
	var k, b, withoutWait []float64
	for _, p := range pairs {
		if step != "" && p.count(step) == 0 {
			continue
		}
		theirs, ours := p.Kafka.sum(step, m.what), p.Baton.sum(step, m.what)
		k, b, withoutWait = append(k, theirs), append(b, ours), append(withoutWait, ours-p.allowedWait(step, m.what))
		kafka, baton = kafka+theirs, baton+ours
	}
	switch {
	case clearlyWorse(k, withoutWait, m.slack):
		v = isWorse
	case clearlyWorse(k, b, m.slack):
		v = waited
	}
	return kafka, baton, v
}

// count returns how often a week has a step.
func (p pair) count(step string) (n int) {
	for _, s := range p.Plan {
		if strings.HasPrefix(s, step+":") {
			n++
		}
	}
	return n
}

func number(n float64) string { return strings.TrimSuffix(fmt.Sprintf("%.1f", n), ".0") }

// table writes the sums of all weeks, and returns the rows in which Baton is clearly worse. Its figures are bold there.
func table(pairs []pair) (text string, worse []string) {
	var b strings.Builder
	judged := func(v verdict, row, figure string) string {
		if v == isWorse {
			worse = append(worse, row)
		}
		return v.mark(figure)
	}
	fmt.Fprintf(&b, "| %d weeks | Kafka's controller | Baton |\n|---|--:|--:|\n", len(pairs))
	for _, r := range withCodes(pairs) {
		k, n, v := cell(pairs, "", r)
		fmt.Fprintf(&b, "| %s | %s | %s |\n", r.what, number(k), judged(v, r.what, number(n)))
	}
	count, v := 0, notWorse
	for _, p := range pairs {
		if len(p.Differences) > 0 {
			count, v = count+len(p.Differences), isWorse
		}
	}
	fmt.Fprintf(&b, "| %s | | %s |\n", differing, judged(v, differing, fmt.Sprint(count)))

	fmt.Fprintf(&b, "\nThe same by step, Kafka's controller → Baton:\n\n| step | weeks |")
	for _, r := range rows {
		fmt.Fprintf(&b, " %s |", r.short)
	}
	fmt.Fprintf(&b, "\n|---|---|%s\n", strings.Repeat("---|", len(rows)))
	for _, step := range append([]string{work}, names()...) {
		weeks := 0
		for _, p := range pairs {
			if p.count(step) > 0 {
				weeks++
			}
		}
		if weeks == 0 {
			continue
		}
		title := "ordinary work"
		if i, ok := incidents[step]; ok {
			title = i.title
		}
		fmt.Fprintf(&b, "| %s | %d |", title, weeks)
		for _, r := range rows {
			k, n, v := cell(pairs, step, r)
			fmt.Fprintf(&b, " %s → %s |", number(k), judged(v, step+": "+r.what, number(n)))
		}
		b.WriteString("\n")
	}
	details, bad := kinds(pairs)
	return b.String() + details, append(worse, bad...)
}

// kinds lists failed connections and lines of the brokers' logs: those that occur more often under Baton, most different first.
func kinds(pairs []pair) (text string, worse []string) {
	type row struct {
		kind         string
		kafka, baton int
		worse        bool
	}
	all := map[string]bool{}
	for _, p := range pairs {
		for _, w := range []week{p.Kafka, p.Baton} {
			for k := range w.Details {
				all[k] = true
			}
		}
	}
	var more []row
	for k := range all {
		r := row{kind: k}
		var kafka, baton []float64
		for _, p := range pairs {
			kafka, baton = append(kafka, float64(p.Kafka.Details[k])), append(baton, float64(p.Baton.Details[k]))
			r.kafka += p.Kafka.Details[k]
			r.baton += p.Baton.Details[k]
		}
		if r.worse = clearlyWorse(kafka, baton, 10); r.baton > r.kafka {
			more = append(more, r)
		}
	}
	slices.SortFunc(more, func(a, b row) int {
		return cmp.Or(cmp.Compare(b.baton-b.kafka, a.baton-a.kafka), cmp.Compare(a.kind, b.kind))
	})
	var b strings.Builder
	b.WriteString("\n| more often under Baton | Kafka's controller | Baton | |\n|---|---|---|---|\n")
	for i, r := range more {
		note := ""
		if r.worse {
			worse, note = append(worse, r.kind), "**worse**"
		} else if i >= 15 {
			continue
		}
		fmt.Fprintf(&b, "| %s | %d | %d | %s |\n", strings.ReplaceAll(r.kind, "|", "\\|"), r.kafka, r.baton, note)
	}
	return b.String(), worse
}

// overview puts the sums of several releases side by side, and counts the weeks in which Baton's figure is the higher one.
func overview(pairs []pair) string {
	var b strings.Builder
	b.WriteString("| |")
	for _, version := range versions(pairs) {
		fmt.Fprintf(&b, " %s Kafka | %[1]s Baton |", version)
	}
	fmt.Fprintf(&b, " all, Kafka | all, Baton | weeks of %d with more under Baton |\n", len(pairs))
	fmt.Fprintf(&b, "|---|%s\n", strings.Repeat("--:|", 2*len(versions(pairs))+3))
	for _, r := range withCodes(pairs) {
		fmt.Fprintf(&b, "| %s |", r.what)
		sums := func(pairs []pair) {
			kafka, baton, v := cell(pairs, "", r)
			fmt.Fprintf(&b, " %s | %s |", number(kafka), v.mark(number(baton)))
		}
		for _, version := range versions(pairs) {
			sums(byVersion(pairs)[version])
		}
		sums(pairs)
		more := 0
		for _, p := range pairs {
			if p.Baton.sum("", r.what) > p.Kafka.sum("", r.what) {
				more++
			}
		}
		fmt.Fprintf(&b, " %d |\n", more)
	}
	return b.String()
}

// remarks lists what the tables only count: differences, moves of the role that no incident explains, and logs that were left.
func (p pair) remarks() (out []string) {
	for _, n := range p.Kafka.Notes {
		out = append(out, "under Kafka's controller, "+n)
	}
	for _, n := range p.Baton.Notes {
		out = append(out, "under Baton, "+n)
	}
	return append(out, p.Differences...)
}

// byVersion groups weeks by the release of Kafka.
func byVersion(pairs []pair) map[string][]pair {
	out := map[string][]pair{}
	for _, p := range pairs {
		out[p.Version] = append(out[p.Version], p)
	}
	return out
}

func versions(pairs []pair) []string { return slices.Sorted(maps.Keys(byVersion(pairs))) }
