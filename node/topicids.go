package node

import (
	"bufio"
	"context"
	"maps"
	"slices"
	"time"

	"go.uber.org/zap"

	"baton/cluster"
	"baton/planner"
	"baton/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// topicIDsWithin limits how long a takeover waits for topic ids. At most topicIDsBrokers brokers are sent a request.
	topicIDsWithin  = 2 * time.Second
	topicIDsBrokers = 3
	// topicIDsAsked limits the topics in a request. After an upgrade to 2.8, no topic has an id, and the brokers have none either.
	topicIDsAsked = 1_000
)

// keepTopicIDs restores the ids of topics that have none in ZooKeeper, because a tool older than Kafka 2.8 has rewritten their znodes while no
// Baton was active. Brokers have the ids in their metadata and in their log directories, and reject other ids.
func (n *Node) keepTopicIDs(loaded *planner.Claimed) {
	missing := map[string]*planner.TopicRead{}
	for i := range loaded.Topics {
		if t := &loaded.Topics[i]; loaded.Settings.TopicIDs && t.ID.IsZero() && t.Bad == "" && len(missing) < topicIDsAsked {
			missing[t.Name] = t
		}
	}
	if len(missing) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), topicIDsWithin)
	defer cancel()
	for i, b := range loaded.Brokers {
		if len(missing) == 0 || i == topicIDsBrokers || ctx.Err() != nil {
			return
		}
		found, err := n.topicIDs(ctx, brokerAddr(b, n.config().InterBrokerListener), missing)
		if err != nil {
			n.log.Info("cannot read topic ids from a broker", zap.Int32("broker", b.ID), zap.Error(err))
			continue
		}
		for _, theirs := range found {
			if theirs.Topic == nil {
				continue
			}
			name, id := *theirs.Topic, cluster.TopicID(theirs.TopicID)
			if t := missing[name]; t != nil && !id.IsZero() {
				t.FreshID = id
				delete(missing, name)
				n.log.Warn("topic id is missing in ZooKeeper, using the one of a broker", zap.String("topic", name), zap.Stringer("id", id), zap.Int32("broker", b.ID))
			}
		}
	}
}

// topicIDs reads the ids of topics from one broker.
func (n *Node) topicIDs(ctx context.Context, addr string, topics map[string]*planner.TopicRead) ([]kmsg.MetadataResponseTopic, error) {
	nc, err := n.dial(n.config().InterBrokerListener)(ctx, addr)
	if err != nil {
		return nil, err
	}
	defer func() { _ = nc.Close() }()
	defer context.AfterFunc(ctx, func() { _ = nc.Close() })()
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 10 // the first with ids
	req.Topics = []kmsg.MetadataRequestTopic{}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := wire.Ask(nc, bufio.NewReader(nc), "baton", 1, req)
	if err != nil {
		return nil, err
	}
	return resp.(*kmsg.MetadataResponse).Topics, nil
}
