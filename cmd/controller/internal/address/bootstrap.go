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
	"baton/check"
	"baton/cluster"
	"baton/config"
	"baton/internal/base/parallel"
	"baton/internal/base/phrase"
	"baton/internal/connect/clientprops"
	"baton/wire"
)

const (
	// seedWait limits the connection to a bootstrap server, the login and the requests together.
	seedWait = 10 * time.Second
	// askedSeeds is how many brokers are asked for zookeeper.connect.
	askedSeeds = 5
	// Version 2 of Metadata is the first one with the cluster's id.
	metadataVersion = 2
	// maxSeedResponse limits a response, because the first bytes from a server that is no broker could be read as a huge size.
	maxSeedResponse = 16 << 20
)

// seed is what a bootstrap server has said.
type seed struct {
	clusterID string
	brokers   []cluster.Broker // by id, each with its endpoint on the listener of the bootstrap server
	zooKeeper string           // zookeeper.connect, if it was wanted
}

// bootstrap asks the bootstrap servers in turn, and then some brokers for the address of ZooKeeper if that is wanted.
func (c *Cluster) bootstrap(ctx context.Context, findZooKeeper bool) (s *seed, err error) {
	for _, addr := range c.Bootstrap {
		var failed error
		if s, failed = c.askSeed(ctx, addr); errors.Is(failed, errKRaft) {
			return nil, kraftError(addr)
		} else if failed == nil {
			if findZooKeeper {
				s.zooKeeper, failed = c.findZooKeeper(ctx, s.brokers)
			}
			return s, failed
		}
		if err == nil || c.Client.loginError(failed) != nil { // it says more than the error of a broker that is offline
			err = failed
		}
	}
	_, asked := errors.AsType[*wire.RequestError](err)
	if err = c.Client.ConnectError(c.Bootstrap, err); asked && admin.KindOf(err) == admin.KindUnreachable {
		err = fmt.Errorf("%w. If this is the address of ZooKeeper, use --zookeeper", err)
	}
	return nil, err
}

var errKRaft = errors.New("KRaft mode")

func (c *Cluster) askSeed(ctx context.Context, addr string) (*seed, error) {
	ctx, cancel := context.WithTimeout(ctx, seedWait)
	defer cancel()
	nc, err := c.Client.connect(ctx, addr)
	if err != nil {
		return nil, err
	}
	conn := wire.NewConn(nc)
	defer conn.Close()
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
	if _, quorum := lowest[kmsg.DescribeQuorum]; quorum && !controlled { // brokers and controllers say that before a login
		return nil, errKRaft
	}
	// No list would mean all topics.
	req := &kmsg.MetadataRequest{Version: max(metadataVersion, lowest[kmsg.Metadata]), Topics: []kmsg.MetadataRequestTopic{}}
	if resp, err = conn.Ask(ctx, req); err != nil {
		return nil, err
	}
	m, s := resp.(*kmsg.MetadataResponse), &seed{}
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
func (c *Cluster) findZooKeeper(ctx context.Context, brokers []cluster.Broker) (string, error) {
	answers := make([]check.Broker, min(len(brokers), askedSeeds))
	parallel.For(len(answers), askedSeeds, func(i int) { answers[i] = c.prober().Broker(ctx, brokers[i], clientprops.Listener) })
	why := "its metadata has no brokers, so it has not heard from a controller"
	for _, b := range slices.Backward(answers) { // the reason of the lowest id remains, which is no Baton's
		_, controlled := b.APIs[kmsg.LeaderAndISR.Int16()]
		switch connect := b.Configs["zookeeper.connect"]; {
		case b.Configs["process.roles"] != "", b.Err == "" && !controlled && b.ID < config.MinRecommendedID:
			return "", kraftError(strings.Join(c.Bootstrap, ","))
		case strings.Contains(connect, "${"): // this host's config providers would replace it, perhaps with a secret
			why = fmt.Sprintf("broker %d at %s: its zookeeper.connect has a reference ${…}", b.ID, b.Addr)
		case connect != "" && controlled:
			return onHost(connect, b.Endpoints[0].Host), nil
		case b.Denied:
			why = c.Client.denied("DescribeConfigs")
		default:
			why = fmt.Sprintf("broker %d at %s: %s", b.ID, b.Addr, cmp.Or(b.Err, b.ConfErr, "it does not show zookeeper.connect"))
		}
	}
	return "", admin.Unreachable("cannot ask the brokers at %s for the address of ZooKeeper: %s. Add --zookeeper HOST:PORT[/CHROOT]",
		strings.Join(c.Bootstrap, ","), phrase.Printable(why))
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
