package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/whatif"
	"baton/internal/phrase"
)

// tableRows is the maximum number of partitions in a table. JSON and YAML have all of them.
const tableRows = 50

func (g *inspectCommands) whatifCommand() *cobra.Command {
	var failed []int32
	var file string
	var unclean bool
	c := &cobra.Command{
		Use: "whatif --fail ID,ID", Short: "Simulate the failure of brokers",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return fmt.Errorf("unexpected argument %q: the ids of the brokers belong to --fail", args[0])
			}
			return nil
		},
		Long: "Simulates the simultaneous failure of brokers on a copy of the cluster state, with the controller's own election code.\n" +
			"Lists the partitions that get another leader, go offline or fall below min.insync.replicas, with the reason. Changes\n" +
			"nothing.\n\n" + exitCodes,
		Example: "  baton whatif --fail 3\n  baton whatif --fail 1,2 --unclean\n" +
			"  baton snapshot > cluster.json; baton whatif --fail 1,2 --snapshot cluster.json -o json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(failed) == 0 {
				return admin.Usage("missing --fail: expected the ids of the brokers that fail")
			}
			d, err := g.reader.readZnodes(cmd.Context(), file, failed)
			if err != nil {
				return err
			}
			r, err := whatif.Fail(d, failed, whatif.Options{Unclean: unclean})
			if err != nil {
				return unknownBroker(err)
			}
			return g.term.print(r, func(w io.Writer) { whatifTable(w, r) })
		},
	}
	c.Flags().Int32SliceVar(&failed, "fail", nil, "`ids` of the brokers that fail, comma-separated")
	c.Flags().BoolVar(&unclean, "unclean", false, "assume unclean.leader.election.enable=true for all topics")
	g.reader.snapshotFlag(c, &file)
	g.src.clientFlags(c, snapshotTimeout)
	return c
}

// unknownBroker makes an unknown broker id a usage error.
func unknownBroker(err error) error {
	if _, ok := errors.AsType[*whatif.UnknownBrokerError](err); ok {
		return admin.Usage("%w", err)
	}
	return err
}

func whatifTable(w io.Writer, r *whatif.Result) {
	t := r.Totals
	columns(w, func(line func(...any)) {
		line("Failed brokers:", ints(r.Failed))
		line("Partitions:", r.Partitions)
		line("Unclean elections:", t.Loss)
		line("Going offline:", withBefore(t.Offline, t.StillOffline))
		line("Going under min ISR:", withBefore(t.Under, t.StillUnder))
		line("New leaders:", t.Moves)
		line("Only ISR shrinks:", t.Shrinks)
		if t.Led > 0 {
			line("Back online:", t.Led)
		}
		if r.Job != "" {
			line("Job:", r.Job)
		}
	})
	leaderTable(w, r.Leaders)
	if len(r.Changes) == 0 {
		return
	}
	nextTable(w, func(line func(...any)) {
		line("PARTITION", "EFFECT", "LEADER", "ISR", "MIN ISR", "REASON")
		for _, c := range r.Changes[:min(len(r.Changes), tableRows)] {
			line(c.ID, effect(c.Effects[0]), arrow(leader(c.Before.Leader), leader(c.After.Leader)), arrow(fmt.Sprint(c.Before.ISR), fmt.Sprint(c.After.ISR)), c.MinISR.Value, c.Why)
		}
	})
	andMore(w, len(r.Changes)-tableRows, "use -o json to show all")
}

// effect is an effect as the table shows it. The values in JSON are fixed.
func effect(e whatif.Effect) string {
	switch e {
	case whatif.Moves:
		return "new leader"
	case whatif.Led:
		return "back online"
	}
	return string(e)
}

func withBefore(n, still int) string {
	if still == 0 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%d, in addition to %d now", n, still)
}

func leaderTable(w io.Writer, list []whatif.Gain) {
	if len(list) == 0 {
		return
	}
	nextTable(w, func(line func(...any)) {
		line("BROKER", "LEADERS NOW", "LEADERS THEN")
		for _, g := range list {
			line(g.Broker, g.Before, g.After)
		}
	})
}

func ints(ids []int32) string { return cmp.Or(phrase.IDs(ids), "none") }
