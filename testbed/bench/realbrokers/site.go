package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
)

// stepLimit ends a step that does not end by itself.
const stepLimit = 5 * time.Minute

// site is the running cluster.
type site struct {
	options
	*kafka.Cluster
	env       kafka.Env
	client    *client
	logs      []*requestLog
	all, busy []partition
	results   *results

	column   string           // of the current controller
	baton    *batonproc.Baton // nil under Kafka's controller
	standby  *batonproc.Baton // the second witness of a crash, without which a reset connection proves nothing
	heldBack time.Duration    // how long the proxy may now keep a request, of which no log shows anything
	serial   int              // of the last large topic
}

func startSite(ctx context.Context, env kafka.Env, o options, r *results) (*site, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*stepLimit)
	defer cancel()
	// A JVM raises its own limit to the hard one.
	var files syscall.Rlimit
	if need := uint64(o.replicas + 2*o.created + 1000); syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) == nil && files.Max < need {
		return nil, fmt.Errorf("a broker needs %d open files, and the hard limit is %d: raise it, or lower -replicas", need, files.Max)
	}
	env.Logf("the cluster is starting")
	cluster, err := kafka.New(ctx, env, clusterOptions(o))
	if err != nil {
		return nil, err
	}
	topics := layOut(o.replicas)
	s := &site{options: o, Cluster: cluster, env: env, results: r, all: partitionsOf(topics...)}
	s.busy = pickBusy(s.all)
	s.client = &client{addrs: map[int32]string{}, idle: map[int32][]connection{}}
	for _, b := range cluster.Brokers {
		s.client.addrs[int32(b.ID())] = b.Addr()
		s.logs = append(s.logs, &requestLog{broker: b.ID(), path: b.LogPath()})
		env.Cleanup(func() { s.client.disconnect(int32(b.ID())) })
	}
	if err := s.electBroker(ctx); err != nil {
		return nil, err
	}
	env.Logf("creating %d partitions", o.replicas)
	if err := s.create(ctx, topics...); err != nil {
		return nil, err
	}
	// The first writes open the indexes of all logs, and let the JVMs compile their code.
	for range 3 {
		if err := s.client.writeAll(ctx, s.all, nil); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func clusterOptions(o options) kafka.Options {
	return kafka.Options{
		Version: kafka.DefaultVersion, BrokerSession: o.session, Shipped: true, BrokerHeapMB: 384 + o.replicas*640/4000,
		// On few cores, the JVM's second compiler would compete for minutes, and favour the controller that runs later.
		BrokerFlags: []string{
			"-XX:TieredStopAtLevel=1", "-XX:ReservedCodeCacheSize=128m", "-XX:+AlwaysPreTouch", "-XX:+ExitOnOutOfMemoryError",
			"-Duser.timezone=UTC",
		},
		ZooKeeper: kafka.ZooKeeperOptions{HeapMB: 512},
		Overrides: map[string]string{
			"min.insync.replicas": "2",
			// Only the check that a controller makes 5 s after its election takes place.
			"auto.leader.rebalance.enable":            strconv.FormatBool(o.wants(autoRebalance)),
			"leader.imbalance.check.interval.seconds": "7200",
			// These shorten the time between scenarios, and keep the files small.
			"log.index.size.max.bytes": "4096", "log.segment.delete.delay.ms": "100", "num.recovery.threads.per.data.dir": "2",
			// Kafka's defaults, which the harness lowers.
			"replica.lag.time.max.ms": "30000", "num.network.threads": "3", "num.io.threads": "8", "background.threads": "10",
			"queued.max.requests": "500",
		},
	}
}

// changeController starts a new term of the controller of a column.
func (s *site) changeController(ctx context.Context, column string) error {
	s.column = column
	if column == kafkaColumn {
		return s.electBroker(ctx)
	}
	// The default would make the auto leader rebalance wait for a minute after the return of a broker.
	o := batonproc.Options{Cluster: s.Cluster, ID: batonproc.FirstID, Sets: map[string]string{"leader.rebalance.settled.ms": "0"}}
	o.Sets["journal.dir"] = s.env.TempDir()
	maps.Copy(o.Sets, s.sets)
	if column != batonColumn {
		o.Binary = column
	}
	previous := s.baton
	if previous != nil && previous.ID() == o.ID {
		o.ID++
	}
	err := s.stopStandby(ctx)
	if err != nil {
		return err
	}
	if s.baton, err = batonproc.New(ctx, s.env, o); err != nil {
		return err
	}
	if previous != nil { // it hands the role over when it stops
		if err := errors.Join(s.baton.WaitStandby(ctx), s.baton.WaitReady(ctx), previous.Terminate(ctx)); err != nil {
			return err
		}
	}
	if err := errors.Join(s.baton.WaitActive(ctx), s.baton.WaitReady(ctx)); err != nil {
		return err
	}
	o.ID, o.Sets = batonproc.FirstID+2, maps.Clone(o.Sets)
	o.Sets["journal.dir"] = s.env.TempDir()
	if s.standby, err = batonproc.New(ctx, s.env, o); err != nil {
		return err
	}
	return errors.Join(s.standby.WaitStandby(ctx), s.standby.WaitReady(ctx))
}

// stopStandby ends the standby, which would otherwise get the role when the active Baton stops.
func (s *site) stopStandby(ctx context.Context) error {
	standby := s.standby
	if s.standby = nil; standby == nil {
		return nil
	}
	return standby.Terminate(ctx)
}

// electBroker makes broker 1 or 2 the controller. The victim is paused during the election, so that it cannot win.
func (s *site) electBroker(ctx context.Context) (err error) {
	if err := s.stopStandby(ctx); err != nil {
		return err
	}
	if b := s.Broker(victim); b.Running() {
		if err := b.Pause(); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, b.Resume()) }()
	}
	previous := s.baton
	if s.baton = nil; previous != nil {
		err = previous.Signal(syscall.SIGTERM)
	} else if err = s.Conn.Delete("/controller", -1); errors.Is(err, zk.ErrNoNode) {
		err = nil
	}
	if err != nil {
		return err
	}
	if _, err := s.WaitController(ctx, func(id int) bool { return id < victim }); err != nil || previous == nil {
		return err
	}
	return previous.Wait(ctx)
}

