package stories

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/javatools"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/normal"
	"baton/testbed/kit/tier"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// toolSide is one of two clusters that the same script is played on.
type toolSide struct {
	*story
	who    string
	jvm    *javatools.JVM
	baton  *batonproc.Baton // nil under Kafka's own controller
	normal normal.Cluster
	dir    string // of the script's files
}

// Kafka's tools print the same output under Baton as under Kafka's own controller, except for what package normal
// names: the scripts in testdata/tools, step by step on two clusters of the same shape.
func TestSameTools(t *testing.T) {
	tier.Need(t, tier.Release)
	kafkas, batons := twoSides(t, kafka.Options{Racks: []string{"a", "b", "c"}})
	playTools(t, &toolPlay{T: t, sides: []*toolSide{kafkas, batons}, kcat: kafka.RequireKcat(t)}, "testdata/tools/*.txt")
}

func playTools(t *testing.T, p *toolPlay, scripts string) {
	t.Helper()
	files, err := filepath.Glob(scripts)
	if err != nil || len(files) == 0 {
		t.Fatalf("no scripts: %v", err)
	}
	transcript, err := os.Create(filepath.Join(p.sides[0].cluster.LogDir(), "transcript.log"))
	p.sides[0].must(err)
	t.Cleanup(func() { _ = transcript.Close() })
	p.transcript = transcript
	for _, f := range files {
		steps, start := readToolScript(t, f), time.Now()
		before := p.compared
		t.Run(strings.TrimSuffix(filepath.Base(f), ".txt"), func(t *testing.T) { p.on(t).play(filepath.Base(f), steps) })
		t.Logf("%s: %d commands compared in %v", f, p.compared-before, time.Since(start).Round(time.Second))
	}
}

func twoSides(t *testing.T, o kafka.Options) (kafkas, batons *toolSide) {
	t.Helper()
	if kafka.SelectedVersion() != kafka.DefaultVersion {
		tier.Unable(t, "the scripts are written for the tools of Kafka %s", kafka.DefaultVersion)
	}
	o.Overrides = map[string]string{"controlled.shutdown.retry.backoff.ms": "100", "replica.fetch.max.bytes": "100000"}
	kafkas, batons = &toolSide{who: "Kafka"}, &toolSide{who: "Baton"}
	kafkas.story, batons.story, batons.baton = twoStories(t, 10*time.Minute, o, nil)
	for _, side := range []*toolSide{kafkas, batons} {
		side.jvm, side.dir = javatools.New(t, kafka.DefaultVersion), t.TempDir()
		side.names()
	}
	return kafkas, batons
}

func (s *toolSide) names() {
	s.normal.Names = map[string]string{s.dir: "FILES"}
	for _, b := range s.cluster.Brokers {
		s.normal.Brokers = append(s.normal.Brokers, b.ID())
		for _, l := range s.cluster.Listeners() {
			s.normal.Names[b.Addr(l)] = fmt.Sprintf("broker-%d:port", b.ID())
		}
		s.normal.Names[b.DataDirs()[0]] = fmt.Sprintf("broker-%d/data", b.ID())
	}
	if s.baton != nil {
		s.normal.Baton = s.baton.ID()
		for _, l := range s.cluster.Listeners() {
			s.normal.Names[s.baton.Addr(l)] = "baton:port"
		}
	}
	for _, addr := range s.cluster.ZooKeeper.Addrs() {
		s.normal.Names[addr] = "zookeeper:port"
	}
	var err error
	s.normal.ID, err = s.cluster.ClusterID()
	s.must(err)
}

// toolPlay plays scripts on both sides.
type toolPlay struct {
	*testing.T
	sides      []*toolSide
	kcat       string
	turns      int // how often a command runs that changes nothing, so that brokers and Baton get requests; 0 is once
	compared   int
	transcript io.Writer
}

func (p *toolPlay) on(t *testing.T) *toolPlay {
	p.T = t
	for _, s := range p.sides {
		s.story = s.story.on(t)
	}
	return p
}

