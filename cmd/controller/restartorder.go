package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/whatif"
	"baton/internal/phrase"
)

func (g *inspectCommands) restartOrderCommand() *cobra.Command {
	var file string
	var atOnce int
	var ids bool
	c := &cobra.Command{
		Use: "restart-order", Short: "Suggest an order in which to restart the brokers", Args: cobra.NoArgs,
		Long: "Suggests an order for a rolling restart, rack by rack, with the reason for each step. The rack that leads the fewest\n" +
			"partitions is the first one. Brokers of a rack restart together if each partition keeps as many replicas as writes with\n" +
			"acks=all need; --at-once limits their number. The order assumes that all replicas are in sync again before each step:\n" +
			"`baton restart` waits for that. Changes nothing.\n\n" + exitCodes,
		Example: "  baton restart-order\n  baton restart-order --at-once 1 --ids\n  baton restart-order --snapshot cluster.json -o json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if atOnce < 0 {
				return admin.Usage("--at-once %d: expected a number of brokers, 0 for no limit", atOnce)
			}
			d, err := g.reader.readSnapshot(cmd.Context(), file)
			if err != nil {
				return err
			}
			o := whatif.RestartOrder(d, atOnce)
			if ids {
				for _, text := range o.Obstacles {
					g.term.warning("", "do not restart a broker now. "+text)
				}
				for _, s := range o.Steps {
					_, _ = fmt.Fprintln(g.term.out, commaSeparated(s.Brokers))
				}
				return nil
			}
			return g.term.print(o, func(w io.Writer) { restartTable(w, o) })
		},
	}
	c.Flags().IntVar(&atOnce, "at-once", 0, "restart at most this `number` of brokers together; 0: no limit")
	c.Flags().BoolVar(&ids, "ids", false, "print only the broker ids, one step a line, for scripts")
	g.reader.snapshotFlag(c, &file)
	g.src.clientFlags(c, snapshotTimeout)
	return c
}

// commaSeparated returns ids without spaces, as `can-stop` accepts them.
func commaSeparated(ids []int32) string { return strings.ReplaceAll(ints(ids), " ", "") }

func restartTable(w io.Writer, o *whatif.Order) {
	if len(o.Obstacles) > 0 {
		_, _ = fmt.Fprintln(w, "Do not restart a broker now:")
		for _, text := range o.Obstacles {
			_, _ = fmt.Fprintf(w, "  %s\n", printable(text))
		}
		_, _ = fmt.Fprint(w, "After that, use this order.\n\n")
	}
	if len(o.Offline) > 0 {
		_, _ = fmt.Fprintf(w, "Start these brokers first, because they are offline: %s\n\n", ints(o.Offline))
	}
	columns(w, func(line func(...any)) {
		line("STEP", "BROKERS", "RACK", "LEADERS", "REPLICAS", "REASON")
		for i, s := range o.Steps {
			why := s.Why
			if s.Single > 0 {
				why += fmt.Sprintf("; offline during the restart: %s with a single replica", phrase.Count(s.Single, "partition"))
			}
			line(i+1, commaSeparated(s.Brokers), cmp.Or(s.Rack, "-"), s.Leads, s.Hosts, why)
		}
	})
	for _, text := range o.Notes {
		_, _ = fmt.Fprintf(w, "\nNote: %s.\n", text)
	}
}
