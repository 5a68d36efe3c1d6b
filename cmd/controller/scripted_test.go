package main

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/testbed/kit/testcluster"
	"baton/testbed/simzk"
)

// script is the state of a cluster whose brokers only answer questions. Simulated brokers know no KRaft.
type script struct {
	online     []int32
	kraft      []int32           // brokers in KRaft mode
	controller int32             // a broker, kraftID, or -1 if a KRaft controller has left its znode
	lists      map[int32][]int32 // of brokers whose own list is not online
	topics     map[string][]scriptedPartition
	minISR     map[string]string // by topic, or by the id of a broker
	stateEpoch int
	unclean    bool
	moves      []kmsg.ListPartitionReassignmentsResponseTopic
	// lastFetch has the KRaft controllers, each with the time of its last fetch in ms. Those that are brokers have both roles.
	lastFetch map[int32]int64
	unshown   string // a setting that the brokers leave out
	leftover  string // a topic of which each broker has a log
	// denied has "cluster" for Describe, "settings" for DescribeConfigs, and topics. hidden topics lack Describe, too.
	denied, hidden []string
	leaderCode     func(topic string) int16 // for ListOffsets; nil: each leader leads
	noOffsets      bool                     // brokers close the connection instead
	baton          net.Listener             // of a controller that is listed, but no broker; may be nil
}

type scriptedPartition struct {
	leader        int32
	replicas, isr []int32
}

const kraftID = 3000

// healthyScript has the topic pair, which needs brokers 1 and 2.
func healthyScript() script {
	return script{online: []int32{1, 2, 3}, controller: 1, stateEpoch: 1, minISR: map[string]string{"pair": "2"},
		topics: map[string][]scriptedPartition{
			"orders": {{1, []int32{1, 2, 3}, []int32{1, 2, 3}}}, "pair": {{1, []int32{1, 2}, []int32{1, 2}}}}}
}

// stop does what a controller does when a broker that leads nothing has stopped.
func (s *script) stop(id int32) {
	is := func(other int32) bool { return other == id }
	s.online = slices.DeleteFunc(s.online, is)
	for _, partitions := range s.topics {
		partitions[0].isr = slices.DeleteFunc(partitions[0].isr, is)
	}
}

// scriptedCluster serves a script.
type scriptedCluster struct {
	script
	listeners map[int32]net.Listener
	zooKeeper string
	znodes    *zk.Conn
	// topicSettings is held for reading by each request for them, so a test can block these as a ZooKeeper that is offline does.
	topicSettings sync.RWMutex
	askedSettings atomic.Int32
	ended         atomic.Int32 // a broker that closes all connections; it keeps its port, which another test could get
}

// serveScript starts the brokers. zooKeeper is their zookeeper.connect.
func serveScript(t testing.TB, s script, zooKeeper string) *scriptedCluster {
	c := &scriptedCluster{script: s, listeners: map[int32]net.Listener{}, zooKeeper: zooKeeper}
	for id := int32(1); id <= 3; id++ {
		l, err := net.Listen("tcp", testcluster.AnyPort)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
		c.listeners[id] = l
	}
	if s.baton != nil {
		c.listeners[s.controller] = s.baton
	}
	for id, l := range c.listeners {
		go func() {
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				go c.serve(conn, id)
			}
		}()
	}
	return c
}

