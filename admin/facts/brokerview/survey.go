package brokerview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/cluster"
	"baton/config"
	"baton/internal/parallel"
	"baton/internal/phrase"
	"baton/kafka/wire"
)

const (
	// answerWait limits the connection to a broker, the login and the small requests together.
	answerWait = 5 * time.Second
	// brokersAtOnce is large, because each broker behind a firewall takes all of answerWait.
	brokersAtOnce = 256
)

var (
	errSilent      = errors.New("it has not answered in time")
	errOtherBroker = errors.New("another broker answers at its address")
)

// Denied reports whether a broker's authorizer has caused an error.
func Denied(err error) bool {
	return errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, kerr.TopicAuthorizationFailed)
}

// briefly limits a step to answerWait, and leaves half of the caller's time for the next ones.
func briefly(ctx context.Context) (context.Context, context.CancelFunc) {
	if end, ok := ctx.Deadline(); ok {
		return context.WithTimeout(ctx, min(answerWait, time.Until(end)/2))
	}
	return context.WithTimeout(ctx, answerWait)
}

// survey returns the list of brokers that most brokers have, and its members by id.
func (r *Reader) survey(ctx context.Context, seeds []string, clusterID string) (out []*Node, _ *kmsg.MetadataResponse, _ error) {
	list, err := r.firstList(ctx, seeds, clusterID)
	if err != nil {
		return nil, nil, err
	}
	asked := map[int32]*Node{}
	r.askAll(ctx, list, asked)
	first, all := asked[list.Brokers[0].NodeID], &kmsg.MetadataResponse{ClusterID: list.ClusterID}
	for _, n := range asked {
		if n.Err == nil {
			all.Brokers = append(all.Brokers, n.list.Brokers...)
		}
	}
	r.askAll(ctx, all, asked) // the result must not depend on the seed, whose list may lack some
	if list = commonList(asked); list == nil {
		return nil, nil, fmt.Errorf("no broker answers at the address in its advertised.listeners: broker %d at %s: %w",
			first.ID, phrase.Printable(first.Addr()), cmp.Or(first.Err, errNoBrokers))
	}
	r.askAll(ctx, list, asked) // if only those of the second round know a broker
	for _, b := range list.Brokers {
		out = append(out, asked[b.NodeID])
	}
	return slices.Compact(out), list, nil
}

var errNoBrokers = errors.New("its metadata has no brokers, so it has not heard from a controller")

// firstList returns the list of brokers from the seed that answers first.
func (r *Reader) firstList(ctx context.Context, seeds []string, clusterID string) (*kmsg.MetadataResponse, error) {
	if len(seeds) == 0 {
		return nil, errors.New("the address of no broker is known")
	}
	ctx, cancel := briefly(ctx)
	defer cancel()
	nodes := make([]Node, len(seeds))
	parallel.For(len(seeds), brokersAtOnce, func(i int) {
		n := &nodes[i]
		c, err := r.greet(ctx, seeds[i], n, clusterID)
		if n.Err = err; err != nil {
			return
		}
		if c.Close(); len(n.list.Brokers) == 0 {
			n.Err = errNoBrokers
		} else {
			cancel()
		}
	})
	if i := slices.IndexFunc(nodes, func(n Node) bool { return n.Err == nil }); i >= 0 {
		return nodes[i].list, nil
	}
	return nil, fmt.Errorf("%s: %w", phrase.Printable(seeds[0]), nodes[0].Err)
}

