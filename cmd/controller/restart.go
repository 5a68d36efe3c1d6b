package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"baton/admin"
	"baton/cluster/restart"
	"baton/cmd/controller/internal/rolling"
	"baton/internal/phrase"
)

// rollingRestart is one call of `restart`.
type rollingRestart struct {
	term    *terminal
	environ environment
	vars    *flagVariables
	local   *localBatons
	src     *clusterSource
	reader  *clusterReader
	op      *operator
	signals notifySignals

	rolling.Options
	cmd                                       *cobra.Command
	named                                     []int32
	byRack, dry, resume, retry, stop, abandon bool
}

func (r *rollingRestart) restartCommand() *cobra.Command {
	r.cmd = &cobra.Command{
		Use: "restart [BROKER[,BROKER...]]", Short: "Restart brokers in turn, with a command of yours", Args: cobra.MaximumNArgs(1),
		Long: "Restarts all brokers, or the named ones, one at a time. For each, it waits until `baton can-stop` agrees, drains the\n" +
			"broker, and runs --command. The broker then has to register again, get its leaders, and stay in sync for --pause. The run\n" +
			"stops if records are lost, or if a restarted broker fails again, lacks a listener or has an empty disk. It waits while the\n" +
			"verdict has any other new cause that harms clients or redundancy. Under Kafka's controller or from an address, there is\n" +
			"no drain. A broker that blocks the others comes first, and one that is the controller last.\n" +
			"--dry-run prints the flags that the run needs. No flag ends the wait for a replica that can catch up.\n" +
			"The command runs on this host, in /bin/sh, with {id}, {host} and {rack} replaced. It may return before the broker stops,\n" +
			"and has no terminal to ask for a password. It outlives this process, and its output is kept in ~/.local/state/baton.\n" +
			"ZooKeeper has the progress (/baton/restart), but not the command. --stop stops a run from any host. After that or a\n" +
			"failure, --resume continues and --abandon gives up; another run is refused until then. --timeout is for each request.\n\n" + exitCodes,
		Example: "  baton restart --command 'ssh {host} sudo systemctl restart kafka' --dry-run\n" +
			"  baton restart 3,4 --command 'kubectl delete pod kafka-{id}' --yes\n" +
			"  baton restart --by-rack --command './upgrade {host}' --zookeeper zk1:2181/kafka\n" +
			"  baton restart --command './upgrade {host}' --resume",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := r.readArguments(args); err != nil {
				return err
			}
			if r.Cluster, err = r.restartCluster(); err != nil {
				return err
			}
			r.Report = func(text string) { r.term.progress(time.Now().UTC().Format("15:04:05Z") + "  " + text) }
			return r.run(cmd.Context())
		},
	}
	f := r.cmd.Flags()
	f.StringVar(&r.Command.Template, "command", "", "shell `command` that restarts one broker, with {id}, {host} or {rack}")
	f.StringVar(&r.Command.Listener, "listener", "", "`name` of the listener whose host is {host}; default: each broker's first")
	f.BoolVar(&r.byRack, "by-rack", false, "restart the brokers of a rack together, as far as their partitions allow")
	f.DurationVar(&r.Pause, "pause", time.Minute, "let each restarted broker run in sync for this `duration` before the run goes on")
	f.DurationVar(&r.Wait, "wait", 30*time.Minute, "stop if one of the waits takes longer than this `duration`")
	f.DurationVar(&r.StopWait, "stop-wait", 2*time.Minute, "stop if a broker still runs this `duration` after its command has ended")
	f.BoolVar(&r.dry, "dry-run", false, "only print the plan")
	f.BoolVar(&r.resume, "resume", false, "continue the unfinished rolling restart")
	f.BoolVar(&r.retry, "retry", false, "with --resume, run the command again for a broker that it has not stopped")
	f.BoolVar(&r.stop, "stop", false, "stop the rolling restart before its next command, wherever it runs")
	f.BoolVar(&r.abandon, "abandon", false, "stop the unfinished rolling restart, and give it up")
	f.StringSliceVar(&r.MissingListeners, "accept-missing-listener", nil,
		"accept that brokers return without these `listeners`; separated by commas")
	f.StringSliceVar(&r.EmptyDisks, "accept-empty-disks", nil,
		"accept that these `brokers` return with empty disks; ids separated by commas, or all")
	acceptFlags(r.cmd, &r.Accept)
	r.src.addressFlags(r.cmd)
	r.src.declare(r.cmd, batonOrChange)
	r.src.clientFlags(r.cmd, snapshotTimeout)
	r.op.changeFlags(r.cmd)
	return r.cmd
}