func (s *site) askController(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if s.baton != nil {
		return kafka.Ask(ctx, s.baton.Addr(), req)
	}
	held, err := s.WaitController(ctx, func(id int) bool { return id <= len(s.Brokers) })
	if err != nil {
		return nil, err
	}
	return kafka.Ask(ctx, s.Broker(held.BrokerID).Addr(), req)
}

// create returns when the controller has responded. A broker that has just been elected may refuse at first.
func (s *site) create(ctx context.Context, topics ...kafka.NewTopic) error {
	req := kafka.CreateTopics(topics...)
	req.Version, req.TimeoutMillis = 5, int32(2*stepLimit.Milliseconds())
	for {
		resp, err := s.askController(ctx, req)
		if err != nil {
			return fmt.Errorf("create topics: %w", err)
		}
		for _, t := range resp.(*kmsg.CreateTopicsResponse).Topics {
			if err == nil && t.ErrorCode != 0 {
				err = fmt.Errorf("create topic %s: %w", t.Topic, kerr.ErrorForCode(t.ErrorCode))
			}
		}
		if !errors.Is(err, kerr.NotController) || !sleep(ctx, retryBackoff) {
			return err
		}
	}
}

// startDeletion does not wait for the end of the deletion.
func (s *site) startDeletion(ctx context.Context, topic string) error {
	resp, err := s.askController(ctx, &kmsg.DeleteTopicsRequest{Version: 4, TimeoutMillis: 1, TopicNames: []string{topic}})
	if err != nil {
		return fmt.Errorf("delete topic %s: %w", topic, err)
	}
	for _, t := range resp.(*kmsg.DeleteTopicsResponse).Topics {
		if t.ErrorCode != 0 && t.ErrorCode != kerr.RequestTimedOut.Code {
			return fmt.Errorf("delete topic %s: %w", topic, kerr.ErrorForCode(t.ErrorCode))
		}
	}
	return nil
}

// waitZnode waits until a znode exists, or until it does not.
func (s *site) waitZnode(ctx context.Context, path string, exists bool) error {
	return s.Until(ctx, path, func(r *kafka.Reads) (string, error) {
		data, err := r.Get(path)
		if err != nil || (data != nil) == exists {
			return "", err
		}
		return fmt.Sprintf("exists: %t", !exists), nil
	})
}

var victimPath = fmt.Sprint("/brokers/ids/", victim)

// startVictim returns when the broker has registered.
func (s *site) startVictim(ctx context.Context) error {
	s.client.disconnect(victim)
	// The process has ended, so nothing is gained by waiting for its session.
	if err := s.Conn.Delete(victimPath, -1); err != nil && !errors.Is(err, zk.ErrNoNode) {
		return err
	}
	if err := s.Broker(victim).Start(); err != nil {
		return err
	}
	return s.waitZnode(ctx, victimPath, true)
}

type state = kmsg.MetadataResponseTopicPartition

