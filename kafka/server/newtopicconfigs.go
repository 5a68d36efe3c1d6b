package server

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"baton/cluster/topicsettings"
	"baton/controller/planner"

	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/zap"
)

const (
	// describeTimeout is how long a CreateTopics response waits for a broker to describe the topics' configs. Clients
	// only display them.
	describeTimeout = 1500 * time.Millisecond
	// describeVersion of DescribeConfigs has the sources of values, and all supported brokers have it.
	describeVersion int16 = 2
)

// addConfigs adds the effective configs to the results of created or validated topics. They depend on the brokers'
// defaults. For a created topic, a broker describes the topic itself. For a validated topic, they are derived from
// the broker's settings, see expectedConfigs. If no broker answers in time, the configs stay empty. They are never
// null, because Java's AdminClient would fail. Topics whose configs the client may not describe are skipped.
func (r *request) addConfigs(ctx context.Context, req *kmsg.CreateTopicsRequest, topics []kmsg.CreateTopicsResponseTopic) {
	at := map[string]*kmsg.CreateTopicsResponseTopic{}
	var names []string
	for i := range topics {
		if t := &topics[i]; t.ErrorCode == 0 && t.ConfigErrorCode == 0 {
			at[t.Topic], names = t, append(names, t.Topic)
		}
	}
	if len(names) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	sample := ""
	if req.ValidateOnly {
		sample = r.anyTopic(ctx)
	}
	answer, err := r.queryAnyBroker(ctx, func(broker int32) kmsg.Request {
		question := kmsg.NewPtrDescribeConfigsRequest()
		question.Version = describeVersion
		switch {
		case !req.ValidateOnly:
			addResources(question, kmsg.ConfigResourceTypeTopic, names...)
		case sample != "":
			addResources(question, kmsg.ConfigResourceTypeTopic, sample)
			fallthrough
		default:
			addResources(question, kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(broker)))
		}
		return question
	})
	described, ok := answer.(*kmsg.DescribeConfigsResponse)
	if err != nil || !ok {
		r.logLimiter.warn(r.log, "CreateTopics response without configs: no broker described them", zap.Error(err))
		return
	}
	if req.ValidateOnly {
		addExpectedConfigs(req, described, at)
		return
	}
	for _, d := range described.Resources {
		if t := at[d.ResourceName]; t != nil && d.ErrorCode == 0 {
			for _, c := range d.Configs {
				t.Configs = append(t.Configs, kmsg.CreateTopicsResponseTopicConfig{
					Name: c.Name, Value: c.Value, ReadOnly: c.ReadOnly, Source: int8(c.Source), IsSensitive: c.IsSensitive})
			}
		}
	}
}

// anyTopic returns the name of an existing topic, or "". Its configs have the same names as those of a new topic.
func (r *request) anyTopic(ctx context.Context) (name string) {
	_ = r.view(ctx, func(v planner.View) { // without a topic, the response lacks a few configs
		for _, t := range v.Image.Topics() {
			if !t.Deleting && len(t.Partitions) > 0 {
				name = t.Name
				return
			}
		}
	})
	return name
}

// addExpectedConfigs adds configs to validated topics, which do not exist. described has the configs of a broker and
// of an existing topic.
func addExpectedConfigs(req *kmsg.CreateTopicsRequest, described *kmsg.DescribeConfigsResponse, at map[string]*kmsg.CreateTopicsResponseTopic) {
	settings, known := map[string]brokerSetting{}, map[string]bool{}
	for _, d := range described.Resources {
		for _, c := range d.Configs {
			if d.ResourceType == kmsg.ConfigResourceTypeTopic {
				known[c.Name] = true
			} else {
				settings[c.Name] = c
			}
		}
	}
	if len(settings) == 0 {
		return // the broker rejected the request
	}
	for i := range req.Topics {
		if t := at[req.Topics[i].Topic]; t != nil {
			t.Configs = expectedConfigs(settings, known, req.Topics[i].Configs)
		}
	}
}

func addResources(req *kmsg.DescribeConfigsRequest, kind kmsg.ConfigResourceType, names ...string) {
	for _, name := range names {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name})
	}
}

type brokerSetting = kmsg.DescribeConfigsResponseResourceConfig

// expectedConfigs returns the effective configs of a topic that does not exist: its own ones, then the broker's
// settings. The remote.* configs have no broker setting, and which of them exist depends on the broker's version, so
// they are included if the existing topic has them.
func expectedConfigs(settings map[string]brokerSetting, known map[string]bool, own []kmsg.CreateTopicsRequestTopicConfig) []kmsg.CreateTopicsResponseTopicConfig {
	out := []kmsg.CreateTopicsResponseTopicConfig{}
	for _, def := range topicsettings.All() {
		c := kmsg.NewCreateTopicsResponseTopicConfig()
		c.Name = def.Name
		counterparts := topicsettings.BrokerSettings(def.Name)
		i := slices.IndexFunc(own, func(o kmsg.CreateTopicsRequestTopicConfig) bool { return o.Name == def.Name })
		switch {
		case i >= 0 && own[i].Value != nil:
			c.Source, c.Value = int8(kmsg.ConfigSourceDynamicTopicConfig), kmsg.StringPtr(strings.TrimSpace(*own[i].Value))
		case len(counterparts) > 0:
			first, ok := settings[counterparts[0].Name]
			if !ok {
				continue // this broker does not have the config
			}
			c.Source = int8(first.Source)
			for _, b := range counterparts {
				if v := settings[b.Name].Value; v != nil {
					c.Value = kmsg.StringPtr(b.Convert(*v))
					break
				}
			}
		case known[def.Name], strings.HasSuffix(def.Name, ".replication.throttled.replicas"):
			c.Source, c.Value = int8(kmsg.ConfigSourceDefaultConfig), kmsg.StringPtr(def.Default)
		default:
			continue
		}
		out = append(out, c)
	}
	return out
}
