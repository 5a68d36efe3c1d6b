package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
	"baton/testbed/e2e/sequence"
	"baton/testbed/kit/load"
)

const (
	work       = "work" // ordinary work
	restart    = "restart"
	moves      = "moves"
	removal    = "remove-leaders"
	everything = "restart-all"
	powerAway  = "power-away"
)

// incident is something that goes wrong, or that operators plan. It ends when everything that it has ended runs again. It waits for states, such as a
// registration that has ended, never for a time.
type incident struct {
	title string
	do    func(r *run, ctx context.Context, broker *kafka.Broker) error
}

var incidents = map[string]incident{
	restart:      {"planned restart of a broker", (*run).restartBroker},
	removal:      {"reassignment that removes all leaders", (*run).removeLeaders},
	everything:   {"clean restart of everything", (*run).restartEverything},
	moves:        {"new preferred leaders for all partitions", (*run).moveLeaders},
	"kill":       {"`kill -9` of a broker", (*run).crash},
	"freeze":     {"broker process stopped", (*run).freeze},
	"disk":       {"log directory lost", (*run).loseDirectory},
	"power":      {"power failure", func(r *run, ctx context.Context, _ *kafka.Broker) error { return r.powerFailure(ctx, nil) }},
	powerAway:    {"power failure, one broker stays away", (*run).powerFailure},
	"controller": {"planned restart of the controller", (*run).restartController},
	"failover":   {"`kill -9` of the controller", (*run).killController},
	"zookeeper": {"restart of ZooKeeper", func(r *run, ctx context.Context, _ *kafka.Broker) error {
		return r.cluster.ZooKeeper.Servers[0].Restart(ctx)
	}},
}

func names() []string { return slices.Sorted(maps.Keys(incidents)) }

func (r *run) restartBroker(ctx context.Context, b *kafka.Broker) error {
	r.interrupted(b.ID())
	return b.Restart(ctx)
}

// moveLeaders gives each partition another preferred leader, which is elected then.
func (r *run) moveLeaders(ctx context.Context, _ *kafka.Broker) error {
	r.moved++
	return r.reassign(ctx, func(t load.Target) []int32 { return replicas(int(t.Partition) + r.moved) })
}

// removeLeaders takes each partition away from its leader. Then it assigns all brokers again, so the former leaders copy the whole logs.
func (r *run) removeLeaders(ctx context.Context, _ *kafka.Broker) error {
	leaders := map[load.Target]int{}
	for _, t := range targets(topics()...) {
		state, err := r.cluster.State(t.Topic, strconv.Itoa(int(t.Partition)))
		if err != nil {
			return err
		}
		leaders[t] = state.Leader
	}
	all := func(t load.Target) []int32 { return replicas(leaders[t] - 1) } // The leader is the first.
	if err := r.reassign(ctx, func(t load.Target) []int32 { return all(t)[1:] }); err != nil {
		return err
	}
	if err := r.countLeftovers(ctx, removal); err != nil {
		return err
	}
	return r.reassign(ctx, all)
}

// reassign reassigns all partitions of the topics that each week has.
func (r *run) reassign(ctx context.Context, to func(load.Target) []int32) error {
	o := sequence.Op{Kind: sequence.Reassign}
	for _, t := range targets(topics()...) {
		o.Moves = append(o.Moves, sequence.Move{ID: sequence.ID(t), To: to(t)})
	}
	_, err := r.site.Run(ctx, r.model, []sequence.Op{o})
	return err
}

// crash ends a broker, and starts it when its ZooKeeper session has expired: before that, a broker refuses to start.
func (r *run) crash(ctx context.Context, b *kafka.Broker) error {
	r.interrupted(b.ID())
	if err := b.Kill(); err != nil {
		return err
	}
	return r.start(ctx, b)
}

func (r *run) start(ctx context.Context, brokers ...*kafka.Broker) error {
	for _, b := range brokers {
		if err := b.WaitGone(ctx); err != nil {
			return err
		}
	}
	for _, b := range brokers {
		if err := b.Start(); err != nil {
			return err
		}
	}
	for _, b := range brokers {
		if err := b.WaitRegistered(ctx); err != nil {
			return err
		}
	}
	return nil
}

// freeze stops a process, with its connections open, until clients write to the other brokers.
func (r *run) freeze(ctx context.Context, b *kafka.Broker) error {
	r.interrupted(b.ID())
	if err := b.Pause(); err != nil {
		return err
	}
	err := errors.Join(b.WaitGone(ctx), r.watch.progress(ctx))
	if err := errors.Join(err, b.Resume()); err != nil {
		return err
	}
	return b.WaitRegistered(ctx)
}

// loseDirectory takes one of a broker's log directories away. When others lead its partitions, the broker is restarted with an empty one.
func (r *run) loseDirectory(ctx context.Context, b *kafka.Broker) error {
	dir := b.DataDirs()[0]
	logs, err := logsIn(dir)
	if err != nil {
		return err
	}
	dropped, abandoned := r.watchCoordinators(r.cluster.Brokers, droppedMarker), r.watchCoordinators([]*kafka.Broker{b}, abandonedCommit...)
	lost := dir + ".lost"
	if err := os.Rename(dir, lost); err != nil { // the next checkpoint finds no directory
		return err
	}
	for _, l := range logs {
		if err := r.waitReplaced(ctx, b, filepath.Join("/brokers/topics", l.topic, "partitions", l.partition, "state")); err != nil {
			return err
		}
	}
	hangs := func(client string) bool { return client == pauseTxn && (dropped() != nil || abandoned() != nil) }
	if err := errors.Join(r.watch.progressExcept(ctx, hangs), os.RemoveAll(lost), os.Mkdir(dir, 0o755)); err != nil {
		return err
	}
	if err := r.restartBroker(ctx, b); err != nil {
		return err
	}
	if coordinator := dropped(); r.watch.hanging.Load() {
		return r.endHang(ctx, coordinator)
	}
	return nil
}

