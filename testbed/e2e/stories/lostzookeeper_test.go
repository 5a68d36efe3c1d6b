package stories

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/analysis/explain"
	"baton/analysis/verdict"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
	"baton/testbed/kit/tier"
)

// ZooKeeper's files are deleted after the cluster has changed since a backup, which is the only one that the operator has left. It is from
// a Baton that has only watched, and the operator does only what the verdict says.
func TestZooKeeperLosesItsFiles(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka, tier.NewZooKeeper)
	s := &disaster{acknowledged: map[string]bool{}, producers: map[int64]bool{}}
	s.story = begin(t, kafka.Options{Brokers: 2, Protocol: kafka.SASLPlaintext, Authorizer: true, Users: []string{alice},
		DataBytes: 1, // a nearly full disk would be one more cause in the verdict
		Overrides: map[string]string{"log.retention.ms": "60000", "log.retention.check.interval.ms": "500", "log.initial.task.delay.ms": "0",
			"auto.leader.rebalance.enable": "false"}})
	s.prepare()
	backups := t.TempDir()
	s.watcher = s.baton(batonproc.Options{Mode: "observe",
		Sets: map[string]string{"backup.dir": backups, "zookeeper.session.timeout.ms": "4000"}})
	s.stale = filepath.Join(t.TempDir(), "stale.backup")
	s.eventually("a backup", func(context.Context) (bool, error) {
		files, err := filepath.Glob(backups + "/*.backup")
		if len(files) > 0 {
			err = os.Link(files[0], s.stale)
		}
		return len(files) > 0 && err == nil, err
	})

	s.znode("/admin/reassign_partitions", `{"version":1,"partitions":[{"topic":"shop-moved","partition":0,"replicas":[2]},`+
		`{"topic":"shop-compacted","partition":0,"replicas":[2,1]}]}`)
	s.gone("/admin/reassign_partitions")
	s.znode("/admin/preferred_replica_election", `{"version":1,"partitions":[{"topic":"shop-compacted","partition":0}]}`)
	s.must(s.cluster.WaitNotLeading(s.ctx, 1, "shop-compacted", "shop-moved"))
	s.newTopic("shop-new", "retention.ms", "-1", 2, 1)
	s.writeWithBoth("after the backup")
	before := s.settingsAndACLs()

	s.deleteZooKeepersFiles()
	s.obeyVerdict()

	s.writeWithBoth("after the restore")
	if after := s.settingsAndACLs(); !slices.Equal(before, after) {
		t.Errorf("the settings and ACLs were\n%q, and are\n%q", before, after)
	}
	s.denied(s.watcher.Addr(alice), "forbidden")
	for _, topic := range s.topics {
		records, err := load.Records(s.ctx, s.asAlice(), load.Partitions(topic, 1))
		s.must(err)
		for _, r := range records {
			delete(s.acknowledged, string(r.Key))
		}
	}
	if len(s.acknowledged) > 0 {
		t.Errorf("acknowledged records are lost: %q", slices.Sorted(maps.Keys(s.acknowledged)))
	}
}

type disaster struct {
	*story
	watcher      *batonproc.Baton
	stale        string          // the backup
	acknowledged map[string]bool // by key
	producers    map[int64]bool
}

// lateZnode is in the second transaction of znodes that a restore writes.
const lateZnode = "/consumers/old-1200"

func (s *disaster) prepare() {
	controller, prefixed := s.servingBroker().Addr(), kmsg.ACLResourcePatternTypePrefixed
	s.grant(controller, kmsg.ACLResourceTypeCluster, "kafka-cluster", kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLOperationIdempotentWrite)
	s.grant(controller, kmsg.ACLResourceTypeTransactionalId, "shop-", prefixed, kmsg.ACLOperationWrite)
	s.grant(controller, kmsg.ACLResourceTypeTopic, "shop-", prefixed, kmsg.ACLOperationRead, kmsg.ACLOperationWrite)
	s.newTopic("shop-compacted", "cleanup.policy", "compact", 1, 2)
	s.newTopic("shop-moved", "retention.ms", "-1", 1)
	for _, b := range s.cluster.Brokers {
		s.eventually("the broker to know the ACLs", func(ctx context.Context) (bool, error) {
			m, err := metadata(ctx, b.Addr(alice), "shop-moved")
			return err == nil && m.Topics[0].ErrorCode == 0, err
		})
	}
	s.writeWithBoth("before the backup")
	var groups []any
	for i := range 1500 {
		groups = append(groups, &zk.CreateRequest{Path: fmt.Sprintf("/consumers/old-%04d", i), Acl: zk.WorldACL(zk.PermAll)})
	}
	_, err := s.cluster.Conn.Multi(groups...)
	s.must(err)
}

