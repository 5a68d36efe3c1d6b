package stories

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/analysis/snapshot"
	"baton/analysis/usage"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
	"baton/testbed/kit/tier"
)

// A Baton that only watches measures three brokers with uneven data and steady producers. Kafka's own tool and controller carry out its
// proposals. TestObserveUntilTakeover has the short form.
func TestLoadAndProposals(t *testing.T) {
	tier.Need(t, tier.Release, tier.EachKafka, tier.Soak) // a release runs it on the oldest Kafka
	s := begin(t, kafka.Options{DataBytes: 1e9, Overrides: map[string]string{"min.insync.replicas": "1"}})
	s.must(s.cluster.CreateTopicOn(s.ctx, "clicks", slices.Repeat([][]int32{{1}}, 6)...))
	s.must(s.cluster.CreateTopicOn(s.ctx, "orders", slices.Repeat([][]int32{{1, 2}}, 6)...))
	for n, megabytes := range []int{30, 25, 20, 20, 15, 10} {
		s.writeBytes("clicks", int32(n), megabytes*1e6)
		s.writeBytes("orders", int32(n), 7e6)
	}
	b := s.baton(batonproc.Options{Mode: "observe", Sets: map[string]string{"load.interval.ms": "10000"}})
	s.must(b.WaitStandby(s.ctx))
	s.sizesAgree(b, 200e6)

	// The producers write values of 4 kB, so that the headers of records and batches add less than 3 %.
	const valueSize = 4000
	perSecond := map[string]int{"clicks": 30, "orders": 12}
	var producers []*load.Producer
	for topic, rate := range perSecond {
		p, err := load.Start(load.Options{Seeds: s.cluster.Seeds(), Targets: load.Partitions(topic, 6), Rate: rate, Size: valueSize,
			Client: []kgo.Opt{kgo.ProducerBatchCompression(kgo.NoCompression())}})
		s.must(err)
		s.must(p.WaitMore(s.ctx, rate))
		producers = append(producers, p)
	}
	s.must(b.Restart(s.ctx)) // the mean must not include the time before the producers started
	s.must(b.WaitStandby(s.ctx))
	var r usage.Report
	for _, observed := range []time.Duration{40 * time.Second, 80 * time.Second, 2 * time.Minute} {
		r = s.loadOf(b, fmt.Sprint("traffic of ", observed), func(r *usage.Report) bool { return r.Measured.Sub(r.Since) >= observed })
	}
	for _, p := range r.Partitions {
		ratio := float64(p.BytesIn) / float64(perSecond[p.Topic]*valueSize/6)
		if t.Logf("%s-%d: %.3f of the producer's rate", p.Topic, p.Partition, ratio); math.Abs(ratio-1) > 0.1 {
			t.Errorf("%s-%d gets %d bytes a second, which is %.2f of the producer's rate", p.Topic, p.Partition, p.BytesIn, ratio)
		}
	}
	if len(r.Partitions) != 12 {
		t.Errorf("the report has %d partitions", len(r.Partitions))
	}
	t.Logf("$ baton load\n%s", s.cli(b, 0, "load"))

	s.carryOut(b, "balance")
	s.carryOut(b, "empty-broker", "3")
	s.carryOut(b, "replication-factor", "clicks", "2")
	for _, p := range producers {
		written, err := p.Stop(s.ctx)
		s.must(err)
		report, err := load.VerifyWith(s.ctx, kafka.ClientOptions(s.cluster.Seeds()...), written)
		s.must(err)
		s.must(report.Err())
	}
	contains(t, s.cli(b, 0, "status"), "watching until `baton takeover`")
}

// writeBytes adds about so many bytes to a partition.
func (s *story) writeBytes(topic string, partition int32, bytes int) {
	s.Helper()
	const valueSize = 250_000
	client, err := kgo.NewClient(append(kafka.ClientOptions(s.cluster.Seeds()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())...)
	s.must(err)
	defer client.Close()
	records, value := make([]*kgo.Record, bytes/valueSize), make([]byte, valueSize)
	for i := range records {
		records[i] = &kgo.Record{Topic: topic, Partition: partition, Value: value}
	}
	s.must(client.ProduceSync(s.ctx, records...).FirstErr())
}

// loadOf waits until the load that a Baton reports is in a state.
func (s *story) loadOf(b *batonproc.Baton, what string, ok func(*usage.Report) bool) (r usage.Report) {
	s.Helper()
	s.awaitJSON(b, "/api/v1/load", what, func(body []byte) (bool, error) {
		r = usage.Report{}
		err := json.Unmarshal(body, &r)
		return err == nil && len(r.Brokers) > 0 && ok(&r), err
	})
	return r
}

// snapshotOf waits until the snapshot of a Baton has a load, and is in a state.
func (s *story) snapshotOf(b *batonproc.Baton, what string, ok func(*snapshot.Document) bool) {
	s.Helper()
	s.awaitJSON(b, "/api/v1/snapshot", what, func(body []byte) (bool, error) {
		d := &snapshot.Document{}
		err := json.Unmarshal(body, d)
		return err == nil && d.Load != nil && ok(d), err
	})
}

// awaitJSON waits for longer than the default load.interval.ms.
func (s *story) awaitJSON(b *batonproc.Baton, path, what string, ok func(body []byte) (bool, error)) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, 3*awhile)
	defer cancel()
	s.must(kafka.Eventually(ctx, what, func(ctx context.Context) (done bool, err error) {
		_, body, err := b.Get(ctx, path)
		if err == nil {
			done, err = ok([]byte(body))
		}
		return done, fmt.Errorf("%s: %v", body, err)
	}))
}

