package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/admin"
	"baton/internal/sleep"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/kit/load"
)

// The controllers.
const (
	underKafka = "Kafka"
	underKRaft = "KRaft"
	underBaton = "Baton"
)

const (
	// session is that of brokers and Batons in ZooKeeper, and so about the time without power. It is also KRaft's default.
	session = 9 * time.Second
	// shortWait is the default of log.comparison.min.wait.ms. No setting makes it shorter while only one log is known.
	shortWait = time.Minute
	// margin is the time that Baton gets to measure logs, to elect and to report, before the schedule goes on. It covers one sample.
	margin = 7 * time.Second
)

// site is one cluster under one controller.
type site struct {
	env     kafka.Env
	cluster cluster
	watcher *kafka.Watcher     // of the Batons' ZooKeeper
	batons  []*batonproc.Baton // none under the other controllers
	wait    time.Duration      // log.comparison.wait.ms
	judge   judge
	played  int
}

func open(ctx context.Context, env kafka.Env, controller string, wait time.Duration) (*site, error) {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Minute) // The first run downloads Kafka and builds Baton.
	defer cancel()
	s := &site{env: env, wait: wait}
	if err := s.start(ctx, controller); err != nil {
		return nil, err
	}
	all, oneInSync := assignment(brokers), map[string]*string{"min.insync.replicas": kmsg.StringPtr("1")}
	for _, topic := range append(kafka.InternalTopics(all), kafka.NewTopic{Name: orders, Replicas: all},
		kafka.NewTopic{Name: payments, Replicas: all}, kafka.NewTopic{Name: clicks, Replicas: assignment(2), Configs: oneInSync}) {
		if err := s.cluster.Create(ctx, topic); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (s *site) start(ctx context.Context, controller string) error {
	o := kafka.Options{Brokers: brokers, BrokerHeapMB: 256, BrokerSession: session, Overrides: map[string]string{
		"min.insync.replicas":                  "2",
		"offsets.topic.num.partitions":         strconv.Itoa(partitions),
		"transaction.state.log.num.partitions": strconv.Itoa(partitions),
	}}
	if controller == underKRaft {
		c, err := kafka.NewKRaft(ctx, s.env, o)
		s.cluster = onKRaft{c}
		return err
	}
	c, err := kafka.New(ctx, s.env, o)
	s.cluster = onZooKeeper{c}
	if err != nil || controller == underKafka {
		return err
	}
	s.watcher = c.Watcher
	sets := map[string]string{"log.comparison.wait.ms": strconv.FormatInt(s.wait.Milliseconds(), 10)}
	for i := range 2 {
		b, err := batonproc.New(ctx, s.env, batonproc.Options{Cluster: c, ID: batonproc.FirstID + i, Sets: sets})
		if err != nil {
			return err
		}
		s.batons = append(s.batons, b)
	}
	_, err = s.activeBaton(ctx)
	return err
}

func assignment(factor int) [][]int32 {
	replicas := make([][]int32, partitions)
	for p := range replicas {
		for i := range factor {
			replicas[p] = append(replicas[p], int32((p+i)%brokers+1))
		}
	}
	return replicas
}

// activeBaton waits until a Baton has the role and both are ready.
func (s *site) activeBaton(ctx context.Context) (*batonproc.Baton, error) {
	for _, b := range s.batons {
		if err := b.WaitReady(ctx); err != nil {
			return nil, err
		}
	}
	held, err := s.watcher.WaitController(ctx, func(id int) bool { return id >= batonproc.FirstID })
	if err != nil {
		return nil, err
	}
	active := s.batons[held.BrokerID-batonproc.FirstID]
	return active, active.WaitReady(ctx)
}

// play lets one failure happen under load, and leaves all replicas in sync.
func (s *site) play(ctx context.Context, f failure) (r result, err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute+2*s.wait)
	defer cancel()
	s.played++
	c, err := startClients(ctx, s.cluster.Seeds(), fmt.Sprint("payer-", s.played))
	if err != nil {
		return r, err
	}
	defer c.close()
	if err := errors.Join(c.waitWritten(ctx), s.cluster.WaitISRFull(ctx, topics...)); err != nil {
		return r, err
	}
	shortBefore, err := s.shortLogs()
	if err != nil {
		return r, err
	}
	p := startProbe(ctx, s.cluster.Seeds())
	defer p.stop()
	if err := s.cutPower(ctx, f); err != nil {
		return r, err
	}
	c.stopConsumers()
	r.beforeOutage = c.ended()
	before, after, err := s.damage(ctx, f)
	if err != nil {
		return r, err
	}
	late, err := s.restorePower(ctx, f)
	if err != nil {
		return r, err
	}
	r.inOutage = c.ended() - r.beforeOutage
	if r.elections, err = s.waitInSync(ctx); err != nil {
		return r, err
	}
	o, err := c.stop(ctx)
	if err != nil {
		return r, err
	}
	p.stop()
	r.failure, r.offline = f, p.times(time.Now())
	o.before, o.after, o.late = before, after, late
	if o.final, err = s.leadersLogs(ctx); err != nil {
		return r, err
	}
	r.verdict = s.judge.judge(o)
	if len(s.batons) == 0 {
		return r, nil
	}
	if r.reported, err = s.takeReports(ctx, r.partitions); err != nil {
		return r, err
	}
	short, err := s.shortLogs()
	r.shortLog = short > shortBefore
	return r, err
}

