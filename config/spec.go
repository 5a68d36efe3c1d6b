package config

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// spec is one supported key. parse stores a given value; its error names only what was expected. format formats the value
// so that parse can read it again; only show is for output.
type spec struct {
	key, doc string
	def      string // "" with required unset: the zero value, or derived in derive.go
	parse    func(*Config, string) error
	format   func(*Config) string
	required bool
	reload   bool // takes effect on SIGHUP
	shared   bool // cluster-wide: compared with the brokers' own value
	secret   bool // never shown, and not allowed in --set
	scoped   bool // see scoped
	label    bool // a name that only people read, so a file may have it in UTF-8
	// mask removes the parts of a value that may be secret. It may be nil.
	mask func(string) string
}

type option func(*spec)

func required(s *spec) { s.required = true }
func reload(s *spec)   { s.reload = true }
func shared(s *spec)   { s.shared = true }
func label(s *spec)    { s.label = true }

// show returns the value for output.
func (s *spec) show(c *Config) string {
	if s.secret && (!s.scoped || s.format(c) != "") {
		return Hidden
	}
	if g := c.origins[s.key]; g.provided {
		return s.masked(g.value)
	}
	return s.masked(s.format(c))
}

func (s *spec) masked(value string) string {
	if s == nil || s.mask == nil {
		return value
	}
	return s.mask(value)
}

// expected returns what parse expects, for errors about a value that must not be shown. It is the error of another value.
func (s *spec) expected() error {
	const other = "no valid value"
	var scratch Config
	if err := s.parse(&scratch, other); err != nil {
		return errors.New(strings.ReplaceAll(err.Error(), other, Hidden))
	}
	return errors.New("a valid value")
}

// specs is sorted by key, and so is everything generated from it.
var specs = buildSpecs()

var specByKey = func() map[string]*spec {
	m := make(map[string]*spec, len(specs))
	for i := range specs {
		m[specs[i].key] = &specs[i]
	}
	return m
}()

func buildSpecs() []spec {
	all := slices.Concat(zooKeeperSpecs(), listenerSpecs(), topicSpecs(), logSpecs(), internalTopicSpecs(),
		ownSpecs(), lossSpecs(), rebalanceSpecs(), securitySpecs(), tlsSpecs(), saslSpecs(), oauthSpecs(),
		zooKeeperTLSSpecs(), adminSpecs(), usageSpecs(), repairSpecs(), backupSpecs())
	slices.SortFunc(all, func(a, b spec) int { return strings.Compare(a.key, b.key) })
	return all
}

func zooKeeperSpecs() []spec {
	return []spec{
		{key: "zookeeper.connect", required: true,
			doc: "ZooKeeper servers of the Kafka cluster, host:port,host:port, with an optional /chroot at the end. The chroot must be the one that the brokers use.",
			parse: func(c *Config, v string) (err error) {
				c.ZooKeeperServers, c.ZooKeeperChroot, err = parseConnect(v)
				return
			},
			format: func(c *Config) string { return strings.Join(c.ZooKeeperServers, ",") + c.ZooKeeperChroot }},
		millis("zookeeper.session.timeout.ms", "18000", "ZooKeeper session timeout, in ms. If Baton cannot reach ZooKeeper for this long, it loses the controller role. It may be shorter than the "+
			"brokers' timeout.",
			func(c *Config) *time.Duration { return &c.ZooKeeperSessionTimeout }),
		millis("zookeeper.connection.timeout.ms", "", "Maximum time to wait for the first connection to ZooKeeper, in ms. Default: zookeeper.session.timeout.ms.",
			func(c *Config) *time.Duration { return &c.ZooKeeperConnectionTimeout }),
	}
}