// sizesAgree waits until a Baton has the size of each replica that kafka-log-dirs prints. Together they have at least some bytes.
func (s *story) sizesAgree(b *batonproc.Baton, least int64) {
	s.Helper()
	var theirs map[string]int64 // by replica
	s.eventually("the followers to have all records", func(context.Context) (bool, error) {
		theirs = s.logDirs()
		var total int64
		for _, size := range theirs {
			total += size
		}
		return total >= least, fmt.Errorf("%d bytes", total)
	})
	s.snapshotOf(b, fmt.Sprint("the sizes ", theirs), func(d *snapshot.Document) bool {
		replicas := 0
		for t, p := range d.AllPartitions() {
			for i, broker := range p.Replicas {
				if replicas++; p.Size(i) != theirs[fmt.Sprintf("%s-%d@%d", t.Name, p.Number, broker)] {
					return false
				}
			}
		}
		return replicas == len(theirs)
	})
}

// logDirs returns the sizes that kafka-log-dirs prints.
func (s *story) logDirs() map[string]int64 {
	s.Helper()
	out := s.tool(s.cluster.LogDirs, 0, "--describe")
	var described struct {
		Brokers []struct {
			Broker  int
			LogDirs []struct {
				Partitions []struct {
					Partition string
					Size      int64
				}
			}
		}
	}
	s.must(json.NewDecoder(strings.NewReader(out[max(strings.Index(out, "{"), 0):])).Decode(&described))
	sizes := map[string]int64{}
	for _, broker := range described.Brokers {
		for _, dir := range broker.LogDirs {
			for _, p := range dir.Partitions {
				sizes[fmt.Sprint(p.Partition, "@", broker.Broker)] = p.Size
			}
		}
	}
	return sizes
}

// move is an entry in the file for kafka-reassign-partitions.
type move struct {
	Topic     string   `json:"topic"`
	Partition int32    `json:"partition"`
	Replicas  []int32  `json:"replicas"`
	LogDirs   []string `json:"log_dirs,omitempty"`
}

// proposed returns the file that a command prints, and its entries.
func (s *story) proposed(b *batonproc.Baton, verb string, args ...string) (text string, moves []move) {
	s.Helper()
	r, err := b.CLI(s.ctx, verb, append(slices.Clone(args), "-o", "kafka")...)
	if err != nil || r.ExitCode != 0 {
		s.Fatalf("%s %v: exit %d (%v)\n%s", verb, args, r.ExitCode, err, r.Stderr)
	}
	var file struct{ Partitions []move }
	s.must(json.Unmarshal([]byte(r.Stdout), &file))
	return r.Stdout, file.Partitions
}

// carryOut gives the proposal of a command to kafka-reassign-partitions, and checks that the next one is empty.
func (s *story) carryOut(b *batonproc.Baton, verb string, args ...string) {
	s.Helper()
	s.Logf("$ baton %s %s\n%s", verb, strings.Join(args, " "), s.cli(b, 0, verb, args...))
	text, moves := s.proposed(b, verb, args...)
	if len(moves) == 0 {
		s.Fatalf("%s proposes nothing", verb)
	}
	file := filepath.Join(s.TempDir(), "moves.json")
	s.must(os.WriteFile(file, []byte(text), 0o600))
	s.tool(s.cluster.Reassign, 0, "--reassignment-json-file", file, "--execute", "--throttle", "30000000")
	var ended time.Time
	s.snapshotOf(b, "the end of the reassignments", func(d *snapshot.Document) bool {
		ended = d.Taken
		return !slices.ContainsFunc(moves, func(m move) bool {
			p := d.Topic(m.Topic).Partition(m.Partition)
			return !slices.Equal(p.Replicas, m.Replicas) || len(p.ISR) != len(p.Replicas)
		})
	})
	s.loadOf(b, "the throttles", func(r *usage.Report) bool { return r.ThrottleCount > 0 })
	s.tool(s.cluster.Reassign, 0, "--reassignment-json-file", file, "--verify")
	s.loadOf(b, "a round without throttles and leftovers", func(r *usage.Report) bool {
		return r.Measured.After(ended.Add(time.Second)) && r.ThrottleCount == 0 && r.LeftoverCount == 0
	})
	if text, moves := s.proposed(b, verb, args...); len(moves) > 0 {
		s.Errorf("the second proposal of %s is not empty: %s\n%s", verb, text, s.cli(b, 0, verb, args...))
	}
}