// greet opens a connection, and asks for the versions and the list of brokers.
func (r *Reader) greet(ctx context.Context, addr string, n *Node, clusterID string) (*wire.Conn, error) {
	c, err := r.connect(ctx, addr)
	if err != nil {
		return nil, err
	}
	resp, err := c.Ask(ctx, kmsg.NewPtrApiVersionsRequest()) // an error closes the connection
	if err != nil {
		return nil, inTime(ctx, err)
	}
	n.Versions = map[int16]int16{}
	for _, k := range resp.(*kmsg.ApiVersionsResponse).ApiKeys {
		n.Versions[k.ApiKey] = k.MaxVersion
	}
	noTopics := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}} // no list would mean all
	if n.list, err = ask[*kmsg.MetadataResponse](ctx, c, n, noTopics); err == nil {
		slices.SortFunc(n.list.Brokers, func(a, b kmsg.MetadataResponseBroker) int { return cmp.Compare(a.NodeID, b.NodeID) })
		if id := text(n.list.ClusterID); id != "" && clusterID != "" && id != clusterID {
			err = fmt.Errorf("it belongs to cluster %s, and not to %s", phrase.Printable(id), phrase.Printable(clusterID))
		}
	}
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// askAll adds the members of a list that have not been asked yet.
func (r *Reader) askAll(ctx context.Context, list *kmsg.MetadataResponse, asked map[int32]*Node) {
	ctx, cancel := briefly(ctx)
	defer cancel()
	var nodes []*Node
	for _, b := range list.Brokers {
		if asked[b.NodeID] == nil {
			asked[b.NodeID] = &Node{Broker: cluster.Broker{ID: b.NodeID, Rack: text(b.Rack), HasRack: b.Rack != nil,
				Endpoints: []cluster.Endpoint{{Listener: r.Listener, Host: b.Host, Port: b.Port}}}}
			nodes = append(nodes, asked[b.NodeID])
		}
	}
	parallel.For(len(nodes), brokersAtOnce, func(i int) {
		if err := r.askNode(ctx, nodes[i], text(list.ClusterID)); err != nil {
			*nodes[i] = Node{Broker: nodes[i].Broker, Err: err, movesErr: err}
		}
	})
}

func (r *Reader) askNode(ctx context.Context, n *Node, clusterID string) error {
	c, err := r.greet(ctx, n.Addr(), n, clusterID)
	if err != nil {
		return err
	}
	defer c.Close()
	if n.Settings, n.SettingsErr = ownSettings(ctx, c, n); errors.Is(n.SettingsErr, kerr.InvalidRequest) {
		return errOtherBroker
	}
	// This comes last, because a broker keeps the request while it finds no KRaft controller.
	moves, err := ask[*kmsg.ListPartitionReassignmentsResponse](ctx, c, n,
		&kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: int32(answerWait.Milliseconds())})
	if err == nil {
		err = kerr.ErrorForCode(moves.ErrorCode)
	}
	if n.movesErr = err; err == nil {
		n.moves = moves
	}
	return nil
}

// isBaton recognizes the active Baton, which is in the list so that clients find it. It offers the same requests as a broker, so a setting
// of its own tells them apart: a broker shows no value for a key that it does not know. Without settings, only the id is left.
func (n *Node) isBaton(list *kmsg.MetadataResponse) bool {
	if n.Settings != nil {
		return n.Settings["controller.mode"] != ""
	}
	return n.ID >= config.MinRecommendedID && n.ID == list.ControllerID && len(list.Brokers) > 1 && !n.inKRaftMode()
}

func (n *Node) inKRaftMode() bool { return n.Err == nil && !n.supports(kmsg.LeaderAndISR) }

// commonList returns the list that most nodes have, nil if none has one. A broker that is cut off still lists itself, while the others
// do not, so the shorter list wins a tie. If any broker runs in KRaft mode, only such brokers count; see dropFenced.
func commonList(asked map[int32]*Node) *kmsg.MetadataResponse {
	var lists []*kmsg.MetadataResponse
	votes, kraft := map[string]int{}, slices.ContainsFunc(slices.Collect(maps.Values(asked)), (*Node).inKRaftMode)
	for _, id := range slices.Sorted(maps.Keys(asked)) {
		if n := asked[id]; n.Err == nil && len(n.list.Brokers) > 0 && n.inKRaftMode() == kraft {
			lists = append(lists, n.list)
			votes[members(n.list)]++
		}
	}
	if len(lists) == 0 {
		return nil
	}
	return slices.MaxFunc(lists, func(a, b *kmsg.MetadataResponse) int {
		return cmp.Or(cmp.Compare(votes[members(a)], votes[members(b)]), cmp.Compare(len(b.Brokers), len(a.Brokers)))
	})
}

// members returns the ids in a list as a text.
func members(list *kmsg.MetadataResponse) string {
	return fmt.Sprint(phrase.Each(list.Brokers, func(b kmsg.MetadataResponseBroker) string { return fmt.Sprint(b.NodeID) }))
}
