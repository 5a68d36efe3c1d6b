package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"baton/internal/sleep"
	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
)

// This file measures what a silent process holds up besides the partitions that it leads. The process returns after each measurement.

// silentRows returns the time until the partitions that a silent broker follows accept writes. If the setting has that, it also returns
// the time until another controller has followed a silent one.
func (s *site) silentRows(ctx context.Context, rows []row, controller string, rounds int) ([]row, error) {
	for _, m := range []struct {
		what    string
		measure func(context.Context) (time.Duration, error)
		applies bool
	}{
		{"until the partitions that a broker follows accept writes", s.silenceFollower, true},
		{"until another controller has followed the active one", s.silenceController, s.together},
	} {
		r := row{what: m.what + "; " + s.name, controller: controller, silence: true}
		for i := 0; i < rounds && m.applies; i++ {
			took, err := m.measure(ctx)
			if err == nil {
				err = s.settle(ctx)
			}
			if err != nil {
				return append(rows, r), err
			}
			say("%s, %s: %v", r.what, controller, took.Round(time.Millisecond))
			r.writes = append(r.writes, took)
		}
		if m.applies {
			rows = append(rows, r)
		}
	}
	return rows, nil
}

// settle waits until the cluster is as it was before a failure.
func (s *site) settle(ctx context.Context) error {
	if err := s.WaitISRFull(ctx, s.topics...); err != nil {
		return err
	}
	return s.electPreferred(ctx)
}

// pausable is a broker, a Baton or a KRaft controller.
type pausable interface {
	Pause() error
	Resume() error
}

// whileSilent freezes a process, or lets its host vanish, and returns the time until await has returned. The process
// stays silent until each further wait has ended, too.
func (s *site) whileSilent(p pausable, host kafka.Host, await func() error, further ...func() error) (time.Duration, error) {
	var at time.Time
	freeze := func() error { at = time.Now(); return p.Pause() }
	var err error
	if s.failure == powerless {
		err = s.hosts.Vanish(host, freeze)
	} else {
		err = freeze()
	}
	if err == nil {
		err = await()
	}
	took := time.Since(at)
	for _, wait := range further {
		err = errors.Join(err, wait())
	}
	if s.failure == powerless {
		err = errors.Join(err, s.hosts.Restore(host))
	}
	return took, errors.Join(err, p.Resume())
}

func (s *site) brokerHost(b *kafka.Broker) kafka.Host {
	if s.hosts.brokers == nil {
		return kafka.Host{}
	}
	return s.hosts.brokers[b.ID()-1]
}

func (s *site) silenceFollower(ctx context.Context) (time.Duration, error) {
	victim, _, err := s.victims(ctx, false)
	if err != nil {
		return 0, err
	}
	led := map[int]partitions{}
	for id := 1; id <= brokers; id++ {
		if id != victim.ID() {
			if led[id], err = ledBy(ctx, s.Broker(id), s.topics); err != nil {
				return 0, err
			}
		}
	}
	writeAll := func() error {
		var writing sync.WaitGroup
		errs := make([]error, brokers+1)
		for id, all := range led {
			writing.Go(func() { errs[id] = all.write(ctx, s.Broker(id).Addr()) })
		}
		writing.Wait()
		return errors.Join(errs...)
	}
	for range 3 { // the brokers have caught up with the last round
		if err := writeAll(); err != nil {
			return 0, err
		}
	}
	return s.whileSilent(victim, s.brokerHost(victim), writeAll)
}

func (s *site) silenceController(ctx context.Context) (time.Duration, error) {
	if s.kraft != nil {
		return s.silenceKRaft(ctx)
	}
	held, err := s.zooKeeper.WaitController(ctx, nil)
	if err != nil {
		return 0, err
	}
	replaced := func() error {
		_, err := s.zooKeeper.WaitController(ctx, func(id int) bool { return id != held.BrokerID })
		return err
	}
	if held.BrokerID < batonproc.FirstID {
		b := s.Broker(held.BrokerID)
		return s.whileSilent(b, s.brokerHost(b), replaced, func() error { // otherwise the ISRs would still be full when it returns
			hasLeft := func(_ []int, p kafka.PartitionState) bool { return !slices.Contains(p.ISR, b.ID()) }
			return s.WaitPartitions(ctx, "the former controller to leave the ISRs", s.topics, hasLeft)
		})
	}
	n := held.BrokerID - batonproc.FirstID
	b := s.batons[n]
	if err := b.WaitReady(ctx); err != nil {
		return 0, err
	}
	took, err := s.whileSilent(b, s.hosts.batons[n], replaced)
	if now, _ := s.zooKeeper.WaitController(ctx, nil); err == nil && now.BrokerID < batonproc.FirstID {
		err = fmt.Errorf("broker %d has won the role", now.BrokerID)
	}
	// For a minute, a Baton that was replaced waits longer before it replaces another one. So it is started again.
	return took, errors.Join(err, b.Kill(), b.Start(), b.WaitStandby(ctx), b.WaitReady(ctx), pause(ctx, 2*time.Second))
}

func (s *site) silenceKRaft(ctx context.Context) (time.Duration, error) {
	active, n, err := s.kraft.WaitActive(ctx, nil)
	if err != nil {
		return 0, err
	}
	took, err := s.whileSilent(active, s.hosts.batons[n], func() error {
		_, _, err := s.kraft.WaitActive(ctx, active)
		return err
	})
	return took, errors.Join(err, pause(ctx, 5*time.Second)) // it has to become a follower, and to catch up
}

// pause lets processes settle whose state no request shows.
func pause(ctx context.Context, d time.Duration) error {
	sleep.For(ctx, d)
	return ctx.Err()
}