// shortLogs returns how often the Batons have said that a log has lost records.
func (s *site) shortLogs() (sum int, err error) {
	for _, b := range s.batons {
		n, err := b.LogCount("a log has lost records, so each partition")
		if err != nil {
			return 0, err
		}
		sum += n
	}
	return sum, nil
}

// cutPower stops all processes before it kills the first one, so that none reacts to the end of another.
func (s *site) cutPower(ctx context.Context, f failure) (err error) {
	var processes []*kafka.Process
	for _, b := range s.failedBatons(f) {
		processes = append(processes, b.Process)
	}
	for _, d := range f.brokers {
		b := s.cluster.Broker(d.broker)
		if !d.clean {
			processes = append(processes, b.Process)
		} else if err := errors.Join(b.Terminate(ctx), s.cluster.WaitOffline(ctx, b)); err != nil {
			return err
		}
	}
	for _, signal := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGKILL} {
		for _, p := range processes {
			err = errors.Join(err, p.Signal(signal))
		}
	}
	for _, p := range processes {
		err = errors.Join(err, p.Wait(ctx))
	}
	return err
}

func (s *site) failedBatons(f failure) []*batonproc.Baton {
	if !f.batons {
		return nil
	}
	return s.batons
}

func (s *site) damage(ctx context.Context, f failure) (before, after disks, err error) {
	if before, err = readDisks(s.cluster); err != nil {
		return nil, nil, err
	}
	for _, d := range f.brokers {
		b := s.cluster.Broker(d.broker)
		if d.empty {
			err = errors.Join(err, s.cluster.ReplaceDisks(ctx, b))
		}
		for t, n := range d.cuts {
			err = errors.Join(err, b.CutLog(t.Topic, t.Partition, n))
		}
	}
	if err != nil {
		return nil, nil, err
	}
	after, err = readDisks(s.cluster)
	return before, after, err
}

// restorePower starts the processes when their sessions have expired. It returns the brokers that have registered too late, which on a
// busy machine can be more than the schedule has.
func (s *site) restorePower(ctx context.Context, f failure) (late []int, err error) {
	for _, d := range f.brokers {
		if err := s.cluster.WaitOffline(ctx, s.cluster.Broker(d.broker)); err != nil {
			return nil, err
		}
	}
	if err := s.restartBatons(ctx, s.failedBatons(f)); err != nil {
		return nil, err
	}
	var first time.Time
	for i, d := range f.brokers {
		planned := f.late && i == len(f.brokers)-1
		switch { // the same times under all controllers
		case planned:
			sleep.For(ctx, s.wait+margin)
		case f.slow && i == 1:
			sleep.For(ctx, shortWait+margin)
		}
		registered, err := s.cluster.StartBroker(ctx, s.cluster.Broker(d.broker))
		if err != nil {
			return nil, err
		}
		if i == 0 {
			first = registered
		}
		if delay := registered.Sub(first); delay >= s.wait {
			late = append(late, d.broker)
			if !planned {
				s.env.Logf("broker %d counts as late: it has registered %.0f s after the first one", d.broker, delay.Seconds())
			}
		}
	}
	return late, nil
}

