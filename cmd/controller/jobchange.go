package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/internal/balance"
	"baton/internal/job"
	"baton/internal/phrase"
	"baton/internal/units"
	"baton/snapshot"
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
	return a.jobActionFlags(&cobra.Command{
		Use: "pause", Short: "Start no more steps, and slow the running copies down", Args: cobra.NoArgs,
		Long: "No step starts until `controller job resume`. Kafka cannot stop a copy and keep it, so running copies continue at the\n" +
			"lowest rate: 1 MB/s more than one and a half times their traffic. The command asks for no confirmation.\n" +
			onEveryBaton + exitCodes,
		Example: "  controller job pause --reason 'peak hours'",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.changeJob(cmd.Context(), admin.PauseJob, admin.JobChange{})
		},
	})
}

func (a *app) jobResumeCommand() *cobra.Command {
	var rate string
	c := a.jobActionFlags(&cobra.Command{
		Use: "resume", Short: "Continue the job, or change its rate", Args: cobra.NoArgs,
		Long: "Continues a job that is paused. A job that has slowed down or waits after trouble continues at once, if the cause has\n" +
			"ended. With --rate, it also changes the rate of a running job. The command asks for no confirmation.\n" +
			onEveryBaton + exitCodes,
		Example: "  controller job resume\n  controller job resume --rate 100MB/s",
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

func (a *app) jobCancelCommand() *cobra.Command {
	return a.jobActionFlags(&cobra.Command{
		Use: "cancel", Short: "Take back the running steps, remove the throttles, and end the job", Args: cobra.NoArgs,
		Long: "Finished steps stay; `controller job undo` proposes the way back. A running step gets its old replicas again, unless too\n" +
			"few of them are in sync: then it is finished. Brokers that the job empties, or has emptied, get new partitions again.\n" +
			"If no Baton is running, the command uses the ZooKeeper of --config. Without an active Baton, it only removes the\n" +
			"throttles and ends the job, and Kafka's controller finishes the running steps at full speed.\n" +
			onEveryBaton + exitCodes,
		Example: "  controller job cancel --reason 'wrong broker'\n  controller job cancel --config baton.properties --yes",
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.cancelJob(cmd.Context()) },
	})
}

func (a *app) cancelJob(ctx context.Context) error {
	p, err := ask(ctx, a, func(ctx context.Context, cl *admin.Client) (*job.Progress, error) { return cl.Job(ctx) })
	if remote, _ := a.isRemote(); err != nil && !remote && a.flags.config != "" {
		a.progress(fmt.Sprintf("using ZooKeeper directly: %v", err))
		return a.cancelInZooKeeper(ctx)
	}
	switch {
	case err != nil && admin.KindOf(err) == admin.KindUnreachable:
		return admin.Unreachable("%w; with --config FILE, the command needs no running Baton", err)
	case err != nil:
		return err
	case p == nil:
		return errNoJob
	}
	noBaton := len(p.Waits) > 0 && p.Waits[0].Kind == job.WaitNoBaton && p.Waits[0].NeedsOperator
	if err := a.confirmCancel(p.Head, !noBaton); err != nil {
		return err
	}
	return a.changeJob(ctx, admin.CancelJob, admin.JobChange{ID: p.ID})
}

// confirmCancel shows the plan of `job cancel`, unless that changes nothing.
func (a *app) confirmCancel(h job.Head, batonLeads bool) error {
	switch {
	case h.State == job.Ended && len(h.Leaving) == 0:
		return nil
	case h.State == job.Ended:
		return a.confirm(fmt.Sprintf("Plan: %s has ended. The brokers that it has emptied (%s) get new partitions again.",
			h.Name(), phrase.IDs(h.Leaving)))
	case batonLeads:
		return a.confirm(fmt.Sprintf("Plan: %s ends. Its running steps are taken back, and their copies are deleted. Finished steps stay.",
			h.Name()))
	}
	return a.confirm(fmt.Sprintf("Plan: %s ends, and its throttles are removed. Finished steps stay.\n"+
		"      No Baton is active to take running steps back, so Kafka's controller finishes them at full speed.", h.Name()))
}

// jobCanceller is implemented by ZooKeeper sessions that can write.
type jobCanceller interface {
	ReadJobHead(ctx context.Context) (*job.Head, error)
	ChangeJob(ctx context.Context, change func(*job.Head) error) (job.Head, error)
	EndCancelledJob(ctx context.Context, id string) (zkstore.EndedJob, error)
}

// cancelInZooKeeper cancels the job without a running Baton on this host.
func (a *app) cancelInZooKeeper(ctx context.Context) error {
	cfg, warnings, err := a.load()
	if err != nil {
		return err
	}
	a.warn(warnings)
	reading, cancel := a.withTimeout(ctx)
	defer cancel()
	r, err := a.connect(reading, cfg)
	if err != nil {
		return admin.Unreachable("%w", err)
	}
	defer r.Close()
	w, ok := r.(jobCanceller)
	if !ok {
		return admin.Refused("this build cannot write to ZooKeeper")
	}
	role, err := r.ReadRole(reading)
	if err != nil {
		return err
	}
	h, err := w.ReadJobHead(reading)
	if h == nil {
		return cmp.Or(err, errNoJob)
	}
	if err := a.confirmCancel(*h, role.Controller != nil && role.Controller.Baton != nil); err != nil {
		return err
	}
	changed, err := callWithTimeout(ctx, a, func(ctx context.Context) (admin.JobChanged, error) { return a.endJob(ctx, w, h.ID) })
	if err != nil {
		return err
	}
	return a.printJobChange(changed)
}

func (a *app) endJob(ctx context.Context, w jobCanceller, id string) (admin.JobChanged, error) {
	by := job.Change{Who: a.who(), Why: a.flags.reason, Since: time.Now().UnixMilli()}
	h, err := w.ChangeJob(ctx, func(h *job.Head) error { return admin.CancelJob.Apply(h, admin.JobChange{ID: id}, by) })
	if err != nil || h.State == job.Ended {
		return admin.JobChanged{Job: h, Done: admin.JobHasEnded}, err
	}
	switch ended, err := w.EndCancelledJob(ctx, id); {
	case errors.Is(err, zkstore.ErrBatonActive):
		return admin.JobChanged{Job: h, Done: "The job is being cancelled: a Baton is the active controller, and takes back the running " +
			"steps. If that Baton has just failed, run the command again when its ZooKeeper session has expired."}, nil
	case err != nil:
		return admin.JobChanged{}, admin.JobNotEnded(err)
	default:
		return admin.CancelledWithoutBaton(ended.Head, ended.Throttles, ended.Running), nil
	}
}

func (a *app) jobUndoCommand() *cobra.Command {
	var f proposalFlags
	c := &cobra.Command{
		Use: "undo", Short: "Move the replicas of the last job back", Args: cobra.NoArgs,
		Long: "Proposes the way back for the finished steps of the last job, which has to have ended. That copies the replicas again,\n" +
			"with the checks and throttles of `controller balance`. Partitions that have changed since then stay as they are.\n" +
			startsJob + exitCodes,
		Example: "  controller job undo\n  controller job undo -o kafka > back.json",
		RunE: func(cmd *cobra.Command, _ []string) error {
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
