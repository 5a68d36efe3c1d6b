package kafka

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Broker is one broker of a cluster. Its process can be ended and started again; its addresses stay.
type Broker struct {
	*Process
	id         int
	dir        string
	properties string
	dataDirs   []string
	listeners  []endpoint
	protocol   properties // key stores and logins for the listeners and for ZooKeeper
	edited     properties // see RestartWith
	zooKeeper  *TCPProxy  // nil if there is none
	watcher    *Watcher
	cluster    *Cluster
	log4j      string
}

type endpoint struct {
	name  string
	host  Host
	port  int // where the broker listens
	proxy *TCPProxy
}

func (e endpoint) advertised() string {
	if e.proxy != nil {
		return e.proxy.Addr()
	}
	return e.host.Addr(e.port)
}

func (c *Cluster) newBroker(env Env, id int, classpath string) (*Broker, error) {
	b, err := c.prepareBroker(env, id)
	if err != nil {
		return nil, err
	}
	return b, b.firstStart(env, classpath)
}

// prepareBroker gives a broker its directories, ports and configuration.
func (c *Cluster) prepareBroker(env Env, id int) (*Broker, error) {
	b := &Broker{id: id, cluster: c, watcher: c.Watcher, dir: filepath.Join(env.TempDir(), "broker-"+strconv.Itoa(id))}
	data := b.dir
	if c.dataDir != "" {
		data = filepath.Join(c.dataDir, filepath.Base(b.dir))
	}
	b.dataDirs = []string{filepath.Join(data, "data")}
	for i := 2; i <= c.opts.LogDirs; i++ {
		b.dataDirs = append(b.dataDirs, filepath.Join(data, "data-"+strconv.Itoa(i)))
	}
	for _, dir := range append([]string{b.dir}, b.dataDirs...) {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return nil, err
		}
	}
	names := c.opts.allListeners()
	ports, err := ReservePorts(env, len(names))
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		e := endpoint{name: name, host: c.opts.host(id), port: ports[i]}
		if slices.Contains(c.opts.Proxies, name) {
			if e.proxy, err = NewTCPProxy(env, e.host.Addr(e.port)); err != nil {
				return nil, err
			}
		}
		b.listeners = append(b.listeners, e)
	}
	if c.opts.ZooKeeperProxies {
		if b.zooKeeper, err = NewZooKeeperProxy(env, c.ZooKeeper.Servers[0].Addr()); err != nil {
			return nil, err
		}
	}
	for _, e := range b.listeners {
		c.Reach(env, e.name, e.advertised())
	}
	if b.protocol, err = c.protocolProperties(b); err != nil {
		return nil, err
	}
	zooKeeper, err := c.zooKeeperProperties(b.dir)
	if err != nil {
		return nil, err
	}
	b.protocol.merge(zooKeeper)
	b.properties = filepath.Join(b.dir, "server.properties")
	if err := c.brokerProperties(b).write(b.properties); err != nil {
		return nil, err
	}
	b.log4j, err = writeLog4j(b.dir, "INFO", map[string]string{
		"kafka.controller":          c.opts.ControllerLog,
		"state.change.logger":       c.opts.StateChangeLog,
		"org.apache.zookeeper":      "WARN",
		"kafka.server.KafkaConfig":  "WARN", // one long line for each setting otherwise
		"org.apache.kafka.clients":  "WARN",
		"kafka.network.Processor":   "WARN",
		"kafka.log.LogCleaner":      "WARN",
		"org.apache.kafka.common.u": "WARN",
	})
	return b, err
}

func (b *Broker) firstStart(env Env, classpath string) (err error) {
	name := "broker-" + strconv.Itoa(b.id)
	b.Process, err = StartProcess(env, name, filepath.Join(b.cluster.logDir, name+".log"), b.command(classpath)...)
	return err
}

func (b *Broker) command(classpath string) []string {
	o := b.cluster.opts
	flags := append(jvm(o.BrokerHeapMB, o.Shipped, classpath), o.BrokerFlags...)
	if o.archive != "" {
		flags = append(flags, "-XX:ArchiveClassesAtExit="+o.archive, "-Xlog:disable")
	}
	if b.cluster.jaas != "" {
		flags = append(flags, "-D"+jaasProperty+"="+b.cluster.jaas)
	}
	flags = append(flags, kerberosFlags(o.KDC)...)
	if b.cluster.added != "" {
		classpath += string(filepath.ListSeparator) + b.cluster.added
	}
	return o.host(b.id).Command(javaCommand(flags, b.log4j, classpath, "kafka.Kafka", b.properties)...)
}

