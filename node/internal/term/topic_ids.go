package term

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/zap"

	"baton/cluster"
	"baton/controller/api"
	"baton/kafka/wire"
	"baton/node/internal/brokers"
)

const (
	// topicIDsWithin limits how long a takeover waits for topic ids. At most topicIDsBrokers brokers are sent a request.
	topicIDsWithin  = 2 * time.Second
	topicIDsBrokers = 3
	// topicIDsAsked limits the topics in a request. After an upgrade to 2.8, no topic has an id, and the brokers have none either.
	topicIDsAsked = 1_000
)

// keepTopicIDs restores the ids of topics that have none in ZooKeeper, because a tool older than Kafka 2.8 has rewritten their znodes while
// no Baton was active. Brokers have the ids in their metadata and in their log directories, and reject other ids.
func (t *Term) keepTopicIDs(loaded *api.Claimed) {
	log := t.with.Env.Log
	missing := map[string]*api.TopicRead{}
	for i := range loaded.Topics {
		if topic := &loaded.Topics[i]; loaded.Settings.TopicIDs && topic.ID.IsZero() && topic.Bad == "" && len(missing) < topicIDsAsked {
			missing[topic.Name] = topic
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
		found, err := t.topicIDs(ctx, b, slices.Sorted(maps.Keys(missing)))
		if err != nil {
			log.Info("cannot read topic ids from a broker", zap.Int32("broker", b.ID), zap.Error(err))
			continue
		}
		for _, theirs := range found {
			if theirs.Topic == nil {
				continue
			}
			name, id := *theirs.Topic, cluster.TopicID(theirs.TopicID)
			if topic := missing[name]; topic != nil && !id.IsZero() {
				topic.FreshID = id
				delete(missing, name)
				log.Warn("topic id is missing in ZooKeeper, using the one of a broker",
					zap.String("topic", name), zap.Stringer("id", id), zap.Int32("broker", b.ID))
			}
		}
	}
}

// topicIDs reads the ids of topics from one broker.
func (t *Term) topicIDs(ctx context.Context, b cluster.Broker, topics []string) ([]kmsg.MetadataResponseTopic, error) {
	listener := t.with.Env.Config().InterBrokerListener
	nc, err := t.with.Security.Dial(listener)(ctx, brokers.Address(b, listener))
	if err != nil {
		return nil, err
	}
	req := kmsg.NewPtrMetadataRequest()
	req.Version = 10 // the first with ids
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := wire.AskOnce(ctx, nc, req)
	if err != nil {
		return nil, err
	}
	return resp.(*kmsg.MetadataResponse).Topics, nil
}
