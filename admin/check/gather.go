package check

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"baton/cluster"
	"baton/config"
	"baton/controller/api"
	"baton/internal/auth/acl"
	"baton/internal/auth/kerberos"
	"baton/internal/auth/oauth"
	"baton/internal/parallel"
	"baton/isr"
	"baton/zkstore"
	"baton/zkstore/backupdir"
	"baton/zkstore/znode"
)

// Reader reads from ZooKeeper. It never writes.
type Reader interface {
	// Session is the server connected to and the timeout negotiated.
	Session() (server string, timeout time.Duration)
	HasChroot(ctx context.Context) (bool, error)
	ClusterID(ctx context.Context) (string, error) // "" if there is none
	ReadRole(ctx context.Context) (znode.RoleView, error)
	Batons(ctx context.Context) ([]int32, error)
	Deletions(ctx context.Context) ([]string, error) // the markers in /admin/delete_topics
	Brokers(ctx context.Context) ([]cluster.Broker, []api.Bad, error)
	Topics(ctx context.Context) ([]api.TopicRead, []api.StateRead, error)
	EnsembleReader
	// ACLs reads the ACLs of Kafka's own authorizer.
	ACLs(ctx context.Context) ([]acl.Znode, error)
	ConnectionRate(ctx context.Context, addr string) (zkstore.ConnectionRate, error)
	ConsumerQuota(ctx context.Context, user, clientID string) (zkstore.ConsumerQuota, error)
	Migration(ctx context.Context) (zkstore.MigrationFacts, error)
	// Records returns the session, for the topics' configurations and for what Batons have recorded.
	Records() *zkstore.Session
	Close()
}

// Connect opens a session for reading.
type Connect func(ctx context.Context, c *config.Config) (Reader, error)

// Prober sends requests to ZooKeeper servers and brokers. The zero value is ready to use.
type Prober struct {
	Timeout time.Duration // for one server or broker; 0 means 5 s
	// Dial opens a connection on which requests can be sent: if the brokers' listener uses TLS or SASL, both are done. nil opens TCP connections.
	Dial func(ctx context.Context, addr string) (net.Conn, error)
	// DialZooKeeper is Dial for ZooKeeper servers; nil is Dial.
	DialZooKeeper func(ctx context.Context, addr string) (net.Conn, error)
	// OnlyCluster: the configuration is from config.LoadWithoutNode, so nothing about a Baton is checked. Dial is for the brokers alone.
	OnlyCluster bool
	// ClusterID: a broker that names another cluster counts as not reached. If it is empty, brokers are not asked.
	ClusterID string

	leave  *LeaveFacts   // not nil: read these, too
	tokens *oauth.Client // with which Dial logs in; nil: it does not use OAUTHBEARER
}

// maxParallel limits the concurrent requests, because a cluster can have hundreds of slow brokers.
const maxParallel = 16

// Gather collects the facts. It records errors as facts, too.
func (p Prober) Gather(ctx context.Context, c *config.Config, connect Connect) *Facts {
	f := &Facts{Config: c, Leave: p.leave, OnlyCluster: p.OnlyCluster}
	f.readCertificates(ctx)
	logins := kerberos.NewLogins()
	f.readKerberos(ctx, p, logins)
	p = p.secured(c)
	f.readToken(ctx, p)
	f.Servers = make([]Server, len(c.ZooKeeperServers))
	parallel.For(len(f.Servers), maxParallel, func(i int) { f.Servers[i] = p.zooKeeper(ctx, c.ZooKeeperServers[i]) })
	r, err := connect(ctx, c)
	if err != nil {
		f.Session.Err = err.Error()
		return f
	}
	defer r.Close()
	f.Servers = p.otherMembers(ctx, f.Servers, r)
	f.read(ctx, r)
	listener := c.ControllerListener()
	if p.OnlyCluster {
		parallel.For(len(f.Brokers), maxParallel, func(i int) { p.broker(ctx, &f.Brokers[i], listener, c) })
		return f
	}
	f.Address = p.address(ctx, f.Role.Members, int32(c.NodeID))
	f.Peers, f.ReaderLoginErr = p.peers(ctx, c, f.Role.Members), whyNoReaderLogin(c)
	if l, _ := backupdir.List(c.BackupDir); len(l.Saved) > 0 { // a running Baton reports a directory that it cannot use
		f.Backup = l.Saved[len(l.Saved)-1].Path
	}
	parallel.For(len(f.Brokers), maxParallel, func(i int) {
		b := &f.Brokers[i]
		if p.broker(ctx, b, listener, c); b.hasAuthorizer() && !isKRaft(*b) {
			p.access(ctx, b, f.Topics.Names)
		}
	})
	f.askPrincipal(ctx, p)
	f.readBrokerUsers(ctx, p, logins)
	f.readRelays(ctx, p)
	f.readListedACLs(ctx, p)
	f.resolveLimitedHosts(ctx)
	f.readConnectionRates(ctx, r)
	if f.ACLs != nil {
		f.resolveBrokers(ctx, listener)
	}
	return f
}

