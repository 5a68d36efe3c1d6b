package zkstore

import (
	"crypto/tls"
	"errors"
	"net"
	"time"

	"baton/internal/auth/kerberos"
	"baton/partition"
	"baton/partition/election"
	"baton/zkstore/internal/client"
	"baton/zkstore/standby"

	"go.uber.org/zap"
)

// Dialer opens the TCP connection to one server. The address is as in Config.Servers: host names are not resolved yet.
type Dialer func(network, address string, timeout time.Duration) (net.Conn, error)

// Metrics receives what Kafka's ZooKeeperClient and SessionExpireListener count. It
// is called from the connection's own goroutines and must not block.
type Metrics interface {
	RequestLatency(d time.Duration)
	Disconnected()
	Expired()
	SyncConnected()
	AuthFailed()
	SaslAuthenticated()
	standby.Metrics
	// Loaded says whether a claim has used the standby cache.
	Loaded(warm bool)
}

// Login is a user of ZooKeeper's servers.
type Login struct {
	User     string
	Password string `json:"-"` // it is omitted from JSON, so that no log line has it
	Context  string // the context in the JAAS file, for messages; Client if empty
	// Kerberos logs in with GSSAPI instead of the password. User is its principal then.
	Kerberos *kerberos.Client `json:"-"`
}

// String omits the password.
func (l Login) String() string { return l.User }

// GoString is String for %#v.
func (l Login) GoString() string { return l.User }

// Config has the settings of a session. Servers are host:port without the chroot.
type Config struct {
	Servers        []string
	Chroot         string // "" or "/…" without a trailing slash
	SessionTimeout time.Duration
	ConnectTimeout time.Duration // how long Connect waits for the session; 0 means SessionTimeout
	Log            *zap.Logger
	MaxBatch       int // operations in one multi, the check not counted
	InFlight       int // multis in progress at once; for reads it is 16 times as many
	// Dialer is optional. The default opens a TCP connection and resolves the server's name for each attempt.
	Dialer  Dialer
	Metrics Metrics
	// Login authenticates every connection with SASL, as a broker does with the context Client of its JAAS file. nil: none.
	Login *Login
	// TLS returns the settings for connections to a host of Servers. If ServerName is empty, the host is verified. nil: no TLS. A client
	// certificate is an identity for ACLs, as a login is.
	TLS func(host string) *tls.Config
	// ProtectACLs is zookeeper.set.acl: whether new znodes can be changed only by the identity that created them.
	ProtectACLs bool

	// LastCommitted returns the last sample of a partition's high watermark, nil if there is none. It is optional, and must not block.
	LastCommitted func(partition.ID) *election.HighWatermark

	// Observe: the standby cache reports what it sees while a broker is the controller, see standby.Keeper.TakeChanges.
	Observe bool

	// LeaderEpoch is called with the epoch of the ensemble's leader when this session first sees it. It must not block.
	LeaderEpoch func(epoch int64)
}

// withDefaults checks the settings and fills in those that are not set.
func (c Config) withDefaults() (Config, error) {
	if len(c.Servers) == 0 {
		return c, errors.New("zkstore: no ZooKeeper server given")
	}
	if c.Chroot == "/" {
		c.Chroot = ""
	}
	if c.Chroot != "" && (c.Chroot[0] != '/' || c.Chroot[len(c.Chroot)-1] == '/') {
		return c, errors.New("zkstore: chroot must start with a slash and not end with one: " + c.Chroot)
	}
	if c.ProtectACLs && c.Login == nil && c.TLS == nil {
		return c, errors.New("zookeeper.set.acl=true requires a login for ZooKeeper: set java.security.auth.login.config to the JAAS file of the brokers")
	}
	if c.SessionTimeout <= 0 {
		c.SessionTimeout = 18 * time.Second
	}
	if c.ConnectTimeout <= 0 {
		c.ConnectTimeout = c.SessionTimeout
	}
	if c.Log == nil {
		c.Log = zap.NewNop()
	}
	if c.MaxBatch <= 0 {
		c.MaxBatch = 250
	}
	if c.InFlight <= 0 {
		c.InFlight = 4
	}
	if c.Metrics == nil {
		c.Metrics = noMetrics{}
	}
	return c, nil
}

func (c Config) forClient() client.Config {
	return client.Config{Servers: c.Servers, Chroot: client.Chroot(c.Chroot), SessionTimeout: c.SessionTimeout,
		ConnectTimeout: c.ConnectTimeout, Reads: c.reads(), Log: c.Log, Metrics: c.Metrics, Dialer: c.Dialer, Login: (*client.Login)(c.Login),
		TLS: c.TLS, LeaderEpoch: c.LeaderEpoch}
}

// reads returns how many single reads may be in progress at once.
func (c Config) reads() int { return 16 * c.InFlight }

type noMetrics struct{}

func (noMetrics) RequestLatency(time.Duration) {}

func (noMetrics) Disconnected() {}

func (noMetrics) Expired() {}

func (noMetrics) SyncConnected() {}

func (noMetrics) AuthFailed() {}

func (noMetrics) SaslAuthenticated() {}

func (noMetrics) ImageRequest(int) {}

func (noMetrics) ImageReceived(int, bool) {}

func (noMetrics) ImageLost() {}

func (noMetrics) Loaded(bool) {}
