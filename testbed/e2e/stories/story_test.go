package stories

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/history"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
	"baton/testbed/kit/tier"
)

// story is a cluster under load with what a test needs to lead it through.
type story struct {
	*testing.T
	ctx     context.Context
	cluster *kafka.Cluster
	topics  []string
	load    *load.Producer
	reader  *load.Reader // nil: the messages are only read at the end
}

// begin starts a cluster and, if topics are named, an acks=all idempotent producer on
// them (RF 3, six partitions each). The test runs beside another one.
func begin(t *testing.T, o kafka.Options, topics ...string) *story {
	t.Helper()
	tier.Need(t, tier.CI)
	needsRelease(t)
	t.Parallel()
	// The first build takes minutes beside running brokers, and would use up the story's time limit.
	if _, err := batonproc.Build(context.Background()); err != nil {
		t.Fatal(err)
	}
	cluster := kafka.Start(t, o)
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(rounds(1))*8*time.Minute)
	t.Cleanup(cancel)
	s := &story{T: t, ctx: ctx, cluster: cluster}
	for _, topic := range topics {
		s.must(s.cluster.CreateTopic(ctx, topic, 6, min(3, len(s.cluster.Brokers))))
	}
	if len(topics) > 0 {
		s.produce(s.cluster.Seeds(), 6, topics...)
	}
	return s
}

// produce starts the story's producer, and waits for its first messages.
func (s *story) produce(seeds []string, partitions int, topics ...string) {
	s.Helper()
	var targets []load.Target
	for _, topic := range topics {
		targets = append(targets, load.Partitions(topic, partitions)...)
	}
	o := load.Options{Seeds: seeds, Client: kafka.ClientOptions(seeds...), Targets: targets}
	if !tier.Soaking() { // at the full pace, the requests of three stories keep two cores busy
		o.Pace = 200 * time.Millisecond
	}
	p, err := load.Start(o)
	s.must(err)
	s.load, s.topics = p, topics
	s.more(50)
}

func (s *story) must(err error) {
	s.Helper()
	must(s.T, err)
}

// more waits until the producer has had n more acknowledgements on each partition.
func (s *story) more(n int) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, time.Minute)
	defer cancel()
	if err := s.load.WaitMore(ctx, n); err != nil {
		s.Fatalf("waiting for %d more acknowledged messages: %v", n, err)
	}
}

// baton starts a Baton beside the cluster.
func (s *story) baton(o batonproc.Options) *batonproc.Baton {
	s.Helper()
	o.Cluster = s.cluster
	return batonproc.Start(s.T, o)
}

// cli runs a verb and fails the test unless it exits with want.
func (s *story) cli(b *batonproc.Baton, want int, verb string, args ...string) string {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, time.Minute)
	defer cancel()
	r, err := b.CLI(ctx, verb, args...)
	if err != nil || r.ExitCode != want {
		s.Fatalf("%s %v: exit %d, want %d (%v)\n%s%s", verb, args, r.ExitCode, want, err, r.Stdout, r.Stderr)
	}
	return r.Stdout + r.Stderr
}

// embedded waits until a broker holds /controller and returns its id.
func (s *story) embedded() int {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, time.Minute)
	defer cancel()
	c, err := s.cluster.WaitController(ctx, func(id int) bool { return id > 0 && id < batonproc.FirstID })
	s.must(err)
	return c.BrokerID
}

// servingBroker returns the broker that is the controller, once it has loaded its state. It holds /controller earlier than that, and
// answers NOT_CONTROLLER at first.
func (s *story) servingBroker() (broker *kafka.Broker) {
	s.Helper()
	s.eventually("a broker to serve as the controller", func(context.Context) (bool, error) {
		broker = s.cluster.Broker(s.embedded())
		ready, err := broker.LogCount(fmt.Sprintf("Ready to serve as the new controller with epoch %s ", s.tenure().epoch))
		return ready > 0, err
	})
	return broker
}

// finish stops the load and checks that no acknowledged message is lost, doubled or out
// of order, that the producer saw no error, and that epochs and ISRs are sound.
func (s *story) finish() *history.History {
	s.Helper()
	s.verified()
	h, err := history.Read(s.cluster)
	s.must(err)
	s.sound(h)
	return h
}

// verified stops the load and checks what became of its messages.
func (s *story) verified() {
	s.Helper()
	if s.load == nil {
		return
	}
	s.more(100)
	written, err := s.load.Stop(s.ctx)
	s.must(err)
	if s.reader != nil {
		s.must(s.reader.Stop(s.ctx, written))
	}
	report, err := load.VerifyWith(s.ctx, kafka.ClientOptions(s.cluster.Seeds()...), written)
	s.must(err)
	s.Logf("%v; %v", written, report)
	s.must(report.Err())
	if n := s.load.Errors(); n > 0 {
		s.Errorf("the producer saw %d errors", n)
	}
}

// sound checks every epoch and ISR there ever was.
func (s *story) sound(h *history.History) {
	s.Helper()
	s.must(h.CheckEpochs())
	s.must(h.CheckISR())
	s.must(h.CheckWriters(s.cluster.LeadersWriteISR()))
}

