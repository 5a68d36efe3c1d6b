package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/internal/units"
	"baton/zkstore"
)

const onEveryBaton = "It works on the host of every Baton, also in the middle of another command and while no Baton is active.\n\n"

var errNoJob = admin.Refused("nothing was changed: %w", zkstore.ErrNoJob)

// jobActionFlags adds the flags of a command that changes the job.
func (g *jobCommands) jobActionFlags(c *cobra.Command) *cobra.Command {
	g.src.clientFlags(c, time.Minute)
	g.op.changeFlags(c)
	return c
}

func (g *jobCommands) changeJob(ctx context.Context, action admin.JobAction, change admin.JobChange) error {
	changed, err := ask(ctx, g.src, func(ctx context.Context, cl *admin.Client) (admin.JobChanged, error) {
		return cl.ChangeJob(ctx, action, change, g.op.request())
	})
	if err != nil {
		return err
	}
	return g.printJobChange(changed)
}

func (g *jobCommands) printJobChange(c admin.JobChanged) error {
	return g.term.print(c, func(w io.Writer) { _, _ = fmt.Fprintln(w, c.Done) })
}

func (g *jobCommands) jobPauseCommand() *cobra.Command {
	var change admin.JobChange
	c := g.jobActionFlags(&cobra.Command{
		Use: "pause", Short: "Start no more steps, and slow the running copies down", Args: cobra.NoArgs,
		Long: "No step starts until `baton job resume`. Kafka cannot stop a copy and keep it, so running copies continue at the\n" +
			"lowest rate: 1 MB/s more than one and a half times their traffic. With --finish-copies they keep the job's rate, which is\n" +
			"the quickest way to a restart of brokers. A job with --keep-throttles changes no rate. The command asks for no confirmation.\n" +
			onEveryBaton + exitCodes,
		Example: "  baton job pause --reason 'peak hours'\n  baton job pause --finish-copies",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return g.changeJob(cmd.Context(), admin.PauseJob, change)
		},
	})
	c.Flags().BoolVar(&change.FinishCopies, "finish-copies", false, "let the running copies end at the job's rate")
	return c
}

func (g *jobCommands) jobResumeCommand() *cobra.Command {
	var rate string
	c := g.jobActionFlags(&cobra.Command{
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
			return g.changeJob(cmd.Context(), admin.ResumeJob, change)
		},
	})
	c.Flags().StringVar(&rate, "rate", "", "new `rate` at which each broker receives copies, such as 50MB/s")
	return c
}
