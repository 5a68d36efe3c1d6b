package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"baton/admin"
	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/analysis/usage"
	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/internal/units"
)

const startsJob = "\nThe command shows its proposal, and asks whether to start it as a job, which `baton job` shows. Without a\n" +
	"terminal, that needs --yes. --dry-run, --snapshot and -o kafka change nothing, and work during a job and beside a\n" +
	"Baton that only watches. -o kafka prints the file for kafka-reassign-partitions and for `baton reassign`.\n\n"

const (
	// kafkaOutput is the format that only commands with a proposal have.
	kafkaOutput = "kafka"
	// moreOutputs is the annotation of a command that names its additional format.
	moreOutputs = "output"
	// proposalProgressEvery is how often a computation says what it does.
	proposalProgressEvery = 2 * time.Second
)

// proposalFlags are the flags of all commands with a proposal.
type proposalFlags struct {
	file, rate                         string
	exclude                            []string
	acceptRacks, keepThrottles, dryRun bool
	acceptWriteStop                    bool
}

// proposalFlags adds the flags of a command that moves replicas, and may stop writes for that.
func (a *app) proposalFlags(c *cobra.Command, f *proposalFlags) {
	a.harmlessProposalFlags(c, f)
	c.Flags().BoolVar(&f.acceptWriteStop, "accept-write-stop", false,
		"also copy partitions with fewer replicas than min.insync.replicas, which reject acks=all meanwhile")
}

func (a *app) harmlessProposalFlags(c *cobra.Command, f *proposalFlags) {
	c.Flags().StringVar(&f.rate, "rate", strings.ReplaceAll(units.Rate(balance.DefaultRate), " ", ""),
		"`rate` at which each broker receives copies")
	c.Flags().StringSliceVar(&f.exclude, "exclude-topics", nil, "do not change these `topics`, separated by commas; * stands for any text")
	c.Flags().BoolVar(&f.acceptRacks, "accept-racks", false,
		"accept that partitions get less even over their racks, and ignore racks if only some brokers have one")
	c.Flags().BoolVar(&f.keepThrottles, "keep-throttles", false, "set no throttles: yours have to apply to each copy of 10 MB or more")
	c.Flags().BoolVar(&f.dryRun, "dry-run", false, "list all steps, and change nothing")
	a.snapshotFlag(c, &f.file)
	a.clientFlags(c, snapshotTimeout)
	a.changeFlags(c)
	c.Annotations = map[string]string{moreOutputs: kafkaOutput}
	c.Flags().Lookup("output").Usage = "output `format`: table, json, yaml, or kafka for the input of kafka-reassign-partitions"
}

// outputsOf returns the formats of a command.
func outputsOf(c *cobra.Command) []string {
	return slices.Concat(outputs, strings.Fields(c.Annotations[moreOutputs]))
}

// proposer computes a proposal from a snapshot.
type proposer func(*snapshot.Document, balance.Options) (*balance.Proposal, error)

// propose computes the proposal for some options, and offers it. Without a terminal and --yes, it only prints it.
func (a *app) propose(cmd *cobra.Command, f *proposalFlags, o balance.Options) error {
	return a.offer(cmd, f, o, balance.Propose, false)
}

// offer computes a proposal, prints it, and starts it as a job if the operator agrees. needsAnswer: it is an error if it cannot ask.
func (a *app) offer(cmd *cobra.Command, f *proposalFlags, o balance.Options, compute proposer, needsAnswer bool) (err error) {
	if o.Rate, err = positive("rate", f.rate, units.ParseRate); err != nil {
		return err
	}
	o.ExcludeTopics, o.AcceptRacks, o.AcceptWriteStop, o.KeepThrottles = f.exclude, f.acceptRacks, f.acceptWriteStop, f.keepThrottles
	o.Preview = f.dryRun || !a.asksBaton(f.file) || a.flags.output == kafkaOutput
	o.ForKafkasTool = a.flags.output == kafkaOutput
	o.Progress = a.proposalProgress(time.Now)
	d, err := a.readSizes(cmd.Context(), f.file, o)
	if err != nil {
		return err
	}
	p, err := compute(d, o)
	if err != nil {
		return proposalError(err)
	}
	why, onlyPrints := a.whyNoJob(d, f, needsAnswer)
	if o.Repair && !onlyPrints && p.IsUnderWay(d) {
		why, onlyPrints = "Nothing was changed: "+d.Job.Name()+" repairs all of this already, so it is not replaced. "+
			"`baton job resume --rate` changes its rate.", true
	}
	if onlyPrints || len(p.Steps) == 0 {
		err = a.printProposal(p, f, why)
	} else {
		err = a.startProposal(cmd.Context(), p, d, o, p.Plan(d, o, commandLine(cmd)))
	}
	if err == nil && len(p.Skipped) > 0 {
		return admin.Partly("the proposal leaves out %s: remove the cause, and run the command again",
			phrase.Many(len(p.Skipped), "partition"))
	}
	return err
}

// readSizes returns the snapshot for a proposal. A running Baton measures the sizes that it lacks.
func (a *app) readSizes(ctx context.Context, file string, o balance.Options) (*snapshot.Document, error) {
	measure := func() (*snapshot.Document, error) {
		if a.tty {
			a.progress("asking the brokers for their sizes")
		}
		return ask(ctx, a, func(ctx context.Context, cl *admin.Client) (*snapshot.Document, error) {
			return cl.MeasuredSnapshot(ctx)
		})
	}
	d, err := a.readSnapshot(ctx, file)
	if err != nil || !a.asksBaton(file) {
		return d, err
	}
	// What has filled one disk may have filled others since. A job with steps to these would only wait.
	if o.Repair && usage.NeedsRoom(d) {
		if d, err = measure(); err != nil {
			return nil, err
		}
	}
	return balance.WithSizes(d, o.Empty, measure)
}

