package config

// This file decides which value of a cluster-wide setting counts. The brokers' answers do. Baton's files count only for a broker that
// hides a setting, and Baton's own file can switch off what a controller may do.

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The cluster-wide settings that the cluster's dynamic default and a topic can override.
const (
	UncleanKey = "unclean.leader.election.enable"
	MinISRKey  = "min.insync.replicas"
)

// Values has a value for each cluster-wide setting. A comment names the key where it differs from the field's name.
type Values struct {
	UncleanLeaderElection    bool          // where neither the topic nor the cluster's dynamic default has a value
	MinInsyncReplicas        int           // likewise
	AutoLeaderRebalance      bool          // auto.leader.rebalance.enable
	ImbalanceCheckInterval   time.Duration // leader.imbalance.check.interval.seconds
	ImbalancePercentage      int           // leader.imbalance.per.broker.percentage
	NumPartitions            int
	DefaultReplicationFactor int
	AutoCreateTopics         bool          // auto.create.topics.enable
	DeleteTopic              bool          // delete.topic.enable
	QuotaWindows             int           // controller.quota.window.num
	QuotaWindowSize          time.Duration // controller.quota.window.size.seconds
	TokenExpiryCheck         time.Duration // delegation.token.expiry.check.interval.ms
	TieredStorage            bool          // remote.log.storage.system.enable
	OffsetsTopic             InternalTopic
	TransactionTopic         InternalTopic
	TransactionMinISR        int // transaction.state.log.min.isr
	log                      logDefaults
}

// InternalTopic has the settings with which __consumer_offsets or __transaction_state is created.
type InternalTopic struct {
	Partitions, ReplicationFactor, SegmentBytes int
}

// logDefaults are the brokers' defaults for topic configurations. They are kept as text; "" where Kafka has no default.
type logDefaults struct {
	retentionMillis, retentionMinutes, retentionHours, retentionBytes string
	localRetentionMillis, localRetentionBytes                         string
	cleanupPolicy, minCompactionLag, maxCompactionLag                 string
}

// Answer is what a broker has said about its settings.
type Answer struct {
	Broker int32
	// Values are those by which it behaves now. nil: it has denied the request.
	Values map[string]string
	// Static has the values without the dynamic ones, for the keys that follow the cluster's dynamic default on this broker. Without an
	// entry, the one in Values counts whatever that default says.
	Static map[string]string
	// Earlier has what it has shown before it began to deny the request. Baton's files may be older than that.
	Earlier map[string]string
	// OwnUnclean: a dynamic value of this broker alone allows unclean elections. UncleanInFile is the value of its file then.
	OwnUnclean, UncleanInFile bool
}

// Cluster has the cluster-wide settings that count. Treat it as read-only.
type Cluster struct {
	Values
	// UncleanFixed and MinISRFixed: the cluster's dynamic default changes nothing, because Baton's own file or dynamic values of single
	// brokers decide. OwnMinISR is the highest of these values, below which that default does not count; 0 if there is none.
	UncleanFixed, MinISRFixed bool
	// AnyBrokerAllowsUnclean: as the controller, a broker would elect uncleanly by default, whatever counts for Baton.
	AnyBrokerAllowsUnclean bool
	OwnMinISR              int
	// Denied: brokers were asked, and all have denied the request, so Baton's files count.
	Denied      bool
	Differences []Difference // sorted by key
	// LongestTransaction is the highest transaction.max.timeout.ms, 0 unless each broker has shown it.
	LongestTransaction time.Duration
	NoACLs             bool // each broker has shown that it has no authorizer

	entries map[string]Entry
}

// Difference is a cluster-wide setting in which Baton does not behave like each broker.
type Difference struct {
	Key, Used string
	// Brokers has the ids of the brokers by their values. With only one value, Baton's own file has switched the setting off.
	Brokers map[string][]int32
}

