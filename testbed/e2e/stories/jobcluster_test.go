package stories

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/sleep"
	"baton/internal/units"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/history"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
)

// What the stories of jobs share: a cluster with data and clients, and what has to hold when a job has ended.

// jobLimit bounds the wait for a state of a job. It includes the two calm minutes after a failure.
const jobLimit = 10 * time.Minute

// filledTopic is a topic whose partitions all have the same size.
type filledTopic struct {
	name      string
	replicas  [][]int32 // by partition
	megabytes int64
}

// inTurns places partitions on the first brokers, so that each leads and follows equally many.
func inTurns(partitions, factor, brokers int) (replicas [][]int32) {
	for p := range partitions {
		replicas = append(replicas, nil)
		for r := range factor {
			replicas[p] = append(replicas[p], int32(1+(p+r)%brokers))
		}
	}
	return replicas
}

// beginFilled starts a cluster, and fills topics. A Baton has to start afterwards, or it would take that for the topics' traffic.
func beginFilled(t *testing.T, o kafka.Options, topics ...filledTopic) *story {
	t.Helper()
	for _, topic := range topics {
		o.DataBytes += int64(len(topic.replicas)*(len(topic.replicas[0])+2)) * topic.megabytes * units.MB // with the copies
	}
	overrides := map[string]string{"log.segment.delete.delay.ms": "200", "replica.lag.time.max.ms": "30000"}
	maps.Copy(overrides, o.Overrides)
	o.Overrides = overrides
	s := begin(t, o)
	ctx, cancel := context.WithTimeout(context.Background(), 3*jobLimit)
	t.Cleanup(cancel)
	s.ctx = ctx
	for _, topic := range topics {
		s.createFilled(topic)
	}
	return s
}

func (s *story) createFilled(t filledTopic) {
	s.Helper()
	minISR := id(max(1, len(t.replicas[0])-1))
	configs := map[string]*string{"min.insync.replicas": &minISR}
	s.must(s.cluster.Create(s.ctx, kafka.NewTopic{Name: t.name, Replicas: t.replicas, Configs: configs}))
	for p := range t.replicas {
		s.writeBytes(t.name, int32(p), int(t.megabytes*units.MB))
	}
	s.replicasAreEqual(t.name)
}

// startClients starts a producer with acks=all and a consumer group. The producer sends twenty messages a second to each partition, and
// retries after 100 ms, as Kafka's Java client does.
func (s *story) startClients(topics ...filledTopic) *load.Waits {
	s.Helper()
	seeds := s.cluster.Seeds()
	o := load.Options{Seeds: seeds, Size: 100, Waits: &load.Waits{},
		Client: []kgo.Opt{kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond })}}
	for _, t := range topics {
		s.topics, o.Targets = append(s.topics, t.name), append(o.Targets, load.Partitions(t.name, len(t.replicas))...)
	}
	o.Rate = 20 * len(o.Targets)
	var err error
	s.load, err = load.Start(o)
	s.must(err)
	s.reader, err = load.ReadWith(kafka.ClientOptions(seeds...), "readers", s.topics...)
	s.must(err)
	s.must(s.cluster.WaitISRFull(s.ctx, "__consumer_offsets"))
	s.more(20)
	return o.Waits
}

// addBroker starts an empty broker, and returns its id.
func (s *story) addBroker() int {
	s.Helper()
	b, err := s.cluster.AddBroker(s.ctx)
	s.must(err)
	return b.ID()
}

// hasSizes waits until Baton has asked all running brokers for their sizes once more.
func (s *story) hasSizes(b *batonproc.Baton) {
	s.Helper()
	asked := time.Now()
	s.snapshotOf(b, "the sizes of all running brokers", func(d *snapshot.Document) bool {
		measured := map[int]bool{}
		for _, broker := range d.Brokers {
			measured[int(broker.ID)] = len(broker.LogDirs) > 0
		}
		return d.Load.Taken.After(asked) && !slices.ContainsFunc(s.cluster.Brokers, func(b *kafka.Broker) bool {
			return b.Running() && !measured[b.ID()]
		})
	})
}

