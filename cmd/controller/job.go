package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/admin/check"
	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/analysis/verdict"
	"baton/cluster/job"
	"baton/internal/sleep"
)

// watchPatience is how long `job --watch` continues while it gets no answer. A failover or a restart of Baton is much shorter.
const watchPatience = 10 * time.Minute

// jobReport is the output of `job`. It has no keys of the progress if there has been no job.
type jobReport struct {
	*job.Progress
	Reassignments []snapshot.Reassignment `json:"reassignments"` // of other tools

	verdict *verdict.Report // only while the job waits
}

func (r jobReport) open() bool { return r.Progress != nil && r.State != job.Ended }

// jobCommands show and steer the job that a proposal has started.
type jobCommands struct {
	term    *terminal
	environ environment
	conf    *settingsFlags
	src     *clusterSource
	watcher *watcher
	op      *operator
	connect check.Connect
}

func (g *jobCommands) jobCommand(undo *cobra.Command) *cobra.Command {
	c := &cobra.Command{
		Use: "job", Short: "Show how far the job is and why it waits; pause, resume, cancel or undo it", Args: cobra.NoArgs,
		Long: "Shows the job that balance, repair, empty-broker, replication-factor or reassign has started: what is done, which copies run,\n" +
			"the time left, and why it waits. It also shows the reassignments of other tools. --watch returns when the job has ended,\n" +
			"or without one, when these have. Its exit code is 4 if the job has ended with steps that are not done, or with brokers\n" +
			"that are not empty. It continues through a failover of Baton. An interrupt ends only the command, and not the job.\n\n" + exitCodes,
		Example: "  baton job\n  baton job --watch\n  baton job -o json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if g.watcher.repeats {
				return g.watchJob(cmd.Context())
			}
			r, err := g.readJob(cmd.Context())
			if err != nil {
				return err
			}
			return g.term.print(r, func(w io.Writer) { jobTable(w, r, g.term.color) })
		},
	}
	g.src.clientFlags(c, 30*time.Second)
	g.watcher.watchFlags(c)
	c.Flags().Lookup("watch").Usage = "repeat until the job has ended, and print each change"
	c.AddCommand(g.jobPauseCommand(), g.jobResumeCommand(), g.jobCancelCommand(), undo)
	return c
}

func (g *jobCommands) readJob(ctx context.Context) (jobReport, error) {
	return ask(ctx, g.src, func(ctx context.Context, cl *admin.Client) (r jobReport, err error) {
		if r.Progress, err = cl.Job(ctx); err == nil {
			r.Reassignments, err = cl.Reassignments(ctx)
		}
		if err == nil && r.open() && len(r.Waits) > 0 && g.term.format == "table" {
			if verdict, err := cl.Problems(ctx, !g.watcher.repeats); err == nil && verdict.Step != nil { // the job is shown without it, too
				r.verdict = &verdict
			}
		}
		return r, err
	})
}

// watchJob prints the progress until the job has ended. Without a job, it does so until the reassignments of other tools have.
func (g *jobCommands) watchJob(ctx context.Context) error {
	if g.watcher.interval <= 0 {
		return admin.Usage("--interval %v: expected more than 0", g.watcher.interval)
	}
	r, err := g.readJob(ctx)
	if err != nil {
		return err
	}
	first, screen := r, &jobScreen{term: g.term}
	for {
		if err := screen.show(r); err != nil {
			return err
		}
		switch {
		case first.open() && r.Progress != nil && r.ID != first.ID && r.Replaces == balance.CommandToFinish(&first.Head):
			return admin.Partly("a repair has replaced %s; %s", first.Name(), restOf(r.Replaces))
		case first.open() && (r.Progress == nil || r.ID != first.ID):
			return admin.Partly("%s is not the last job any more: `baton history` shows how it has ended", first.Name())
		case first.open() && !r.open(), !first.open() && len(first.Reassignments) == 0:
			return jobResult(r.Progress)
		case !first.open() && len(r.Reassignments) == 0:
			return nil
		}
		if r, err = g.nextJobReport(ctx); err != nil {
			return err
		}
	}
}

// nextJobReport waits for --interval, and then asks until it gets an answer.
func (g *jobCommands) nextJobReport(ctx context.Context) (jobReport, error) {
	reported := ""
	for since := time.Now(); sleep.For(ctx, g.watcher.interval); {
		r, err := g.readJob(ctx)
		if err == nil || time.Since(since) > g.watcher.interval+watchPatience {
			return r, err
		}
		if err.Error() != reported && ctx.Err() == nil {
			reported = err.Error()
			g.term.warning("trying again: ", printable(reported))
		}
	}
	return jobReport{}, fmt.Errorf("the job has not ended: %w", ctx.Err())
}

// jobResult returns the error for a job that has not done all that was asked. p may be nil.
func jobResult(p *job.Progress) error {
	if p == nil || p.Complete() {
		return nil
	}
	return admin.Partly("%s is not complete: %s", p.Name(), p.Summary())
}
