// Package disks tests what becomes of acknowledged records when replicas return with an empty or shortened log: the same incidents on real
// brokers, under Baton or under Kafka's own controller. `make disks` plays all of them under both, and prints a table.
package disks

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/history"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
	"baton/testbed/kit/tier"
)

const (
	underKafka = "kafka"
	underBaton = "baton"
	underOld   = "old baton" // the Baton of BATON_OLD

	// kafkaSession is longer than a broker needs to restart.
	kafkaSession = 30 * time.Second
)

// world is a cluster of three brokers under one of the controllers.
type world struct {
	*testing.T
	ctx        context.Context
	controller string
	cluster    *kafka.Cluster
	baton      *batonproc.Baton // nil under Kafka's own controller
	written    map[string][]load.Written
	disks      map[string]string // by topic: what was on the disks when the damage was done
	best       map[string]int64  // by topic: where the longest log ended then
}

// play runs an incident under Baton. In the last tier it runs under Kafka's own controller, too, and with BATON_OLD under the
// Baton of that commit.
func play(t *testing.T, o kafka.Options, settings map[string]string, incident func(w *world)) {
	t.Helper()
	kafka.RequireJava(t)
	o.BrokerHeapMB = 256
	// Baton keeps the role on a busy machine: when it loses it, Kafka's own controller decides meanwhile.
	sets := map[string]string{"zookeeper.session.timeout.ms": "40000", "leader.log.sample.interval.ms": "1000"}
	maps.Copy(sets, settings)
	controllers := []string{underBaton}
	if tier.Has(tier.Release) {
		controllers = []string{underKafka, underBaton}
	}
	if os.Getenv("BATON_OLD") != "" {
		controllers = append(controllers, underOld)
	}
	for _, who := range controllers {
		t.Run(who, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Minute)
			defer cancel()
			w := &world{T: t, ctx: ctx, controller: who, written: map[string][]load.Written{}, disks: map[string]string{}, best: map[string]int64{}}
			w.cluster = kafka.Start(t, o)
			if who != underKafka {
				binary := ""
				if who == underOld {
					var err error
					binary, _, err = batonproc.BuildOld(ctx)
					w.must(err)
				}
				w.baton = batonproc.Start(t, batonproc.Options{Cluster: w.cluster, Sets: sets, Binary: binary})
				w.must(w.baton.WaitActive(ctx))
				w.must(w.baton.WaitReady(ctx))
			}
			incident(w)
		})
	}
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// topic creates a topic with one partition on these brokers, the first of which leads.
func (w *world) topic(name string, minISR int, replicas ...int32) {
	w.Helper()
	w.must(w.cluster.Create(w.ctx, kafka.NewTopic{Name: name, Replicas: [][]int32{replicas},
		Configs: map[string]*string{"min.insync.replicas": kmsg.StringPtr(fmt.Sprint(minISR))}}))
}

// write has at least n more records acknowledged in each topic, by all in-sync replicas.
func (w *world) write(n int, topics ...string) {
	w.Helper()
	for _, topic := range topics {
		p, err := load.Start(load.Options{Seeds: w.cluster.Seeds(), Targets: load.Partitions(topic, 1), Rate: 100})
		w.must(err)
		ctx, cancel := context.WithTimeout(w.ctx, 2*time.Minute)
		err = p.WaitMore(ctx, n)
		written, stopped := p.Stop(ctx)
		cancel()
		w.must(err)
		w.must(stopped)
		w.written[topic] = append(w.written[topic], written)
	}
}

// kill ends brokers as a power cut does, and waits until their ZooKeeper sessions have expired.
func (w *world) kill(ids ...int) {
	w.Helper()
	var wg sync.WaitGroup
	for _, id := range ids {
		wg.Go(func() { _ = w.cluster.Broker(id).Kill() })
	}
	wg.Wait()
	for _, id := range ids {
		w.must(w.cluster.Broker(id).WaitGone(w.ctx))
	}
}

// start starts brokers at the same time, and waits until they are registered.
func (w *world) start(ids ...int) {
	w.Helper()
	for _, id := range ids {
		w.must(w.cluster.Broker(id).Start())
	}
	for _, id := range ids {
		w.must(w.cluster.Broker(id).WaitRegistered(w.ctx))
	}
}

// state is a topic's partition state in ZooKeeper.
func (w *world) state(topic string) kafka.PartitionState {
	w.Helper()
	s, err := w.cluster.State(topic, "0")
	w.must(err)
	return s
}

// await waits until the partitions of some topics are as they should be.
func (w *world) await(what string, topics []string, is func(kafka.PartitionState) bool) {
	w.Helper()
	w.must(w.cluster.WaitPartitions(w.ctx, what, topics, func(_ []int, s kafka.PartitionState) bool { return is(s) }))
}

func (w *world) awaitISR(leader int, isr []int, topics ...string) {
	w.Helper()
	w.await(fmt.Sprintf("leader %d, ISR %v", leader, isr), topics, func(s kafka.PartitionState) bool {
		return s.Leader == leader && slices.Equal(slices.Sorted(slices.Values(s.ISR)), isr)
	})
}

