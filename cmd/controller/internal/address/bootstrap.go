package address

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin"
	"baton/admin/check"
	"baton/cluster"
	"baton/config"
	"baton/config/clientprops"
	"baton/internal/parallel"
	"baton/internal/phrase"
	"baton/kafka/wire"
)

const (
	// seedWait limits the connection to a bootstrap server, the login and the requests together.
	seedWait = 10 * time.Second
	// nextSeed is how long a silent bootstrap server delays the next one.
	nextSeed = time.Second
	// askedSeeds is how many brokers are asked for zookeeper.connect.
	askedSeeds = 5
	// Version 2 of Metadata is the first one with the cluster's id.
	metadataVersion = 2
	// maxSeedResponse limits a response, because the first bytes from a server that is no broker could be read as a huge size.
	maxSeedResponse = 16 << 20
)

// seed is what a bootstrap server has said.
type seed struct {
	addr      string
	clusterID string
	brokers   []cluster.Broker // by id, each with its endpoint on the listener of the bootstrap server
	kraft     bool             // it runs in KRaft mode
}

// bootstrap returns the first answer of a bootstrap server. It asks the next one when one has failed, or is silent for nextSeed.
func (c Client) bootstrap(ctx context.Context, addrs []string) (*seed, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	errs, answers := make([]error, len(addrs)), make(chan *seed, len(addrs))
	for asked, failed := 0, 0; failed < len(errs); {
		if i := asked; i < len(errs) {
			asked++
			go func() {
				var s *seed
				s, errs[i] = c.askSeed(ctx, addrs[i])
				answers <- s
			}()
		}
		select {
		case s := <-answers:
			if s != nil {
				return s, nil
			}
			failed++
		case <-time.After(nextSeed):
		}
	}
	return nil, c.bootstrapError(addrs, errs)
}

// Reach returns as soon as one of some brokers answers, and otherwise says why none does. clusterID may be empty.
func (c Client) Reach(ctx context.Context, addrs []string) (clusterID string, _ error) {
	s, err := c.bootstrap(ctx, addrs)
	if err != nil {
		return "", err
	}
	return s.clusterID, nil
}

// errKRaft is the answer of a KRaft controller, which has no metadata for clients.
var errKRaft = errors.New("KRaft mode")

func (c Client) askSeed(ctx context.Context, addr string) (*seed, error) {
	ctx, cancel := context.WithTimeout(ctx, seedWait)
	defer cancel()
	nc, err := c.connect(ctx, addr)
	if err != nil {
		return nil, err
	}
	conn := wire.NewConn(nc)
	defer conn.Close()
	s, err := readSeed(ctx, conn)
	if err == nil {
		s.addr = addr
	}
	return s, err
}

// readSeed sends the requests with which every client begins.
func readSeed(ctx context.Context, conn *wire.Conn) (*seed, error) {
	conn.MaxResponse = maxSeedResponse
	resp, err := conn.Ask(ctx, kmsg.NewPtrApiVersionsRequest())
	if err != nil {
		return nil, err
	}
	lowest := map[kmsg.Key]int16{}
	for _, k := range resp.(*kmsg.ApiVersionsResponse).ApiKeys {
		lowest[kmsg.Key(k.ApiKey)] = k.MinVersion
	}
	_, controlled := lowest[kmsg.LeaderAndISR]
	_, quorum := lowest[kmsg.DescribeQuorum]
	if _, metadata := lowest[kmsg.Metadata]; quorum && !metadata {
		return nil, errKRaft
	}
	// No list would mean all topics.
	req := &kmsg.MetadataRequest{Version: max(metadataVersion, lowest[kmsg.Metadata]), Topics: []kmsg.MetadataRequestTopic{}}
	if resp, err = conn.Ask(ctx, req); err != nil {
		return nil, fmt.Errorf("%w: %w", errNoMetadata, err)
	}
	m, s := resp.(*kmsg.MetadataResponse), &seed{kraft: quorum && !controlled}
	if m.ClusterID != nil {
		s.clusterID = *m.ClusterID
	}
	for _, b := range m.Brokers {
		e := cluster.Endpoint{Listener: clientprops.Listener, Host: b.Host, Port: b.Port}
		s.brokers = append(s.brokers, cluster.Broker{ID: b.NodeID, Endpoints: []cluster.Endpoint{e}})
	}
	slices.SortFunc(s.brokers, func(a, b cluster.Broker) int { return cmp.Compare(a.ID, b.ID) })
	return s, nil
}

