package topics

import (
	"errors"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/internal/ordered"
	"baton/internal/phrase"
	"baton/isr"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
)

// PartitionAdditions is the CreatePartitions requests in progress.
type PartitionAdditions struct {
	base
	calls []*createPartitionsCall
}

// createPartitionsCall is a CreatePartitions request in progress. It is answered when each topic has failed, or has leaders for its
// partitions that the brokers know. At the deadline the other topics get REQUEST_TIMED_OUT.
type createPartitionsCall struct {
	kernel.ItemsCall
	kernel.Mutations
	body    api.CreatePartitions
	reply   api.CreatePartitionsReply
	topics  []addition // in the order of the request
	waiting int        // how many of them are waitingForVersion, so that a step need not look at each
}

// addition is how far one topic of a request has come. It is answered once the call no longer has it as pending.
type addition struct {
	state    additionState
	outdated int32      // while waitingForVersion: the version of the znode that it could not be written on, or anyVersion
	ready    *readiness // once written
	charged  bool       // it was charged to the quota; a second attempt is free
}

type additionState uint8

const (
	notWritten        additionState = iota // it is being written, or was refused
	waitingForVersion                      // another write was first, so it is checked again with the next version of the znode
	written
)

func (a addition) isWritten() bool { return a.state == written }

// awaitVersion has a topic checked again when its znode has another version.
func (c *createPartitionsCall) awaitVersion(i int, outdated int32) {
	c.topics[i] = addition{state: waitingForVersion, outdated: outdated, charged: c.topics[i].charged}
	c.waiting++
}

// refuse answers a topic with an error.
func (c *createPartitionsCall) refuse(i int, code *kerr.Error, message string) {
	c.reply.Topics[i].Err, c.reply.Topics[i].Message = code, message
	delete(c.Pending, i)
}

// CreatePartitions begins a call, and writes each valid topic. All topics share the limit MaxNewPartitions. AnswerCalls sends the reply.
func (pa *PartitionAdditions) CreatePartitions(token uint64, c api.CreatePartitions) {
	call := &createPartitionsCall{ItemsCall: pa.env.ItemsCall(token, c.Timeout), Mutations: kernel.Mutations{Caller: c.Caller}, body: c,
		topics: make([]addition, len(c.Topics))}
	call.reply.Topics = make([]api.CreatePartitionsTopicResult, len(c.Topics))
	room := int32(MaxNewPartitions)
	// Kafka's controller checks the racks before the topics, even if the request has the assignments.
	racks := partition.MixedRacks(pa.env.usableBrokers())
	for i, want := range c.Topics {
		call.reply.Topics[i].Name = want.Name
		if racks {
			r := refuseRacks()
			call.refuse(i, r.Code, r.Text)
			continue
		}
		call.Pending[i] = true
		room -= pa.addPartitions(call, i, room)
	}
	pa.calls = append(pa.calls, call)
}

// anyVersion means that another write of the topic is in flight.
const anyVersion = -1

