package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"baton/analysis/balance"
	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/internal/units"
)

// listedSteps is how many steps the text of a proposal lists.
const listedSteps = 10

// proposalTable prints a proposal for a reader, and some lines after it.
func proposalTable(w io.Writer, p *balance.Proposal, allSteps bool, end ...string) {
	loadTable(w, p.Brokers, rateText(p.ObservedSeconds > 0))
	proposalSteps(w, p.Steps, allSteps)
	_, _ = fmt.Fprintf(w, "\n%s\n", strings.Join(slices.Concat(p.Summary(), end), "\n"))
}

// loadTable prints each broker's loads before and after a proposal.
func loadTable(w io.Writer, brokers []balance.Broker, rate func(int64) string) {
	var table strings.Builder
	columns(&table, func(line func(...any)) {
		line("BROKER", "RACK", "SIZE (FULLEST DISK)", "IN", "REPLICAS", "LEADERS", "LEADERS' IN", "")
		for _, b := range brokers {
			both := func(text func(balance.Loads) string) string { return arrow(text(b.Now), text(b.Then)) }
			line(b.ID, cmp.Or(b.Rack, "-"),
				both(func(l balance.Loads) string {
					if b.CapacityBytes == 0 {
						return units.Size(l.Bytes)
					}
					return fmt.Sprintf("%s (%d%%)", units.Size(l.Bytes), l.FullestPercent)
				}),
				both(func(l balance.Loads) string { return rate(l.BytesIn) }),
				both(func(l balance.Loads) string { return fmt.Sprint(l.Replicas) }),
				both(func(l balance.Loads) string { return fmt.Sprint(l.Leaders) }),
				both(func(l balance.Loads) string { return rate(l.LeaderBytesIn) }),
				strings.TrimPrefix(b.State, "is "))
		}
	})
	for line := range strings.Lines(table.String()) {
		_, _ = fmt.Fprintln(w, strings.TrimRight(line, " \n"))
	}
}

// proposalSteps prints the first steps, or all.
func proposalSteps(w io.Writer, steps []balance.Step, all bool) {
	if len(steps) == 0 {
		return
	}
	shown := steps
	if !all {
		shown = steps[:min(len(steps), listedSteps)]
	}
	nextTable(w, func(line func(...any)) {
		line("STEP", "PARTITION", "REPLICAS", "COPIES")
		for i, s := range shown {
			copies := "-"
			if s.Bytes > 0 {
				copies = units.Size(s.Bytes)
			}
			change := arrow(ints(s.Before), ints(s.After))
			if m := s.Move; m != nil {
				change = printable(fmt.Sprintf("on %d: %s", m.Broker, arrow(m.From, m.To)))
			}
			line(i+1, fmt.Sprintf("%s-%d", s.Topic, s.Partition), change, copies)
		}
	})
	andMore(w, len(steps)-len(shown), "--dry-run lists all steps")
}

// kafkaAdvice says how to carry out a proposal with Kafka's tools.
func kafkaAdvice(p *balance.Proposal, keepThrottles bool) (lines []string) {
	if len(p.Steps) == 0 {
		return nil
	}
	if p.StepsAtOnce < len(p.Steps) {
		lines = append(lines, fmt.Sprintf("Warning: kafka-reassign-partitions starts all steps of a file at once, and then a disk "+
			"can pass 85 %%. Keep only the first %s in the file, and run this command again when they have ended.",
			phrase.Many(p.StepsAtOnce, "step")))
	}
	if slices.ContainsFunc(p.Steps, func(s balance.Step) bool { return s.LogDirs != nil && s.Kind() == job.Reassigns }) {
		lines = append(lines, "Note: The file names log directories, because the copies do not fit on every disk of their broker. "+
			"That needs the permission Alter on the cluster.")
	}
	execute := "--execute"
	if p.Copies > 0 && !keepThrottles {
		execute += fmt.Sprintf(" --throttle %d", p.Rate)
	}
	if p.DiskMoves > 0 {
		lines = append(lines, "Warning: Do not cancel a move between disks. The broker would stop retention of that log until it restarts.")
		if !keepThrottles {
			execute += fmt.Sprintf(" --replica-alter-log-dirs-throttle %d", p.Rate)
		}
	}
	lines = append(lines, "Nothing was changed. Give the file to `baton reassign`, or to kafka-reassign-partitions "+
		execute+", and then to --verify until it has ended.")
	if p.LeaderChanges > 0 {
		lines = append(lines, "After Kafka's tool, move the leaders with `baton elect preferred` or kafka-leader-election.")
	}
	return lines
}
