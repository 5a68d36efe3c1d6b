package main

// This file decides whether a command asks a Baton, or reads the cluster from an address. Flags take precedence over variables, and
// variables over what this host has, because those may belong to another cluster.

import (
	"slices"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/config"
	"baton/config/clientprops"
	"baton/testbed/dev"
)

// sourceRule says where a command finds its cluster. A command declares it in app.sources, beside its flags.
type sourceRule int

const (
	batonOrLook   sourceRule = iota // it asks a Baton; from an address, it only reads
	batonOrChange                   // it asks a Baton, and also changes the cluster from an address
	batonOnly                       // it needs a Baton, although it shares the flags for an address
	brokersFirst                    // it prefers the brokers to a Baton
	zooKeeperOnly                   // it works on ZooKeeper itself
	addressOnly                     // it reads the cluster, and never asks a Baton
	batonSettings                   // it examines the settings of a Baton, or else the cluster at an address
	ownProcess                      // it runs Batons itself until it is stopped
)

func (s sourceRule) changesFromAddress() bool { return s == batonOrChange || s == zooKeeperOnly }

// ignoresNode reports whether a Baton's file means only its cluster to the command.
func (s sourceRule) ignoresNode() bool { return s == addressOnly || s == zooKeeperOnly }

// chooseSource sets a.cluster if a command has the address of a cluster. It does not connect yet.
func (a *app) chooseSource(cmd *cobra.Command) error {
	if err := a.useNamedCluster(cmd); err != nil || cmd.Flags().Lookup(zooKeeperFlag) == nil {
		return err
	}
	if a.sources[cmd] == brokersFirst {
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
	case !use && a.sources[cmd] == zooKeeperOnly:
		return admin.Usage("missing %s, or --config FILE with zookeeper.connect", anAddress)
	case !use && a.flags.commandConfig != "" && !a.variables[commandConfigFlag]:
		return admin.Usage("--command-config needs %s, or bootstrap.servers in its file", anAddress)
	case !use && a.mayFallBack(cmd):
		a.fallsBack = cmd
		return a.fallBack(cmd.Context())
	case !use:
		return nil
	case cmd.Flags().Lookup("yes") != nil && a.flags.yes && !a.variables["yes"] && !a.sources[cmd].changesFromAddress():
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

// hasAddress decides between an address and the other sources, and resets the flags whose variables do not apply.
func (a *app) hasAddress(cmd *cobra.Command) (bool, error) {
	address, err := a.givenAddress(cmd)
	flags, variables := a.otherSources(cmd)
	switch {
	case err != nil:
		return false, err
	case address != "" && len(flags) > 0:
		return false, admin.Usage("set either --%s or --%s", address, flags[0])
	case address != "":
		a.ignoreClusterOfHost(cmd, variables)
		return true, nil
	case len(flags) > 0:
		return false, nil
	case a.sources[cmd] == batonOrChange && a.givenLocation(cmd) != "" && a.onlyNamesZooKeeper(cmd):
		return true, nil // the Baton of this host or of a variable may have other brokers
	case len(variables) > 0, a.demo != nil && a.entry == nil:
		return false, nil
	}
	return a.inheritsAddress(cmd), nil
}

// givenAddress returns the name of the first flag for an address on the command line, or "".
func (a *app) givenAddress(cmd *cobra.Command) (first string, _ error) {
	for _, name := range []string{zooKeeperFlag, bootstrapFlag} {
		switch {
		case !a.isGiven(cmd, name):
		case cmd.Flag(name).Value.String() == "": // probably a variable of a script that is not set
			return "", admin.Usage("--%s is empty: expected HOST:PORT", name)
		case first == "":
			first = name
		}
	}
	return first, nil
}

// otherSources returns the flags that name a snapshot or a Baton: those on the command line, and those from variables.
func (a *app) otherSources(cmd *cobra.Command) (flags, variables []string) {
	for _, name := range []string{"snapshot", "socket", "address"} {
		switch f := cmd.Flags().Lookup(name); {
		case f == nil || f.Value.String() == "":
		case a.variables[name]:
			variables = append(variables, name)
		default:
			flags = append(flags, name)
		}
	}
	return flags, variables
}

// ignoreClusterOfHost drops the variables and the configuration of this host, which may be for another cluster than the command line.
func (a *app) ignoreClusterOfHost(cmd *cobra.Command, variables []string) {
	a.ignoreVariables(cmd, slices.Concat(variables, []string{zooKeeperFlag, bootstrapFlag, "config"})...)
	own := a.givenSettings()
	if ofVariable := a.flags.set[:len(a.flags.set)-len(own)]; a.variables["set"] {
		a.flags.set = nil
	} else {
		a.flags.set = append(slices.DeleteFunc(slices.Clone(ofVariable), namesZooKeeper), own...)
	}
}

// inheritsAddress reports whether a command that names no source gets an address from a named cluster, a variable or its settings.
func (a *app) inheritsAddress(cmd *cobra.Command) bool {
	switch s := a.sources[cmd]; {
	case a.flags.zooKeeper+a.flags.bootstrap != "" && (a.entry != nil || !a.hasOwnCluster(cmd)):
		return true
	case a.flags.zooKeeper != "" && s.changesFromAddress(): // a variable for looking at a cluster must not redirect a change
		a.warning("", "$"+variable(zooKeeperFlag)+" is ignored, because the settings name a ZooKeeper; --zookeeper overrides them")
		if s == batonOrChange && len(a.sockets()) > 0 {
			return false
		}
	case a.flags.zooKeeper != "" && (a.flags.config == "" || a.variables["config"]):
		return true
	case (a.flags.config == "" || a.flags.config == a.packaged.config) && len(a.sockets()) > 0 && !s.ignoresNode():
		return false // the packages' file may lack node.id, which the service then gets from a variable
	}
	return a.onlyNamesZooKeeper(cmd) // scripts set BATON_BOOTSTRAP_SERVER for `elect`, and expect other commands to ask Baton
}

// onlyNamesZooKeeper reports whether --config and --set have zookeeper.connect, and are not those of a Baton. That is an address, too.
func (a *app) onlyNamesZooKeeper(cmd *cobra.Command) bool {
	a.ignoreVariables(cmd, zooKeeperFlag, bootstrapFlag)
	c, _, err := config.LoadWithoutNode(a.flags.config, a.flags.set, a.environ)
	ofBaton := []string{"node.id"}
	switch {
	case a.sources[cmd].ignoresNode():
		return err != nil || c.Given("zookeeper.connect") // the command reports the error
	case a.sources[cmd] == batonSettings && cmd.Flag("leave").Value.String() != "true": // a Baton's file without the id must not pass
		ofBaton = append(ofBaton, "listeners", "broker.config", "controller.mode")
	}
	return err == nil && c.Given("zookeeper.connect") && !slices.ContainsFunc(ofBaton, c.Given)
}
