package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/verdict"
	"baton/internal/phrase"
)

func (g *recoverCommands) confirmLossCommand() *cobra.Command {
	var all, dryRun bool
	c := &cobra.Command{
		Use: "confirm-loss TOPIC[-PARTITION]... | --all", Short: "Confirm that you know of lost records",
		Long: "Lost records stay in the status, on the web page and in the alerts until an operator confirms them. This command lists them,\n" +
			"asks, and removes them there. It changes no partition, and works on any Baton.\n\n" + exitCodes,
		Example: "  baton confirm-loss --all --dry-run\n  baton confirm-loss ledger-0 --reason 'the owners know'",
		RunE: func(cmd *cobra.Command, args []string) error {
			if all == (len(args) > 0) {
				return admin.Usage("expected topics or partitions, or --all: `baton confirm-loss --all --dry-run` lists the losses")
			}
			return g.op.withClient(func(cl *admin.Client, req admin.Request) error {
				return g.confirmLoss(cmd.Context(), cl, req, args, dryRun)
			})
		},
	}
	c.Flags().BoolVar(&all, "all", false, "confirm the losses of all partitions")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "show the plan without changing anything")
	g.src.clientFlags(c, time.Minute)
	g.op.changeFlags(c)
	return c
}

func (g *recoverCommands) confirmLoss(ctx context.Context, cl *admin.Client, req admin.Request, names []string, dryRun bool) error {
	shown, err := callWithTimeout(ctx, g.src, cl.Losses)
	if err != nil {
		return err
	}
	is := func(l verdict.Loss, name string) bool { return name == l.Topic || name == l.ID().String() }
	for _, name := range names {
		if !slices.ContainsFunc(shown.Losses, func(l verdict.Loss) bool { return is(l, name) }) {
			return admin.Refused("nothing was changed: %s has no loss that waits for a confirmation", name)
		}
	}
	if len(names) > 0 {
		shown = admin.Losses{Losses: slices.DeleteFunc(shown.Losses, func(l verdict.Loss) bool {
			return !slices.ContainsFunc(names, func(name string) bool { return is(l, name) })
		})}
	}
	result := lossLines(shown)
	switch {
	case result == "":
		result = "No loss waits for a confirmation."
	case !dryRun:
		if err := g.op.confirm(result + "\nPlan: status, web page and alerts do not show this any more. The journal keeps it."); err != nil {
			return err
		}
		if _, err := callWithTimeout(ctx, g.src, func(ctx context.Context) (any, error) { return nil, cl.ConfirmLosses(ctx, shown, req) }); err != nil {
			return err
		}
		result = "Confirmed."
	}
	return g.term.print(shown, func(w io.Writer) { _, _ = fmt.Fprintln(w, result) })
}

func lossLines(all admin.Losses) string {
	lines := phrase.Each(all.Losses[:min(len(all.Losses), tableRows)], func(l verdict.Loss) string { return printable(l.String()) })
	if more := len(all.Losses) - len(lines); more > 0 {
		lines = append(lines, fmt.Sprintf("and %d more; -o json has all", more))
	}
	if all.Incomplete {
		lines = append(lines, "More partitions may have lost records than ZooKeeper has room for: `baton history` has them.")
	}
	return strings.Join(lines, "\n")
}