// each does the same on both sides at once.
func (p *toolPlay) each(sides []*toolSide, do func(*toolSide) error) {
	p.Helper()
	errs := make([]error, len(sides))
	var wg sync.WaitGroup
	for i, s := range sides {
		wg.Go(func() { errs[i] = do(s) })
	}
	wg.Wait()
	for i, err := range errs {
		if err != nil {
			p.Fatalf("under %s's controller: %v", sides[i].who, err)
		}
	}
}

func (p *toolPlay) play(file string, steps []*toolStep) {
	for _, st := range steps {
		if st.tool() {
			for st.turn = range max(1, p.turns) {
				p.compare(file, st)
				if st.changes() && !st.fails {
					break
				}
			}
			if st.words[0] == "kafka-acls" && st.changes() && !st.fails {
				p.each(p.sides, (*toolSide).aclsSettled)
			}
			continue
		}
		p.each(p.sides, func(s *toolSide) error {
			if err := s.do(st); err != nil {
				return fmt.Errorf("%s:%d: %v: %w", file, st.line, st, err)
			}
			return nil
		})
	}
}

// compare runs a tool on both sides.
func (p *toolPlay) compare(file string, st *toolStep) {
	p.Helper()
	what := fmt.Sprintf("%s:%d: %v", file, st.line, st)
	said := map[*toolSide]string{}
	var mu sync.Mutex
	sides := p.sides
	if st.batons {
		sides = sides[1:]
	}
	once := func() {
		p.each(sides, func(s *toolSide) error {
			if err := s.settled(); err != nil {
				return fmt.Errorf("before %s: %w", what, err)
			}
			start := time.Now()
			r, err := p.run(s, st)
			if err != nil {
				return fmt.Errorf("%s: %w", what, err)
			}
			mu.Lock()
			defer mu.Unlock()
			said[s] = fmt.Sprintf("exit %d\n%s%s", r.ExitCode, s.normal.Output(st.words[0], st.marks, r.Stdout),
				section("stderr", s.normal.Output(st.words[0], st.marks, r.Stderr)))
			p.record("%s, %s, %v\nexit %d\n%s%s", what, s.who, time.Since(start).Round(time.Millisecond), r.ExitCode, r.Stdout, section("stderr", r.Stderr))
			return nil
		})
	}
	once()
	for end := time.Now().Add(10 * time.Second); st.until && p.wrong(st, said) != "" && time.Now().Before(end); once() {
	}
	p.compared += len(sides) - 1
	if wrong := p.wrong(st, said); wrong != "" {
		p.Errorf("%s\n%s", what, wrong)
	}
}

// record keeps everything that the tools said, as they said it, beside the logs of the processes.
func (p *toolPlay) record(format string, args ...any) {
	_, err := fmt.Fprintf(p.transcript, format+"\n", args...)
	if err != nil {
		p.Error(err)
	}
}

// wrong returns what is wrong, or an empty text.
func (p *toolPlay) wrong(st *toolStep, said map[*toolSide]string) string {
	kafkas, batons := said[p.sides[0]], said[p.sides[1]]
	if kafkas != batons && !st.batons {
		return "- under Kafka's controller, + under Baton:\n" + normal.Diff(kafkas, batons)
	}
	if failed := !strings.HasPrefix(batons, "exit 0\n"); failed != st.fails {
		return fmt.Sprintf("fails: %v, expected %v:\n%s", failed, st.fails, batons)
	}
	for _, part := range st.contains {
		if !strings.Contains(batons, part) {
			return fmt.Sprintf("expected %q in:\n%s", part, batons)
		}
	}
	return ""
}

func section(name, text string) string {
	if text == "" {
		return ""
	}
	return name + ":\n" + text
}

// toolLimit is how long one tool may take: some retry for a minute.
const toolLimit = 90 * time.Second

