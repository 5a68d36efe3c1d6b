package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"baton/testbed/kit/localkdc"
)

// DefaultVersion is the Kafka that tests run on unless they, or BATON_KAFKA, say otherwise.
const DefaultVersion = "3.9.1"

// SelectedVersion is the Kafka of clusters whose Options name none: BATON_KAFKA, else DefaultVersion.
func SelectedVersion() string { return cmp.Or(os.Getenv("BATON_KAFKA"), DefaultVersion) }

// release returns the first two numbers of a version.
func release(version string) (major, minor int, err error) {
	m := versionPattern.FindStringSubmatch(version)
	if m == nil {
		return 0, 0, fmt.Errorf("kafka version %q: want three numbers, as 3.9.1", version)
	}
	major, _ = strconv.Atoi(m[1])
	minor, _ = strconv.Atoi(m[2])
	return major, minor, nil
}

// AtLeast reports whether a version is of this release or of a later one.
func AtLeast(version string, major, minor int) bool {
	a, b, err := release(version)
	return err == nil && (a > major || a == major && b >= minor)
}

// Names of the listeners that the harness lays out.
const (
	Internal = "INTERNAL"
	Client   = "CLIENT"
)

// Options describe a cluster. The zero value is one ZooKeeper and three brokers of DefaultVersion.
type Options struct {
	Version string // SelectedVersion
	// IBP is inter.broker.protocol.version: BATON_IBP, else the release of Version. An operator pins it as well, so that
	// every controller has it.
	IBP        string
	Brokers    int // 3; their ids are 1…n
	ZooKeepers int // 1, or 3 for a quorum
	// Racks gives broker i+1 the rack Racks[i].
	Racks []string
	// Chroot puts the cluster below a path, as "/kafka".
	Chroot string
	// TwoListeners adds a CLIENT listener beside INTERNAL, which stays the inter-broker one.
	TwoListeners bool
	// Protocol of all listeners, PLAINTEXT by default. With SSL and SASL, the clients of a listener are one user, see Principal: ClientOptions and
	// ClientFile have the certificate or the login. The harness's own clients, Ask and the tools use them by themselves.
	Protocol string
	// Mechanism of SASL, SCRAM-SHA-512 by default.
	Mechanism string
	// KDC makes the mechanism GSSAPI, also for ZooKeeperLogin. The cluster adds its principals.
	KDC *localkdc.KDC
	// Tokens makes the mechanism OAUTHBEARER, with signed tokens from this endpoint.
	Tokens *TokenEndpoint
	// Authority issues the certificates; nil: one of the cluster's own.
	Authority *Authority
	// Authorizer gives the brokers Kafka's AclAuthorizer and each listener a user, see Principal: TwoListeners is implied. That of INTERNAL has
	// the permissions that brokers and Baton need, that of CLIENT is a super user. Users are the names of further listeners, whose users have no permission that the test does not give them.
	Authorizer bool
	Users      []string
	// Plugins gives the brokers the classes DirectoryHandler, ShortNamesBuilder and TeamsAuthorizer, for use in Overrides.
	Plugins       bool
	MoreListeners []Listener
	// ZooKeeperLogin has ZooKeeper require a login and the brokers create protected znodes (zookeeper.set.acl=true).
	ZooKeeperLogin bool
	// ZooKeeperTLS has ZooKeeper require a client certificate instead. Kafka can do that since 2.5.
	ZooKeeperTLS bool
	// Proxies puts a TCPProxy in front of each of these listeners: it is what the brokers advertise.
	Proxies []string
	// ZooKeeperProxies puts a TCPProxy between each broker and the first ZooKeeper server.
	ZooKeeperProxies bool
	// Overrides are set on every broker and win over the harness's defaults; PerBroker wins over both.
	Overrides map[string]string
	PerBroker func(id int) map[string]string
	// Hosts has the hosts of the brokers in a Network. Clients and ZooKeeper are on the test's own host, see TestAddress.
	Hosts []Host
	// LogDirs is the number of log directories of each broker, 1.
	LogDirs int
	// DataBytes puts the log directories on a file system that is at most 80 % full with so many more bytes. From Kafka 3.3 on, brokers
	// report the free space of this host, and Baton copies no replica to a disk that is nearly full.
	DataBytes int64
	// AutoCreateTopics is auto.create.topics.enable, off by default: a test that mistypes a topic should fail.
	AutoCreateTopics bool
	BrokerSession    time.Duration // zookeeper.session.timeout.ms, 6 s
	BrokerHeapMB     int           // 384
	// ControllerLog is the log4j level of the controller's own logger, INFO by default; StateChangeLog, by default the same,
	// that of the state-change log.
	ControllerLog, StateChangeLog string
	// Shipped runs brokers with the JVM flags of Kafka's own start scripts, instead of those that save memory and start fast.
	Shipped bool
	// BrokerFlags are further flags for the brokers' JVMs. They win over the harness's.
	BrokerFlags []string
	ZooKeeper   ZooKeeperOptions // Servers and Version come from the fields above
	// ExternalZooKeeper is used instead of starting one. It has no process: it cannot be stopped or restarted here.
	ExternalZooKeeper *External
	archive           string // where the brokers' JVMs write a class-data archive when they end
}