// Cluster returns the cluster-wide settings, by the answers of the registered brokers. If brokers differ, the highest number counts, and
// off beats on. Without an answer, it has the values of Baton's files, which nothing irreversible may depend on.
func (c *Config) Cluster(answers []Answer) *Cluster {
	shown := slices.ContainsFunc(answers, func(a Answer) bool { return a.Values != nil })
	out := &Cluster{Denied: len(answers) > 0 && !shown, entries: map[string]Entry{}}
	var merged Config
	for i := range specs {
		s := &specs[i]
		if !s.clusterWide {
			continue
		}
		e := Entry{Key: s.key, Value: s.format(c), Origin: c.origin(s.key), Doc: s.doc}
		byValue, counting, hidden := s.answered(answers)
		switch {
		case len(counting) > 0:
			if hidden && (c.Given(s.key) || !shown && c.States(s.key)) {
				counting = append(counting, e.Value)
			}
			e.Value, e.Origin = slices.MaxFunc(counting, compareCaution), OriginBrokers
		case shown && !hidden: // the brokers have no value, or are too old for the setting
			e.Value, e.Origin = s.def, OriginBrokers
		}
		if c.switchesOff(s) {
			e.Value, e.Origin = "false", c.origin(s.key)
		}
		if !s.mayDiffer && (len(byValue) > 1 || c.switchesOff(s) && byValue["true"] != nil) {
			out.Differences = append(out.Differences, c.difference(s, byValue))
		}
		_ = s.parse(&merged, e.Value)                         // parse has accepted each of these values before
		if !hidden && len(byValue) > 0 && !c.switchesOff(s) { // operators see the value with the dynamic default
			e.Value = slices.MaxFunc(slices.Collect(maps.Keys(byValue)), compareCaution)
		}
		out.entries[s.key] = e
	}
	out.Values, out.LongestTransaction = merged.files, longestTransaction(answers)
	mayHaveACLs := func(a Answer) bool { return a.Values == nil || a.Values["authorizer.class.name"] != "" }
	out.NoACLs = shown && !slices.ContainsFunc(answers, mayHaveACLs)
	out.addDynamic(c, answers)
	return out
}

func longestTransaction(answers []Answer) (longest time.Duration) {
	for _, a := range answers {
		ms, err := strconv.ParseInt(a.Values["transaction.max.timeout.ms"], 10, 32)
		if err != nil {
			return 0
		}
		longest = max(longest, time.Duration(ms)*time.Millisecond)
	}
	return longest
}

// answered returns the brokers by the values with which they behave, and the values that count while the cluster has no dynamic default.
// hidden is true if a broker has not shown a value that it has.
func (s *spec) answered(answers []Answer) (byValue map[string][]int32, counting []string, hidden bool) {
	byValue = map[string][]int32{}
	for _, a := range answers {
		value, ok := s.valueIn(a.Values)
		if !ok {
			hidden = hidden || a.Values == nil || s.essential // all releases have these, but a proxy may leave out keys
			if earlier, ok := s.valueIn(a.Earlier); ok {
				counting = append(counting, earlier)
			}
			continue
		}
		byValue[value] = append(byValue[value], a.Broker)
		if static, ok := s.valueIn(a.Static); ok {
			value = static
		}
		counting = append(counting, value)
	}
	return byValue, counting, hidden
}

// valueIn returns the value of a setting as format writes it. ok is false if there is no valid one.
func (s *spec) valueIn(values map[string]string) (value string, ok bool) {
	var scratch Config
	if value, ok = values[s.key]; !ok || s.parse(&scratch, value) != nil {
		return "", false
	}
	value = s.format(&scratch)
	return value, value != ""
}

// compareCaution orders the values of a setting so that the one that counts is the greatest.
func compareCaution(a, b string) int {
	rank := func(value string) int64 {
		if value == "false" || strings.Contains(value, "compact") {
			return 1
		}
		n, _ := strconv.ParseInt(value, 10, 64)
		return n
	}
	return cmp.Or(cmp.Compare(rank(a), rank(b)), strings.Compare(a, b))
}

