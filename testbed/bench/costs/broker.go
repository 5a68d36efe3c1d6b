package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"baton/kafka/wire"
	"baton/testbed/e2e/kafka"
)

// broker accepts each request, and has empty logs of some size on disk. Two hundred simulated brokers would each keep all metadata.
type broker struct {
	*site
	id    int32
	addr  *net.TCPAddr
	epoch int64
	logs  func() []kmsg.DescribeLogDirsResponseDirTopic
}

func (s *site) startBroker(id int32) (*broker, error) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil, err
	}
	s.env.Cleanup(func() { _ = l.Close() })
	b := &broker{site: s, id: id, addr: l.Addr().(*net.TCPAddr)}
	b.logs = sync.OnceValue(b.listLogs)
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go b.serve(conn)
		}
	}()
	path := fmt.Sprint("/brokers/ids/", id)
	data := fmt.Appendf(nil, `{"version":5,"timestamp":"1","endpoints":["PLAINTEXT://%s"],"features":{},`+
		`"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"}}`, b.addr)
	if _, err := s.zk.Create(path, data, zk.FlagEphemeral, zk.WorldACL(zk.PermAll)); err != nil {
		return nil, err
	}
	_, stat, err := s.zk.Exists(path)
	if err != nil {
		return nil, err
	}
	b.epoch = stat.Czxid
	return b, nil
}

func (b *broker) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	for in := bufio.NewReader(conn); ; {
		frame, err := wire.ReadFrame(in, nil, wire.MaxFrame)
		if err != nil {
			return
		}
		if b.id == b.online && b.hangs.Load() {
			continue
		}
		h, body, err := wire.ParseRequestHeader(frame)
		req := kmsg.RequestForKey(h.Key)
		if err != nil || req == nil {
			return
		}
		if req.SetVersion(h.Version); h.Key != wire.UpdateMetadata && req.ReadFrom(body) != nil {
			return
		}
		head, rest := wire.AppendResponseHeader(wire.BeginFrame(nil), h.Key, h.Version, h.CorrelationID), b.encodedAnswer(req)
		binary.BigEndian.PutUint32(head, uint32(len(head)-4+len(rest)))
		if _, err := new(net.Buffers{head, rest}).WriteTo(conn); err != nil {
			return
		}
	}
}

// encodedAnswer makes the metadata of all topics only once, because thousands of slow readers ask for it.
func (b *broker) encodedAnswer(req kmsg.Request) []byte {
	encode := func() []byte {
		resp := b.answer(req)
		resp.SetVersion(req.GetVersion())
		return resp.AppendTo(nil)
	}
	if m, ok := req.(*kmsg.MetadataRequest); !ok || m.Topics != nil {
		return encode()
	}
	once, _ := b.encodedMetadata.LoadOrStore(req.GetVersion(), sync.OnceValue(encode))
	return once.(func() []byte)()
}

func mapped[A, B any](all []A, f func(A) B) []B {
	out := make([]B, len(all))
	for i, a := range all {
		out[i] = f(a)
	}
	return out
}

func (b *broker) answer(request kmsg.Request) kmsg.Response {
	switch req := request.(type) {
	case *kmsg.ApiVersionsRequest:
		resp := &kmsg.ApiVersionsResponse{}
		kversion.V3_3_0().EachMaxKeyVersion(func(key, version int16) {
			resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: version})
		})
		return resp
	case *kmsg.MetadataRequest:
		return b.metadata(req)
	case *kmsg.DescribeConfigsRequest:
		return &kmsg.DescribeConfigsResponse{Resources: mapped(req.Resources, b.settings)}
	case *kmsg.DescribeLogDirsRequest:
		const disk = 1e13
		return &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{
			{Dir: "/data", Topics: b.logs(), TotalBytes: disk, UsableBytes: disk / 2}}}
	case *kmsg.LeaderAndISRRequest:
		return &kmsg.LeaderAndISRResponse{Topics: mapped(req.TopicStates, acceptStates)}
	case *kmsg.StopReplicaRequest:
		return acceptStops(req)
	case *kmsg.ListOffsetsRequest:
		return &kmsg.ListOffsetsResponse{Topics: mapped(req.Topics, noOffsets)}
	case *kmsg.FetchRequest:
		return &kmsg.FetchResponse{Topics: mapped(req.Topics, noRecords)}
	case *kmsg.OffsetForLeaderEpochRequest:
		return &kmsg.OffsetForLeaderEpochResponse{Topics: mapped(req.Topics, emptyEpochs)}
	}
	return request.ResponseKind()
}

func (b *broker) settings(r kmsg.DescribeConfigsRequestResource) kmsg.DescribeConfigsResponseResource {
	out := kmsg.DescribeConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
	all := map[string]string{"min.insync.replicas": "1"}
	if r.ResourceType == kmsg.ConfigResourceTypeBroker {
		all = map[string]string{"min.insync.replicas": "1", "inter.broker.protocol.version": "3.3-IV3", "zookeeper.connect": b.zooKeeper,
			"inter.broker.listener.name": "PLAINTEXT", "authorizer.class.name": "", "auto.leader.rebalance.enable": "false"}
	}
	for key, value := range all {
		out.Configs = append(out.Configs,
			kmsg.DescribeConfigsResponseResourceConfig{Name: key, Value: &value, Source: kmsg.ConfigSourceStaticBrokerConfig})
	}
	return out
}