// startScript starts the brokers, and a ZooKeeper with the same state.
func startScript(t *testing.T, s script) *scriptedCluster {
	c := serveScript(t, s, testcluster.ZooKeeper(t, testcluster.AnyPort, simzk.Options{TickTime: time.Second, MaxSession: time.Minute}))
	var err error
	if c.znodes, _, err = zk.Connect([]string{c.zooKeeper}, time.Minute, zk.WithLogInfo(false)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.znodes.Close)
	put := func(path, format string, args ...any) {
		testcluster.Put(t, c.znodes, path, fmt.Sprintf(format, args...))
	}
	hold := func(path, format string, args ...any) {
		holdZnode(t, c.znodes, path, fmt.Sprintf(format, args...))
	}
	list := func(ids []int32) []byte { text, _ := json.Marshal(ids); return text }
	put("/cluster/id", `{"version":"1","id":"abc"}`)
	put("/controller_epoch", "1")
	claim := hold
	if s.migrates() || s.controller == noBroker {
		claim = put
	}
	claim("/controller", `{"version":1,"brokerid":%d,"timestamp":"1"}`, s.controller)
	if s.migrates() {
		put("/controller", `{"version":2,"brokerid":3000,"timestamp":"1","kraftControllerEpoch":2}`)
		put("/migration", `{"version":0,"kraft_controller_id":3000,"kraft_controller_epoch":2,"kraft_metadata_offset":9}`)
	}
	for _, id := range s.online {
		if !slices.Contains(s.kraft, id) {
			hold(fmt.Sprint("/brokers/ids/", id), `{"version":4,"endpoints":["PLAINTEXT://%s"],`+
				`"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"}}`, c.listeners[id].Addr())
		}
	}
	for name, partitions := range s.topics {
		p := partitions[0]
		put("/brokers/topics/"+name, `{"version":1,"partitions":{"0":%s}}`, list(p.replicas))
		put("/brokers/topics/"+name+"/partitions/0/state", `{"version":1,"controller_epoch":%d,"leader_epoch":0,"leader":%d,"isr":%s}`,
			s.stateEpoch, p.leader, list(p.isr))
		if n := s.minISR[name]; n != "" {
			put("/config/topics/"+name, `{"version":1,"config":{"min.insync.replicas":%q}}`, n)
		}
	}
	return c
}

func (s *script) migrates() bool { return s.controller == kraftID || s.controller < 0 }

// asking returns a function that runs command lines with some flags.
func asking(t *testing.T, flags ...string) func(line string) result {
	return func(line string) result {
		t.Helper()
		return command(t, withConnections, append(strings.Fields(line), flags...)...)
	}
}

// alone asks a broker, with the address of a ZooKeeper that does not admit the command.
func (c *scriptedCluster) alone(t *testing.T, seed int32) func(line string) result {
	return askingAlone(t, c.listeners[seed].Addr().String())
}

func askingAlone(t *testing.T, broker string) func(line string) result {
	closed := testcluster.ZooKeeper(t, testcluster.AnyPort, simzk.Options{Users: map[string]string{"kafka": "x"}, RequireLogin: true})
	return asking(t, "--bootstrap-server", broker, "--zookeeper", closed)
}

func (c *scriptedCluster) serve(conn net.Conn, id int32) {
	defer conn.Close()
	for size := uint32(0); id != c.ended.Load() && binary.Read(conn, binary.BigEndian, &size) == nil; {
		frame := make([]byte, size)
		if _, err := io.ReadFull(conn, frame); err != nil {
			return
		}
		req := kmsg.RequestForKey(int16(binary.BigEndian.Uint16(frame)))
		req.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
		body, out := frame[10+binary.BigEndian.Uint16(frame[8:]):], slices.Concat(make([]byte, 4), frame[4:8])
		if req.IsFlexible() { // both headers end with an empty list of tags
			body, out = body[1:], append(out, 0)
		}
		if req.ReadFrom(body) != nil || c.noOffsets && req.Key() == kmsg.ListOffsets.Int16() {
			return
		}
		resp := c.answer(req, id)
		resp.SetVersion(req.GetVersion())
		out = resp.AppendTo(out)
		binary.BigEndian.PutUint32(out, uint32(len(out)-4))
		_, _ = conn.Write(out) // after an error, the next read fails
	}
}

