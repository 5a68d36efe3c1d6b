package node_test

import (
	"context"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin"
	"baton/config"
	"baton/controller/journal/entry"
	"baton/kafka/secure"
	"baton/node"
	"baton/partition"
	"baton/testbed/kit/batontest"
	"baton/testbed/kit/securetest"
	"baton/testbed/kit/testcluster"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
)

// cutNetwork is TCP until the host is offline.
type cutNetwork struct {
	mu    sync.Mutex
	gone  bool
	conns []net.Conn
}

func (c *cutNetwork) Listen(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }

func (c *cutNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	conn, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.gone {
		_ = conn.Close()
		return nil, errors.New("the machine is gone")
	}
	c.conns = append(c.conns, conn)
	return conn, nil
}

func (c *cutNetwork) cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gone = true
	for _, conn := range c.conns {
		_ = conn.Close()
	}
}

// process is a Baton with its admin endpoints and its journal.
type process struct {
	*batontest.Baton
	net *cutNetwork
	dir string
}

func startProcess(t *testing.T, id int, mode, zooKeeper string, settings ...string) *process {
	t.Helper()
	p := newProcess(t, id, mode, zooKeeper, settings...)
	p.Start()
	return p
}

func newProcess(t *testing.T, id int, mode, zooKeeper string, settings ...string) *process {
	t.Helper()
	return newSecureProcess(t, id, mode, zooKeeper, nil, settings...)
}

// newSecureProcess is newProcess with admin endpoints over TLS, unless tls is nil.
func newSecureProcess(t *testing.T, id int, mode, zooKeeper string, tls *secure.Listeners, settings ...string) *process {
	t.Helper()
	cfg := batontest.Config(t, append([]string{fmt.Sprint("node.id=", id), fmt.Sprint("instance.name=n", id), "zookeeper.connect=" + zooKeeper,
		"listeners=PLAINTEXT://127.0.0.1:0", "controller.mode=" + mode, "zookeeper.session.timeout.ms=6000", "admin.listener=127.0.0.1:0",
		"admin.socket="}, settings...)...)
	p := &process{net: &cutNetwork{}, dir: filepath.Join(t.TempDir(), "journal")}
	p.Baton = batontest.New(t, cfg, batontest.Options{Options: node.Options{Network: p.net}, JournalDir: p.dir})
	opts := admin.Options{Listener: cfg.AdminListener}
	if tls != nil {
		opts.TLS = &admin.TLS{
			// Nobody else can read, so the other Baton is recognized by its certificate.
			Principals: func() admin.Principals { return admin.Principals{Readers: []string{"User:none"}, Own: "User:CN=baton"} },
			Accept: func(ctx context.Context, nc net.Conn) (net.Conn, string, error) {
				return tls.Server(ctx, nc, config.AdminListenerName)
			},
		}
		p.ServedOverTLS(func(ctx context.Context, nc net.Conn, host string) (net.Conn, error) {
			return tls.Client(ctx, nc, config.AdminListenerName, host)
		})
	}
	p.ServeAdmin(opts)
	return p
}

// await waits until f returns no error.
func await(t *testing.T, what string, f func() error) {
	t.Helper()
	var err error
	for deadline := time.Now().Add(60 * time.Second); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		if err = f(); err == nil {
			return
		}
	}
	t.Fatalf("no %s: %v", what, err)
}

// why returns the history of t-0 from one Baton, or from all.
func (p *process) why(t *testing.T, local bool) (entry.Explanation, entry.Answer) {
	t.Helper()
	id := partition.ID{Topic: "t"}
	a, err := p.History(t.Context(), entry.Of(id), local)
	if err != nil {
		t.Fatal(err)
	}
	return entry.Why(id, time.Time{}, a.Entries), a
}

// led returns an error until the journal has the offline election of broker `by`, and the requests about it to this broker and to broker 3.
func led(x entry.Explanation, by int32) error {
	s := x.Leader
	if s == nil || s.Strategy != "offline" || s.To.Leader != by {
		return fmt.Errorf("%+v", s)
	}
	for _, b := range []int32{by, 3} {
		for _, request := range []string{"LeaderAndIsr", "UpdateMetadata"} {
			if !slices.ContainsFunc(s.Told, func(t entry.SentRequest) bool {
				return t.Broker == b && t.Request == request && t.Answered != nil && t.Code == 0
			}) {
				return fmt.Errorf("broker %d has not answered %s: %+v", b, request, s.Told)
			}
		}
	}
	return nil
}

