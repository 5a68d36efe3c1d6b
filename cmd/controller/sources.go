package main

// This file decides whether a command asks a Baton, or reads the cluster from an address. Flags take precedence over variables, and
// variables over what this host has, because those may belong to another cluster.

import (
	"slices"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/admin/check"
	"baton/cmd/controller/internal/address"
	"baton/cmd/controller/internal/clusters"
	"baton/config/clientprops"
	"baton/testbed/dev"
)

// clusterSource decides where a command finds its cluster, and connects to it: a Baton, or the cluster's own address. It owns the flags
// that say where that is, and --timeout, whose default depends on the choice.
type clusterSource struct {
	term     *terminal
	environ  environment
	packaged packages
	vars     *flagVariables
	conf     *settingsFlags
	local    *localBatons
	remote   *remoteAccess
	connect  check.Connect

	simulated    *admin.Client                   // not nil: the command is for this Baton of a simulation
	socketClient func(path string) *admin.Client // nil: admin.NewClient

	rules                               map[*cobra.Command]sourceRule // what each command has declared
	socket, clusterName                 string
	zooKeeper, bootstrap, commandConfig string // see addressFlags
	timeout                             time.Duration

	cluster      *address.Cluster  // not nil: the command reads the cluster itself, and asks no Baton
	entry        *clusters.Cluster // not nil: the command is for this named cluster
	verified     admin.Identity    // of the last Baton that refuseOtherCluster has accepted
	clusterNamed bool              // see nameCluster
	fallsBack    *cobra.Command    // not nil: this command can do without the Baton of the named cluster; see fallBack
}

// sourceRule says where a command finds its cluster. A command declares it beside its flags.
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

// declare sets the rule of a command. The default is batonOrLook.
func (s *clusterSource) declare(c *cobra.Command, rule sourceRule) { s.rules[c] = rule }

// hasYes reports whether a command has --yes, and it is set.
func hasYes(cmd *cobra.Command) bool {
	yes, _ := cmd.Flags().GetBool("yes") // false without that flag
	return yes
}

// chooseSource sets s.cluster if a command has the address of a cluster. It does not connect yet.
func (s *clusterSource) chooseSource(cmd *cobra.Command) error {
	if err := s.useNamedCluster(cmd); err != nil || cmd.Flags().Lookup(zooKeeperFlag) == nil {
		return err
	}
	if s.rules[cmd] == brokersFirst {
		return s.chooseForElect(cmd)
	}
	use, err := s.hasAddress(cmd)
	if err == nil && !use {
		if err = s.takeServersOfClient(cmd); err == nil && s.vars.isGiven(cmd, bootstrapFlag) {
			use, err = s.hasAddress(cmd)
		}
	}
	switch {
	case err != nil:
		return err
	case !use && s.rules[cmd] == zooKeeperOnly:
		return admin.Usage("missing %s, or --config FILE with zookeeper.connect", anAddress)
	case !use && s.commandConfig != "" && !s.vars.has(commandConfigFlag):
		return admin.Usage("--command-config needs %s, or bootstrap.servers in its file", anAddress)
	case !use && s.mayFallBack(cmd):
		s.fallsBack = cmd
		return s.fallBack(cmd.Context())
	case !use:
		return nil
	case hasYes(cmd) && !s.vars.has("yes") && !s.rules[cmd].changesFromAddress():
		return admin.Usage("--yes needs a running Baton; from an address, use --dry-run, or -o kafka for kafka-reassign-partitions")
	}
	return s.useAddress(cmd)
}

// takeServersOfClient sets --bootstrap-server to the bootstrap.servers of --command-config, if that is the only flag for a cluster.
func (s *clusterSource) takeServersOfClient(cmd *cobra.Command) error {
	if s.entry != nil || !s.vars.isGiven(cmd, commandConfigFlag) || s.commandConfig == "" || s.givenLocation(cmd) != "" {
		return nil
	}
	servers, err := clientprops.BootstrapServers(s.commandConfig, s.environ)
	if err != nil {
		return admin.Usage("--command-config needs %s, or bootstrap.servers in its file: %w", anAddress, err)
	}
	if _, err := bootstrapServers(servers); err != nil {
		return admin.Usage("%s: bootstrap.servers: expected HOST:PORT, comma-separated", s.commandConfig)
	}
	if servers != "" {
		s.vars.setAsGiven(cmd, bootstrapFlag, servers)
	}
	return nil
}

// chooseForElect leaves the address that `elect` uses in the flags, if there is one. Unlike other commands, it prefers brokers to a Baton,
// and only some kinds of elections call setCluster.
func (s *clusterSource) chooseForElect(cmd *cobra.Command) error {
	if s.vars.isGiven(cmd, zooKeeperFlag) {
		_, err := s.hasAddress(cmd)
		return err
	}
	if s.socket+s.remote.address != "" || s.entry == nil && s.hasOwnCluster(cmd) {
		s.vars.ignore(cmd, zooKeeperFlag)
	} else if s.zooKeeper+s.bootstrap == "" {
		return s.takeServersOfClient(cmd)
	}
	return nil
}