func listenerSpecs() []spec {
	listeners := func(key, doc string, at func(*Config) *[]Listener, opts ...option) spec {
		return build(key, "", doc, at, parseListeners, formatListeners, opts...)
	}
	name := func(key, doc string, at func(*Config) *string) spec {
		return build(key, "", doc, at, parseListenerName, trim)
	}
	return []spec{
		integer("node.id", "", 0, math.MaxInt32, "Id of this Baton. It must differ from the id of every broker and of every other Baton; use 2000000 or higher.",
			func(c *Config) *int { return &c.NodeID }, required),
		listeners("listeners", "Addresses on which Baton accepts connections from brokers and clients, NAME://host:port, comma-separated.",
			func(c *Config) *[]Listener { return &c.Listeners }, required),
		listeners("advertised.listeners", "Addresses that Baton publishes to brokers and clients, NAME://host:port, comma-separated. Default: listeners.",
			func(c *Config) *[]Listener { return &c.AdvertisedListeners }),
		build("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL",
			"Map of listener names to security protocols, NAME:PROTOCOL, comma-separated.",
			func(c *Config) *map[string]string { return &c.ListenerSecurityProtocolMap }, parseProtocolMap, formatProtocolMap),
		name("inter.broker.listener.name", "Name of the listener for communication between brokers and Baton. Default: the listener named in security.inter.broker.protocol. Set only "+
			"one of the two.",
			func(c *Config) *string { return &c.InterBrokerListener }),
		word("security.inter.broker.protocol", "PLAINTEXT", "Security protocol for communication between brokers and Baton; it selects the listener of the same name. Set either this or "+
			"inter.broker.listener.name.",
			func(c *Config) *string { return &c.securityInterBrokerProtocol }, func(v string) (string, error) {
				if v = strings.ToUpper(trim(v)); slices.Contains(protocols, v) { // brokers up to 2.8 accept lower case
					return v, nil
				}
				return "", fmt.Errorf("one of %s", strings.Join(protocols, ", "))
			}),
		name("control.plane.listener.name", "Name of the listener for communication between the controller and brokers, if the brokers have a separate one.",
			func(c *Config) *string { return &c.ControlPlaneListener }),
		build("inter.broker.protocol.version", "3.9", "The brokers' inter.broker.protocol.version; during a rolling upgrade, the lowest one. It determines the request versions and features that Baton uses.",
			func(c *Config) *IBP { return &c.InterBrokerProtocol }, ParseIBP, IBP.String, shared),
		millis("controller.socket.timeout.ms", "30000", "Maximum time to wait for a connection to a broker, in ms. Values above 10000 count as 10000.",
			func(c *Config) *time.Duration { return &c.ControllerSocketTimeout }),
		millis("request.timeout.ms", "30000", "Maximum time to wait for a broker's response to LeaderAndIsr, UpdateMetadata or StopReplica, in ms.",
			func(c *Config) *time.Duration { return &c.RequestTimeout }),
		integer("socket.request.max.bytes", "104857600", 1, math.MaxInt32, "Maximum size of a request that Baton accepts, in bytes.",
			func(c *Config) *int { return &c.SocketRequestMaxBytes }),
		integer("max.connections", "2147483647", 0, math.MaxInt32, "Maximum number of connections that Baton accepts. Each registered broker can open 10 more.",
			func(c *Config) *int { return &c.MaxConnections }, reload),
		build("connections.max.idle.ms", "600000",
			"Idle connection timeout, in ms: Baton closes a connection that sends no request for this long. -1: no timeout. "+
				"The active Baton closes idle connections of Java producers and consumers after a second at most.",
			func(c *Config) *time.Duration { return &c.ConnectionsMaxIdle }, parseIdle, formatMillis),
		text("broker.rack", "", "Rack that Baton publishes for itself.", func(c *Config) *string { return &c.Rack }),
	}
}