// proposalError gives an error of package balance its exit code.
func proposalError(err error) error {
	if e, ok := errors.AsType[*balance.Error](err); ok && e.Usage {
		return admin.Usage("%s", e.Text)
	}
	return admin.Refused("%s", err.Error())
}

// whyNoJob reports whether the command only prints its proposal. why says that to the operator, unless the flags do.
func (a *app) whyNoJob(d *snapshot.Document, f *proposalFlags, needsAnswer bool) (why string, onlyPrints bool) {
	switch {
	case f.dryRun || a.flags.output == kafkaOutput:
		return "", true
	case f.file != "":
		return "Nothing was changed: a proposal from a saved snapshot starts no job.", true
	case a.cluster != nil:
		return "Nothing was changed: without a Baton, no job starts. -o kafka prints the file for kafka-reassign-partitions.", true
	case a.flags.yes || needsAnswer:
		return "", false
	case d.Controller.Watching:
		return "Nothing was changed: " + job.OnlyWatches + ".", true
	case !a.tty:
		return "Nothing was changed: there is no terminal to ask for confirmation. With --yes, this command starts the job.", true
	}
	return "", false
}

// printProposal prints the proposal in the format of --output. With a format for programs, the text for readers goes to standard error.
func (a *app) printProposal(p *balance.Proposal, f *proposalFlags, why string) error {
	if a.flags.output == kafkaOutput {
		a.showWhole(strings.Join(slices.Concat(p.Summary(), kafkaAdvice(p, f.keepThrottles)), "\n"))
		return p.WriteKafkaFile(a.out)
	}
	var end []string
	if len(p.Steps) > 0 && why != "" {
		if end = []string{why}; a.flags.output != "table" {
			a.stderrf("%s", why)
		}
	}
	out := bufio.NewWriter(a.out) // a table is written cell by cell, and can have 100,000 rows
	if err := a.printTo(out, p, func(w io.Writer) { proposalTable(w, p, f.dryRun, end...) }); err != nil {
		return err
	}
	return out.Flush()
}

// startedProposal is the output of a command that has tried to start a job.
type startedProposal struct {
	*balance.Proposal
	Job *job.Head `json:"job,omitempty"` // absent if it has not started
}

// startProposal shows a proposal, and starts its plan.
func (a *app) startProposal(ctx context.Context, p *balance.Proposal, d *snapshot.Document, o balance.Options, plan balance.Plan) error {
	a.nameCluster()
	if a.flags.output == "table" {
		proposalTable(a.textWriter(a.out), p, false)
	} else {
		a.stderrf("%s", strings.Join(p.Summary(), "\n"))
	}
	var started *job.Head
	err := a.confirmJob(d, plan)
	if err == nil && o.Repair && d.OpenJob() != nil {
		started, err = a.replaceJob(ctx, p, d, o, plan.Command)
	} else if err == nil {
		started, err = a.startJob(ctx, plan)
	}
	if started != nil && started.Dropped != nil && started.Dropped.Changed > 0 {
		err = admin.Partly("the job leaves out %s of partitions that have changed since the proposal: run the command again after its end",
			phrase.Many(started.Dropped.Changed, "step"))
	}
	return errors.Join(err, a.print(startedProposal{p, started}, func(w io.Writer) {
		if started != nil && started.Dropped != nil {
			_, _ = fmt.Fprintf(w, "%s.\n", printable(started.Dropped.String()))
		}
		if started != nil {
			_, _ = fmt.Fprintf(w, "Job %s has started. `baton job --watch` shows how far it is.\n", started.ID)
		}
	}))
}

// confirmJob returns nil if the plan can become a job, and the operator agrees.
func (a *app) confirmJob(d *snapshot.Document, plan balance.Plan) error {
	switch {
	case d.Controller.Watching:
		return admin.Refused("nothing was changed: %s", job.OnlyWatches)
	case len(plan.Steps) > job.MaxSteps:
		return proposalError(balance.TooManySteps(len(plan.Steps)))
	case a.flags.yes:
		return nil
	case !a.tty:
		return errNoTerminal
	}
	return a.askYes("Start?")
}

func (a *app) startJob(ctx context.Context, plan balance.Plan) (*job.Head, error) {
	started, err := ask(ctx, a, func(ctx context.Context, cl *admin.Client) (job.Head, error) {
		return cl.StartJob(ctx, plan, a.request(), a.progress)
	})
	if err != nil {
		return nil, err
	}
	return &started, nil
}

// commandLine returns the name of a job: the command with its arguments, and with the flags that have chosen the steps.
func commandLine(cmd *cobra.Command) string {
	words := slices.Concat(strings.Fields(cmd.CommandPath())[1:], cmd.Flags().Args())
	for _, name := range []string{"to", "topics", "exclude-topics", "brokers", "max-bytes"} {
		if f := cmd.Flags().Lookup(name); f != nil && f.Changed {
			value := f.Value.String()
			if list, ok := f.Value.(pflag.SliceValue); ok {
				value = strings.Join(list.GetSlice(), ",")
			}
			words = append(words, "--"+name, value)
		}
	}
	return strings.Join(words, " ")
}

// proposalProgress returns a function that reports a computation's progress, if it takes long.
func (a *app) proposalProgress(now func() time.Time) func(activity string, outside int) {
	last := now()
	return func(activity string, outside int) {
		if t := now(); t.Sub(last) >= proposalProgressEvery {
			a.progress(fmt.Sprintf("%s; loads outside of their band: %s", activity, phrase.Thousands(outside)))
			last = t
		}
	}
}
