package main

import (
	"fmt"
	"maps"
	"slices"

	"github.com/go-zookeeper/zk"

	"baton/testbed/e2e/kafka"
	"baton/testbed/e2e/sequence"
	"baton/testbed/kit/load"
)

// Each week has these topics, besides those that its ordinary work creates.
const (
	orders    = "orders"    // The producers write many small records, and the consumer group reads them.
	pays      = "payments"  // The transactional producer writes them.
	documents = "documents" // Its batches have up to 1 MB.
	profiles  = "profiles"  // It is compacted.
	unused    = "unused"    // No client ever writes to it.
)

// partitions has the number of partitions of each of these topics.
var partitions = map[string]int{orders: 6, pays: 3, documents: 6, profiles: 3, unused: 3}

func topics() []string { return slices.Sorted(maps.Keys(partitions)) }

func targets(topics ...string) (out []load.Target) {
	for _, topic := range topics {
		out = append(out, load.Partitions(topic, partitions[topic])...)
	}
	return out
}

// create returns the operations that create topics, with evenly spread replicas. Unclean elections are off, whatever the default.
func create(topics ...string) (ops []sequence.Op) {
	for _, topic := range topics {
		o := sequence.Op{Kind: sequence.Create, Topic: topic}
		set := func(name, value string) { o.Settings = append(o.Settings, sequence.Setting{Name: name, Value: &value}) }
		set("unclean.leader.election.enable", "false")
		set("min.insync.replicas", "2")
		if topic == profiles { // The cleaner works only on closed segments.
			set("cleanup.policy", "compact")
			set("segment.ms", "10000")
			set("min.cleanable.dirty.ratio", "0.01")
		}
		o.Assignment = spread(partitions[topic])
		ops = append(ops, o)
	}
	return ops
}

func spread(partitions int) (assignment [][]int32) {
	for p := range partitions {
		assignment = append(assignment, replicas(p))
	}
	return assignment
}

// replicas are all brokers, beginning with a different one for each n.
func replicas(n int) (out []int32) {
	for i := range brokers {
		out = append(out, int32((n+i)%brokers)+1)
	}
	return out
}

const (
	// consumerQuota is the default of all clients, in bytes a second on each broker. It also applies to a Baton that reads logs. Brokers
	// average over ten seconds, so three of the largest batches exceed it.
	consumerQuota = 256 << 10
	// auditor is the client id with which all records are read back. Its own quota lets it do that at once.
	auditor = "auditor"
)

// setQuotas writes to ZooKeeper as kafka-configs does, because brokers before 2.6 have no request for quotas.
func setQuotas(c *kafka.Cluster) error {
	everyone := zk.WorldACL(zk.PermAll)
	for client, rate := range map[string]int{"<default>": consumerQuota, auditor: 1 << 30} {
		quota := fmt.Appendf(nil, `{"version":1,"config":{"consumer_byte_rate":"%d"}}`, rate)
		change := fmt.Appendf(nil, `{"version":2,"entity_path":"clients/%s"}`, client)
		if _, err := c.Conn.Multi(
			&zk.CreateRequest{Path: "/config/clients/" + client, Data: quota, Acl: everyone},
			&zk.CreateRequest{Path: "/config/changes/config_change_", Data: change, Acl: everyone, Flags: zk.FlagSequence},
		); err != nil {
			return fmt.Errorf("set the quota of client %s: %w", client, err)
		}
	}
	return nil
}
