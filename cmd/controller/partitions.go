package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/analysis/whatif"
	"baton/internal/phrase"
)

func (g *inspectCommands) partitionsCommand() *cobra.Command {
	var file string
	var all bool
	var f snapshot.PartitionFilter
	chosen := map[snapshot.PartitionState]*bool{}
	c := &cobra.Command{
		Use: "partitions", Short: "List the partitions that need attention, or all", Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return fmt.Errorf("unexpected %q: `%s` shows a topic, and --topic selects its partitions", args[0], phrase.Explain(args[0]))
			}
			return nil
		},
		Long: "Lists the partitions that are offline, have fewer in-sync replicas than min.insync.replicas, are under-replicated, or are\n" +
			"not led by their preferred leader. With the flags of some states, lists only partitions in one of these. --topic and\n" +
			"--broker narrow the list. A table has 50 partitions unless --all or --limit is set; JSON and YAML have all.\n" +
			"`baton explain PARTITION` shows the cause. Changes nothing.\n\n" + exitCodes,
		Example: "  baton partitions\n  baton partitions --under-replicated --broker 2\n" +
			"  baton partitions --topic orders --all\n  baton partitions --under-min-isr --not-preferred --limit 1000\n" +
			"  baton partitions --offline -o json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.Limit < 0 {
				return admin.Usage("--limit %d: expected a number, 0 for all partitions", f.Limit)
			}
			// Scripts set these variables for other commands. Here they would hide partitions that need attention.
			if g.vars.has("topic") {
				f.Topics = nil
			}
			if g.vars.has("broker") {
				f.Brokers = nil
			}
			if cmd.Flags().Changed("topic") && !g.vars.has("topic") && len(f.Topics) == 0 { // probably an unset variable of a script
				return admin.Usage("--topic is empty: expected topics, comma-separated")
			}
			g.vars.ignore(cmd, "all")
			if !cmd.Flags().Changed("limit") && g.term.format == "table" && !all {
				f.Limit = tableRows
			}
			for _, s := range snapshot.AllPartitionStates {
				if *chosen[s] {
					f.States = append(f.States, s)
				}
			}
			f.Healthy = all && f.States == nil
			g.noteVerdict(cmd.Context(), file)
			return g.watcher.watch(cmd.Context(), func(ctx context.Context, w io.Writer) error { return g.printPartitions(ctx, w, file, f) })
		},
	}
	for s, text := range map[snapshot.PartitionState]string{
		snapshot.Offline:         "partitions without an online leader, or whose leader refuses to lead",
		snapshot.UnderMinISR:     "partitions that reject writes with acks=all",
		snapshot.UnderReplicated: "partitions with a replica that is not in sync",
		snapshot.NotPreferred:    "partitions that their preferred leader does not lead",
	} {
		chosen[s] = c.Flags().Bool(string(s), false, text)
	}
	c.Flags().BoolVar(&all, "all", false,
		"list more than 50 partitions, and without the flag of a state also the healthy ones [$BATON_ALL is ignored]")
	c.Flags().StringSliceVar(&f.Topics, "topic", nil, "only partitions of these `topics`, comma-separated [$BATON_TOPIC is ignored]")
	c.Flags().Int32SliceVar(&f.Brokers, "broker", nil,
		"only partitions with a replica on one of these `brokers`, comma-separated [$BATON_BROKER is ignored]")
	c.Flags().IntVar(&f.Limit, "limit", 0, "list at most this `number` of partitions; 0: all. Default for tables: 50")
	g.reader.snapshotFlag(c, &file)
	g.src.clientFlags(c, snapshotTimeout)
	g.watcher.watchFlags(c)
	return c
}

// printPartitions prints what a filter selects. A filter without states stands for all of them.
func (g *inspectCommands) printPartitions(ctx context.Context, w io.Writer, file string, f snapshot.PartitionFilter) (err error) {
	var l *snapshot.PartitionList
	switch {
	case !g.src.asksBaton(file) || !everyBatonLists(f):
		l, err = g.filterPartitions(ctx, file, f)
	case g.term.format == "json":
		cl, err := g.src.client()
		if err != nil {
			return err
		}
		return cl.CopyPartitions(ctx, w, f.States, f.Limit)
	default:
		l, err = g.askPartitions(ctx, f.States, f.Limit)
	}
	if err != nil {
		return err
	}
	if g.term.format == "json" {
		return l.Encode(w)
	}
	return g.term.printTo(w, l, func(w io.Writer) { partitionsTable(w, l, f) })
}

