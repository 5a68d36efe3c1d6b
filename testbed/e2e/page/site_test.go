package page

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"go.uber.org/zap"

	"baton/admin"
	"baton/analysis/explain"
	"baton/internal/auth/readers"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/batontest"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
)

// site is a cluster of simulated brokers with two Batons.
type site struct {
	testing.TB
	zk      simbroker.ZooKeeper
	brokers []*simbroker.Broker
	batons  []string // URLs of their pages, the active one first
	stop    []func() // of the Batons
	server  *simzk.Server

	sockets  []string // of the Batons
	settings string   // more lines for each Baton
	login    string   // USER:PASSWORD@, if these need it
}

// newSite starts the processes. A cluster with much to do needs a longer session time-out.
// prepare creates znodes after the brokers have registered, so that they do not count as restarted.
func newSite(t testing.TB, brokers int, session time.Duration, prepare ...func(*site)) *site {
	t.Helper()
	server, addr, err := kafka.EmbeddedZooKeeper(t, simzk.Options{TickTime: 200 * time.Millisecond, MaxSession: session})
	must(t, err)
	s := &site{TB: t, server: server, zk: simbroker.ZooKeeper{Servers: []string{addr.String()}, SessionTimeout: session}}
	for id := range int32(brokers) {
		rack := string(rune('a' + id%3))
		b := simbroker.New(simbroker.Options{ID: id + 1, Rack: rack, LagTime: 4 * session, FetchWait: session / 40, FetchBackoff: 200 * time.Millisecond, ZooKeeper: s.zk})
		b.Edit("auto.leader.rebalance.enable", "false")
		must(t, b.Start(t.Context()))
		t.Cleanup(b.Close)
		s.brokers = append(s.brokers, b)
	}
	for _, f := range prepare {
		f(s)
	}
	s.baton(2000001, "baton-a", admin.RoleActive, "standby")
	s.baton(2000002, "baton-b", admin.RoleStandby, "standby")
	return s
}

// baton starts a Baton with its admin endpoints, and waits for its role.
func (s *site) baton(id int, name, role, mode string) {
	s.Helper()
	text := fmt.Sprintf("node.id=%d\nzookeeper.connect=%s\ncontroller.mode=%s\nzookeeper.session.timeout.ms=%d\ninstance.name=%s\nlisteners=PLAINTEXT://127.0.0.1:0\n"+
		"inter.broker.protocol.version=3.9\n", id, s.zk.Servers[0], mode, s.zk.SessionTimeout.Milliseconds(), name)
	cfg := batontest.Config(s, text, s.settings)
	b, o := batontest.New(s, cfg, batontest.Options{JournalDir: s.TempDir()}), admin.Options{Listener: "127.0.0.1:0"}
	o.Socket = filepath.Join(s.TempDir(), "s")
	if cfg.AdminUsersFile != "" {
		var err error
		o.Login, err = readers.Open(cfg.AdminUsersFile, zap.NewNop())
		must(s.TB, err)
	}
	srv := b.ServeAdmin(o)
	b.Start()
	s.stop = append(s.stop, func() { must(s.TB, b.Stop()) })
	url := "http://" + s.login + srv.Addr() + "/"
	s.batons, s.sockets = append(s.batons, url), append(s.sockets, o.Socket)
	eventually(s.TB, name, func() error {
		var st admin.Status
		if err := get(url+"api/v1/status", &st); err != nil || st.Instance.Role != role || !st.Instance.Ready {
			return fmt.Errorf("%+v, %w", st.Instance, err)
		}
		return nil
	})
}

func get(url string, v any) error {
	body, err := read(url)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(body), v)
}

// isr waits for the leader and the ISR of partition 0.
func (s *site) isr(topic, want string) {
	s.Helper()
	eventually(s.TB, topic+" "+want, func() error {
		var e explain.Explanation
		err := get(s.batons[0]+"api/v1/explain/"+topic+"/0", &e)
		if have := fmt.Sprint(e.Leader, e.ISR); err != nil || have != want {
			return fmt.Errorf("%s, %w", have, err)
		}
		return nil
	})
}

// create makes a topic with these replicas of its partitions.
func (s *site) create(name, minISR string, partitions ...[]int32) {
	s.Helper()
	req := kafka.CreateTopics(kafka.NewTopic{Name: name, Replicas: partitions, Configs: map[string]*string{"min.insync.replicas": &minISR}})
	s.request("topic "+name, func(client *kgo.Client) error {
		resp, err := req.RequestWith(s.Context(), client)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.Topics[0].ErrorCode); err != nil && err != kerr.TopicAlreadyExists { // returned as it is
			return err
		}
		return nil
	})
}

// write sends records to partition 0.
func (s *site) write(topic string) {
	s.Helper()
	s.request("records in "+topic, func(client *kgo.Client) error {
		return client.ProduceSync(s.Context(), &kgo.Record{Topic: topic, Value: []byte("x")}, &kgo.Record{Topic: topic, Value: []byte("y")}).FirstErr()
	})
}

func (s *site) request(what string, send func(*kgo.Client) error) {
	s.Helper()
	var seeds []string
	for _, b := range s.brokers {
		if a := b.Addr("PLAINTEXT"); a != "" {
			seeds = append(seeds, a)
		}
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	must(s.TB, err)
	defer client.Close()
	eventually(s.TB, what, func() error { return send(client) })
}
