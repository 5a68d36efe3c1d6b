package conformance

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// draft is a control request for one topic, which options change.
type draft struct {
	version         int16
	controllerEpoch int32
	brokerEpoch     int64
	kraft           bool

	topic string
	id    [16]byte
	parts []partitionState
	stops []kmsg.StopReplicaRequestTopicPartitionState
	live  []int32
}

type (
	option         func(*draft)
	partitionState = kmsg.LeaderAndISRRequestTopicPartition
)

// Options that name the topic. Each topic has two ids, which begin with aa and bb.
func topicA(name string) option { return topicWithID(name, 0xaa) }
func topicB(name string) option { return topicWithID(name, 0xbb) }
func noID(name string) option   { return func(d *draft) { d.topic = name } }

func topicWithID(name string, first byte) option {
	return func(d *draft) {
		d.topic, d.id = name, [16]byte{first, 1}
		copy(d.id[2:], name)
	}
}

// leads adds the next partition, which is new. Its replicas are 1, 2 and 3, and all are in sync.
func leads(leader, leaderEpoch, partitionEpoch int32) option {
	return func(d *draft) {
		d.parts = append(d.parts, partitionState{Partition: int32(len(d.parts)), ControllerEpoch: 10, Leader: leader,
			LeaderEpoch: leaderEpoch, ZKVersion: partitionEpoch, ISR: []int32{1, 2, 3}, Replicas: []int32{1, 2, 3}, IsNew: true})
	}
}

// Options that change the partition that was added last.
func number(n int32) option   { return func(d *draft) { d.last().Partition = n } }
func isr(ids ...int32) option { return func(d *draft) { d.last().ISR = ids } }
func on(ids ...int32) option  { return func(d *draft) { d.last().Replicas, d.last().ISR = ids, ids } }
func notNew(d *draft)         { d.last().IsNew = false }

func (d *draft) last() *partitionState { return &d.parts[len(d.parts)-1] }

// Options that add a partition to a StopReplica.
func stops(number, leaderEpoch int32) option   { return stopState(number, leaderEpoch, false) }
func deletes(number, leaderEpoch int32) option { return stopState(number, leaderEpoch, true) }

func stopState(number, leaderEpoch int32, del bool) option {
	return func(d *draft) {
		d.stops = append(d.stops, kmsg.StopReplicaRequestTopicPartitionState{Partition: number, LeaderEpoch: leaderEpoch, Delete: del})
	}
}

// Options that change the whole request.
func alive(ids ...int32) option        { return func(d *draft) { d.live = ids } }
func inVersion(version int16) option   { return func(d *draft) { d.version = version } }
func controllerEpoch(e int32) option   { return func(d *draft) { d.controllerEpoch = e } }
func brokerEpoch(e int64) option       { return func(d *draft) { d.brokerEpoch = e } }
func brokerEpochOffBy(by int64) option { return func(d *draft) { d.brokerEpoch += by } }
func fromKRaft(d *draft)               { d.kraft = true }

func (r *run) draft(version int16, options []option) *draft {
	d := &draft{version: version, controllerEpoch: r.controllerEpoch, brokerEpoch: r.broker.epoch(), live: []int32{1, 2, 3, peerID}}
	for _, o := range options {
		o(d)
	}
	for i := range d.parts {
		d.parts[i].Topic = d.topic
	}
	return d
}

func (r *run) newLeaderAndISR(options ...option) *kmsg.LeaderAndISRRequest {
	d := r.draft(r.leaderAndISR, options)
	req := &kmsg.LeaderAndISRRequest{Version: d.version, ControllerID: controllerID, ControllerEpoch: d.controllerEpoch,
		BrokerEpoch: d.brokerEpoch, IsKRaftController: d.kraft, PartitionStates: d.parts}
	if d.topic != "" {
		req.TopicStates = []kmsg.LeaderAndISRRequestTopicState{{Topic: d.topic, TopicID: d.id, PartitionStates: d.parts}}
	}
	// A controller names the leaders of the request that are alive.
	for _, id := range d.live {
		if slices.ContainsFunc(d.parts, func(p partitionState) bool { return p.Leader == id }) {
			host, port := r.endpoint(id, batonUser)
			req.LiveLeaders = append(req.LiveLeaders, kmsg.LeaderAndISRRequestLiveLeader{BrokerID: id, Host: host, Port: port})
		}
	}
	return req
}

