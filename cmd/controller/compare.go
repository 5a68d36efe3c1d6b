package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/compare"
	"baton/analysis/explain"
	"baton/internal/phrase"
)

// shownOutages and shownDifferences limit the lists of a report, unless each incident is asked for.
const (
	shownOutages     = 3
	shownDifferences = 10
)

func (g *journalCommands) compareCommand() *cobra.Command {
	var q compare.Query
	var since string
	c := &cobra.Command{
		Use: "compare", Short: "Compare the decisions of Kafka's controller with Baton's", Args: cobra.NoArgs,
		Long: "While a broker is the controller, each Baton computes what it would have decided. This shows where the two differ, and how\n" +
			"long partitions had no leader. A decision appears after 10 s, or when its broker has finished a controlled shutdown.\n\n" +
			"Exit codes: 0 the same, or known differences; 1 nothing can be compared; 2 usage error; 3 a difference that Baton cannot\n" +
			"explain; 5 Baton unreachable.",
		Example: "  baton compare\n  baton compare --since 24h --all\n  baton compare --all -o json > comparison.json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			var err error
			if q.Since, err = parseTime("--since", since, time.Now()); err != nil {
				return err
			}
			r, err := ask(cmd.Context(), g.src, func(ctx context.Context, cl *admin.Client) (compare.Report, error) { return cl.Compare(ctx, q) })
			if err != nil {
				return err
			}
			if r.Unable != "" && r.WatchedMS == 0 {
				return errors.New("nothing is compared: " + r.Unable)
			}
			if err := g.term.print(r, func(w io.Writer) { comparison(w, &r, q.All) }); err != nil || r.Unexplained == 0 {
				return err
			}
			return admin.Refused("Baton cannot explain %s. Please report this with the output of `baton compare -o json`", phrase.Count(r.Unexplained, "difference"))
		},
	}
	c.Flags().StringVar(&since, "since", "", "only from this time on, or this long ago, such as 24h")
	c.Flags().BoolVar(&q.All, "all", false, "show each incident, and up to 100 differences")
	g.src.clientFlags(c, time.Minute)
	return c
}

func comparison(w io.Writer, r *compare.Report, all bool) {
	for _, line := range comparisonHead(r) {
		_, _ = fmt.Fprintln(w, printable(line))
	}
	if r.Decisions == 0 {
		return
	}
	nextTable(w, func(line func(...any)) {
		line("CAUSE", "TIMES", "DECISIONS", "SAME", "NEW LEADERS", "WITHOUT A LEADER")
		for _, c := range r.Causes {
			line(c.Cause, c.Times, c.Decisions, c.Same, c.NewLeaders, timeRange(c.ShortestMS, c.LongestMS))
		}
	})
	if all {
		incidentTable(w, r.Incidents)
	} else if len(r.Longest) > 0 {
		_, _ = fmt.Fprintln(w, "\nLongest without a leader:")
		for _, in := range r.Longest[:min(len(r.Longest), shownOutages)] {
			_, _ = fmt.Fprintf(w, "  %s %s: %s\n", explain.Stamp(in.First), incidentCause(&in), outageText(in.Outages[0]))
		}
	}
	riskyList(w, r)
	differenceList(w, r, all)
	if len(r.Longest) > 0 {
		_, _ = fmt.Fprintln(w, "\nThese times count from the moment when the leader's host refused connections. If it did not, they count from the end of\n"+
			"its ZooKeeper session, and say \"at least\".")
	}
}

// comparisonHead returns the sentences at the top.
func comparisonHead(r *compare.Report) (out []string) {
	add := func(format string, args ...any) { out = append(out, fmt.Sprintf(format, args...)) }
	if r.Since.IsZero() {
		return []string{"Nothing was compared. A Baton compares while a broker is the controller."}
	}
	watched := "Watched for " + compare.Duration(r.WatchedMS)
	if !r.Watching {
		watched += ", until " + explain.Stamp(r.Until)
	}
	if r.GapsMS >= 1000 {
		watched += fmt.Sprintf(", with gaps of %s (%s)", compare.Duration(r.GapsMS), strings.Join(r.GapReasons, "; "))
	}
	add("%s.", watched)
	if r.Unable != "" {
		add("Nothing is compared now: %s.", r.Unable)
	}
	if r.Decisions == 0 {
		add("No decision of Kafka's controller has been compared since %s. Each one appears here after 10 s. "+
			"A preferred election or the restart of a broker gives it something to decide.", explain.Stamp(r.Since))
		return out
	}
	return append(out, tallyLines(r)...)
}

