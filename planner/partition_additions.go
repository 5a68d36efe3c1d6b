package planner

import (
	"errors"
	"slices"

	"baton/cluster"
	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// partitionAdditions is the CreatePartitions requests in progress.
type partitionAdditions struct {
	base
	calls []*createPartitionsCall
}

// CreatePartitions is the request of that name (API key 37, v0–3).
type CreatePartitions struct {
	Caller       Caller
	Topics       []CreatePartitionsTopic
	ValidateOnly bool
	Timeout      Millis
}

func (CreatePartitions) call() {}

// CreatePartitionsTopic raises the partitions of one topic to Count. Assignments are those of the new partitions, nil for automatic placement.
type CreatePartitionsTopic struct {
	Name        string
	Count       int32
	Assignments [][]int32
}

// CreatePartitionsReply has one entry for each topic of the request, in its order.
type CreatePartitionsReply struct {
	Topics   []CreatePartitionsTopicResult
	Throttle Millis // how long the client has to pause for its mutation quota
}

func (CreatePartitionsReply) reply() {}

// CreatePartitionsTopicResult is the result for one topic. Message explains Err.
type CreatePartitionsTopicResult struct {
	Name    string
	Err     *kerr.Error
	Message string
}

// createPartitionsCall is a CreatePartitions request in progress. It is answered when each topic has failed, or has leaders for its partitions
// that the brokers know. At the deadline the other topics get REQUEST_TIMED_OUT.
type createPartitionsCall struct {
	itemsCall
	mutations
	body    CreatePartitions
	reply   CreatePartitionsReply
	waiting map[int]int32 // topics that could not be written, with the outdated version of the znode, or anyVersion
	written map[int]Millis
	charged map[int]bool // topics that were charged to the quota; a second attempt is free
}

func (pa *partitionAdditions) createPartitions(token uint64, c CreatePartitions) {
	call := &createPartitionsCall{itemsCall: pa.m.itemsCall(token, c.Timeout), mutations: mutations{caller: c.Caller}, body: c, waiting: map[int]int32{}, written: map[int]Millis{}, charged: map[int]bool{}}
	call.reply.Topics = make([]CreatePartitionsTopicResult, len(c.Topics))
	room := int32(maxNewPartitions)
	// Kafka's controller checks the racks before the topics, even if the request has the assignments.
	racks := partition.MixedRacks(pa.m.usableBrokers())
	for i, want := range c.Topics {
		call.reply.Topics[i].Name = want.Name
		if racks {
			r := refuseRacks()
			call.reply.Topics[i].Err, call.reply.Topics[i].Message = r.code, r.text
			continue
		}
		call.pending[i] = true
		room -= pa.addPartitions(call, i, room)
	}
	pa.calls = append(pa.calls, call)
}

// anyVersion means that another write of the topic is in flight.
const anyVersion = -1

// addPartitions checks one topic and writes its longer assignment, on condition of the version that was checked. It is called again after a
// conflict with another write. It returns how many partitions are added, at most room.
func (pa *partitionAdditions) addPartitions(call *createPartitionsCall, i int, room int32) int32 {
	want, r := call.body.Topics[i], &call.reply.Topics[i]
	delete(call.waiting, i)
	parts, err := pa.validateAddition(want, room)
	added := int32(len(parts))
	if err != nil {
		r.Err, r.Message = err.code, err.text
		delete(call.pending, i)
		return added
	}
	if call.body.ValidateOnly {
		delete(call.pending, i)
		return added
	}
	if pa.m.topicWrites.writing(want.Name) {
		call.waiting[i] = anyVersion
		return added
	}
	if !call.charged[i] {
		if err := pa.m.mutationQuotas.charge(&call.mutations, len(parts)); err != nil {
			r.Err, r.Message = err.code, err.text
			delete(call.pending, i)
			return added
		}
		call.charged[i] = true
	}
	t := pa.m.image.Topic(want.Name)
	id, version, wanted, all := t.ID, t.Version, t.Wanted, append(assignments(t), parts...)
	var seq uint64
	seq = pa.m.write(SetTopic{Name: t.Name, Version: version, ID: id, Partitions: all, Wanted: wanted}, func(w Result) {
		ours := pa.m.topicWrites.finish(want.Name, seq)
		if ours {
			defer pa.m.topicZnodes.topicSettled(want.Name)
		}
		switch w.Outcome {
		case Applied:
			call.written[i] = pa.m.now
			if !ours {
				return // the topic was deleted, and perhaps created again
			}
			fresh := pa.m.topicWrites.newID(want.Name) // the write that should have given the topic its id may have failed
			pa.m.topicZnodes.applyTopicZnode(TopicRead{Name: want.Name, Version: w.Version, ID: id, FreshID: fresh,
				Partitions: all, Wanted: wanted}, nil)
			if t := pa.m.image.Topic(want.Name); t != nil && t.Partition(all[len(all)-1].Number) == nil {
				// A newer znode without the new partitions was read before this result arrived: another tool has written back what it
				// had read earlier.
				delete(call.written, i)
				call.waiting[i] = version
			}
		case Conflict:
			call.waiting[i] = version // decided again when the topic's watch has brought the new version
		case Failed:
			r.Err, r.Message = kerr.UnknownServerError, w.Reason
			delete(call.pending, i)
		}
	})
	pa.m.topicWrites.start(want.Name, seq)
	return added
}

func isReassigning(t *cluster.Topic) bool {
	return slices.ContainsFunc(t.Partitions, func(p cluster.Partition) bool { return p.Assignment.Reassigning() })
}

// validateAddition checks in Kafka's order, with Kafka's messages. It returns the assignments of the partitions to add, at most room.
func (pa *partitionAdditions) validateAddition(want CreatePartitionsTopic, room int32) ([]PartitionRead, *refusal) {
	t := pa.m.image.Topic(want.Name)
	switch {
	case t != nil && pa.m.topicDeletions.queued(t):
		return nil, refuse(kerr.InvalidTopicException, "The topic is queued for deletion.")
	case t != nil && isReassigning(t):
		return nil, refuse(kerr.ReassignmentInProgress, "A partition reassignment is in progress for the topic '%s'.", want.Name)
	case t == nil || len(t.Partitions) == 0:
		return nil, refuse(kerr.UnknownTopicOrPartition, "The topic '%s' does not exist.", want.Name)
	}
	have := int32(len(t.Partitions))
	add := want.Count - have
	switch {
	case add < 0:
		return nil, refuse(kerr.InvalidPartitions, "Topic currently has %d partitions, which is higher than the requested %d.", have, want.Count)
	case add == 0:
		return nil, refuse(kerr.InvalidPartitions, "Topic already has %d partitions.", have)
	case add > room:
		return nil, tooManyPartitions(add, room)
	case t.Partitions[0].Number != 0 || t.Partitions[have-1].Number != have-1:
		return nil, refuse(kerr.UnknownServerError, "The partition numbers of topic '%s' have a gap, or do not start at 0.", want.Name)
	case pa.m.containsBaton(t.Partitions[0].Assignment.Replicas):
		return nil, refuse(kerr.UnknownServerError, "The assignment of topic '%s' is being repaired.", want.Name)
	}
	lists, err := want.Assignments, (*refusal)(nil)
	if lists != nil {
		err = pa.checkAssignments(lists, have, add, len(t.Partitions[0].Assignment.Replicas))
	} else {
		lists, err = pa.placePartitions(t, have, add)
	}
	if err != nil {
		return nil, err
	}
	parts := make([]PartitionRead, len(lists))
	for i, l := range lists {
		parts[i] = PartitionRead{Number: have + int32(i), Assignment: partition.Assignment{Replicas: l}}
	}
	return parts, nil
}

// placePartitions continues the automatic placement after the topic's last partition, as Kafka does.
func (pa *partitionAdditions) placePartitions(t *cluster.Topic, have, add int32) ([][]int32, *refusal) {
	first := t.Partitions[0].Assignment.Replicas
	brokers := pa.m.bestBrokers(pa.m.usableBrokers(), len(first))
	lists, err := partition.AssignAddedPartitions(brokers, have, add, int16(len(first)), first[0])
	switch {
	case errors.Is(err, partition.ErrInvalidPartitions):
		return nil, refuse(kerr.InvalidPartitions, "%s", err)
	case errors.Is(err, partition.ErrMixedRacks): // a broker has registered since the request arrived
		return nil, refuseRacks()
	case err != nil:
		return nil, refuse(kerr.InvalidReplicationFactor, "%s", err)
	}
	avoidFullDisks(pa.m.image, lists)
	return lists, nil
}

// checkAssignments checks the assignments in a request. Batons count as unknown brokers.
func (pa *partitionAdditions) checkAssignments(lists [][]int32, have, add int32, factor int) *refusal {
	unknown := map[int32]bool{}
	for _, l := range lists {
		for _, b := range l {
			if pa.m.image.Broker(b) == nil {
				unknown[b] = true
			}
		}
	}
	if len(unknown) > 0 {
		return refuse(kerr.InvalidReplicaAssignment, "Unknown broker(s) in replica assignment: %s.", phrase.IDs(ordered.Keys(unknown)))
	}
	if len(lists) != int(add) {
		return refuse(kerr.InvalidReplicaAssignment, "Increasing the number of partitions by %d but %d assignments provided.", add, len(lists))
	}
	var odd, factors []int32
	for i, l := range lists {
		n := have + int32(i)
		switch {
		case len(l) == 0:
			return refuse(kerr.InvalidReplicaAssignment, "Cannot have replication factor of 0 for partition id %d.", n)
		case !isr.Set(l).Distinct():
			return refuse(kerr.InvalidReplicaAssignment, "Duplicate brokers not allowed in replica assignment: %s for partition id %d.", phrase.IDs(l), n)
		case len(l) != factor:
			odd, factors = append(odd, n), append(factors, int32(len(l)))
		}
	}
	if len(odd) > 0 {
		return refuse(kerr.InvalidReplicaAssignment, "Inconsistent replication factor between partitions, partition 0 has %d while partitions [%s] have replication factors [%s], respectively.",
			factor, phrase.IDs(odd), phrase.IDs(factors))
	}
	return nil
}

func (pa *partitionAdditions) answerCalls() {
	pa.calls = slices.DeleteFunc(pa.calls, func(c *createPartitionsCall) bool {
		for _, i := range ordered.Keys(c.waiting) {
			if t := pa.m.image.Topic(c.body.Topics[i].Name); t == nil || t.Version != c.waiting[i] {
				pa.addPartitions(c, i, maxNewPartitions)
			}
		}
		if !c.finished(pa.m.now, func(i int) bool {
			at, ok := c.written[i]
			return ok && pa.m.topicCreations.topicReady(c.reply.Topics[i].Name, at)
		}) {
			return false
		}
		for i := range c.pending {
			c.reply.Topics[i].Err = kerr.RequestTimedOut
		}
		c.reply.Throttle = c.throttle(pa.m.now)
		pa.m.reply(c.token, c.reply)
		return true
	})
}