// waitReplaced waits until a broker has left the ISR of a partition.
func (r *run) waitReplaced(ctx context.Context, b *kafka.Broker, path string) error {
	return r.cluster.Until(ctx, "the failed replica to leave the ISR", func(read *kafka.Reads) (string, error) {
		data, err := read.Get(path)
		if err != nil || data == nil { // a deleted topic
			return "", err
		}
		var p kafka.PartitionState
		if err := json.Unmarshal(data, &p); err != nil {
			return "", err
		}
		if p.Leader < 0 || slices.Contains(p.ISR, b.ID()) {
			return fmt.Sprintf("%s is %s", path, data), nil
		}
		return "", nil
	})
}

// restartEverything shuts down all brokers at once, then the Batons, then ZooKeeper, and starts them in the opposite order.
func (r *run) restartEverything(ctx context.Context, _ *kafka.Broker) error {
	for _, group := range r.processes() {
		if err := atOnce(group, func(p *kafka.Process) error { return p.Terminate(ctx) }); err != nil {
			return err
		}
	}
	return r.startEverything(ctx, nil)
}

// powerFailure kills everything at once.
func (r *run) powerFailure(ctx context.Context, away *kafka.Broker) error {
	if err := atOnce(slices.Concat(r.processes()...), (*kafka.Process).Kill); err != nil {
		return err
	}
	return r.startEverything(ctx, away)
}

// processes returns those of the brokers, of the Batons, and of ZooKeeper.
func (r *run) processes() [][]*kafka.Process {
	var brokers, batons []*kafka.Process
	for _, b := range r.cluster.Brokers {
		brokers = append(brokers, b.Process)
	}
	for _, b := range r.batons {
		batons = append(batons, b.Process)
	}
	return [][]*kafka.Process{brokers, batons, {r.cluster.ZooKeeper.Servers[0].Process}}
}

// atOnce calls f for all elements at the same time, and waits for the results.
func atOnce[T any](all []T, f func(T) error) error {
	var wg sync.WaitGroup
	errs := make([]error, len(all))
	for i, one := range all {
		wg.Go(func() { errs[i] = f(one) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// startEverything starts a cluster of which no process runs. A broker that stays away is started when clients can use all partitions again.
func (r *run) startEverything(ctx context.Context, away *kafka.Broker) error {
	for _, b := range r.cluster.Brokers {
		r.interrupted(b.ID())
	}
	for _, b := range r.batons {
		r.interrupted(b.ID())
	}
	if err := r.cluster.ZooKeeper.Servers[0].Restart(ctx); err != nil {
		return err
	}
	for _, b := range r.batons {
		if err := b.Start(); err != nil {
			return err
		}
	}
	if err := r.start(ctx, slices.DeleteFunc(slices.Clone(r.cluster.Brokers), func(b *kafka.Broker) bool { return b == away })...); err != nil {
		return err
	}
	if away != nil {
		if err := r.watch.progress(ctx); err != nil {
			return err
		}
		if err := r.start(ctx, away); err != nil {
			return err
		}
	}
	return r.countAwaited()
}

// countAwaited notes the time in which some brokers had registered after an outage of all, and others did not accept connections yet. The
// last one has just opened its port. That can be seconds after its registration, in which Kafka's controller names it as a leader, so that
// clients get failed connections instead of error codes.
func (r *run) countAwaited() error {
	var registered []int64
	for _, b := range r.cluster.Brokers {
		_, stat, err := r.cluster.Conn.Get(fmt.Sprint("/brokers/ids/", b.ID()))
		if err != nil {
			return fmt.Errorf("reading the registration of broker %d: %w", b.ID(), err)
		}
		registered = append(registered, stat.Ctime)
	}
	r.watch.awaited(time.UnixMilli(slices.Min(registered)), time.Now())
	return nil
}

// controller returns the active controller: a Baton, or else a broker.
func (r *run) controller(ctx context.Context) (*batonproc.Baton, *kafka.Broker, error) {
	held, err := r.cluster.WaitController(ctx, nil)
	if err != nil {
		return nil, nil, err
	}
	for _, b := range r.batons {
		if b.ID() == held.BrokerID {
			return b, nil, nil
		}
	}
	return nil, r.cluster.Broker(held.BrokerID), nil
}

func (r *run) restartController(ctx context.Context, _ *kafka.Broker) error {
	baton, broker, err := r.controller(ctx)
	switch {
	case err != nil:
		return err
	case baton == nil:
		return r.restartBroker(ctx, broker)
	}
	r.interrupted(baton.ID())
	return errors.Join(baton.Restart(ctx), baton.WaitStandby(ctx), baton.WaitReady(ctx))
}

func (r *run) killController(ctx context.Context, _ *kafka.Broker) error {
	baton, broker, err := r.controller(ctx)
	switch {
	case err != nil:
		return err
	case baton == nil:
		return r.crash(ctx, broker)
	}
	r.interrupted(baton.ID())
	if err := baton.Signal(syscall.SIGKILL); err != nil {
		return err
	}
	_, err = r.cluster.WaitController(ctx, func(id int) bool { return id != baton.ID() })
	return errors.Join(err, baton.Kill(), baton.Start(), baton.WaitStandby(ctx), baton.WaitReady(ctx))
}