// hasOwnCluster reports whether a command finds a cluster without an address: that of its settings, or of a Baton on this host.
func (s *clusterSource) hasOwnCluster(cmd *cobra.Command) bool {
	if cmd.Flags().Lookup("socket") != nil && len(s.local.sockets())+len(dev.Running(s.environ.tempDir())) > 0 {
		return true
	}
	c, _, err := s.conf.loadWithoutNode()
	return err != nil || c.Given("zookeeper.connect")
}

// hasAddress decides between an address and the other sources, and resets the flags whose variables do not apply.
func (s *clusterSource) hasAddress(cmd *cobra.Command) (bool, error) {
	address, err := s.givenAddress(cmd)
	flags, variables := s.otherSources(cmd)
	switch {
	case err != nil:
		return false, err
	case address != "" && len(flags) > 0:
		return false, admin.Usage("set either --%s or --%s", address, flags[0])
	case address != "":
		s.ignoreClusterOfHost(cmd, variables)
		return true, nil
	case len(flags) > 0:
		return false, nil
	case s.rules[cmd] == batonOrChange && s.givenLocation(cmd) != "" && s.onlyNamesZooKeeper(cmd):
		return true, nil // the Baton of this host or of a variable may have other brokers
	case len(variables) > 0, s.local.demo != nil && s.entry == nil:
		return false, nil
	}
	return s.inheritsAddress(cmd), nil
}

// givenAddress returns the name of the first flag for an address on the command line, or "".
func (s *clusterSource) givenAddress(cmd *cobra.Command) (first string, _ error) {
	for _, name := range []string{zooKeeperFlag, bootstrapFlag} {
		switch {
		case !s.vars.isGiven(cmd, name):
		case cmd.Flag(name).Value.String() == "": // probably a variable of a script that is not set
			return "", admin.Usage("--%s is empty: expected HOST:PORT", name)
		case first == "":
			first = name
		}
	}
	return first, nil
}

// otherSources returns the flags that name a snapshot or a Baton: those on the command line, and those from variables.
func (s *clusterSource) otherSources(cmd *cobra.Command) (flags, variables []string) {
	for _, name := range []string{"snapshot", "socket", "address"} {
		switch f := cmd.Flags().Lookup(name); {
		case f == nil || f.Value.String() == "":
		case s.vars.has(name):
			variables = append(variables, name)
		default:
			flags = append(flags, name)
		}
	}
	return flags, variables
}

// ignoreClusterOfHost drops the variables and the configuration of this host, which may be for another cluster than the command line.
func (s *clusterSource) ignoreClusterOfHost(cmd *cobra.Command, variables []string) {
	s.vars.ignore(cmd, slices.Concat(variables, []string{zooKeeperFlag, bootstrapFlag, "config"})...)
	s.conf.ignoreClusterOfSetVariable()
}

// inheritsAddress reports whether a command that names no source gets an address from a named cluster, a variable or its settings.
func (s *clusterSource) inheritsAddress(cmd *cobra.Command) bool {
	switch rule := s.rules[cmd]; {
	case s.zooKeeper+s.bootstrap != "" && (s.entry != nil || !s.hasOwnCluster(cmd)):
		return true
	case s.zooKeeper != "" && rule.changesFromAddress(): // a variable for looking at a cluster must not redirect a change
		s.term.warning("", "$"+variable(zooKeeperFlag)+" is ignored, because the settings name a ZooKeeper; --zookeeper overrides them")
		if rule == batonOrChange && len(s.local.sockets()) > 0 {
			return false
		}
	case s.zooKeeper != "" && (s.conf.file == "" || s.vars.has("config")):
		return true
	case (s.conf.file == "" || s.conf.file == s.packaged.config) && len(s.local.sockets()) > 0 && !rule.ignoresNode():
		return false // the packages' file may lack node.id, which the service then gets from a variable
	}
	return s.onlyNamesZooKeeper(cmd) // scripts set BATON_BOOTSTRAP_SERVER for `elect`, and expect other commands to ask Baton
}

// onlyNamesZooKeeper reports whether --config and --set have zookeeper.connect, and are not those of a Baton. That is an address, too.
func (s *clusterSource) onlyNamesZooKeeper(cmd *cobra.Command) bool {
	s.vars.ignore(cmd, zooKeeperFlag, bootstrapFlag)
	c, _, err := s.conf.loadWithoutNode()
	ofBaton := []string{"node.id"}
	switch {
	case s.rules[cmd].ignoresNode():
		return err != nil || c.Given("zookeeper.connect") // the command reports the error
	case s.rules[cmd] == batonSettings && cmd.Flag("leave").Value.String() != "true": // a Baton's file without the id must not pass
		ofBaton = append(ofBaton, "listeners", "broker.config", "controller.mode")
	}
	return err == nil && c.Given("zookeeper.connect") && !slices.ContainsFunc(ofBaton, c.Given)
}
