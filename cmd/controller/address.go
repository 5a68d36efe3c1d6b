package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/cmd/controller/internal/address"
	"baton/config"
	"baton/dev"
	"baton/internal/connect/clientprops"
)

const (
	zooKeeperFlag, bootstrapFlag, commandConfigFlag = "zookeeper", "bootstrap-server", "command-config"

	anAddress = "--zookeeper HOST:PORT[/CHROOT] or --bootstrap-server HOST:PORT"
)

// addressFlags adds the flags with which a command reads the cluster itself.
func (a *app) addressFlags(c *cobra.Command) {
	a.clusterFlag(c)
	f := c.Flags()
	f.StringVar(&a.flags.zooKeeper, zooKeeperFlag, "", "`address` of the cluster's ZooKeeper, host:port[/chroot]; needs no Baton")
	f.StringVar(&a.flags.bootstrap, bootstrapFlag, "", "brokers of the cluster, `host:port`, comma-separated; needs no Baton. "+
		"Except in elect, the variable is ignored if the command finds a Baton, or settings with zookeeper.connect")
	f.StringVar(&a.flags.commandConfig, commandConfigFlag, "", "client properties `file` of Kafka's tools, for TLS and SASL")
	_ = c.MarkFlagFilename(commandConfigFlag, "properties")
}

// zooKeeperFlags adds the flags of a command that works on ZooKeeper itself, and never asks a Baton. It always has a.cluster.
func (a *app) zooKeeperFlags(c *cobra.Command) {
	a.addressFlags(c)
	a.configFlags(c)
	_ = c.Flags().SetAnnotation(zooKeeperFlag, alwaysNeeded, []string{"true"}) // the flag exists
}

const alwaysNeeded = "always-needed"

func worksOnZooKeeper(cmd *cobra.Command) bool {
	f := cmd.Flags().Lookup(zooKeeperFlag)
	return f != nil && f.Annotations[alwaysNeeded] != nil
}

func changesFromAddress(cmd *cobra.Command) bool {
	return worksOnZooKeeper(cmd) || cmd.Name() == "restart"
}

// asksBaton reports whether the answer comes from a running Baton, and not from a snapshot in this process. file is that of --snapshot.
func (a *app) asksBaton(file string) bool { return file == "" && a.cluster == nil }

// chooseSource sets a.cluster if a command has the address of a cluster. It does not connect yet.
func (a *app) chooseSource(cmd *cobra.Command) error {
	if err := a.useNamedCluster(cmd); err != nil || cmd.Flags().Lookup(zooKeeperFlag) == nil {
		return err
	}
	if cmd.Name() == "elect" {
		return a.chooseForElect(cmd)
	}
	use, err := a.hasAddress(cmd)
	if err == nil && !use {
		if err = a.takeServersOfClient(cmd); err == nil && a.isGiven(cmd, bootstrapFlag) {
			use, err = a.hasAddress(cmd)
		}
	}
	switch {
	case err != nil:
		return err
	case !use && worksOnZooKeeper(cmd):
		return admin.Usage("missing %s, or --config FILE with zookeeper.connect", anAddress)
	case !use && a.flags.commandConfig != "" && !a.variables[commandConfigFlag]:
		return admin.Usage("--command-config needs %s, or bootstrap.servers in its file", anAddress)
	case !use && a.mayFallBack(cmd):
		a.fallsBack = cmd
		return a.fallBack(cmd.Context())
	case !use:
		return nil
	case cmd.Flags().Lookup("yes") != nil && a.flags.yes && !a.variables["yes"] && !changesFromAddress(cmd):
		return admin.Usage("--yes needs a running Baton; from an address, use --dry-run, or -o kafka for kafka-reassign-partitions")
	}
	return a.useAddress(cmd)
}

// takeServersOfClient sets --bootstrap-server to the bootstrap.servers of --command-config, if that is the only flag for a cluster.
func (a *app) takeServersOfClient(cmd *cobra.Command) error {
	if a.entry != nil || !a.isGiven(cmd, commandConfigFlag) || a.flags.commandConfig == "" || a.givenLocation(cmd) != "" {
		return nil
	}
	servers, err := clientprops.BootstrapServers(a.flags.commandConfig, a.environ)
	if err != nil {
		return admin.Usage("--command-config needs %s, or bootstrap.servers in its file: %w", anAddress, err)
	}
	if _, err := bootstrapServers(servers); err != nil {
		return admin.Usage("%s: bootstrap.servers: expected HOST:PORT, comma-separated", a.flags.commandConfig)
	}
	if servers != "" {
		_ = cmd.Flags().Set(bootstrapFlag, servers) // it takes any text
		delete(a.variables, bootstrapFlag)
	}
	return nil
}

// useAddress makes a command read the cluster itself.
func (a *app) useAddress(cmd *cobra.Command) error {
	if !cmd.Flags().Changed("timeout") { // a Baton has the topics in memory, and this command has to read them
		a.flags.timeout = max(a.flags.timeout, snapshotTimeout)
	}
	return a.setCluster()
}