func (p *toolPlay) run(s *toolSide, st *toolStep) (kafka.ToolResult, error) {
	name, args := st.words[0], slices.Clone(st.words[1:])
	for i, a := range args {
		args[i] = s.argument(a)
	}
	listener := s.cluster.Listeners()[0]
	if st.alice {
		listener = alice
	}
	addr := s.cluster.Broker(1).Addr(listener) // the one that is never stopped
	if s.baton != nil && (st.line+st.turn)%2 == 1 {
		addr = s.baton.Addr(listener)
	}
	ctx, cancel := context.WithTimeout(s.ctx, toolLimit)
	defer cancel()
	switch name {
	case "kcat":
		return runKcatTool(ctx, p.kcat, st.input, append([]string{"-b", addr}, args...)...)
	case "kafka-cluster":
		args = append(args, "--bootstrap-server", addr)
	case "kafka-producer-perf-test":
		args = append(args, "--producer-props", "bootstrap.servers="+addr)
	default:
		args = append([]string{"--bootstrap-server", addr}, args...)
	}
	class, ok := javatools.Classes[name]
	if !ok {
		return kafka.ToolResult{}, fmt.Errorf("unknown tool %s", name)
	}
	if strings.HasPrefix(name, "kafka-verifiable-") {
		// They end their JVM, and print what matters while it ends.
		return s.cluster.ToolStdin(ctx, strings.NewReader(st.input), class, args...)
	}
	return s.jvm.Run(toolLimit, st.input, class, args...)
}

// argument fills in @FILE and $ID(topic).
func (s *toolSide) argument(a string) string {
	if name, ok := strings.CutPrefix(a, "@"); ok {
		return filepath.Join(s.dir, name)
	}
	if topic, ok := strings.CutPrefix(a, "$ID("); ok {
		return s.assignment(strings.TrimSuffix(topic, ")")).TopicID
	}
	return a
}

// do makes a step that is not a tool's.
func (s *toolSide) do(st *toolStep) error {
	args := st.words[1:]
	switch st.words[0] {
	case "file":
		return os.WriteFile(filepath.Join(s.dir, args[0]), []byte(st.input), 0o600)
	case "fill":
		n, err1 := strconv.Atoi(args[0])
		length, err2 := strconv.Atoi(args[1])
		if err := cmp.Or(err1, err2); err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(s.dir, args[2]), []byte(strings.Repeat(strings.Repeat("x", length)+"\n", n)), 0o600)
	case "stop", "start":
		n, err := strconv.Atoi(args[0])
		if err != nil {
			return err
		}
		b := s.cluster.Broker(n)
		if st.words[0] == "stop" {
			return b.Terminate(s.ctx)
		}
		return cmp.Or(b.Start(), b.WaitRegistered(s.ctx))
	default:
		return s.wait(args)
	}
}

// wait waits for what ZooKeeper holds.
func (s *toolSide) wait(args []string) error {
	ctx, cancel := context.WithTimeout(s.ctx, time.Minute)
	defer cancel()
	kind, names, want := args[0], args[1:], ""
	if kind == "isr" || kind == "led" {
		names, want = args[1:2], args[2]
	}
	return kafka.Eventually(ctx, strings.Join(args, " "), func(context.Context) (bool, error) {
		if kind == "reassigned" {
			return s.reassigned(names)
		}
		for _, name := range names {
			if ok, err := s.has(kind, name, want); !ok {
				return false, err
			}
		}
		return true, nil
	})
}

// reassigned reports whether none of the named topics and partitions is being reassigned; without names, none at all.
func (s *toolSide) reassigned(names []string) (bool, error) {
	topics, _, err := s.cluster.Conn.Children("/brokers/topics")
	for _, topic := range topics {
		a, err := s.cluster.Assignment(topic)
		if err != nil {
			return false, err
		}
		for n := range a.Partitions {
			if a.Reassigning(n) && (len(names) == 0 || slices.Contains(names, topic) || slices.Contains(names, topic+"-"+n)) {
				return false, fmt.Errorf("%s-%s is being reassigned", topic, n)
			}
		}
	}
	return err == nil, err
}

