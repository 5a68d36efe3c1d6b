package main

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/internal/base/phrase"
	"baton/internal/base/units"
	"baton/internal/capacity/balance"
	"baton/internal/model/job"
	"baton/snapshot"
)

func (a *app) repairCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "repair", Short: "Replace the replicas on offline brokers and failed disks, and relieve full disks", Args: cobra.NoArgs,
		Long: "Proposes one job for all replicas on offline brokers and in failed log directories, and for disks above 90 %. It copies\n" +
			"nothing else, and leaves out offline brokers that are drained and not forgotten. Partitions without a leader or room are\n" +
			"listed with what is missing, and the exit code is 4. If a job has not ended, the repair replaces it.\n" + startsJob + exitCodes,
		Example: "  baton repair --dry-run\n  baton repair --yes --reason 'broker 3 has failed'",
	}
	a.proposesForCluster(c, balance.Options{Repair: true})
	c.Flags().Lookup("brokers").Usage = "copy only to these `brokers`, separated by commas, and relieve only their disks"
	return c
}

// replaceJob cancels the job of a snapshot, and starts the repair of what it has left. p becomes the proposal of that repair.
// It returns no job if nothing is left to repair.
func (a *app) replaceJob(ctx context.Context, p *balance.Proposal, seen *snapshot.Document, o balance.Options,
	command string) (*job.Head, error) {
	old, req := seen.Job, a.request()
	if old.OwnRates == nil { // only 0.3.0 reports none. It would also reject the plan, after the cancellation.
		return nil, admin.Refused("nothing was changed: an older Baton runs %s, and may delete complete copies when it cancels it: "+
			"make an upgraded Baton active with `baton handover`, or run `baton job cancel` first", old.Name())
	}
	req.Why = "a repair replaces it" + prefixed(": ", req.Why)
	changed, err := ask(ctx, a, func(ctx context.Context, cl *admin.Client) (admin.JobChanged, error) {
		return cl.ChangeJob(ctx, admin.CancelJob, admin.JobChange{ID: old.ID}, req)
	})
	if err == nil {
		_, err = a.awaitCancelled(ctx, changed.Job)
	}
	if err != nil {
		return nil, err
	}
	replaces := cmp.Or(old.Replaces, withAllFlags(&old.Head)) // a second repair still names the job that the first one has replaced
	a.progress(fmt.Sprintf("%s has ended; %s", old.Name(), restOf(replaces)))
	failed := func(err error) (*job.Head, error) {
		return nil, admin.Partly("%s is cancelled, but the start of the repair has failed: %s", old.Name(),
			strings.TrimPrefix(err.Error(), "nothing was changed: "))
	}
	d, err := ask(ctx, a, func(ctx context.Context, cl *admin.Client) (*snapshot.Document, error) {
		return cl.MeasuredSnapshot(ctx)
	})
	if err != nil {
		return failed(err)
	}
	again, err := balance.RepairAfter(seen, d, o)
	if err != nil {
		return failed(err)
	}
	if len(again.Steps) != len(p.Steps) {
		a.progress("the cluster has changed meanwhile. " + proposalCost(again))
	}
	again.Notes = p.Notes
	if *p = *again; len(p.Steps) == 0 {
		return nil, nil
	}
	plan := p.Plan(d, o, command)
	plan.Replaces = replaces
	started, err := a.startJob(ctx, plan)
	if err != nil {
		return failed(err)
	}
	return started, nil
}

// withAllFlags returns the command of a job with the flags that its name lacks. The rate may be that of `job resume`.
func withAllFlags(h *job.Head) string {
	line := h.Command
	switch {
	case h.Rate == 0 || h.Rate == balance.DefaultRate:
	case h.Rate%units.MB == 0:
		line += fmt.Sprintf(" --rate %dMB/s", h.Rate/units.MB)
	default:
		line += fmt.Sprintf(" --rate %dB/s", h.Rate)
	}
	if h.AcceptRacks {
		line += " --accept-racks"
	}
	if h.KeepThrottles {
		line += " --keep-throttles"
	}
	return line
}

// restOf says how to do the rest of a job that a repair has replaced.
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
		return "after the repair, `controller " + strings.Join(words, " ") + "` does the rest"
	case "repair":
		return "after this repair, `controller repair` shows whether anything is left"
	}
	return "after the repair, `controller reassign` does the rest, with a file that names no lost replica"
}