func (r *rollingRestart) readArguments(args []string) (err error) {
	switch {
	case r.resume && r.abandon, r.stop && (r.resume || r.abandon):
		return admin.Usage("set only one of --resume, --stop and --abandon")
	case r.retry && !r.resume:
		return admin.Usage("--retry needs --resume")
	case strings.TrimSpace(r.Command.Template) == "" && !r.ends():
		return admin.Usage("missing --command, such as 'ssh {host} sudo systemctl restart kafka'")
	case r.Wait <= 0 || r.StopWait <= 0:
		return admin.Usage("--wait %v, --stop-wait %v: expected positive durations", r.Wait, r.StopWait)
	case r.Pause < 0:
		return admin.Usage("--pause %v: expected a duration of 0s or more", r.Pause)
	case !r.ends() && r.Command.Check() != nil:
		return r.Command.Check()
	case len(args) > 0:
		r.named, err = brokerIDs(args[0])
	}
	return err
}

// ends reports whether this call ends a run, and restarts no broker.
func (r *rollingRestart) ends() bool { return r.stop || r.abandon }

func (r *rollingRestart) run(ctx context.Context) error {
	record, err := r.lastRecord(ctx)
	if err != nil {
		return err
	}
	if r.ends() {
		return r.end(ctx, record)
	}
	d, err := r.reader.readZnodes(ctx, "", nil)
	if err != nil {
		return err
	}
	if err := rolling.CheckController(d); err != nil {
		return err
	}
	if !r.retry {
		record.Move(record.In(restart.Failed), restart.Started)
	}
	if r.resume && !r.cmd.Flags().Changed("pause") {
		r.KeepPause(record)
	}
	if !r.resume {
		atOnce := 1
		if r.byRack {
			atOnce = 0
		}
		record = restart.Record{Sequence: record.Sequence, Who: r.environ.who(), Since: time.Now().UTC()}
		if record.Brokers, err = rolling.Targets(d, r.named, atOnce); err != nil {
			return err
		}
	}
	plan, err := r.Plan(record, d)
	switch {
	case err != nil:
		return unknownAccepted(err, r.Accept)
	case r.dry:
		return r.term.print(plan, func(w io.Writer) { _, _ = fmt.Fprintln(w, r.planText(plan)) })
	case r.Check(plan) != nil:
		r.term.showWhole(r.planText(plan))
		return r.Check(plan)
	}
	if err := r.op.confirm(r.planText(plan)); err != nil {
		return err
	}
	ctx, stop := r.untilInterrupted(ctx)
	defer stop()
	r.Execute = r.restartShell().Execute
	begun := time.Now()
	record, err = r.Run(ctx, record, plan, d)
	return r.finish(record, begun, err)
}

// lastRecord returns an error unless the last run is in the state that the flags assume.
func (r *rollingRestart) lastRecord(ctx context.Context) (restart.Record, error) {
	last, err := r.Cluster.Record(ctx)
	continues, remaining := r.resume || r.ends(), last.Remaining()
	isOther := func(id int32) bool { return last.Target(id) == nil }
	switch {
	case err != nil || !continues && len(remaining) == 0:
		return last, err
	case len(remaining) == 0:
		return last, admin.Refused("nothing was changed: no rolling restart is unfinished")
	case !continues:
		return last, admin.Refused("nothing was changed: %s has not finished %s.\n`baton restart --stop` stops it. Once it has stopped, "+
			"add --resume to continue it, or --abandon to give it up", rolling.Describe(last), brokerList(remaining))
	case r.named != nil && (len(r.named) != len(last.Brokers) || slices.ContainsFunc(r.named, isOther)):
		return last, admin.Usage("%s has other brokers: leave out the ids", rolling.Describe(last))
	case r.dry || r.ends():
		return last, nil
	}
	return last, r.AwaitEnd(ctx, last)
}

// end stops a run or gives it up. A stop does not ask, because it can be resumed.
func (r *rollingRestart) end(ctx context.Context, record restart.Record) (err error) {
	verb, done := "stop", "Done: the rolling restart starts no more commands. --resume continues it, and --abandon gives it up."
	if r.abandon {
		verb, done = "give up", "Done: the rolling restart is given up."
	}
	plan := fmt.Sprintf("Plan: %s %s, which has not finished %s.", verb, printable(rolling.Describe(record)), brokerList(record.Remaining()))
	if ids := record.In(restart.Started, restart.Failed); len(ids) > 0 {
		plan += fmt.Sprintf("\n      The command for %s has run. Make sure that no restart is still pending there.", brokerList(ids))
	}
	switch {
	case r.dry:
		return r.term.print(record, func(w io.Writer) { _, _ = fmt.Fprintln(w, plan) })
	case r.abandon:
		if err := r.op.confirm(plan); err != nil {
			return err
		}
	case record.Stopped:
		return r.done("Done: the rolling restart has stopped already.", time.Now())
	}
	begun := time.Now()
	if record, err = r.Stop(ctx, record, r.environ.who(), r.abandon); err != nil {
		return err
	}
	if ids := record.Where(func(t restart.Target) bool { return record.CommandMayRun(t.ID) }); len(ids) > 0 {
		r.term.stderrf("The command for %s has begun, and is not ended.", brokerList(ids))
	}
	r.warnOfDrains(record)
	return r.done(done, begun)
}