// everyBatonLists reports whether a Baton of any release can make the list itself, which is faster than a snapshot.
func everyBatonLists(f snapshot.PartitionFilter) bool {
	return !f.Healthy && len(f.Topics)+len(f.Brokers) == 0 && !slices.Contains(f.States, snapshot.UnderReplicated)
}

// filterPartitions makes the list from a snapshot. A mistyped name is an error, because an empty list would say that all is well.
func (g *inspectCommands) filterPartitions(ctx context.Context, file string, f snapshot.PartitionFilter) (*snapshot.PartitionList, error) {
	only := f.Topics
	if len(f.Brokers) > 0 { // a snapshot of some topics lacks the offline brokers of the others
		only = nil
	}
	d, err := g.reader.readSnapshot(ctx, file, only...)
	if err != nil {
		return nil, err
	}
	for _, name := range f.Topics {
		if d.Topic(name) == nil {
			return nil, admin.Usage("--topic: unknown topic %q; `baton topics` lists them", name)
		}
	}
	for _, id := range f.Brokers {
		if d.OfflineBroker(id) == nil && d.Broker(id) == nil && !slices.Contains(d.Unreadable, id) {
			return nil, admin.Usage("--broker: %w", &whatif.UnknownBrokerError{ID: id})
		}
	}
	if f.States == nil {
		f.States = snapshot.AllPartitionStates
	}
	return d.FilterPartitions(f), nil
}

func (g *inspectCommands) askPartitions(ctx context.Context, states []snapshot.PartitionState, limit int) (*snapshot.PartitionList, error) {
	l, err := ask(ctx, g.src, func(ctx context.Context, cl *admin.Client) (*snapshot.PartitionList, error) {
		return cl.Partitions(ctx, states, limit)
	})
	if err != nil {
		return nil, err
	}
	g.term.warning("", l.Doubt)
	g.term.warning("cannot read the topics' min.insync.replicas, so the default applies to all: ", l.Unread)
	g.term.warnOfMissing(l.Missing)
	return l, nil
}

// partitionStateText is what the table calls the states.
var partitionStateText = map[snapshot.PartitionState]string{
	snapshot.Offline: "offline", snapshot.UnderMinISR: "under min.insync.replicas", snapshot.UnderReplicated: "under-replicated",
	snapshot.NotPreferred: "not led by the preferred leader",
}

func partitionsTable(w io.Writer, l *snapshot.PartitionList, f snapshot.PartitionFilter) {
	var counts []string
	for _, s := range snapshot.AllPartitionStates {
		if n, counted := l.Counts[s]; counted {
			counts = append(counts, fmt.Sprintf("%s: %d", partitionStateText[s], n))
		}
	}
	_, _ = fmt.Fprintf(w, "Partitions %s\n", strings.Join(counts, ", "))
	if l.Total == 0 {
		if f.States == nil && !f.Healthy && len(f.Topics)+len(f.Brokers) > 0 {
			_, _ = fmt.Fprintln(w, "None of them needs attention; --all lists the healthy ones.")
		}
		return
	}
	nextTable(w, func(line func(...any)) {
		line("PARTITION", "STATE", "LEADER", "PREFERRED", "ISR", "NEEDED", "REPLICAS")
		for i := range l.Partitions {
			p := &l.Partitions[i]
			states := cmp.Or(strings.Join(phrase.Each(p.States, func(s snapshot.PartitionState) string { return string(s) }), ","), "ok")
			if p.Unknown {
				states = "unknown"
			}
			line(fmt.Sprintf("%s-%d", p.Topic, p.Number), states, leader(p.Leader), leader(p.Preferred), fmt.Sprint(p.ISR), p.NeededISR, fmt.Sprint(p.Replicas))
		}
	})
	andMore(w, l.Total-len(l.Partitions), "use --limit 0 to show all")
	if slices.Contains(l.Partitions[0].States, snapshot.Offline) {
		command := phrase.Explain(fmt.Sprintf("%s-%d", l.Partitions[0].Topic, l.Partitions[0].Number))
		if l.BrokersOnly != "" { // `explain` needs ZooKeeper
			command = "baton status"
		}
		_, _ = fmt.Fprintf(w, "\nShow the cause and possible actions: %s\n", command)
	}
}
