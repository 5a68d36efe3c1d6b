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

// proposalCommands compute moves of replicas, and offer them as a job.
type proposalCommands struct {
	term   *terminal
	src    *clusterSource
	reader *clusterReader
	op     *operator
}

// proposalFlags adds the flags of a command that moves replicas, and may stop writes for that.
func (g *proposalCommands) proposalFlags(c *cobra.Command, f *proposalFlags) {
	g.harmlessProposalFlags(c, f)
	c.Flags().BoolVar(&f.acceptWriteStop, "accept-write-stop", false,
		"also copy partitions with fewer replicas than min.insync.replicas, which reject acks=all meanwhile")
}

func (g *proposalCommands) harmlessProposalFlags(c *cobra.Command, f *proposalFlags) {
	c.Flags().StringVar(&f.rate, "rate", strings.ReplaceAll(units.Rate(balance.DefaultRate), " ", ""),
		"`rate` at which each broker receives copies")
	c.Flags().StringSliceVar(&f.exclude, "exclude-topics", nil, "do not change these `topics`, separated by commas; * stands for any text")
	c.Flags().BoolVar(&f.acceptRacks, "accept-racks", false,
		"accept that partitions get less even over their racks, and ignore racks if only some brokers have one")
	c.Flags().BoolVar(&f.keepThrottles, "keep-throttles", false, "set no throttles: yours have to apply to each copy of 10 MB or more")
	c.Flags().BoolVar(&f.dryRun, "dry-run", false, "list all steps, and change nothing")
	g.reader.snapshotFlag(c, &f.file)
	g.src.clientFlags(c, snapshotTimeout)
	g.op.changeFlags(c)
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
func (g *proposalCommands) propose(cmd *cobra.Command, f *proposalFlags, o balance.Options) error {
	return g.offer(cmd, f, o, balance.Propose, false)
}

// offer computes a proposal, prints it, and starts it as a job if the operator agrees. needsAnswer: it is an error if it cannot ask.
func (g *proposalCommands) offer(cmd *cobra.Command, f *proposalFlags, o balance.Options, compute proposer, needsAnswer bool) (err error) {
	if o.Rate, err = positive("rate", f.rate, units.ParseRate); err != nil {
		return err
	}
	o.ExcludeTopics, o.AcceptRacks, o.AcceptWriteStop, o.KeepThrottles = f.exclude, f.acceptRacks, f.acceptWriteStop, f.keepThrottles
	o.Preview = f.dryRun || !g.src.asksBaton(f.file) || g.term.format == kafkaOutput
	o.ForKafkasTool = g.term.format == kafkaOutput
	o.Progress = g.term.proposalProgress(time.Now)
	d, err := g.reader.readSizes(cmd.Context(), f.file, o)
	if err != nil {
		return err
	}
	p, err := compute(d, o)
	if err != nil {
		return proposalError(err)
	}
	why, onlyPrints := g.whyNoJob(d, f, needsAnswer)
	if o.Repair && !onlyPrints && p.IsUnderWay(d) {
		why, onlyPrints = "Nothing was changed: "+d.Job.Name()+" repairs all of this already, so it is not replaced. "+
			"`baton job resume --rate` changes its rate.", true
	}
	if onlyPrints || len(p.Steps) == 0 {
		err = g.printProposal(p, f, why)
	} else {
		err = g.startProposal(cmd.Context(), p, d, o, p.Plan(d, o, commandLine(cmd)))
	}
	if err == nil && len(p.Skipped) > 0 {
		return admin.Partly("the proposal leaves out %s: remove the cause, and run the command again",
			phrase.Many(len(p.Skipped), "partition"))
	}
	return err
}

// proposalError gives an error of package balance its exit code.
func proposalError(err error) error {
	if e, ok := errors.AsType[*balance.Error](err); ok && e.Usage {
		return admin.Usage("%s", e.Text)
	}
	return admin.Refused("%s", err.Error())
}

// whyNoJob reports whether the command only prints its proposal. why says that to the operator, unless the flags do.
func (g *proposalCommands) whyNoJob(d *snapshot.Document, f *proposalFlags, needsAnswer bool) (why string, onlyPrints bool) {
	switch {
	case f.dryRun || g.term.format == kafkaOutput:
		return "", true
	case f.file != "":
		return "Nothing was changed: a proposal from a saved snapshot starts no job.", true
	case g.src.cluster != nil:
		return "Nothing was changed: without a Baton, no job starts. -o kafka prints the file for kafka-reassign-partitions.", true
	case g.op.yes || needsAnswer:
		return "", false
	case d.Controller.Watching:
		return "Nothing was changed: " + job.OnlyWatches + ".", true
	case !g.term.tty:
		return "Nothing was changed: there is no terminal to ask for confirmation. With --yes, this command starts the job.", true
	}
	return "", false
}

// printProposal prints the proposal in the format of --output. With a format for programs, the text for readers goes to standard error.
func (g *proposalCommands) printProposal(p *balance.Proposal, f *proposalFlags, why string) error {
	if g.term.format == kafkaOutput {
		g.term.showWhole(strings.Join(slices.Concat(p.Summary(), kafkaAdvice(p, f.keepThrottles)), "\n"))
		return p.WriteKafkaFile(g.term.out)
	}
	var end []string
	if len(p.Steps) > 0 && why != "" {
		if end = []string{why}; g.term.format != "table" {
			g.term.stderrf("%s", why)
		}
	}
	out := bufio.NewWriter(g.term.out) // a table is written cell by cell, and can have 100,000 rows
	if err := g.term.printTo(out, p, func(w io.Writer) { proposalTable(w, p, f.dryRun, end...) }); err != nil {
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
func (g *proposalCommands) startProposal(ctx context.Context, p *balance.Proposal, d *snapshot.Document, o balance.Options,
	plan balance.Plan) error {
	g.src.nameCluster()
	if g.term.format == "table" {
		proposalTable(g.term.textWriter(g.term.out), p, false)
	} else {
		g.term.stderrf("%s", strings.Join(p.Summary(), "\n"))
	}
	var started *job.Head
	err := g.confirmJob(d, plan)
	if err == nil && o.Repair && d.OpenJob() != nil {
		started, err = g.replaceJob(ctx, p, d, o, plan.Command)
	} else if err == nil {
		started, err = g.startJob(ctx, plan)
	}
	if started != nil && started.Dropped != nil && started.Dropped.Changed > 0 {
		err = admin.Partly("the job leaves out %s of partitions that have changed since the proposal: run the command again after its end",
			phrase.Many(started.Dropped.Changed, "step"))
	}
	return errors.Join(err, g.term.print(startedProposal{p, started}, func(w io.Writer) {
		if started != nil && started.Dropped != nil {
			_, _ = fmt.Fprintf(w, "%s.\n", printable(started.Dropped.String()))
		}
		if started != nil {
			_, _ = fmt.Fprintf(w, "Job %s has started. `baton job --watch` shows how far it is.\n", started.ID)
		}
	}))
}

// confirmJob returns nil if the plan can become a job, and the operator agrees.
func (g *proposalCommands) confirmJob(d *snapshot.Document, plan balance.Plan) error {
	switch {
	case d.Controller.Watching:
		return admin.Refused("nothing was changed: %s", job.OnlyWatches)
	case len(plan.Steps) > job.MaxSteps:
		return proposalError(balance.TooManySteps(len(plan.Steps)))
	case g.op.yes:
		return nil
	case !g.term.tty:
		return errNoTerminal
	}
	return g.term.askYes("Start?")
}

func (g *proposalCommands) startJob(ctx context.Context, plan balance.Plan) (*job.Head, error) {
	started, err := ask(ctx, g.src, func(ctx context.Context, cl *admin.Client) (job.Head, error) {
		return cl.StartJob(ctx, plan, g.op.request(), g.term.progress)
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
func (t *terminal) proposalProgress(now func() time.Time) func(activity string, outside int) {
	last := now()
	return func(activity string, outside int) {
		if at := now(); at.Sub(last) >= proposalProgressEvery {
			t.progress(fmt.Sprintf("%s; loads outside of their band: %s", activity, phrase.Thousands(outside)))
			last = at
		}
	}
}
