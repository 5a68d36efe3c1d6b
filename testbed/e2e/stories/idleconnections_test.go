package stories

import (
	"bufio"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"baton/internal/sleep"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/javaprog"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

//go:embed testdata/idle/IdleClients.java
var idleClientsSource []byte

// waitingAdmin is an admin client that stays open. It calls first with the name of a new topic, waits, and then creates another one.
type waitingAdmin struct {
	name          string
	first, create func(topic string) error
}

// Java producers and consumers lose their idle connection to Baton, on which they would wait for a vanished host, and open no other one.
// Brokers, and admin clients that wait two minutes between their requests, get no error.
func TestIdleConnections(t *testing.T) {
	tier.Need(t, tier.Release, tier.Soak) // it waits for minutes
	kafka.RequireKcat(t)                  // for librdkafka
	s := begin(t, kafka.Options{Brokers: 2})
	s.must(s.cluster.CreateTopic(s.ctx, "orders", 2, 2))
	b := s.baton(batonproc.Options{})
	s.leads(b)
	s.must(s.knownAsController(b))
	java := javaprog.Start(t, kafka.DefaultVersion, "IdleClients", map[string][]byte{"IdleClients.java": idleClientsSource})
	_, err := java.Ask("start %s orders %d", strings.Join(s.cluster.Seeds(), ","), b.ID())
	s.must(err)
	oneClosedEach := func(context.Context) (bool, error) {
		closed, err := java.Ask("closed")
		return closed == "[1, 1, 1, 1]", errors.Join(err, fmt.Errorf("the clients have lost %s connections", closed))
	}
	s.eventually("Baton to close the connection of each producer and consumer", oneClosedEach)

	admins := append(javaAdmins(java), s.saramaAdmins()...)
	admins = append(admins, s.franzAdmin(), s.librdkafkaAdmin())
	for _, a := range admins {
		if err := a.first(a.name + "-before"); err != nil {
			t.Fatalf("%s: %v", a.name, err)
		}
	}
	sleep.For(s.ctx, 2*time.Minute)
	for _, a := range admins {
		if err := a.create(a.name + "-after"); err != nil {
			t.Errorf("%s, after two minutes: %v", a.name, err)
		}
	}
	_, err = java.Ask("use")
	s.must(err)
	if same, err := oneClosedEach(s.ctx); !same {
		t.Error(err)
	}

	// The brokers have asked for producer ids, and now ask for a controlled shutdown and for ISR changes.
	s.must(s.cluster.Broker(2).Restart(s.ctx))
	s.must(s.cluster.WaitISRFull(s.ctx, "orders"))
	for _, broker := range s.cluster.Brokers {
		if n, err := broker.LogCount("node " + id(b.ID())); n > 0 || err != nil { // its network client logs warnings only
			t.Errorf("broker %d has %d warnings about its connection to Baton (%v)", broker.ID(), n, err)
		}
	}
	s.finish()
}

// javaAdmins have Kafka's client id or their own. Those that only ask for metadata look like producers, if they choose Baton for it.
func javaAdmins(java *javaprog.Program) (all []waitingAdmin) {
	add := func(client, first string) {
		ask := func(verb string) func(string) error {
			return func(topic string) error { _, err := java.Ask("%s %s %s", verb, client, topic); return err }
		}
		all = append(all, waitingAdmin{"java-" + client, ask(first), ask("create")})
	}
	add("default", "create")
	add("named", "create")
	for i := range 12 { // a third of them choose Baton
		add("reader"+id(i), "describe")
	}
	return all
}

// saramaAdmins ask the controller for metadata, too. They notice a closed connection only when a request fails.
func (s *story) saramaAdmins() (all []waitingAdmin) {
	for _, version := range []sarama.KafkaVersion{sarama.V2_1_0_0, sarama.V2_4_0_0} {
		cfg := sarama.NewConfig()
		cfg.Version, cfg.ApiVersionsRequest, cfg.Admin.Retry.Max = version, version.IsAtLeast(sarama.V2_4_0_0), 0
		cfg.Admin.Timeout = awhile / 3
		admin, err := sarama.NewClusterAdmin(s.cluster.Seeds(), cfg)
		s.must(err)
		s.Cleanup(func() { _ = admin.Close() })
		all = append(all, waitingAdmin{"sarama-" + version.String(), func(string) error {
			_, err := admin.DescribeTopics([]string{"orders"})
			return err
		}, func(topic string) error {
			return admin.CreateTopic(topic, &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 1}, false)
		}})
	}
	return all
}

// franzAdmin keeps its idle connections, and repeats no request.
func (s *story) franzAdmin() waitingAdmin {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.cluster.Seeds()...), kgo.ConnIdleTimeout(5*time.Minute), kgo.RequestRetries(0))
	s.must(err)
	s.Cleanup(client.Close)
	create := func(topic string) error {
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: 1, ReplicationFactor: 1}}
		resp, err := req.RequestWith(s.ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	}
	return waitingAdmin{"franz-go", create, create}
}

// librdkafkaAdmin also fails for an error that the library only passes to its error callback.
func (s *story) librdkafkaAdmin() waitingAdmin {
	if _, err := exec.LookPath("gcc"); err != nil {
		kafka.Unavailable(s.T, "gcc is not installed: run testbed/e2e/install.sh")
	}
	program := filepath.Join(s.TempDir(), "admin")
	gcc := exec.CommandContext(s.ctx, "gcc", "-o", program, "testdata/idle/admin.c", "-l:librdkafka.so.1")
	if out, err := gcc.CombinedOutput(); err != nil {
		s.Fatalf("gcc: %v\n%s", err, out)
	}
	cmd := exec.CommandContext(s.ctx, program, strings.Join(s.cluster.Seeds(), ","))
	in, err := cmd.StdinPipe()
	s.must(err)
	out, err := cmd.StdoutPipe()
	s.must(err)
	s.must(cmd.Start())
	s.Cleanup(func() { _ = in.Close(); _ = cmd.Wait() })
	answers := bufio.NewReader(out)
	create := func(topic string) error {
		_, _ = fmt.Fprintln(in, topic) // if the program has ended, its answer is missing
		if answer, err := answers.ReadString('\n'); answer != "ok\n" {
			return errors.Join(errors.New(answer), err)
		}
		return nil
	}
	return waitingAdmin{"librdkafka", create, create}
}