func (s *disaster) newTopic(name, key, value string, replicas ...int32) {
	s.must(s.cluster.Create(s.ctx, kafka.NewTopic{Name: name, Replicas: [][]int32{replicas}, Configs: map[string]*string{key: &value}}))
	s.topics = append(s.topics, name)
}

func (s *disaster) asAlice() []kgo.Opt {
	return append(kafka.ClientOptions(s.cluster.Broker(1).Addr(alice), s.cluster.Broker(2).Addr(alice)),
		kgo.MetadataMinAge(200*time.Millisecond), kgo.UnknownTopicRetries(-1))
}

// writeWithBoth writes with a new idempotent and a new transactional producer. The records are so old that the default retention would
// delete them at once.
func (s *disaster) writeWithBoth(when string) {
	for _, transactional := range []bool{false, true} {
		options := s.asAlice()
		if transactional {
			options = append(options, kgo.TransactionalID("shop-"+when))
		}
		client, err := kgo.NewClient(options...)
		s.must(err)
		defer client.Close()
		if transactional {
			s.eventually("a transaction", func(context.Context) (bool, error) { err := client.BeginTransaction(); return err == nil, err })
		}
		var records []*kgo.Record
		for i := range 10 * len(s.topics) {
			key := fmt.Sprint(when, " ", transactional, " ", i)
			s.acknowledged[key] = true
			records = append(records, &kgo.Record{Topic: s.topics[i/10], Key: []byte(key), Value: []byte("x"),
				Timestamp: time.Now().Add(-time.Hour)})
		}
		s.must(client.ProduceSync(s.ctx, records...).FirstErr())
		if transactional {
			s.must(client.EndTransaction(s.ctx, kgo.TryCommit))
		}
		id := records[0].ProducerID
		// Brokers take ids in blocks, so a repeated block need not show in six producers.
		if s.producers[id] || id < 0 || (id >= 1e9) != (when == "after the restore") {
			s.Errorf("%s, a producer has the id %d; earlier ones had %v", when, id, s.producers)
		}
		s.producers[id] = true
	}
}

func (s *disaster) settingsAndACLs() (out []string) {
	broker := s.cluster.Broker(2).Addr()
	for _, topic := range s.topics {
		req := &kmsg.DescribeConfigsRequest{Version: 1, Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{"cleanup.policy", "retention.ms"}}}}
		for _, c := range ask[*kmsg.DescribeConfigsResponse](s.story, broker, req).Resources[0].Configs {
			out = append(out, topic+" "+c.Name+"="+*c.Value)
		}
	}
	req := &kmsg.DescribeACLsRequest{Version: 1, ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny}
	for _, r := range ask[*kmsg.DescribeACLsResponse](s.story, broker, req).Resources {
		for _, acl := range r.ACLs {
			out = append(out, fmt.Sprint(r.ResourceType, r.ResourceName, r.ResourcePatternType, acl))
		}
	}
	if slices.Sort(out); len(out) < 10 {
		s.Fatalf("the broker shows only %q", out)
	}
	return out
}

func (s *story) deleteZooKeepersFiles() {
	server := s.cluster.ZooKeeper.Servers[0]
	s.cluster.Conn.Close() // the new server would refuse it
	s.must(server.Kill())
	s.must(os.RemoveAll(server.TxnLogDir()))
	s.must(server.Restart(s.ctx))
	var err error
	s.cluster.Watcher, err = kafka.NewWatcher(s.T, s.cluster.ZooKeeper.Addrs(), "")
	s.must(err)
}

// obeyVerdict does each first step that it understands, once, until only the lack of a standby is left.
func (s *disaster) obeyVerdict() {
	done := map[string]bool{}
	for well := false; !well; {
		var step explain.Action
		s.awaitJSON(s.watcher, "/api/v1/problems", "a new first step", func(body []byte) (bool, error) {
			var r verdict.Report
			if err := json.Unmarshal(body, &r); err != nil || r.Step == nil {
				return false, err
			}
			step, well = *r.Step, len(done) > 0 && r.Sees() && len(r.Kinds) == 1 && r.Kinds["no-standby"] != ""
			understood := slices.ContainsFunc([]string{"baton takeover", "baton adopt-logs"},
				func(command string) bool { return strings.HasPrefix(step.Command, command) }) ||
				len(done) == 0 && strings.HasPrefix(step.Command, "baton restore")
			return well || understood && !done[step.Command] || s.startsBrokers(step), nil
		})
		s.Logf("the verdict says: %s; %s; %s", step.Do, step.Then, step.Command)
		done[step.Command] = true
		switch args := strings.Fields(step.Command); {
		case well:
		case s.startsBrokers(step):
			for _, b := range s.cluster.Brokers {
				s.must(b.Start())
			}
		case args[1] == "restore":
			args[2] = s.stale
			s.restoreInTwoAttempts(slices.DeleteFunc(args[1:], func(arg string) bool { return arg == "--dry-run" }))
		case slices.Contains(args, "--topic-id"), slices.Contains(args, "--topic-config"):
			// Two brokers have a log of that topic, and one of them may have to truncate.
			s.Log(s.cli(s.watcher, 0, args[1], append(s.fillIn(args[2:]), "--yes", "--accept-data-loss")...))
		default:
			s.Log(s.cli(s.watcher, 0, args[1], append(s.fillIn(args[2:]), "--yes")...))
		}
	}
}

