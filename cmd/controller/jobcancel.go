package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/internal/sleep"
	"baton/zkstore"
)

const (
	// remainsWait is how long `job cancel` waits for a snapshot. It cancels the job without one, too.
	remainsWait = 10 * time.Second
	// cancelPoll is how often it asks whether the job has ended.
	cancelPoll = 250 * time.Millisecond
)

// cancelledJob is the output of `job cancel`.
type cancelledJob struct {
	admin.JobChanged
	Partitions []remains `json:"partitions,omitempty"` // those whose steps had begun, and were not done
}

func (g *jobCommands) jobCancelCommand() *cobra.Command {
	return g.jobActionFlags(&cobra.Command{
		Use: "cancel", Short: "End the running steps, remove the throttles, and end the job", Args: cobra.NoArgs,
		Long: "Finished steps stay; `baton job undo` proposes the way back. A running step ends with what it has: an unfinished\n" +
			"copy is deleted, and a complete one stays if its broker answers. The command shows what remains of each partition,\n" +
			"and returns when the next job can start, or with exit code 4 after --timeout. It waits for no offline broker.\n" +
			"No in-sync replica leaves a partition that needs it. Without a leader, the cancellation is stored until one returns.\n" +
			"Brokers that the job empties, or has emptied, get new partitions again.\n" +
			"If no Baton is running, the command uses the ZooKeeper of --config. Without an active Baton, it only removes the\n" +
			"throttles and ends the job, and Kafka's controller finishes the running steps at full speed.\n" +
			onEveryBaton + exitCodes,
		Example: "  baton job cancel --reason 'wrong broker'\n  baton job cancel --config baton.properties --yes",
		RunE:    func(cmd *cobra.Command, _ []string) error { return g.cancelJob(cmd.Context()) },
	})
}

