package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"baton/admin"
	"baton/admin/check"
	"baton/cmd/controller/internal/address"
	"baton/cmd/controller/internal/clusters"
	"baton/config"
	"baton/internal/phrase"
	"baton/testbed/dev"
)

// app is the state that all commands share. Everything outside of the process is a field, so that tests can replace it.
type app struct {
	in        io.Reader
	out, errs io.Writer
	environ   []string
	name      string   // by which the command was called; "" is controller
	packaged  packages // where packages keep their files; tests have none
	tty       bool     // standard input is a terminal, so the command can ask for confirmation
	color     bool
	signals   func() (signals <-chan os.Signal, stop func())
	newNode   newNode
	connect   check.Connect
	elector   func(addrs []string, c address.Client) (elector, error)
	simulated *admin.Client // not nil: the command is for this Baton of a simulation

	socketClient func(path string) *admin.Client // nil: admin.NewClient
	adjustDemo   func(*dev.Options)              // nil: the demo has the options of its flags

	sources map[*cobra.Command]sourceRule // what each command has declared

	demo      *dev.Files       // not nil: the command is for this demo
	cluster   *address.Cluster // not nil: the command reads the cluster itself, and asks no Baton
	notes     []string         // what the command has last said about its look at that cluster
	flags     flags
	variables map[string]bool // flags that were set from the environment
	started   bool            // the command line is valid: later errors are not usage errors

	entry        *clusters.Cluster // not nil: the command is for this named cluster
	verified     admin.Identity    // of the last Baton that refuseOtherCluster has accepted
	clusterNamed bool              // see nameCluster
	fallsBack    *cobra.Command    // not nil: this command can do without the Baton of the named cluster; see fallBack
}

type flags struct {
	config, output, socket, reason    string
	set                               []string
	timeout, interval                 time.Duration
	yes, acceptLoss, watch            bool
	address, cert, key, ca, loginFile string // see remoteFlags

	zooKeeper, bootstrap, commandConfig string // see addressFlags
	cluster                             string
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
	if a.cluster != nil {
		a.cluster.Close()
	}
	var code exitError
	switch {
	case err == nil, errors.As(err, &code):
		a.noteSources()
		return int(code)
	case !a.started:
		if missing, ok := errors.AsType[*pflag.ValueRequiredError](err); ok && missing.GetFlag().Name == clusterFlag {
			err = fmt.Errorf("%w%s", err, a.clustersHint())
		}
		a.stderrf("%s: %v\nTry '%s --help'.", a.name, err, advisedPath(cmd))
		return admin.KindUsage.ExitCode()
	}
	a.stderrf("%s: %v%s", a.name, err, a.addressHint(cmd, err))
	return admin.KindOf(err).ExitCode()
}

// stderrf writes a message to standard error. Results go to a.out.
func (a *app) stderrf(format string, args ...any) {
	a.showWhole(phrase.Abridge(fmt.Sprintf(format, args...)))
}

// showWhole writes a text to standard error that the operator has to see in full, such as a plan.
func (a *app) showWhole(text string) { _, _ = fmt.Fprintln(a.errs, a.text(text)) }

const exitCodes = `Exit codes: 0 success, 1 failure, 2 usage error, 3 refused as unsafe, 4 partly done, 5 ZooKeeper or Baton unreachable.`

func (a *app) root() *cobra.Command {
	a.name = cmp.Or(a.name, "controller") // as go build calls it
	a.sources = map[*cobra.Command]sourceRule{}
	root := &cobra.Command{
		Use:   a.name,
		Short: "Run Baton, a controller for Kafka clusters that use ZooKeeper",
		Long: "Baton is a controller for Kafka clusters that use ZooKeeper. It replaces the controller inside the brokers.\n" +
			"Most commands that only read need no Baton: try `baton status --zookeeper HOST:PORT`, or --bootstrap-server.\n" +
			"history, why, compare and job ask a running Baton.\n" +
			"`baton config init` prints the settings of a Baton that only watches, and `baton run` starts it.\n\n" + exitCodes,
		SilenceErrors: true, SilenceUsage: true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.fromEnvironment(cmd); err != nil {
				return err
			}
			if formats := outputsOf(cmd); !slices.Contains(formats, a.flags.output) {
				return fmt.Errorf("-o %s: expected one of %s", a.flags.output, strings.Join(formats, ", "))
			}
			a.started = true
			if err := a.chooseSource(cmd); err != nil {
				return err
			}
			a.nameClusterOfDryRun(cmd)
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

// Flags, added to the commands that use them.

func (a *app) configFlags(c *cobra.Command) {
	c.Flags().StringVar(&a.flags.config, "config", "", "properties `file` to read; can be a broker's server.properties. Default: "+packaged.config+", if it exists")
	c.Flags().StringArrayVar(&a.flags.set, "set", nil, "override a setting, `key=value`; repeatable. In the variable: one per line; the flag adds to them")
	_ = c.MarkFlagFilename("config", "properties")
}

// completeFlag registers the completion of a flag. Cobra keeps it for ever, so a simulation would keep each command that it has run.
func (a *app) completeFlag(c *cobra.Command, name string, complete cobra.CompletionFunc) {
	if a.simulated == nil {
		_ = c.RegisterFlagCompletionFunc(name, complete) // the flag exists
	}
}

func (a *app) outputFlag(c *cobra.Command) {
	c.Flags().StringVarP(&a.flags.output, "output", "o", "table", "output `format`: table, json or yaml")
	a.completeFlag(c, "output", func(c *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		return outputsOf(c), cobra.ShellCompDirectiveNoFileComp
	})
}

func (a *app) timeoutFlag(c *cobra.Command, d time.Duration) {
	c.Flags().DurationVar(&a.flags.timeout, "timeout", d, "maximum time to wait for the result")
}

func (a *app) changeFlags(c *cobra.Command) {
	c.Flags().StringVar(&a.flags.reason, "reason", "", "reason `text`, recorded in the log and in ZooKeeper")
	c.Flags().BoolVarP(&a.flags.yes, "yes", "y", false, "do not ask for confirmation")
}

func (a *app) lossFlag(c *cobra.Command, usage string) {
	c.Flags().BoolVar(&a.flags.acceptLoss, acceptLossFlag, false, usage)
}

// variable is the name of a flag's environment variable: BATON_CONFIG for --config.
func variable(flag string) string {
	return "BATON_" + strings.ToUpper(strings.NewReplacer("-", "_", ".", "_").Replace(flag))
}

// nameVariables adds the environment variable to the help of each flag.
func nameVariables(c *cobra.Command) {
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Name != "help" && !strings.Contains(f.Usage, "[$") {
			f.Usage += " [$" + variable(f.Name) + "]"
		}
	})
	for _, sub := range c.Commands() {
		nameVariables(sub)
	}
}

