package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"baton/testbed/e2e/batonproc"
	"baton/testbed/e2e/kafka"
)

// startStandby starts the other Baton, unless it runs or none is wanted. The second broker beside Kafka's controller runs all the time.
func (r *rig) startStandby(ctx context.Context) (err error) {
	switch b := r.standby.baton; {
	case !r.who.baton, r.who.single, r.standby.pid != 0:
	case b == nil:
		r.standby, err = r.startBaton(ctx, batonproc.FirstID+1)
	default:
		err = b.Start()
		r.standby = batonProcess(b)
	}
	return err
}

// readyStandby returns when the other Baton runs and has nothing left to read.
func (r *rig) readyStandby(ctx context.Context) error {
	if err := r.startStandby(ctx); err != nil || r.standby.baton == nil || r.standby.pid == 0 {
		return err
	}
	return current(ctx, r.standby.baton)
}

// stopStandby stops the other Baton.
func (r *rig) stopStandby(ctx context.Context) error {
	if r.standby.baton == nil {
		return nil
	}
	r.standby.pid = 0
	return r.standby.baton.Terminate(ctx)
}

// vacate deletes /controller, and keeps the idle broker from claiming it. That one would go on telling the stubs for half a minute after
// it has lost the role again.
func (r *rig) vacate(ctx context.Context) error {
	if r.alone {
		return r.conn.Delete("/controller", -1)
	}
	idle := r.cluster.Broker(1)
	if !r.who.baton {
		idle = r.cluster.Broker(r.standby.id)
	}
	err := errors.Join(idle.Pause(), r.conn.Delete("/controller", -1))
	if err == nil {
		err = kafka.Eventually(ctx, "the claim", func(context.Context) (bool, error) {
			exists, _, err := r.conn.Exists("/controller")
			return exists, err
		})
	}
	return errors.Join(err, idle.Resume())
}

// warmFailover stops the idle active Baton where it is, and takes the role from it. The clock runs from then on, so the figure does not
// include how a crash is noticed. Afterwards the two Batons have changed places. Only a Baton with a standby plays it.
func (r *rig) warmFailover(ctx context.Context) error {
	const name = "failover, warm standby"
	if !r.who.baton || r.who.single {
		return nil
	}
	if err := r.clean(ctx); err != nil {
		return err
	}
	before, err := r.controllerEpoch()
	if err != nil {
		return err
	}
	r.dirty = true // the next scenario begins after the same steps as without a standby
	r.process, r.standby = r.standby, r.process
	g := r.everything(before)
	u, begun, err := r.timedFrom(ctx, nil, func() (time.Time, error) {
		begun := time.Now()
		return begun, errors.Join(r.standby.baton.Pause(), r.vacate(ctx))
	}, g)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	u.Scenario, u.Seconds, u.Affected = name, g.last().Sub(begun).Seconds(), r.partitions
	r.report(u)
	if err := r.phases(ctx, name, "claim"); err != nil {
		return err
	}
	return errors.Join(r.standby.baton.Resume(), r.jobRuns(ctx), r.waitIdle(ctx))
}

// current waits until a standby's metrics say that its image is as ZooKeeper has it.
func current(ctx context.Context, b *batonproc.Baton) error {
	return kafka.Eventually(ctx, "the standby's image to be current", func(ctx context.Context) (bool, error) {
		status, text, err := b.Get(ctx, "/metrics")
		if err != nil {
			return false, fmt.Errorf("%d: %w", status, err)
		}
		warm, _ := metric(text, "baton_image_warm")
		dirty, _ := metric(text, "baton_image_dirty_znodes")
		return warm == 1 && dirty == 0, fmt.Errorf("warm: %g, %g znodes to be read", warm, dirty)
	})
}