// switchesOff reports whether Baton's own file forbids what a setting would allow. A broker's file is only a copy, so it forbids nothing.
func (c *Config) switchesOff(s *spec) bool {
	return s.permission && c.GivenForBaton(s.key) && s.format(c) == "false"
}

// SwitchesOffAny reports whether Baton's own file switches a cluster-wide setting off.
func (c *Config) SwitchesOffAny() bool {
	return slices.ContainsFunc(specs, func(s spec) bool { return c.switchesOff(&s) })
}

func (c *Config) difference(s *spec, byValue map[string][]int32) Difference {
	d := Difference{Key: s.key, Brokers: byValue}
	for value, ids := range byValue {
		if slices.Sort(ids); d.Used == "" || compareCaution(value, d.Used) > 0 {
			d.Used = value
		}
	}
	if c.switchesOff(s) {
		d.Used = "false"
		delete(d.Brokers, "false")
	}
	return d
}

// addDynamic finds what takes precedence over the cluster's dynamic default.
func (cl *Cluster) addDynamic(c *Config, answers []Answer) {
	byValue, _, _ := specByKey[UncleanKey].answered(answers)
	cl.AnyBrokerAllowsUnclean = byValue["true"] != nil
	own, all := ownValues(specByKey[UncleanKey], answers)
	cl.UncleanFixed = all || slices.Contains(own, "false") || c.switchesOff(specByKey[UncleanKey])
	if own, cl.MinISRFixed = ownValues(specByKey[MinISRKey], answers); len(own) > 0 {
		cl.OwnMinISR, _ = strconv.Atoi(slices.MaxFunc(own, compareCaution))
	}
}

// ownValues returns the values of the brokers that do not follow the cluster's dynamic default, and whether these are all.
func ownValues(s *spec, answers []Answer) (own []string, all bool) {
	for _, a := range answers {
		if value, ok := s.valueIn(a.Values); ok && a.Static[s.key] == "" {
			own = append(own, value)
		}
	}
	return own, len(own) > 0 && len(own) == len(answers)
}

// Value returns the value of a cluster-wide setting as text, "" for any other key.
func (cl *Cluster) Value(key string) string { return cl.entries[key].Value }

// FromBrokers reports whether the value of a cluster-wide setting is that of a broker.
func (cl *Cluster) FromBrokers(key string) bool { return cl.entries[key].Origin == OriginBrokers }

// States reports whether Baton's files say which value the brokers have. A broker's own file does so by leaving a key out, too.
func (c *Config) States(key string) bool { return c.hasBrokersFile || c.Given(key) }

// Unstated returns the cluster-wide settings without which Baton cannot control brokers that hide theirs, and that its files lack.
func (c *Config) Unstated() (keys []string) {
	for _, s := range specs {
		if s.essential && !c.States(s.key) {
			keys = append(keys, s.key)
		}
	}
	if !c.States(ProtocolKey) {
		keys = append(keys, ProtocolKey)
	}
	return keys
}

// IsClusterWide reports whether the brokers decide about a setting.
func IsClusterWide(key string) bool { return specByKey[key] != nil && specByKey[key].clusterWide }

// Protocol returns the inter-broker protocol version for Baton's requests, by the lowest one of the brokers.
func (c *Config) Protocol(lowest IBP) IBP {
	if c.GivenForBaton(ProtocolKey) {
		return min(lowest, c.InterBrokerProtocol)
	}
	return lowest
}

// warnCopies names the cluster-wide settings in Baton's own file that the brokers overrule.
func (l *loader) warnCopies() {
	var keys []string
	for i := range specs {
		s := &specs[i]
		if g, ok := l.raw[s.key]; ok && s.clusterWide && !l.ofBroker(g) && (!s.permission || s.format(l.c) != "false") {
			keys = append(keys, s.key)
		}
	}
	if len(keys) > 0 {
		l.warn(SeverityInfo, keys, "Baton takes these settings from the brokers, and its own values count only if the brokers hide theirs: %s",
			strings.Join(keys, ", "))
	}
}
