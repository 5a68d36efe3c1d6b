package main

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"baton/testbed/kit/balancetest"
	"baton/testbed/kit/benchsize"
	"baton/testbed/simzk"
)

// probes is the number of partitions whose preferred leaders the benchmark can elect.
const probes = 2000

// largeCluster has 100 brokers, of which three are dead, and 100,000 partitions.
type largeCluster struct {
	*testing.B
	zk      *zk.Conn
	elected int
}

// BenchmarkRepair100000 runs `baton repair --dry-run` against an active Baton. It reports the processor time of the command, Baton
// and ZooKeeper together, and then the longest election without and during the command. That has its own process, as an operator's has:
// in this one, its garbage would make Baton collect.
func BenchmarkRepair100000(b *testing.B) {
	c, socket := &largeCluster{B: b}, filepath.Join(b.TempDir(), "b.sock")
	address := c.start()
	ctx, cancel := context.WithCancel(b.Context())
	done := make(chan result, 1)
	defer func() { cancel(); <-done }()
	go func() {
		done <- commandIn(ctx, b, "run", "--set", "zookeeper.connect="+address, "--set", "node.id=2000001", "--set", "admin.socket="+socket,
			"--set", "listeners=PLAINTEXT://127.0.0.1:0", "--set", "admin.listener=", "--set", "auto.leader.rebalance.enable=false",
			"--set", "inter.broker.protocol.version=2.4", "--set", "broker.disk.capacity=4TB", "--set", "controller.mode=active",
			"--config", "/dev/null")
	}()
	var last string
	repair := func() bool {
		cmd := exec.CommandContext(ctx, os.Args[0], "repair", "--dry-run", "--socket", socket)
		cmd.Env = append(os.Environ(), asController+"=1")
		out, err := cmd.CombinedOutput()
		last = string(out)
		return err == nil && strings.Contains(last, "It copies")
	}
	for end := time.Now().Add(2 * time.Minute); !repair(); time.Sleep(5 * time.Second) {
		if time.Now().After(end) || len(done) > 0 {
			b.Fatal(last)
		}
	}
	b.Log(last[strings.Index(last, "The proposal has"):])
	c.longestElection(func() { time.Sleep(10 * time.Second) }) // the brokers get their first metadata meanwhile
	var used, idle, without, during time.Duration
	for b.Loop() {
		before, began := processorTime(), time.Now()
		ok := repair()
		used += processorTime() - before
		took := time.Since(began)
		before = processorTime()
		time.Sleep(took)
		idle += processorTime() - before
		without = max(without, c.longestElection(func() { time.Sleep(took) }))
		if during = max(during, c.longestElection(func() { ok = ok && repair() })); !ok {
			b.Fatal(last)
		}
	}
	b.ReportMetric((used-idle).Seconds()/float64(b.N), "cpu-s/proposal")
	b.ReportMetric(idle.Seconds()/float64(b.N), "cpu-s-idle") // Baton's samples and the brokers' answers go on without the command, too
	b.ReportMetric(1000*without.Seconds(), "ms-election-without")
	b.ReportMetric(1000*during.Seconds(), "ms-election-during")
}

func processorTime() (sum time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var u syscall.Rusage
		_ = syscall.Getrusage(who, &u) // the arguments are valid
		sum += time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	return sum
}

func (c *largeCluster) must(err error) {
	if c.Helper(); err != nil {
		c.Fatal(err)
	}
}

func (c *largeCluster) listen() net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	c.must(err)
	c.Cleanup(func() { l.Close() })
	return l
}

// create takes paths and their contents in turns.
func (c *largeCluster) create(flags int32, at ...string) {
	var ops []any
	for pair := range slices.Chunk(at, 2) {
		ops = append(ops, &zk.CreateRequest{Path: pair[0], Data: []byte(pair[1]), Acl: zk.WorldACL(zk.PermAll), Flags: flags})
	}
	_, err := c.zk.Multi(ops...)
	c.must(err)
}

// longestElection requests one election after the other during do. Each lasts until ZooKeeper has the new leader.
func (c *largeCluster) longestElection(do func()) (longest time.Duration) {
	const request = "/admin/preferred_replica_election"
	done := make(chan bool, 1)
	go func() { do(); done <- true }()
	for ; len(done) == 0; time.Sleep(20 * time.Millisecond) {
		if pending, _, _ := c.zk.Exists(request); pending {
			continue
		}
		_, _, changed, err := c.zk.GetW(fmt.Sprintf("/brokers/topics/probe/partitions/%d/state", c.elected))
		c.must(err)
		began := time.Now()
		c.create(0, request, fmt.Sprintf(`{"version":1,"partitions":[{"topic":"probe","partition":%d}]}`, c.elected))
		select {
		case <-changed:
		case <-time.After(30 * time.Second):
			c.Fatalf("the preferred leader of probe-%d was not elected", c.elected)
		}
		longest, c.elected = max(longest, time.Since(began)), c.elected+1
	}
	return longest
}

