// Package address reads a cluster of which a command has only the address, without a running Baton. It writes nothing to ZooKeeper or to
// the brokers.
//
// ZooKeeper has the state of the cluster, so the address of a broker only serves to find ZooKeeper (bootstrap.go). The brokers add their
// settings and the sizes of their logs (brokers.go). look.go gives both to the collector that Batons use, and settings.go makes the file of
// `config init` from the result. client.go opens connections to brokers, logins.go limits wrong passwords, and failure.go explains errors.
// baton.go adds the verdict of the active Baton, if this host can ask it. reach.go tests the way of clients to the Batons.
package address

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"baton/admin"
	"baton/admin/check"
	"baton/admin/facts/brokerview"
	"baton/analysis/usage"
	"baton/config"
	"baton/internal/phrase"
	"baton/zkstore"
)

// Options say where a cluster is, and how to log in.
type Options struct {
	Bootstrap []string // brokers, as host:port; needed unless Config has ZooKeeper's address
	Client    Client
	// Config returns the result of config.LoadWithoutNode. A zooKeeper that is not empty replaces zookeeper.connect.
	Config   func(zooKeeper string) (*config.Config, error)
	Connect  check.Connect
	Progress func(text string) // is called with "" when a read has ended
	Warn     func(text string)
}

// Cluster keeps its session and the sizes from one look to the next, so that repeated looks show the traffic. It is not safe for
// concurrent use.
type Cluster struct {
	Options
	config   *config.Config
	reader   check.Reader // nil: there is no session
	session  *zkstore.Session
	seed     *seed  // nil without Bootstrap
	id       string // of the cluster; "" if it is not known
	listener string // over which brokers have answered
	history  *usage.History
	restarts restarts
	asker    *brokerview.Reader
}

// New returns a cluster that connects when it is first read.
func New(o Options) *Cluster { return &Cluster{Options: o} }

// String names the cluster for a plan.
func (c *Cluster) String() string {
	switch {
	case c.session == nil:
		return "that of the brokers at " + strings.Join(c.Bootstrap, ",")
	case c.id == "":
		return "that of ZooKeeper " + c.zooKeeper()
	}
	return c.id + " (ZooKeeper " + c.zooKeeper() + ")"
}

// Close ends the session.
func (c *Cluster) Close() {
	if c.reader != nil {
		c.reader.Close()
		c.reader, c.session = nil, nil
	}
}

func (c *Cluster) prober() check.Prober {
	return check.Prober{Dial: c.Client.dial, OnlyCluster: true, ClusterID: c.id}
}

// NoZooKeeperError says why ZooKeeper cannot be read, although a bootstrap server has answered.
type NoZooKeeperError struct {
	KRaft bool // the brokers have no ZooKeeper
	Err   error
}

func (e *NoZooKeeperError) Error() string { return e.Err.Error() }
func (e *NoZooKeeperError) Unwrap() error { return e.Err }

// Session is a session with the cluster's ZooKeeper. Cluster.Close ends it.
type Session struct {
	Reader    check.Reader
	Store     *zkstore.Session
	Config    *config.Config
	ClusterID string // "" if ZooKeeper has none
}

// need is what a command needs from ZooKeeper.
type need int

const (
	ifReachable need = iota // the brokers can answer instead
	itsCluster
	anyTree
)

// ZooKeeper connects a command that works on the znodes of a cluster. With ZooKeeper's address, it needs no broker.
func (c *Cluster) ZooKeeper(ctx context.Context) (Session, error) {
	return c.sessionFor(ctx, itsCluster)
}

// AnyZooKeeper is ZooKeeper for a tree that may have lost its cluster, or even its chroot.
func (c *Cluster) AnyZooKeeper(ctx context.Context) (Session, error) {
	return c.sessionFor(ctx, anyTree)
}

func (c *Cluster) sessionFor(ctx context.Context, n need) (Session, error) {
	defer c.Progress("")
	if err := c.open(ctx, n); err != nil {
		return Session{}, err
	}
	id, _ := c.session.Reader.ReadClusterID(ctx) // an unreadable id must not prevent a repair
	return Session{c.reader, c.session, c.config, id}, nil
}

// Brokers returns the addresses for a command that sends its own requests to the brokers. With bootstrap servers, it needs no ZooKeeper.
func (c *Cluster) Brokers(ctx context.Context) (addrs []string, err error) {
	if len(c.Bootstrap) > 0 {
		return c.Bootstrap, nil
	}
	if _, err := c.ZooKeeper(ctx); err != nil {
		return nil, err
	}
	all, err := c.askBrokers(ctx)
	if err != nil {
		return nil, err
	}
	for _, b := range all {
		if b.Err == "" {
			addrs = append(addrs, b.Addr)
		}
	}
	if len(addrs) == 0 {
		return nil, admin.Unreachable("no broker of ZooKeeper %s can be asked: %s", c.zooKeeper(), c.whyNoSettings(all))
	}
	return addrs, nil
}

