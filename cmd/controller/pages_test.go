package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin"
	"baton/analysis/explain"
	"baton/docs"
	"baton/testbed/kit/testcluster"
	"baton/testbed/kit/tier"
	"baton/testbed/simbroker"
	"baton/testbed/simzk"
)

// asController is the variable by which this test binary is `baton`.
const asController = "TEST_AS_CONTROLLER"

func TestMain(m *testing.M) {
	if os.Getenv(asController) != "" {
		main()
	}
	os.Exit(m.Run())
}

// TestPages runs the commands of the operators' pages in a shell, as they are, beside two Batons and simulated brokers. Only addresses and paths are
// replaced. Pages that need real brokers are run by testbed/e2e/stories.
func TestPages(t *testing.T) {
	tier.Need(t, tier.CI) // it needs a shell, and takes half a minute
	t.Parallel()          // it mostly waits for sessions to end
	s := newPageSite(t)
	s.create("orders", []int32{2, 3, 1}, []int32{1, 2, 3})
	s.write("orders", 20)
	var out string
	for _, name := range []string{"operations.md", "monitoring.md", "troubleshooting.md"} {
		out = s.page(name)
	}
	for _, word := range []string{"PENDING", "This instance", "Invalid znodes"} {
		if !strings.Contains(out, word) {
			t.Errorf("pages name %q, which `status` does not print:\n%s", word, out)
		}
	}
	s.loseISR()
	// The page begins with the example that forgets broker 2, which would leave no partition for the unclean election.
	recovery := docs.Text("recovery.md")
	election := docs.Section(recovery, "## No in-sync replica returns")
	out = s.run("recovery.md", election)
	s.run("recovery.md", strings.Replace(recovery, election, "", 1))
	for line := range strings.Lines(recovery) {
		if header := strings.Fields(line); len(header) > 0 && header[0] == "REPLICA" && !strings.Contains(strings.Join(strings.Fields(out), " "), strings.Join(header, " ")) {
			t.Errorf("recovery.md shows another table than `elect unclean`: %s\n%s", line, out)
		}
	}
	s.page("upgrade.md")
}

// pageSite is a cluster with its shell.
type pageSite struct {
	*testing.T
	dir     string
	replace []string
	brokers []*simbroker.Broker
}

func newPageSite(t *testing.T) *pageSite {
	s := &pageSite{T: t, dir: t.TempDir()}
	s.must(os.WriteFile(filepath.Join(s.dir, "baton"), fmt.Appendf(nil, "#!/bin/sh\n%s=1 exec %q \"$@\"\n", asController, self(t)), 0o700))
	s.must(os.Chmod(filepath.Join(s.dir, "baton"), 0o700))
	zk := s.zooKeeper()
	for id := int32(1); id <= 3; id++ {
		o := testcluster.Options(id, zk, 8*time.Second)
		o.LagTime, o.FetchWait, o.FetchBackoff = 4*time.Second, 200*time.Millisecond, 200*time.Millisecond
		s.brokers = append(s.brokers, testcluster.StartBroker(t, o))
	}
	s.must(os.WriteFile(filepath.Join(s.dir, "server.properties"), []byte("broker.id=1\nzookeeper.connect="+zk+"\nzookeeper.session.timeout.ms=10000\n"), 0o600))
	address := freeAddress(t)
	s.replace = []string{"/etc/baton/env", filepath.Join(s.dir, "env-1"), "10.0.0.5:9190", address, "/run/baton/admin.sock", filepath.Join(s.dir, "1.sock")}
	s.baton(1, address)
	s.baton(2, "127.0.0.1:0")
	return s
}

// baton starts `baton run`, and writes the file that its operator loads.
func (s *pageSite) baton(n int, adminListener string) {
	s.Helper()
	env := fmt.Sprintf("export BATON_CONFIG=%[1]s/server.properties\nexport BATON_SET='node.id=%[2]d\ninstance.name=page-%[3]d\nlisteners=PLAINTEXT://127.0.0.1:0\n"+
		"admin.listener=%[4]s\nadmin.socket=%[1]s/%[3]d.sock\njournal.dir=%[1]s/journal-%[3]d\nbackup.dir=%[1]s/backup-%[3]d\n"+
		"controller.mode=standby'\n", s.dir, 2000000+n, n, adminListener)
	s.must(os.WriteFile(filepath.Join(s.dir, fmt.Sprint("env-", n)), []byte(env), 0o600))
	log, err := os.Create(filepath.Join(s.dir, fmt.Sprintf("baton-%d.log", n)))
	s.must(err)
	cmd := s.shell(context.WithoutCancel(s.Context()), fmt.Sprintf(". ./env-%d; exec baton run", n))
	cmd.Stdout, cmd.Stderr = log, log
	s.must(cmd.Start())
	s.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it was killed
		_ = log.Close()
		if text, err := os.ReadFile(log.Name()); err == nil && s.Failed() {
			s.Logf("%s:\n%s", filepath.Base(log.Name()), text[max(0, len(text)-5000):])
		}
	})
	s.eventually("Baton", func() error {
		out, err := s.shell(s.Context(), fmt.Sprintf(". ./env-%d; baton status -o json", n)).Output()
		var st admin.Status
		if err = firstError(err, json.Unmarshal(out, &st)); err == nil && !st.Instance.Ready {
			err = fmt.Errorf("not ready: %s", out)
		}
		return err
	})
}

