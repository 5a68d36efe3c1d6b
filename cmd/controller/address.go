package main

import (
	"errors"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/cmd/controller/internal/address"
	"baton/config"
)

const (
	zooKeeperFlag, bootstrapFlag, commandConfigFlag = "zookeeper", "bootstrap-server", "command-config"

	anAddress = "--zookeeper HOST:PORT[/CHROOT] or --bootstrap-server HOST:PORT"
)

// addressFlags adds the flags with which a command reads the cluster itself.
func (s *clusterSource) addressFlags(c *cobra.Command) {
	s.clusterFlag(c)
	f := c.Flags()
	f.StringVar(&s.zooKeeper, zooKeeperFlag, "", "`address` of the cluster's ZooKeeper, host:port[/chroot]; needs no Baton")
	f.StringVar(&s.bootstrap, bootstrapFlag, "", "brokers of the cluster, `host:port`, comma-separated; needs no Baton. "+
		"Except in elect, the variable is ignored if the command finds a Baton, or settings with zookeeper.connect")
	f.StringVar(&s.commandConfig, commandConfigFlag, "", "client properties `file` of Kafka's tools, for TLS and SASL")
	_ = c.MarkFlagFilename(commandConfigFlag, "properties")
}

// zooKeeperFlags adds the flags of a command that works on ZooKeeper itself, and never asks a Baton. It always has s.cluster.
func (s *clusterSource) zooKeeperFlags(c *cobra.Command) {
	s.addressFlags(c)
	s.conf.configFlags(c)
	s.declare(c, zooKeeperOnly)
}

// asksBaton reports whether the answer comes from a running Baton, and not from a snapshot in this process. file is that of --snapshot.
func (s *clusterSource) asksBaton(file string) bool { return file == "" && s.cluster == nil }

// useAddress makes a command read the cluster itself.
func (s *clusterSource) useAddress(cmd *cobra.Command) error {
	if !cmd.Flags().Changed("timeout") { // a Baton has the topics in memory, and this command has to read them
		s.timeout = max(s.timeout, snapshotTimeout)
	}
	return s.setCluster()
}

// setCluster sets s.cluster from the flags. Each command that reaches a cluster without a Baton gets it here.
func (s *clusterSource) setCluster() (err error) {
	o := address.Options{Config: s.addressConfig(), Connect: s.connect, Progress: s.term.lookProgress()}
	last := ""
	o.Warn = func(text string) {
		if o.Progress(""); text != last { // --watch and --wait look many times
			s.term.warning("", text)
		}
		last = text
	}
	if o.Bootstrap, err = bootstrapServers(s.bootstrap); err != nil {
		return err
	}
	if o.Client, err = s.brokerClient(); err != nil {
		return err
	}
	s.cluster = address.New(o)
	return nil
}

// useCommandConfig replaces --command-config, for a command that has another name for that flag.
func (s *clusterSource) useCommandConfig(file string) { s.commandConfig = file }

func (s *clusterSource) brokerClient() (address.Client, error) {
	return address.ReadClient(s.commandConfig, s.environ, func() (string, error) {
		c, _, err := s.conf.loadWithoutNode()
		if err != nil {
			return "", err
		}
		return c.JAASFile, nil
	})
}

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
func (s *clusterSource) addressConfig() func(zooKeeper string) (*config.Config, error) {
	warned := false
	return func(zooKeeper string) (*config.Config, error) {
		sets := s.conf.set
		if zooKeeper += s.zooKeeper; zooKeeper != "" { // at most one of them is set
			sets = append(slices.Clone(sets), "zookeeper.connect="+zooKeeper)
		}
		c, warnings, err := config.LoadWithoutNode(s.conf.file, sets, s.environ)
		if !warned {
			warned = true
			s.term.warn(slices.DeleteFunc(warnings, func(w config.Warning) bool { return w.Severity == config.SeverityInfo }))
		}
		if bad, ok := errors.AsType[*config.KeyError](err); ok && bad.Key == "zookeeper.connect" && s.zooKeeper != "" {
			return nil, admin.Usage("--zookeeper %q: expected %s", s.zooKeeper, bad.Expected)
		}
		return c, err
	}
}

// addressHint returns a line for the error of a command that has found no Baton, and can do without one.
func (s *clusterSource) addressHint(cmd *cobra.Command, err error) string {
	if cmd.Flags().Lookup(zooKeeperFlag) == nil || s.rules[cmd] == batonOnly || s.rules[cmd] == brokersFirst ||
		!strings.HasPrefix(err.Error(), "no running Baton") {
		return ""
	}
	if s.entry != nil {
		return "\nCommands that only read work without that Baton if the cluster has the key bootstrap-server or zookeeper."
	}
	return "\nTo read the cluster without a Baton, set " + anAddress + "." + s.environ.clustersHint()
}
