package main

// This file keeps a command from asking a Baton of another cluster than its settings or its address name. The packages' socket has the
// same path in all clusters, and an address can lead to any Baton.

import (
	"context"
	"fmt"
	"slices"
	"time"

	"baton/admin"
	"baton/config"
	"baton/zkstore/znode"
)

// meantCluster is what a command knows of its cluster without asking a Baton. The Baton has to agree with all of it.
type meantCluster struct {
	zooKeepers []meantZooKeeper
	bootstrap  []string
}

type meantZooKeeper struct {
	settings *config.Config
	source   string // what names it, for a message
}

// meantCluster follows the order of sources.go: the command line takes precedence over variables and the files of this host.
func (s *clusterSource) meantCluster() (m meantCluster, _ error) {
	file, set, source := s.conf.file, s.conf.set, "the settings"
	zooKeeper, bootstrap, zooKeeperSource := "", "", "$"+variable(zooKeeperFlag)
	if !s.vars.has(bootstrapFlag) {
		bootstrap = s.bootstrap
	}
	switch {
	case s.entry != nil:
		source = "cluster " + printable(s.entry.Name)
		zooKeeper, bootstrap, zooKeeperSource = s.entry.Flags[zooKeeperFlag], s.entry.Flags[bootstrapFlag], source
	case s.local.demo != nil:
		return m, nil
	case s.socket != "" && !s.vars.has("socket"), s.remote.address != "" && !s.vars.has("address"):
		if set = s.conf.givenSettings(); s.vars.has("config") {
			file = ""
		}
	case s.socket+s.remote.address != "":
		if s.conf.usesPackagedFile() {
			file = ""
		}
	case bootstrap == "" && (file == "" || s.vars.has("config")) && !slices.ContainsFunc(s.conf.givenSettings(), namesZooKeeper):
		zooKeeper, _ = s.environ.lookup(variable(zooKeeperFlag))
		bootstrap, _ = s.environ.lookup(variable(bootstrapFlag))
	}
	switch c, _, err := config.LoadWithoutNode(file, set, s.environ); {
	case err == nil && c.Given("zookeeper.connect"):
		m.zooKeepers = append(m.zooKeepers, meantZooKeeper{c, source})
	case err != nil && file != s.packaged.config && !isClientFile(file, set): // only the service may be able to load the packages'
		return m, err
	}
	if c, _, err := config.LoadWithoutNode("", []string{"zookeeper.connect=" + zooKeeper}, s.environ); err == nil {
		m.zooKeepers = append(m.zooKeepers, meantZooKeeper{c, zooKeeperSource})
	}
	if s.entry == nil || len(m.zooKeepers) == 0 {
		m.bootstrap, _ = bootstrapServers(bootstrap) // a command that uses them reports invalid ones
	}
	return m, nil
}

// refuseOtherCluster returns an error unless a Baton belongs to the cluster.
func (s *clusterSource) refuseOtherCluster(ctx context.Context, m meantCluster, baton *admin.Client, id admin.Identity) error {
	if id == s.verified {
		return nil
	}
	for _, z := range m.zooKeepers {
		if why := s.whyOtherZooKeeper(ctx, z, id); why != "" {
			return admin.Refused("the Baton at %s belongs to another cluster: %s", baton, why)
		}
	}
	if len(m.bootstrap) > 0 {
		switch theirs := s.clusterOfBrokers(ctx, m.bootstrap); {
		case theirs == "" || id.ClusterID == "": // that proves nothing, and an operator needs the Baton most while the brokers are offline
			s.term.warning("", fmt.Sprintf("cannot tell whether the Baton at %s belongs to the brokers at %s", baton, m.bootstrap[0]))
		case theirs != id.ClusterID:
			return admin.Refused("the Baton at %s belongs to another cluster: it has the cluster id %s, and the brokers at %s have %s",
				baton, printable(id.ClusterID), m.bootstrap[0], printable(theirs))
		}
	}
	s.verified = id
	return nil
}

// whyOtherZooKeeper returns "" if a Baton uses a ZooKeeper. An equal address proves that only on this host, because localhost and short
// names mean other servers elsewhere. A host that only reaches the admin.listener must not wait long for ZooKeeper, though.
func (s *clusterSource) whyOtherZooKeeper(ctx context.Context, z meantZooKeeper, id admin.Identity) string {
	connect, wait := z.settings.Value("zookeeper.connect"), briefWait
	same := config.SameZooKeeper(connect, id.ZooKeeper)
	if remote, _ := s.isRemote(); same && !remote {
		return ""
	} else if same {
		wait = time.Second
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	switch member, known := s.isMember(ctx, z.settings, id); {
	case member, same && !known:
		return ""
	case id.ZooKeeper != "" && !same:
		return fmt.Sprintf("it uses ZooKeeper %s, and not %s as in %s", printable(id.ZooKeeper), connect, z.source)
	case known:
		return fmt.Sprintf("it is not registered in ZooKeeper %s of %s", connect, z.source)
	}
	s.term.warning("", "cannot tell whether this Baton of an earlier release uses ZooKeeper "+connect)
	return ""
}

// isMember reports whether a Baton's session is registered in a ZooKeeper. The cluster id would not prove that, because a restored copy of
// a cluster has the same one. known is false if the Baton has no session, or if ZooKeeper does not show the registrations.
func (s *clusterSource) isMember(ctx context.Context, c *config.Config, id admin.Identity) (member, known bool) {
	if id.SessionID == "" || s.connect == nil {
		return false, false
	}
	r, err := s.connect(ctx, c)
	if err != nil {
		return false, false
	}
	defer r.Close()
	role, err := r.ReadRole(ctx)
	return slices.ContainsFunc(role.Members, func(m znode.Member) bool {
		return m.ID == id.NodeID && fmt.Sprintf("0x%x", m.Owner) == id.SessionID
	}), err == nil && role.HasAllMembers()
}

// clusterOfBrokers returns their cluster id, "" if none of them answers in time.
func (s *clusterSource) clusterOfBrokers(ctx context.Context, addrs []string) string {
	client, err := s.brokerClient()
	if err != nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, briefWait)
	defer cancel()
	id, _ := client.Reach(ctx, addrs)
	return id
}