func inSync(p state) bool    { return len(p.ISR) == len(p.Replicas) }
func preferred(p state) bool { return p.Leader == p.Replicas[0] }

// waitMetadata waits until a condition holds for all partitions. To spare the brokers, it polls one topic for which it does not hold yet.
func (s *site) waitMetadata(ctx context.Context, what string, holds func(state) bool) error {
	pending := s.all
	for asked := topicsOf(pending); ; {
		v, err := s.client.metadata(ctx, asked...)
		if err != nil {
			return fmt.Errorf("waiting for %s of %d partitions: %w", what, len(pending), err)
		}
		pending = slices.DeleteFunc(slices.Clone(pending), func(p partition) bool { known, ok := v[p]; return ok && holds(known) })
		if len(pending) == 0 {
			return nil
		}
		if last := pending[len(pending)-1].topic; slices.Contains(asked, last) {
			asked = []string{last}
			sleep(ctx, 100*time.Millisecond)
		} else {
			asked = topicsOf(pending)
		}
	}
}

// waitQuiet waits until no broker handles a LeaderAndIsr request, and none has logged anything for longer than a fetcher backs off.
func (s *site) waitQuiet(ctx context.Context) error {
	const quiet = 1200 * time.Millisecond
	for last := time.Now(); time.Since(last) < quiet+s.heldBack; {
		if !sleep(ctx, 100*time.Millisecond) {
			return fmt.Errorf("waiting for the brokers to become idle: %w", ctx.Err())
		}
		for _, l := range s.logs {
			grown, err := l.read()
			if err != nil {
				return err
			}
			if l.handling = l.handling && s.Broker(l.broker).Running(); grown || l.handling {
				last = time.Now()
			}
		}
	}
	return nil
}

// requestsSince returns the requests that waitQuiet has found, and forgets all.
func (s *site) requestsSince(t time.Time) (all []request) {
	for _, l := range s.logs {
		all = append(all, slices.DeleteFunc(l.requests, func(r request) bool { return r.start.Before(t) })...)
		l.requests = nil
	}
	return all
}

func (s *site) view(ctx context.Context) (view, error) {
	return s.client.metadata(ctx, topicsOf(s.all)...)
}

// electPreferred returns when the metadata names the preferred leaders.
func (s *site) electPreferred(ctx context.Context) error {
	req := &kmsg.ElectLeadersRequest{Version: 2, TimeoutMillis: int32(stepLimit.Milliseconds())}
	resp, err := s.askController(ctx, req)
	if err == nil {
		err = kerr.ErrorForCode(resp.(*kmsg.ElectLeadersResponse).ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("elect the preferred leaders: %w", err)
	}
	return s.waitMetadata(ctx, "the preferred leaders", preferred)
}

// restoreVictim starts the broker unless it runs, and waits until it is in sync.
func (s *site) restoreVictim(ctx context.Context) error {
	if s.Broker(victim).Running() {
		return nil
	}
	if err := s.startVictim(ctx); err != nil {
		return err
	}
	if err := s.waitMetadata(ctx, "the full ISRs", inSync); err != nil {
		return err
	}
	return s.waitQuiet(ctx)
}

// victimLeads returns the number of partitions that the victim leads.
func (s *site) victimLeads(ctx context.Context) (int, error) {
	v, err := s.view(ctx)
	n := 0
	for _, p := range v {
		if p.Leader == victim {
			n++
		}
	}
	return n, err
}

// balance makes all replicas in sync, and all leaders the preferred ones.
func (s *site) balance(ctx context.Context) error {
	if err := s.restoreVictim(ctx); err != nil {
		return err
	}
	if n, err := s.victimLeads(ctx); err != nil || n == len(s.all)/3 {
		return err
	}
	if err := s.electPreferred(ctx); err != nil {
		return err
	}
	return s.waitQuiet(ctx)
}

// unbalance makes all replicas in sync, and leaves the victim without leaders.
func (s *site) unbalance(ctx context.Context) error {
	if err := s.restoreVictim(ctx); err != nil {
		return err
	}
	if n, err := s.victimLeads(ctx); err != nil || n == 0 {
		return err
	}
	if err := s.stopVictim(ctx); err != nil {
		return err
	}
	return s.restoreVictim(ctx)
}

// stopVictim ends the broker with a controlled shutdown.
func (s *site) stopVictim(ctx context.Context) error {
	if err := s.Broker(victim).Terminate(ctx); err != nil {
		return err
	}
	return s.waitMetadata(ctx, "the shrunk ISRs", func(p state) bool { return !inSync(p) })
}