func (r *run) newUpdateMetadata(options ...option) *kmsg.UpdateMetadataRequest {
	d := r.draft(r.updateMetadata, options)
	req := &kmsg.UpdateMetadataRequest{Version: d.version, ControllerID: controllerID, ControllerEpoch: d.controllerEpoch,
		BrokerEpoch: d.brokerEpoch, IsKRaftController: d.kraft}
	for _, p := range d.parts {
		req.PartitionStates = append(req.PartitionStates, kmsg.UpdateMetadataRequestTopicPartition{Topic: d.topic, Partition: p.Partition,
			Leader: p.Leader, LeaderEpoch: p.LeaderEpoch, ZKVersion: p.ZKVersion, Replicas: p.Replicas, ISR: p.ISR})
	}
	if d.topic != "" {
		req.TopicStates = []kmsg.UpdateMetadataRequestTopicState{{Topic: d.topic, TopicID: d.id, PartitionStates: req.PartitionStates}}
	}
	for _, id := range d.live {
		b := kmsg.UpdateMetadataRequestLiveBroker{ID: id}
		for _, l := range listeners {
			b.Host, b.Port = r.endpoint(id, l)
			b.Endpoints = append(b.Endpoints, kmsg.UpdateMetadataRequestLiveBrokerEndpoint{Host: b.Host, Port: b.Port, ListenerName: l})
		}
		req.LiveBrokers = append(req.LiveBrokers, b)
	}
	return req
}

func (r *run) endpoint(id int32, listener string) (string, int32) {
	addr := r.silent
	switch id {
	case 1:
		addr = r.broker.addr(listener)
	case peerID:
		addr = r.peer.Addr(batonUser)
	}
	host, port, err := net.SplitHostPort(addr)
	must(r.T, err)
	n, err := strconv.ParseInt(port, 10, 32)
	must(r.T, err)
	return host, int32(n)
}

func (r *run) newStopReplica(options ...option) *kmsg.StopReplicaRequest {
	d := r.draft(r.stopReplica, options)
	req := &kmsg.StopReplicaRequest{Version: d.version, ControllerID: controllerID, ControllerEpoch: d.controllerEpoch,
		BrokerEpoch: d.brokerEpoch, IsKRaftController: d.kraft}
	t := kmsg.StopReplicaRequestTopic{Topic: d.topic, PartitionStates: d.stops}
	for _, s := range d.stops {
		t.Partition, t.Partitions, req.DeletePartitions = s.Partition, append(t.Partitions, s.Partition), s.Delete
	}
	req.Topics = []kmsg.StopReplicaRequestTopic{t}
	return req
}

// lai sends a LeaderAndIsr. It notes the answer, and the state of the replicas afterwards.
func (r *run) lai(step string, options ...option) {
	answer, d := r.answer(r.newLeaderAndISR(options...)), r.draft(0, options)
	var numbers []int32
	for _, p := range d.parts {
		numbers = append(numbers, p.Partition)
	}
	r.note("LeaderAndIsr, "+step, answer+r.replicas(d.topic, numbers...))
}

// sr sends a StopReplica. It notes the answer, and the state of the replicas afterwards.
func (r *run) sr(step string, options ...option) {
	req := r.newStopReplica(options...)
	answer := r.answer(req)
	r.note("StopReplica, "+step, answer+r.replicas(req.Topics[0].Topic, req.Topics[0].Partitions...))
}

func (r *run) um(step string, options ...option) { r.ask(step, r.newUpdateMetadata(options...)) }

// assign sends the UpdateMetadata and the LeaderAndIsr that prepare a step.
func (r *run) assign(options ...option) { r.assignAt(r.as(batonUser), options...) }

func (r *run) assignAt(to client, options ...option) {
	r.Helper()
	for _, req := range []kmsg.Request{r.newUpdateMetadata(options...), r.newLeaderAndISR(options...)} {
		if answer := show(r.send(to, req)); !strings.HasPrefix(answer, "ok") || answer != strings.ToLower(answer) {
			r.Errorf("%s: %s: %s", r.script, kmsg.NameForKey(req.Key()), answer)
		}
	}
}

// replicas shows what the broker has of some partitions: a log on its disk, a leader epoch, and the leadership.
func (r *run) replicas(topic string, numbers ...int32) (text string) {
	for _, n := range slices.Compact(numbers) {
		text += fmt.Sprintf("; %d has ", n)
		if !r.broker.hasLog(topic, n) {
			text += "no log, "
		}
		l := logOf{topic, n}
		resp := r.send(r.as(batonUser), l.listOffsets(debugging, latest)).(*kmsg.ListOffsetsResponse)
		p := resp.Topics[0].Partitions[0]
		text += unless(p.ErrorCode, "epoch %d", p.LeaderEpoch)
		if strings.HasPrefix(r.answer(l.endOfEpoch(0)), "epoch") {
			text += " and leads"
		}
	}
	return text
}
