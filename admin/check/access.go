package check

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/config"
	"baton/internal/auth/acl"
	"baton/internal/parallel"
	"baton/kafka/probe"
	"baton/kafka/wire"
)

// Access is what a broker's authorizer allows to Baton's connections.
type Access struct {
	Host          string // Baton's address, as ACLs have it; "" if it is unknown
	ClusterAction bool   // the broker accepts LeaderAndIsr, UpdateMetadata and StopReplica
	// NoLogDirs: the broker denies DescribeLogDirs, which needs Describe on the cluster.
	NoLogDirs bool
	// AnyGroup: Baton may describe the consumer group of probeGroup, which does not exist.
	AnyGroup bool
	// Topics has the authorized operations for some topics, as a bit field. 0: Baton may not even describe the topic.
	Topics map[string]int32
	Err    string // why the other fields are not known
}

// probeGroup is a consumer group that probably has no ACLs of its own.
const probeGroup = "baton-check"

// probedTopics limits how many topics a broker is asked about, and topicsOfRequest how many at once: a response has all partitions of its topics.
const probedTopics, topicsOfRequest = 200, 20

// access asks a broker what Baton may do. Only requests that change nothing are sent.
func (p Prober) access(ctx context.Context, b *Broker, topics []string) {
	a := &Access{}
	b.Access = a
	c, err := p.brokers().Connect(ctx, b.Addr)
	if err != nil {
		a.Err = err.Error()
		return
	}
	defer c.Close()
	if addr, err := netip.ParseAddrPort(c.NetConn().LocalAddr().String()); err == nil {
		a.Host = acl.HostText(addr.Addr())
	}
	askTopics := func(c *wire.Conn) error { return a.askTopics(c, topics) }
	for _, ask := range []func(*wire.Conn) error{a.askClusterAction, a.askLogDirs, a.askGroup, askTopics} {
		if err := ask(c); err != nil {
			a.Err = err.Error()
			return
		}
	}
}

// askClusterAction sends a StopReplica request without partitions and with a broker epoch that is too old. The broker authorizes
// it before it rejects it for its epoch.
func (a *Access) askClusterAction(c *wire.Conn) error {
	req := kmsg.NewPtrStopReplicaRequest()
	req.Version, req.ControllerID, req.BrokerEpoch = 1, -1, 0
	resp, err := probe.Ask[*kmsg.StopReplicaResponse](c, req)
	if err == nil {
		a.ClusterAction = !denied(kerr.ErrorForCode(resp.ErrorCode))
	}
	return err
}

// askLogDirs asks for no partition. A broker that denies version 1 answers without directories, and without an error.
func (a *Access) askLogDirs(c *wire.Conn) error {
	req := &kmsg.DescribeLogDirsRequest{Version: 1, Topics: []kmsg.DescribeLogDirsRequestTopic{}}
	resp, err := probe.Ask[*kmsg.DescribeLogDirsResponse](c, req)
	a.NoLogDirs = err == nil && len(resp.Dirs) == 0
	return err
}

func (a *Access) askGroup(c *wire.Conn) error {
	req := kmsg.NewPtrDescribeGroupsRequest()
	req.Version, req.Groups = 0, []string{probeGroup}
	resp, err := probe.Ask[*kmsg.DescribeGroupsResponse](c, req)
	if err != nil {
		return err
	}
	if len(resp.Groups) != 1 {
		return errors.New("DescribeGroups: unexpected response")
	}
	a.AnyGroup = resp.Groups[0].ErrorCode != kerr.GroupAuthorizationFailed.Code
	return nil
}

// askTopics asks for the operations on topics from the whole list.
func (a *Access) askTopics(c *wire.Conn, topics []string) error {
	a.Topics = map[string]int32{}
	n := min(len(topics), probedTopics)
	sample := make([]string, n)
	for i := range sample {
		sample[i] = topics[i*len(topics)/n]
	}
	for some := range slices.Chunk(sample, topicsOfRequest) {
		if err := a.askSome(c, some); err != nil {
			return err
		}
	}
	return nil
}

func (a *Access) askSome(c *wire.Conn, topics []string) error {
	req := kmsg.NewPtrMetadataRequest()
	req.Version, req.IncludeTopicAuthorizedOperations = 8, true
	for i := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topics[i]})
	}
	resp, err := probe.Ask[*kmsg.MetadataResponse](c, req)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		switch {
		case t.Topic == nil:
		case t.ErrorCode == kerr.TopicAuthorizationFailed.Code:
			a.Topics[*t.Topic] = 0
		case t.AuthorizedOperations != acl.OperationsNotRequested:
			a.Topics[*t.Topic] = t.AuthorizedOperations
		}
	}
	return nil
}

// readACLs reads the ACLs if Baton evaluates them.
func (f *Facts) readACLs(ctx context.Context, r Reader) error {
	if f.Config.AuthorizerKind() != config.KafkaACLs {
		return nil
	}
	znodes, err := r.ACLs(ctx)
	if err != nil {
		return err
	}
	c := f.Config
	var problems acl.Problems
	f.ACLs, problems = acl.New(acl.Settings{SuperUsers: c.SuperUsers, AllowEveryoneIfNoACLFound: c.AllowEveryoneIfNoACLFound}).Reload(znodes...)
	for _, err := range problems.Unreadable {
		f.BadACLs = append(f.BadACLs, err.Error())
	}
	f.UnknownACLs = problems.Unknown
	return nil
}

// resolveBrokers finds the addresses from which brokers probably connect.
func (f *Facts) resolveBrokers(ctx context.Context, listener string) {
	found := make([][]string, len(f.Brokers))
	parallel.For(len(f.Brokers), maxParallel, func(i int) {
		e, ok := f.Brokers[i].Endpoint(listener)
		if !ok || f.Brokers[i].Baton {
			return
		}
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		addrs, err := net.DefaultResolver.LookupNetIP(ctx, "ip", e.Host)
		if err != nil {
			return // without the address, the broker's permissions are not checked
		}
		for _, a := range addrs {
			found[i] = append(found[i], acl.HostText(a))
		}
	})
	f.BrokerHosts = make(map[int32][]string, len(found))
	for i, hosts := range found {
		f.BrokerHosts[f.Brokers[i].ID] = hosts
	}
}
