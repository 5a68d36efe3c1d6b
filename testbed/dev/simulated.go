package dev

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"baton/config"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
)

// Short times, because a person waits for the demo.
const (
	tick       = 200 * time.Millisecond
	replicaLag = 4 * time.Second
)

const plainListener = "PLAINTEXT"

// simulated brings up an embedded ZooKeeper and simulated brokers.
func simulated(ctx context.Context, s Site) (c *Cluster, err error) {
	o := simzk.Options{TickTime: tick, MaxSession: max(s.Session, 20*tick), OnTxn: s.Apply}
	var sec *security
	if s.Secure {
		if sec, err = newSecurity(s.Kerberos); err != nil {
			return nil, err
		}
		defer func() {
			if err != nil {
				sec.remove()
			}
		}()
		o.Users = map[string]string{zooKeeperUser: sec.passwords[zooKeeperUser]}
		if sec.realm != nil {
			if err := sec.realm.protect(&o); err != nil {
				return nil, err
			}
		}
	}
	zk := &embeddedZooKeeper{options: o, network: s.Net.transport, addr: anyPort}
	if err := zk.start(); err != nil {
		return nil, err
	}
	c = &Cluster{Text: fmt.Sprintf("an embedded ZooKeeper and %d simulated brokers", s.Brokers), ZooKeeper: zk.addr, Session: s.Session,
		Baton:  "listeners=" + plainListener + "://127.0.0.1:0\n",
		CutOff: "from ZooKeeper, the other brokers and the Batons", security: sec, zooKeeper: zk}
	s.Net.Own(zooKeeperHost, c.ZooKeeper)
	c.Close = func() {
		var wg sync.WaitGroup
		for _, b := range c.Brokers {
			_ = b.Resume() // a paused broker would not stop
			wg.Go(b.(simulatedBroker).Close)
		}
		wg.Go(zk.stop)
		wg.Wait()
		if sec != nil {
			sec.remove()
		}
	}
	if sec != nil {
		c.Text += " with SASL_SSL and ACLs"
		if sec.realm != nil {
			c.Text += ", and a KDC for the realm " + sec.realm.kdc.Realm
		}
		c.Baton = sec.settings()
		if err := prepare(ctx, c, s.Net.transport); err != nil {
			c.Close()
			return nil, err
		}
	}
	c.newBroker = func(id int32) Broker { return newSimulated(id, s, c) }
	for id := int32(1); int(id) <= s.Brokers; id++ {
		b := c.newBroker(id)
		c.Brokers = append(c.Brokers, b)
		if err := b.Start(ctx); err != nil {
			c.Close()
			return nil, err
		}
	}
	return c, nil
}

// prepare creates the users and ACLs of a secured cluster, and reads the settings of its brokers.
func prepare(ctx context.Context, c *Cluster, network simbroker.Network) error {
	znodes, err := c.security.znodes()
	if err != nil {
		return err
	}
	zk := zooKeeperOf(c)
	zk.Dialer = simbroker.ZooKeeperDialer(network)
	if err := simbroker.CreateZnodes(ctx, zk, znodes...); err != nil {
		return err
	}
	cfg, err := c.security.load("brokers", "node.id=1\nzookeeper.connect="+c.ZooKeeper+"\n"+c.Baton)
	if err == nil {
		c.listener = cfg.ListenerSecurity(securedListener)
	}
	return err
}

func zooKeeperOf(c *Cluster) simbroker.ZooKeeper {
	z := simbroker.ZooKeeper{Servers: []string{c.ZooKeeper}, SessionTimeout: c.Session}
	if c.security != nil {
		z.User, z.Password = zooKeeperUser, c.security.passwords[zooKeeperUser]
	}
	return z
}

// simulatedBroker is a simbroker.Broker with one listener, in the demo's network.
type simulatedBroker struct {
	*simbroker.Broker
	listener string
}

// newSimulated returns a broker with an empty disk.
func newSimulated(id int32, s Site, c *Cluster) simulatedBroker {
	o := simbroker.Options{ID: id, Network: s.Net.Host(brokerHost(id)), LagTime: replicaLag, LogSize: largeLogs(s.Options),
		CopyRate: copyRate, FlushEvery: s.flushEvery,
		FetchWait: 200 * time.Millisecond, FetchBackoff: 200 * time.Millisecond, RequestTimeout: 10 * time.Second, ZooKeeper: zooKeeperOf(c)}
	// No automatic preferred leader elections, so that each run of the demo has the same events.
	o.Configs = map[string]string{"auto.create.topics.enable": "false", "auto.leader.rebalance.enable": "false"}
	if c.security == nil {
		return simulatedBroker{simbroker.New(o), plainListener}
	}
	o.Listeners, o.Security = []simbroker.Listener{{Name: securedListener, Addr: "127.0.0.1:0"}}, []config.ListenerSecurity{c.listener}
	maps.Copy(o.Configs, accessSettings)
	return simulatedBroker{simbroker.New(o), securedListener}
}

func (b simulatedBroker) Addr() string { return b.Broker.Addr(b.listener) }

func (b simulatedBroker) Kill() error { return b.Crash(simbroker.CrashOptions{}) }

func (b simulatedBroker) Cut(bool) error { return nil } // Net already cuts all connections
