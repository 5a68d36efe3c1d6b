package main

import (
	"context"
	"strings"
	"time"

	"baton/admin/check"
	"baton/cluster"
	"baton/cluster/job"
	"baton/config"
	"baton/controller/api"
	"baton/internal/auth/acl"
	"baton/internal/auth/kerberos"
	"baton/kafka/secure"
	batonnode "baton/node"
	"baton/node/zksettings"
	"baton/zkstore"
	"baton/zkstore/znode"
)

// newRealNode creates the node for `run`.
func newRealNode(p parts) (node, error) {
	return batonnode.New(p.config, batonnode.Options{
		Log: p.log, Metrics: p.metrics, States: p.states, Journal: p.journal, Level: p.level, Serving: p.serving, ForgetCluster: p.forget,
		Check: func(ctx context.Context, c *config.Config) check.Report {
			return check.Evaluate(check.Prober{}.Gather(ctx, c, realConnect))
		},
		Load: func() (*config.Config, error) {
			c, _, err := p.load()
			return c, err
		},
	}), nil
}

// realConnect opens a ZooKeeper session for reading, for `check`, and for `status` if no Baton is running.
func realConnect(ctx context.Context, c *config.Config) (check.Reader, error) {
	wait := c.ZooKeeperConnectionTimeout
	if end, ok := ctx.Deadline(); ok { // from --timeout
		wait = min(wait, max(time.Until(end).Round(time.Second), time.Second))
	}
	var tickets *kerberos.Client
	if k := c.ZooKeeperKerberos(); k != nil {
		tickets = kerberos.NewLogins().Client(k)
	}
	var stores *secure.Listeners
	if t := c.ZooKeeperTLS(); t != nil {
		var err error
		if stores, err = secure.New([]config.ListenerSecurity{{Listener: zksettings.Name, Protocol: config.SSL, TLS: *t}}, nil); err != nil {
			return nil, err
		}
	}
	settings := zksettings.Of(c, stores, tickets)
	settings.ConnectTimeout = wait
	s, err := zkstore.Connect(ctx, settings)
	if err != nil {
		return nil, err
	}
	return reader{s, strings.Join(c.ZooKeeperServers, ",")}, nil
}

// reader adapts a ZooKeeper session to check.Reader.
type reader struct {
	s       *zkstore.Session
	servers string
}

func (r reader) Session() (string, time.Duration)                     { return r.servers, r.s.Timeout() }
func (r reader) HasChroot(ctx context.Context) (bool, error)          { return r.s.Reader.HasRoot(ctx) }
func (r reader) ClusterID(ctx context.Context) (string, error)        { return r.s.Reader.ReadClusterID(ctx) }
func (r reader) ReadRole(ctx context.Context) (znode.RoleView, error) { return r.s.Role.ReadRole(ctx) }
func (r reader) Batons(ctx context.Context) ([]int32, error)          { return r.s.Reader.ReadBatons(ctx) }
func (r reader) Deletions(ctx context.Context) ([]string, error) {
	return r.s.Reader.ReadDeletions(ctx)
}
func (r reader) Close() { r.s.Close() }

func (r reader) ReadEnsemble(ctx context.Context) ([]string, int, error) {
	return r.s.Reader.ReadEnsemble(ctx)
}

func (r reader) ChangeJob(ctx context.Context, change func(*job.Head) error) (job.Head, error) {
	return r.s.Jobs.ChangeJob(ctx, change)
}

func (r reader) ReadJobHead(ctx context.Context) (*job.Head, error) { return r.s.Jobs.ReadJobHead(ctx) }

func (r reader) EndCancelledJob(ctx context.Context, id string) (zkstore.EndedJob, error) {
	return r.s.Jobs.EndCancelledJob(ctx, id)
}

func (r reader) Records() *zkstore.Session { return r.s }

func (r reader) Brokers(ctx context.Context) ([]cluster.Broker, []api.Bad, error) {
	return r.s.Reader.ReadBrokers(ctx)
}

func (r reader) Migration(ctx context.Context) (zkstore.MigrationFacts, error) {
	return r.s.ReadMigrationFacts(ctx)
}

func (r reader) Topics(ctx context.Context) ([]api.TopicRead, []api.StateRead, error) {
	return r.s.ReadTopics(ctx)
}

func (r reader) ConsumerQuota(ctx context.Context, user, clientID string) (zkstore.ConsumerQuota, error) {
	return r.s.Configs.ReadConsumerQuota(ctx, user, clientID)
}

func (r reader) ConnectionRate(ctx context.Context, addr string) (zkstore.ConnectionRate, error) {
	return r.s.Configs.ReadConnectionRate(ctx, addr)
}

// ACLs reads all ACLs once.
func (r reader) ACLs(ctx context.Context) (znodes []acl.Znode, err error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	complete := false
	err = r.s.Reader.WatchACLs(ctx, func(all bool, read []acl.Znode) {
		if all && !complete {
			znodes, complete = read, true
			stop()
		}
	}, nil)
	if complete {
		return znodes, nil
	}
	return nil, err
}
