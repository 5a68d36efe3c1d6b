package node_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/analysis/snapshot"
	"baton/controller/journal/entry"
	"baton/kafka/wire"
	"baton/node"
	"baton/node/internal/process/processtest"
	"baton/testbed/kit/batontest"
	"baton/testbed/kit/bubble"
	"baton/testbed/kit/testcluster"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
	"baton/zkstore"
	"baton/zkstore/znode"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/zap"
)

// site is a whole cluster with fake time: ZooKeeper, three brokers, and Batons that run as in production.
type site struct {
	t       *testing.T
	net     *simbroker.Memory
	zk      *simzk.Server
	brokers map[int32]*simbroker.Broker
	joined  int // Batons
}

// siteBaton is a Baton whose log and metrics a test can read.
type siteBaton struct {
	*batontest.Baton
	*processtest.Process
	host string
}

const siteSession = 6 * time.Second

func brokerHost(id int32) string { return fmt.Sprint("10.0.0.", id) }

// onSite runs a test in a cluster without Batons. change sets the options of each broker; it may be nil.
func onSite(t *testing.T, change func(*simbroker.Options), test func(*testing.T, *site)) {
	bubble.Test(t, func(t *testing.T) {
		s := &site{t: t, net: simbroker.NewMemory(), brokers: map[int32]*simbroker.Broker{}}
		s.zk = testcluster.ServeInFakeTime(t, s.net, "10.0.9.1")
		for id := int32(1); id <= 3; id++ {
			o := testcluster.OnHost(s.net, brokerHost(id), testcluster.Options(id, "10.0.9.1:2181", siteSession))
			o.LagTime, o.FetchWait = 5*time.Second, 2*time.Second
			if change != nil {
				change(&o)
			}
			s.brokers[id] = testcluster.NewBroker(t, o)
			s.start(id)
		}
		test(t, s)
	})
}

func (s *site) must(err error) {
	if s.t.Helper(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) start(broker int32) { s.must(s.brokers[broker].Start(context.Background())) }

func (s *site) crash(broker int32) { s.must(s.brokers[broker].Crash(simbroker.CrashOptions{})) }

// join starts a Baton and gives it a second. The first one has the id a1.
func (s *site) join(settings ...string) *siteBaton {
	id, host := a1+s.joined, fmt.Sprint("10.0.1.", s.joined+1)
	p := processtest.New(s.t, append([]string{fmt.Sprint("node.id=", id), "instance.name=" + host, "zookeeper.connect=10.0.9.1:2181",
		"listeners=PLAINTEXT://" + host + ":9092", fmt.Sprint("zookeeper.session.timeout.ms=", siteSession.Milliseconds())}, settings...)...)
	b := &siteBaton{Process: p, host: host, Baton: batontest.Start(s.t, p.Config(),
		batontest.Options{Options: node.Options{Log: p.Log, Metrics: p.Metrics, Network: s.net.Host(host)}, JournalDir: s.t.TempDir()})}
	s.joined++
	time.Sleep(time.Second)
	return b
}

// kill ends the process of a Baton, as far as other hosts can tell.
func (s *site) kill(b *siteBaton) {
	for _, host := range []string{"10.0.9.1", "10.0.1.1", "10.0.1.2", brokerHost(1), brokerHost(2), brokerHost(3)} {
		s.net.End(b.host, host)
	}
}

// within fails the test unless a state is reached in time.
func (s *site) within(limit time.Duration, what string, reached func() bool) {
	s.t.Helper()
	for begun := time.Now(); !reached(); time.Sleep(limit / 20) {
		if time.Since(begun) >= limit {
			s.t.Fatalf("not within %v: %s", limit, what)
		}
	}
}

// ask sends a client's request to a host.
func (s *site) ask(host string, req kmsg.Request) kmsg.Response {
	s.t.Helper()
	nc, err := s.net.Host("10.0.8.1").Dial(s.t.Context(), host+":9092")
	s.must(err)
	resp, err := wire.AskOnce(s.t.Context(), nc, req)
	s.must(err)
	return resp
}

// create creates a topic with the replicas of each partition.
func (s *site) create(b *siteBaton, name string, partitions ...[]int32) {
	s.t.Helper()
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	for i, replicas := range partitions {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: replicas})
	}
	resp := s.ask(b.host, &kmsg.CreateTopicsRequest{Version: 4, TimeoutMillis: 5000, Topics: []kmsg.CreateTopicsRequestTopic{topic}})
	s.must(kerr.ErrorForCode(resp.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode))
	time.Sleep(time.Second)
}