func (f *Facts) read(ctx context.Context, r Reader) {
	f.Session.Server, f.Session.Timeout = r.Session()
	failed := func(what string, err error) bool {
		if err != nil {
			f.ReadErrs = append(f.ReadErrs, fmt.Sprintf("%s: %v", what, err))
		}
		return err != nil
	}
	var err error
	f.Session.HasChroot, err = r.HasChroot(ctx)
	if failed("chroot", err) || !f.Session.HasChroot {
		return
	}
	f.ClusterID, err = r.ClusterID(ctx)
	failed("/cluster/id", err)
	f.Role, err = r.ReadRole(ctx)
	failed("/controller", err)
	f.Batons, err = r.Batons(ctx)
	failed("/baton/ids", err)
	brokers, bad, err := r.Brokers(ctx)
	failed("/brokers/ids", err)
	f.BadBrokers = bad
	for _, b := range brokers {
		f.Brokers = append(f.Brokers, Broker{Broker: b}) // does not include Batons that are registered as brokers
	}
	topics, states, err := r.Topics(ctx)
	failed("/brokers/topics", err)
	batons := append([]int32{int32(f.Config.NodeID)}, f.Batons...)
	f.Topics = summarize(topics, states, batons)
	f.Topics.Deleting, err = r.Deletions(ctx)
	failed("/admin/delete_topics", err)
	f.Offline = offline(&api.Claimed{ID: batons[0], Batons: batons, Brokers: brokers, BadIDs: registered(nil, bad), Topics: topics,
		States: states, Deleting: f.Topics.Deleting, Settings: api.Settings{DeleteTopics: true}})
	failed("ACLs", f.readACLs(ctx, r))
	f.readConsumerQuota(ctx, r)
	if f.Leave != nil {
		f.Leave.findObstacles(topics, states, registered(brokers, nil))
		failed("/migration", f.readLeave(ctx, r, StillFor))
	}
}

// summarize counts the topics and lists those that need attention.
func summarize(topics []api.TopicRead, states []api.StateRead, batons []int32) Topics {
	out := Topics{Count: len(topics), OnBatons: map[int32][]string{}, InSync: map[int32]string{}}
	for _, t := range topics {
		out.Names = append(out.Names, t.Name)
		if t.Bad != "" {
			out.Bad = append(out.Bad, api.Bad{Path: "/brokers/topics/" + t.Name, Reason: t.Bad})
			continue
		}
		out.Partitions += len(t.Partitions)
		if slices.ContainsFunc(t.Partitions, func(p api.PartitionRead) bool { return p.Assignment.Reassigning() }) {
			out.Reassigning = append(out.Reassigning, t.Name)
		}
		on := map[int32]bool{}
		for _, p := range t.Partitions {
			for _, id := range p.Assignment.Replicas {
				if slices.Contains(batons, id) && !on[id] {
					on[id] = true
					out.OnBatons[id] = append(out.OnBatons[id], t.Name)
				}
			}
		}
	}
	for _, s := range states {
		if e := s.State.ControllerEpoch; s.Exists && s.Bad == "" && e > out.HighestEpoch {
			out.HighestEpoch, out.HighestPath = e, fmt.Sprintf("/brokers/topics/%s/partitions/%d/state", s.ID.Topic, s.ID.Number)
		}
		for _, id := range batons {
			if s.Exists && s.Bad == "" && s.State.ISR.Has(id) {
				out.InSync[id] = s.ID.String()
			}
		}
		switch {
		case s.Bad != "":
			out.Bad = append(out.Bad, api.Bad{Path: fmt.Sprintf("/brokers/topics/%s/partitions/%d/state", s.ID.Topic, s.ID.Number), Reason: s.Bad})
		case s.Exists && s.State.Leader == isr.NoLeader:
			out.Leaderless++
		}
	}
	slices.SortFunc(out.Bad, func(a, b api.Bad) int { return strings.Compare(a.Path, b.Path) })
	slices.Sort(out.Names)
	slices.Sort(out.Reassigning)
	return out
}