// setCluster sets a.cluster from the flags. Each command that reaches a cluster without a Baton gets it here.
func (a *app) setCluster() (err error) {
	o := address.Options{Config: a.addressConfig(), Connect: a.connect, Progress: a.lookProgress()}
	last := ""
	o.Warn = func(text string) {
		if o.Progress(""); text != last { // --watch and --wait look many times
			a.warning("", text)
		}
		last = text
	}
	if o.Bootstrap, err = bootstrapServers(a.flags.bootstrap); err != nil {
		return err
	}
	if o.Client, err = a.brokerClient(); err != nil {
		return err
	}
	a.cluster = address.New(o)
	return nil
}

func (a *app) brokerClient() (address.Client, error) {
	return address.ReadClient(a.flags.commandConfig, a.environ, func() (string, error) {
		c, _, err := config.LoadWithoutNode(a.flags.config, a.flags.set, a.environ)
		if err != nil {
			return "", err
		}
		return c.JAASFile, nil
	})
}

// chooseForElect leaves the address that `elect` uses in the flags, if there is one. Unlike other commands, it prefers brokers to a Baton,
// and only some kinds of elections call setCluster.
func (a *app) chooseForElect(cmd *cobra.Command) error {
	if a.isGiven(cmd, zooKeeperFlag) {
		_, err := a.hasAddress(cmd)
		return err
	}
	if a.flags.socket+a.flags.address != "" || a.entry == nil && a.hasOwnCluster(cmd) {
		a.ignoreVariables(cmd, zooKeeperFlag)
	} else if a.flags.zooKeeper+a.flags.bootstrap == "" {
		return a.takeServersOfClient(cmd)
	}
	return nil
}

// isGiven reports whether a flag is on the command line.
func (a *app) isGiven(cmd *cobra.Command, name string) bool {
	return cmd.Flags().Changed(name) && !a.variables[name]
}

// hasOwnCluster reports whether a command finds a cluster without an address: that of its settings, or of a Baton on this host.
func (a *app) hasOwnCluster(cmd *cobra.Command) bool {
	if cmd.Flags().Lookup("socket") != nil && len(a.sockets())+len(dev.Running(a.tempDir())) > 0 {
		return true
	}
	c, _, err := config.LoadWithoutNode(a.flags.config, a.flags.set, a.environ)
	return err != nil || c.Given("zookeeper.connect")
}

// hasAddress decides between an address and the other sources. Flags take precedence over variables, and over what this host has.
func (a *app) hasAddress(cmd *cobra.Command) (bool, error) {
	var flags, variables []string // the other sources
	for _, name := range []string{"snapshot", "socket", "address"} {
		switch f := cmd.Flags().Lookup(name); {
		case f == nil || f.Value.String() == "":
		case a.variables[name]:
			variables = append(variables, name)
		default:
			flags = append(flags, name)
		}
	}
	given := slices.DeleteFunc([]string{zooKeeperFlag, bootstrapFlag}, func(name string) bool { return !a.isGiven(cmd, name) })
	for _, name := range given {
		if cmd.Flags().Lookup(name).Value.String() == "" { // probably a variable of a script that is not set
			return false, admin.Usage("--%s is empty: expected HOST:PORT", name)
		}
	}
	switch {
	case len(given) > 0 && len(flags) > 0:
		return false, admin.Usage("set either --%s or --%s", given[0], flags[0])
	case len(given) > 0:
		// The variables and the configuration of this host may be those of another cluster.
		a.ignoreVariables(cmd, slices.Concat(variables, []string{zooKeeperFlag, bootstrapFlag, "config"})...)
		own := a.givenSettings()
		if ofVariable := a.flags.set[:len(a.flags.set)-len(own)]; a.variables["set"] {
			a.flags.set = nil
		} else {
			a.flags.set = append(slices.DeleteFunc(slices.Clone(ofVariable), namesZooKeeper), own...)
		}
		return true, nil
	case len(flags) == 0 && cmd.Name() == "restart" && a.givenLocation(cmd) != "" && a.onlyNamesZooKeeper(cmd):
		return true, nil // the Baton of this host or of a variable may have other brokers
	case len(flags)+len(variables) > 0, a.demo != nil && a.entry == nil:
		return false, nil
	case a.flags.zooKeeper+a.flags.bootstrap != "" && (a.entry != nil || !a.hasOwnCluster(cmd)):
		return true, nil
	case a.flags.zooKeeper != "" && changesFromAddress(cmd): // a variable for looking at a cluster must not redirect a change
		a.warning("", "$"+variable(zooKeeperFlag)+" is ignored, because the settings name a ZooKeeper; --zookeeper overrides them")
		if !worksOnZooKeeper(cmd) && len(a.sockets()) > 0 {
			return false, nil
		}
	case a.flags.zooKeeper != "" && (a.flags.config == "" || a.variables["config"]):
		return true, nil
	case (a.flags.config == "" || a.flags.config == a.packaged.config) && len(a.sockets()) > 0 && !ignoresNode(cmd):
		return false, nil // the packages' file may lack node.id, which the service then gets from a variable
	}
	return a.onlyNamesZooKeeper(cmd), nil // scripts set BATON_BOOTSTRAP_SERVER for `elect`, and expect other commands to ask Baton
}

