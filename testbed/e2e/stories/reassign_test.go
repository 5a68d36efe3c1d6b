package stories

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/tier"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// targets are the replicas that partitions of one topic are to have.
type targets map[int32][]int32

// Replicas move under load as with Kafka's own controller, by its own tool, through the API
// and through the legacy znode. A broker that dies holds up its own partitions only; and
// each controller resumes what the other one has started.
func TestReassignment(t *testing.T) {
	tier.Need(t, tier.CI, tier.EachKafka)
	s := begin(t, kafka.Options{Brokers: 4, BrokerSession: 10 * time.Second}, "moved")
	b := s.baton(batonproc.Options{Sets: short()})
	s.leads(b)

	// The whole topic leaves broker 4, with a throttle that the tool sets and removes.
	plan := targets{0: {1, 2, 3}, 1: {2, 3, 1}, 2: {3, 1, 2}, 3: {1, 3, 2}, 4: {2, 1, 3}, 5: {3, 2, 1}}
	file := s.plan("moved", plan)
	contains(t, s.tool(s.cluster.Reassign, 0, "--execute", "--reassignment-json-file", file, "--throttle", "100000000"), "Successfully started partition reassignments for moved-0,moved-1,moved-2,moved-3,moved-4,moved-5")
	s.moved("moved", plan)
	out := s.tool(s.cluster.Reassign, 0, "--verify", "--reassignment-json-file", file)
	contains(t, out, "Reassignment of partition moved-5 is complete") // completed, since 3.0
	// Baton is a node, and has no throttle.
	if got, want := clearedBrokers(out), []string{"1", "2", id(b.ID()), "3", "4"}; !slices.Equal(got, want) {
		t.Errorf("throttles are taken from %v, want %v:\n%s", got, want, out)
	}
	contains(t, out, "Clearing topic-level throttles on topic moved")
	s.noLogs(4, "moved")
	s.must(s.cluster.WaitISRFull(s.ctx, "moved"))

	// Broker 4 is to take part, and dies.
	busy := targets{0: {4, 1, 2}, 1: {4, 2, 3}, 2: {3, 4, 1}}
	s.stuck(b.Addr(), 4, busy)
	contains(t, s.tool(s.cluster.Reassign, 0, "--list"), "moved-0: replicas: 4,1,2,3. adding: 4. removing: 3.")
	contains(t, s.tool(s.cluster.Reassign, 1, "--execute", "--reassignment-json-file", file), "Cannot execute because there is an existing partition assignment")
	if got := s.alterAssignments(b.Addr(), targets{0: {1, 2}})[0]; got != "0 " { // instead of what is in progress
		t.Errorf("another target: %s", got)
	}
	// The tool would wait for broker 4 to remove its throttles.
	s.tool(s.cluster.Reassign, 0, "--cancel", "--preserve-throttles", "--reassignment-json-file", s.plan("moved", targets{1: busy[1]}))
	s.moved("moved", targets{0: {1, 2}, 1: {2, 3, 1}})
	if got := s.listed(b.Addr()); fmt.Sprint(got) != "map[2:[3 4 1 2]]" {
		t.Errorf("listed: %v", got)
	}
	refusals := s.reassignRefusals(b.Addr())
	// Unlike Kafka's controller, Baton also refuses the valid partitions of a request that names it as a replica.
	answers := s.alterAssignments(b.Addr(), targets{3: {1, batonproc.FirstID}, 4: {1, 2}})
	for _, n := range []int32{3, 4} {
		contains(t, answers[n], "39 The whole request is refused")
		contains(t, answers[n], "baton replication-factor")
	}
	s.more(50)

	// Kafka's own controller ends what Baton has begun.
	s.cli(b, 0, "handback", "--yes", "--reason", "in the middle of a reassignment")
	holder := s.servingBroker().Addr()
	if own := s.reassignRefusals(holder); !slices.Equal(own, refusals) {
		t.Errorf("Baton refuses with\n%q\nKafka with\n%q", refusals, own)
	}
	s.must(s.cluster.Broker(4).Restart(s.ctx))
	s.moved("moved", targets{2: {3, 4, 1}})

	// Baton ends what Kafka's own controller has begun.
	s.stuck(s.servingBroker().Addr(), 4, targets{3: {3, 4}, 5: {2, 1}})
	s.cli(b, 0, "takeover", "--yes")
	s.leads(b)
	if got := s.listed(b.Addr()); len(got[3]) == 0 {
		t.Errorf("listed: %v", got)
	}
	s.must(s.cluster.Broker(4).Restart(s.ctx))
	s.moved("moved", targets{3: {3, 4}, 5: {2, 1}})
	s.noLogs(3, "moved-5")

	// The legacy znode: garbage stays and is named, what comes after it is done.
	const legacy = "/admin/reassign_partitions"
	garbage := s.spoil(legacy, `{"version":1,"partitions":[{"topic":"moved","partition":4,`)
	s.names(b, garbage)
	_, err := s.cluster.Conn.Set(legacy, []byte(`{"version":1,"partitions":[{"topic":"moved","partition":4,"replicas":[4,1]}]}`), -1)
	s.must(err)
	s.moved("moved", targets{4: {4, 1}})
	s.gone(legacy)
	s.names(b)
	if !kafka.AtLeast(s.cluster.Version(), 3, 0) {
		s.reassignInZooKeeper(targets{0: {2, 4}, 4: {1, 3}})
		s.gone(legacy)
	}
	s.must(s.cluster.WaitISRFull(s.ctx, "moved"))
	h := s.finish()
	s.neverLeaderless(h)
}

