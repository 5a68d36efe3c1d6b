package simbroker

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// defaultConfigs are Kafka's defaults of the settings that a controller compares with its own.
var defaultConfigs = map[string]string{
	"auto.create.topics.enable":                "true",
	"default.replication.factor":               "1",
	"delete.topic.enable":                      "true",
	"num.partitions":                           "1",
	"offsets.topic.compression.codec":          "0",
	"offsets.topic.num.partitions":             "50",
	"offsets.topic.replication.factor":         "3",
	"offsets.topic.segment.bytes":              "104857600",
	"transaction.state.log.min.isr":            "2",
	"transaction.state.log.num.partitions":     "50",
	"transaction.state.log.replication.factor": "3",
	"transaction.state.log.segment.bytes":      "104857600",
	"unclean.leader.election.enable":           "false",
}

// DescribeConfigs, v0-4, for this broker and for topics. Of a topic's settings, it has only min.insync.replicas. Other resources have no
// configs.
func describeConfigs(p *process, from *request, req *kmsg.DescribeConfigsRequest) kmsg.Response {
	resp := respond[*kmsg.DescribeConfigsResponse](req)
	for _, res := range req.Resources {
		all, err := p.configsOf(from, res.ResourceType, res.ResourceName)
		out := kmsg.DescribeConfigsResponseResource{ResourceType: res.ResourceType, ResourceName: res.ResourceName, ErrorCode: code(err)}
		for _, key := range slices.Sorted(maps.Keys(all)) {
			if res.ConfigNames == nil || slices.Contains(res.ConfigNames, key) {
				out.Configs = append(out.Configs, all[key].describe(key, res.ResourceType))
			}
		}
		resp.Resources = append(resp.Resources, out)
	}
	return resp
}

// setting is the value of a config, and where it comes from.
type setting struct {
	value  string
	source kmsg.ConfigSource
}

func (s setting) describe(key string, of kmsg.ConfigResourceType) kmsg.DescribeConfigsResponseResourceConfig {
	return kmsg.DescribeConfigsResponseResourceConfig{Name: key, Value: &s.value, Source: s.source,
		ReadOnly: of == kmsg.ConfigResourceTypeBroker}
}

const minISRKey = "min.insync.replicas"

func (p *process) configsOf(from *request, kind kmsg.ConfigResourceType, name string) (map[string]setting, *kerr.Error) {
	switch kind {
	case kmsg.ConfigResourceTypeBroker:
		if !p.allows(from, kmsg.ACLOperationDescribeConfigs, kmsg.ACLResourceTypeCluster, "") {
			return nil, kerr.ClusterAuthorizationFailed
		}
		if name != strconv.Itoa(int(p.opts.ID)) {
			return nil, kerr.InvalidRequest // a broker describes only its own configuration
		}
		return p.ownConfigs(), nil
	case kmsg.ConfigResourceTypeTopic:
		switch {
		case !p.allowsTopic(from, kmsg.ACLOperationDescribeConfigs, name):
			return nil, kerr.TopicAuthorizationFailed
		case p.cache.sizes[name] == 0:
			return nil, kerr.UnknownTopicOrPartition
		case p.minISR[name] != 0:
			return map[string]setting{minISRKey: {strconv.Itoa(p.minISR[name]), kmsg.ConfigSourceDynamicTopicConfig}}, nil
		}
		return map[string]setting{minISRKey: p.ownConfigs()[minISRKey]}, nil
	}
	return nil, nil
}

func (p *process) ownConfigs() map[string]setting {
	static := map[string]string{
		"broker.id":                     strconv.Itoa(int(p.opts.ID)),
		"inter.broker.listener.name":    p.opts.InterBroker,
		"inter.broker.protocol.version": p.ibp.protocolName(),
		minISRKey:                       strconv.Itoa(p.opts.MinISR),
		"replica.lag.time.max.ms":       strconv.FormatInt(p.opts.LagTime.Milliseconds(), 10),
		"zookeeper.connect":             strings.Join(p.opts.ZooKeeper.Servers, ",") + p.opts.ZooKeeper.Chroot,
	}
	maps.Copy(static, p.opts.Configs)
	all := map[string]setting{}
	for key, value := range defaultConfigs {
		all[key] = setting{value, kmsg.ConfigSourceDefaultConfig}
	}
	for key, value := range static {
		all[key] = setting{value, kmsg.ConfigSourceStaticBrokerConfig}
	}
	return all
}
