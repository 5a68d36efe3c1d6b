package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/units"
	"baton/zkstore"
)

const onEveryBaton = "It works on the host of every Baton, also in the middle of another command and while no Baton is active.\n\n"

var errNoJob = admin.Refused("nothing was changed: %w", zkstore.ErrNoJob)

// jobActionFlags adds the flags of a command that changes the job.
func (a *app) jobActionFlags(c *cobra.Command) *cobra.Command {
	a.clientFlags(c, time.Minute)
	a.changeFlags(c)
	return c
}

func (a *app) changeJob(ctx context.Context, action admin.JobAction, change admin.JobChange) error {
	changed, err := ask(ctx, a, func(ctx context.Context, cl *admin.Client) (admin.JobChanged, error) {
		return cl.ChangeJob(ctx, action, change, a.request())
	})
	if err != nil {
		return err
	}
	return a.printJobChange(changed)
}

func (a *app) printJobChange(c admin.JobChanged) error {
	return a.print(c, func(w io.Writer) { _, _ = fmt.Fprintln(w, c.Done) })
}

func (a *app) jobPauseCommand() *cobra.Command {
	var change admin.JobChange
	c := a.jobActionFlags(&cobra.Command{
		Use: "pause", Short: "Start no more steps, and slow the running copies down", Args: cobra.NoArgs,
		Long: "No step starts until `baton job resume`. Kafka cannot stop a copy and keep it, so running copies continue at the\n" +
			"lowest rate: 1 MB/s more than one and a half times their traffic. With --finish-copies they keep the job's rate, which is\n" +
			"the quickest way to a restart of brokers. A job with --keep-throttles changes no rate. The command asks for no confirmation.\n" +
			onEveryBaton + exitCodes,
		Example: "  baton job pause --reason 'peak hours'\n  baton job pause --finish-copies",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.changeJob(cmd.Context(), admin.PauseJob, change)
		},
	})
	c.Flags().BoolVar(&change.FinishCopies, "finish-copies", false, "let the running copies end at the job's rate")
	return c
}

func (a *app) jobResumeCommand() *cobra.Command {
	var rate string
	c := a.jobActionFlags(&cobra.Command{
		Use: "resume", Short: "Continue the job, or change its rate", Args: cobra.NoArgs,
		Long: "Continues a job that is paused. A job that has slowed down or waits after trouble continues at once, if the cause has\n" +
			"ended. With --rate, it also changes the rate of a running job. The command asks for no confirmation.\n" +
			onEveryBaton + exitCodes,
		Example: "  baton job resume\n  baton job resume --rate 100MB/s",
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			var change admin.JobChange
			if cmd.Flags().Changed("rate") {
				if change.Rate, err = positive("rate", rate, units.ParseRate); err != nil {
					return err
				}
			}
			return a.changeJob(cmd.Context(), admin.ResumeJob, change)
		},
	})
	c.Flags().StringVar(&rate, "rate", "", "new `rate` at which each broker receives copies, such as 50MB/s")
	return c
}

func (a *app) jobUndoCommand() *cobra.Command {
	var f proposalFlags
	c := &cobra.Command{
		Use: "undo", Short: "Move the replicas of the last job back", Args: cobra.NoArgs,
		Long: "Proposes the way back for the finished steps of the last job, which has to have ended. That copies the replicas again,\n" +
			"with the checks and throttles of `baton balance`. Partitions that have changed since then stay as they are.\n" +
			startsJob + exitCodes,
		Example: "  baton job undo\n  baton job undo -o kafka > back.json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.cluster != nil {
				return admin.Usage("the steps of the last job come from a running Baton, and not from an address")
			}
			id, steps, err := a.readSteps(cmd.Context())
			if err != nil {
				return err
			}
			return a.offer(cmd, &f, balance.Options{}, func(d *snapshot.Document, o balance.Options) (*balance.Proposal, error) {
				return balance.Undo(d, id, steps, o)
			}, true)
		},
	}
	a.proposalFlags(c, &f)
	a.sources[c] = batonOnly
	return c
}

// readSteps returns the id and the steps of the last job.
func (a *app) readSteps(ctx context.Context) (id string, _ []job.Step, _ error) {
	steps, err := ask(ctx, a, func(ctx context.Context, cl *admin.Client) (steps []job.Step, err error) {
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
