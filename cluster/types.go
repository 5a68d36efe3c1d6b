// Package cluster holds the controller's view of the cluster, like Kafka's ControllerContext. It contains only what
// ZooKeeper has acknowledged, never a write that is still in progress.
//
// The package is part of the pure core: no I/O, no clock, no goroutines. An Image is owned by one goroutine.
package cluster

import (
	"encoding/base64"
	"slices"
	"strconv"
	"strings"

	"baton/epoch"
)

// Security protocols, with their numbers in UpdateMetadata requests.
const (
	Plaintext     int16 = 0
	SSL           int16 = 1
	SASLPlaintext int16 = 2
	SASLSSL       int16 = 3
)

var protocolNames = [...]string{Plaintext: "PLAINTEXT", SSL: "SSL", SASLPlaintext: "SASL_PLAINTEXT", SASLSSL: "SASL_SSL"}

// ProtocolName returns the name of a security protocol, "" if the number is unknown.
func ProtocolName(number int16) string {
	if number < 0 || int(number) >= len(protocolNames) {
		return ""
	}
	return protocolNames[number]
}

// ProtocolNumber returns the number of a security protocol. ok is false if the name is unknown.
func ProtocolNumber(name string) (number int16, ok bool) {
	i := slices.Index(protocolNames[:], name)
	return int16(i), i >= 0
}

// Endpoint is one advertised listener of a broker.
type Endpoint struct {
	Listener string // upper case, e.g. PLAINTEXT, INTERNAL
	Protocol int16  // Plaintext … SASLSSL
	Host     string
	Port     int32
}

// Address returns host:port, with brackets around an IPv6 address.
func (e Endpoint) Address() string {
	if strings.Contains(e.Host, ":") {
		return "[" + e.Host + "]:" + strconv.Itoa(int(e.Port))
	}
	return e.Host + ":" + strconv.Itoa(int(e.Port))
}

// Broker is one registration under /brokers/ids, or Baton's own entry in the live brokers of UpdateMetadata requests.
type Broker struct {
	ID        int32
	Epoch     epoch.Broker
	Endpoints []Endpoint
	Rack      string
	HasRack   bool
	// Persistent: no session holds its registration. Only reports look at that, so elections stay those of Kafka's controller.
	Persistent bool
}

// Prefix returns what precedes the address in a list of listeners: "NAME://", or "" if the name is unknown.
func (e Endpoint) Prefix() string {
	if e.Listener == "" {
		return ""
	}
	return e.Listener + "://"
}

// Endpoint returns the broker's endpoint for a listener name.
func (b *Broker) Endpoint(listener string) (Endpoint, bool) {
	for _, e := range b.Endpoints {
		if e.Listener == listener {
			return e, true
		}
	}
	return Endpoint{}, false
}

// TopicID is a topic's UUID (KIP-516). The zero value means that the topic has none.
type TopicID [16]byte

// IsZero reports whether the topic has no id.
func (id TopicID) IsZero() bool { return id == TopicID{} }

// String returns Kafka's text form: URL-safe base64 without padding.
func (id TopicID) String() string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// Topic is one child of /brokers/topics with its partitions.
type Topic struct {
	Name string
	ID   TopicID
	// Version is the dataVersion of the topic znode. Writes of the znode depend on it.
	Version int32
	// Created is the znode's czxid. It is 0 for a topic that this controller created and has not read since.
	Created int64
	// Zxid is the mzxid that the znode had when it was last read.
	Zxid int64
	// Wanted is how many replicas each partition should have, if the topic was created while too few brokers were online. It is 0 otherwise.
	Wanted int
	// Partitions is sorted by Number. The numbers normally have no gaps and start at 0.
	Partitions []Partition
	// Deleting: brokers are sent StopReplica requests to delete their replicas, and UpdateMetadata requests without
	// the topic. It stays set until the topic is deleted.
	Deleting bool
	// Held is why the topic is suspended, such as its deletion: its partitions get no leader elections. It is empty otherwise.
	Held string
}
