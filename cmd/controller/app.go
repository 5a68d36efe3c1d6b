package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"baton/admin"
	"baton/admin/check"
	"baton/internal/phrase"
	"baton/testbed/dev"
)

// app runs one command line: it makes the parts that commands share, and hands them to the commands. Everything outside of the process is
// a field, so that tests can replace it.
type app struct {
	in        io.Reader
	out, errs io.Writer
	environ   environment
	name      string   // by which the command was called; "" is baton
	packaged  packages // where packages keep their files; tests have none
	tty       bool     // standard input is a terminal
	color     bool
	signals   notifySignals
	newNode   newNode
	connect   check.Connect
	elector   newElector
	simulated *admin.Client // not nil: the command is for this Baton of a simulation
	demo      *dev.Files    // not nil: the command is for this demo

	socketClient func(path string) *admin.Client // nil: admin.NewClient
	adjustDemo   func(*dev.Options)              // nil: the demo has the options of its flags

	// The parts, from makeParts. Each one uses only those above it.
	term    *terminal
	vars    *flagVariables
	conf    *settingsFlags
	local   *localBatons
	remote  *remoteAccess
	src     *clusterSource
	watcher *watcher
	reader  *clusterReader
	op      *operator

	started bool // the command line is valid: later errors are not usage errors
}

// notifySignals subscribes to the signals of the process.
type notifySignals func() (signals <-chan os.Signal, stop func())

func (a *app) makeParts() {
	a.term = &terminal{environ: a.environ, in: a.in, out: a.out, errs: a.errs, name: a.name, tty: a.tty, color: a.color,
		completes: a.simulated == nil}
	a.vars = &flagVariables{environ: a.environ, packaged: a.packaged}
	a.conf = &settingsFlags{environ: a.environ, packaged: a.packaged, vars: a.vars}
	a.local = &localBatons{term: a.term, environ: a.environ, packaged: a.packaged, demo: a.demo}
	a.remote = &remoteAccess{environ: a.environ, vars: a.vars, conf: a.conf}
	a.src = &clusterSource{term: a.term, environ: a.environ, packaged: a.packaged, vars: a.vars, conf: a.conf, local: a.local,
		remote: a.remote, connect: a.connect, simulated: a.simulated, socketClient: a.socketClient, rules: map[*cobra.Command]sourceRule{}}
	a.watcher = &watcher{term: a.term, src: a.src}
	a.reader = &clusterReader{term: a.term, src: a.src, watcher: a.watcher}
	a.op = &operator{term: a.term, environ: a.environ, src: a.src}
}

// exitError ends a command with an exit code and no further message.
type exitError int

func (e exitError) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

// main runs one command line and returns the process's exit code.
func (a *app) main(ctx context.Context, args []string) int {
	root := a.root()
	if len(args) > 0 && args[0] == "--version" {
		args = slices.Concat([]string{"version"}, args[1:])
	}
	root.SetArgs(args)
	cmd, err := root, unknownCommand(root, args)
	if err == nil {
		cmd, err = root.ExecuteContextC(ctx)
	}
	if a.src.cluster != nil {
		a.src.cluster.Close()
	}
	var code exitError
	switch {
	case err == nil, errors.As(err, &code):
		a.reader.noteSources()
		return int(code)
	case !a.started:
		if missing, ok := errors.AsType[*pflag.ValueRequiredError](err); ok && missing.GetFlag().Name == clusterFlag {
			err = fmt.Errorf("%w%s", err, a.environ.clustersHint())
		}
		a.term.stderrf("%s: %v\nTry '%s --help'.", a.name, err, advisedPath(cmd))
		return admin.KindUsage.ExitCode()
	}
	a.term.stderrf("%s: %v%s", a.name, err, a.src.addressHint(cmd, err))
	return admin.KindOf(err).ExitCode()
}

const exitCodes = `Exit codes: 0 success, 1 failure, 2 usage error, 3 refused as unsafe, 4 partly done, 5 ZooKeeper or Baton unreachable.`

func (a *app) root() *cobra.Command {
	a.name = cmp.Or(a.name, phrase.Program)
	a.makeParts()
	root := &cobra.Command{
		Use:   a.name,
		Short: "Run Baton, a controller for Kafka clusters that use ZooKeeper",
		Long: "Baton is a controller for Kafka clusters that use ZooKeeper. It replaces the controller inside the brokers.\n" +
			"Most commands that only read need no Baton: try `baton status --zookeeper HOST:PORT`, or --bootstrap-server.\n" +
			"history, why, compare and job ask a running Baton.\n" +
			"`baton config init` prints the settings of a Baton that only watches, and `baton run` starts it.\n\n" + exitCodes,
		SilenceErrors: true, SilenceUsage: true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.vars.fromEnvironment(cmd); err != nil {
				return err
			}
			if formats := outputsOf(cmd); !slices.Contains(formats, a.term.format) {
				return fmt.Errorf("-o %s: expected one of %s", a.term.format, strings.Join(formats, ", "))
			}
			a.started = true
			if err := a.src.chooseSource(cmd); err != nil {
				return err
			}
			a.src.nameClusterOfDryRun(cmd)
			return nil
		},
	}
	root.Flags().Bool("version", false, "show the version of this program") // see main
	root.SetOut(a.out)
	root.SetErr(a.errs)
	root.SetIn(a.in)
	explainFlags(root)
	a.addCommands(root)
	completion(root)
	for _, c := range root.Commands() {
		nameVariables(c)
	}
	return root
}

// one accepts exactly one argument. Its errors say how to write the command.
func one(what, example string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) == 0:
			return fmt.Errorf("missing %s: %s %s", what, advisedPath(cmd), example)
		case len(args) > 1 && what == brokerID:
			return fmt.Errorf("separate the ids of several brokers with commas: %s %s", advisedPath(cmd), strings.Join(args, ","))
		case len(args) > 1:
			return fmt.Errorf("expected one %s, found %d: %s %s", what, len(args), advisedPath(cmd), example)
		}
		return nil
	}
}

const brokerID = "broker id"

// atPrompt runs a command for the prompt of the demo. No variable or installed file can direct it to another cluster.
func (a *app) atPrompt(ctx context.Context, demo dev.Files, args []string, in io.Reader, out io.Writer) bool {
	environ := slices.DeleteFunc(slices.Clone(a.environ), func(kv string) bool { return strings.HasPrefix(kv, variable("")) })
	inner := &app{in: in, out: out, errs: out, environ: environ, name: a.name, tty: a.tty, color: a.color, demo: &demo,
		connect: a.connect, elector: a.elector,
		signals: func() (<-chan os.Signal, func()) { return nil, func() {} }} // an interrupt reaches the command through ctx
	c, _, err := inner.root().Find(args)
	completes := len(args) > 0 && args[0] == cobra.ShellCompNoDescRequestCmd // the library adds this command only when it runs
	if !completes && (err != nil || inner.src.rules[c] == ownProcess) {
		return false
	}
	inner.main(ctx, append([]string{}, args...)) // it has printed its result; with nil, the library would take the arguments of the process
	return true
}
