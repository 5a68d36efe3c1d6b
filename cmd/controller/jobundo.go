package main

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/cluster/job"
)

func (g *proposalCommands) jobUndoCommand() *cobra.Command {
	var f proposalFlags
	c := &cobra.Command{
		Use: "undo", Short: "Move the replicas of the last job back", Args: cobra.NoArgs,
		Long: "Proposes the way back for the finished steps of the last job, which has to have ended. That copies the replicas again,\n" +
			"with the checks and throttles of `baton balance`. Partitions that have changed since then stay as they are.\n" +
			startsJob + exitCodes,
		Example: "  baton job undo\n  baton job undo -o kafka > back.json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if g.src.cluster != nil {
				return admin.Usage("the steps of the last job come from a running Baton, and not from an address")
			}
			id, steps, err := g.readSteps(cmd.Context())
			if err != nil {
				return err
			}
			return g.offer(cmd, &f, balance.Options{}, func(d *snapshot.Document, o balance.Options) (*balance.Proposal, error) {
				return balance.Undo(d, id, steps, o)
			}, true)
		},
	}
	g.proposalFlags(c, &f)
	g.src.declare(c, batonOnly)
	return c
}

// readSteps returns the id and the steps of the last job.
func (g *proposalCommands) readSteps(ctx context.Context) (id string, _ []job.Step, _ error) {
	steps, err := ask(ctx, g.src, func(ctx context.Context, cl *admin.Client) (steps []job.Step, err error) {
		p, err := cl.Job(ctx)
		switch {
		case p == nil:
			return nil, cmp.Or(err, errNoJob)
		case p.State != job.Ended:
			return nil, proposalError(balance.AnotherJob(p.Head))
		}
		statuses, err := cl.JobSteps(ctx)
		if err == nil && len(statuses) != p.Steps {
			err = admin.Unreachable("Baton has %d of the job's %d steps: try again when it has read them", len(statuses), p.Steps)
		}
		for _, s := range statuses {
			steps = append(steps, s.Step)
		}
		id = p.ID
		return steps, err
	})
	return id, steps, err
}