// findZooKeeper returns zookeeper.connect of one of the brokers.
func (c *Cluster) findZooKeeper(ctx context.Context) (string, error) {
	where := strings.Join(c.Bootstrap, ",")
	if c.seed.kraft {
		return "", &NoZooKeeperError{KRaft: true, Err: kraftError(where)}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make([]check.Broker, min(len(c.seed.brokers), askedSeeds))
	parallel.For(len(answers), askedSeeds, func(i int) {
		if answers[i] = c.prober().Broker(ctx, c.seed.brokers[i], clientprops.Listener); zooKeeperOf(answers[i]) != "" {
			cancel() // a silent broker must not delay the command
		}
	})
	why, kraft := "its metadata has no brokers, so it has not heard from a controller", false
	for _, b := range slices.Backward(answers) { // the reason of the lowest id remains, which is no Baton's
		switch {
		case zooKeeperOf(b) != "":
			return zooKeeperOf(b), nil
		case b.Configs["process.roles"] != "", b.Err == "" && !takesLeaderAndISR(b) && b.ID < config.MinRecommendedID:
			kraft = true
		case strings.Contains(b.Configs[connectKey], "${"):
			why = fmt.Sprintf("broker %d at %s: its zookeeper.connect has a reference ${…}", b.ID, b.Addr)
		case b.Denied:
			why = c.Client.denied("DescribeConfigs")
		default:
			why = fmt.Sprintf("broker %d at %s: %s", b.ID, b.Addr, cmp.Or(b.Err, b.ConfErr, "it does not show zookeeper.connect"))
		}
	}
	if kraft {
		return "", &NoZooKeeperError{KRaft: true, Err: kraftError(where)}
	}
	if len(answers) > 0 && !slices.ContainsFunc(answers, func(b check.Broker) bool { return b.Err == "" }) {
		return "", &NoZooKeeperError{Err: admin.Unreachable("%s has answered, but no broker does at its address in advertised.listeners: %s",
			where, phrase.Printable(why))}
	}
	return "", &NoZooKeeperError{Err: admin.Unreachable("cannot ask the brokers at %s for the address of ZooKeeper: %s. "+
		"Add --zookeeper HOST:PORT[/CHROOT]", where, phrase.Printable(why))}
}

const connectKey = "zookeeper.connect"

func takesLeaderAndISR(b check.Broker) bool {
	_, ok := b.APIs[kmsg.LeaderAndISR.Int16()]
	return ok
}

// zooKeeperOf returns a broker's zookeeper.connect for this host, or "". A value with a reference is useless, because this host's config
// providers would replace it, perhaps with a secret.
func zooKeeperOf(b check.Broker) string {
	connect := strings.TrimSpace(b.Configs[connectKey])
	if connect == "" || strings.Contains(connect, "${") || !takesLeaderAndISR(b) {
		return ""
	}
	host, _, _ := net.SplitHostPort(b.Addr) // the broker has answered there
	return onHost(connect, host)
}

// onHost returns a broker's zookeeper.connect as other hosts have to write it: its localhost is the host of the broker.
func onHost(connect, host string) string {
	if isLoopback(host) {
		return connect
	}
	list, chroot, hasChroot := strings.Cut(connect, "/")
	servers := strings.Split(list, ",")
	for i, server := range servers {
		name, port, err := net.SplitHostPort(strings.TrimSpace(server))
		if err != nil {
			name, port = strings.TrimSpace(server), "2181"
		}
		if isLoopback(name) {
			servers[i] = net.JoinHostPort(host, port)
		}
	}
	if list = strings.Join(servers, ","); hasChroot {
		return list + "/" + chroot
	}
	return list
}

func isLoopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}
