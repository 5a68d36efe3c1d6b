package main

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/analysis/usage"
	"baton/internal/phrase"
	"baton/internal/units"
)

func (g *inspectCommands) topicsCommand() *cobra.Command {
	var file string
	var q usage.TopicQuery
	c := &cobra.Command{
		Use: "topics [PART...]", Short: "List the topics with their size, traffic and state",
		Long: "Lists the topics, or those whose names contain each PART, in upper or lower case. SIZE counts one replica of each\n" +
			"partition, and TRAFFIC is what is written, as a moving average. FACTOR is the replication factor. STATE is the most\n" +
			"urgent one, with the number of partitions in it. --sort puts the largest or the most urgent topic first. A table has 50\n" +
			"topics unless --limit is set; JSON and YAML have all.\n" +
			"With the whole name of a topic, it also shows that topic's own settings and its partitions, the unhealthy ones first.\n" +
			"--limit applies to them, too. Changes nothing.\n\n" + exitCodes,
		Example: "  baton topics\n  baton topics orders\n  baton topics --sort size --limit 10\n" +
			"  baton topics --sort replication-factor --reverse\n  baton topics --snapshot cluster.json -o json",
		RunE: func(cmd *cobra.Command, args []string) error {
			q.Search = strings.Join(args, " ")
			switch err := q.Check(); {
			case err != nil:
				return admin.Usage("%w", err)
			case q.Limit < 0:
				return admin.Usage("--limit %d: expected a number, 0 for all topics", q.Limit)
			case !cmd.Flags().Changed("limit") && g.term.format == "table":
				q.Limit = tableRows
			case q.Limit == 0:
				q.Limit = math.MaxInt
			}
			return g.watcher.watch(cmd.Context(), func(ctx context.Context, w io.Writer) error {
				d, err := g.reader.readSnapshot(ctx, file)
				if err != nil {
					return err
				}
				l := usage.ListTopics(d).Select(q)
				one := g.viewTopic(ctx, d, file == "", q)
				return g.term.printTo(w, topicsOutput{l, one}, func(w io.Writer) {
					topicsTable(w, &l, q.Search)
					if one != nil {
						topicViewTable(w, one)
					}
					topicNotes(w, &l, d)
				})
			})
		},
	}
	c.Flags().StringVar(&q.Sort, "sort", "name", "sort by this `column`: "+strings.Join(usage.TopicColumns, ", "))
	g.term.completeFlag(c, "sort", cobra.FixedCompletions(usage.TopicColumns, cobra.ShellCompDirectiveNoFileComp))
	c.Flags().BoolVar(&q.Reverse, "reverse", false, "reverse the order")
	c.Flags().IntVar(&q.Limit, "limit", 0, "list at most this `number` of topics; 0: all. Default for tables: 50")
	g.reader.snapshotFlag(c, &file)
	g.src.clientFlags(c, snapshotTimeout)
	g.watcher.watchFlags(c)
	return c
}

func topicsTable(w io.Writer, l *usage.TopicList, search string) {
	switch {
	case l.Total == 0:
		_, _ = fmt.Fprintln(w, "There are no topics.")
		return
	case l.Matching == 0:
		parts := phrase.Each(strings.Fields(search), func(part string) string { return fmt.Sprintf("%q", part) })
		_, _ = fmt.Fprintf(w, "No topic has %s in its name.\n", strings.Join(parts, " and "))
		if first, _, _ := strings.Cut(search, " "); slices.Contains([]string{"list", "ls", "describe"}, first) { // as in other tools
			_, _ = fmt.Fprintln(w, "`baton topics` lists all topics, and `baton topics NAME` describes one.")
		}
		return
	}
	columns(w, func(line func(...any)) {
		line("TOPIC", "SIZE", "TRAFFIC", "PARTITIONS", "FACTOR", "STATE")
		for i := range l.Topics {
			t := &l.Topics[i]
			factor, state := fmt.Sprint(t.ReplicationFactor), t.State
			if t.MaxReplicationFactor > t.ReplicationFactor {
				factor += fmt.Sprint("-", t.MaxReplicationFactor)
			}
			if t.Affected > 0 {
				state += fmt.Sprintf(" (%d)", t.Affected)
			}
			line(t.Name, topicFigure(t, t.Bytes, units.Size), topicFigure(t, t.BytesIn, units.Rate), t.Partitions, factor, state)
		}
	})
	andMore(w, l.Matching-len(l.Topics), "use --limit 0 to show all")
}

// topicFigure marks a figure that leaves out partitions with a plus.
func topicFigure(t *usage.TopicLoad, n int64, text func(int64) string) string {
	switch {
	case n == snapshot.UnknownSize:
		return "?"
	case t.Unmeasured > 0:
		return text(n) + "+"
	}
	return text(n)
}

// topicNotes says why figures of the table are unknown.
func topicNotes(w io.Writer, l *usage.TopicList, d *snapshot.Document) {
	var notes []string
	if slices.ContainsFunc(l.Topics, func(t usage.TopicLoad) bool { return t.State == usage.TopicUnknown }) {
		notes = append(notes, "In the state unknown, writes may fail, because ZooKeeper, the leader or an in-sync replica is not known "+
			"to work: see `baton status`.")
	}
	if d.Only != nil {
		notes = append(notes, "The snapshot has only some topics of the cluster.")
	}
	switch {
	case len(l.Topics) == 0:
	case d.Load == nil:
		notes = append(notes, "Sizes and traffic are unknown: `baton load` says why.")
	default:
		if slices.ContainsFunc(l.Topics, func(t usage.TopicLoad) bool { return t.Unmeasured > 0 }) {
			notes = append(notes, "With ? or +, partitions are new, or their brokers have not reported sizes: see `baton load`.")
		}
		if !d.Load.Taken.After(d.Load.Since) {
			notes = append(notes, "Traffic is unknown, because the sizes were measured only once.")
		}
	}
	if len(notes) > 0 {
		_, _ = fmt.Fprintf(w, "\n%s\n", strings.Join(notes, "\n"))
	}
}
