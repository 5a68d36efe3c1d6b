package stories

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/config"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/history"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"
)

// TestFromAddress: under Kafka's controller, each command that only reads answers from an address and writes nothing.
func TestFromAddress(t *testing.T) {
	s := begin(t, kafka.Options{Version: newest, Brokers: 2, DataBytes: 1, Protocol: kafka.SASLSSL, Authorizer: true,
		BrokerSession: time.Minute, Overrides: map[string]string{"num.partitions": "7"}})
	seed := s.cluster.Broker(1).Addr(kafka.Client)
	contains(t, s.withoutBaton(5, "status", "--bootstrap-server", seed).Stderr, "set --command-config")
	s.fromAddress(seed, "--command-config", kafka.ClientFile(seed))
}

func TestFromAddressOfTheOldestKafka(t *testing.T) {
	tier.Need(t, tier.Release)
	s := begin(t, kafka.Options{Version: oldest, Brokers: 2, Chroot: "/kafka",
		BrokerSession: time.Minute, Overrides: map[string]string{"num.partitions": "7"}})
	s.fromAddress(s.cluster.Seeds()[0])
}

// withoutBaton runs a command on a host without a Baton, and fails the test unless it exits with want.
func (s *story) withoutBaton(want int, args ...string) batonproc.Result {
	s.Helper()
	r, err := batonproc.RunWith(s.ctx, []string{"TMPDIR=" + s.TempDir()}, s.binary(), args...)
	if err != nil || r.ExitCode != want {
		s.Errorf("%v: exit %d, want %d (%v)\n%s%s", args, r.ExitCode, want, err, r.Stdout, r.Stderr)
	}
	return r
}

func (s *story) fromAddress(seed string, login ...string) {
	s.must(s.cluster.CreateTopic(s.ctx, "orders", 2, 2))
	s.must(s.cluster.CreateTopicOn(s.ctx, "skewed", slices.Repeat([][]int32{{1}}, 8)...))
	s.must(s.cluster.WaitISRFull(s.ctx, "orders", "skewed"))
	ask := func(line string) batonproc.Result {
		return s.withoutBaton(0, slices.Concat(strings.Fields(line), []string{"--bootstrap-server", seed}, login)...)
	}
	s.eventually("the brokers' logs", func(context.Context) (bool, error) {
		var d struct {
			Topics []struct{ Partitions []struct{ Sizes []int64 } }
		}
		err := json.Unmarshal([]byte(ask("snapshot").Stdout), &d)
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				if len(p.Sizes) == 0 || slices.Contains(p.Sizes, -1) {
					return false, nil
				}
			}
		}
		return true, err
	})
	writes := func() int {
		h, err := history.Read(s.cluster)
		s.must(err)
		return h.Writes
	}
	before := writes()
	for _, c := range [][2]string{
		{"status", "All is well"}, {"check", "2 registered: 1, 2"}, {"load", "LOG DIRECTORIES"}, {"partitions", "offline: 0"},
		{"explain orders-0", "min.insync.replicas"}, {"whatif --fail 1", "skewed-7"}, {"can-stop 2", "broker 2 can be stopped"},
		{"restart-order", "STEP"}, {"snapshot", `"name":"skewed"`}, {"topics", "skewed"}, {"partitions --topic skewed --all", "skewed-7"},
		{"balance --dry-run", "skewed-"}, {"repair --dry-run", ""},
		{"replication-factor skewed 2 --dry-run", "skewed-7"}, {"config init", "\nnode.id=2000001\n"},
	} {
		for _, address := range [][]string{{"--zookeeper", s.cluster.ConnectString()}, {"--bootstrap-server", seed}} {
			r := s.withoutBaton(0, slices.Concat(strings.Fields(c[0]), address, login)...)
			if !strings.Contains(r.Stdout, c[1]) || strings.Contains(r.Stderr, "warning") {
				s.Errorf("%s %s: expected %q, and no warning:\n%s%s", c[0], address[0], c[1], r.Stdout, r.Stderr)
			}
		}
	}
	plan, settings := ask("balance -o kafka").Stdout, ask("config init").Stdout
	if n := writes() - before; n != 0 || before == 0 {
		s.Errorf("ZooKeeper had %d writes, and the commands have added %d", before, n)
	}
	s.Log(settings)
	report := s.withoutBaton(0, "check", "--config", s.filledIn(settings))
	if s.Log(report.Stdout, report.Stderr); !strings.Contains(report.Stdout, " 0 warnings, 0 failures") {
		s.Error("`check` objects to the file of `config init`")
	}

	file := filepath.Join(s.TempDir(), "moves.json")
	s.must(os.WriteFile(file, []byte(plan), 0o600))
	s.tool(s.cluster.Reassign, 0, "--execute", "--reassignment-json-file", file)
	var moves struct {
		Partitions []struct {
			Topic     string
			Partition int
			Replicas  []int
		}
	}
	if s.must(json.Unmarshal([]byte(plan), &moves)); len(moves.Partitions) == 0 {
		s.Fatalf("the plan is empty: %s", plan)
	}
	for _, m := range moves.Partitions {
		s.eventually("the move of a partition of "+m.Topic, func(context.Context) (bool, error) {
			a, err := s.cluster.Assignment(m.Topic)
			return slices.Equal(a.Partitions[id(m.Partition)], m.Replicas), err
		})
	}
}

// filledIn does what the comments in the file of `config init` say, with the values of broker 1. It returns the path of the result.
func (s *story) filledIn(settings string) string {
	s.Helper()
	text, err := os.ReadFile(s.cluster.Broker(1).PropertiesPath())
	s.must(err)
	known, err := config.ParseProperties(strings.NewReader(string(text)), "server.properties")
	s.must(err)
	lines := strings.Split(strings.ReplaceAll(settings, "<host>", "127.0.0.1"), "\n")
	for _, p := range known {
		if config.IsSecret(p.Key) && strings.Contains(settings, p.Value) {
			s.Errorf("the file has the value of %s", p.Key)
		}
		if i := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, p.Key+"=<") }); i > 0 {
			contains(s.T, lines[i-1], "# FILL IN")
			lines[i] = p.Key + "=" + p.Value
		}
	}
	file := filepath.Join(s.TempDir(), "baton.properties")
	s.must(os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600))
	return file
}