func topicSpecs() []spec {
	return []spec{
		boolean("unclean.leader.election.enable", "false", "Whether a replica that is not in the ISR can become leader as a last resort. This can lose data.",
			func(c *Config) *bool { return &c.UncleanLeaderElection }, reload, shared),
		boolean("auto.leader.rebalance.enable", "true", "Whether Baton runs preferred leader elections automatically.",
			func(c *Config) *bool { return &c.AutoLeaderRebalance }, reload, shared),
		seconds("leader.imbalance.check.interval.seconds", "300", "How often to check for leader imbalance, in seconds.",
			func(c *Config) *time.Duration { return &c.ImbalanceCheckInterval }, reload, shared),
		integer("leader.imbalance.per.broker.percentage", "10", 0, math.MaxInt32, "Leader imbalance allowed per broker, in percent: of the partitions that have the broker as preferred leader, the share with another leader. "+
			"Above it, Baton runs preferred leader elections.",
			func(c *Config) *int { return &c.ImbalancePercentage }, reload, shared),
		integer("num.partitions", "1", 1, math.MaxInt32, "Default number of partitions of a new topic.",
			func(c *Config) *int { return &c.NumPartitions }, reload, shared),
		integer("default.replication.factor", "1", 1, math.MaxInt16, "Default replication factor of a new topic.",
			func(c *Config) *int { return &c.DefaultReplicationFactor }, reload, shared),
		integer("min.insync.replicas", "1", 1, math.MaxInt32, "Minimum number of in-sync replicas for writes with acks=all; the default for topics without a value of their own.",
			func(c *Config) *int { return &c.MinInsyncReplicas }, reload, shared),
		boolean("auto.create.topics.enable", "true", "Whether a Metadata request for an unknown topic creates the topic.",
			func(c *Config) *bool { return &c.AutoCreateTopics }, reload, shared),
		boolean("delete.topic.enable", "true", "Whether clients can delete topics.",
			func(c *Config) *bool { return &c.DeleteTopic }, shared),
		integer("controller.quota.window.num", "11", 1, math.MaxInt32, "Number of samples that a controller_mutation_rate quota is measured over. More samples allow larger bursts.",
			func(c *Config) *int { return &c.QuotaWindows }, reload, shared),
		seconds("controller.quota.window.size.seconds", "1", "Time span of each sample of a controller_mutation_rate quota, in seconds.",
			func(c *Config) *time.Duration { return &c.QuotaWindowSize }, reload, shared),
		build("delegation.token.expiry.check.interval.ms", "3600000", "How often to remove expired delegation tokens, in ms.",
			func(c *Config) *time.Duration { return &c.TokenExpiryCheck }, parseLongMillis, formatMillis, reload, shared),
		text("create.topic.policy.class.name", "", "The brokers' policy class for new topics. Baton cannot run Java classes: the policy is not applied to topics created through Baton.",
			func(c *Config) *string { return &c.CreateTopicPolicy }),
		text("alter.config.policy.class.name", "", "The brokers' policy class for configuration changes. The brokers apply it, also to changes that are requested through Baton.",
			func(c *Config) *string { return &c.AlterConfigPolicy }),
	}
}

// logSpecs are the brokers' defaults for topic configurations. Baton validates a new topic with them where it sets no value of its own.
func logSpecs() []spec {
	const brokerDefault = "Broker default used to validate new topics: "
	return []spec{
		boolean("remote.log.storage.system.enable", "false", "Whether the brokers have tiered storage. If not, Baton rejects topics with remote.storage.enable=true.",
			func(c *Config) *bool { return &c.TieredStorage }, reload, shared),
		long("log.retention.ms", "", math.MinInt64, brokerDefault+"retention time, in ms. Default: log.retention.minutes.",
			func(c *Config) *string { return &c.Log.RetentionMillis }),
		long("log.retention.minutes", "", math.MinInt32, brokerDefault+"retention time, in minutes. Default: log.retention.hours.",
			func(c *Config) *string { return &c.Log.RetentionMinutes }),
		long("log.retention.hours", "168", math.MinInt32, brokerDefault+"retention time, in hours.",
			func(c *Config) *string { return &c.Log.RetentionHours }),
		long("log.retention.bytes", "-1", math.MinInt64, brokerDefault+"maximum size of a partition, in bytes. -1: no limit.",
			func(c *Config) *string { return &c.Log.RetentionBytes }),
		long("log.local.retention.ms", "-2", -2, brokerDefault+"retention time on local disks with tiered storage, in ms. -2: the same as log.retention.ms.",
			func(c *Config) *string { return &c.Log.LocalRetentionMillis }),
		long("log.local.retention.bytes", "-2", -2, brokerDefault+"maximum size of a partition on local disks with tiered storage, in bytes. -2: the same as log.retention.bytes.",
			func(c *Config) *string { return &c.Log.LocalRetentionBytes }),
		word("log.cleanup.policy", "delete", brokerDefault+"cleanup policy, delete, compact or both.",
			func(c *Config) *string { return &c.Log.CleanupPolicy }, parseCleanupPolicy, reload),
		long("log.cleaner.min.compaction.lag.ms", "0", math.MinInt64, brokerDefault+"minimum time that a record remains uncompacted, in ms.",
			func(c *Config) *string { return &c.Log.MinCompactionLag }),
		long("log.cleaner.max.compaction.lag.ms", "9223372036854775807", 1, brokerDefault+"maximum time that a record remains ineligible for compaction, in ms.",
			func(c *Config) *string { return &c.Log.MaxCompactionLag }),
	}
}

