package sim

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/zkhistory"
)

// Operations of an operator, through Kafka's protocol. The topic with the producer is never deleted and has no unclean elections. Other
// topics are created and deleted with the same few names.

// firstOperation is the first kind of step that is an operation.
const firstOperation = createTopic

// otherTopics are the topics that are created and deleted.
var otherTopics = []string{"u0", "u1"}

// requested records the requested operations. The result is checked when the cluster is healthy.
type requested struct {
	// replicas are the possible final assignments of each partition.
	replicas map[partition.ID][][]int32
	// deleted has the topics whose deletion was acknowledged, with their czxids.
	deleted map[string]int64
	// counts has the acknowledged numbers of partitions.
	counts map[string]partitionCount
}

type partitionCount struct {
	created int64
	n       int
}

func newRequested() requested {
	return requested{replicas: map[partition.ID][][]int32{}, deleted: map[string]int64{}, counts: map[string]partitionCount{}}
}

// mayEnd adds a possible final assignment.
func (w *world) mayEnd(id partition.ID, replicas []int32) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.requested.replicas[id] = append(w.requested.replicas[id], replicas)
}

// checkRequested checks that all acknowledged operations are complete.
func (w *world) checkRequested(ps []zkhistory.Partition) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := map[string]int{}
	for _, p := range ps {
		n[p.ID.Topic]++
		ends := slices.Concat(w.requested.replicas[p.ID], w.history.JobTargets(p.ID))
		if !slices.ContainsFunc(ends, func(e []int32) bool { return sameSet(e, p.Replicas) }) {
			return judge.C.Errorf("%v has replicas %v, requested were %v", p.ID, p.Replicas, ends)
		}
	}
	for topic, zxid := range w.requested.deleted {
		if w.history.Topic(topic) == zxid {
			return judge.B.Errorf("topic %s exists, although its deletion was acknowledged", topic)
		}
	}
	for topic, c := range w.requested.counts {
		if w.history.Topic(topic) == c.created && n[topic] < c.n {
			return judge.A.Errorf("topic %s has %d partitions, but %d were acknowledged", topic, n[topic], c.n)
		}
	}
	return nil
}

// operate runs an operation, with parameters derived from three random numbers.
func (w *world) operate(ctx context.Context, k kind, a, b, n int) {
	rng := rand.New(rand.NewPCG(uint64(b), uint64(n)))
	ps := w.history.Partitions()
	if k == deleteTopic || k == electUnclean {
		ps = slices.DeleteFunc(ps, func(p zkhistory.Partition) bool { return p.ID.Topic == topicName })
		if len(ps) == 0 {
			k = createTopic
		}
	}
	if k == createTopic {
		w.create(ctx, otherTopics[a%len(otherTopics)], w.lists(rng, 1+b%2, 1))
		return
	}
	p := ps[a%len(ps)]
	switch id := p.ID; k {
	case addPartitions:
		w.addPartition(ctx, id.Topic, ps, w.lists(rng, 1, w.mix.minISR)[0])
	case deleteTopic:
		w.delete(ctx, id.Topic)
	case reassign:
		w.reassign(ctx, p, w.lists(rng, 1, w.mix.minISR)[0])
	case cancelReassignment:
		if i := slices.IndexFunc(ps, func(p zkhistory.Partition) bool { return len(p.Adding)+len(p.Removing) > 0 }); i >= 0 {
			p = ps[i] // prefer one in progress
		}
		w.reassign(ctx, p, nil)
	case electPreferred:
		w.elect(ctx, id, 0)
	case electUnclean:
		w.history.AllowUnclean(id, true)
		w.elect(ctx, id, 1)
	}
}

// lists returns random assignments for n partitions, with least to 3 replicas each.
func (w *world) lists(rng *rand.Rand, n, least int) (out [][]int32) {
	for range n {
		var list []int32
		for _, i := range rng.Perm(len(w.brokers))[:least+rng.IntN(4-least)] {
			list = append(list, w.brokers[i].b.ID())
		}
		out = append(out, list)
	}
	return out
}

// call sends a request to the active controller once. Without a response, the result is unknown.
func (w *world) call(ctx context.Context, what string, req kmsg.Request, answered func(kmsg.Response) int16) {
	w.trace.add("step: %s", what)
	admin := w.admin // the obeying operator replaces it
	w.wg.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		resp, err := admin.Request(ctx, req)
		if err == nil {
			err = kerr.ErrorForCode(answered(resp))
		}
		w.trace.add("%s: %v", what, errText(err))
	})
}

const answerWithin = 5000 // ms, time-out of a request

func createRequest(topic string, lists [][]int32) *kmsg.CreateTopicsRequest {
	t := kmsg.CreateTopicsRequestTopic{Topic: topic, NumPartitions: -1, ReplicationFactor: -1}
	for n, list := range lists {
		t.ReplicaAssignment = append(t.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(n), Replicas: list})
	}
	return &kmsg.CreateTopicsRequest{Topics: []kmsg.CreateTopicsRequestTopic{t}, TimeoutMillis: answerWithin}
}