func (r *rollingRestart) finish(record restart.Record, begun time.Time, err error) error {
	done, outOfTurn := len(record.In(restart.Done)), errors.Is(err, rolling.ErrOutOfTurn)
	failure := exitError(admin.KindFailed.ExitCode())
	if done > 0 {
		failure = exitError(admin.KindPartly.ExitCode())
	}
	if record.Owner != "" && errors.Is(err, restart.ErrReplaced) { // the record and its drains belong to the other process
		r.term.stderrf("%s: %v", r.term.name, err)
		return failure
	}
	r.warnOfDrains(record)
	switch {
	case err == nil:
		return r.done(fmt.Sprintf("Done: restarted %s.", phrase.Count(done, "broker")), begun)
	case record.Owner == "":
		return err
	}
	r.term.stderrf("%s: %v", r.term.name, err)
	r.term.showWhole(fmt.Sprintf("The rolling restart has stopped after %d of %s. This continues it:\n  %s", done,
		phrase.Count(len(record.Brokers), "broker"), r.resumeLine()))
	if outOfTurn {
		r.term.stderrf("Continue only if the other broker has failed by itself. " +
			"Otherwise run `baton restart --abandon`, and correct the command.")
	} else if ids := record.In(restart.Failed); len(ids) > 0 {
		r.term.stderrf("That only waits for %s. If no restart is pending there, add --retry to run the command for it again.", brokerList(ids))
	}
	return failure
}

func (r *rollingRestart) done(text string, begun time.Time) error {
	return r.term.print(outcome{Done: text, TookMS: time.Since(begun).Milliseconds()}, func(w io.Writer) { _, _ = fmt.Fprintln(w, text) })
}

func (r *rollingRestart) warnOfDrains(record restart.Record) {
	if ids := record.Where(func(t restart.Target) bool { return t.Drained }); len(ids) > 0 {
		r.term.warning("", fmt.Sprintf("the drain of %s has not been undone: `baton undrain %s` ends it", brokerList(ids), commaSeparated(ids)))
	}
}

// resumeLine repeats the flags of this call. No flag takes a password.
func (r *rollingRestart) resumeLine() string {
	words := []string{"baton", "restart"}
	r.cmd.Flags().Visit(func(f *pflag.Flag) {
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, value := range values {
			switch {
			case !r.vars.isGiven(r.cmd, f.Name) || f.Name == "resume" || f.Name == "retry" || f.Value.Type() == "bool" && value == "false":
			case f.Value.Type() == "bool":
				words = append(words, "--"+f.Name)
			default:
				words = append(words, "--"+f.Name, phrase.Quote(value))
			}
		}
	})
	return strings.Join(append(words, "--resume"), " ")
}

func (r *rollingRestart) planText(p *rolling.Plan) string {
	var b strings.Builder
	moves := "There is no drain, so leaders move in each broker's controlled shutdown."
	if p.Drains {
		moves = "Each is drained first."
	}
	if p.Warning != "" {
		fmt.Fprintf(&b, "Warning: %s.\n", p.Warning)
	}
	fmt.Fprintf(&b, "Plan: restart %s. %s\n", phrase.Count(len(p.Brokers), "broker"), moves)
	columns(&b, func(line func(...any)) {
		line("STEP", "BROKER", "COMMAND")
		for _, row := range p.Brokers {
			line(row.Step, row.ID, cmp.Or(row.Command, "-"))
		}
	})
	if r.Pause > 0 {
		fmt.Fprintf(&b, "Each has to run in sync for %v before the run goes on (--pause).\n", r.Pause)
	}
	if len(p.Done) > 0 {
		fmt.Fprintf(&b, "Restarted already: %s.\n", brokerList(p.Done))
	}
	for _, note := range p.Notes {
		if note != p.Warning {
			fmt.Fprintf(&b, "Note: %s.\n", printable(note))
		}
	}
	for _, text := range p.Obstacles {
		fmt.Fprintf(&b, "Obstacle: %s.\n", printable(text))
	}
	if p.Flags != "" {
		fmt.Fprintf(&b, "If you accept that, the run needs these flags:\n  %s\n", printable(p.Flags))
	}
	if p.FlagsNotToWait != "" {
		fmt.Fprintf(&b, "If you accept what the notes say instead of waiting for its end, the run needs these flags:\n  %s\n",
			printable(p.FlagsNotToWait))
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// untilInterrupted returns a context that the first signal ends. A second one ends the process, but a closed pipe does not.
func (r *rollingRestart) untilInterrupted(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	outlivesTerminal := signal.Ignored(syscall.SIGHUP)      // as with nohup
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // commands would inherit signal.Ignore
	signals, stopSignals := r.signals()
	go func() {
		defer stopSignals()
		for ctx.Err() == nil {
			select {
			case s := <-signals:
				if s != syscall.SIGUSR1 && (s != syscall.SIGHUP || !outlivesTerminal) {
					cancel(errors.New("interrupted; a command that is running is not ended"))
				}
			case <-ctx.Done():
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}
