package brokerview

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/analysis/snapshot"
	"baton/controller/api"
	"baton/epoch"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"
)

// namedTopics limits the names in a message.
const namedTopics = 3

// readTopics asks for all topics. A request with names could create them.
func (v *View) readTopics(ctx context.Context) error {
	c, err := v.reader.connect(ctx, v.from.Addr())
	if err != nil {
		return err
	}
	defer c.Close()
	m, err := ask[*kmsg.MetadataResponse](ctx, c, v.from, &kmsg.MetadataRequest{})
	if err != nil {
		return err
	}
	v.topics = slices.DeleteFunc(m.Topics, func(t kmsg.MetadataResponseTopic) bool { return len(t.Partitions) == 0 })
	slices.SortFunc(v.topics, func(a, b kmsg.MetadataResponseTopic) int { return cmp.Compare(text(a.Topic), text(b.Topic)) })
	inUse := map[int32]bool{}
	for _, t := range v.topics {
		slices.SortFunc(t.Partitions, func(a, b kmsg.MetadataResponseTopicPartition) int { return cmp.Compare(a.Partition, b.Partition) })
		for _, p := range t.Partitions {
			// A broker in KRaft mode shows a running leader without this listener as offline. Only the error differs.
			// Kafka 2.4 gives that error for any partition without a leader.
			led := p.Leader >= 0 || p.ErrorCode == kerr.ListenerNotFound.Code && v.from.inKRaftMode()
			for _, id := range p.ISR {
				if led || !slices.Contains(p.OfflineReplicas, id) {
					inUse[id] = true
				}
			}
		}
	}
	// The list has only the brokers with the listener on which it was requested.
	maps.DeleteFunc(inUse, func(id int32, _ bool) bool { return v.Broker(id) != nil })
	if len(inUse) > 0 {
		v.miss(snapshot.Missing{What: "which brokers are online",
			Why:   "the list of brokers lacks " + phrase.Brokers(slices.Sorted(maps.Keys(inUse))) + ", but the ISRs do not",
			First: "run the command again, and if nothing has changed, use a listener that all brokers have"})
	}
	return nil
}

// dropFenced corrects the list of a broker in ZooKeeper mode, to which a KRaft controller also sends the brokers that it has fenced.
// These do not answer, and that controller has removed them from the ISR of each partition with a leader.
func (v *View) dropFenced() {
	if !v.Migrating || v.from.inKRaftMode() {
		return
	}
	v.Brokers = slices.DeleteFunc(v.Brokers, func(n Node) bool {
		needs := func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader >= 0 && slices.Contains(p.ISR, n.ID) }
		return n.Err != nil &&
			!slices.ContainsFunc(v.topics, func(t kmsg.MetadataResponseTopic) bool { return slices.ContainsFunc(t.Partitions, needs) })
	})
}

// Cluster returns some topics, or all if only is nil, in the form in which ZooKeeper's are read.
func (v *View) Cluster(only []string) *api.Claimed {
	out := &api.Claimed{Batons: v.batons}
	for i := range v.Brokers {
		out.Brokers = append(out.Brokers, v.Brokers[i].Broker)
	}
	moves := map[partition.ID]kmsg.ListPartitionReassignmentsResponseTopicPartition{}
	for _, t := range v.moves {
		for _, p := range t.Partitions {
			moves[partition.ID{Topic: t.Topic, Number: p.Partition}] = p
		}
	}
	for _, t := range v.topics {
		if only != nil && !slices.Contains(only, text(t.Topic)) {
			continue
		}
		read := api.TopicRead{Name: text(t.Topic), ID: t.TopicID, Partitions: make([]api.PartitionRead, len(t.Partitions))}
		for i, p := range t.Partitions {
			id, a := partition.ID{Topic: read.Name, Number: p.Partition}, &read.Partitions[i].Assignment
			read.Partitions[i].Number, a.Replicas = p.Partition, p.Replicas
			if m, ok := moves[id]; ok && isr.Set(m.Replicas).SubsetOf(p.Replicas) { // otherwise it has ended between the two requests
				a.Adding, a.Removing = m.AddingReplicas, m.RemovingReplicas
			}
			state := isr.LeaderAndISR{Leader: max(p.Leader, isr.NoLeader), LeaderEpoch: epoch.Leader(max(p.LeaderEpoch, 0)), ISR: p.ISR}
			out.States = append(out.States, api.StateRead{ID: id, Exists: true, State: partition.State{LeaderAndISR: state}})
		}
		out.Topics = append(out.Topics, read)
	}
	return out
}

// ReadClusterID returns the id in the metadata.
func (v *View) ReadClusterID(context.Context) (string, error) { return v.ClusterID, nil }

// FindHidden reports whether topics may be missing, and adds that to Unknown: Metadata leaves out those that the user may not describe,
// without a sign. logged are the topics of which brokers have logs, and measured is whether any broker has listed its logs.
func (v *View) FindHidden(ctx context.Context, logged []string, measured bool) bool {
	m := snapshot.Missing{What: "whether the brokers show all topics",
		First: "allow this user Describe and DescribeConfigs on the cluster and on all topics"}
	unlisted := slices.DeleteFunc(logged, func(name string) bool {
		_, ok := slices.BinarySearchFunc(v.topics, name, func(t kmsg.MetadataResponseTopic, name string) int {
			return cmp.Compare(text(t.Topic), name)
		})
		return ok
	})
	answers, err := v.describeTopics(ctx, unlisted, topicKeys)
	var hidden []string
	for i, name := range unlisted {
		if err != nil || !errors.Is(answers[i].err, kerr.UnknownTopicOrPartition) { // the log of an unknown topic is a leftover
			hidden = append(hidden, phrase.Printable(name))
		}
	}
	switch {
	case len(hidden) > 0:
		m.Why = fmt.Sprint("they have logs of topics that their metadata lacks: ", phrase.Some(hidden, namedTopics, len(hidden)))
	case !measured && (v.from.Settings == nil || v.from.Settings["authorizer.class.name"] != ""):
		m.Why = "ACLs can hide topics, and no broker has listed its logs"
	default:
		return false
	}
	v.miss(m)
	return true
}
