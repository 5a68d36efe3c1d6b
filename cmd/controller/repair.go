package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/phrase"
)

func (g *proposalCommands) repairCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "repair", Short: "Replace the replicas on offline brokers and failed disks, and relieve full disks", Args: cobra.NoArgs,
		Long: "Proposes one job for all replicas on offline brokers and in failed log directories, and for disks above 90 %. It copies\n" +
			"nothing else, and leaves out offline brokers that are drained and not forgotten. Partitions without a leader or room are\n" +
			"listed with what is missing, and the exit code is 4. If a job has not ended, the repair replaces it.\n" + startsJob + exitCodes,
		Example: "  baton repair --dry-run\n  baton repair --yes --reason 'broker 3 has failed'",
	}
	g.proposesForCluster(c, balance.Options{Repair: true})
	c.Flags().Lookup("brokers").Usage = "copy only to these `brokers`, separated by commas, and relieve only their disks"
	return c
}

// replaceJob starts a repair in the place of the job of a snapshot. That job has gone on, so p becomes the proposal of what is left.
// It returns no job if nothing is.
func (g *proposalCommands) replaceJob(ctx context.Context, p *balance.Proposal, seen *snapshot.Document, o balance.Options,
	command string) (*job.Head, error) {
	plan, err := g.repairAgain(ctx, p, seen, o, command)
	if plan == nil {
		return nil, err
	}
	started, err := g.startJob(ctx, *plan)
	if err == nil && started.Replaces != "" {
		g.term.progress(fmt.Sprintf("%s is replaced; %s", seen.Job.Name(), restOf(started.Replaces)))
	}
	return started, err
}

// repairAgain replaces p by the proposal for the cluster as it is now, and returns its plan, or nil if it has no steps.
func (g *proposalCommands) repairAgain(ctx context.Context, p *balance.Proposal, seen *snapshot.Document, o balance.Options,
	command string) (*balance.Plan, error) {
	d, err := ask(ctx, g.src, func(ctx context.Context, cl *admin.Client) (*snapshot.Document, error) {
		return cl.MeasuredSnapshot(ctx)
	})
	if err != nil {
		return nil, err
	}
	again, err := balance.RepairAgain(seen, d, o)
	if err != nil {
		return nil, admin.Refused("nothing was changed: %w", err)
	}
	if len(again.Steps) != len(p.Steps) {
		g.term.progress("the cluster has changed meanwhile. " + again.Cost())
	}
	again.Notes = p.Notes
	if *p = *again; len(p.Steps) == 0 {
		return nil, nil
	}
	return new(p.Plan(d, o, command)), nil
}

// restOf says how to do the rest of a job that a repair has replaced. ZooKeeper and the API have its command only as one line,
// which the Baton may have cut off with "…".
func restOf(command string) string {
	switch verb, _, _ := strings.Cut(command, " "); verb {
	case "balance", "empty-broker", "replication-factor":
		if strings.Contains(command, "…") { // a list that was cut off would select other topics
			return "after the repair, the same command does the rest"
		}
		words := strings.Fields(printable(command))
		for i, word := range words {
			if name := strings.TrimLeft(word, "-"); phrase.Quote(name) != name {
				words[i] = phrase.Quote(word)
			}
		}
		text := "after the repair, `baton " + strings.Join(words, " ") + "` does the rest"
		if slices.Contains(words, "--to") {
			text += ", unless the repair has put the same partitions on these brokers"
		}
		return text
	case "reassign":
		file, flags, hasFlags := strings.Cut(printable(strings.TrimPrefix(command, "reassign ")), " --")
		if hasFlags {
			flags = " --" + flags
		}
		switch {
		case file == "-":
			return "after the repair, `baton reassign -" + flags + "` does the rest, with the same input but no lost replica"
		case !strings.Contains(command, "…"):
			return "after the repair, `baton reassign " + phrase.Quote(file) + flags + "` does the rest, if the file names no lost replica"
		}
	case "repair":
		return "after this repair, `baton repair` shows whether anything is left"
	}
	return "after the repair, the same command does the rest, if it names no lost replica"
}
