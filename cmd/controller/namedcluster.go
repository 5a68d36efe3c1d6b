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
func (s *clusterSource) clusterFlag(c *cobra.Command) {
	if c.Flags().Lookup(clusterFlag) != nil {
		return
	}
	c.Flags().StringVar(&s.clusterName, clusterFlag, "", "`name` of a cluster in ~/.config/baton/clusters.yaml")
	s.term.completeFlag(c, clusterFlag, func(*cobra.Command, []string, string) (names []string, _ cobra.ShellCompDirective) {
		if f, err := s.environ.readClusters(); err == nil {
			names = f.Names()
		}
		return names, cobra.ShellCompDirectiveNoFileComp
	})
}

func (e environment) readClusters() (*clusters.File, error) {
	home, _ := e.lookup("HOME")
	dir, _ := e.lookup("XDG_CONFIG_HOME")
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
func (e environment) clustersHint() string {
	const shown = 100
	f, err := e.readClusters()
	if err != nil {
		return ""
	}
	return "\n--cluster takes one of these names: " + printable(phrase.Some(f.Names(), shown, len(f.Names()))) + "."
}

// useNamedCluster sets s.entry and the flags of a named cluster. Flags take precedence over it, and it over all variables and over the
// files and Batons of this host, which may belong to another cluster.
func (s *clusterSource) useNamedCluster(cmd *cobra.Command) error {
	if !cmd.Flags().Changed(clusterFlag) {
		return nil
	}
	given, other := s.vars.isGiven(cmd, clusterFlag), s.givenLocation(cmd)
	switch {
	case s.clusterName == "": // probably a variable of a script that is not set
		return admin.Usage("--cluster is empty: expected a name%s", s.environ.clustersHint())
	case other != "" && given:
		return admin.Usage("set either --cluster or --%s; a named cluster has its addresses in clusters.yaml", other)
	case other != "":
		return nil
	}
	home, _ := s.environ.lookup("HOME")
	f, err := s.environ.readClusters()
	if !given && errors.As(err, new(noClustersError)) && s.hasOtherCluster(cmd) {
		return nil // the variable has another meaning in the script that has set it
	}
	if err == nil {
		s.entry, err = f.Find(s.clusterName, home)
	}
	if err == nil && !s.entry.Has(clusters.Locations...) {
		err = s.addServersOfClient()
	}
	switch {
	case err != nil && given:
		return admin.Usage("--cluster: %w", err)
	case err != nil:
		return admin.Usage("%s: %w", variable(clusterFlag), err)
	}
	if _, err := bootstrapServers(s.entry.Flags[bootstrapFlag]); err != nil {
		return admin.Usage("%s: %w", s.entry.Where, err)
	}
	s.vars.ignore(cmd, slices.Concat(clusters.Keys, []string{"snapshot", "admin.config"})...)
	s.conf.ignoreSetVariable()
	return s.applyEntry(cmd)
}

// hasOtherCluster reports whether a command finds a cluster without BATON_CLUSTER. It warns if that is merely the one of this host.
func (s *clusterSource) hasOtherCluster(cmd *cobra.Command) bool {
	named := func(name string) bool { return cmd.Flags().Changed(name) && cmd.Flag(name).Value.String() != "" }
	if slices.ContainsFunc(clusters.Locations, named) || named("snapshot") || slices.ContainsFunc(s.conf.set, namesZooKeeper) {
		return true
	}
	if !s.hasOwnCluster(cmd) {
		return false
	}
	s.term.warning("", "$"+variable(clusterFlag)+" is ignored, because there is no baton/clusters.yaml; this is the cluster of this host")
	return true
}

// addServersOfClient gives a named cluster without an address the bootstrap.servers of its client properties.
func (s *clusterSource) addServersOfClient() (err error) {
	e := s.entry
	if e.Flags[bootstrapFlag], err = clientprops.BootstrapServers(e.Flags[commandConfigFlag], s.environ); err == nil && !e.Has(bootstrapFlag) {
		err = fmt.Errorf("%s: cluster %s: expected one of %s, or bootstrap.servers in its command-config", e.Where, e.Name,
			strings.Join(clusters.Locations, ", "))
	}
	return err
}

// givenLocation returns a flag on the command line that says where the cluster is, or "".
func (s *clusterSource) givenLocation(cmd *cobra.Command) string {
	for _, name := range slices.Concat(clusters.Locations, []string{"snapshot"}) {
		if s.vars.isGiven(cmd, name) && cmd.Flag(name).Value.String() != "" { // an empty one would lead to the Baton of this host
			return name
		}
	}
	if slices.ContainsFunc(s.conf.givenSettings(), namesZooKeeper) {
		return "set zookeeper.connect"
	}
	return ""
}

// applyEntry sets flags as their variables would, so a command ignores those that it does not need. A Baton knows more than an address.
func (s *clusterSource) applyEntry(cmd *cobra.Command) error {
	asksBaton := cmd.Flags().Lookup("socket") != nil
	if !asksBaton && !s.entry.Has(bootstrapFlag, zooKeeperFlag, "config") {
		return admin.Usage("%s: this command asks no Baton: add bootstrap-server or zookeeper to cluster %s", s.entry.Where, s.entry.Name)
	}
	for key, value := range s.entry.Flags {
		unused := (key == bootstrapFlag || key == zooKeeperFlag) && asksBaton && s.entry.Has("address", "socket") &&
			s.rules[cmd] != brokersFirst
		if f := cmd.Flags().Lookup(key); f != nil && !f.Changed && !unused {
			s.vars.setAsVariable(cmd, key, value)
		}
	}
	if cmd.Flags().Lookup("yes") != nil { // some changes need no confirmation
		s.nameCluster()
	}
	return nil
}

// nameCluster says once which cluster a command is about to change. The demo and simulations have only one.
func (s *clusterSource) nameCluster() {
	if s.clusterNamed || s.local.demo != nil && s.entry == nil || s.simulated != nil {
		return
	}
	s.clusterNamed = true
	switch {
	case s.entry != nil:
		key := clusters.Locations[slices.IndexFunc(clusters.Locations, func(key string) bool { return s.entry.Has(key) })]
		s.term.stderrf("Cluster: %s (%s)", printable(s.entry.Name), printable(s.entry.Flags[key]))
	case s.cluster != nil:
		s.term.stderrf("Cluster: %s", printable(s.cluster.String()))
	default:
		if cl, err := s.client(); err == nil { // the plan is from this Baton
			s.term.stderrf("Cluster: %s", printable(clusterOf(cl)))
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
func (s *clusterSource) nameClusterOfDryRun(cmd *cobra.Command) {
	dry, _ := cmd.Flags().GetBool("dry-run") // false without that flag
	forPeople := s.term.format == "table"    // a script may read JSON together with standard error
	if dry && forPeople && s.cluster == nil && s.zooKeeper+s.bootstrap == "" && !cmd.Flags().Changed("snapshot") {
		s.nameCluster()
	}
}

// mayFallBack reports whether a command would only read from the Baton of a named cluster, and that cluster has another address.
func (s *clusterSource) mayFallBack(cmd *cobra.Command) bool {
	dry, _ := cmd.Flags().GetBool("dry-run") // false without that flag
	changes := cmd.Flags().Lookup("yes") != nil && (hasYes(cmd) || s.rules[cmd].changesFromAddress()) && !dry
	if s.entry == nil || cmd.Flags().Lookup("socket") == nil || changes || s.rules[cmd] == batonOnly {
		return false
	}
	c, _, err := s.conf.loadWithoutNode()
	return s.entry.Has(bootstrapFlag, zooKeeperFlag) || err == nil && c.Given("zookeeper.connect")
}

// fallBack sets s.cluster if the command may fall back, and the Baton of its named cluster does not answer. A command that repeats its
// question calls it before each one.
func (s *clusterSource) fallBack(ctx context.Context) error {
	if s.fallsBack == nil || s.cluster != nil {
		return nil
	}
	cl, err := s.client()
	if err != nil {
		return err
	}
	brief, cancel := context.WithTimeout(ctx, briefWait)
	defer cancel()
	if err = cl.Alive(brief); err == nil || ctx.Err() != nil {
		return nil
	}
	s.term.warning("", fmt.Sprintf("%v; reading cluster %s without a Baton", err, printable(s.entry.Name)))
	s.zooKeeper, s.bootstrap = s.entry.Flags[zooKeeperFlag], s.entry.Flags[bootstrapFlag]
	return s.useAddress(s.fallsBack)
}