// has reports whether a topic or a partition meets a condition of a script.
func (s *toolSide) has(kind, name, want string) (bool, error) {
	if kind == "gone" {
		topic, _, err := s.cluster.Conn.Exists("/brokers/topics/" + name)
		marker, _, err2 := s.cluster.Conn.Exists("/admin/delete_topics/" + name)
		err = errors.Join(err, err2)
		return !topic && !marker && err == nil, err
	}
	at := strings.LastIndex(name, "-")
	topic, n := name[:at], name[at+1:]
	st, err := s.cluster.State(topic, n)
	a, err2 := s.cluster.Assignment(topic)
	if err := errors.Join(err, err2); err != nil {
		return false, err
	}
	ok, known := map[string]bool{
		"isr":        strings.Trim(strings.ReplaceAll(fmt.Sprint(st.ISR), " ", ","), "[]") == want,
		"led":        strconv.Itoa(st.Leader) == want,
		"leaderless": st.Leader == -1,
		"isr-full":   st.Leader >= 0 && len(st.ISR) == len(a.Partitions[n]),
	}[kind]
	if !known {
		return false, fmt.Errorf("%w: unknown condition %q", kafka.ErrHopeless, kind)
	}
	return ok, fmt.Errorf("%s is %+v", name, st)
}

// settled waits until every node's metadata matches ZooKeeper: a controller answers a tool before the
// last broker has received the change.
func (s *toolSide) settled() error {
	ctx, cancel := context.WithTimeout(s.ctx, 30*time.Second)
	defer cancel()
	nodes := map[int]string{}
	for _, b := range s.cluster.Brokers {
		if b.Running() {
			nodes[b.ID()] = b.Addr()
		}
	}
	brokers := len(nodes)
	if s.baton != nil {
		nodes[s.baton.ID()] = s.baton.Addr()
	}
	return kafka.Eventually(ctx, "every node to know what ZooKeeper holds", func(ctx context.Context) (bool, error) {
		held, err := s.held()
		if err != nil {
			return false, err
		}
		for id, addr := range nodes {
			m, err := metadata(ctx, addr)
			if err != nil {
				return false, err
			}
			if live := len(m.Brokers); live != len(nodes) || brokers == 0 {
				return false, fmt.Errorf("%d knows %d nodes of %d", id, live, len(nodes))
			}
			if known := known(m); !maps.Equal(known, held) {
				return false, fmt.Errorf("%d knows %v, ZooKeeper holds %v", id, known, held)
			}
		}
		return true, nil
	})
}

// known is the leadership and the ISR of each partition that a node knows of.
func known(m *kmsg.MetadataResponse) map[string]string {
	out := map[string]string{}
	for _, t := range m.Topics {
		for _, p := range t.Partitions {
			isr := slices.Sorted(slices.Values(p.ISR))
			out[fmt.Sprintf("%s-%d", *t.Topic, p.Partition)] = fmt.Sprintf("leader %d in %d of %v", p.Leader, p.LeaderEpoch, isr)
		}
	}
	return out
}

// held is the same in ZooKeeper; brokers forget a topic when its deletion begins.
func (s *toolSide) held() (map[string]string, error) {
	out := map[string]string{}
	topics, _, err := s.cluster.Conn.Children("/brokers/topics")
	if err != nil {
		return nil, err
	}
	for _, topic := range topics {
		if going, _, err := s.cluster.Conn.Exists("/admin/delete_topics/" + topic); err != nil || going {
			if err != nil {
				return nil, err
			}
			continue
		}
		partitions, _, err := s.cluster.Conn.Children("/brokers/topics/" + topic + "/partitions")
		if errors.Is(err, zk.ErrNoNode) {
			continue // it has no leader and is in no metadata
		}
		if err != nil {
			return nil, fmt.Errorf("partitions of %s: %w", topic, err)
		}
		for _, n := range partitions {
			st, err := s.cluster.State(topic, n)
			if err != nil {
				return nil, err
			}
			slices.Sort(st.ISR)
			out[topic+"-"+n] = fmt.Sprintf("leader %d in %d of %v", st.Leader, st.LeaderEpoch, st.ISR)
		}
	}
	return out, nil
}