// connect opens a session for a look. After a *NoZooKeeperError, c.seed and c.config are valid.
func (c *Cluster) connect(ctx context.Context) error { return c.open(ctx, ifReachable) }

// open opens a session unless there is one.
func (c *Cluster) open(ctx context.Context, n need) error {
	c.Client.logins.doubt()
	if c.reader != nil && c.session.Connected() {
		return nil
	}
	c.Close()
	named, err := c.locate(ctx, n)
	if err != nil {
		return err
	}
	c.Progress("connecting to ZooKeeper " + c.zooKeeper())
	if err = c.openSession(ctx, n); err == nil {
		err = c.verify(ctx, n, named)
	}
	if err == nil {
		return nil
	}
	if c.Close(); !named {
		err = fmt.Errorf("%w\nThis address is the brokers' zookeeper.connect. If this host reaches ZooKeeper at another one, "+
			"add --zookeeper HOST:PORT%s", err, c.config.ZooKeeperChroot)
	}
	if c.seed != nil && admin.KindOf(err) == admin.KindUnreachable {
		return &NoZooKeeperError{Err: err}
	}
	return err
}

// locate sets c.config with the address of ZooKeeper. named is whether the operator has given it, and not a broker.
func (c *Cluster) locate(ctx context.Context, n need) (named bool, err error) {
	if c.config, err = c.Config(""); err != nil {
		return false, err
	}
	named = len(c.config.ZooKeeperServers) > 0
	if len(c.Bootstrap) == 0 {
		return true, nil
	}
	c.Progress("connecting to " + strings.Join(c.Bootstrap, ","))
	switch c.seed, err = c.Client.bootstrap(ctx, c.Bootstrap); {
	case err != nil && named && (n != ifReachable || admin.KindOf(err) == admin.KindUnreachable):
		c.Warn(err.Error())
		return true, nil // ZooKeeper knows whether the brokers are offline
	case err != nil:
		return named, err
	}
	if c.id = c.seed.clusterID; named {
		return true, nil
	}
	zooKeeper, err := c.findZooKeeper(ctx)
	if err != nil {
		return false, err
	}
	c.config, err = c.Config(zooKeeper)
	return false, err
}

// zooKeeper returns zookeeper.connect.
func (c *Cluster) zooKeeper() string { return c.config.Value("zookeeper.connect") }

// offlineWait is how long a session may take although all servers have refused srvr. The client would otherwise repeat its attempts for
// 18 s before it reports a mistyped address.
const offlineWait = 2 * time.Second

// optionalWait is how long a session may take if no server is known to serve, and the brokers can answer instead.
const optionalWait = 3 * time.Second

// errOutOfReach means that no server has accepted or refused a TCP connection. A firewall before ZooKeeper is usual for hosts of clients.
var errOutOfReach = errors.New("does not answer this host")

func (c *Cluster) openSession(ctx context.Context, n need) error {
	settings := *c.config
	servers := check.AskEnsemble(ctx, c.config, nil)
	offline := !slices.ContainsFunc(servers, func(s admin.ZooKeeperServer) bool { return !s.Offline })
	slow := slices.ContainsFunc(servers, func(s admin.ZooKeeperServer) bool {
		return strings.HasSuffix(s.Error, os.ErrDeadlineExceeded.Error()) || strings.HasSuffix(s.Error, context.DeadlineExceeded.Error())
	})
	serves := slices.ContainsFunc(servers, func(s admin.ZooKeeperServer) bool { return !s.Offline && !s.NotServing })
	dropped := !slices.ContainsFunc(servers, func(s admin.ZooKeeperServer) bool { return !s.Silent || !strings.HasPrefix(s.Error, "dial ") })
	switch {
	case settings.Given("zookeeper.connection.timeout.ms"):
	case dropped && n == ifReachable && c.seed != nil:
		return admin.Unreachable("ZooKeeper %s %w", c.zooKeeper(), errOutOfReach)
	case offline && !slow:
		settings.ZooKeeperConnectionTimeout = offlineWait
	case !serves && n == ifReachable && c.seed != nil:
		settings.ZooKeeperConnectionTimeout = optionalWait
	}
	r, err := c.Connect(ctx, &settings)
	switch {
	case err != nil && dropped: // neither TLS nor the kind of server can be the reason
		return admin.Unreachable("cannot connect to ZooKeeper %s: %s", c.zooKeeper(), servers[0].Error)
	case err != nil && offline:
		return admin.Unreachable("cannot connect to ZooKeeper %s: %s%s", c.zooKeeper(), servers[0].Error, c.otherPort())
	case err != nil:
		return c.readError(err)
	}
	c.reader, c.session = r, r.Records()
	return nil
}