// produce writes some records to partition 0 of a topic, with acks=all.
func (s *site) produce(topic string, records int) {
	s.t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(brokerHost(1)+":9092"), kgo.DisableIdempotentWrite(),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RecordDeliveryTimeout(time.Minute),
		kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) {
			return s.net.Host("10.0.8.1").Dial(ctx, addr)
		}))
	s.must(err)
	defer cl.Close()
	for range records {
		s.must(cl.ProduceSync(s.t.Context(), &kgo.Record{Topic: topic, Value: []byte("x")}).FirstErr())
	}
}

func (b *siteBaton) isActive() bool {
	role, _ := b.Role()
	return role == admin.RoleActive
}

func (b *siteBaton) status() admin.Status {
	st, _ := b.Status(context.Background())
	return st
}

func (s *site) partition(b *siteBaton, topic string, number int32) *snapshot.Partition {
	s.t.Helper()
	doc, err := b.Snapshot(s.t.Context(), []string{topic})
	s.must(err)
	return doc.Topic(topic).Partition(number)
}

// shows checks that the JSON form of a value contains each text. A text that begins with "!" must be absent.
func (s *site) shows(value any, texts ...string) {
	s.t.Helper()
	all, err := json.Marshal(value)
	s.must(err)
	for _, text := range texts {
		if text, absent := strings.CutPrefix(text, "!"); strings.Contains(string(all), text) == absent {
			s.t.Errorf("absent: %v, want %v: %s\nin %.2000s", !absent, absent, text, all)
		}
	}
}

// journals checks the journal of a Baton as shows does.
func (s *site) journals(b *siteBaton, texts ...string) {
	s.t.Helper()
	time.Sleep(time.Second)
	a, err := b.History(s.t.Context(), entry.Filter{Tellings: true}, true)
	s.must(err)
	s.shows(a.Entries, texts...)
}

// logs checks that the log of a Baton has each text.
func (s *site) logs(b *siteBaton, texts ...string) {
	s.t.Helper()
	for _, text := range texts {
		if text, absent := strings.CutPrefix(text, "!"); (b.Logged(text) > 0) == absent {
			s.t.Errorf("%d lines of the log have %q", b.Logged(text), text)
		}
	}
}

// measures checks metrics. Each text has a name, the values of some labels, and "=N", or "+" for any value above 0.
func (s *site) measures(b *siteBaton, texts ...string) {
	s.t.Helper()
	for _, text := range texts {
		words := strings.Fields(text)
		got, want := b.Metric(words[0], words[1:len(words)-1]...), words[len(words)-1]
		if want != fmt.Sprint("=", got) && (want != "+" || got <= 0) {
			s.t.Errorf("%s: it is %v", text, got)
		}
	}
}

// hosts returns the content of /baton/hosts.
func (s *site) hosts() map[int32]znode.Host {
	s.t.Helper()
	session, err := zkstore.Connect(s.t.Context(), zkstore.Config{Servers: []string{"10.0.9.1:2181"}, SessionTimeout: siteSession,
		Log: zap.NewNop(), Dialer: simbroker.ZooKeeperDialer(s.net.Host("10.0.8.1"))})
	s.must(err)
	defer session.Close()
	hosts, err := session.Records.ReadHosts(s.t.Context())
	s.must(err)
	return hosts
}

// set overwrites a znode, as another tool would.
func (s *site) set(path, data string) {
	s.t.Helper()
	conn, _, err := zk.Connect([]string{"10.0.9.1:2181"}, siteSession, zk.WithLogger(zap.NewStdLog(zap.NewNop())),
		zk.WithDialer(simbroker.ZooKeeperDialer(s.net.Host("10.0.8.1"))))
	s.must(err)
	defer conn.Close()
	_, err = conn.Set(path, []byte(data), -1)
	s.must(err)
}