// restartBatons comes before the start of the brokers, as on hosts that get power at the same time: a broker needs longer.
func (s *site) restartBatons(ctx context.Context, batons []*batonproc.Baton) error {
	if len(batons) == 0 {
		return nil
	}
	err := s.watcher.Until(ctx, "the end of the Batons' sessions", func(r *kafka.Reads) (string, error) {
		members, err := r.Children("/baton/members")
		if len(members) > 0 {
			return fmt.Sprint("the members are ", members), err
		}
		return "", err
	})
	for _, b := range batons {
		err = errors.Join(err, b.Start())
	}
	if err != nil {
		return err
	}
	_, err = s.activeBaton(ctx)
	return err
}

// waitInSync waits until all replicas are in sync, and returns how many elections by an operator that has needed.
func (s *site) waitInSync(ctx context.Context) (elections int, err error) {
	for {
		attempt, cancel := context.WithTimeout(ctx, margin)
		err := s.cluster.WaitISRFull(attempt, topics...)
		cancel()
		if err == nil || ctx.Err() != nil {
			return elections, err
		}
		for _, t := range targets(topics...) {
			state, err := s.cluster.state(ctx, t)
			if err != nil {
				return elections, err
			}
			if len(state.ISR) > 0 { // All brokers are online, so with an empty ISR, Baton or KRaft waits for an operator.
				continue
			}
			if err := s.elect(ctx, t); err != nil {
				return elections, err
			}
			elections++
		}
	}
}

// elect does what an operator can do. Only Baton's command can ask for the longest log.
func (s *site) elect(ctx context.Context, t load.Target) error {
	name := fmt.Sprintf("%s-%d", t.Topic, t.Partition)
	s.env.Logf("%s waits for an operator", name)
	if len(s.batons) == 0 {
		return electUnclean(ctx, s.cluster.Seeds()[0], t)
	}
	active, err := s.activeBaton(ctx)
	if err != nil {
		return err
	}
	r, err := active.CLI(ctx, "elect", "unclean", name, "--candidate", "longest", "--yes", "--accept-data-loss")
	if err == nil && r.ExitCode != 0 {
		err = fmt.Errorf("elect a leader of %s: exit code %d\n%s%s", name, r.ExitCode, r.Stdout, r.Stderr)
	}
	return err
}

func (s *site) leadersLogs(ctx context.Context) (logs, error) {
	all, err := readDisks(s.cluster)
	if err != nil {
		return nil, err
	}
	leaders := logs{}
	for _, t := range targets(topics...) {
		state, err := s.cluster.state(ctx, t)
		if err != nil {
			return nil, err
		}
		if state.Leader < 0 {
			return nil, fmt.Errorf("%s-%d is offline again", t.Topic, t.Partition)
		}
		leaders[t] = all[state.Leader][t]
	}
	return leaders, nil
}

// takeReports returns the partitions in /api/v1/losses, and confirms these losses, so that they do not count for the next failure.
func (s *site) takeReports(ctx context.Context, lost map[load.Target]losses) (map[load.Target]bool, error) {
	active, err := s.activeBaton(ctx)
	if err != nil {
		return nil, err
	}
	client, limit := admin.NewClient(active.AdminSocket()), time.Now().Add(margin)
	reported := map[load.Target]bool{}
	unreported := func(t load.Target) bool { return lost[t] != losses{} && !reported[t] }
	return reported, kafka.Eventually(ctx, "the reports of losses", func(ctx context.Context) (bool, error) {
		shown, err := client.Losses(ctx)
		if err != nil {
			return false, err
		}
		for _, l := range shown.Losses {
			reported[load.Target{Topic: l.Topic, Partition: l.Partition}] = true
		}
		if slices.ContainsFunc(targets(topics...), unreported) && time.Now().Before(limit) {
			return false, nil
		}
		if len(shown.Losses) > 0 {
			err = client.ConfirmLosses(ctx, shown, admin.Request{Who: "benchmark"})
		}
		return err == nil, err
	})
}
