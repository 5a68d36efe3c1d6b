// Command failover measures how long writes wait after the process of a broker has ended: from kill -9 until every partition has
// acknowledged a record that was sent after it (acks=all). It does so under Kafka's own controller and under Baton, on three real brokers
// with default time-outs and a producer with the default settings of Kafka's Java client, and prints a table. At the end of each row,
// the producer reads all records back.
//
// In cluster 4, the broker's host vanishes with the process, as a pod does. It runs in network namespaces, and only on request.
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

	"github.com/twmb/franz-go/pkg/kerr"

	"baton/e2e/batonproc"
	"baton/e2e/javaprog"
	"baton/e2e/kafka"
)

//go:embed Writer.java
var writerSource []byte

// setting is a cluster with two topics, whose partitions have three replicas.
type setting struct {
	name       string
	partitions int    // of both topics together
	dir        string // where the files of the cluster are: empty is the usual temporary directory
	interval   int    // milliseconds between two records of a partition
	// kills is how often a broker is killed under each controller, at most. Under Kafka's own, a kill takes half a minute.
	kafka, baton int
	together     bool // also kill the active controller together with a broker
	vanish       bool // the broker's host vanishes with it, so that nothing refuses connections
}

var settings = []setting{
	{"60 partitions", 60, kafka.InMemory(), 100, 10, 10, true, false},
	{"1,000 partitions", 1000, kafka.InMemory(), 2000, 3, 5, false, false},
	{"60 partitions, files on disk", 60, "", 100, 3, 5, false, false},
	{"60 partitions, its host vanishes", 60, kafka.InMemory(), 100, 5, 5, false, true},
}

// row is a line of the table.
type row struct {
	what, controller           string
	took                       []time.Duration
	acknowledged, lost, others int64
}

func (r row) String() string {
	slices.Sort(r.took)
	n := len(r.took)
	if n == 0 {
		return fmt.Sprintf("| %s | %s | | | | 0 | | |", r.what, r.controller)
	}
	median := (r.took[(n-1)/2] + r.took[n/2]) / 2
	return fmt.Sprintf("| %s | %s | %d | %.2f | %.2f | %.2f | %d | %d |", r.what, r.controller, n, median.Seconds(), r.took[0].Seconds(), r.took[n-1].Seconds(),
		r.acknowledged, r.lost)
}

func main() {
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "failover:", err)
		os.Exit(1)
	}
}

func run() error {
	kills := flag.Int("kills", 10, "how often a broker is killed in each row at most")
	only := flag.String("settings", "1,2,3", "clusters: 1 has 60 partitions, 2 has 1,000 partitions, 3 has its files on disk, in 4 the broker's host vanishes (needs root)")
	who := flag.String("controllers", "kafka,baton", "which controllers are measured")
	keep := flag.Bool("keep", false, "keep the logs in e2e/logs")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	for i, s := range settings {
		if s.vanish && strings.Contains(*only, fmt.Sprint(i+1)) {
			if err := enterNamespace(ctx); err != nil {
				return err
			}
		}
	}
	var rows []row
	var failed error
	for i, s := range settings {
		if !strings.Contains(*only, fmt.Sprint(i+1)) {
			continue
		}
		s.kafka, s.baton = min(s.kafka, *kills), min(s.baton, *kills)
		if !strings.Contains(*who, "kafka") {
			s.kafka = 0
		}
		if !strings.Contains(*who, "baton") {
			s.baton = 0
		}
		got, err := s.measure(ctx, *keep)
		rows = append(rows, got...)
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", s.name, err))
		}
	}
	fmt.Println("| killed | controller | kills | median (s) | minimum | maximum | records acknowledged | lost |\n|---|---|---|---|---|---|---|---|")
	for _, r := range rows {
		fmt.Println(r)
		if r.lost+r.others > 0 {
			failed = errors.Join(failed, fmt.Errorf("%s, %s: %d records lost, %d failed or there twice", r.what, r.controller, r.lost, r.others))
		}
	}
	return failed
}

// site is a running cluster.
type site struct {
	setting
	*kafka.Cluster
	env    *kafka.Run
	batons []*batonproc.Baton
	topics []string
	next   int // broker to kill

	// Only where hosts vanish:
	network     *kafka.Network
	brokerHosts []kafka.Host
	batonHosts  [3]kafka.Host
}

func say(format string, args ...any) {
	fmt.Fprintf(os.Stderr, time.Now().Format("15:04:05.000 ")+format+"\n", args...)
}

