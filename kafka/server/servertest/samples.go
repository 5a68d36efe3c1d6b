package servertest

import (
	"bufio"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/internal/auth/acl"
	"baton/kafka/server"
	"baton/kafka/wire"
	"baton/partition"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Sample is a response of Baton. Body is the part after the response header.
type Sample struct {
	Key, Version int16
	Shape        string
	Response     kmsg.Response
	Body         []byte
}

// Shape is a state of the controller with a kind of request.
type Shape string

// The available shapes.
const (
	Full    Shape = "full"    // a small cluster, few items, all fields set
	Empty   Shape = "empty"   // no brokers, no topics, requests without items
	Null    Shape = "null"    // no racks, no cluster id, null wherever a request allows it
	Long    Shape = "long"    // arrays and strings whose lengths take two bytes
	Errors  Shape = "errors"  // every call fails with a code for each item
	Standby Shape = "standby" // not the active controller
	Denied  Shape = "denied"  // the client has no permission
)

// Shapes returns all shapes.
func Shapes() []Shape { return []Shape{Full, Empty, Null, Long, Errors, Standby, Denied} }

// Keys returns the versions of the APIs that Baton answers itself.
func Keys() map[int16][2]int16 {
	return map[int16][2]int16{
		3: {0, 12}, 4: {0, 7}, 5: {0, 4}, 6: {0, 8}, 7: {1, 3}, 10: {0, 6}, 16: {0, 5}, 18: {0, 4}, 19: {0, 7},
		20: {0, 6}, 32: {0, 4}, 33: {0, 2}, 34: {0, 2}, 35: {0, 4}, 37: {0, 3}, 43: {0, 2}, 44: {0, 1}, 45: {0, 0},
		46: {0, 0}, 51: {0, 0}, 56: {0, 3}, 57: {0, 1}, 60: {0, 1}, 61: {0, 0}, 66: {0, 1}, 67: {0, 0},
	}
}

// Samples returns a response for each API, version and shape, created by the server's handlers. It panics if the
// server does not answer, because a checker must not pass without samples.
func Samples() []Sample {
	var out []Sample
	keys := Keys()
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		for v := keys[key][0]; v <= keys[key][1]; v++ {
			for _, shape := range Shapes() {
				if shape == Standby && (key == 3 || key == 10 || key == 60) {
					continue // answered by a broker
				}
				out = append(out, sample(ServerFor(shape), Request(key, v, shape), shape))
			}
		}
	}
	for v := keys[32][0]; v <= keys[32][1]; v++ {
		out = append(out, sample(ServerFor(Full), PublishedRequest(v), "published"))
	}
	// An unsupported version is answered in v0.
	high := kmsg.NewPtrApiVersionsRequest()
	high.Version = 5
	return append(out, sample(ServerFor(Full), high, "unsupported"))
}

func sample(s *server.Server, req kmsg.Request, shape Shape) Sample {
	key, version := req.Key(), req.GetVersion()
	frame, err := encode(req)
	if err != nil {
		panic(fmt.Sprintf("key %d version %d: %v", key, version, err))
	}
	resp, err := s.Handle(context.Background(), Listener, frame[4:])
	if err != nil {
		panic(fmt.Sprintf("key %d version %d shape %s: %v", key, version, shape, err))
	}
	if key == 18 && version > 4 {
		version = 0
	}
	_, body, err := wire.ParseResponseHeader(resp[4:], key, version)
	if err != nil {
		panic(err)
	}
	decoded := kmsg.ResponseForKey(key)
	decoded.SetVersion(version)
	if err := decoded.ReadFrom(body); err != nil {
		panic(fmt.Sprintf("key %d version %d shape %s: %v", key, version, shape, err))
	}
	return Sample{Key: key, Version: version, Shape: string(shape), Response: decoded, Body: body}
}

// encode returns the frame of a request. StopReplica v4 gets Kafka's order of fields: kmsg swaps isKRaftController and the controller
// epoch, so the wire package does not encode it.
func encode(req kmsg.Request) ([]byte, error) {
	id := "samples"
	if req.Key() != 5 || req.GetVersion() != 4 {
		return wire.AppendRequest(nil, &id, 42, req)
	}
	dst := wire.BeginFrame(nil)
	dst = wire.AppendRequestHeader(dst, wire.RequestHeader{Key: 5, Version: 4, CorrelationID: 42, ClientID: &id})
	at := len(dst)
	dst = req.AppendTo(dst)
	flag := dst[at+8]
	copy(dst[at+5:at+9], dst[at+4:at+8])
	dst[at+4] = flag
	return wire.EndFrame(dst, 0), nil
}

