// Command failover measures how long writes wait after a broker has failed: until every partition has acknowledged a record that was sent
// after the failure (acks=all). It also measures the time until another broker's metadata names a live leader for every partition. It does
// so under Kafka's own controller, under Baton and under KRaft, on three real brokers with default time-outs and a producer with the
// default settings of Kafka's Java client, and prints a table. At the end of each row, the producer reads all records back.
//
// KRaft has a cluster of its own, with one separate controller that never fails, as ZooKeeper does not.
//
// Clusters 8 to 10 measure what else a silent broker or controller holds up (silence.go). KRaft has three controllers in 8 and 9.
//
// In clusters 4, 7 and 9, a host vanishes (failure.go). They run in network namespaces, and only on request.
//
// Between two kills, the broker is restarted and becomes the preferred leader of a third of the partitions again. So that this takes seconds,
// the command ends the registration of the dead broker as soon as its time has been taken.
package main

import (
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/javaprog"
	"baton/testbed/e2e/kafka"
)

//go:embed Writer.java
var writerSource []byte

// setting is a cluster with two topics, whose partitions have three replicas.
type setting struct {
	name       string
	partitions int    // of both topics together
	dir        string // where the files of the cluster are: empty is the usual temporary directory
	interval   int    // milliseconds between two records of a partition; noProducer: see silence.go
	kills      kills
	together   bool // the active controller fails, too: with a producer together with a broker, except under KRaft
	failure    failure
	session    time.Duration // of the brokers in ZooKeeper
}

// kills is how often a broker fails under each controller, at most. Under Kafka's own, a kill takes half a minute.
type kills struct{ kafka, baton, kraft int }

// Kafka's default sessions.
const (
	zooKeeperSession = 18 * time.Second
	kraftSession     = 9 * time.Second
)

// noProducer is the interval of the settings that silence.go measures.
const noProducer = 0

var settings = []setting{
	{"60 partitions", 60, kafka.InMemory(), 100, kills{10, 10, 10}, true, killed, zooKeeperSession},
	{"1,000 partitions", 1000, kafka.InMemory(), 2000, kills{3, 5, 3}, false, killed, zooKeeperSession},
	{"60 partitions, files on disk", 60, "", 100, kills{3, 5, 3}, false, killed, zooKeeperSession},
	{"60 partitions, its host vanishes", 60, kafka.InMemory(), 100, kills{5, 5, 5}, false, removed, zooKeeperSession},
	{"60 partitions, frozen", 60, kafka.InMemory(), 100, kills{5, 5, 5}, false, frozen, zooKeeperSession},
	{"60 partitions, frozen, a session of 9 s", 60, kafka.InMemory(), 100, kills{baton: 5}, false, frozen, kraftSession},
	{"60 partitions, its host loses power", 60, kafka.InMemory(), 100, kills{5, 5, 5}, false, powerless, zooKeeperSession},
	{"60 partitions, frozen", 60, kafka.InMemory(), noProducer, kills{5, 5, 5}, true, frozen, zooKeeperSession},
	{"60 partitions, its host loses power", 60, kafka.InMemory(), noProducer, kills{5, 5, 5}, true, powerless, zooKeeperSession},
	{"4,000 partitions, frozen", 4000, kafka.InMemory(), noProducer, kills{5, 5, 5}, false, frozen, zooKeeperSession},
}

// chosen returns the settings that the flags ask for.
func chosen(numbers, controllers string, most int) (out []setting) {
	limit := func(controller string, n int) int {
		if !strings.Contains(controllers, controller) {
			return 0
		}
		return min(n, most)
	}
	for i, s := range settings {
		if slices.Contains(strings.Split(numbers, ","), fmt.Sprint(i+1)) {
			s.kills = kills{limit("kafka", s.kills.kafka), limit("baton", s.kills.baton), limit("kraft", s.kills.kraft)}
			out = append(out, s)
		}
	}
	return out
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "failover:", err)
		os.Exit(1)
	}
}