// metadata has the partitions as they began.
func (b *broker) metadata(req *kmsg.MetadataRequest) kmsg.Response {
	resp := &kmsg.MetadataResponse{ClusterID: new(clusterID), ControllerID: batonID}
	if b.handedBack.Load() {
		resp.ControllerID = 1
	}
	resp.Brokers = mapped(b.brokers, func(b *broker) kmsg.MetadataResponseBroker {
		return kmsg.MetadataResponseBroker{NodeID: b.id, Host: b.addr.IP.String(), Port: int32(b.addr.Port)}
	})
	resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: batonID, Host: "127.0.0.1", Port: int32(b.kafkaPort)})
	if resp.Topics = b.allMetadata(); req.Topics != nil {
		wanted := map[string]bool{}
		for _, t := range req.Topics {
			wanted[*cmp.Or(t.Topic, new(string))] = true
		}
		resp.Topics = slices.DeleteFunc(slices.Clone(resp.Topics), func(t kmsg.MetadataResponseTopic) bool { return !wanted[*t.Topic] })
	}
	return resp
}

func describe(t topic) kmsg.MetadataResponseTopic {
	out := kmsg.MetadataResponseTopic{Topic: &t.name, TopicID: t.id}
	for n, p := range t.partitions {
		out.Partitions = append(out.Partitions,
			kmsg.MetadataResponseTopicPartition{Partition: int32(n), Leader: p.leader, Replicas: p.replicas, ISR: p.isr})
	}
	return out
}

func (b *broker) listLogs() (all []kmsg.DescribeLogDirsResponseDirTopic) {
	b.each(func(t *topic, n int32, p *partition) {
		if !slices.Contains(p.replicas, b.id) {
			return
		}
		if len(all) == 0 || all[len(all)-1].Topic != t.name {
			all = append(all, kmsg.DescribeLogDirsResponseDirTopic{Topic: t.name})
		}
		last := &all[len(all)-1]
		last.Partitions = append(last.Partitions, kmsg.DescribeLogDirsResponseDirTopicPartition{Partition: n, Size: p.bytes})
	})
	return all
}

func acceptStates(t kmsg.LeaderAndISRRequestTopicState) kmsg.LeaderAndISRResponseTopic {
	out := kmsg.LeaderAndISRResponseTopic{TopicID: t.TopicID}
	for _, p := range t.PartitionStates {
		out.Partitions = append(out.Partitions, kmsg.LeaderAndISRResponseTopicPartition{Partition: p.Partition})
	}
	return out
}

func acceptStops(req *kmsg.StopReplicaRequest) kmsg.Response {
	resp := &kmsg.StopReplicaResponse{}
	for _, t := range req.Topics {
		for _, p := range t.PartitionStates {
			resp.Partitions = append(resp.Partitions, kmsg.StopReplicaResponsePartition{Topic: t.Topic, Partition: p.Partition})
		}
	}
	return resp
}

func noOffsets(t kmsg.ListOffsetsRequestTopic) kmsg.ListOffsetsResponseTopic {
	out := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
	for _, p := range t.Partitions {
		out.Partitions = append(out.Partitions, kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, Timestamp: -1, LeaderEpoch: -1})
	}
	return out
}

func noRecords(t kmsg.FetchRequestTopic) kmsg.FetchResponseTopic {
	out := kmsg.FetchResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
	for _, p := range t.Partitions {
		empty := kmsg.NewFetchResponseTopicPartition()
		empty.Partition, empty.LastStableOffset = p.Partition, 0
		out.Partitions = append(out.Partitions, empty)
	}
	return out
}

func emptyEpochs(t kmsg.OffsetForLeaderEpochRequestTopic) kmsg.OffsetForLeaderEpochResponseTopic {
	out := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
	for _, p := range t.Partitions {
		out.Partitions = append(out.Partitions,
			kmsg.OffsetForLeaderEpochResponseTopicPartition{Partition: p.Partition, LeaderEpoch: p.LeaderEpoch})
	}
	return out
}

// claimAsBroker takes the controller role when it is free. If that fails, the handback says so.
func (s *site) claimAsBroker(ctx context.Context) {
	_ = kafka.Eventually(ctx, "a free role", func(context.Context) (bool, error) {
		text, stat, err := s.zk.Get("/controller_epoch")
		if err != nil {
			return false, err
		}
		epoch, _ := strconv.Atoi(string(text))
		_, err = s.zk.Multi(&zk.SetDataRequest{Path: "/controller_epoch", Data: fmt.Append(nil, epoch+1), Version: stat.Version},
			&zk.CreateRequest{Path: "/controller", Data: []byte(`{"version":1,"brokerid":1,"timestamp":"1"}`), Flags: zk.FlagEphemeral,
				Acl: zk.WorldACL(zk.PermAll)})
		return err == nil, err
	})
}