// clearedBrokers are the ids whose throttles kafka-reassign-partitions reports as removed, in the order of strings.
func clearedBrokers(out string) []string {
	m := regexp.MustCompile(`(?m)^Clearing broker-level throttles on brokers ([0-9,]+)$`).FindStringSubmatch(out)
	if m == nil {
		return nil
	}
	ids := strings.Split(m[1], ",")
	slices.Sort(ids)
	return ids
}

// reassignInZooKeeper does it with the cluster's own tool, which asks ZooKeeper alone.
func (s *story) reassignInZooKeeper(ts targets) {
	s.Helper()
	file := s.plan("moved", ts)
	for _, action := range []string{"--execute", "--verify"} {
		s.Log(s.tool(s.cluster.ReassignInZooKeeper, 0, action, "--reassignment-json-file", file))
		s.moved("moved", ts)
	}
}

// plan writes a plan as kafka-reassign-partitions reads it.
func (s *story) plan(topic string, ts targets) string {
	s.Helper()
	var parts []map[string]any
	for n := range int32(100) {
		if replicas, ok := ts[n]; ok {
			parts = append(parts, map[string]any{"topic": topic, "partition": n, "replicas": replicas})
		}
	}
	data, err := json.Marshal(map[string]any{"version": 1, "partitions": parts})
	s.must(err)
	f := filepath.Join(s.TempDir(), "plan.json")
	s.must(os.WriteFile(f, data, 0o600))
	return f
}

// moved waits until the assignments are in ZooKeeper and nothing is in progress any more.
func (s *story) moved(topic string, ts targets) {
	s.Helper()
	s.eventually(fmt.Sprintf("%s to be on %v", topic, ts), func(context.Context) (bool, error) {
		a := s.assignment(topic)
		for number, want := range ts {
			// A cancelled reassignment keeps the replicas, not their order.
			if n := fmt.Sprint(number); ordered(a.Partitions[n]) != ordered(want) || a.Reassigning(n) {
				return false, fmt.Errorf("it is %+v", a)
			}
		}
		return true, nil
	})
}

// ordered is a set of brokers as text.
func ordered[T cmp.Ordered](brokers []T) string {
	return fmt.Sprint(slices.Sorted(slices.Values(brokers)))
}