// fromEnvironment sets the flags that are not on the command line: from their environment variables, otherwise to the
// command's default, because several commands store their flags in the same field.
func (a *app) fromEnvironment(cmd *cobra.Command) error {
	var errs []error
	a.variables = map[string]bool{}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		value, _ := a.lookup(variable(f.Name))
		if list, ok := f.Value.(pflag.SliceValue); ok && f.Name == "set" && f.Changed && value != "" {
			// The flag adds to the variable's settings and takes precedence.
			errs = append(errs, list.Replace(append(valueLines(value), list.GetSlice()...)))
		}
		if f.Changed || f.Name == "help" {
			return
		}
		if value == "" && f.Name == "config" {
			if value = a.packaged.configuration(); value != "" {
				a.variables["config"] = true
			}
			errs = append(errs, f.Value.Set(value))
			return
		}
		if value == "" {
			if !strings.HasSuffix(f.Value.Type(), "Slice") && !strings.HasSuffix(f.Value.Type(), "Array") { // Set would append
				errs = append(errs, f.Value.Set(f.DefValue))
			}
			return
		}
		values := []string{value}
		if f.Value.Type() == "stringArray" {
			values = valueLines(value)
		}
		a.variables[f.Name] = true
		for _, v := range values {
			if err := cmd.Flags().Set(f.Name, v); err != nil {
				errs = append(errs, fmt.Errorf("%s: %w", variable(f.Name), plainFlagError(err)))
			}
		}
	})
	return errors.Join(errs...)
}

// valueLines splits the environment variable of a repeatable flag into its values.
func valueLines(value string) []string {
	return strings.FieldsFunc(value, func(r rune) bool { return r == '\n' || r == '\r' })
}

// plainFlagError names what a flag expects. The library's own error names a Go function instead.
func plainFlagError(err error) error {
	bad, ok := errors.AsType[*pflag.InvalidValueError](err)
	if !ok {
		return err
	}
	expected, ok := map[string]string{"int32": "a number", "int": "a number", "int32Slice": "numbers, comma-separated", "bool": "true or false",
		"duration": "a duration such as 30s or 2m"}[bad.GetFlag().Value.Type()]
	if !ok {
		return err
	}
	isTooLarge := func(number string) bool {
		_, err := strconv.ParseInt(number, 0, 32)
		return errors.Is(err, strconv.ErrRange)
	}
	if strings.Contains(expected, "number") && slices.ContainsFunc(strings.Split(bad.GetValue(), ","), isTooLarge) {
		expected += " up to 2147483647"
	}
	return fmt.Errorf("--%s %q: expected %s", bad.GetFlag().Name, bad.GetValue(), expected)
}

// ignoreVariables resets the named flags if they were set by environment variables, and reports whether there were any.
func (a *app) ignoreVariables(c *cobra.Command, names ...string) (found bool) {
	for _, name := range names {
		if f := c.Flags().Lookup(name); a.variables[name] {
			_ = f.Value.Set(f.DefValue)
			f.Changed, found = false, true
			delete(a.variables, name)
		}
	}
	return found
}

// load reads the configuration.
func (a *app) load() (*config.Config, []config.Warning, error) {
	if a.flags.config == "" {
		return nil, nil, admin.Usage("missing --config FILE (or $%s)", variable("config"))
	}
	return config.Load(a.flags.config, a.flags.set, a.environ)
}

func (a *app) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, a.flags.timeout)
}