const (
	withTLS   = "set --config FILE with the brokers' zookeeper.ssl.* settings"
	withLogin = "add --set java.security.auth.login.config=FILE, the JAAS file of the brokers"
)

// otherPort says what helps if an address is not that of a ZooKeeper server without TLS.
func (c *Cluster) otherPort() (text string) {
	if c.config.ZooKeeperTLS() == nil {
		text = ". If ZooKeeper uses TLS, " + withTLS
	}
	if c.seed == nil {
		text += ". If this is the address of a broker, use --bootstrap-server"
	}
	return text
}

// readError adds the flag that helps if ZooKeeper refuses a client without a login.
func (c *Cluster) readError(err error) error {
	if zkstore.NeedsLogin(err) && c.config.ZooKeeperLogin == nil {
		return admin.Unreachable("ZooKeeper %s refuses a client without a login: %s. For a client certificate, %s",
			c.zooKeeper(), withLogin, withTLS)
	}
	if admin.KindOf(err) == admin.KindUnreachable {
		return err
	}
	return admin.Unreachable("cannot read ZooKeeper %s: %w", c.zooKeeper(), err)
}

// dataLost is the advice for a ZooKeeper that lacks the cluster of running brokers.
const dataLost = "ZooKeeper has probably lost its data. Do not restart brokers: they still serve their partitions, " +
	"but cannot start again.\nCheck ZooKeeper's dataDir and volume. If its files are lost, begin with `baton restore FILE --dry-run`"

// verify checks that ZooKeeper has a cluster, and that it is the one of the brokers. named is as in locate.
func (c *Cluster) verify(ctx context.Context, n need, named bool) error {
	id, err := c.session.Reader.ReadClusterID(ctx)
	if err != nil && zkstore.NeedsLogin(err) {
		return c.readError(err)
	}
	if c.seed != nil && c.seed.clusterID != "" && id != "" && id != c.seed.clusterID {
		err = fmt.Errorf("ZooKeeper %s has cluster %s, but the brokers at %s belong to cluster %s",
			c.zooKeeper(), phrase.Printable(id), strings.Join(c.Bootstrap, ","), phrase.Printable(c.seed.clusterID))
		if n != anyTree && !c.session.Reader.HasTopics(ctx) { // a broker that starts gives an empty ZooKeeper a new id
			return fmt.Errorf("%w.\nIf the address is right, %s", err, dataLost)
		}
		return err
	}
	if c.id = cmp.Or(id, c.id); n == anyTree {
		return nil
	}
	brokers, bad, err := c.session.Reader.ReadBrokers(ctx)
	if c.seed == nil { // otherwise only one listener is used
		c.Client.setListeners(brokers)
	}
	switch {
	case len(brokers)+len(bad) > 0:
		return nil
	case err != nil && (zkstore.NeedsLogin(err) || !c.session.Connected()):
		return c.readError(err)
	}
	found := c.session.Reader.FindChroots(ctx)
	switch {
	case id != "":
	case !named:
		return fmt.Errorf("the brokers run, but there is no Kafka cluster at %s.\n%s", c.zooKeeper(), dataLost)
	case len(found) == 0:
		return fmt.Errorf("ZooKeeper has no Kafka cluster at %s: %s.\nIf the address is right, %s",
			c.zooKeeper(), c.tryChroots(nil), dataLost)
	default:
		return fmt.Errorf("ZooKeeper has no Kafka cluster at %s: %s", c.zooKeeper(), c.tryChroots(found))
	}
	// A broker that was once started without the chroot leaves a cluster without topics. One with topics is real, and has an outage.
	if len(found) > 0 && c.seed == nil && !c.session.Reader.HasTopics(ctx) {
		return fmt.Errorf("the Kafka cluster at %s has neither brokers nor topics: %s", c.zooKeeper(), c.tryChroots(found))
	}
	if len(found) > 0 && c.seed == nil {
		c.Warn("no broker is registered at " + c.zooKeeper() + ". If you mean another cluster, " + c.tryChroots(found))
	}
	return nil
}

func (c *Cluster) tryChroots(found []string) string {
	if len(found) == 0 {
		return "set --zookeeper to the brokers' zookeeper.connect, with the chroot at its end"
	}
	text := "try --zookeeper " + phrase.Quote(strings.Join(c.config.ZooKeeperServers, ",")+found[0])
	if more := phrase.Each(found[1:], phrase.Printable); len(more) > 0 {
		text += ", or the chroots " + phrase.Some(more, namedItems, len(more))
	}
	return text
}

// namedItems limits the lists in messages.
const namedItems = 5

// kraftError is the answer for a cluster without ZooKeeper.
func kraftError(where string) error {
	return fmt.Errorf("the cluster at %s runs in KRaft mode, and Baton works only with clusters that use ZooKeeper", where)
}