// startJob runs a command that starts a job.
func (s *story) startJob(b *batonproc.Baton, rate int64, command ...string) {
	s.Helper()
	s.hasSizes(b)
	args := slices.Concat(command[1:], []string{"--yes", "--rate", units.Rate(rate)})
	s.Logf("$ baton %s %s\n%s", command[0], strings.Join(args, " "), s.cliOut(b, command[0], args...))
}

// jobOf waits until the job is in a state. It logs each new reason for which the job waits.
func (s *story) jobOf(b *batonproc.Baton, what string, ok func(*job.Progress) bool) job.Progress {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, jobLimit)
	defer cancel()
	logged := map[job.WaitKind]bool{}
	for {
		var p job.Progress
		_, body, err := b.Get(ctx, "/api/v1/job")
		if err == nil && json.Unmarshal([]byte(body), &p) == nil && p.ID != "" {
			for _, w := range p.Waits {
				if !logged[w.Kind] {
					logged[w.Kind] = true
					s.Logf("%s: the job waits (%s): %s", time.Now().Format(time.TimeOnly), w.Kind, w.Text)
				}
			}
			if ok(&p) {
				s.Logf("%s: %s: %d steps done, %d running, %d waiting", time.Now().Format(time.TimeOnly), what, p.Done, p.Running, p.Waiting)
				return p
			}
			if p.State == job.Ended {
				s.Fatalf("waiting for %s: the job has ended: %s", what, body)
			}
		}
		if !sleep.For(ctx, 250*time.Millisecond) {
			s.Fatalf("waiting for %s: %v: %s (%v)", what, ctx.Err(), body, err)
		}
	}
}

// jobEnds waits until the job has carried out all steps but those that it has to skip, and has left nothing behind.
func (s *story) jobEnds(b *batonproc.Baton, skipped int) job.Progress {
	s.Helper()
	p := s.jobOf(b, "the end of the job", func(p *job.Progress) bool { return p.State == job.Ended })
	if r := p.Result; r == nil || r.Cancelled || r.Done != p.Steps-skipped || r.Skipped != skipped || r.Remaining > 0 {
		s.Fatalf("the job with %d steps has ended with %+v, want %d skipped and all others done; remarks: %v", p.Steps, r, skipped, p.Remarks)
	}
	s.noThrottles()
	s.noStrayLogs()
	return p
}

// placement has the replicas of all partitions.
type placement map[history.TopicPartition][]int

// placement reads the replicas from ZooKeeper.
func (s *story) placement() placement {
	s.Helper()
	topics, _, err := s.cluster.Conn.Children("/brokers/topics")
	s.must(err)
	all := placement{}
	for _, topic := range topics {
		for number, replicas := range s.assignment(topic).Partitions {
			n, err := strconv.Atoi(number)
			s.must(err)
			all[history.TopicPartition{Topic: topic, Partition: n}] = replicas
		}
	}
	return all
}

// since returns the partitions whose replicas have changed.
func (p placement) since(before placement) placement {
	changed := maps.Clone(p)
	maps.DeleteFunc(changed, func(tp history.TopicPartition, replicas []int) bool { return slices.Equal(replicas, before[tp]) })
	return changed
}

// on counts the replicas on a broker.
func (p placement) on(broker int) (n int) {
	for _, replicas := range p {
		if slices.Contains(replicas, broker) {
			n++
		}
	}
	return n
}

// moves returns the entries of a file for kafka-reassign-partitions, ordered by topic and partition.
func (p placement) moves() (moves []move) {
	for tp, replicas := range p {
		m := move{Topic: tp.Topic, Partition: int32(tp.Partition)}
		for _, broker := range replicas {
			m.Replicas = append(m.Replicas, int32(broker))
		}
		moves = append(moves, m)
	}
	slices.SortFunc(moves, func(a, b move) int {
		if a.Topic != b.Topic {
			return strings.Compare(a.Topic, b.Topic)
		}
		return int(a.Partition - b.Partition)
	})
	return moves
}

// fileOf writes a file for kafka-reassign-partitions.
func (s *story) fileOf(moves ...move) string {
	s.Helper()
	text, err := json.Marshal(map[string]any{"version": 1, "partitions": moves})
	s.must(err)
	file := filepath.Join(s.TempDir(), "moves.json")
	s.must(os.WriteFile(file, text, 0o600))
	return file
}

