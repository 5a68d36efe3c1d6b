package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"baton/admin"
	"baton/cmd/controller/internal/clusters"
	"baton/config"
	"baton/config/clientprops"
	"baton/internal/phrase"
	"baton/internal/units"
)

const (
	clusterFlag     = "cluster"
	maxClustersFile = units.MB
	// briefWait limits a question to a Baton that a command can do without.
	briefWait = 3 * time.Second
)

// noClustersError says that the user has no file of clusters.
type noClustersError struct{ error }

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
		return nil, noClustersError{errors.New("cannot find baton/clusters.yaml: set HOME or XDG_CONFIG_HOME")}
	}
	path := filepath.Join(cmp.Or(dir, filepath.Join(home, ".config")), "baton", "clusters.yaml")
	data, err := readFileAtMost(path, maxClustersFile)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) { // some services have HOME=/dev/null
		return nil, noClustersError{fmt.Errorf("%s does not exist. An example:\nclusters:\n  prod:\n    bootstrap-server: kafka1:9093\n"+
			"    command-config: prod.properties", path)}
	} else if err != nil {
		return nil, err
	}
	return clusters.Parse(path, data)
}

// clustersHint returns a line with the names of the clusters, or "" if there are none.
func (a *app) clustersHint() string {
	const shown = 100
	f, err := a.readClusters()
	if err != nil {
		return ""
	}
	return "\n--cluster takes one of these names: " + printable(phrase.Some(f.Names(), shown, len(f.Names()))) + "."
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
		return admin.Usage("--cluster is empty: expected a name%s", a.clustersHint())
	case other != "" && given:
		return admin.Usage("set either --cluster or --%s; a named cluster has its addresses in clusters.yaml", other)
	case other != "":
		return nil
	}
	home, _ := a.lookup("HOME")
	f, err := a.readClusters()
	if !given && errors.As(err, new(noClustersError)) && a.hasOtherCluster(cmd) {
		return nil // the variable has another meaning in the script that has set it
	}
	if err == nil {
		a.entry, err = f.Find(a.flags.cluster, home)
	}
	if err == nil && !a.entry.Has(clusters.Locations...) {
		err = a.addServersOfClient()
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

// hasOtherCluster reports whether a command finds a cluster without BATON_CLUSTER. It warns if that is merely the one of this host.
func (a *app) hasOtherCluster(cmd *cobra.Command) bool {
	named := func(name string) bool { return cmd.Flags().Changed(name) && cmd.Flag(name).Value.String() != "" }
	if slices.ContainsFunc(clusters.Locations, named) || named("snapshot") || slices.ContainsFunc(a.flags.set, namesZooKeeper) {
		return true
	}
	if !a.hasOwnCluster(cmd) {
		return false
	}
	a.warning("", "$"+variable(clusterFlag)+" is ignored, because there is no baton/clusters.yaml; this is the cluster of this host")
	return true
}

// addServersOfClient gives a named cluster without an address the bootstrap.servers of its client properties.
func (a *app) addServersOfClient() (err error) {
	e := a.entry
	if e.Flags[bootstrapFlag], err = clientprops.BootstrapServers(e.Flags[commandConfigFlag], a.environ); err == nil && !e.Has(bootstrapFlag) {
		err = fmt.Errorf("%s: cluster %s: expected one of %s, or bootstrap.servers in its command-config", e.Where, e.Name,
			strings.Join(clusters.Locations, ", "))
	}
	return err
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
		unused := (key == bootstrapFlag || key == zooKeeperFlag) && asksBaton && a.entry.Has("address", "socket") &&
			a.sources[cmd] != brokersFirst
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
			a.stderrf("Cluster: %s", printable(clusterOf(cl)))
		}
	}
}

// clusterOf describes the cluster of a Baton. The path of its socket is the same in all clusters that use the packages.
func clusterOf(cl *admin.Client) string {
	ctx, cancel := context.WithTimeout(context.Background(), briefWait)
	defer cancel()
	switch r, _ := cl.Problems(ctx, false); { // an error leaves both names empty
	case r.ClusterName != "" && r.ClusterID != "":
		return fmt.Sprintf("%s (id %s, Baton at %s)", r.ClusterName, r.ClusterID, cl)
	case r.ClusterName+r.ClusterID != "":
		return fmt.Sprintf("%s (Baton at %s)", r.ClusterName+r.ClusterID, cl)
	}
	return "that of the Baton at " + cl.String()
}

// nameClusterOfDryRun is nameCluster for a plan from a Baton that no confirmation follows.
func (a *app) nameClusterOfDryRun(cmd *cobra.Command) {
	dry, _ := cmd.Flags().GetBool("dry-run") // false without that flag
	forPeople := a.flags.output == "table"   // a script may read JSON together with standard error
	if dry && forPeople && a.cluster == nil && a.flags.zooKeeper+a.flags.bootstrap == "" && !cmd.Flags().Changed("snapshot") {
		a.nameCluster()
	}
}

// mayFallBack reports whether a command would only read from the Baton of a named cluster, and that cluster has another address.
func (a *app) mayFallBack(cmd *cobra.Command) bool {
	dry, _ := cmd.Flags().GetBool("dry-run") // false without that flag
	changes := cmd.Flags().Lookup("yes") != nil && (a.flags.yes || a.sources[cmd].changesFromAddress()) && !dry
	if a.entry == nil || cmd.Flags().Lookup("socket") == nil || changes || a.sources[cmd] == batonOnly {
		return false
	}
	c, _, err := config.LoadWithoutNode(a.flags.config, a.flags.set, a.environ)
	return a.entry.Has(bootstrapFlag, zooKeeperFlag) || err == nil && c.Given("zookeeper.connect")
}

// fallBack sets a.cluster if the command may fall back, and the Baton of its named cluster does not answer. A command that repeats its
// question calls it before each one.
func (a *app) fallBack(ctx context.Context) error {
	if a.fallsBack == nil || a.cluster != nil {
		return nil
	}
	cl, err := a.client()
	if err != nil {
		return err
	}
	brief, cancel := context.WithTimeout(ctx, briefWait)
	defer cancel()
	if err = cl.Alive(brief); err == nil || ctx.Err() != nil {
		return nil
	}
	a.warning("", fmt.Sprintf("%v; reading cluster %s without a Baton", err, printable(a.entry.Name)))
	a.flags.zooKeeper, a.flags.bootstrap = a.entry.Flags[zooKeeperFlag], a.entry.Flags[bootstrapFlag]
	return a.useAddress(a.fallsBack)
}
