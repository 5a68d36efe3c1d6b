package main

import (
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/internal/base/phrase"
	"baton/snapshot"
)

func (a *app) partitionsCommand() *cobra.Command {
	var file string
	var limit int
	chosen := make([]bool, len(snapshot.PartitionStates))
	c := &cobra.Command{
		Use: "partitions", Short: "List the partitions that need attention", Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return fmt.Errorf("unexpected %q: `%s` shows a topic", args[0], phrase.Explain(args[0]))
			}
			return nil
		},
		Long: "Lists the partitions that are offline, have fewer in-sync replicas than min.insync.replicas, or are not led by their\n" +
			"preferred leader. With flags, lists only partitions in one of these states. A table has 50 partitions unless --limit is\n" +
			"set; JSON and YAML have all. `controller explain PARTITION` shows the cause. Changes nothing.\n\n" + exitCodes,
		Example: "  controller partitions\n  controller partitions --offline\n  controller partitions --under-min-isr --not-preferred --limit 1000\n" +
			"  controller partitions --offline -o json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if limit < 0 {
				return admin.Usage("--limit %d: expected a number, 0 for all partitions", limit)
			}
			if !cmd.Flags().Changed("limit") && a.flags.output == "table" {
				limit = tableRows
			}
			var states []snapshot.PartitionState
			for i, s := range snapshot.PartitionStates {
				if chosen[i] {
					states = append(states, s)
				}
			}
			if states == nil {
				states = snapshot.PartitionStates
			}
			a.noteVerdict(cmd.Context(), file)
			return a.watch(cmd.Context(), func(ctx context.Context, w io.Writer) error {
				if a.flags.output == "json" && file == "" {
					cl, err := a.client()
					if err != nil {
						return err
					}
					return cl.CopyPartitions(ctx, w, states, limit)
				}
				l, err := a.listPartitions(ctx, file, states, limit)
				if err != nil {
					return err
				}
				if a.flags.output == "json" {
					return l.Encode(w)
				}
				return a.printTo(w, l, func(w io.Writer) { partitionsTable(w, l, states) })
			})
		},
	}
	for i, text := range []string{"partitions without an online leader", "partitions that reject writes with acks=all", "partitions that their preferred leader does not lead"} {
		c.Flags().BoolVar(&chosen[i], string(snapshot.PartitionStates[i]), false, text)
	}
	c.Flags().IntVar(&limit, "limit", 0, "list at most this `number` of partitions; 0: all. Default for tables: 50")
	a.snapshotFlag(c, &file)
	a.clientFlags(c, snapshotTimeout)
	a.watchFlags(c)
	return c
}

func (a *app) listPartitions(ctx context.Context, file string, states []snapshot.PartitionState, limit int) (*snapshot.PartitionList, error) {
	if file != "" {
		d, err := a.readSnapshot(ctx, file)
		if err != nil {
			return nil, err
		}
		return d.ListPartitions(states, limit), nil
	}
	l, err := ask(ctx, a, func(ctx context.Context, cl *admin.Client) (*snapshot.PartitionList, error) {
		return cl.Partitions(ctx, states, limit)
	})
	if err != nil {
		return nil, err
	}
	a.warning("", l.Doubt)
	a.warning("cannot read the topics' min.insync.replicas, so the default applies to all: ", l.Unread)
	return l, nil
}

// partitionStateText is what the table calls the states.
var partitionStateText = map[snapshot.PartitionState]string{
	snapshot.Offline: "offline", snapshot.UnderMinISR: "under min.insync.replicas", snapshot.NotPreferred: "not led by the preferred leader",
}

func partitionsTable(w io.Writer, l *snapshot.PartitionList, states []snapshot.PartitionState) {
	counts := phrase.Each(states, func(s snapshot.PartitionState) string {
		return fmt.Sprintf("%s: %d", partitionStateText[s], l.Counts[s])
	})
	_, _ = fmt.Fprintf(w, "Partitions %s\n", strings.Join(counts, ", "))
	if l.Total == 0 {
		return
	}
	nextTable(w, func(line func(...any)) {
		line("PARTITION", "STATE", "LEADER", "PREFERRED", "ISR", "NEEDED", "REPLICAS")
		for i := range l.Partitions {
			p := &l.Partitions[i]
			names := phrase.Each(p.States, func(s snapshot.PartitionState) string { return string(s) })
			line(fmt.Sprintf("%s-%d", p.Topic, p.Number), strings.Join(names, ","), leader(p.Leader), leader(p.Preferred), fmt.Sprint(p.ISR), p.NeededISR, fmt.Sprint(p.Replicas))
		}
	})
	andMore(w, l.Total-len(l.Partitions), "use --limit 0 to show all")
	if l.Partitions[0].States[0] == snapshot.Offline {
		_, _ = fmt.Fprintf(w, "\nShow the cause and possible actions: %s\n",
			phrase.Explain(fmt.Sprintf("%s-%d", l.Partitions[0].Topic, l.Partitions[0].Number)))
	}
}
