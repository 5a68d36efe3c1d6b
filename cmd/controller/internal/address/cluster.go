// Package address reads a cluster of which a command has only the address, without a running Baton. It writes nothing to ZooKeeper or to
// the brokers.
//
// ZooKeeper has the state of the cluster, so the address of a broker only serves to find ZooKeeper (bootstrap.go). The brokers add their
// settings and the sizes of their logs (brokers.go). look.go gives both to the collector that Batons use, and settings.go makes the file of
// `config init` from the result.
package address

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"baton/admin"
	"baton/check"
	"baton/config"
	"baton/internal/base/phrase"
	"baton/internal/capacity/usage"
	"baton/zkstore"
)

// Options say where a cluster is, and how to log in.
type Options struct {
	Bootstrap []string // brokers, as host:port; needed unless Config has ZooKeeper's address
	Client    Client
	// Config returns the result of config.LoadWithoutNode. A zooKeeper that is not empty replaces zookeeper.connect.
	Config   func(zooKeeper string) (*config.Config, error)
	Connect  check.Connect     // has to return a check.RecordReader
	Progress func(text string) // is called with "" when a read has ended
}

// Cluster keeps its session and the sizes from one look to the next, so that repeated looks show the traffic. It is not safe for
// concurrent use.
type Cluster struct {
	Options
	config   *config.Config
	reader   check.Reader // nil: there is no session
	session  *zkstore.Session
	seed     *seed  // nil without Bootstrap
	listener string // over which brokers have answered
	history  *usage.History
}

// New returns a cluster that connects when it is first read.
func New(o Options) *Cluster { return &Cluster{Options: o} }

// Close ends the session.
func (c *Cluster) Close() {
	if c.reader != nil {
		c.reader.Close()
		c.reader, c.session = nil, nil
	}
}

// connect opens a session unless there is one.
func (c *Cluster) connect(ctx context.Context) (err error) {
	if c.reader != nil && c.session.Connected() {
		return nil
	}
	c.Close()
	if c.config, err = c.Config(""); err != nil {
		return err
	}
	named := len(c.config.ZooKeeperServers) > 0
	if len(c.Bootstrap) > 0 {
		c.Progress("connecting to " + strings.Join(c.Bootstrap, ","))
		if c.seed, err = c.bootstrap(ctx, !named); err != nil {
			return err
		}
	}
	if !named {
		if c.config, err = c.Config(c.seed.zooKeeper); err != nil {
			return err
		}
	}
	c.Progress("connecting to ZooKeeper " + c.zooKeeper())
	if err = c.openSession(ctx); err == nil {
		err = c.verify(ctx)
	}
	if err == nil {
		return nil
	}
	if c.Close(); !named {
		return fmt.Errorf("%w\nThis address is the brokers' zookeeper.connect. If this host reaches ZooKeeper at another one, "+
			"add --zookeeper HOST:PORT%s", err, c.config.ZooKeeperChroot)
	}
	return err
}

// zooKeeper returns zookeeper.connect.
func (c *Cluster) zooKeeper() string { return c.config.Value("zookeeper.connect") }

// offlineWait is how long a session may take although all servers have refused srvr. The client would otherwise repeat its attempts for
// 18 s before it reports a mistyped address.
const offlineWait = 2 * time.Second

func (c *Cluster) openSession(ctx context.Context) error {
	settings := *c.config
	servers := check.AskEnsemble(ctx, c.config, nil)
	offline := !slices.ContainsFunc(servers, func(s admin.ZooKeeperServer) bool { return !s.Offline })
	slow := slices.ContainsFunc(servers, func(s admin.ZooKeeperServer) bool {
		return strings.HasSuffix(s.Error, os.ErrDeadlineExceeded.Error()) || strings.HasSuffix(s.Error, context.DeadlineExceeded.Error())
	})
	if offline && !slow && !settings.Given("zookeeper.connection.timeout.ms") {
		settings.ZooKeeperConnectionTimeout = offlineWait
	}
	r, err := c.Connect(ctx, &settings)
	switch {
	case err != nil && offline:
		return admin.Unreachable("cannot connect to ZooKeeper %s: %s%s", c.zooKeeper(), servers[0].Error, c.otherPort())
	case err != nil:
		return c.readError(err)
	}
	records, ok := r.(check.RecordReader)
	if !ok {
		r.Close()
		return errors.New("this connection to ZooKeeper cannot read the topics' configurations")
	}
	c.reader, c.session = r, records.Records()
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

// verify checks that ZooKeeper has a cluster, and that it is the one of the brokers.
func (c *Cluster) verify(ctx context.Context) error {
	id, err := c.session.ReadClusterID(ctx)
	if err != nil && zkstore.NeedsLogin(err) {
		return c.readError(err)
	}
	if c.seed != nil && c.seed.clusterID != "" && id != "" && id != c.seed.clusterID {
		return fmt.Errorf("ZooKeeper %s has cluster %s, but the brokers at %s belong to cluster %s",
			c.zooKeeper(), phrase.Printable(id), strings.Join(c.Bootstrap, ","), phrase.Printable(c.seed.clusterID))
	}
	if id != "" {
		return nil
	}
	brokers, bad, err := c.session.ReadBrokers(ctx)
	switch {
	case len(brokers)+len(bad) > 0:
		return nil
	case err != nil && (zkstore.NeedsLogin(err) || !c.session.Connected()):
		return c.readError(err)
	}
	fix := "set --zookeeper to the brokers' zookeeper.connect, with the chroot at its end"
	if found := c.session.FindChroots(ctx); len(found) > 0 {
		fix = "try --zookeeper " + phrase.Quote(strings.Join(c.config.ZooKeeperServers, ",")+found[0])
		if more := phrase.Each(found[1:], phrase.Printable); len(more) > 0 {
			fix += ", or the chroots " + phrase.Some(more, namedItems, len(more))
		}
	}
	return fmt.Errorf("ZooKeeper has no Kafka cluster at %s: %s", c.zooKeeper(), fix)
}

// namedItems limits the lists in messages.
const namedItems = 5

// kraftError is the answer for a cluster without ZooKeeper.
func kraftError(where string) error {
	return fmt.Errorf("the cluster at %s runs in KRaft mode, and Baton works only with clusters that use ZooKeeper", where)
}