// neverLeaderless fails if a partition of the topics was without a leader at any moment.
func (s *story) neverLeaderless(h *history.History) {
	s.Helper()
	for tp, changes := range h.Leaderless(s.topics...) {
		s.Errorf("%v had no leader: %v", tp, changes)
	}
}

// rounds is how often a story is repeated: n, or more in a soak.
func rounds(n int) int {
	if tier.Soaking() {
		return 10 * n
	}
	return n
}

func contains(t *testing.T, text, part string) {
	t.Helper()
	if !strings.Contains(text, part) {
		t.Errorf("expected %q in:\n%s", part, text)
	}
}

// id is a broker's or a Baton's id as text.
func id(n int) string { return strconv.Itoa(n) }

// back starts brokers again, one after the other.
func (s *story) back(brokers ...int) {
	s.Helper()
	for _, broker := range brokers {
		s.must(s.cluster.Broker(broker).Start())
		s.must(s.cluster.Broker(broker).WaitRegistered(s.ctx))
	}
}

// on is the same story in a subtest.
func (s *story) on(t *testing.T) *story {
	sub := *s
	sub.T = t
	return &sub
}

// ask sends a request to one node, in exactly its version.
func ask[R kmsg.Response](s *story, addr string, req kmsg.Request) R {
	s.Helper()
	resp, err := kafka.Ask(s.ctx, addr, req)
	s.must(err)
	return resp.(R)
}

// eventually waits for a condition, for a minute at most.
func (s *story) eventually(what string, done func(context.Context) (bool, error)) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, awhile)
	defer cancel()
	s.must(kafka.Eventually(ctx, what, done))
}

// tool runs one of Kafka's tools and fails the test unless it exits with want.
func (s *story) tool(run func(context.Context, ...string) (kafka.ToolResult, error), want int, args ...string) string {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, 2*awhile)
	defer cancel()
	r, err := run(ctx, args...)
	if err != nil || r.ExitCode != want {
		s.Fatalf("tool with %v: exit %d, want %d (%v)\n%s%s", args, r.ExitCode, want, err, r.Stdout, r.Stderr)
	}
	return r.Stdout + r.Stderr
}

// exists checks that a znode exists now.
func (s *story) exists(path string) {
	s.Helper()
	if exists, _, err := s.cluster.Conn.Exists(path); err != nil || !exists {
		s.Errorf("%s does not exist (%v)", path, err)
	}
}

// ownConfig copies the first broker's settings into a file for a Baton, which does not change with the broker's.
func (s *story) ownConfig() string {
	s.Helper()
	text, err := os.ReadFile(s.cluster.Broker(1).PropertiesPath())
	s.must(err)
	file := filepath.Join(s.TempDir(), "baton.properties")
	s.must(os.WriteFile(file, text, 0o600))
	return file
}

// takesOver starts a standby and has an operator give it the role.
func (s *story) takesOver(sets map[string]string) *batonproc.Baton {
	s.Helper()
	b := s.baton(batonproc.Options{Mode: batonproc.Standby, Sets: sets})
	s.must(b.WaitStandby(s.ctx))
	s.cli(b, 0, "takeover", "--yes")
	s.must(b.WaitReady(s.ctx))
	return b
}

func (s *story) znode(path, data string) {
	s.Helper()
	_, err := s.cluster.Conn.Create(path, []byte(data), 0, zk.WorldACL(zk.PermAll))
	s.must(err)
}

// gone waits until a znode does not exist.
func (s *story) gone(path string) {
	s.Helper()
	s.must(s.cluster.Until(s.ctx, path+" to go", func(r *kafka.Reads) (string, error) {
		data, err := r.Get(path)
		if err != nil || data != nil {
			return "it is there", err
		}
		return "", nil
	}))
}

// awhile bounds every wait; on an idle machine they are over in a moment.
const awhile = time.Minute

// twoStories starts two clusters of the same shape at once. A Baton leads the second one.
func twoStories(t *testing.T, limit time.Duration, o kafka.Options, sets map[string]string) (kafkas, batons *story, b *batonproc.Baton) {
	t.Helper()
	kafka.RequireSmallJava(t)
	kafka.Room(t, 2)
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	t.Cleanup(cancel)
	kafkas, batons = &story{T: t, ctx: ctx}, &story{T: t, ctx: ctx}
	var errs [2]error
	var wg sync.WaitGroup
	wg.Go(func() { kafkas.cluster, errs[0] = kafka.New(ctx, named{t, "Kafka"}, o) })
	wg.Go(func() { batons.cluster, errs[1] = kafka.New(ctx, named{t, "Baton"}, o) })
	wg.Wait()
	kafkas.must(errors.Join(errs[:]...))
	b = batons.baton(batonproc.Options{Sets: sets})
	batons.leads(b)
	batons.must(batons.knownAsController(b))
	return kafkas, batons, b
}

// named keeps the logs of two clusters of one test apart.
type named struct {
	*testing.T
	name string
}

func (n named) Name() string { return n.T.Name() + "/" + n.name }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