func internalTopicSpecs() []spec {
	return []spec{
		integer("offsets.topic.num.partitions", "50", 1, math.MaxInt32, "Number of partitions of __consumer_offsets, used when the topic is created.",
			func(c *Config) *int { return &c.OffsetsTopic.Partitions }, reload, shared),
		integer("offsets.topic.replication.factor", "3", 1, math.MaxInt16, "Replication factor of __consumer_offsets, used when the topic is created.",
			func(c *Config) *int { return &c.OffsetsTopic.ReplicationFactor }, reload, shared),
		integer("offsets.topic.segment.bytes", "104857600", 1, math.MaxInt32, "Segment size of __consumer_offsets, in bytes, used when the topic is created.",
			func(c *Config) *int { return &c.OffsetsTopic.SegmentBytes }, reload, shared),
		integer("offsets.topic.compression.codec", "0", 0, 4, "Compression codec of __consumer_offsets, used when the topic is created: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.",
			func(c *Config) *int { return &c.OffsetsCompressionCodec }, reload, shared),
		integer("transaction.state.log.num.partitions", "50", 1, math.MaxInt32, "Number of partitions of __transaction_state, used when the topic is created.",
			func(c *Config) *int { return &c.TransactionTopic.Partitions }, reload, shared),
		integer("transaction.state.log.replication.factor", "3", 1, math.MaxInt16, "Replication factor of __transaction_state, used when the topic is created.",
			func(c *Config) *int { return &c.TransactionTopic.ReplicationFactor }, reload, shared),
		integer("transaction.state.log.min.isr", "2", 1, math.MaxInt32, "min.insync.replicas of __transaction_state, used when the topic is created.",
			func(c *Config) *int { return &c.TransactionMinISR }, reload, shared),
		integer("transaction.state.log.segment.bytes", "104857600", 1, math.MaxInt32, "Segment size of __transaction_state, in bytes, used when the topic is created.",
			func(c *Config) *int { return &c.TransactionTopic.SegmentBytes }, reload, shared),
	}
}

