package simbroker

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// defaultConfigs are Kafka's defaults of the settings that a controller follows.
var defaultConfigs = map[string]string{
	"auto.create.topics.enable":                "true",
	"auto.leader.rebalance.enable":             "true",
	"default.replication.factor":               "1",
	"delete.topic.enable":                      "true",
	"leader.imbalance.check.interval.seconds":  "300",
	"leader.imbalance.per.broker.percentage":   "10",
	"num.partitions":                           "1",
	"offsets.topic.num.partitions":             "50",
	"offsets.topic.replication.factor":         "3",
	"offsets.topic.segment.bytes":              "104857600",
	"transaction.max.timeout.ms":               "900000",
	"transaction.state.log.min.isr":            "2",
	"transaction.state.log.num.partitions":     "50",
	"transaction.state.log.replication.factor": "3",
	"transaction.state.log.segment.bytes":      "104857600",
	uncleanKey:                                 "false",
}

// pluginKeys are settings that only a plug-in knows. A broker lists them as sensitive, without their values.
var pluginKeys = []string{"super.users", "allow.everyone.if.no.acl.found", "confluent.log.placement.constraints"}

// DescribeConfigs, v0-4, for this broker and for topics. Of a topic's settings, it has only min.insync.replicas. Other resources have no
// configs.
func describeConfigs(p *process, from *request, req *kmsg.DescribeConfigsRequest) kmsg.Response {
	resp := respond[*kmsg.DescribeConfigsResponse](req)
	for _, res := range req.Resources {
		all, err := p.configsOf(from, res.ResourceType, res.ResourceName)
		out := kmsg.DescribeConfigsResponseResource{ResourceType: res.ResourceType, ResourceName: res.ResourceName, ErrorCode: code(err)}
		for _, key := range slices.Sorted(maps.Keys(all)) {
			if res.ConfigNames == nil || slices.Contains(res.ConfigNames, key) {
				out.Configs = append(out.Configs, all[key].describe(key, res.ResourceType, req.IncludeSynonyms))
			}
		}
		resp.Resources = append(resp.Resources, out)
	}
	return resp
}

// setting has the values of a config with where they come from, the one that counts first.
type setting []layer

type layer struct {
	value  string
	source kmsg.ConfigSource
}

func (s setting) describe(key string, of kmsg.ConfigResourceType, synonyms bool) kmsg.DescribeConfigsResponseResourceConfig {
	out := kmsg.DescribeConfigsResponseResourceConfig{Name: key, Source: s[0].source, ReadOnly: of == kmsg.ConfigResourceTypeBroker}
	if out.IsSensitive = slices.Contains(pluginKeys, key); out.IsSensitive {
		return out
	}
	out.Value = &s[0].value
	for i := 0; synonyms && i < len(s); i++ {
		out.ConfigSynonyms = append(out.ConfigSynonyms,
			kmsg.DescribeConfigsResponseResourceConfigConfigSynonym{Name: key, Value: &s[i].value, Source: s[i].source})
	}
	return out
}

const minISRKey, uncleanKey = "min.insync.replicas", "unclean.leader.election.enable"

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
			return map[string]setting{minISRKey: {{strconv.Itoa(p.minISR[name]), kmsg.ConfigSourceDynamicTopicConfig}}}, nil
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
	add := func(values map[string]string, source kmsg.ConfigSource) {
		for key, value := range values {
			all[key] = append(all[key], layer{value, source})
		}
	}
	add(p.dynamic[strconv.Itoa(int(p.opts.ID))], kmsg.ConfigSourceDynamicBrokerConfig)
	add(p.dynamic["<default>"], kmsg.ConfigSourceDynamicDefaultBrokerConfig)
	add(static, kmsg.ConfigSourceStaticBrokerConfig)
	add(defaultConfigs, kmsg.ConfigSourceDefaultConfig)
	return all
}

// keepDynamic stores those dynamic settings of this broker or of all brokers that a controller follows.
func (p *process) keepDynamic(entity string, config map[string]string) {
	if name, ok := strings.CutPrefix(entity, "brokers/"); ok {
		p.dynamic[name] = maps.Clone(config)
		maps.DeleteFunc(p.dynamic[name], func(key, _ string) bool {
			return key != minISRKey && key != uncleanKey && !strings.HasPrefix(key, "log.")
		})
	}
}
