package sim

import (
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin"
	"baton/analysis/explain"
	"baton/cluster/unknownlogs"
	"baton/controller/journal/entry"
	"baton/partition"
	"baton/testbed/simbroker"
)

// topics is a cluster with an active Baton and a client. Tests change its topics by requests, and in ZooKeeper as people and old tools do.
type topics struct {
	*cluster
	standby *process // nil unless the test has started one
	baton   *process
	client  *kgo.Client
}

const topicPath = "/brokers/topics/t"

// autoCreated is the znode of a topic that a broker has created automatically.
const autoCreated = `{"version":3,"topic_id":"AAAAAAAAQACAAAAAAAAAAQ","partitions":{"0":[1,2]},"adding_replicas":{},"removing_replicas":{}}`

func withTopics(t *testing.T, f func(*topics)) {
	t.Helper()
	inCluster(t, noSetup, false, func(c *cluster) {
		c.journaled = true
		s := &topics{cluster: c}
		s.startBaton(firstBaton)
		s.client = s.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()))
		defer s.client.Close()
		f(s)
	})
}

func (s *topics) connect(opts ...kgo.Opt) *kgo.Client {
	s.t.Helper()
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(brokerHost(1)+":9092", brokerHost(2)+":9092", brokerHost(3)+":9092"),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.AlwaysRetryEOF(), kgo.DisableIdempotentWrite(),
		kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) { return s.net.Host(client).Dial(ctx, addr) }))...)
	s.must(err)
	return cl
}

func (s *topics) startBaton(id int32) {
	s.t.Helper()
	s.baton = s.start(fmt.Sprint("node.id=", id), "inter.broker.protocol.version=3.9")
	s.await("an active controller", func() bool {
		for _, b := range s.brokers {
			if k, ok := b.Knowledge(); ok && k.Controller != id {
				return false
			}
		}
		ready, _ := s.baton.Ready()
		return ready
	})
}

func (s *topics) await(what string, f func() bool) {
	s.t.Helper()
	if !s.within(time.Minute, f) {
		s.t.Fatalf("waited in vain for %s; the topic is %s, its first partition %s", what, s.get(topicPath), s.state("t", 0))
	}
}

func (s *topics) state(topic string, number int32) string {
	return s.get(fmt.Sprintf("/brokers/topics/%s/partitions/%d/state", topic, number))
}

// awaitState waits until the state of each topic's first partition contains a text.
func (s *topics) awaitState(text string, topics ...string) {
	s.t.Helper()
	for _, topic := range topics {
		s.await(topic+" to have "+text, func() bool { return strings.Contains(s.state(topic, 0), text) })
	}
}

// awaitLeader waits until the leader in a partition's state knows that it leads, and is none of these brokers.
func (s *topics) awaitLeader(number int32, not ...int32) {
	s.t.Helper()
	s.await(fmt.Sprintf("a leader of t-%d other than %v", number, not), func() bool {
		for id, b := range s.brokers {
			k, ok := b.Knowledge()
			if ok && !slices.Contains(not, id) && k.Replicas[partition.ID{Topic: "t", Number: number}].Role == "leads" &&
				strings.Contains(s.state("t", number), fmt.Sprintf(`"leader":%d,`, id)) {
				return true
			}
		}
		return false
	})
}

var topicIDField = regexp.MustCompile(`"topic_id":"[^"]*"`)

// topicID returns the field of the topic's znode that has its id, "" if there is none.
func (s *topics) topicID() string { return topicIDField.FindString(s.get(topicPath)) }

func (s *topics) awaitID(id string) {
	s.t.Helper()
	s.await(id, func() bool { return s.topicID() == id })
}

// remove removes what ZooKeeper has of the topic, like deleteall in its shell.
func (s *topics) remove() {
	var remove func(path string)
	remove = func(path string) {
		names, _, _ := s.zk.Children(path) // Delete fails, too
		for _, name := range names {
			remove(path + "/" + name)
		}
		if err := s.zk.Delete(path, -1); !errors.Is(err, zk.ErrNoNode) {
			s.must(err)
		}
	}
	remove(topicPath)
	remove("/config/topics/t")
}