// addPartitions checks one topic and writes its longer assignment, on condition of the version that was checked. It is called again after a
// conflict with another write. It returns how many partitions are added, at most room. The quota is charged once for each topic, and a
// topic has one write at a time.
func (pa *PartitionAdditions) addPartitions(call *createPartitionsCall, i int, room int32) int32 {
	want, topic := call.body.Topics[i], &call.topics[i]
	parts, err := pa.validateAddition(want, room)
	added := int32(len(parts))
	if err != nil {
		call.refuse(i, err.Code, err.Text)
		return added
	}
	if call.body.ValidateOnly {
		delete(call.Pending, i)
		return added
	}
	if pa.env.TopicWrites.Writing(want.Name) {
		call.awaitVersion(i, anyVersion)
		return added
	}
	if !topic.charged {
		if err := pa.env.MutationQuotas.Charge(&call.Mutations, len(parts)); err != nil {
			call.refuse(i, err.Code, err.Text)
			return added
		}
		topic.charged = true
	}
	t := pa.env.Image.Topic(want.Name)
	id, version, wanted, all := t.ID, t.Version, t.Wanted, append(kernel.Assignments(t), parts...)
	var seq uint64
	seq = pa.env.Write(api.SetTopic{Name: t.Name, Version: version, ID: id, Partitions: all, Wanted: wanted}, func(w api.Result) {
		sameTopic := pa.env.TopicWrites.Finish(want.Name, seq)
		if sameTopic {
			defer pa.env.TopicZnodes.TopicSettled(want.Name)
		}
		switch w.Outcome {
		case api.Applied:
			topic.state, topic.ready = written, pa.env.newReadiness()
			if !sameTopic {
				return // the topic was deleted, and perhaps created again
			}
			fresh := pa.env.TopicWrites.NewID(want.Name) // the write that should have given the topic its id may have failed
			pa.env.TopicZnodes.ApplyTopicZnode(api.TopicRead{Name: want.Name, Version: w.Version, ID: id, FreshID: fresh,
				Partitions: all, Wanted: wanted}, nil)
			if t := pa.env.Image.Topic(want.Name); t != nil && t.Partition(all[len(all)-1].Number) == nil {
				// A newer znode without the new partitions was read before this result arrived: another tool has written back what it
				// had read earlier.
				call.awaitVersion(i, version)
			}
		case api.Conflict:
			call.awaitVersion(i, version) // decided again when the topic's watch has brought the new version
		case api.Failed:
			call.refuse(i, kerr.UnknownServerError, w.Reason)
		}
	})
	pa.env.TopicWrites.Start(want.Name, seq)
	return added
}

func isReassigning(t *cluster.Topic) bool {
	return slices.ContainsFunc(t.Partitions, func(p cluster.Partition) bool { return p.Assignment.Reassigning() })
}

// validateAddition checks in Kafka's order, with Kafka's messages. It returns the assignments of the partitions to add, and refuses
// more of them than room.
func (pa *PartitionAdditions) validateAddition(want api.CreatePartitionsTopic, room int32) ([]api.PartitionRead, *kernel.Rejection) {
	t := pa.env.Image.Topic(want.Name)
	switch {
	case t != nil && pa.env.TopicDeletions.Queued(t):
		return nil, kernel.Refuse(kerr.InvalidTopicException, "The topic is queued for deletion.")
	case t != nil && isReassigning(t):
		return nil, kernel.Refuse(kerr.ReassignmentInProgress, "A partition reassignment is in progress for the topic '%s'.", want.Name)
	case t == nil || len(t.Partitions) == 0:
		return nil, kernel.Refuse(kerr.UnknownTopicOrPartition, "The topic '%s' does not exist.", want.Name)
	}
	have := int32(len(t.Partitions))
	add := want.Count - have
	switch {
	case add < 0:
		return nil,
			kernel.Refuse(kerr.InvalidPartitions, "Topic currently has %d partitions, which is higher than the requested %d.", have, want.Count)
	case add == 0:
		return nil, kernel.Refuse(kerr.InvalidPartitions, "Topic already has %d partitions.", have)
	case add > room:
		return nil, tooManyPartitions(add, room)
	case t.Partitions[0].Number != 0 || t.Partitions[have-1].Number != have-1:
		return nil, kernel.Refuse(kerr.UnknownServerError, "The partition numbers of topic '%s' have a gap, or do not start at 0.", want.Name)
	case pa.env.ContainsBaton(t.Partitions[0].Assignment.Replicas):
		return nil, kernel.Refuse(kerr.UnknownServerError, "The assignment of topic '%s' is being repaired.", want.Name)
	}
	lists, err := want.Assignments, (*kernel.Rejection)(nil)
	if lists != nil {
		err = pa.checkAssignments(lists, have, add, len(t.Partitions[0].Assignment.Replicas))
	} else {
		lists, err = pa.placePartitions(t, have, add)
	}
	if err != nil {
		return nil, err
	}
	parts := make([]api.PartitionRead, len(lists))
	for i, l := range lists {
		parts[i] = api.PartitionRead{Number: have + int32(i), Assignment: partition.Assignment{Replicas: l}}
	}
	return parts, nil
}

