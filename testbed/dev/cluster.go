package dev

import (
	"context"
	"time"

	"baton/config"
	"baton/testbed/simzk"
)

// Cluster is a ZooKeeper and brokers with ids from 1. The default is simulated (simulated.go); testbed/e2e/demo has one with real
// Kafka brokers.
type Cluster struct {
	Text      string   // description
	ZooKeeper string   // address
	Brokers   []Broker // running brokers
	Baton     string   // settings of its Batons: listeners, protocol versions
	// Session is zookeeper.session.timeout.ms of the brokers, and of Batons.
	Session time.Duration
	// OwnController: the brokers have Kafka's own controller, which is active at first. Simulated brokers have none.
	OwnController bool
	// CutOff describes what Broker.Cut separates a broker from.
	CutOff string
	Close  func()

	security  *security // nil: PLAINTEXT and no ACLs
	listener  config.ListenerSecurity
	newBroker func(id int32) Broker // returns one that is not running yet; nil: none can be added
	zooKeeper *embeddedZooKeeper    // nil with real brokers
}

// Broker is a broker that can be made to fail. See *simbroker.Broker for its methods.
type Broker interface {
	ID() int32
	Addr() string // for clients
	// Start restarts it after Kill or Stop, and returns when it is registered.
	Start(ctx context.Context) error
	Kill() error // also works on a paused broker
	Stop(ctx context.Context) (clean bool, err error)
	Pause() error
	Resume() error
	// Cut separates it from the rest of the cluster, or undoes that, for connections that do not use Site.Net.
	Cut(off bool) error
}

// Site is the environment of a Cluster.
type Site struct {
	Options
	Net *Net // hosts: brokerHost, zooKeeperHost and the Batons
	// Apply receives each ZooKeeper transaction, in order.
	Apply func(*simzk.Txn)
	// LeadersWriteISR must be called if partition leaders write the ISR to ZooKeeper themselves (before AlterPartition, 2.7).
	LeadersWriteISR func()
}