// throttles returns the configurations that have a replication throttle, by path.
func (s *story) throttles() map[string]string {
	s.Helper()
	found := map[string]string{}
	for _, dir := range []string{"/config/brokers", "/config/topics"} {
		names, _, err := s.cluster.Conn.Children(dir)
		s.must(err)
		for _, name := range names {
			if data := s.data(dir + "/" + name); strings.Contains(data, "replication.throttled") || strings.Contains(data, moveRateKey) {
				found[dir+"/"+name] = data
			}
		}
	}
	return found
}

func (s *story) noThrottles() {
	s.Helper()
	if left := s.throttles(); len(left) > 0 {
		s.Fatalf("throttles are left: %v", left)
	}
}

// logOnDisk is a directory with the log of a partition.
type logOnDisk struct {
	dir   string // the log directory that it is in
	bytes int64
}

// logsOn returns the logs on a broker's disks by the names of their directories, also those that are marked for deletion.
func logsOn(b *kafka.Broker) (map[string]logOnDisk, error) {
	logs := map[string]logOnDisk{}
	for _, dir := range b.DataDirs() {
		segments, err := filepath.Glob(filepath.Join(dir, "*", "*.log"))
		if err != nil {
			return nil, err
		}
		for _, segment := range segments {
			info, err := os.Stat(segment)
			if errors.Is(err, fs.ErrNotExist) {
				continue
			} else if err != nil {
				return nil, err
			}
			name := filepath.Base(filepath.Dir(segment))
			logs[name] = logOnDisk{dir, logs[name].bytes + info.Size()}
		}
	}
	return logs, nil
}

// noStrayLogs waits until each running broker has the logs of its replicas on its disks, and no others.
func (s *story) noStrayLogs() {
	s.Helper()
	now := s.placement()
	for _, b := range s.cluster.Brokers {
		if !b.Running() {
			continue
		}
		var want []string
		for tp, replicas := range now {
			if slices.Contains(replicas, b.ID()) {
				want = append(want, tp.String())
			}
		}
		slices.Sort(want)
		s.eventually(fmt.Sprintf("broker %d to have only the logs %v", b.ID(), want), func(context.Context) (bool, error) {
			logs, err := logsOn(b)
			// A broker deletes the files of a log that it has renamed after a delay of its own, which a restart begins anew.
			names := slices.DeleteFunc(slices.Sorted(maps.Keys(logs)), func(name string) bool { return strings.HasSuffix(name, "-delete") })
			return slices.Equal(names, want), fmt.Errorf("it has %v (%v)", names, err)
		})
	}
}

// replicasAreEqual waits until all replicas of each partition have the same size. No producer may write to the topics.
func (s *story) replicasAreEqual(topics ...string) {
	s.Helper()
	now := s.placement()
	s.eventually("the followers to have all records", func(context.Context) (bool, error) {
		sizes := map[history.TopicPartition]int64{}
		for _, b := range s.cluster.Brokers {
			logs, err := logsOn(b)
			if err != nil {
				return false, err
			}
			for tp, replicas := range now {
				if !slices.Contains(topics, tp.Topic) || !slices.Contains(replicas, b.ID()) {
					continue
				}
				bytes := logs[tp.String()].bytes
				if other, ok := sizes[tp]; ok && other != bytes {
					return false, fmt.Errorf("%v has %d bytes on broker %d, and %d on another one", tp, bytes, b.ID(), other)
				}
				sizes[tp] = bytes
			}
		}
		return true, nil
	})
}

// finishJobs is finish, and also checks that every copy is complete.
func (s *story) finishJobs() *history.History {
	s.Helper()
	h := s.finish()
	s.replicasAreEqual(s.topics...)
	return h
}

// mark returns the zxid of ZooKeeper's last change.
func (s *story) mark() int64 {
	s.Helper()
	all := s.changesAfter(0).Changes
	return all[len(all)-1].Zxid
}

// changesAfter returns what ZooKeeper has changed after a zxid.
func (s *story) changesAfter(zxid int64) *history.History {
	s.Helper()
	h, err := history.Read(s.cluster)
	s.must(err)
	h.Changes = slices.DeleteFunc(h.Changes, func(c history.Change) bool { return c.Zxid <= zxid })
	return h
}