func (s setting) measure(ctx context.Context, keep bool) (rows []row, err error) {
	if s.dir != "" {
		if _, err := os.Stat(s.dir); err != nil {
			say("%v: the files of the cluster are on disk", err)
			s.dir, s.name = "", s.name+", files on disk"
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 20*time.Minute)
	defer cancel()
	env, err := kafka.NewRunIn(s.dir, "failover", say)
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
	if err := at.start(ctx); err != nil {
		return nil, err
	}
	if s.kafka > 0 {
		if rows, err = at.rows(ctx, rows, "Kafka", s.kafka); err != nil {
			return rows, err
		}
	}
	if s.baton > 0 {
		if err := at.startBatons(ctx); err != nil {
			return rows, err
		}
		rows, err = at.rows(ctx, rows, "Baton", s.baton)
	}
	return rows, err
}

func (s *site) start(ctx context.Context) (err error) {
	if s.vanish {
		if err := s.addHosts(); err != nil {
			return err
		}
	}
	s.Cluster, err = kafka.New(ctx, s.env, kafka.Options{
		Hosts:   s.brokerHosts,
		Version: kafka.DefaultVersion, BrokerSession: 18 * time.Second, Overrides: map[string]string{"replica.lag.time.max.ms": "30000"},
	})
	if err != nil {
		return err
	}
	for _, topic := range []string{"orders", "payments"} {
		s.topics = append(s.topics, topic)
		err := s.CreateTopic(ctx, topic, s.partitions/2, 3)
		if errors.Is(err, kerr.RequestTimedOut) { // the controller continues
			err = s.WaitISRFull(ctx, topic)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// startBatons starts three Batons. The first one takes the role from a broker.
func (s *site) startBatons(ctx context.Context) error {
	for i := range 3 {
		b, err := batonproc.New(ctx, s.env, batonproc.Options{Cluster: s.Cluster, ID: batonproc.FirstID + i, Host: s.batonHosts[i], Sets: map[string]string{"journal.dir": s.env.TempDir()}})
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
	r, err := s.row(ctx, row{what: "a broker; " + s.name, controller: controller}, kills, false)
	rows = append(rows, r)
	if err != nil || !s.together {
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
	w, err := javaprog.New(ctx, run, s.Version(), "Writer", map[string][]byte{"Writer.java": writerSource})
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
		took, err := s.kill(ctx, w, together)
		if err != nil {
			return r, err
		}
		r.took = append(r.took, took)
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

// kill ends a broker, or a broker and the active controller, and restores the cluster.
func (s *site) kill(ctx context.Context, w *javaprog.Program, together bool) (time.Duration, error) {
	held, err := s.WaitController(ctx, nil)
	if err != nil {
		return 0, err
	}
	var baton *batonproc.Baton
	s.next = s.next%len(s.Brokers) + 1
	switch {
	case held.BrokerID >= batonproc.FirstID && together:
		baton = s.batons[held.BrokerID-batonproc.FirstID]
	case together:
		s.next = held.BrokerID
	case s.next == held.BrokerID:
		s.next = s.next%len(s.Brokers) + 1
	}
	broker := s.Broker(s.next)
	from := time.Now()
	if baton != nil {
		err = baton.Signal(syscall.SIGKILL)
	}
	if s.vanish {
		err = errors.Join(err, s.network.Vanish(s.brokerHosts[s.next-1], func() error { from = time.Now(); return broker.Kill() }))
	} else {
		err = errors.Join(err, broker.Signal(syscall.SIGKILL))
	}
	if err != nil {
		return 0, err
	}
	half, all, err := accepted(w)
	if err != nil {
		return 0, err
	}
	say("kill -9 of broker %d at %s, controller %d: half of the partitions accept records after %v, all after %v", broker.ID(), from.Format("05.000"), held.BrokerID,
		half.Sub(from).Round(time.Millisecond), all.Sub(from).Round(time.Millisecond))
	return all.Sub(from), s.restore(ctx, broker, baton)
}

// restore starts what was killed.
func (s *site) restore(ctx context.Context, broker *kafka.Broker, baton *batonproc.Baton) error {
	if err := broker.Kill(); err != nil { // it has ended, or is about to
		return err
	}
	if s.vanish {
		if err := s.network.Restore(s.brokerHosts[broker.ID()-1]); err != nil {
			return err
		}
	}
	if epoch, err := broker.Epoch(); err != nil {
		return err
	} else if epoch != 0 {
		if err := s.Conn.Delete(fmt.Sprintf("%s/brokers/ids/%d", s.Chroot(), broker.ID()), -1); err != nil {
			return err
		}
	}
	if baton != nil {
		if err := errors.Join(baton.Kill(), baton.Start(), baton.WaitStandby(ctx), baton.WaitReady(ctx)); err != nil {
			return err
		}
	}
	if err := broker.Restart(ctx); err != nil {
		return err
	}
	if err := s.WaitISRFull(ctx, s.topics...); err != nil {
		return err
	}
	return s.electPreferred(ctx)
}