// startZooKeeper starts an embedded ZooKeeper and returns its address. It ends after all processes that the test starts later: without ZooKeeper,
// a Baton takes ten seconds to stop.
func startZooKeeper(t *testing.T) string {
	return testcluster.ZooKeeper(t, testcluster.AnyPort, simzk.Options{TickTime: 500 * time.Millisecond})
}

// The active controller elects a leader, and then its host and disk fail. The standby, which has copied its journal, shows the reason.
func TestWhyOutlivesTheHoldersDisk(t *testing.T) {
	tier.Need(t, tier.CI) // it waits ten seconds for a copy and for the expiry of a session
	zooKeeper := startZooKeeper(t)
	var brokers []*simbroker.Broker
	var seeds []string
	for id := int32(1); id <= 3; id++ {
		b := testcluster.StartBroker(t, testcluster.Options(id, zooKeeper, 10*time.Second))
		defer b.Close()
		brokers = append(brokers, b)
		seeds = append(seeds, b.Addr("PLAINTEXT"))
	}
	const lossByZooKeeper = "broker.loss.witnesses=0" // so that the election has the same reason each time
	holder := startProcess(t, 2000001, "active", zooKeeper, lossByZooKeeper)
	await(t, "holder", func() error { return readyAs(holder, admin.RoleActive) })
	standby := startProcess(t, 2000002, "standby", zooKeeper, lossByZooKeeper)
	await(t, "standby", func() error { return readyAs(standby, admin.RoleStandby) })
	createTopic(t, seeds)
	await(t, "first leader", func() error {
		if x, _ := holder.why(t, true); x.Leader == nil || x.Leader.To.Leader != 1 {
			return fmt.Errorf("%+v", x)
		}
		return nil
	})
	brokers[0].Close() // its session ends at once: a short time-out would also end those of the others on a busy machine
	await(t, "election", func() error { x, _ := holder.why(t, true); return led(x, 2) })
	before, _ := holder.why(t, true)
	await(t, "copy", func() error { x, _ := standby.why(t, true); return led(x, 2) })

	holder.net.cut()
	if err := errors.Join(holder.Stop(), os.RemoveAll(holder.dir)); err != nil {
		t.Fatal(err)
	}
	await(t, "new holder", func() error { return readyAs(standby, admin.RoleActive) })
	after, answer := standby.why(t, false)
	if fmt.Sprintf("%+v", *after.Leader) != fmt.Sprintf("%+v", *before.Leader) {
		t.Errorf("after:  %+v\nbefore: %+v", *after.Leader, *before.Leader)
	}
	s := after.Leader
	if !strings.HasPrefix(s.Origin, "2000001-") || s.Trigger != "BrokersChanged" || !strings.Contains(s.Detail, "broker 1 is offline") || len(s.Considered) != 3 ||
		s.Considered[0].Verdict != "is offline" || s.Considered[2].Verdict != "could lead, but comes later" {
		t.Errorf("%+v", *s)
	}
	if len(answer.Unreached) != 0 || len(answer.Missing) != 0 || len(answer.Gone) != 1 || !strings.HasPrefix(answer.Gone[0], "Baton 2000001 is not running") {
		t.Errorf("unreached %q, missing %q, gone %q", answer.Unreached, answer.Missing, answer.Gone)
	}
	// The journal also has the operators' commands. Batons that cannot be reached are listed.
	if err := standby.Takeover(t.Context(), admin.Request{Who: "kim", Why: "to be sure"}, func(string) {}); err != nil {
		t.Fatal(err)
	}
	await(t, "command", func() error {
		a, err := standby.History(t.Context(), entry.Filter{}, true)
		if !slices.ContainsFunc(a.Entries, func(e entry.Entry) bool { return e.Kind == entry.Command && e.Who == "kim" && e.Why == "to be sure" }) {
			return fmt.Errorf("%d entries, %v", len(a.Entries), err)
		}
		return nil
	})
	// So are Batons whose endpoints do not respond, and those without endpoints.
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	third := newProcess(t, 2000003, "standby", zooKeeper)
	third.ServedAt(silent.Addr().String())
	_ = silent.Close()
	third.Start()
	await(t, "third", func() error {
		_, a := standby.why(t, false)
		if len(a.Unreached) != 1 || !strings.HasPrefix(a.Unreached[0], "Baton 2000003 (n2000003): ") {
			return fmt.Errorf("%q", a.Unreached)
		}
		return nil
	})
}

