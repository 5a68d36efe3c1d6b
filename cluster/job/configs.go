package job

import (
	"maps"
	"strconv"
	"strings"

	"baton/cluster/topicsettings"
	"baton/internal/phrase"
	"baton/partition"
)

// This file has Kafka's rules for which replicas a broker throttles, and at which rate.

// Side is the end of a fetch at which a throttle applies. A broker has one quota for each side. All its listed replicas share it. Those
// that are in sync count against it too, and are held back after each new leader epoch.
type Side uint8

// The sides.
const (
	Follower Side = iota
	Leader
)

// RateKey returns the broker's setting of a side.
func (s Side) RateKey() string { return [...]string{RateKey, "leader.replication.throttled.rate"}[s] }

// ListKey returns the topic's setting of a side.
func (s Side) ListKey() string {
	return [...]string{ReplicasKey, "leader.replication.throttled.replicas"}[s]
}

// AllBrokers is the entity with the defaults of all brokers. An entity is the path of a configuration below /config.
const AllBrokers = "brokers/<default>"

// BrokerEntity returns the entity of a broker.
func BrokerEntity(id int32) string { return "brokers/" + strconv.Itoa(int(id)) }

// TopicEntity returns the entity of a topic.
func TopicEntity(name string) string { return "topics/" + name }

// DefaultsApplyIn reports whether brokers with an inter-broker protocol are certain to use the rates of AllBrokers.
func DefaultsApplyIn(protocol topicsettings.Release) bool {
	return protocol == topicsettings.Release{} || protocol.Major == 3 && protocol.Minor >= 9
}

// unlimited is a rate that limits nothing. Tools write Kafka's default, the largest number, to switch a throttle off.
const unlimited = 1 << 50

// Configs has the throttle settings of a cluster. The zero value has none.
type Configs struct {
	// DefaultsApply: the brokers use the rates of AllBrokers. Before Kafka 3.9, they accept and ignore them (KAFKA-10190).
	DefaultsApply bool
	of            map[string]config
}

type config struct {
	settings map[string]string
	lists    [2]List // by side
}

// List is a topic's list of throttled replicas, as the brokers parse it.
type List struct {
	All     bool // it is *
	Entries map[Replica]bool

	// Kafka accepts spaces around the commas, but brokers then fail to parse the list (TopicConfigHandler.parseThrottledPartitions). Each
	// one parses the brokers of all entries, and the partitions of its own. So a space behind a comma only affects the next entry's broker.
	failsAll bool
	fails    map[int32]bool
}

// FailsOn reports whether a broker cannot parse the list.
func (l List) FailsOn(broker int32) bool { return l.failsAll || l.fails[broker] }

// Has reports whether the list covers a replica.
func (l List) Has(r Replica) bool { return l.All || l.Entries[r] }

func parseList(text string) List {
	if text = strings.TrimRight(strings.TrimSpace(text), ","); text == "" || text == "*" {
		return List{All: text == "*"}
	}
	l := List{Entries: map[Replica]bool{}, fails: map[int32]bool{}}
	for entry := range strings.SplitSeq(text, ",") {
		first, second, _ := strings.Cut(entry, ":")
		number, badNumber := strconv.ParseInt(first, 10, 32)
		broker, badBroker := strconv.ParseInt(second, 10, 32)
		switch {
		case badBroker != nil:
			return List{failsAll: true}
		case badNumber != nil:
			l.fails[int32(broker)] = true
		default:
			l.Entries[Replica{int32(number), int32(broker)}] = true
		}
	}
	maps.DeleteFunc(l.Entries, func(r Replica, _ bool) bool { return l.fails[r.Broker] })
	return l
}

// Set replaces the settings of an entity. It keeps the map, and never changes it.
func (c *Configs) Set(entity string, settings map[string]string) {
	if len(settings) == 0 {
		delete(c.of, entity)
		return
	}
	if c.of == nil {
		c.of = map[string]config{}
	}
	c.of[entity] = config{settings, [2]List{parseList(settings[Follower.ListKey()]), parseList(settings[Leader.ListKey()])}}
}

// Apply changes the settings as the write of a job's throttle does.
func (c *Configs) Apply(t *Throttle) {
	settings := map[string]string{}
	maps.Copy(settings, c.Of(t.Entity()))
	if settings[t.Key()] = t.Apply(settings[t.Key()]); settings[t.Key()] == "" {
		delete(settings, t.Key())
	}
	c.Set(t.Entity(), settings)
}

// Of returns the settings of an entity.
func (c *Configs) Of(entity string) map[string]string { return c.of[entity].settings }

// List returns a list of a topic.
func (c *Configs) List(s Side, topic string) List { return c.of[TopicEntity(topic)].lists[s] }

// Quota returns the bytes a second that the listed replicas of a broker share, or 0 if they have no limit. A rate in the broker's file has
// no effect.
func (c *Configs) Quota(s Side, broker int32) int64 { return c.quota(s.RateKey(), broker) }

func (c *Configs) quota(key string, broker int32) int64 {
	text := c.Of(BrokerEntity(broker))[key]
	if text == "" && c.DefaultsApply {
		text = c.Of(AllBrokers)[key]
	}
	if rate, err := strconv.ParseInt(text, 10, 64); err == nil && rate < unlimited {
		return max(rate, 1) // the value 0 is the tightest limit
	}
	return 0
}

// Rate returns the rate at which a broker throttles its replica of a partition, or 0 if it does not. It takes both an entry and a rate.
func (c *Configs) Rate(s Side, id partition.ID, broker int32) int64 {
	// A broker parses the list for leaders first, and stops if that fails.
	if !c.List(s, id.Topic).Has(Replica{id.Number, broker}) || c.List(Leader, id.Topic).FailsOn(broker) {
		return 0
	}
	return c.Quota(s, broker)
}

// CopyRate returns the lower of the rates at both ends of a copy, or 0 if neither throttles it.
func (c *Configs) CopyRate(id partition.ID, leader, receiver int32) int64 {
	out, in := c.Rate(Leader, id, leader), c.Rate(Follower, id, receiver)
	if out == 0 || in == 0 {
		return max(out, in)
	}
	return min(out, in)
}

// WhyUnthrottled says what a follower without a throttle lacks, as a clause.
func (c *Configs) WhyUnthrottled(id partition.ID, broker int32) string {
	var lacks []string
	for _, s := range []Side{Leader, Follower} {
		if c.List(s, id.Topic).FailsOn(broker) {
			lacks = append(lacks, "the broker cannot parse "+s.ListKey()+" of its topic (remove its spaces and empty entries)")
		}
	}
	if r, l := (Replica{id.Number, broker}), c.List(Follower, id.Topic); !l.Has(r) && !l.FailsOn(broker) {
		lacks = append(lacks, ReplicasKey+" of its topic lacks "+r.String())
	}
	if c.Quota(Follower, broker) == 0 {
		text := "the broker has no " + RateKey
		if !c.DefaultsApply && c.Of(AllBrokers)[RateKey] != "" {
			text += " of its own (the default counts from inter-broker protocol 3.9 on)"
		}
		lacks = append(lacks, text)
	}
	return strings.Join(lacks, ", and ")
}

// RemoveCommand returns the command that removes a setting of one broker or topic.
func RemoveCommand(entity, key string) string {
	kind, name, _ := strings.Cut(entity, "/")
	return "kafka-configs --bootstrap-server BROKER --alter --entity-type " + kind + " --entity-name " + phrase.Quote(name) +
		" --delete-config " + key
}