func (c *Cluster) brokerProperties(b *Broker) properties {
	var listen, advertise, protocols []string
	for _, e := range b.listeners {
		listen = append(listen, e.name+"://"+e.host.Addr(e.port))
		advertise = append(advertise, e.name+"://"+e.advertised())
		protocols = append(protocols, e.name+":"+c.opts.protocolOf(e.name))
	}
	internalReplicas := strconv.Itoa(min(3, c.opts.Brokers))
	p := properties{
		"broker.id":                                strconv.Itoa(b.id),
		"zookeeper.session.timeout.ms":             strconv.Itoa(int(c.opts.BrokerSession.Milliseconds())),
		"zookeeper.connection.timeout.ms":          "30000",
		"listeners":                                strings.Join(listen, ","),
		"advertised.listeners":                     strings.Join(advertise, ","),
		"listener.security.protocol.map":           strings.Join(protocols, ","),
		"inter.broker.listener.name":               Internal,
		"inter.broker.protocol.version":            c.opts.IBP,
		"log.dirs":                                 strings.Join(b.dataDirs, ","),
		"auto.create.topics.enable":                strconv.FormatBool(c.opts.AutoCreateTopics),
		"replica.lag.time.max.ms":                  "10000",
		"auto.leader.rebalance.enable":             "false", // leaders move when a test has them move
		"group.initial.rebalance.delay.ms":         "0",
		"offsets.topic.replication.factor":         internalReplicas,
		"offsets.topic.num.partitions":             "4",
		"transaction.state.log.num.partitions":     "4",
		"transaction.state.log.replication.factor": internalReplicas,
		"transaction.state.log.min.isr":            strconv.Itoa(max(1, min(2, c.opts.Brokers-1))),
		// Small, because several brokers share a laptop: an index is preallocated for each segment, and the
		// cleaner's default buffer would not fit into the heap.
		"log.index.size.max.bytes":          "262144",
		"log.cleaner.dedupe.buffer.size":    "4194304",
		"num.network.threads":               "2",
		"num.io.threads":                    "4",
		"background.threads":                "2",
		"queued.max.requests":               "100",
		"socket.send.buffer.bytes":          "102400",
		"socket.receive.buffer.bytes":       "102400",
		"num.recovery.threads.per.data.dir": "1",
	}
	if len(c.opts.Racks) > 0 {
		p["broker.rack"] = c.opts.Racks[b.id-1]
	}
	if b.zooKeeper != nil {
		p["zookeeper.connect"] = b.zooKeeper.Addr() + c.opts.Chroot
	} else if c.ZooKeeper != nil {
		p["zookeeper.connect"] = c.ConnectString()
	}
	p.merge(b.protocol)
	p.merge(c.opts.authorizerProperties())
	p.merge(c.opts.Overrides)
	if c.opts.PerBroker != nil {
		p.merge(c.opts.PerBroker(b.id))
	}
	p.merge(b.edited)
	return p
}

// ID is broker.id.
func (b *Broker) ID() int { return b.id }

// PropertiesPath is the server.properties that the broker was started with.
func (b *Broker) PropertiesPath() string { return b.properties }

// DataDirs are the broker's log directories.
func (b *Broker) DataDirs() []string { return b.dataDirs }

// Addr is the advertised address of a listener; without a name, of the one that clients should use.
func (b *Broker) Addr(listener ...string) string { return b.endpoint(listener).advertised() }

// BindAddr is where a listener really listens, behind its proxy if it has one.
func (b *Broker) BindAddr(listener ...string) string {
	e := b.endpoint(listener)
	return e.host.Addr(e.port)
}

// Proxy is the proxy before a listener, nil if none was asked for.
func (b *Broker) Proxy(listener ...string) *TCPProxy { return b.endpoint(listener).proxy }

// RestartBehindProxy restarts the broker with a new proxy before one of its listeners.
func (b *Broker) RestartBehindProxy(ctx context.Context, env Env, listener string) (err error) {
	i := slices.IndexFunc(b.listeners, func(e endpoint) bool { return e.name == listener })
	if i < 0 {
		return fmt.Errorf("no listener %q to put a proxy before", listener)
	}
	if b.listeners[i].proxy, err = NewTCPProxy(env, b.BindAddr(listener)); err != nil {
		return err
	}
	b.cluster.Reach(env, listener, b.Addr(listener))
	if err := b.cluster.brokerProperties(b).write(b.properties); err != nil {
		return err
	}
	return b.Restart(ctx)
}