func ownSpecs() []spec {
	words := func(ws ...string) func(string) (string, error) {
		return func(v string) (string, error) { return parseWord(v, ws...) }
	}
	return []spec{
		word("unclean.recovery.strategy", "none", "How Baton elects a leader when no in-sync replica is online. none: by unclean.leader.election.enable. longest: compare the logs of the "+
			"online replicas and elect the one that loses least. wait: wait for unclean.recovery.wait.minutes, then like longest. first: the first online replica.",
			func(c *Config) *string { return &c.UncleanRecovery }, parseStrategy, reload),
		build("unclean.recovery.strategy.topics", "", "unclean.recovery.strategy for single topics, TOPIC=STRATEGY, comma-separated. * in TOPIC matches any text; an exact name takes precedence "+
			"over a pattern.",
			func(c *Config) *[]TopicStrategy { return &c.UncleanRecoveryTopics }, parseTopicStrategies, formatTopicStrategies, reload),
		build("unclean.recovery.wait.minutes", "10", "With strategy wait: how long Baton waits for an in-sync replica to come online, in minutes.",
			func(c *Config) *time.Duration { return &c.UncleanRecoveryWait }, parseMinutes, formatMinutes, reload),
		build("controller.mode", string(Standby), "When Baton claims the controller role before the first `baton takeover`. "+
			"observe: never. standby: only if no controller is active. active: also if a broker is the controller. "+
			"After `baton takeover`, Batons of every mode claim the role and take it from a broker. "+
			"After `baton handback`, none does.",
			func(c *Config) *Mode { return &c.Mode },
			func(v string) (Mode, error) {
				w, err := parseWord(v, string(Standby), string(Active), string(Observe))
				return Mode(w), err
			},
			func(m Mode) string { return string(m) }, reload),
		word("admin.listener", "127.0.0.1:9190", "Address of the web page, the HTTP API, the metrics and the health checks, host:port. "+
			"Other Batons copy the journal and forward requests here, so they have to reach it. "+
			"For 0.0.0.0, they use the host in advertised.listeners. Empty: off.",
			func(c *Config) *string { return &c.AdminListener }, parseHostPort),
		word("admin.socket", "", "Path of the Unix socket that the `baton` commands connect to. "+
			"Default: $TMPDIR/baton-<node.id>.sock. Empty: off.",
			func(c *Config) *string { return &c.AdminSocket }, parseSocketPath),
		word("log.level", "info", "Lowest level that is logged: debug, info, warn or error.",
			func(c *Config) *string { return &c.LogLevel }, words("debug", "info", "warn", "error"), reload),
		word("log.format", "console", "Format of log lines: console (text) or json.",
			func(c *Config) *string { return &c.LogFormat }, words("console", "json")),
		text("state.change.log", "", "File for partition state changes in the format of Kafka's state-change.log. Empty: off.",
			func(c *Config) *string { return &c.StateChangeLog }),
		text("journal.dir", "", "Directory of the journal, which records each decision for `baton history` and `baton why`. Default: "+
			"$TMPDIR/baton-<node.id>.journal. Empty: off. If you set it, Baton also remembers there which cluster ZooKeeper had.",
			func(c *Config) *string { return &c.JournalDir }),
		integer("journal.max.bytes", "134217728", 1<<20, math.MaxInt32, "Maximum size of the journal directory, in bytes: half for this Baton's journal, half for copies of the other Batons' journals.",
			func(c *Config) *int { return &c.JournalMaxBytes }),
		build("leader.log.sample.interval.ms", "5000",
			"How often Baton asks each partition leader for its log end offset and high watermark, in ms. "+
				"These samples show whether replicas have lost records in an outage, and how many records an unclean election loses. "+
				"A standby with standby.image=warm asks, too, so that it has them after a failover. "+
				"They also show stalled brokers. 0: off.",
			func(c *Config) *time.Duration { return &c.LeaderLogSampleInterval }, parseMillisOrOff, formatMillis, reload),
		integer("leader.log.sample.partitions.per.second", "10000", 5, math.MaxInt32,
			"Maximum number of partitions per second whose log end offset the active Baton asks for. A standby asks for a quarter of that.",
			func(c *Config) *int { return &c.LeaderLogSamplePartitions }, reload),
		build("returned.log.measure.timeout.ms", "10000", "When a replica returns after another one was elected without it: "+
			"how long Baton may take to count the records that only this replica has, in ms. "+
			"The replica truncates its log only afterwards. 0: off.",
			func(c *Config) *time.Duration { return &c.ReturnedLogTimeout }, parseMillisOrOff, formatMillis, reload),
		build("log.comparison.wait.ms", "600000", "After all in-sync replicas have restarted: how long an election waits for offline "+
			"replicas if any log in the cluster has lost records, in ms. 0: Baton compares no logs. The first in-sync replica "+
			"that is online leads, even if its log has lost records, as under Kafka's own controller.",
			func(c *Config) *time.Duration { return &c.LogComparisonWait }, parseMillisOrOff, formatMillis, reload),
		build("log.comparison.min.wait.ms", "60000", "After all in-sync replicas have restarted: how long an election waits for offline "+
			"replicas if no log shows a loss, in ms. Less than a minute applies only if two in-sync replicas are online, or "+
			"min.insync.replicas if that is more. With 0, one of them leads at once. Records that all of them have lost in a power "+
			"failure then stay lost.",
			func(c *Config) *time.Duration { return &c.MinComparisonWait }, parseMillisOrOff, formatMillis, reload),
		word("standby.image", "warm", "warm: a standby keeps topics and partition states in memory, so that a takeover does not have to read them (ZooKeeper 3.6 or later). cold: "+
			"a takeover reads everything, and the standby does not sample the leaders' high watermarks.",
			func(c *Config) *string { return &c.StandbyImage }, words("warm", "cold")),
		integer("standby.image.reads.per.second", "20000", 100, math.MaxInt32, "Maximum number of znodes per second that a standby reads to keep topics and partition states in memory.",
			func(c *Config) *int { return &c.StandbyImageReads }),
		text(brokerConfigKey, "", "Path of a broker's server.properties. Its settings apply unless this file or --set has them, except for node.id and the listeners.",
			func(c *Config) *string { return &c.BrokerConfig }),
		text("cluster.name", "", "Name of the cluster on the web page and in its title, also in UTF-8. Default: the hosts of the brokers.",
			func(c *Config) *string { return &c.ClusterName }, label),
		build("verdict.ignored.listeners", "", "Listeners of the brokers whose clients need no controller, comma-separated. The verdict "+
			"does not warn if they cannot reach it.", func(c *Config) *[]string { return &c.IgnoredListeners },
			func(v string) ([]string, error) { return items(strings.ToUpper(v), ","), nil },
			func(names []string) string { return strings.Join(names, ",") }, reload),
		text("instance.name", "", "Name of this Baton in /controller, log lines and command output, also in UTF-8. Default: the host name.",
			func(c *Config) *string { return &c.InstanceName }, label),
		build("metrics.labels", "", "Labels to add to every metric, name=value, comma-separated.",
			func(c *Config) *[]Label { return &c.MetricsLabels }, parseLabels, formatLabels),
	}
}