// TestJournalsOverTLS: a standby copies the journal of the active controller over TLS. A Baton without TLS says why it cannot.
func TestJournalsOverTLS(t *testing.T) {
	zooKeeper := startZooKeeper(t)
	ca, err := securetest.NewCA("test CA")
	if err != nil {
		t.Fatal(err)
	}
	pair, err := ca.Issue(securetest.Options{Name: pkix.Name{CommonName: "baton"}, Hosts: []string{"127.0.0.1"}})
	if err != nil {
		t.Fatal(err)
	}
	files, err := pair.Write(t.TempDir(), "baton", securetest.PEM, "")
	if err != nil {
		t.Fatal(err)
	}
	tls, err := secure.New([]config.ListenerSecurity{{Listener: config.AdminListenerName, Protocol: "SSL", TLS: config.TLS{VerifyHost: true, ClientAuth: "requested",
		KeyStore: config.Store{Key: "ssl.keystore.location", Location: files.KeyStore}, TrustStore: config.Store{Key: "ssl.truststore.location", Location: files.TrustStore}}}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	start := func(id int, mode string, tls *secure.Listeners) *process {
		p := newSecureProcess(t, id, mode, zooKeeper, tls)
		p.Start()
		return p
	}
	active := start(2000001, "active", tls)
	standby, plain := start(2000002, "standby", tls), start(2000003, "standby", nil)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := active.Takeover(ended, admin.Request{Who: "kim"}, func(string) {}); err == nil { // also attempts are recorded
		t.Error("no error")
	}
	await(t, "copy", func() error {
		a, err := standby.History(t.Context(), entry.Filter{}, true)
		if !slices.ContainsFunc(a.Entries, func(e entry.Entry) bool { return e.Who == "kim" && strings.HasPrefix(e.Origin, "2000001-") }) {
			return fmt.Errorf("%+v, %v", a, err)
		}
		return nil
	})
	await(t, "reason", func() error {
		a, err := plain.History(t.Context(), entry.Filter{}, false)
		if len(a.Unreached) != 2 || !strings.Contains(a.Unreached[0], "set admin.security.protocol=SSL for this Baton, too") {
			return fmt.Errorf("%q, %v", a.Unreached, err)
		}
		return nil
	})
	// Over http, a Baton without TLS can be read by all others.
	await(t, "answer of all", func() error {
		if a, err := standby.History(t.Context(), entry.Filter{}, false); err != nil || len(a.Unreached) > 0 {
			return fmt.Errorf("%q, %v", a.Unreached, err)
		}
		return nil
	})
}

func readyAs(p *process, role string) error {
	st, err := p.Status(context.Background())
	if err != nil || !st.Instance.Ready || st.Instance.Role != role {
		return fmt.Errorf("%+v, %v", st.Instance, err)
	}
	return nil
}

func createTopic(t *testing.T, seeds []string, options ...kgo.Opt) {
	t.Helper()
	cl, err := kgo.NewClient(append(options, kgo.SeedBrokers(seeds...), kgo.MetadataMinAge(100*time.Millisecond))...)
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	req := kmsg.NewPtrCreateTopicsRequest()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = "t", -1, -1
	assignment := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
	assignment.Replicas = []int32{1, 2, 3}
	topic.ReplicaAssignment = append(topic.ReplicaAssignment, assignment)
	req.Topics, req.TimeoutMillis = append(req.Topics, topic), 10_000
	await(t, "topic", func() error {
		resp, err := req.RequestWith(t.Context(), cl)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.Topics[0].ErrorCode); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			return err
		}
		return nil
	})
}
