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
	secret   bool // never shown, and not allowed in --set
	scoped   bool // see scoped
	label    bool // a name that only people read, so a file may have it in UTF-8
	// The brokers decide about a cluster-wide setting. The other three fields say more about one.
	clusterWide bool
	permission  bool // it allows the controller something, so false in Baton's own file counts, too
	essential   bool // Kafka's default can do harm if the brokers have another value
	mayDiffer   bool // brokers can have different values for good, without harm
	// mask removes the parts of a value that may be secret. It may be nil.
	mask func(string) string
}

type option func(*spec)

func required(s *spec) { s.required = true }
func reload(s *spec)   { s.reload = true }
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
	all := slices.Concat(zooKeeperSpecs(), listenerSpecs(), clusterSpecs(), ownSpecs(), lossSpecs(), rebalanceSpecs(), securitySpecs(),
		tlsSpecs(), saslSpecs(), oauthSpecs(),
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
		build(ProtocolKey, "3.9", "Baton uses the request versions and features of the brokers' lowest version. "+
			"In Baton's own file, this is an upper limit. From broker.config, it counts only until a broker has answered.",
			func(c *Config) *IBP { return &c.InterBrokerProtocol }, ParseIBP, IBP.String),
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
		build("controller.mode", string(Observe), "When Baton claims the controller role before the first `baton takeover`. "+
			"observe: never. standby: only if no controller is active. active: also if a broker is the controller. "+
			"After `baton takeover`, Batons of every mode claim the role and take it from a broker. "+
			"After `baton handback`, none does.",
			func(c *Config) *Mode { return &c.Mode },
			func(v string) (Mode, error) {
				w, err := parseWord(v, string(Standby), string(Active), string(Observe))
				return Mode(w), err
			},
			func(m Mode) string { return string(m) }, reload),
		build(IgnoredPoliciesKey, "", "Rules of the brokers that you give up while Baton is the controller, because it cannot enforce them, "+
			"comma-separated: the class in "+PolicyKey+", and "+PlacementKey+". With any other such rule, Baton leaves the role to the brokers.",
			func(c *Config) *[]string { return &c.IgnoredPolicies }, func(v string) ([]string, error) { return items(v, ","), nil },
			func(names []string) string { return strings.Join(names, ",") }, reload),
		word("admin.listener", "127.0.0.1:9190", "Address of the web page, the HTTP API, the metrics and the health checks, host:port. "+
			"Other Batons copy the journal and forward requests here, so they have to reach it. "+
			"For 0.0.0.0, they use the host in advertised.listeners. If the brokers demand a login or have an authorizer, "+
			"readers need a password or a listed certificate. Empty: off.",
			func(c *Config) *string { return &c.AdminListener }, parseHostPort),
		word("admin.socket", "", "Path of the Unix socket that the `baton` commands connect to. "+
			"Default: admin.sock in Baton's directory. Empty: off.",
			func(c *Config) *string { return &c.AdminSocket }, parseSocketPath),
		word("log.level", "info", "Lowest level that is logged: debug, info, warn or error.",
			func(c *Config) *string { return &c.LogLevel }, words("debug", "info", "warn", "error"), reload),
		word("log.format", "console", "Format of log lines: console (text) or json.",
			func(c *Config) *string { return &c.LogFormat }, words("console", "json")),
		text("state.change.log", "", "File for partition state changes in the format of Kafka's state-change.log. Empty: off.",
			func(c *Config) *string { return &c.StateChangeLog }),
		text("journal.dir", "", "Directory of the journal, which records each decision for `baton history` and `baton why`. Baton also "+
			"remembers there which cluster ZooKeeper had. Default: journal in Baton's directory. Empty: off.",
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
		text(brokerConfigKey, "", "Path of a broker's server.properties, for how clients log in. Its settings apply unless this file or "+
			"--set has them, except for node.id and the listeners. Its cluster-wide settings count only if the brokers hide theirs.",
			func(c *Config) *string { return &c.BrokerConfig }),
		text("cluster.name", "", "Name of the cluster on the web page and in its title, also in UTF-8. Default: the hosts of the brokers.",
			func(c *Config) *string { return &c.ClusterName }, label),
		build("verdict.ignored.listeners", "", "Listeners of the brokers whose clients need no controller, comma-separated. The verdict "+
			"does not warn if they cannot reach it, or if some brokers have never had them.",
			func(c *Config) *[]string { return &c.IgnoredListeners },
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
	})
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

func text(key, def, doc string, at func(*Config) *string, opts ...option) spec {
	return word(key, def, doc, at, func(v string) (string, error) { return trim(v), nil }, opts...)
}

func word(key, def, doc string, at func(*Config) *string, read func(string) (string, error), opts ...option) spec {
	return build(key, def, doc, at, read, func(v string) string { return v }, opts...)
}