// ZooKeeperProxy is the one between the broker and ZooKeeper, nil if there is none.
func (b *Broker) ZooKeeperProxy() *TCPProxy { return b.zooKeeper }

func (b *Broker) endpoint(listener []string) endpoint {
	for _, e := range b.listeners {
		if len(listener) == 0 || e.name == listener[0] {
			return e
		}
	}
	panic(fmt.Sprintf("broker %d has no listener %v", b.id, listener)) // a mistake in the test itself
}

// WaitRegistered waits until the broker is in /brokers/ids. A registration left by a life that was just killed
// counts until its session has expired; Restart knows how to tell them apart.
func (b *Broker) WaitRegistered(ctx context.Context) error {
	return b.waitRegistration(ctx, 0)
}

// WaitGone waits until the broker is not registered.
func (b *Broker) WaitGone(ctx context.Context) error {
	ctx, cancel := deadline(ctx, time.Minute)
	defer cancel()
	return b.watcher.Until(ctx, fmt.Sprintf("the end of the registration of broker %d", b.id), func(r *Reads) (string, error) {
		data, err := r.Get(b.path())
		if err != nil || data == nil {
			return "", err
		}
		return "it is registered", nil
	})
}

func (b *Broker) path() string { return "/brokers/ids/" + strconv.Itoa(b.id) }

// waitRegistration waits for a registration other than the one with this czxid.
func (b *Broker) waitRegistration(ctx context.Context, not int64) error {
	ctx, cancel := deadline(ctx, 90*time.Second)
	defer cancel()
	what := fmt.Sprintf("broker %d to be registered (log %s)", b.id, b.LogPath())
	err := b.watcher.Until(ctx, what, func(r *Reads) (string, error) {
		if !b.Running() {
			return "", b.ended()
		}
		data, err := r.Get(b.path())
		if err != nil || data == nil {
			return "it is not", err
		}
		epoch, err := b.Epoch()
		if err != nil || epoch == not {
			return "the registration is the old one", err
		}
		return "", nil
	})
	if err != nil {
		return err
	}
	return b.waitPorts(ctx)
}

// waitPorts waits for the listeners: a broker registers some time before it opens them, and a client that connects in between may give up.
func (b *Broker) waitPorts(ctx context.Context) error {
	for _, e := range b.listeners {
		if err := b.waitListening(ctx, e.host.Addr(e.port)); err != nil {
			return err
		}
	}
	return nil
}

// Epoch is the broker's epoch, the czxid of its registration; 0 when it has none.
func (b *Broker) Epoch() (int64, error) {
	ok, stat, err := b.watcher.Conn.Exists(b.watcher.chroot + b.path())
	if err != nil || !ok {
		return 0, err
	}
	return stat.Czxid, nil
}

// Restart ends the broker with a controlled shutdown if it still runs, starts it again and waits for its new
// registration. After kill -9 it first waits for the end of the old session: a broker does not start beside its own old
// registration, and its partitions may have had new leaders long before.
func (b *Broker) Restart(ctx context.Context) error {
	before, err := b.Epoch()
	if err != nil {
		return err
	}
	if err := b.Terminate(ctx); err != nil {
		return err
	}
	if err := b.WaitGone(ctx); err != nil {
		return err
	}
	if err := b.Start(); err != nil {
		return err
	}
	return b.waitRegistration(ctx, before)
}

// Become ends the broker with a controlled shutdown and starts it as another release of Kafka with this inter-broker
// protocol: one broker's part of a rolling upgrade.
func (b *Broker) Become(ctx context.Context, version, ibp string) error {
	classpath, err := Fetch(ctx, version)
	if err != nil {
		return err
	}
	p := b.cluster.brokerProperties(b)
	p["inter.broker.protocol.version"] = ibp
	if err := p.write(b.properties); err != nil {
		return err
	}
	b.setCommand(b.command(classpath))
	return b.Restart(ctx)
}

// RestartWith restarts the broker with more settings in its file, instead of those of an earlier call.
func (b *Broker) RestartWith(ctx context.Context, settings map[string]string) error {
	b.edited = settings
	if err := b.cluster.brokerProperties(b).write(b.properties); err != nil {
		return err
	}
	return b.Restart(ctx)
}

// ControlledShutdowns counts those that have succeeded, by the broker's log.
func (b *Broker) ControlledShutdowns() (int, error) {
	old, err := b.LogCount("Controlled shutdown succeeded") // up to Kafka 2.8
	if err != nil {
		return 0, err
	}
	n, err := b.LogCount("Controlled shutdown request returned successfully")
	return old + n, err
}