func (g *jobCommands) cancelJob(ctx context.Context) error {
	p, err := ask(ctx, g.src, func(ctx context.Context, cl *admin.Client) (*job.Progress, error) { return cl.Job(ctx) })
	if remote, _ := g.src.isRemote(); err != nil && !remote && g.conf.file != "" {
		g.term.progress(fmt.Sprintf("using ZooKeeper directly: %v", err))
		return g.cancelInZooKeeper(ctx)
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
	var planned []remains
	if !noBaton && p.State != job.Ended {
		planned = g.readRemains(ctx, plannedRemains)
	}
	if err := g.confirmCancel(p.Head, !noBaton, planned); err != nil {
		return err
	}
	if len(planned) > 0 && !g.op.yes { // other steps may have started while the operator was reading
		planned = g.readRemains(ctx, plannedRemains)
	}
	return g.cancelAndWait(ctx, p.ID, planned)
}

func (g *jobCommands) cancelAndWait(ctx context.Context, id string, planned []remains) error {
	changed, err := ask(ctx, g.src, func(ctx context.Context, cl *admin.Client) (admin.JobChanged, error) {
		return cl.ChangeJob(ctx, admin.CancelJob, admin.JobChange{ID: id}, g.op.request())
	})
	if err == nil && changed.Job.State != job.Ended {
		changed, err = g.awaitCancelled(ctx, changed.Job)
	}
	if err != nil {
		return err
	}
	out := cancelledJob{JobChanged: changed}
	if len(planned) > 0 {
		out.Partitions = g.readRemains(ctx, func(d *snapshot.Document) []remains { return actualRemains(d, planned) })
	}
	return g.term.print(out, func(w io.Writer) {
		_, _ = fmt.Fprintln(w, out.Done)
		remainsTable(w, out.Partitions)
		adviseRepair(w, out.Partitions)
	})
}

// confirmCancel shows the plan of `job cancel`, unless that changes nothing.
func (g *jobCommands) confirmCancel(h job.Head, batonLeads bool, planned []remains) error {
	switch {
	case h.StoresCancellations() && !batonLeads:
	case h.State == job.Ended && len(h.Leaving) == 0:
		return nil
	case h.State == job.Ended:
		return g.op.confirm(fmt.Sprintf("Plan: %s has ended. The brokers that it has emptied (%s) get new partitions again.",
			h.Name(), phrase.IDs(h.Leaving)))
	case batonLeads:
		var table strings.Builder
		if !g.op.yes { // otherwise the result follows at once
			remainsTable(&table, planned)
		}
		return g.op.confirm(strings.TrimSpace(fmt.Sprintf("Plan: %s ends. Unfinished copies are deleted, and complete ones stay if their "+
			"partition needs them. Finished steps stay.%s\n%s", h.Name(), movesGoOn(h), &table)))
	}
	return g.op.confirm(fmt.Sprintf("Plan: %s ends, and its throttles are removed. Finished steps stay.\n"+
		"      No Baton is active to take running steps back, so Kafka's controller finishes them at full speed.", h.Name()))
}

// awaitCancelled returns when the next job can start. It continues through a failover of Baton.
func (g *jobCommands) awaitCancelled(ctx context.Context, h job.Head) (admin.JobChanged, error) {
	return ask(ctx, g.src, func(ctx context.Context, cl *admin.Client) (admin.JobChanged, error) {
		why := "its running steps are still ending"
		var lost error // of the last request, if it has got no answer
		for more := true; more; more = sleep.For(ctx, cancelPoll) {
			p, err := cl.Job(ctx)
			if ctx.Err() == nil {
				lost = err
			}
			switch {
			case err != nil:
			case p == nil: // no job is stored
			case p.ID != h.ID:
				h.State = job.Ended
				return admin.JobChanged{Job: h, Done: "The job has ended, and another one has started."}, nil
			case p.State == job.Ended:
				return admin.JobChanged{Job: p.Head, Done: "The job has ended: " + p.Summary() + ". The next job can start."}, nil
			case len(p.Waits) > 0:
				why = p.Waits[len(p.Waits)-1].Text
			}
		}
		if lost != nil {
			return admin.JobChanged{}, admin.Partly("the job is cancelled, but Baton has stopped answering, so it is unknown whether the "+
				"job has ended. The next active Baton ends it: see `baton job` on the host of a Baton that runs. If none does, "+
				"run `baton job cancel --config FILE`. The last error was: %s", printable(lost.Error()))
		}
		return admin.JobChanged{}, admin.JobNotEnded(errors.New(printable(why)))
	})
}

// readRemains returns what list finds in a new snapshot. Without a snapshot it only warns.
func (g *jobCommands) readRemains(ctx context.Context, list func(*snapshot.Document) []remains) []remains {
	ctx, cancel := context.WithTimeout(ctx, remainsWait)
	defer cancel()
	d, err := ask(ctx, g.src, func(ctx context.Context, cl *admin.Client) (*snapshot.Document, error) { return cl.Snapshot(ctx) })
	if err != nil {
		g.term.warning("cannot show what remains of each partition: ", printable(err.Error()))
		return nil
	}
	return list(d)
}

// jobCanceller is implemented by ZooKeeper sessions that can write.
type jobCanceller interface {
	ReadJobHead(ctx context.Context) (*job.Head, error)
	ChangeJob(ctx context.Context, change func(*job.Head) error) (job.Head, error)
	EndCancelledJob(ctx context.Context, id string) (zkstore.EndedJob, error)
}

// cancelInZooKeeper cancels the job without a running Baton on this host.
func (g *jobCommands) cancelInZooKeeper(ctx context.Context) error {
	cfg, warnings, err := g.conf.load()
	if err != nil {
		return err
	}
	g.term.warn(warnings)
	reading, cancel := g.src.withTimeout(ctx)
	defer cancel()
	r, err := g.connect(reading, cfg)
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
	if err := g.confirmCancel(*h, role.Controller != nil && role.Controller.Baton != nil, nil); err != nil {
		return err
	}
	changed, err := callWithTimeout(ctx, g.src, func(ctx context.Context) (admin.JobChanged, error) { return g.endJob(ctx, w, h.ID) })
	if err != nil {
		return err
	}
	return g.printJobChange(changed)
}

func (g *jobCommands) endJob(ctx context.Context, w jobCanceller, id string) (admin.JobChanged, error) {
	by := job.Change{Who: g.environ.who(), Why: g.op.reason, Since: time.Now().UnixMilli()}
	h, err := w.ChangeJob(ctx, func(h *job.Head) error { return admin.CancelJob.Apply(h, admin.JobChange{ID: id}, by) })
	if err != nil || !h.NeedsController() {
		return admin.JobChanged{Job: h, Done: admin.JobHasEnded}, err
	}
	ended, err := w.EndCancelledJob(ctx, id)
	if err == nil {
		return admin.CancelledWithoutBaton(ended.Head, ended.Throttles, ended.Running), nil
	}
	// A Baton on another host ends the job. If it has just failed, its ZooKeeper session expires.
	for errors.Is(err, zkstore.ErrBatonActive) && sleep.For(ctx, time.Second) {
		ended, err = w.EndCancelledJob(ctx, id)
	}
	switch {
	case err != nil:
		return admin.JobChanged{}, admin.JobNotEnded(err)
	case ended.Throttles+ended.Running == 0:
		return admin.JobChanged{Job: ended.Head, Done: admin.JobHasEnded}, nil
	}
	return admin.CancelledWithoutBaton(ended.Head, ended.Throttles, ended.Running), nil
}
