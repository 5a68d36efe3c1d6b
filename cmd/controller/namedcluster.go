package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/cmd/controller/internal/clusters"
	"baton/internal/base/units"
)

const (
	clusterFlag     = "cluster"
	maxClustersFile = units.MB
)

// clusterFlag adds --cluster, unless the command has it.
func (a *app) clusterFlag(c *cobra.Command) {
	if c.Flags().Lookup(clusterFlag) != nil {
		return
	}
	c.Flags().StringVar(&a.flags.cluster, clusterFlag, "", "`name` of a cluster in ~/.config/baton/clusters.yaml")
	a.completeFlag(c, clusterFlag, func(*cobra.Command, []string, string) (names []string, _ cobra.ShellCompDirective) {
		if f, err := a.readClusters(); err == nil {
			names = f.Names()
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	})
}

func (a *app) readClusters() (*clusters.File, error) {
	home, _ := a.lookup("HOME")
	dir, _ := a.lookup("XDG_CONFIG_HOME")
	if dir == "" && home == "" {
		return nil, errors.New("cannot find baton/clusters.yaml: set HOME or XDG_CONFIG_HOME")
	}
	path := filepath.Join(cmp.Or(dir, filepath.Join(home, ".config")), "baton", "clusters.yaml")
	data, err := readFileAtMost(path, maxClustersFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s does not exist. An example:\nclusters:\n  prod:\n    bootstrap-server: kafka1:9093\n"+
			"    command-config: prod.properties", path)
	} else if err != nil {
		return nil, err
	}
	return clusters.Parse(path, data)
}

// useNamedCluster sets a.entry and the flags of a named cluster. Flags take precedence over it, and it over all variables and over the
// files and Batons of this host, which may belong to another cluster.
func (a *app) useNamedCluster(cmd *cobra.Command) error {
	if !cmd.Flags().Changed(clusterFlag) {
		return nil
	}
	given, other := a.isGiven(cmd, clusterFlag), a.givenLocation(cmd)
	switch {
	case a.flags.cluster == "": // probably a variable of a script that is not set
		return admin.Usage("--cluster is empty: expected a name")
	case other != "" && given:
		return admin.Usage("set either --cluster or --%s; a named cluster has its addresses in clusters.yaml", other)
	case other != "":
		return nil
	}
	home, _ := a.lookup("HOME")
	f, err := a.readClusters()
	if err == nil {
		a.entry, err = f.Find(a.flags.cluster, home)
	}
	switch {
	case err != nil && given:
		return admin.Usage("--cluster: %w", err)
	case err != nil:
		return admin.Usage("%s: %w", variable(clusterFlag), err)
	}
	if _, err := bootstrapServers(a.entry.Flags[bootstrapFlag]); err != nil {
		return admin.Usage("%s: %w", a.entry.Where, err)
	}
	a.ignoreVariables(cmd, slices.Concat(clusters.Keys, []string{"snapshot", "admin.config"})...)
	a.flags.set = a.givenSettings()
	return a.applyEntry(cmd)
}

// givenLocation returns a flag on the command line that says where the cluster is, or "".
func (a *app) givenLocation(cmd *cobra.Command) string {
	for _, name := range slices.Concat(clusters.Locations, []string{"snapshot"}) {
		if a.isGiven(cmd, name) && cmd.Flag(name).Value.String() != "" { // an empty one would lead to the Baton of this host
			return name
		}
	}
	if slices.ContainsFunc(a.givenSettings(), namesZooKeeper) {
		return "set zookeeper.connect"
	}
	return ""
}

func namesZooKeeper(setting string) bool {
	key, _, _ := strings.Cut(setting, "=")
	return strings.TrimSpace(key) == "zookeeper.connect"
}

// givenSettings returns the values of --set without those of its variable, which come first.
func (a *app) givenSettings() []string {
	value, _ := a.lookup(variable("set"))
	return a.flags.set[min(len(valueLines(value)), len(a.flags.set)):]
}

// applyEntry sets flags as their variables would, so a command ignores those that it does not need. A Baton knows more than an address.
func (a *app) applyEntry(cmd *cobra.Command) error {
	asksBaton := cmd.Flags().Lookup("socket") != nil
	if !asksBaton && !a.entry.Has(bootstrapFlag, zooKeeperFlag, "config") {
		return admin.Usage("%s: this command asks no Baton: add bootstrap-server or zookeeper to cluster %s", a.entry.Where, a.entry.Name)
	}
	for key, value := range a.entry.Flags {
		unused := (key == bootstrapFlag || key == zooKeeperFlag) && asksBaton && a.entry.Has("address", "socket") && cmd.Name() != "elect"
		if f := cmd.Flags().Lookup(key); f != nil && !f.Changed && !unused {
			_ = cmd.Flags().Set(key, value) // each one takes any text
			a.variables[key] = true
		}
	}
	if cmd.Flags().Lookup("yes") != nil { // some changes need no confirmation
		a.nameCluster()
	}
	return nil
}

// nameCluster says once which cluster a command is about to change. The demo and simulations have only one.
func (a *app) nameCluster() {
	if a.clusterNamed || a.demo != nil && a.entry == nil || a.simulated != nil {
		return
	}
	a.clusterNamed = true
	switch {
	case a.entry != nil:
		key := clusters.Locations[slices.IndexFunc(clusters.Locations, func(key string) bool { return a.entry.Has(key) })]
		a.stderrf("Cluster: %s (%s)", printable(a.entry.Name), printable(a.entry.Flags[key]))
	case a.cluster != nil:
		a.stderrf("Cluster: %s", printable(a.cluster.String()))
	default:
		if cl, err := a.client(); err == nil { // the plan is from this Baton
			a.stderrf("Cluster: that of the Baton at %s", printable(cl.String()))
		}
	}
}