func run() error {
	most := flag.Int("kills", 10, "how often a broker fails in each row at most")
	only := flag.String("settings", "1,2,3,5,6,8", "clusters: 1 has 60 partitions, 2 has 1,000 partitions, 3 has its files on disk; "+
		"in 5 the broker freezes, in 6 too, under Baton with KRaft's session of 9 s; "+
		"in 8 a follower or the controller freezes, in 10 a follower of 4,000 partitions; "+
		"with root: in 4 the host vanishes after the process has ended, in 7 it loses power, and 9 is 8 with such a host")
	who := flag.String("controllers", "kafka,baton,kraft", "which controllers are measured")
	keep := flag.Bool("keep", false, "keep the logs in testbed/e2e/logs")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	todo := chosen(*only, *who, *most)
	var network hosts
	if slices.ContainsFunc(todo, func(s setting) bool { return s.failure.needsHosts() }) {
		if err := enterNamespace(ctx, strings.Contains(*who, "kraft")); err != nil {
			return err
		}
		env, err := kafka.NewRun("hosts", say)
		if err != nil {
			return err
		}
		defer env.Close()
		if network, err = addHosts(env); err != nil {
			return err
		}
	}
	var rows []row
	var failed error
	for _, s := range todo {
		for _, kraft := range []bool{false, true} {
			got, err := s.measure(ctx, network, kraft, *keep)
			rows = append(rows, got...)
			if err != nil {
				failed = errors.Join(failed, fmt.Errorf("%s: %w", s.name, err))
			}
		}
	}
	printTables(rows)
	for _, r := range rows {
		if r.lost+r.others > 0 {
			failed = errors.Join(failed, fmt.Errorf("%s, %s: %d records lost, %d failed or there twice", r.what, r.controller, r.lost, r.others))
		}
	}
	fmt.Printf("Kafka %s on ZooKeeper, and Kafka %s on KRaft.\n", kafka.DefaultVersion, kafka.KRaftVersion)
	return failed
}

// cluster is what a cluster on ZooKeeper and one on KRaft have in common.
type cluster interface {
	Seeds() []string
	Broker(id int) *kafka.Broker
	Create(context.Context, kafka.NewTopic) error
	WaitISRFull(ctx context.Context, topics ...string) error
	WaitPartitions(ctx context.Context, what string, topics []string, ok func(replicas []int, s kafka.PartitionState) bool) error
}

const brokers = 3

// site is a running cluster.
type site struct {
	setting
	cluster
	zooKeeper *kafka.Cluster // One of these two is the cluster, and the other one is nil.
	kraft     *kafka.KRaft
	env       *kafka.Run
	batons    []*batonproc.Baton
	topics    []string
	next      int   // broker to kill
	hosts     hosts // only if they vanish
}

func say(format string, args ...any) {
	fmt.Fprintf(os.Stderr, time.Now().Format("15:04:05.000 ")+format+"\n", args...)
}