func (c *scriptedCluster) answer(req kmsg.Request, id int32) kmsg.Response {
	switch req := req.(type) {
	case *kmsg.ApiVersionsRequest:
		resp, ofMode := &kmsg.ApiVersionsResponse{}, kmsg.LeaderAndISR
		if slices.Contains(c.kraft, id) {
			ofMode = kmsg.DescribeQuorum
		}
		for key, v := range map[kmsg.Key]int16{ofMode: 1, kmsg.Fetch: 17, kmsg.ListOffsets: 9, kmsg.Metadata: 12, kmsg.DescribeConfigs: 4,
			kmsg.DescribeLogDirs: 4, kmsg.ListPartitionReassignments: 0} {
			resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: v})
		}
		return resp
	case *kmsg.MetadataRequest:
		return c.metadata(id, req.Topics == nil)
	case *kmsg.DescribeConfigsRequest:
		resp := &kmsg.DescribeConfigsResponse{}
		for _, r := range slices.Backward(req.Resources) {
			resp.Resources = append(resp.Resources, c.settings(r, id))
		}
		return resp
	case *kmsg.ListOffsetsRequest:
		return offsets(req, c.leaderCode)
	case *kmsg.DescribeLogDirsRequest:
		return c.logs(id)
	case *kmsg.DescribeQuorumRequest:
		var p kmsg.DescribeQuorumResponseTopicPartition
		voters := c.lastFetch
		if voters == nil {
			voters = map[int32]int64{kraftID: 1}
		}
		for id, at := range voters {
			p.CurrentVoters = append(p.CurrentVoters,
				kmsg.DescribeQuorumResponseTopicPartitionReplicaState{ReplicaID: id, LastFetchTimestamp: at, LastCaughtUpTimestamp: at})
		}
		return &kmsg.DescribeQuorumResponse{
			Topics: []kmsg.DescribeQuorumResponseTopic{{Partitions: []kmsg.DescribeQuorumResponseTopicPartition{p}}}}
	case *kmsg.ListPartitionReassignmentsRequest:
		resp := &kmsg.ListPartitionReassignmentsResponse{Topics: c.moves}
		switch {
		case slices.Contains(c.denied, "cluster"):
			resp.ErrorCode = kerr.ClusterAuthorizationFailed.Code
		case c.controller < 0:
			resp.ErrorCode = kerr.RequestTimedOut.Code
		case c.controller != id && c.controller != kraftID:
			resp.ErrorCode = kerr.NotController.Code
		}
		return resp
	}
	return req.ResponseKind()
}