func (s *disaster) startsBrokers(step explain.Action) bool {
	return strings.HasPrefix(step.Do, "Start") && strings.Contains(step.Do, "broker") && !s.cluster.Broker(1).Running()
}

// fillIn replaces the placeholders for the topic that the backup lacks.
func (s *disaster) fillIn(args []string) []string {
	for i, arg := range args {
		switch arg {
		case "KEY=VALUE":
			args[i] = "retention.ms=-1"
		case "ID":
			args[i] = s.topicID(args[0])
		}
	}
	return args
}

// topicID returns the id in a topic's logs. Kafka 2.8 only writes it with a replica's second LeaderAndIsr, and accepts any id until then.
func (s *disaster) topicID(topic string) string {
	for _, b := range s.cluster.Brokers {
		text, err := os.ReadFile(filepath.Join(b.DataDirs()[0], topic+"-0", "partition.metadata"))
		if os.IsNotExist(err) && !kafka.AtLeast(s.cluster.Version(), 3, 0) {
			continue
		}
		s.must(err)
		_, id, _ := strings.Cut(strings.TrimSpace(string(text)), "topic_id: ")
		return id
	}
	if out := s.cli(s.watcher, 3, "adopt-logs", topic, "--default-config", "--yes"); !strings.Contains(out, "take a new id") {
		s.Errorf("no log has an id, and the command says only: %s", out)
	}
	return "nEwIdOfTheTopicAbCdEfQ"
}

func (s *disaster) restoreInTwoAttempts(args []string) {
	if names, _, err := s.cluster.Conn.Children("/"); err != nil || slices.Contains(names, "baton") {
		s.Errorf("the empty ZooKeeper has %v, %v", names, err)
	}
	restore := func(flag string, want int, text string) {
		r, err := batonproc.Run(s.ctx, s.binary(), append(args, flag)...)
		if s.Log(r.Stderr + r.Stdout); err != nil || r.ExitCode != want || !strings.Contains(r.Stderr+r.Stdout, text) {
			s.Fatalf("%v: exit code %d, %v; want %d and %q", args, r.ExitCode, err, want, text)
		}
	}
	restore("--dry-run", 0, "The file is intact")
	restore("--yes", 3, "stop all brokers")
	for _, b := range s.cluster.Brokers {
		s.must(b.Kill())
	}
	s.must(s.cluster.WaitBrokers(s.ctx)) // a broker may have opened a new session
	s.gone("/controller")

	halfway, kill := context.WithCancel(s.ctx)
	defer kill()
	out, err := exec.CommandContext(halfway, s.binary(), args[0], args[1], "--yes", "--zookeeper", s.zooKeeperUntil(kill)).CombinedOutput()
	if halfway.Err() == nil {
		s.Fatalf("the restore was not killed: %v\n%s", err, out)
	}
	s.exists("/brokers/topics/shop-moved")
	s.statusWith(s.watcher, "The restore of ZooKeeper has not finished")
	early := s.cluster.Broker(1)
	s.must(early.Start())
	s.logs(early.Process, "Failed to parse the cluster id")
	s.must(early.Wait(s.ctx))
	restore("--yes", 0, "Continue to restore")
}

// zooKeeperUntil returns the address of a proxy that calls reached instead of passing on lateZnode.
func (s *disaster) zooKeeperUntil(reached func()) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	s.must(err)
	s.Cleanup(func() { l.Close() })
	pass := func(client net.Conn) {
		server, err := net.Dial("tcp", s.cluster.ZooKeeper.Addrs()[0])
		if err != nil {
			return
		}
		defer server.Close()
		go func() { io.Copy(client, server); client.Close() }()
		var sent []byte
		for buf := make([]byte, 4096); ; {
			n, err := client.Read(buf)
			if sent = append(sent, buf[:n]...); bytes.Contains(sent, []byte(lateZnode)) {
				reached()
				return
			}
			if server.Write(buf[:n]); err != nil {
				return
			}
		}
	}
	go func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			go pass(client)
		}
	}()
	return l.Addr().String()
}