// measure returns the rows of one cluster: that on KRaft, or that on ZooKeeper, which serves Kafka's controller and then Baton.
func (s setting) measure(ctx context.Context, network hosts, kraft, keep bool) (rows []row, err error) {
	name, kills := "failover", s.kills.kafka+s.kills.baton
	if kraft {
		name, kills = "failover-kraft", s.kills.kraft
	}
	if kills <= 0 {
		return nil, nil
	}
	if s.dir != "" {
		if _, err := os.Stat(s.dir); err != nil {
			say("%v: the files of the cluster are on disk", err)
			s.dir, s.name = "", s.name+", files on disk"
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 20*time.Minute)
	defer cancel()
	env, err := kafka.NewRunIn(s.dir, name, say)
	if err != nil {
		return nil, err
	}
	defer env.Close()
	defer func() {
		if keep || err != nil {
			env.Fail()
		}
	}()
	say("%s: the cluster is starting", s.name)
	at := &site{setting: s, env: env}
	if s.failure.needsHosts() {
		at.hosts = network
	}
	if err := at.start(ctx, kraft); err != nil {
		return nil, err
	}
	if kraft {
		return at.rows(ctx, nil, "KRaft", s.kills.kraft)
	}
	if s.kills.kafka > 0 {
		if rows, err = at.rows(ctx, rows, "Kafka", s.kills.kafka); err != nil {
			return rows, err
		}
	}
	if s.kills.baton > 0 {
		if err := at.startBatons(ctx); err != nil {
			return rows, err
		}
		rows, err = at.rows(ctx, rows, "Baton", s.kills.baton)
	}
	return rows, err
}

func (s *site) start(ctx context.Context, kraft bool) (err error) {
	o := kafka.Options{Brokers: brokers, Hosts: s.hosts.brokers, Overrides: map[string]string{"replica.lag.time.max.ms": "30000"}}
	if kraft {
		var controllers []kafka.Host
		if s.interval == noProducer && s.together {
			controllers = s.hosts.batons[:]
		}
		s.kraft, err = kafka.NewKRaft(ctx, s.env, o, controllers...)
		s.cluster = s.kraft
	} else {
		o.Version, o.BrokerSession = kafka.DefaultVersion, s.session
		s.zooKeeper, err = kafka.New(ctx, s.env, o)
		s.cluster = s.zooKeeper
	}
	if err != nil {
		return err
	}
	for _, topic := range []string{"orders", "payments"} {
		s.topics = append(s.topics, topic)
		if err := s.Create(ctx, kafka.NewTopic{Name: topic, Partitions: int32(s.partitions / 2), Factor: brokers}); err != nil {
			return err
		}
	}
	return nil
}

// startBatons starts three Batons. The first one takes the role from a broker.
func (s *site) startBatons(ctx context.Context) error {
	for i := range 3 {
		b, err := batonproc.New(ctx, s.env, batonproc.Options{Cluster: s.zooKeeper, ID: batonproc.FirstID + i, Host: s.hosts.batons[i],
			Sets: map[string]string{"journal.dir": s.env.TempDir()}})
		if err != nil {
			return err
		}
		s.batons = append(s.batons, b)
		if i == 0 {
			err = b.WaitActive(ctx)
		} else {
			err = b.WaitStandby(ctx)
		}
		if err := errors.Join(err, b.WaitReady(ctx)); err != nil {
			return err
		}
	}
	return nil
}

func (s *site) rows(ctx context.Context, rows []row, controller string, kills int) ([]row, error) {
	if s.interval == noProducer {
		return s.silentRows(ctx, rows, controller, kills)
	}
	r, err := s.row(ctx, row{what: "a broker; " + s.name, controller: controller}, kills, false)
	rows = append(rows, r)
	if err != nil || !s.together || s.kraft != nil {
		return rows, err
	}
	r, err = s.row(ctx, row{what: "a broker and the active controller; " + s.name, controller: controller}, kills, true)
	return append(rows, r), err
}

// row kills brokers under a producer. Under Kafka's own controller, a broker is killed that is not the controller, or the one that is.
func (s *site) row(ctx context.Context, r row, kills int, together bool) (row, error) {
	say("%s, %s", r.what, r.controller)
	run, err := kafka.NewRun("writer", say)
	if err != nil {
		return r, err
	}
	defer run.Close()
	defer context.AfterFunc(ctx, run.Close)() // an interrupt ends the producer, which may be waiting
	w, err := javaprog.New(ctx, run, kafka.DefaultVersion, "Writer", map[string][]byte{"Writer.java": writerSource})
	if err != nil {
		return r, err
	}
	if _, err := w.Ask("start %s %s:%d,%s:%d %d", strings.Join(s.Seeds(), ","), s.topics[0], s.partitions/2, s.topics[1], s.partitions/2, s.interval); err != nil {
		return r, err
	}
	for range kills {
		if err := s.waitSteady(ctx, w); err != nil {
			return r, err
		}
		writes, leaders, err := s.kill(ctx, w, together)
		if err != nil {
			return r, err
		}
		r.writes, r.leaders = append(r.writes, writes), append(r.leaders, leaders)
	}
	answer, err := w.Ask("stop")
	if err != nil {
		return r, err
	}
	var twice, failed int64
	if _, err := fmt.Sscan(answer, &r.acknowledged, &r.lost, &twice, &failed); err != nil {
		return r, fmt.Errorf("answer of the producer %q: %w", answer, err)
	}
	r.others = twice + failed
	say("%s acknowledged, lost, there twice, failed", answer)
	return r, nil
}

// accepted marks a time, and returns when half of the partitions, and when all have acknowledged a record that was sent after it.
func accepted(w *javaprog.Program) (half, all time.Time, err error) {
	answer, err := w.Ask("mark")
	if err == nil {
		answer, err = w.Ask("wait 120")
	}
	if err != nil {
		return half, all, err
	}
	var first, last int64
	_, err = fmt.Sscan(answer, &first, &last)
	return time.UnixMilli(first), time.UnixMilli(last), err
}

// waitSteady waits until all partitions acknowledge records within a tenth of a second several times in a row, or for twenty seconds.
func (s *site) waitSteady(ctx context.Context, w *javaprog.Program) error {
	begun := time.Now()
	var took time.Duration
	for n := 0; n < 5 && time.Since(begun) < 20*time.Second && ctx.Err() == nil; {
		asked := time.Now()
		_, all, err := accepted(w)
		if err != nil {
			return err
		}
		if took = all.Sub(asked); took < 100*time.Millisecond {
			n++
		} else {
			n = 0
		}
		time.Sleep(200 * time.Millisecond)
	}
	say("all partitions acknowledge a record within %v", took.Round(time.Millisecond))
	return ctx.Err()
}

// victims returns the next broker that fails, and the active Baton if that fails with it.
func (s *site) victims(ctx context.Context, together bool) (broker *kafka.Broker, baton *batonproc.Baton, err error) {
	s.next = s.next%brokers + 1
	if s.kraft != nil {
		return s.Broker(s.next), nil, nil
	}
	held, err := s.zooKeeper.WaitController(ctx, nil)
	switch {
	case err != nil:
		return nil, nil, err
	case held.BrokerID >= batonproc.FirstID && together:
		baton = s.batons[held.BrokerID-batonproc.FirstID]
	case together:
		s.next = held.BrokerID
	case s.next == held.BrokerID:
		s.next = s.next%brokers + 1
	}
	return s.Broker(s.next), baton, nil
}

// kill lets a broker fail, or a broker and the active controller, and restores the cluster. It returns the times until all partitions
// accept writes, and until all have a live leader.
func (s *site) kill(ctx context.Context, w *javaprog.Program, together bool) (writes, leaders time.Duration, err error) {
	broker, baton, err := s.victims(ctx, together)
	if err == nil && baton != nil {
		err = baton.Signal(syscall.SIGKILL)
	}
	if err != nil {
		return 0, 0, err
	}
	from, err := s.inflict(broker)
	if err != nil {
		return 0, 0, err
	}
	elected := make(chan error, 1)
	go func() {
		live := func(_ []int, p kafka.PartitionState) bool { return p.Leader >= 0 && p.Leader != broker.ID() }
		limited, cancel := context.WithTimeout(ctx, 2*time.Minute)
		defer cancel()
		err := s.Broker(broker.ID()%brokers+1).WaitMetadata(limited, "live leaders", s.topics, live)
		leaders = time.Since(from)
		elected <- err
	}()
	half, all, err := accepted(w)
	if err := errors.Join(err, <-elected); err != nil {
		return 0, 0, err
	}
	say("broker %d has failed at %s: all partitions have a live leader after %v, half of them accept records after %v, all after %v",
		broker.ID(), from.Format("05.000"), leaders.Round(time.Millisecond), half.Sub(from).Round(time.Millisecond),
		all.Sub(from).Round(time.Millisecond))
	return all.Sub(from), leaders, s.restore(ctx, broker, baton)
}

// restore undoes a failure.
func (s *site) restore(ctx context.Context, broker *kafka.Broker, baton *batonproc.Baton) error {
	if err := s.repair(broker); err != nil {
		return err
	}
	if !broker.Running() {
		if err := s.restart(ctx, broker, baton); err != nil {
			return err
		}
	}
	return s.settle(ctx)
}

// restart starts what was killed.
func (s *site) restart(ctx context.Context, broker *kafka.Broker, baton *batonproc.Baton) error {
	if s.kraft != nil {
		_, err := s.kraft.StartBroker(ctx, broker)
		return err
	}
	if epoch, err := broker.Epoch(); err != nil {
		return err
	} else if epoch != 0 {
		if err := s.zooKeeper.Conn.Delete(fmt.Sprintf("%s/brokers/ids/%d", s.zooKeeper.Chroot(), broker.ID()), -1); err != nil {
			return err
		}
	}
	if baton != nil {
		if err := errors.Join(baton.Kill(), baton.Start(), baton.WaitStandby(ctx), baton.WaitReady(ctx)); err != nil {
			return err
		}
	}
	return broker.Restart(ctx)
}
