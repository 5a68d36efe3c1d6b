package address

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin/check"
	"baton/analysis/verdict"
	"baton/cluster"
	"baton/cluster/published"
	"baton/internal/parallel"
	"baton/internal/phrase"
	"baton/kafka/wire"
)

// This file tests the way from this host to the Batons' ports for clients, and reach_findings.go judges the result.
//
// These logins bypass the gate of logins.go. A broker has just accepted the credentials, and a Baton that rejects them says nothing about
// the brokers or the other Batons.

const (
	// reachWait limits the test of one Baton, at both of its addresses.
	reachWait = 10 * time.Second
	// controllerWait limits a status's test of the active Baton, and each question for its address.
	controllerWait = 5 * time.Second
	// reachedAtOnce is more than any cluster has Batons.
	reachedAtOnce = 64
)

// errNoBaton means that a server speaks Kafka's protocol, and does not know the question of package published.
var errNoBaton = errors.New("a broker answers, or a Baton of release 0.6.0 or older, which does not tell its address")

// visit is what one connection to a Baton has shown.
type visit struct {
	err      error // if it is set, only onlyIPv6 may be, too
	onlyIPv6 bool  // the name works over IPv6
	ipv6     error // why the name does not work over IPv6, although it does over IPv4

	metadata  *seed
	id        int32
	listener  string
	publishes string // the address that clients would be given, "" if there is none
}

// CheckReach tests whether the clients of this host could use some Batons, active or not. It needs c.Bootstrap, and no ZooKeeper.
func (c *Cluster) CheckReach(ctx context.Context, batons []string) (check.Report, error) {
	defer c.Progress("")
	c.Progress("connecting to the brokers")
	brokers, err := c.Client.bootstrap(ctx, c.Bootstrap)
	if err != nil {
		return check.Report{}, err
	}
	c.Progress("connecting to " + phrase.Many(len(batons), "Baton"))
	findings := make([]check.Finding, len(batons))
	parallel.For(len(batons), reachedAtOnce, func(i int) {
		ctx, cancel := context.WithTimeout(ctx, reachWait)
		defer cancel()
		findings[i] = c.Client.judgeWay(brokers, batons[i], func(addr string) visit { return c.Client.visitEachFamily(ctx, addr) })
	})
	if errors.Is(ctx.Err(), context.Canceled) {
		return check.Report{}, ctx.Err()
	}
	return reachReport(findings), nil
}

// visit connects and logs in as a client does, asks for metadata, and then asks the Baton about itself.
func (c Client) visit(ctx context.Context, addr string) visit {
	var v visit
	nc, err := c.open(ctx, addr, nil)
	if err == nil {
		err = v.ask(ctx, nc)
	}
	if err != nil {
		return visit{err: orSilence(ctx, err)}
	}
	return v
}

func (v *visit) ask(ctx context.Context, nc net.Conn) (err error) {
	conn := wire.NewConn(nc)
	defer conn.Close()
	if v.metadata, err = readSeed(ctx, conn); err != nil {
		return err
	}
	resp, err := conn.Ask(ctx, &kmsg.DescribeConfigsRequest{Version: 1,
		Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: published.Resource}}})
	if err != nil {
		return err
	}
	values := map[string]string{}
	for _, r := range resp.(*kmsg.DescribeConfigsResponse).Resources {
		for _, x := range r.Configs {
			if x.Value != nil {
				values[x.Name] = *x.Value
			}
		}
	}
	id, err := strconv.ParseInt(values[published.NodeID], 10, 32)
	if err != nil || values[published.Listener] == "" {
		return errNoBaton
	}
	v.id, v.listener, v.publishes = int32(id), values[published.Listener], values[published.Address]
	return nil
}

// orSilence adds to the error of a connection that its time was over, because the error itself only says that it was closed.
func orSilence(ctx context.Context, err error) error {
	if _, inRequest := errors.AsType[*wire.RequestError](err); inRequest && ctx.Err() != nil {
		return fmt.Errorf("%w: %w", ctx.Err(), err)
	}
	return err
}

// tryController returns why this host cannot reach the active Baton at the address that the brokers give its clients. It is nil if this
// host can, and if their listener has no such node.
func (c *Cluster) tryController(ctx context.Context, l *Look) *verdict.UnreachedBaton {
	holder := l.role.Controller
	if c.seed == nil || holder == nil || holder.Baton == nil {
		return nil
	}
	addr := c.listedAddress(ctx, l.brokers, holder.BrokerID)
	if addr == "" {
		return nil
	}
	err := c.tryNode(ctx, addr)
	if err == nil || c.listedAddress(ctx, l.brokers, holder.BrokerID) != addr { // it has handed the role over, and may have stopped
		return nil
	}
	why, _ := c.Client.whyUnreached(err)
	return &verdict.UnreachedBaton{ID: holder.BrokerID, Address: addr, Why: why}
}

// briefly limits a step of tryController, and leaves time for the next ones.
func briefly(ctx context.Context) (context.Context, context.CancelFunc) {
	if end, ok := ctx.Deadline(); ok && time.Until(end) < 2*controllerWait {
		return partOf(ctx, 2)
	}
	return context.WithTimeout(ctx, controllerWait)
}

// listedAddress returns a node's address in the brokers' current metadata, or "". c.seed is as old as the session.
func (c *Cluster) listedAddress(ctx context.Context, bs brokers, id int32) string {
	var addrs []string
	for _, b := range bs {
		if b.Err == "" {
			addrs = append(addrs, b.Addr)
		}
	}
	if len(addrs) == 0 {
		return ""
	}
	ctx, cancel := briefly(ctx)
	defer cancel()
	s, err := c.Client.bootstrap(ctx, addrs)
	if err != nil {
		s = c.seed
	}
	return s.addressOf(id)
}

// addressOf returns the address of a node, "" if the metadata does not list it.
func (s *seed) addressOf(id int32) string {
	if i := slices.IndexFunc(s.brokers, func(b cluster.Broker) bool { return b.ID == id }); i >= 0 {
		return s.brokers[i].Endpoints[0].Address()
	}
	return ""
}

// errOtherCluster means that the address of the active Baton leads this host somewhere else.
var errOtherCluster = errors.New("a node of another cluster answers")

func (c *Cluster) tryNode(ctx context.Context, addr string) error {
	ctx, cancel := briefly(ctx)
	defer cancel()
	nc, err := c.Client.openAsJava(ctx, addr)
	if err != nil {
		return err
	}
	conn := wire.NewConn(nc)
	defer conn.Close()
	switch s, err := readSeed(ctx, conn); {
	case errors.Is(err, errNoMetadata): // the way works: Baton is busy, or leaves this client to the brokers, which is another cause
		return nil
	case err != nil:
		return orSilence(ctx, err)
	case s.isOtherCluster(c.seed):
		return errOtherCluster
	}
	return nil
}

func (s *seed) isOtherCluster(than *seed) bool {
	return s.clusterID != "" && than.clusterID != "" && s.clusterID != than.clusterID
}