// awaitRefusal waits until Baton has recorded in ZooKeeper that all in-sync replicas have lost records.
func (w *world) awaitRefusal(topics ...string) {
	w.Helper()
	w.await("no leader and an empty ISR", topics, func(s kafka.PartitionState) bool { return s.Leader == -1 && len(s.ISR) == 0 })
}

// log reads the last segment of a replica from the disk.
func (w *world) log(broker int, topic string) (file string, all []kafka.Batch) {
	w.Helper()
	file, all, err := w.cluster.Broker(broker).Log(topic)
	w.must(err)
	return file, all
}

// ends says where the logs on the brokers' disks end, with the leader epoch of the last record.
func (w *world) ends(topic string) string {
	w.Helper()
	var out []string
	for b := 1; b <= len(w.cluster.Brokers); b++ {
		if _, all := w.log(b, topic); len(all) > 0 {
			last := all[len(all)-1]
			out = append(out, fmt.Sprintf("%d: %d (epoch %d)", b, last.Next, last.Epoch))
		} else {
			out = append(out, fmt.Sprintf("%d: empty", b))
		}
	}
	return strings.Join(out, ", ")
}

func (w *world) longest(topic string) (end int64) {
	for b := 1; b <= len(w.cluster.Brokers); b++ {
		if _, all := w.log(b, topic); len(all) > 0 {
			end = max(end, all[len(all)-1].Next)
		}
	}
	return end
}

// damaged notes what the disks have when the damage is done, before the damaged broker starts.
func (w *world) damaged(topics ...string) {
	w.Helper()
	for _, t := range topics {
		w.disks[t], w.best[t] = w.ends(t), w.longest(t)
	}
}

// empty deletes what is in log directories of a broker that is offline, as if the disk was replaced; all of them if none is named.
func (w *world) empty(broker int, dirs ...string) {
	w.Helper()
	w.must(w.cluster.Broker(broker).EmptyDisks(dirs...))
}

// cut takes at least n records off the end of a log of a broker that is offline, with its indexes and checkpoints, as a power loss does.
func (w *world) cut(broker, n int, topic string) {
	w.Helper()
	if _, all := w.log(broker, topic); len(all) == 0 {
		w.Fatalf("broker %d has no record of %s", broker, topic)
	}
	w.must(w.cluster.Broker(broker).CutLog(topic, 0, n))
}

// verify waits until the topics have a leader and a full ISR again, and fails if an acknowledged record is lost that a replica had.
func (w *world) verify(incident string, topics ...string) {
	w.Helper()
	for _, topic := range topics {
		w.must(w.cluster.WaitISRFull(w.ctx, topic))
		report, err := load.Verify(w.ctx, w.cluster.Seeds(), w.written[topic]...)
		w.must(err)
		had := min(int64(report.Acked), w.best[topic])
		w.row(incident, topic, report.Acked, fmt.Sprintf("%d lost, a replica had %d", report.Lost, had))
		if wrong := int64(report.Lost) > int64(report.Acked)-had; wrong && w.controller == underBaton {
			w.Errorf("%s: %s: %d of %d acknowledged records are lost, and a replica had %d (disks: %s)", incident, topic, report.Lost, report.Acked, had, w.disks[topic])
		}
	}
}

// offline is how long one of the topics' partitions was without a leader at a time, by the states in ZooKeeper.
func (w *world) offline(topics ...string) time.Duration {
	w.Helper()
	h, err := history.Read(w.cluster)
	w.must(err)
	longest := time.Duration(0)
	for id, states := range h.Partitions() {
		if !slices.Contains(topics, id.Topic) {
			continue
		}
		for i, s := range states {
			if s.Leader >= 0 || i > 0 && states[i-1].Leader < 0 {
				continue
			}
			until := time.Now()
			if next := slices.IndexFunc(states[i:], func(s history.StateChange) bool { return s.Leader >= 0 }); next >= 0 {
				until = states[i+next].Time
			}
			longest = max(longest, until.Sub(s.Time))
		}
	}
	return longest
}

// row is a line of the table that `make disks` prints.
func (w *world) row(incident, topic string, acked int, result string) {
	w.Logf("TABLE | %s | %s | %s | %d | %s |", incident, w.controller, topic, acked, result)
}

// bothMinISRs creates two topics on the same brokers, with min.insync.replicas 1 and 2.
func (w *world) bothMinISRs(name string, replicas ...int32) []string {
	w.Helper()
	topics := []string{name + "-min1", name + "-min2"}
	for i, topic := range topics {
		w.topic(topic, i+1, replicas...)
	}
	return topics
}

// cli runs a command of the Baton.
func (w *world) cli(verb string, args ...string) {
	w.Helper()
	if r, err := w.baton.CLI(w.ctx, verb, args...); err != nil {
		w.Fatalf("%s: %v\n%s%s", verb, err, r.Stdout, r.Stderr)
	}
}