func (s *topics) autoCreate() {
	s.put("/config/topics/t", `{"version":1,"config":{}}`)
	s.put(topicPath, autoCreated)
}

func (s *topics) tryCreate(topic string, replicas ...[]int32) error {
	resp, err := createRequest(topic, replicas).RequestWith(s.t.Context(), s.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

func (s *topics) create(topic string, replicas ...[]int32) {
	s.t.Helper()
	s.must(s.tryCreate(topic, replicas...))
	s.client.PurgeTopicsFromClient(topic) // a producer keeps the id of the topic that it knew
}

func (s *topics) delete(topic string) {
	s.t.Helper()
	resp, err := deleteRequest(topic).RequestWith(s.t.Context(), s.client)
	s.must(err)
	s.must(kerr.ErrorForCode(resp.Topics[0].ErrorCode))
}

// askBaton sends the first Baton a client's Metadata request about the topic, and reports whether it knows the topic.
func (s *topics) askBaton(create bool) bool {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics, req.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr("t")}}, create
	resp, err := s.client.Broker(firstBaton).RetriableRequest(s.t.Context(), req)
	s.must(err)
	return resp.(*kmsg.MetadataResponse).Topics[0].ErrorCode != kerr.UnknownTopicOrPartition.Code
}

func (s *topics) produce(topic string, number int32, values ...string) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	for _, v := range values {
		s.must(s.client.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: number, Value: []byte(v)}).FirstErr())
	}
}

// expect reads a partition from its beginning.
func (s *topics) expect(topic string, number int32, want ...string) {
	s.t.Helper()
	cl := s.connect(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {number: kgo.NewOffset().AtStart()}}))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	var got []string
	for len(got) < len(want) && ctx.Err() == nil {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, want) {
		s.t.Fatalf("%s-%d has %q, want %q", topic, number, got, want)
	}
}

func (s *topics) crash(id int32) {
	s.t.Helper()
	s.must(s.brokers[id].Crash(simbroker.CrashOptions{}))
}

// explains waits until the explanation of a topic's first partition has these texts.
func (s *topics) explains(topic string, texts ...string) {
	s.t.Helper()
	for _, text := range texts {
		s.await(fmt.Sprintf("%q in the explanation of %s", text, topic), func() bool {
			doc, err := s.baton.Snapshot(s.t.Context(), []string{topic})
			s.must(err)
			e, err := explain.Partition(doc, topic, 0)
			return err == nil && strings.Contains(fmt.Sprint(e), text)
		})
	}
}

// KAFKA-14190: a tool older than Kafka 2.8 adds a partition and writes the topic's znode without the id. Brokers would refuse another one
// after the next failover.
func TestAnOldToolRewritesATopic(t *testing.T) {
	const withoutID = `{"version":1,"partitions":{"0":[1,2,3],"1":[2,3,1],"2":[3,1,2]}}`
	withTopics(t, func(s *topics) {
		s.create("t", []int32{1, 2, 3}, []int32{2, 3, 1})
		s.produce("t", 0, "a")
		id := s.topicID()
		s.put(topicPath, withoutID)
		s.awaitLeader(2)
		s.awaitID(id)

		s.must(s.baton.stop())
		s.put(topicPath, withoutID)
		s.startBaton(firstBaton + 1)
		s.awaitID(id)
		s.crash(1)
		s.awaitLeader(0, 1)
		s.produce("t", 0, "b")
		s.expect("t", 0, "a", "b")
		s.awaitID(id)
	})
}

