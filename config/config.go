package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"baton/internal/auth/kerberos"
	"baton/internal/phrase"
)

// Mode says when this Baton claims the controller role.
type Mode string

// The modes: Standby claims the role only when no other controller has it; Active also takes it from a broker. Observe does not claim it until an
// operator has run `baton takeover` in the cluster, and then works as Standby.
const (
	Standby Mode = "standby"
	Active  Mode = "active"
	Observe Mode = "observe"
)

// MinRecommendedID is the first id recommended for a Baton: far above any broker's (reserved.broker.max.id and the
// generated ids that follow it).
const MinRecommendedID = 2_000_000

// Config is a validated configuration. Every field has its value or its default. A comment names the key where it
// differs from the field's name. Treat it as read-only.
type Config struct {
	NodeID int // Baton's own id, never a broker's
	// BrokerID is the broker.id in the same file, -1 if there is none: the id of the broker whose file this is.
	BrokerID int

	ZooKeeperServers           []string      // zookeeper.connect: host:port each
	ZooKeeperChroot            string        // zookeeper.connect: "" or "/path", without a trailing slash
	ZooKeeperSessionTimeout    time.Duration // zookeeper.session.timeout.ms
	ZooKeeperConnectionTimeout time.Duration // zookeeper.connection.timeout.ms, default the session timeout

	Listeners                   []Listener
	AdvertisedListeners         []Listener        // hosts are never empty; ports may be 0, see Publishable
	ListenerSecurityProtocolMap map[string]string // listener name (upper case) to protocol
	InterBrokerListener         string            // inter.broker.listener.name, or derived from security.inter.broker.protocol
	ControlPlaneListener        string            // control.plane.listener.name, "" if there is none
	InterBrokerProtocol         IBP               // inter.broker.protocol.version in the files; see Protocol

	CrashDetection
	Rebalance
	Usage
	Repair
	Backups

	Mode                      Mode   // controller.mode
	UncleanRecovery           string // unclean.recovery.strategy: none, longest, wait or first
	UncleanRecoveryTopics     []TopicStrategy
	UncleanRecoveryWait       time.Duration // unclean.recovery.wait.minutes
	IgnoredPolicies           []string      // controller.ignored.policies
	DelegationTokens          bool          // the brokers have a secret key for delegation tokens
	Rack                      string
	ControllerSocketTimeout   time.Duration
	RequestTimeout            time.Duration
	SocketRequestMaxBytes     int
	MaxConnections            int
	ConnectionsMaxIdle        time.Duration   // connections.max.idle.ms, negative: no limit
	Authorizer                string          // authorizer.class.name: a Java class, "" if the file's broker has none
	AuthorizerFallback        string          // controller.authorizer.fallback: "", ask.brokers or super.users
	SuperUsers                []string        // super.users
	AllowEveryoneIfNoACLFound bool            // allow.everyone.if.no.acl.found
	PrincipalMap              []PrincipalRule // controller.principal.map, see Principal
	BrokerPrincipals          []string        // controller.broker.principals: may do ClusterAction without an ACL
	ZooKeeperSetACL           bool            // zookeeper.set.acl
	// ZooKeeperLogin is from the JAAS file, nil if there is none.
	ZooKeeperLogin              *ZooKeeperLogin
	JAASFile                    string        // java.security.auth.login.config
	ZooKeeperSASL               bool          // zookeeper.sasl.client
	ZooKeeperSASLContext        string        // zookeeper.sasl.clientconfig
	ACLZooKeeper                string        // authorizer.zookeeper.url, see ACLsElsewhere
	AdminListener               string        // host:port, "" = off
	AdminProtocol               string        // admin.security.protocol: PLAINTEXT or SSL
	AdminReaders                []string      // admin.readers: principals
	AdminCommanders             []string      // admin.commanders: principals
	AdminUsersFile              string        // admin.users.file: path, "" = readers need no password
	StateDir                    string        // Baton's directory, "" if no part uses it
	AdminSocket                 string        // path, "" = off
	LogLevel, LogFormat         string        // debug|info|warn|error, console|json
	StateChangeLog              string        // path, "" = off
	JournalDir                  string        // journal.dir, "" = off
	JournalMaxBytes             int           // journal.max.bytes
	LeaderLogSampleInterval     time.Duration // leader.log.sample.interval.ms, 0 = off
	LeaderLogSamplePartitions   int           // leader.log.sample.partitions.per.second
	ReturnedLogTimeout          time.Duration // returned.log.measure.timeout.ms, 0 = off
	LogComparisonWait           time.Duration // log.comparison.wait.ms, 0 = off
	MinComparisonWait           time.Duration // log.comparison.min.wait.ms
	StandbyImage                string        // standby.image: warm|cold
	StandbyImageReads           int           // standby.image.reads.per.second
	ClusterName                 string
	IgnoredListeners            []string // verdict.ignored.listeners, in upper case
	InstanceName                string
	BrokerConfig                string  // broker.config
	MetricsLabels               []Label // sorted by name
	securityInterBrokerProtocol string
	// ExposedSecrets says that every user can read the secrets in Baton's own file, "" if that is not so. Baton then does not start.
	ExposedSecrets string

	files          Values // the cluster-wide settings in Baton's files; Cluster returns those that count
	unsupported    map[string]string
	hasBrokersFile bool // broker.config is set, or the file is a broker's own

	scoped            map[string]Secret // settings that are parsed only if they are needed, by key, also those with the prefix of a listener
	security          map[string]ListenerSecurity
	unserved          []string // names of listeners whose settings Baton does not support
	zooKeeperSecure   bool     // zookeeper.ssl.client.enable
	zooKeeperTLS      *TLS
	zooKeeperKerberos *kerberos.Settings

	origins map[string]given // values from the file and --set, by key; absent = default
}