func (c *scriptedCluster) metadata(self int32, withTopics bool) kmsg.Response {
	resp, list := &kmsg.MetadataResponse{ClusterID: new("abc"), ControllerID: c.controller}, c.online
	if c.migrates() {
		resp.ControllerID = self
	}
	if own, ok := c.lists[self]; ok {
		list = own
	}
	if c.baton != nil {
		list = append(slices.Clone(list), c.controller)
	}
	for _, id := range list {
		addr := c.listeners[id].Addr().(*net.TCPAddr)
		resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: id, Host: addr.IP.String(), Port: int32(addr.Port)})
	}
	for name, partitions := range c.topics {
		if !withTopics || slices.Contains(c.hidden, name) {
			continue
		}
		topic := kmsg.MetadataResponseTopic{Topic: &name}
		for n, p := range partitions {
			offline := slices.DeleteFunc(slices.Clone(p.replicas), func(id int32) bool { return slices.Contains(c.online, id) })
			topic.Partitions = append(topic.Partitions,
				kmsg.MetadataResponseTopicPartition{Partition: int32(n), Leader: p.leader, Replicas: p.replicas, ISR: p.isr,
					OfflineReplicas: offline})
			if shown := &topic.Partitions[n]; slices.Contains(c.kraft, self) && p.leader >= 0 && !slices.Contains(list, p.leader) {
				shown.Leader, shown.ErrorCode, shown.OfflineReplicas = -1, kerr.ListenerNotFound.Code, append(offline, p.leader)
			} else if p.leader < 0 && !slices.Contains(c.kraft, self) { // as Kafka 2.4 does
				shown.ErrorCode = kerr.ListenerNotFound.Code
			}
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

func (c *scriptedCluster) settings(r kmsg.DescribeConfigsRequestResource, self int32) kmsg.DescribeConfigsResponseResource {
	out := kmsg.DescribeConfigsResponseResource{ResourceType: r.ResourceType, ResourceName: r.ResourceName}
	values := map[string]string{"min.insync.replicas": "1", "unclean.leader.election.enable": fmt.Sprint(c.unclean)}
	own := kmsg.ConfigSourceDynamicTopicConfig
	isTopic := r.ResourceType == kmsg.ConfigResourceTypeTopic
	switch {
	case isTopic && slices.Contains(slices.Concat(c.denied, c.hidden), r.ResourceName):
		out.ErrorCode, values = kerr.TopicAuthorizationFailed.Code, nil
	case isTopic && c.topics[r.ResourceName] == nil:
		out.ErrorCode, values = kerr.UnknownTopicOrPartition.Code, nil
	case isTopic:
		c.askedSettings.Add(1)
		c.topicSettings.RLock()
		defer c.topicSettings.RUnlock()
		maps.Copy(values, map[string]string{"remote.storage.enable": "false",
			"leader.replication.throttled.replicas": "", "follower.replication.throttled.replicas": ""})
	case slices.Contains(c.denied, "settings"):
		out.ErrorCode, values = kerr.ClusterAuthorizationFailed.Code, nil
	case slices.Contains(c.kraft, self):
		own, values["process.roles"] = kmsg.ConfigSourceDynamicBrokerConfig, "broker"
		if c.lastFetch[self] != 0 {
			values["process.roles"] = "broker,controller"
		}
	default:
		own = kmsg.ConfigSourceDynamicBrokerConfig
		maps.Copy(values, map[string]string{"zookeeper.connect": c.zooKeeper, "inter.broker.protocol.version": "3.9-IV0",
			"zookeeper.metadata.migration.enable": fmt.Sprint(c.migrates())})
	}
	delete(values, c.unshown)
	for key, value := range values {
		source := kmsg.ConfigSourceStaticBrokerConfig
		if n := c.minISR[r.ResourceName]; n != "" && key == "min.insync.replicas" {
			value, source = n, own
		}
		out.Configs = append(out.Configs, kmsg.DescribeConfigsResponseResourceConfig{Name: key, Value: &value, Source: source})
	}
	return out
}

func (c *scriptedCluster) logs(self int32) kmsg.Response {
	if slices.Contains(c.denied, "cluster") {
		return &kmsg.DescribeLogDirsResponse{ErrorCode: kerr.ClusterAuthorizationFailed.Code}
	}
	type log = kmsg.DescribeLogDirsResponseDirTopicPartition
	dir := kmsg.DescribeLogDirsResponseDir{Dir: "/data", TotalBytes: 1e12, UsableBytes: 9e11}
	for name, partitions := range c.topics {
		topic := kmsg.DescribeLogDirsResponseDirTopic{Topic: name}
		for n, p := range partitions {
			if slices.Contains(p.replicas, self) {
				topic.Partitions = append(topic.Partitions, log{Partition: int32(n), Size: 1000})
			}
		}
		dir.Topics = append(dir.Topics, topic)
	}
	if c.leftover != "" {
		dir.Topics = append(dir.Topics, kmsg.DescribeLogDirsResponseDirTopic{Topic: c.leftover, Partitions: []log{{Size: 1000}}})
	}
	return &kmsg.DescribeLogDirsResponse{Dirs: []kmsg.DescribeLogDirsResponseDir{dir}}
}

// noBroker is the controller of a script whose /controller belongs to no session.
const noBroker = 9

// holdZnode creates an ephemeral znode with its parents, as a broker does.
func holdZnode(t *testing.T, conn *zk.Conn, path, data string) {
	t.Helper()
	testcluster.Put(t, conn, path, "")
	if err := conn.Delete(path, -1); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Create(path, []byte(data), zk.FlagEphemeral, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
}