// A topic is removed from ZooKeeper by hand while a broker is offline, and created by CreateTopics. The old logs stay until an operator
// discards them. Then it starts empty on all brokers, also on the one that has returned.
func TestARemovedTopicIsCreatedByRequest(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.create("t", []int32{1, 2, 3})
		s.produce("t", 0, "old")
		id := s.topicID()
		s.crash(3)
		s.remove()
		s.await("metadata without the topic", func() bool { return !s.askBaton(false) })

		// Brokers 1 and 2 reject the new id. If Baton knows by then that broker 3 has crashed, the topic has no leader, and the call times out.
		if err := s.tryCreate("t", []int32{1, 2, 3}); !errors.Is(err, kerr.RequestTimedOut) {
			s.must(err)
		}
		s.client.PurgeTopicsFromClient("t")
		if s.topicID() == id {
			s.t.Error("the new topic has the old id")
		}
		s.must(s.brokers[3].Start(s.t.Context()))
		s.awaitUnknown("t-0 on brokers 1, 2 and 3")
		s.resolve(unknownlogs.Request{Action: unknownlogs.Discard, Topic: "t"})
		s.awaitHealth()
		s.awaitLeader(0)
		s.produce("t", 0, "new")
		s.crash(1)
		s.crash(2)
		s.awaitLeader(0, 1, 2)
		s.expect("t", 0, "new")
	})
}

// A topic is removed from ZooKeeper by hand. A client asks for it, a Baton or a broker creates it automatically, and it continues with its
// records, also if the leader fails meanwhile or another Baton takes over.
func TestARemovedTopicContinuesWhenAClientAsksForIt(t *testing.T) {
	for name, create := range map[string]func(*topics){
		"created by a Baton":  func(s *topics) { s.askBaton(true) },
		"created by a broker": (*topics).autoCreate,
		"another Baton takes over": func(s *topics) {
			s.await("the record for the next Baton", func() bool { return s.get("/baton/removed/t") != "" })
			s.must(s.baton.stop())
			s.put(topicPath, autoCreated)
			s.startBaton(firstBaton + 1)
		},
		"the leader has failed": func(s *topics) {
			s.crash(1)
			s.await("the end of its session", func() bool { return s.get("/brokers/ids/1") == "" })
			s.put(topicPath, `{"version":1,"partitions":{"0":[2]}}`)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withTopics(t, func(s *topics) {
				s.create("t", []int32{1, 2, 3}, []int32{2, 3, 1})
				s.produce("t", 0, "a", "b")
				s.produce("t", 1, "c")
				id := s.topicID()
				s.remove()
				s.await("metadata without the topic", func() bool { return !s.askBaton(false) })

				create(s)
				s.awaitID(id)
				s.awaitLeader(0)
				s.awaitLeader(1)
				s.produce("t", 0, "d")
				s.produce("t", 1, "e")
				s.expect("t", 0, "a", "b", "d")
				s.expect("t", 1, "c", "e")
			})
		})
	}
}

// A topic is removed from ZooKeeper while no Baton is active, and a broker creates it automatically, with another id. It has no leader
// until an operator has chosen between the old records and an empty topic.
func TestATopicThatABatonDoesNotKnowMeetsOldLogs(t *testing.T) {
	for name, choose := range map[string]func(s *topics, oldID string) (want []string){
		"the old id is written back": func(s *topics, oldID string) []string {
			s.put(topicPath, topicIDField.ReplaceAllString(autoCreated, oldID))
			return []string{"a", "b"}
		},
		"the logs are adopted": func(s *topics, oldID string) []string {
			s.resolve(adoptionOf(oldID))
			return []string{"a", "b"}
		},
		"the logs are discarded": func(s *topics, _ string) []string {
			s.resolve(unknownlogs.Request{Action: unknownlogs.Discard, Topic: "t"})
			s.client.PurgeTopicsFromClient("t")
			return []string{"b"}
		},
		"the topic is deleted and created again": func(s *topics, _ string) []string {
			s.delete("t")
			s.create("t", []int32{1, 2, 3}) // broker 3 has an old log, too
			return []string{"b"}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withTopics(t, func(s *topics) {
				s.create("t", []int32{1, 2, 3})
				s.produce("t", 0, "a")
				oldID := s.topicID()
				s.must(s.baton.stop())
				s.remove()
				s.autoCreate()
				s.startBaton(firstBaton + 1)

				s.awaitUnknown("t-0 on brokers 1 and 2")
				s.awaitState(`"leader":-1,`, "t")

				want := choose(s, oldID)
				s.awaitLeader(0)
				s.produce("t", 0, "b")
				s.expect("t", 0, want...)
			})
		})
	}
}