// Origin is the source of a value.
type Origin string

// The origins, lowest precedence first.
const (
	OriginDefault Origin = "default"
	OriginFile    Origin = "file"
	OriginSet     Origin = "set"
	OriginBrokers Origin = "brokers" // for a cluster-wide setting
	// Values with references to config providers:
	OriginFileProvider Origin = "file, by provider"
	OriginSetProvider  Origin = "set, by provider"
)

// given is an unparsed value with its source.
type given struct {
	value  string
	origin Origin
	where  string // "server.properties:12" or "--set", for messages
	// provided: value has references to config providers. It is shown instead of what they stand for.
	provided bool
	brokers  bool // from the file that broker.config names; after the load, from any broker's file
}

// source is the origin as Effective returns it.
func (g given) source() Origin {
	switch {
	case g.provided && g.origin == OriginFile:
		return OriginFileProvider
	case g.provided:
		return OriginSetProvider
	}
	return g.origin
}

// Entry is one setting with its effective value, for `config check`. The value of a secret setting is Hidden. A value from a
// config provider is shown as its reference, such as ${file:/etc/kafka/secrets:rack}.
type Entry struct {
	Key, Value string
	Origin     Origin
	Doc        string // what the setting does
}

// origin returns where Baton's files have the value of a key from.
func (c *Config) origin(key string) Origin {
	if g, ok := c.origins[key]; ok {
		return g.source()
	}
	return OriginDefault
}

// Effective lists every supported key with its effective value, sorted by key, and the settings of single listeners that are set. cl has
// the cluster-wide settings. If it is nil, those that the brokers decide have no value.
func (c *Config) Effective(cl *Cluster) []Entry {
	out := make([]Entry, 0, len(specs))
	for _, s := range specs {
		e := Entry{Key: s.key, Value: s.show(c), Origin: c.origin(s.key), Doc: s.doc}
		switch {
		case s.key == settledKey && !c.Given(s.key):
			if e.Value = ""; cl != nil {
				e.Value = formatMillis(c.SettledAfter(cl))
			}
		case !s.clusterWide || c.switchesOff(&s):
		case cl == nil:
			e.Value, e.Origin = "", OriginBrokers
		case cl.FromBrokers(s.key):
			e = cl.entries[s.key]
		}
		out = append(out, e)
	}
	for key := range c.scoped {
		if specByKey[key] == nil {
			s := specOf(key).withKey(key)
			out = append(out, Entry{Key: key, Value: s.show(c), Origin: c.origins[key].source(), Doc: s.doc})
		}
	}
	slices.SortFunc(out, func(a, b Entry) int { return strings.Compare(a.Key, b.Key) })
	return out
}