// start returns the address of ZooKeeper.
func (c *largeCluster) start() string {
	server, err := simzk.New(simzk.Options{TickTime: time.Second, MaxSession: time.Minute})
	c.must(err)
	l := c.listen()
	go server.Serve(l)
	c.zk, _, err = zk.Connect([]string{l.Addr().String()}, time.Minute, zk.WithLogInfo(false))
	c.must(err)
	c.Cleanup(func() { c.zk.Close(); server.Close() })
	c.create(0, "/brokers", "", "/brokers/ids", "", "/brokers/topics", "", "/config", "", "/config/topics", "", "/cluster", "",
		"/cluster/id", `{"version":"1","id":"abc"}`)
	site := balancetest.Large(100, 0, benchsize.Of(100_000), 1).Add("probe", 1, 0, slices.Repeat([][]int32{{1, 2}}, probes)...)
	site.Brokers = slices.DeleteFunc(site.Brokers, func(b balancetest.Broker) bool { return b.ID == 10 || b.ID == 40 || b.ID == 80 })
	logs := map[int32][]kmsg.DescribeLogDirsResponseDirTopic{}
	for _, p := range site.Partitions {
		for _, id := range p.Replicas {
			logs[id] = append(logs[id], kmsg.DescribeLogDirsResponseDirTopic{Topic: p.Topic,
				Partitions: []kmsg.DescribeLogDirsResponseDirTopicPartition{{Partition: p.Number, Size: p.Size}}})
		}
	}
	for _, b := range site.Brokers {
		l := c.listen()
		go func() {
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				go answerAsBroker(conn, logs[b.ID])
			}
		}()
		c.create(zk.FlagEphemeral, fmt.Sprint("/brokers/ids/", b.ID), fmt.Sprintf(`{"version":4,"rack":%q,"timestamp":"1",`+
			`"endpoints":["PLAINTEXT://%s"],"listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"}}`, b.Rack, l.Addr()))
	}
	for _, t := range site.Snapshot().Topics {
		path, replicas, states := "/brokers/topics/"+t.Name, map[int32][]int32{}, []string{}
		for _, p := range t.Partitions {
			if replicas[p.Number] = p.Replicas; t.Name == "probe" {
				p.Leader = p.Replicas[1]
			}
			state, _ := json.Marshal(map[string]any{"controller_epoch": 1, "leader": p.Leader, "version": 1, "leader_epoch": 0, "isr": p.ISR})
			dir := fmt.Sprint(path, "/partitions/", p.Number)
			states = append(states, dir, "", dir+"/state", string(state))
		}
		assignment, _ := json.Marshal(map[string]any{"version": 2, "partitions": replicas})
		c.create(0, append([]string{path, string(assignment), path + "/partitions", ""}, states...)...)
	}
	return l.Addr().String()
}

// answerAsBroker reports the sizes of logs, and accepts all other requests. A hundred simulated brokers would each keep all metadata.
func answerAsBroker(conn net.Conn, logs []kmsg.DescribeLogDirsResponseDirTopic) {
	defer conn.Close()
	var head struct {
		Size         int32
		Key, Version int16
		Correlation  uint32
		ClientID     int16 // its length
	}
	for binary.Read(conn, binary.BigEndian, &head) == nil {
		body := io.LimitReader(conn, int64(head.Size-10))
		response := kmsg.ResponseForKey(head.Key)
		response.SetVersion(head.Version)
		switch r := response.(type) {
		case *kmsg.ApiVersionsResponse:
			kversion.V2_4_0().EachMaxKeyVersion(func(key, version int16) {
				r.ApiKeys = append(r.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key, MaxVersion: version})
			})
		case *kmsg.LeaderAndISRResponse:
			request := kmsg.LeaderAndISRRequest{Version: head.Version}
			data, _ := io.ReadAll(body)
			request.ReadFrom(data[min(int(head.ClientID)+1, len(data)):]) // the header ends with an empty list of tags
			for _, t := range request.TopicStates {
				for _, p := range t.PartitionStates {
					r.Partitions = append(r.Partitions, kmsg.LeaderAndISRResponseTopicPartition{Topic: t.Topic, Partition: p.Partition})
				}
			}
		case *kmsg.DescribeLogDirsResponse:
			r.Dirs = []kmsg.DescribeLogDirsResponseDir{{Dir: "/data", Topics: logs}}
		}
		io.Copy(io.Discard, body)
		out := binary.BigEndian.AppendUint32(make([]byte, 4), head.Correlation)
		if response.IsFlexible() && head.Key != kmsg.ApiVersions.Int16() {
			out = append(out, 0)
		}
		out = response.AppendTo(out)
		binary.BigEndian.PutUint32(out, uint32(len(out)-4))
		conn.Write(out)
	}
}