// tallyLines says how the decisions compare, the most important result first.
func tallyLines(r *compare.Report) (out []string) {
	add := func(n int, format string, noun string) {
		if n > 0 {
			out = append(out, fmt.Sprintf(format, phrase.Many(n, noun)))
		}
	}
	add(r.Missing, "Kafka's controller has failed to make %s within 30 s. `baton takeover` lets Baton make them.", "decision")
	add(r.Risky, "Kafka's controller may have lost records in %s. Baton would have compared the logs first, or waited.", "election")
	if made := r.Decisions - r.Missing; made > 0 {
		out = append(out, fmt.Sprintf("Kafka's controller made %s:", phrase.Many(made, "decision")))
	}
	add(r.Same, "  Baton would have made the same in %s.", "case")
	add(r.Different-r.Missing, "  Baton would have decided differently in %s.", "case")
	add(r.ByLogs, "  Baton's choice depends on the logs in %s, because all in-sync replicas had restarted.", "case")
	add(r.NotJudged, "  Baton cannot judge %s, because it has not seen each write to ZooKeeper.", "case")
	return out
}

// riskyList names the elections that may have lost records, and says how to find out.
func riskyList(w io.Writer, r *compare.Report) {
	if len(r.RiskyElections) == 0 {
		return
	}
	_, _ = fmt.Fprintln(w, "\nElections that may have lost records:")
	shown := r.RiskyElections[max(0, len(r.RiskyElections)-shownDifferences):]
	for _, e := range shown {
		_, _ = fmt.Fprintf(w, "  %s %s: broker %d became the leader\n", explain.Stamp(e.At), printable(e.Partition), e.Leader)
	}
	if more := r.Risky - len(shown); more > 0 {
		_, _ = fmt.Fprintf(w, "  and %s more\n", phrase.Thousands(more))
	}
	_, _ = fmt.Fprintln(w, "These brokers had restarted or were not in sync. If one of them lacked acknowledged records, as after a power\n"+
		"failure, the other replicas have deleted them, and their brokers have logged \"Truncating\". Baton does not read the logs of\n"+
		"partitions while it watches, so it cannot count the records.")
}

func incidentTable(w io.Writer, incidents []compare.Incident) {
	nextTable(w, func(line func(...any)) {
		line("TIME", "CAUSE", "DECISIONS", "SAME", "NEW LEADERS", "WITHOUT A LEADER")
		for _, in := range incidents {
			row := []any{explain.Stamp(in.First), incidentCause(&in), in.Decisions, in.Same, in.NewLeaders}
			if len(in.Outages) == 0 {
				line(append(row, "-")...)
			}
			for _, o := range in.Outages {
				line(append(row, outageText(o))...)
				row = []any{"", "", "", "", ""}
			}
		}
	})
}

func differenceList(w io.Writer, r *compare.Report, all bool) {
	if len(r.Differences) == 0 {
		return
	}
	_, _ = fmt.Fprintln(w, "\nDifferences:")
	groups, shown := groupByText(r.Differences), 0
	for i, group := range groups {
		d := group[0]
		if !all && d.Explained && i < len(groups)-shownDifferences {
			continue
		}
		names := phrase.Each(group, func(x compare.Difference) string { return x.Partition })
		shown += len(names)
		names = slices.Compact(phrase.Topics(slices.Values(names)))
		_, _ = fmt.Fprintf(w, "  %s %s: %s\n", explain.Stamp(d.At), someNames(names, len(names)), printable(d.Text))
		if !d.Explained {
			_, _ = fmt.Fprintf(w, "    replicas %v, online %v, restarted %v; before: %v; Kafka: %v; Baton: %v\n", d.Replicas, d.Online, d.Restarted, d.Before, d.Kafka, d.Baton)
		}
	}
	if more := r.Different - shown; more > 0 {
		_, _ = fmt.Fprintf(w, "  and %s more\n", phrase.Thousands(more))
	}
}

func incidentCause(in *compare.Incident) string {
	if in.Broker == nil {
		return in.Cause
	}
	return fmt.Sprintf("%s (%d)", in.Cause, *in.Broker)
}

// groupByText groups the explained differences of the same minute that have the same text.
func groupByText(all []compare.Difference) (groups [][]compare.Difference) {
	for _, d := range all {
		i := slices.IndexFunc(groups, func(g []compare.Difference) bool {
			return d.Explained && g[0].Text == d.Text && d.At.Sub(g[0].At) < time.Minute
		})
		if i < 0 {
			i, groups = len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], d)
	}
	return groups
}

func outageText(o compare.Outage) string {
	text := secondsText(o.MS) + ": " + someNames(o.Partitions, o.Count)
	if o.AtLeast {
		return "at least " + text
	}
	return text
}

// someNames has the first three of that many partitions.
func someNames(names []string, all int) string { return printable(phrase.Some(names, 3, all)) }

func timeRange(shortest, longest *int64) string {
	switch {
	case shortest == nil || longest == nil:
		return "-"
	case *shortest == *longest:
		return secondsText(*longest)
	}
	return fmt.Sprintf("%g to %s", float64(*shortest)/1000, secondsText(*longest))
}

func secondsText(ms int64) string { return fmt.Sprintf("%g s", float64(ms)/1000) }