// ServerFor returns a server in the state of a shape. It does not listen.
func ServerFor(shape Shape) *server.Server {
	ctl := NewController(ViewFor(shape))
	ctl.SetActive(shape != Standby)
	if shape == Errors {
		ctl.Answer = errorReply
	}
	id := "4L6g3nShT-eMCtK--X86sw"
	if shape == Null || shape == Empty {
		id = ""
	}
	return server.New(server.Config{
		ACLs: func() (*acl.ACLs, error) {
			if shape == Denied {
				return acl.New(acl.Settings{}), nil
			}
			return nil, nil // there is no authorizer
		},
		ID: BatonID, ClusterID: func() string { return id },
		Features:     func() bool { return shape != Errors },
		FeatureEpoch: func() int64 { return map[Shape]int64{Empty: -1, Full: 7}[shape] },
		BrokerConfig: func() map[string]string {
			if shape == Empty {
				return nil
			}
			out := map[string]string{"node.id": "2000000", "ssl.key.password": "hidden"}
			for i := range map[Shape]int{Long: 200}[shape] {
				out[fmt.Sprintf("key.%d", i)] = strings.Repeat("v", i)
			}
			return out
		},
		Dial: func(context.Context, string, string) (net.Conn, error) { return describingConn(shape), nil },
	}, ctl, brokersFor(shape))
}

// brokersFor returns the brokers that describe new topics.
func brokersFor(shape Shape) Brokers {
	if shape == Full || shape == Long {
		return Brokers{{ID: 1, Addr: "broker.example:9001"}}
	}
	return nil
}

// describingConn returns a connection to a broker that answers one DescribeConfigs request.
func describingConn(shape Shape) net.Conn {
	here, there := net.Pipe()
	go func() {
		defer func() { _ = there.Close() }()
		frame, err := wire.ReadFrame(bufio.NewReader(there), nil, wire.MaxFrame)
		if err != nil {
			return
		}
		h, body, _ := wire.ParseRequestHeader(frame)
		req := kmsg.NewPtrDescribeConfigsRequest()
		req.Version = h.Version
		_ = req.ReadFrom(body)
		_, _ = there.Write(wire.AppendResponse(nil, h.CorrelationID, DescribeAll(req, map[Shape]int{Full: 2, Long: 150}[shape])))
	}()
	return here
}

// DescribeAll returns n configs for each resource, with different sources. The first has no value.
func DescribeAll(req *kmsg.DescribeConfigsRequest, n int) *kmsg.DescribeConfigsResponse {
	resp := kmsg.NewPtrDescribeConfigsResponse()
	resp.Version = req.Version
	for _, q := range req.Resources {
		r := kmsg.DescribeConfigsResponseResource{ResourceType: q.ResourceType, ResourceName: q.ResourceName}
		for i := range n {
			c := kmsg.NewDescribeConfigsResponseResourceConfig()
			c.Name, c.Source = fmt.Sprintf("config.%d", i), kmsg.ConfigSource(1+i%5)
			c.IsSensitive, c.ReadOnly = i == 0, i%2 == 1
			if i > 0 {
				c.Value = kmsg.StringPtr(strings.Repeat("v", i))
			}
			r.Configs = append(r.Configs, c)
		}
		resp.Resources = append(resp.Resources, r)
	}
	return resp
}

// ViewFor returns the cluster for a shape.
func ViewFor(shape Shape) planner.View {
	v := planner.View{ControllerID: BatonID, Self: Broker(BatonID, "baton.example", 9092, ""), Image: cluster.NewImage([]int32{BatonID})}
	brokers, topics, partitions := int32(3), 3, 2
	rack := "r1"
	switch shape {
	case Empty:
		v.Self.Endpoints = nil
		return v
	case Null:
		rack = ""
	case Long:
		brokers, topics, partitions = 150, 150, 3
	}
	var all []int32
	for id := int32(1); id <= brokers; id++ {
		v.Image.PutBroker(Broker(id, "broker.example", 9000+id, rack))
		all = append(all, id)
	}
	for i := range topics {
		replicas := all
		if i > 0 && len(all) > 2 {
			replicas = all[:2]
		}
		v.Image.PutTopic(Topic(TopicName(i, shape), TopicID(i), partitions, replicas))
	}
	v.Image.PutTopic(Topic("__consumer_offsets", TopicID(1000), 50, all[:1]))
	// One partition is offline, one has an offline broker as its leader, and one is new.
	odd := Topic("odd", TopicID(1001), 3, all)
	odd.Partitions[0].State.Leader = -1
	odd.Partitions[1].Assignment = &partition.Assignment{Replicas: []int32{1, 999}}
	odd.Partitions[1].State.Leader = 999
	odd.Partitions[2].Known = false
	v.Image.PutTopic(odd)
	// Partitions with a reassignment: one adds a replica, one removes one, and one does both.
	moving := Topic("moving", TopicID(1002), partitions+2, all[:2])
	for i := range partitions + 1 {
		next := moving.Partitions[i].Assignment.ReassignTo([][]int32{all, all[:1], all[1:]}[i%3])
		moving.Partitions[i].Assignment = &next
	}
	v.Image.PutTopic(moving)
	return v
}

