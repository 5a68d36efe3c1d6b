package stories

import (
	"context"
	"fmt"
	"slices"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// controlStep is one request, created for a broker of the given epoch.
type controlStep struct {
	name string
	make func(epoch int64) kmsg.Request
}

// draft is what options change: the header of a request, and its partitions.
type draft struct {
	version         int16
	controllerEpoch int32
	brokerEpoch     int64

	topic string
	parts []kmsg.LeaderAndISRRequestTopicPartition
	um    []kmsg.UpdateMetadataRequestTopicPartition
	live  []int32
}

type option func(*draft)

func noID(topic string) option { return func(d *draft) { d.topic = topic } }

// leads adds a partition: its leader, leader epoch, partition epoch. Replicas are 1, 2, 3.
func leads(leader, leaderEpoch, version int32) option {
	return func(d *draft) {
		ps := kmsg.NewLeaderAndISRRequestTopicPartition()
		ps.Partition, ps.ControllerEpoch, ps.Leader, ps.LeaderEpoch, ps.ZKVersion = int32(len(d.parts)), 10, leader, leaderEpoch, version
		ps.ISR, ps.Replicas, ps.IsNew = []int32{1, 2, 3}, []int32{1, 2, 3}, true
		ps.AddingReplicas, ps.RemovingReplicas = []int32{}, []int32{}
		d.parts = append(d.parts, ps)
	}
}

// last changes the partition added last.
func last(change func(*kmsg.LeaderAndISRRequestTopicPartition)) option {
	return func(d *draft) { change(&d.parts[len(d.parts)-1]) }
}

func number(n int32) option {
	return last(func(ps *kmsg.LeaderAndISRRequestTopicPartition) { ps.Partition = n })
}

func cached(leader int32) option {
	return func(d *draft) {
		ps := kmsg.NewUpdateMetadataRequestTopicPartition()
		ps.Leader, ps.Replicas, ps.ISR, ps.OfflineReplicas = leader, []int32{1, 2, 3}, []int32{1}, []int32{}
		d.um = append(d.um, ps)
	}
}

func alive(ids ...int32) option { return func(d *draft) { d.live = ids } }

func inVersion(version int16) option { return func(d *draft) { d.version = version } }

// control is a step whose request is built from a draft.
func control(name string, version int16, options []option, build func(*draft) kmsg.Request) controlStep {
	return controlStep{name, func(epoch int64) kmsg.Request {
		d := &draft{version: version, controllerEpoch: 10, brokerEpoch: epoch, live: []int32{1, 2, 3}}
		for _, o := range options {
			o(d)
		}
		return build(d)
	}}
}

func lai(name string, options ...option) controlStep {
	return control(name, 7, options, func(d *draft) kmsg.Request {
		for i := range d.parts {
			d.parts[i].Topic = d.topic
		}
		return &kmsg.LeaderAndISRRequest{Version: d.version, ControllerID: batonproc.FirstID, ControllerEpoch: d.controllerEpoch,
			BrokerEpoch: d.brokerEpoch, PartitionStates: d.parts,
			TopicStates: []kmsg.LeaderAndISRRequestTopicState{{Topic: d.topic, PartitionStates: d.parts}}}
	})
}

func um(name string, options ...option) controlStep {
	return control(name, 8, options, func(d *draft) kmsg.Request {
		for i := range d.um {
			d.um[i].Topic, d.um[i].Partition = d.topic, int32(i)
		}
		req := &kmsg.UpdateMetadataRequest{Version: d.version, ControllerID: batonproc.FirstID, ControllerEpoch: d.controllerEpoch,
			BrokerEpoch: d.brokerEpoch, PartitionStates: d.um}
		if d.topic != "" {
			req.TopicStates = []kmsg.UpdateMetadataRequestTopicState{{Topic: d.topic, PartitionStates: d.um}}
		}
		for _, id := range d.live { // no process listens at their port
			req.LiveBrokers = append(req.LiveBrokers, kmsg.UpdateMetadataRequestLiveBroker{ID: id, Host: "127.0.0.1", Port: 1,
				Endpoints: []kmsg.UpdateMetadataRequestLiveBrokerEndpoint{{Port: 1, Host: "127.0.0.1", ListenerName: kafka.Internal}}})
		}
		return req
	})
}

// takeController gives the role to an id that no process has.
func (s *story) takeController() {
	s.Helper()
	conn := s.cluster.Conn
	s.eventually("the role to be taken", func(context.Context) (bool, error) {
		_, holder, err := conn.Get("/controller")
		s.must(err)
		_, stat, err := conn.Get("/controller_epoch")
		s.must(err)
		_, err = conn.Multi(
			&zk.SetDataRequest{Path: "/controller_epoch", Data: []byte("5"), Version: stat.Version},
			&zk.DeleteRequest{Path: "/controller", Version: holder.Version},
			&zk.CreateRequest{Path: "/controller", Data: []byte(`{"version":2,"brokerid":2000001,"timestamp":"1","kraftControllerEpoch":-1}`),
				Acl: zk.WorldACL(zk.PermAll), Flags: zk.FlagEphemeral})
		return err == nil, err
	})
	time.Sleep(time.Second) // the broker resigns within 150 ms [observed]
}

// codes shows the top-level code, and each partition's in the order of their names.
func codes(resp kmsg.Response) string {
	var top int16
	var parts []string
	switch r := resp.(type) {
	case *kmsg.LeaderAndISRResponse:
		top = r.ErrorCode
		for _, p := range r.Partitions {
			parts = append(parts, fmt.Sprintf("%s-%d:%d", p.Topic, p.Partition, p.ErrorCode))
		}
		for _, topic := range r.Topics {
			for _, p := range topic.Partitions {
				parts = append(parts, fmt.Sprintf("%x-%d:%d", topic.TopicID[:1], p.Partition, p.ErrorCode))
			}
		}
	case *kmsg.UpdateMetadataResponse:
		top = r.ErrorCode
	}
	slices.Sort(parts)
	return fmt.Sprint(top, parts)
}