// placePartitions continues the automatic placement after the topic's last partition, as Kafka does. If a job is changing the topic's
// replication factor, the partitions get the new one, unless too few brokers are online for that.
func (pa *PartitionAdditions) placePartitions(t *cluster.Topic, have, add int32) ([][]int32, *kernel.Rejection) {
	first, usable, factor := t.Partitions[0].Assignment.Replicas, pa.env.usableBrokers(), pa.env.Jobs.NewFactor(t)
	if factor == 0 || factor > len(usable) {
		factor = len(first)
	}
	lists, err := partition.AssignAddedPartitions(pa.env.bestBrokers(usable, factor), have, add, int16(factor), first[0])
	switch {
	case errors.Is(err, partition.ErrInvalidPartitions):
		return nil, kernel.Refuse(kerr.InvalidPartitions, "%s", err)
	case errors.Is(err, partition.ErrMixedRacks): // a broker has registered since the request arrived
		return nil, refuseRacks()
	case err != nil:
		return nil, kernel.Refuse(kerr.InvalidReplicationFactor, "%s", err)
	}
	avoidFullDisks(pa.env.Image, lists)
	return lists, nil
}

// checkAssignments checks the assignments in a request. Batons count as unknown brokers. The order of the checks and the messages are
// Kafka's.
func (pa *PartitionAdditions) checkAssignments(lists [][]int32, have, add int32, factor int) *kernel.Rejection {
	unknown := map[int32]bool{}
	for _, l := range lists {
		for _, b := range l {
			if pa.env.Image.Broker(b) == nil {
				unknown[b] = true
			}
		}
	}
	if len(unknown) > 0 {
		return kernel.Refuse(kerr.InvalidReplicaAssignment, "Unknown broker(s) in replica assignment: %s.", phrase.IDs(ordered.Keys(unknown)))
	}
	if len(lists) != int(add) {
		return kernel.Refuse(kerr.InvalidReplicaAssignment, "Increasing the number of partitions by %d but %d assignments provided.", add,
			len(lists))
	}
	var odd, factors []int32
	for i, l := range lists {
		n := have + int32(i)
		switch {
		case len(l) == 0:
			return kernel.Refuse(kerr.InvalidReplicaAssignment, "Cannot have replication factor of 0 for partition id %d.", n)
		case !isr.Set(l).Distinct():
			return kernel.Refuse(kerr.InvalidReplicaAssignment, "Duplicate brokers not allowed in replica assignment: %s for partition id %d.",
				phrase.IDs(l), n)
		case len(l) != factor:
			odd, factors = append(odd, n), append(factors, int32(len(l)))
		}
	}
	if len(odd) > 0 {
		return kernel.Refuse(kerr.InvalidReplicaAssignment, "Inconsistent replication factor between partitions, partition 0 has %d while "+
			"partitions [%s] have replication factors [%s], respectively.",
			factor, phrase.IDs(odd), phrase.IDs(factors))
	}
	return nil
}

// retry checks the topics of a call again whose znodes have got the version that they were waiting for.
func (pa *PartitionAdditions) retry(c *createPartitionsCall) {
	for i := 0; c.waiting > 0 && i < len(c.topics); i++ {
		topic := &c.topics[i]
		if topic.state != waitingForVersion {
			continue
		}
		if t := pa.env.Image.Topic(c.body.Topics[i].Name); t == nil || t.Version != topic.outdated {
			topic.state = notWritten
			c.waiting--
			pa.addPartitions(c, i, MaxNewPartitions)
		}
	}
}

// AnswerCalls tries the topics again whose write had to wait for another one, and answers each call whose topics are ready or whose time is
// up. A topic that clients can use counts as extended then, and any other gets REQUEST_TIMED_OUT.
func (pa *PartitionAdditions) AnswerCalls() {
	pa.calls = slices.DeleteFunc(pa.calls, func(c *createPartitionsCall) bool {
		pa.retry(c)
		if !c.Finished(pa.env.Now, func(i int) bool { return pa.env.isReady(c.reply.Topics[i].Name, c.topics[i].ready, c.HurryAt) }) {
			return false
		}
		for i := range c.Pending {
			if r := &c.reply.Topics[i]; !c.topics[i].isWritten() || c.body.Timeout <= 0 || !pa.env.isUsable(r.Name) {
				r.Err = kerr.RequestTimedOut
			}
		}
		c.reply.Throttle = c.Throttle(pa.env.Now)
		pa.env.Reply(c.Token, c.reply)
		return true
	})
}