func (w *world) create(ctx context.Context, topic string, lists [][]int32) {
	for n, list := range lists {
		w.mayEnd(partition.ID{Topic: topic, Number: int32(n)}, list)
		if topic == jobTopic {
			w.fillsDisks(exemption.OtherReplicas, partition.ID{Topic: topic, Number: int32(n)}, list...)
		}
	}
	w.call(ctx, fmt.Sprintf("create %s on %v", topic, lists), createRequest(topic, lists), func(r kmsg.Response) int16 {
		return r.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode
	})
}

func (w *world) addPartition(ctx context.Context, topic string, ps []zkhistory.Partition, list []int32) {
	n, created := 1, w.history.Topic(topic)
	for _, p := range ps {
		if p.ID.Topic == topic {
			n++
		}
	}
	if n > partitions+2 {
		return
	}
	w.fillsDisks(exemption.OtherReplicas, partition.ID{Topic: topic, Number: int32(n - 1)}, list...)
	w.mayEnd(partition.ID{Topic: topic, Number: int32(n - 1)}, list)
	t := kmsg.CreatePartitionsRequestTopic{Topic: topic, Count: int32(n), Assignment: []kmsg.CreatePartitionsRequestTopicAssignment{{Replicas: list}}}
	req := &kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{t}, TimeoutMillis: answerWithin}
	w.call(ctx, fmt.Sprintf("%d partitions of %s, the last on %v", n, topic, list), req, func(r kmsg.Response) int16 {
		code := r.(*kmsg.CreatePartitionsResponse).Topics[0].ErrorCode
		if code == 0 && w.history.Topic(topic) == created {
			w.mu.Lock()
			defer w.mu.Unlock()
			w.requested.counts[topic] = partitionCount{created, n}
		}
		return code
	})
}

func deleteRequest(topic string) *kmsg.DeleteTopicsRequest {
	return &kmsg.DeleteTopicsRequest{Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &topic}}, TopicNames: []string{topic}, TimeoutMillis: answerWithin}
}

func (w *world) delete(ctx context.Context, topic string) {
	created := w.history.Topic(topic)
	for _, p := range w.history.Partitions() {
		if p.ID.Topic == topic && topic == jobTopic {
			w.removesReplicas(p.ID, []int32{})
		}
	}
	w.call(ctx, "delete "+topic, deleteRequest(topic), func(r kmsg.Response) int16 {
		code := r.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode
		if code == 0 && created != 0 { // otherwise it was created after the request was sent
			w.mu.Lock()
			defer w.mu.Unlock()
			w.requested.deleted[topic] = created
		}
		return code
	})
}

// reassignRequest creates a request for partitions of one topic.
func reassignRequest(target []int32, ids ...partition.ID) *kmsg.AlterPartitionAssignmentsRequest {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	t := kmsg.NewAlterPartitionAssignmentsRequestTopic()
	for _, id := range ids {
		p := kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: id.Number, Replicas: target}
		t.Topic, t.Partitions = id.Topic, append(t.Partitions, p)
	}
	req.Topics, req.TimeoutMillis = append(req.Topics, t), answerWithin
	return req
}

func reassignCode(r kmsg.Response) int16 {
	resp := r.(*kmsg.AlterPartitionAssignmentsResponse)
	if resp.ErrorCode != 0 || len(resp.Topics) == 0 {
		return resp.ErrorCode
	}
	return resp.Topics[0].Partitions[0].ErrorCode
}

// reassign starts a reassignment, or cancels one if target is nil.
func (w *world) reassign(ctx context.Context, p zkhistory.Partition, target []int32) {
	if target != nil {
		w.mayEnd(p.ID, target)
	}
	w.reassignTo(ctx, target, p.ID)
}

func (w *world) reassignTo(ctx context.Context, target []int32, ids ...partition.ID) {
	for _, id := range ids {
		w.fillsDisks(exemption.OtherReplicas, id, target...)
		w.removesReplicas(id, target)
		w.history.OtherToolReassigns(id, target)
	}
	w.call(ctx, fmt.Sprintf("reassign %v to %v", ids, target), reassignRequest(target, ids...), reassignCode)
}

func (w *world) elect(ctx context.Context, id partition.ID, unclean int8) {
	w.history.ElectionsAreDue()
	t := kmsg.ElectLeadersRequestTopic{Topic: id.Topic, Partitions: []int32{id.Number}}
	req := &kmsg.ElectLeadersRequest{ElectionType: unclean, Topics: []kmsg.ElectLeadersRequestTopic{t}, TimeoutMillis: answerWithin}
	w.call(ctx, fmt.Sprintf("elect %d of %v", unclean, id), req, func(r kmsg.Response) int16 {
		resp := r.(*kmsg.ElectLeadersResponse)
		code := resp.ErrorCode
		for _, t := range resp.Topics {
			code = cmp.Or(code, t.Partitions[0].ErrorCode)
		}
		return code
	})
}
