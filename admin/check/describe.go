package check

import (
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/config"
	"baton/kafka/probe"
	"baton/kafka/wire"
)

// describeVersion is the highest version of DescribeConfigs without tagged fields. Brokers since 2.6 support it, older ones
// only lower versions.
const describeVersion = 3

// dynamicSetting is a setting of a broker that kafka-configs has changed or hidden.
type dynamicSetting struct {
	own    bool    // it was set for this broker, and not as the default of the cluster
	static *string // the value of the broker's file, or Kafka's default; nil if there is neither
}

// Static returns the settings that the broker would have without dynamic ones, which may be those of an incident. They are for writing
// files. Configs says how the broker behaves now.
func (b *Broker) Static() map[string]string {
	out := maps.Clone(b.Configs)
	for key, d := range b.dynamic {
		if delete(out, key); d.static != nil {
			out[key] = *d.static
		}
	}
	return out
}

// Answer returns the broker's settings for a process that follows the cluster's dynamic default itself.
func (b *Broker) Answer() config.Answer {
	a := config.Answer{Broker: b.ID, Values: b.Configs, Static: map[string]string{}}
	if d := b.dynamic[config.UncleanKey]; d.own && strings.EqualFold(b.Configs[config.UncleanKey], "true") {
		a.OwnUnclean, a.UncleanInFile = true, d.static != nil && strings.EqualFold(*d.static, "true")
	}
	for _, key := range []string{config.UncleanKey, config.MinISRKey} {
		switch d, dynamic := b.dynamic[key]; {
		case !dynamic:
			a.Static[key] = b.Configs[key]
		case !d.own && d.static != nil:
			a.Static[key] = *d.static
		}
	}
	return a
}

// Since28 reports whether the broker runs Kafka 2.8 or later, which has introduced DescribeCluster.
func (b *Broker) Since28() bool {
	_, ok := b.APIs[kmsg.DescribeCluster.Int16()]
	return ok
}

// describe asks the broker for its settings.
func (b *Broker) describe(c *wire.Conn) error {
	req := kmsg.NewPtrDescribeConfigsRequest()
	have, ok := b.APIs[req.Key()]
	if !ok || have.Min > describeVersion {
		return errors.New("the broker does not support DescribeConfigs on this listener")
	}
	req.Version, req.IncludeSynonyms = min(have.Max, describeVersion), true
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(b.ID))}}
	d, err := probe.Ask[*kmsg.DescribeConfigsResponse](c, req)
	if err != nil {
		return err
	}
	if len(d.Resources) != 1 {
		return errors.New("DescribeConfigs: unexpected response")
	}
	if err := kerr.ErrorForCode(d.Resources[0].ErrorCode); err != nil {
		return fmt.Errorf("DescribeConfigs: %w", err)
	}
	b.Configs, b.dynamic = make(map[string]string, len(d.Resources[0].Configs)), map[string]dynamicSetting{}
	for _, x := range d.Resources[0].Configs {
		if x.Value != nil {
			b.Configs[x.Name] = *x.Value
		} else if x.IsSensitive && x.Source != kmsg.ConfigSourceDefaultConfig {
			b.Unshown = append(b.Unshown, x.Name)
		}
		if isDynamic(x.Source) {
			b.addDynamic(x)
		}
	}
	return nil
}

func isDynamic(s kmsg.ConfigSource) bool {
	return s == kmsg.ConfigSourceDynamicBrokerConfig || s == kmsg.ConfigSourceDynamicDefaultBrokerConfig
}

// addDynamic records the static values that a dynamic one hides. Those with other names count, too: with a dynamic log.retention.ms, a
// broker reports the default of log.retention.hours instead of the value in its file. Synonyms are in the order of their precedence.
func (b *Broker) addDynamic(x kmsg.DescribeConfigsResponseResourceConfig) {
	b.dynamic[x.Name] = dynamicSetting{own: x.Source == kmsg.ConfigSourceDynamicBrokerConfig}
	for _, s := range x.ConfigSynonyms {
		if d := b.dynamic[s.Name]; d.static == nil && !isDynamic(s.Source) {
			d.static = s.Value
			b.dynamic[s.Name] = d
		}
	}
}

// releaseProtocol has the oldest release for each highest version of LeaderAndIsr. The later ones are those of the newest protocols.
var releaseProtocol = map[int16]string{leaderAndISR24: "2.4", 5: "2.8", 6: "3.2"}

// HighestProtocol returns an inter-broker protocol version that the broker's release has, for a broker that hides its own.
func (b *Broker) HighestProtocol() config.IBP {
	if ibp, err := config.ParseIBP(releaseProtocol[b.APIs[apiLeaderAndISR].Max]); err == nil {
		return ibp
	}
	return config.LatestIBP
}