// stuck starts reassignments that cannot end, because a broker in the target stands still
// when they start and is killed then.
func (s *story) stuck(addr string, broker int, ts targets) {
	s.Helper()
	s.must(s.cluster.Broker(broker).Pause())
	for n, code := range s.alterAssignments(addr, ts) {
		if !strings.HasPrefix(code, "0 ") {
			s.Fatalf("moved-%d: %s", n, code)
		}
	}
	s.must(s.cluster.Broker(broker).Kill())
	s.must(s.cluster.Broker(broker).WaitGone(s.ctx))
}

// reassignment returns the request that moves a topic's partitions, in the order of their numbers; nil cancels.
func reassignment(topic string, ts targets) *kmsg.AlterPartitionAssignmentsRequest {
	t := kmsg.AlterPartitionAssignmentsRequestTopic{Topic: topic}
	for _, n := range slices.Sorted(maps.Keys(ts)) {
		t.Partitions = append(t.Partitions, kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: n, Replicas: ts[n]})
	}
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.Topics = append(req.Topics, t)
	return req
}

// alterAssignments asks a controller for reassignments of the topic moved. It returns codes and messages.
func (s *story) alterAssignments(addr string, ts targets) map[int32]string {
	s.Helper()
	resp, err := at[*kmsg.AlterPartitionAssignmentsResponse](s.ctx, addr, reassignment("moved", ts))
	s.must(err)
	if resp.ErrorCode != 0 || len(resp.Topics) != 1 {
		s.Fatalf("%+v", resp)
	}
	out := map[int32]string{}
	for _, p := range resp.Topics[0].Partitions {
		message := ""
		if p.ErrorMessage != nil {
			message = *p.ErrorMessage
		}
		out[p.Partition] = fmt.Sprintf("%d %s", p.ErrorCode, message)
	}
	return out
}

// reassignRefusals are a controller's error messages for requests that it rejects; the order of a Scala set means nothing.
func (s *story) reassignRefusals(addr string) []string {
	s.Helper()
	set := regexp.MustCompile(`(Set|HashSet|ArrayBuffer|Buffer|List|Vector)\([^)]*\)`)
	var out []string
	for _, bad := range []targets{{3: {}}, {3: {1, 1}}, {3: {1, -2}}, {3: {1, 77}}, {3: nil}, {77: {1, 2}}, {77: nil}} {
		for n, text := range s.alterAssignments(addr, bad) {
			if !kafka.AtLeast(s.cluster.Version(), 2, 8) { // which said nothing but that it was invalid
				text, _, _ = strings.Cut(text, " ")
			}
			text = set.ReplaceAllStringFunc(text, func(m string) string {
				kind, list, _ := strings.Cut(strings.TrimSuffix(m, ")"), "(")
				ids := strings.Split(list, ", ")
				slices.Sort(ids)
				return kind + "(" + strings.Join(ids, ", ") + ")"
			})
			out = append(out, fmt.Sprintf("%d: %s", n, text))
		}
	}
	return out
}

// listed is what a controller lists as in progress.
func (s *story) listed(addr string) map[int32][]int32 {
	s.Helper()
	resp, err := at[*kmsg.ListPartitionReassignmentsResponse](s.ctx, addr, kmsg.NewPtrListPartitionReassignmentsRequest())
	s.must(err)
	out := map[int32][]int32{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			out[p.Partition] = p.Replicas
		}
	}
	return out
}

// noLogs waits until a broker has no log of that prefix; one that is being deleted has another name.
func (s *story) noLogs(broker int, prefix string) {
	s.Helper()
	s.eventually(fmt.Sprintf("broker %d to have no log of %s", broker, prefix), func(context.Context) (bool, error) {
		for _, dir := range s.cluster.Broker(broker).DataDirs() {
			found, err := filepath.Glob(filepath.Join(dir, prefix+"*"))
			if err != nil {
				return false, err
			}
			for _, f := range found {
				if !strings.HasSuffix(f, "-delete") {
					return false, fmt.Errorf("%s is there", f)
				}
			}
		}
		return true, nil
	})
}