// parseListenerName also accepts an empty value, which counts as not set.
func parseListenerName(v string) (string, error) {
	v = strings.ToUpper(trim(v))
	if v != "" && !listenerName.MatchString(v) {
		return "", fmt.Errorf("a listener name")
	}
	return v, nil
}

// build makes the spec of a Config field from functions that parse and format its type.
func build[T any](key, def, doc string, at func(*Config) *T, read func(string) (T, error), write func(T) string, opts ...option) spec {
	s := spec{key: key, def: def, doc: doc,
		parse: func(c *Config, v string) error {
			x, err := read(v)
			if err == nil {
				*at(c) = x
			}
			return err
		},
		format: func(c *Config) string { return write(*at(c)) },
	}
	for _, o := range opts {
		o(&s)
	}
	return s
}

func integer(key, def string, lo, hi int, doc string, at func(*Config) *int, opts ...option) spec {
	return build(key, def, doc, at, func(v string) (int, error) { return parseInt(v, lo, hi) }, strconv.Itoa, opts...)
}

// long is a 64-bit integer that is kept as text, "" if it is not set.
func long(key, def string, lo int64, doc string, at func(*Config) *string) spec {
	return word(key, def, doc, at, func(v string) (string, error) {
		if v = trim(v); v == "" {
			return "", nil
		}
		if n, err := strconv.ParseInt(v, 10, 64); err != nil || n < lo {
			return "", fmt.Errorf("an integer of at least %d", lo)
		}
		return v, nil
	}, reload)
}

func boolean(key, def, doc string, at func(*Config) *bool, opts ...option) spec {
	return build(key, def, doc, at, parseBool, strconv.FormatBool, opts...)
}

func millis(key, def, doc string, at func(*Config) *time.Duration, opts ...option) spec {
	return build(key, def, doc, at, parseMillis, formatMillis, opts...)
}

func seconds(key, def, doc string, at func(*Config) *time.Duration, opts ...option) spec {
	return build(key, def, doc, at, parseSeconds,
		func(d time.Duration) string { return strconv.FormatInt(int64(d/time.Second), 10) }, opts...)
}

// secret is a setting whose value is not shown.
func secret(key, doc string, at func(*Config) *Secret, opts ...option) spec {
	s := build(key, "", doc, at, func(v string) (Secret, error) { return NewSecret(trim(v)), nil }, Secret.Reveal, opts...)
	s.secret = true
	return s
}

func text(key, def, doc string, at func(*Config) *string, opts ...option) spec {
	return word(key, def, doc, at, func(v string) (string, error) { return trim(v), nil }, opts...)
}

func word(key, def, doc string, at func(*Config) *string, read func(string) (string, error), opts ...option) spec {
	return build(key, def, doc, at, read, func(v string) string { return v }, opts...)
}