// A balancing tool names a broker three times in /admin/reassign_partitions, next to a valid entry, and a topic is created on brokers that
// do not exist. The valid entry is carried out, and the topic can be deleted and created again.
func TestOneInvalidRequestBlocksNothing(t *testing.T) {
	withTopics(t, func(s *topics) {
		s.create("bad", []int32{1, 2})
		s.create("good", []int32{1, 2})
		s.put("/admin/reassign_partitions", `{"version":1,"partitions":[{"topic":"bad","partition":0,"replicas":[3,3,3]},`+
			`{"topic":"good","partition":0,"replicas":[3,1]}]}`)
		s.await("the end of the reassignment", func() bool { return s.get("/admin/reassign_partitions") == "" })
		if good, bad := s.get("/brokers/topics/good"), s.get("/brokers/topics/bad"); !strings.Contains(good, `"0":[3,1]`) || !strings.Contains(bad, `"0":[1,2]`) {
			s.t.Errorf("good is %s, bad is %s", good, bad)
		}

		if err := s.tryCreate("typo", []int32{11, 12}, []int32{12, 11}); err != nil {
			s.t.Logf("creating a topic on brokers that do not exist: %v", err)
		}
		s.delete("typo")
		s.create("typo", []int32{1, 2})
	})
}

// The only in-sync replica of four topics dies, and the two others return. Each topic has another unclean.recovery.strategy, which is
// switched on while Baton runs: `longest` elects the replica that loses less, `first` the first one, `wait` gives the in-sync replica its
// time and loses nothing, `none` does nothing.
func TestRecoveryStrategies(t *testing.T) {
	withTopics(t, func(s *topics) {
		all := []string{"longest", "first", "wait", "none"}
		for _, topic := range all {
			s.create(topic, []int32{2, 3, 1})
		}
		for _, step := range []struct {
			record string
			dies   int32
			then   string
		}{{"a", 3, `"isr":[2,1]`}, {"b", 1, `"isr":[2]`}, {"c", 2, `"leader":-1,`}} {
			for _, topic := range all {
				s.produce(topic, 0, step.record)
			}
			s.crash(step.dies)
			s.awaitState(step.then, all...)
		}
		s.must(errors.Join(s.brokers[3].Start(s.t.Context()), s.brokers[1].Start(s.t.Context()))) // Baton knows 3 when it names 1
		s.explains("longest", "1 could lead, but with loss of records, and unclean election is off")

		s.baton.settings = append(s.baton.settings, "unclean.recovery.strategy=longest", "unclean.recovery.strategy.topics=first=first,wai*=wait,none=none")
		_, _, err := s.baton.Reload(s.t.Context(), admin.Request{})
		s.must(err)
		s.awaitState(`"leader":1,`, "longest")
		s.awaitState(`"leader":3,`, "first")
		s.expect("longest", 0, "a", "b")
		s.expect("first", 0, "a")
		s.await("the reason in the journal", func() bool {
			a, err := s.baton.History(s.t.Context(), entry.Filter{Topic: "longest"}, true)
			return err == nil && strings.Contains(fmt.Sprint(a), "allowed by unclean.recovery.strategy=longest: all live replicas were measured")
		})
		s.explains("wait", "unclean.recovery.strategy=wait (static, for the topic) waits for the ISR until")
		s.explains("none", "unclean election is off")
		s.await("wait-0 to be counted", func() bool { return s.baton.gauge("baton_recovering_partitions", "waiting") == 1 })

		s.must(s.brokers[2].Start(s.t.Context()))
		s.awaitState(`"leader":2,`, "wait", "none")
		s.expect("wait", 0, "a", "b", "c")
	})
}

// gauge returns the value of a metric with one label, -1 if there is none.
func (p *process) gauge(name, label string) float64 {
	families, _ := p.metrics.Gather() // what it could gather is enough
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == name && m.GetLabel()[0].GetValue() == label {
				return m.GetGauge().GetValue()
			}
		}
	}
	return -1
}