// onlyNamesZooKeeper reports whether --config and --set have zookeeper.connect, and are not those of a Baton. That is an address, too.
func (a *app) onlyNamesZooKeeper(cmd *cobra.Command) bool {
	a.ignoreVariables(cmd, zooKeeperFlag, bootstrapFlag)
	c, _, err := config.LoadWithoutNode(a.flags.config, a.flags.set, a.environ)
	ofBaton := []string{"node.id"}
	switch {
	case ignoresNode(cmd):
		return err != nil || c.Given("zookeeper.connect") // the command reports the error
	case cmd.Name() == "check" && cmd.Flag("leave").Value.String() != "true": // it must not pass a Baton's file that lacks the id
		ofBaton = append(ofBaton, "listeners", "broker.config", "controller.mode")
	}
	return err == nil && c.Given("zookeeper.connect") && !slices.ContainsFunc(ofBaton, c.Given)
}

// ignoresNode reports whether a Baton's file means only its cluster to a command.
func ignoresNode(cmd *cobra.Command) bool { return cmd.Name() == "init" || worksOnZooKeeper(cmd) }

func bootstrapServers(text string) ([]string, error) {
	servers := strings.Fields(strings.ReplaceAll(text, ",", " "))
	for i, s := range servers {
		if _, rest, ok := strings.Cut(s, "://"); ok { // Kafka's tools accept a listener's name, and ignore it
			servers[i] = rest
		}
		host, port, err := net.SplitHostPort(servers[i])
		if n, _ := strconv.ParseUint(port, 10, 32); err != nil || host == "" || n == 0 || n > 65535 {
			return nil, admin.Usage("--bootstrap-server %q: expected HOST:PORT, comma-separated", s)
		}
	}
	if text != "" && len(servers) == 0 {
		return nil, admin.Usage("--bootstrap-server %q: expected HOST:PORT, comma-separated", text)
	}
	return servers, nil
}

// addressConfig returns how to read the settings for an address. It prints their warnings once.
func (a *app) addressConfig() func(zooKeeper string) (*config.Config, error) {
	warned := false
	return func(zooKeeper string) (*config.Config, error) {
		sets := a.flags.set
		if zooKeeper += a.flags.zooKeeper; zooKeeper != "" { // at most one of them is set
			sets = append(slices.Clone(sets), "zookeeper.connect="+zooKeeper)
		}
		c, warnings, err := config.LoadWithoutNode(a.flags.config, sets, a.environ)
		if !warned {
			warned = true
			a.warn(slices.DeleteFunc(warnings, func(w config.Warning) bool { return w.Severity == config.SeverityInfo }))
		}
		if bad, ok := errors.AsType[*config.KeyError](err); ok && bad.Key == "zookeeper.connect" && a.flags.zooKeeper != "" {
			return nil, admin.Usage("--zookeeper %q: expected %s", a.flags.zooKeeper, bad.Expected)
		}
		return c, err
	}
}

// lookProgress returns a function that shows on a terminal what the first look waits for, in one line that it clears at the end.
func (a *app) lookProgress() func(string) {
	shows := a.tty
	if f, ok := a.errs.(*os.File); ok {
		shows = isTerminal(f)
	}
	term, _ := a.lookup("TERM")
	return func(text string) {
		switch {
		case !shows:
		case term != "dumb":
			_, _ = fmt.Fprint(a.errs, "\r\x1b[K"+printable(text))
		case text != "":
			a.progress(text)
		}
		shows = shows && text != ""
	}
}

func (a *app) warnings(texts []string) {
	for _, text := range texts {
		a.warning("", text)
	}
}

func (a *app) withTimeoutHint(ctx context.Context, err error) error {
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("%w\nThe command has ended after --timeout %v", err, a.flags.timeout)
	}
	return err
}

// addressHint returns a line for the error of a command that has found no Baton, and can do without one.
func (a *app) addressHint(cmd *cobra.Command, err error) string {
	if cmd.Flags().Lookup(zooKeeperFlag) == nil || cmd.Name() == "undo" || cmd.Name() == "elect" ||
		!strings.HasPrefix(err.Error(), "no running Baton") {
		return ""
	}
	if a.entry != nil {
		return "\nCommands that only read work without that Baton if the cluster has the key bootstrap-server or zookeeper."
	}
	return "\nTo read the cluster without a Baton, set " + anAddress + "." + a.clustersHint()
}