func (s *pageSite) shell(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script)
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), "PATH="+s.dir+":"+os.Getenv("PATH"), "NO_COLOR=1")
	return cmd
}

// page runs the commands of a page and returns what they print.
func (s *pageSite) page(name string) string {
	s.Helper()
	return s.run(name, docs.Text(name))
}

// run runs the commands in a part of a page and returns what they print.
func (s *pageSite) run(name, text string) string {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), 3*time.Minute)
	defer cancel()
	script := docs.Commands(text, s.replace...)
	if !strings.Contains(script, "baton ") {
		s.Fatalf("%s has no commands", name)
	}
	var out bytes.Buffer
	cmd := s.shell(ctx, "set -x\n. ./env-1\n"+script)
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Run(); err != nil {
		s.Fatalf("%s: %v\n%s", name, err, out.String())
	}
	return out.String()
}

// loseISR leaves orders-0 without an in-sync replica: 2 was the last one, and 3 and 1 lack records.
func (s *pageSite) loseISR() {
	s.Helper()
	stop := func(id int32, isr string) {
		s.Helper()
		_, err := s.brokers[id-1].Stop(s.Context())
		s.must(err)
		s.await(isr)
		s.write("orders", 10)
	}
	s.await("2 [2 3 1]")
	stop(3, "2 [2 1]")
	stop(1, "2 [2]")
	s.must(s.brokers[1].Crash(simbroker.CrashOptions{}))
	s.await("-1 [2]")
	s.must(s.brokers[0].Start(s.Context()))
	s.must(s.brokers[2].Start(s.Context()))
	s.eventually("logs of 3 and 1", func() error {
		out, err := s.shell(s.Context(), ". ./env-1; baton elect unclean orders-0 --candidate longest --dry-run -o json").Output()
		var m admin.Measurement
		if err = firstError(json.Unmarshal(out, &m), err); err == nil && m.Leader != 1 {
			err = fmt.Errorf("chosen: %d", m.Leader)
		}
		return err
	})
}

// await waits for the leader and the ISR of orders-0.
func (s *pageSite) await(want string) {
	s.Helper()
	s.eventually(want, func() error {
		out, err := s.shell(s.Context(), ". ./env-1; baton explain orders-0 -o json").Output()
		var e explain.Explanation
		if err = firstError(err, json.Unmarshal(out, &e)); err == nil && fmt.Sprint(e.Leader, e.ISR) != want {
			err = fmt.Errorf("orders-0: %d %d", e.Leader, e.ISR)
		}
		return err
	})
}

// create makes a topic with these replicas of its partitions.
func (s *pageSite) create(name string, partitions ...[]int32) {
	s.Helper()
	topic := kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = name, -1, -1
	for i, replicas := range partitions {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: replicas})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics, req.TimeoutMillis = append(req.Topics, topic), 30_000
	client := s.client()
	defer client.Close()
	s.eventually("topic", func() error {
		resp, err := req.RequestWith(s.Context(), client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
	})
}

// write sends records to partition 0.
func (s *pageSite) write(topic string, n int) {
	s.Helper()
	client := s.client()
	defer client.Close()
	for i := range n {
		s.must(client.ProduceSync(s.Context(), &kgo.Record{Topic: topic, Value: fmt.Append(nil, i)}).FirstErr())
	}
}

func (s *pageSite) client() *kgo.Client {
	s.Helper()
	var seeds []string
	for _, b := range s.brokers {
		seeds = append(seeds, b.Addr("PLAINTEXT"))
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	s.must(err)
	return client
}

// zooKeeper runs the embedded one.
func (s *pageSite) zooKeeper() (address string) {
	return testcluster.ZooKeeper(s.T, testcluster.AnyPort, simzk.Options{TickTime: 200 * time.Millisecond, MaxSession: 10 * time.Second})
}

func (s *pageSite) eventually(what string, f func() error) {
	s.Helper()
	var err error
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if err = f(); err == nil {
			return
		}
	}
	s.Fatalf("no %s: %v", what, err)
}

func (s *pageSite) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func firstError(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// self is the path of this test binary.
func self(t *testing.T) string {
	path, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

func freeAddress(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close() //nolint:errcheck // only its port counts
	return l.Addr().String()
}