// External is a ZooKeeper on a loopback port that the harness did not start.
type External struct {
	Port int
	// DataDir holds, in version-2, transaction logs in ZooKeeper's format: what history reads.
	DataDir string
}

func (o *Options) complete(ctx context.Context, env Env) (err error) {
	o.Version = cmp.Or(o.Version, SelectedVersion())
	major, minor, err := release(o.Version)
	if err != nil {
		return err
	}
	o.IBP = cmp.Or(o.IBP, os.Getenv("BATON_IBP"), fmt.Sprintf("%d.%d", major, minor))
	o.Brokers = cmp.Or(o.Brokers, 3)
	o.ZooKeepers = cmp.Or(o.ZooKeepers, 1)
	if o.Chroot != "" && (!strings.HasPrefix(o.Chroot, "/") || strings.HasSuffix(o.Chroot, "/")) {
		return fmt.Errorf("chroot %q: want a path as /kafka", o.Chroot)
	}
	o.LogDirs = cmp.Or(o.LogDirs, 1)
	o.BrokerSession = cmp.Or(o.BrokerSession, 6*time.Second)
	o.BrokerHeapMB = cmp.Or(o.BrokerHeapMB, 384)
	o.ControllerLog = cmp.Or(o.ControllerLog, "INFO")
	o.StateChangeLog = cmp.Or(o.StateChangeLog, o.ControllerLog)
	if len(o.Racks) > 0 && len(o.Racks) != o.Brokers {
		return fmt.Errorf("%d racks for %d brokers", len(o.Racks), o.Brokers)
	}
	if len(o.Hosts) > 0 {
		if len(o.Hosts) != o.Brokers {
			return fmt.Errorf("%d hosts for %d brokers", len(o.Hosts), o.Brokers)
		}
		o.ZooKeeper.address = TestAddress
	}
	for _, l := range o.Proxies {
		if !slices.Contains(o.allListeners(), l) {
			return fmt.Errorf("no listener %q to put a proxy before", l)
		}
	}
	if err := o.completeProtocol(); err != nil {
		return err
	}
	if len(o.Users) > 0 && !o.Authorizer {
		return errors.New("users need an authorizer")
	}
	if err := o.completeProtection(); err != nil {
		return err
	}
	o.ZooKeeper.Servers = o.ZooKeepers
	o.ZooKeeper.Version = cmp.Or(o.ZooKeeper.Version, o.Version)
	o.ZooKeeper.logDirectory, err = LogDir(env)
	return err
}

// completeProtection checks and completes what protects the znodes.
func (o *Options) completeProtection() error {
	if !o.protected() {
		return nil
	}
	switch {
	case o.ExternalZooKeeper != nil:
		return errors.New("an external ZooKeeper does not know the brokers' login")
	case o.ZooKeeperLogin && o.ZooKeeperTLS:
		return errors.New("ZooKeeper can require a login or a certificate, not both")
	case o.ZooKeeperTLS && !AtLeast(o.Version, 2, 5):
		return fmt.Errorf("no settings for TLS to ZooKeeper in Kafka %s", o.Version)
	}
	o.ZooKeeper.Version = cmp.Or(o.ZooKeeper.Version, DefaultVersion) // those of Kafka before 3.6 cannot require a login
	o.ZooKeeper.Password, o.ZooKeeper.tls, o.ZooKeeper.KDC = o.ZooKeeperLogin, o.ZooKeeperTLS, o.KDC
	return nil
}

// host returns where a broker runs.
func (o *Options) host(broker int) Host {
	if len(o.Hosts) == 0 {
		return Host{}
	}
	return o.Hosts[broker-1]
}

func (o *Options) listeners() []string {
	if o.TwoListeners || o.Authorizer {
		return slices.Concat([]string{Client}, o.Users, []string{Internal})
	}
	return []string{Internal}
}
