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
	a.sources[c] = zooKeeperOnly
}

// asksBaton reports whether the answer comes from a running Baton, and not from a snapshot in this process. file is that of --snapshot.
func (a *app) asksBaton(file string) bool { return file == "" && a.cluster == nil }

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
	if cmd.Flags().Lookup(zooKeeperFlag) == nil || a.sources[cmd] == batonOnly || a.sources[cmd] == brokersFirst ||
		!strings.HasPrefix(err.Error(), "no running Baton") {
		return ""
	}
	if a.entry != nil {
		return "\nCommands that only read work without that Baton if the cluster has the key bootstrap-server or zookeeper."
	}
	return "\nTo read the cluster without a Baton, set " + anAddress + "." + a.clustersHint()
}
