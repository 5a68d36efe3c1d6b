package simbroker

import (
	"net"
	"strconv"

	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// cache is the metadata cache, filled by UpdateMetadata. From 3.0 on a broker finds other brokers and the controller only here.
type cache struct {
	controller int32 // -1: none
	live       map[int32]liveBroker
	partitions map[partition.ID]kmsg.UpdateMetadataRequestTopicPartition
	sizes      map[string]int // the number of partitions of each topic
	ids        map[string][16]byte
	names      map[[16]byte]string
}

type liveBroker struct {
	id        int32
	rack      *string
	endpoints map[string]string // listener to host:port
}

func newCache() cache {
	return cache{controller: -1, live: map[int32]liveBroker{}, sizes: map[string]int{},
		partitions: map[partition.ID]kmsg.UpdateMetadataRequestTopicPartition{}, ids: map[string][16]byte{}, names: map[[16]byte]string{}}
}

func (c *cache) alive(id int32) bool {
	_, ok := c.live[id]
	return ok
}

// check returns an error for a partition that no UpdateMetadata has named.
func (c *cache) check(id partition.ID) *kerr.Error {
	if _, ok := c.partitions[id]; !ok {
		return kerr.UnknownTopicOrPartition
	}
	return nil
}

// address returns a live broker's address on a listener, "" if the broker or the listener is unknown.
func (c *cache) address(id int32, listener string) string { return c.live[id].endpoints[listener] }

// leaderOf returns a partition's cached leader and leader epoch, for the hint in error responses.
func (c *cache) leaderOf(id partition.ID) (int32, int32) {
	if ps, ok := c.partitions[id]; ok {
		return ps.Leader, ps.LeaderEpoch
	}
	return -1, -1
}

// endpointNames: in v1-2 endpoints have only a security protocol, which is used as the listener name. v0 has one PLAINTEXT address.
var endpointNames = map[int16]string{0: "PLAINTEXT", 1: "SSL", 2: "SASL_PLAINTEXT", 3: "SASL_SSL"}

func newLiveBroker(b *kmsg.UpdateMetadataRequestLiveBroker, version int16) liveBroker {
	out := liveBroker{id: b.ID, rack: b.Rack, endpoints: map[string]string{}}
	if version == 0 {
		out.endpoints["PLAINTEXT"] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	for _, e := range b.Endpoints {
		name := e.ListenerName
		if version < 3 {
			name = endpointNames[e.SecurityProtocol]
		}
		out.endpoints[name] = net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
	}
	return out
}
