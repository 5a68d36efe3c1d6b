package main

// This file keeps a command from asking a Baton of another cluster than its settings or its address name. The packages' socket has the
// same path in all clusters, and an address can lead to any Baton.

import (
	"context"
	"fmt"
	"slices"

	"baton/admin"
	"baton/config"
	"baton/zkstore"
)

// meantCluster is what a command knows of its cluster without asking a Baton.
type meantCluster struct {
	source    string         // what names the cluster, for a message; "": nothing does
	settings  *config.Config // with zookeeper.connect; nil: only brokers are named
	bootstrap []string
}

// meantCluster follows the order of sources.go: a Baton on the command line takes precedence over variables and the files of this host.
func (a *app) meantCluster() (m meantCluster) {
	file, sets := a.flags.config, a.flags.set
	zooKeeper, _ := a.lookup(variable(zooKeeperFlag))
	bootstrap := ""
	if !a.variables[bootstrapFlag] { // scripts set the variable for `elect`, and expect other commands to ask Baton
		bootstrap = a.flags.bootstrap
	}
	switch {
	case a.entry != nil:
		zooKeeper, bootstrap = a.entry.Flags[zooKeeperFlag], a.entry.Flags[bootstrapFlag]
	case a.demo != nil:
		return m
	case a.flags.socket != "" && !a.variables["socket"], a.flags.address != "" && !a.variables["address"]:
		if zooKeeper, sets = "", a.givenSettings(); a.variables["config"] {
			file = ""
		}
	case a.flags.socket+a.flags.address != "":
		if zooKeeper = ""; a.variables["config"] && file == a.packaged.config {
			file = ""
		}
	}
	if m.bootstrap, _ = bootstrapServers(bootstrap); len(m.bootstrap) > 0 { // the command has reported invalid ones
		m.source = "--" + bootstrapFlag
	}
	if c, _, err := config.LoadWithoutNode(file, sets, a.environ); err == nil && c.Given("zookeeper.connect") {
		m.settings, m.source = c, "the settings"
	} else if c, _, err := config.LoadWithoutNode("", []string{"zookeeper.connect=" + zooKeeper}, a.environ); err == nil {
		m.settings, m.source = c, "$"+variable(zooKeeperFlag)
	}
	if a.entry != nil && m.source != "" {
		m.source = "cluster " + printable(a.entry.Name)
	}
	return m
}

// refuseOtherCluster returns an error unless a Baton belongs to the cluster.
func (a *app) refuseOtherCluster(ctx context.Context, m meantCluster, baton *admin.Client, id admin.Identity) error {
	if id == a.verified {
		return nil
	}
	if m.settings != nil {
		if connect := m.settings.Value("zookeeper.connect"); !config.SameZooKeeper(connect, id.ZooKeeper) && !a.isMember(ctx, m.settings, id) {
			return admin.Refused("the Baton at %s belongs to another cluster: it uses ZooKeeper %s, and not %s as in %s",
				baton, printable(id.ZooKeeper), connect, m.source)
		}
	}
	// Brokers that do not answer prove nothing, and an operator needs the Baton most while they are offline.
	if len(m.bootstrap) > 0 && (m.settings == nil || a.entry == nil) {
		if theirs := a.clusterOfBrokers(ctx, m.bootstrap); theirs != "" && id.ClusterID != "" && theirs != id.ClusterID {
			return admin.Refused("the Baton at %s belongs to another cluster: it has the cluster id %s, and the brokers at %s have %s",
				baton, printable(id.ClusterID), m.bootstrap[0], printable(theirs))
		}
	}
	a.verified = id
	return nil
}

// isMember reports whether a Baton's session is registered in a ZooKeeper that has another address for this command. The cluster id would
// not prove that, because a restored copy of a cluster has the same one.
func (a *app) isMember(ctx context.Context, c *config.Config, id admin.Identity) bool {
	if id.SessionID == "" || a.connect == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, briefWait)
	defer cancel()
	r, err := a.connect(ctx, c)
	if err != nil {
		return false
	}
	defer r.Close()
	role, _ := r.ReadRole(ctx) // without members, nothing is proved
	return slices.ContainsFunc(role.Members, func(m zkstore.Member) bool {
		return m.ID == id.NodeID && fmt.Sprintf("0x%x", m.Owner) == id.SessionID
	})
}

// clusterOfBrokers returns their cluster id, "" if none of them answers in time.
func (a *app) clusterOfBrokers(ctx context.Context, addrs []string) string {
	client, err := a.brokerClient()
	if err != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, briefWait)
	defer cancel()
	id, _ := client.Reach(ctx, addrs)
	return id
}
