package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"baton/testbed/e2e/kafka"
)

// all does something with every stub at once.
func (r *rig) all(do func(n int, s *stub) error) error {
	errs := make([]error, len(r.stubs))
	var wg sync.WaitGroup
	for n, s := range r.stubs {
		wg.Go(func() { errs[n] = do(n, s) })
	}
	wg.Wait()
	return errors.Join(errs...)
}

// informed is the goal that all brokers know a leader of every partition, from the controller: an idle broker may have been the controller
// for a moment.
func (r *rig) informed() *goal {
	return &goal{name: "every broker informed",
		needs: func(id int32, i int) (bool, bool) { return r.layout.has(i, id), true },
		met:   func(_ int, h *sentState) bool { return h.leader >= 0 && int(h.by) == r.process.id }}
}

const (
	allRestart = "all brokers restart"
	// everyLeaderKnows is its milestone: each partition has a leader, whose broker was sent that.
	everyLeaderKnows = allRestart + ", leaders know"
)

// clusterRestart has all brokers crash at once, and start again when the controller has dealt with that. It ends when followers and the
// brokers' metadata know the leaders, too, because clients cannot write before.
func (r *rig) clusterRestart(ctx context.Context) error {
	if err := r.clean(ctx); err != nil {
		return err
	}
	r.dirty = true
	_ = r.all(func(_ int, s *stub) error {
		s.logs.writtenIn(r.inOrder(0).LeaderEpoch)
		s.crash()
		return nil
	})
	if err := r.settled(ctx); err != nil {
		return err
	}
	u, begun, l, err := r.leaders(ctx, allRestart, true, func() (time.Time, error) {
		err := r.all(func(_ int, s *stub) error { return s.restart(r.damaged) })
		return time.Now(), err
	})
	if err != nil {
		return err
	}
	r.report(result{Scenario: everyLeaderKnows, Seconds: l.complete.Sub(begun).Seconds()})
	u.Scenario = allRestart
	r.report(u)
	return r.all(func(_ int, s *stub) error { s.logs.repair(); return nil })
}

// zooKeeperOutage stops ZooKeeper until the sessions of all brokers and of the controller have expired. No broker stops: when ZooKeeper
// answers again each registers anew, within a second as Kafka's client does, and knows all its partitions.
func (r *rig) zooKeeperOutage(ctx context.Context) error {
	const name = "ZooKeeper outage"
	if err := r.clean(ctx); err != nil {
		return err
	}
	r.dirty = true
	if err := r.stopStandby(ctx); err != nil { // either Baton could claim afterwards
		return err
	}
	u, _, l, err := r.leaders(ctx, name, false, func() (time.Time, error) { return r.outageWithoutRival(ctx) })
	if err != nil {
		return err
	}
	u.Scenario, u.Offline = name, &offline{Partitions: l.ever, Longest: l.longest.Seconds()}
	r.report(u)
	return nil
}

// outageWithoutRival is outage, after which the same process is the controller. Either of Kafka's two brokers could claim the role, so
// the other one is stopped until then.
func (r *rig) outageWithoutRival(ctx context.Context) (ended time.Time, err error) {
	if r.who.baton {
		return r.outage(ctx)
	}
	before, err := r.controllerEpoch()
	if err != nil {
		return ended, err
	}
	rival := r.cluster.Broker(r.standby.id)
	if err = rival.Pause(); err == nil {
		ended, err = r.outage(ctx)
	}
	if err == nil {
		err = kafka.Eventually(ctx, "the claim", func(context.Context) (bool, error) {
			epoch, err := r.controllerEpoch()
			return epoch > before, err
		})
	}
	return ended, errors.Join(err, rival.Resume())
}

// outage returns when ZooKeeper has answered again and all stubs are registered; the time is that of the first.
func (r *rig) outage(ctx context.Context) (ended time.Time, err error) {
	if err := r.zooKeeper.pause(); err != nil {
		return ended, err
	}
	// A client that still tries to reconnect could save its session in the moment in which ZooKeeper goes on: the stubs' have closed theirs
	// by then, which ZooKeeper reads first.
	_ = r.all(func(_ int, s *stub) error { s.leave(); return nil })
	select {
	case <-ctx.Done():
		return ended, ctx.Err()
	case <-time.After(session + 2*tickTime): // it looks for expired sessions once a tick
	}
	ended = time.Now()
	if err := r.zooKeeper.resume(); err != nil {
		return ended, err
	}
	return ended, r.all(func(n int, s *stub) error {
		time.Sleep(time.Duration(n) * time.Second / time.Duration(len(r.stubs)))
		return s.register()
	})
}

// leaders follows which partitions have leaders from a trigger on until the controller has nothing left to do. Every partition has one
// then, or the scenario has failed. Brokers that crashed begin without leaders, and a partition has one as soon as that broker knows. If
// they went on, a partition is also without a leader while any broker's metadata says so.
func (r *rig) leaders(ctx context.Context, name string, crashed bool, trigger func() (time.Time, error)) (u result, begun time.Time, l *leadership, err error) {
	r.keep = true
	defer func() {
		for _, f := range r.kept {
			r.stubs[f.stub].done([]frame{f.frame})
		}
		r.keep, r.kept = false, nil
	}()
	goal := r.informed()
	if u, begun, err = r.timedFrom(ctx, nil, trigger, goal); err == nil {
		err = r.settled(ctx)
	}
	if err != nil {
		return u, begun, nil, fmt.Errorf("%s: %w", name, err)
	}
	for n, s := range r.stubs {
		r.finished(n, s.take())
	}
	var nobody time.Time
	if crashed {
		nobody = begun
	}
	l = newLeadership(r.receivers, !crashed, nobody)
	if err := l.follow(r.kept); err != nil {
		return u, begun, nil, fmt.Errorf("%s: %w", name, err)
	}
	if l.offline > 0 {
		return u, begun, nil, fmt.Errorf("%s: %d partitions are left without a leader", name, l.offline)
	}
	u.Seconds, u.Affected = goal.last().Sub(begun).Seconds(), r.layout.total()
	return u, begun, l, r.led(ctx, name)
}

// settled waits until the controller has dealt with all that has happened.
func (r *rig) settled(ctx context.Context) error {
	if err := r.done(ctx); err != nil {
		return err
	}
	return r.waitIdle(ctx)
}

// led makes sure that each partition's leader in ZooKeeper is one of its in-sync replicas. States are not compared between controllers:
// which replica left the ISR last depends on the order in which sessions end.
func (r *rig) led(ctx context.Context, name string) error {
	if !r.compared {
		return nil
	}
	states, err := r.layout.states(ctx, r.zooKeeper.addrs[0])
	if err != nil {
		return err
	}
	for i, s := range states {
		if !slices.Contains(s.ISR, s.Leader) || !r.layout.has(i, s.Leader) {
			topic, number := r.layout.partition(i)
			return errors.Join(errDiffers, fmt.Errorf("%s: %s-%d: %s has %+v", name, topic, number, r.who.name, s))
		}
	}
	return nil
}
