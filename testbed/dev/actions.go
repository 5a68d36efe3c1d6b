package dev

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"baton/partition"
)

// broker is a broker with the state of its process and network.
type broker struct {
	Broker
	state  processState
	since  time.Time
	cutOff bool
}

// processState is the state of a broker's process.
type processState string

const (
	running processState = "running"
	killed  processState = "killed"
	paused  processState = "paused"
	stopped processState = "stopped"
)

func (b *broker) status() processState { return cmp.Or(b.state, running) }

func (b *broker) setState(f processState) { b.state, b.since = f, time.Now() }

// healthy reports whether the broker is running and reachable.
func (b *broker) healthy() bool { return b.status() == running && !b.cutOff }

func (b *broker) expect(f processState) error {
	if b.status() != f {
		return fmt.Errorf("broker %d is %s", b.ID(), b.status())
	}
	return nil
}

// Kill is kill -9. The ZooKeeper session stays until it expires, and the broker keeps its disk.
func (w *World) Kill(id int32) error {
	b, err := w.broker(id)
	if err != nil {
		return err
	}
	if err := b.expect(running); err != nil && b.status() != paused { // a paused process can be killed, too
		return err
	}
	if err := b.Broker.Kill(); err != nil {
		return err
	}
	b.setState(killed)
	return nil
}

// Restart restarts a broker, or resumes a paused one.
func (w *World) Restart(ctx context.Context, id int32) error {
	b, err := w.broker(id)
	if err != nil {
		return err
	}
	switch b.status() {
	case running:
		return fmt.Errorf("broker %d is running already", id)
	case paused:
		err = b.Resume()
	default:
		ctx, cancel := context.WithTimeout(ctx, w.o.Patience)
		defer cancel()
		err = b.Start(ctx)
	}
	if err == nil {
		b.setState(running)
	}
	return err
}

// Pause is SIGSTOP.
func (w *World) Pause(id int32) error {
	b, err := w.broker(id)
	if err != nil {
		return err
	}
	if err := errors.Join(b.expect(running), b.Broker.Pause()); err != nil {
		return err
	}
	b.setState(paused)
	return nil
}

// Stop is SIGTERM, which starts a controlled shutdown.
func (w *World) Stop(ctx context.Context, id int32) (clean bool, err error) {
	b, err := w.broker(id)
	if err != nil {
		return false, err
	}
	if err := b.expect(running); err != nil {
		return false, err
	}
	clean, err = b.Broker.Stop(ctx)
	if err == nil {
		b.setState(stopped)
	}
	return clean, err
}

// Cut separates a broker from the others (Cluster.CutOff). Clients can still connect to it.
func (w *World) Cut(id int32) error { return w.cut(id, true) }

// Heal undoes Cut.
func (w *World) Heal(id int32) error { return w.cut(id, false) }

func (w *World) cut(id int32, off bool) error {
	b, err := w.broker(id)
	if err != nil {
		return err
	}
	if b.cutOff == off {
		return fmt.Errorf("broker %d is already in this state", id)
	}
	if err := b.Broker.Cut(off); err != nil {
		return err
	}
	b.cutOff = off
	hosts := []string{zooKeeperHost}
	for _, other := range w.brokers {
		if other != b {
			hosts = append(hosts, brokerHost(other.ID()))
		}
	}
	for _, n := range w.batons {
		hosts = append(hosts, n.host())
	}
	for _, h := range hosts {
		if off {
			w.net.Cut(brokerHost(id), h)
		} else {
			w.net.Heal(brokerHost(id), h)
		}
	}
	return nil
}

// EndZooKeeper separates the Batons from ZooKeeper until the end of the run.
func (w *World) EndZooKeeper() {
	for _, b := range w.batons {
		w.net.Cut(b.host(), zooKeeperHost)
	}
}

// awaitExpired waits until a broker's session has expired and no leader or larger ISR includes the broker.
func (w *World) awaitExpired(ctx context.Context, id int32) error {
	return w.await(ctx, fmt.Sprintf("broker %d's session to expire, and for new leaders", id), func() bool {
		if _, online := w.history.Brokers()[id]; online {
			return false
		}
		for _, p := range w.history.Partitions() {
			if p.State.Leader == id || len(p.State.ISR) > 1 && slices.Contains(p.State.ISR, id) {
				return false
			}
		}
		return true
	})
}

// awaitFullISRs waits until each ISR has all running replicas.
func (w *World) awaitFullISRs(ctx context.Context) error {
	return w.await(ctx, "full ISRs", func() bool {
		for _, p := range w.history.Partitions() {
			for _, r := range p.Replicas {
				if b, err := w.broker(r); err == nil && b.healthy() && !slices.Contains(p.State.ISR, r) {
					return false
				}
			}
			if !w.hasLeader(p) {
				return false
			}
		}
		return true
	})
}

// ShrinkToDead shrinks a partition's ISR to one broker and stops this broker: it kills the followers, then the leader, and restarts the
// followers, which lack the leader's last records.
func (w *World) ShrinkToDead(ctx context.Context, id partition.ID) error {
	p, ok := w.history.Partition(id)
	if !ok || !w.hasLeader(p) {
		return fmt.Errorf("%v has no leader", id)
	}
	leader := p.State.Leader
	if b, err := w.broker(leader); err != nil || !b.healthy() {
		return fmt.Errorf("leader %[2]d of %[1]v is not healthy", id, leader)
	}
	var followers []int32
	for _, r := range p.Replicas {
		if b, err := w.broker(r); r != leader && err == nil && b.status() == running {
			followers = append(followers, r)
			w.out.Say("kill -9 broker %d, a follower of %v", r, id)
			if err := w.Kill(r); err != nil {
				return err
			}
		}
	}
	err := w.await(ctx, "an ISR of one", func() bool {
		p, _ := w.history.Partition(id)
		return len(p.State.ISR) == 1 && p.State.ISR[0] == leader
	})
	if err != nil {
		return err
	}
	w.elections.chapter()
	if err := w.Progress(ctx, id); err != nil {
		return err
	}
	w.out.Say("kill -9 broker %d, the leader of %v and its only in-sync replica", leader, id)
	if err := w.Kill(leader); err != nil {
		return err
	}
	if err := w.awaitExpired(ctx, leader); err != nil {
		return err
	}
	for _, r := range followers {
		w.out.Say("restarting broker %d", r)
		if err := w.Restart(ctx, r); err != nil {
			return err
		}
	}
	return nil
}