// Change is a key whose value differs between two configurations. Old and New are as in Entry.
type Change struct {
	Key, Old, New string
	hidden        bool
}

func (c Change) String() string {
	if c.hidden {
		return c.Key + ": changed"
	}
	return fmt.Sprintf("%s: %q -> %q", c.Key, c.Old, c.New)
}

// Reloadable lists the differences to a newly read configuration, sorted by key: those that Reload applies to a running
// process, and those that need a restart. Neither configuration is changed.
func (c *Config) Reloadable(next *Config) (applied, needsRestart []Change) {
	all := slices.Clone(specs)
	for key := range merged(c.scoped, next.scoped) {
		if specByKey[key] == nil {
			all = append(all, specOf(key).withKey(key))
		}
	}
	slices.SortFunc(all, func(a, b spec) int { return strings.Compare(a.key, b.key) })
	for _, s := range all {
		change := Change{s.key, s.show(c), s.show(next), s.secret || c.origins[s.key].provided || next.origins[s.key].provided}
		same := s.format(c) == s.format(next)
		if s.clusterWide || s.key == settledKey { // its default follows the brokers, too
			change.Old, change.New = c.ownValue(&s), next.ownValue(&s)
			same = change.Old == change.New && (same || change.Old == "")
		}
		if same {
			continue
		}
		if s.reload {
			applied = append(applied, change)
		} else {
			needsRestart = append(needsRestart, change)
		}
	}
	if (!sameOAuth(c.security, next.security) || len(c.changedPasswords(next)) > 0) &&
		!slices.ContainsFunc(applied, func(x Change) bool { return strings.Contains(x.Key, "sasl.") }) {
		applied = append(applied, Change{Key: jaasKey, hidden: true})
		slices.SortStableFunc(applied, func(a, b Change) int { return strings.Compare(a.Key, b.Key) })
	}
	if c.JAASFile == next.JAASFile && (!sameLogin(c.ZooKeeperLogin, next.ZooKeeperLogin) || !sameKerberos(c.zooKeeperKerberos, next.zooKeeperKerberos) ||
		!sameLogins(c.security, next.security) && !slices.ContainsFunc(needsRestart, func(x Change) bool { return strings.Contains(x.Key, "sasl.") })) {
		needsRestart = append(needsRestart, Change{Key: jaasKey, hidden: true})
		slices.SortStableFunc(needsRestart, func(a, b Change) int { return strings.Compare(a.Key, b.Key) })
	}
	return applied, needsRestart
}

// ownValue shows the value that Baton's files give a setting, "" if there is none or if it is a broker's copy of a cluster-wide one.
func (c *Config) ownValue(s *spec) string {
	if !c.Given(s.key) || s.clusterWide && !c.GivenForBaton(s.key) {
		return ""
	}
	return s.show(c)
}

func merged[V any](a, b map[string]V) map[string]V {
	out := maps.Clone(a)
	maps.Copy(out, b)
	return out
}

// Reload returns the configuration after a SIGHUP: a copy of c with next's values for the reloadable keys. Keys that need
// a restart keep the values that the process still uses.
func (c *Config) Reload(next *Config) *Config {
	out := *c
	out.origins = merged(map[string]given{}, c.origins)
	out.unsupported = next.unsupported
	out.reloadScoped(next)
	for _, s := range specs {
		if !s.reload || s.scoped {
			continue
		}
		// Cannot fail: format formats a value that parse has accepted.
		if err := s.parse(&out, s.format(next)); err != nil {
			panic(fmt.Sprintf("config: cannot parse the formatted value of %s: %v", s.key, err))
		}
		out.takeOrigin(next, s.key)
	}
	return &out
}

// Value is the value that Baton's files give a supported key, as text; "" for any other key and for secret ones.
func (c *Config) Value(key string) string {
	if s, ok := specByKey[key]; ok && !s.secret {
		return s.format(c)
	}
	return ""
}

// Keys lists the supported keys, sorted.
func Keys() []string {
	return phrase.Each(specs, func(s spec) string { return s.key })
}

// Given reports whether the file or --set has the key.
func (c *Config) Given(key string) bool {
	_, ok := c.origins[key]
	return ok
}

// GivenForBaton is Given without what is from a broker's file.
func (c *Config) GivenForBaton(key string) bool { return c.Given(key) && !c.origins[key].brokers }