// TopicName and TopicID return the names and ids of the topics in ViewFor.
func TopicName(i int, shape Shape) string {
	if shape == Long {
		return fmt.Sprintf("topic-%d-%s", i, strings.Repeat("x", 230))
	}
	return fmt.Sprintf("topic-%d", i)
}

// TopicID is the id of topic i.
func TopicID(i int) cluster.TopicID { return cluster.TopicID{15: 1, 1: byte(i), 2: byte(i >> 8)} }

// errorReply answers every call with an error for each item.
func errorReply(_ context.Context, body api.CallBody) (api.ReplyBody, error) {
	switch b := body.(type) {
	case api.CreateTopics:
		re := api.CreateTopicsReply{}
		for _, t := range b.Topics {
			re.Topics = append(re.Topics, api.NewTopicReply{Name: t.Name, Err: kerr.InvalidReplicationFactor, Message: "too few brokers"})
		}
		return re, nil
	case api.DeleteTopics:
		re := api.DeleteTopicsReply{}
		for _, t := range b.Topics {
			re.Topics = append(re.Topics, api.DeletedTopic{Name: t.Name, ID: t.ID, Err: kerr.TopicDeletionDisabled})
		}
		return re, nil
	case api.CreatePartitions:
		re := api.CreatePartitionsReply{}
		for _, t := range b.Topics {
			re.Topics = append(re.Topics, api.CreatePartitionsTopicResult{Name: t.Name, Err: kerr.InvalidPartitions, Message: "Topic already has 9 partitions."})
		}
		return re, nil
	case api.AlterScram:
		re := api.AlterScramReply{}
		for _, user := range b.Users() {
			re.Users = append(re.Users, api.ScramUser{User: user, Err: kerr.UnacceptableCredential, Message: "Too few iterations"})
		}
		return re, nil
	case api.AlterPartition:
		re := api.AlterPartitionReply{}
		for _, i := range b.Items {
			re.Items = append(re.Items, api.AlterItemReply{Topic: i.Topic, TopicID: i.TopicID, Number: i.Number, Err: kerr.FencedLeaderEpoch})
		}
		if len(re.Items) == 0 {
			re.Err = kerr.StaleBrokerEpoch
		}
		return re, nil
	case api.ElectLeaders:
		re := api.ElectLeadersReply{Results: []api.ElectionResult{}}
		for i, id := range b.Partitions {
			result := api.ElectionResult{ID: id, Err: kerr.RequestTimedOut}
			if i%2 == 0 {
				result.Err, result.Message = kerr.PreferredLeaderNotAvailable, "The preferred leader is offline."
			}
			re.Results = append(re.Results, result)
		}
		return re, nil
	case api.AlterReassignments:
		re := api.AlterReassignmentsReply{}
		for i, it := range b.Items {
			if i%2 == 1 {
				re.Items = append(re.Items, api.AlterReassignmentsItem{ID: it.ID, Err: kerr.NoReassignmentInProgress})
				continue
			}
			re.Items = append(re.Items, api.AlterReassignmentsItem{ID: it.ID, Err: kerr.InvalidReplicaAssignment, Message: "not alive"})
		}
		if len(re.Items) == 0 {
			re.Err = kerr.NotController
		}
		return re, nil
	case api.ControlledShutdown:
		return api.ControlledShutdownReply{Err: kerr.StaleBrokerEpoch, Remaining: []partition.ID{}}, nil
	default:
		return api.AllocateProducerIDsReply{Err: kerr.BrokerIDNotRegistered}, nil
	}
}
