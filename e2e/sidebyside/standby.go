package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"baton/e2e/batonproc"
	"baton/e2e/kafka"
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

// standbyScenario returns a scenario that only a Baton with a standby plays. play gets the controller epoch of the clean cluster.
func standbyScenario(play func(r *rig, ctx context.Context, before int32) error) func(*rig, context.Context) error {
	return func(r *rig, ctx context.Context) error {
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
		return play(r, ctx, before)
	}
}

// warmFailover has the standby take over from an idle controller.
func (r *rig) warmFailover(ctx context.Context, before int32) error {
	r.dirty = true // the next scenario begins after the same steps as without a standby
	return r.toStandby(ctx, "failover, warm standby", nil, func() error { return nil }, r.everything(before))
}

// failoverMidway has the standby take over while the loss of a broker is dealt with.
func (r *rig) failoverMidway(ctx context.Context, before int32) error {
	gone := r.toLose(1)
	// A third of the states have new leaders and come first, the others follow in their order.
	middle := r.partitions / 4
	for !r.layout.has(middle, gone[0].id) || r.layout.first(middle) == gone[0].id {
		middle++
	}
	_, _, written, err := r.conn.GetW(statePath(r.layout.partition(middle)))
	if err != nil {
		return err
	}
	all := r.everything(before)
	all.met = func(_ int, h *sentState) bool { return h.controller > before && !h.inSync(gone[0].id) }
	r.dirty = true
	err = r.toStandby(ctx, "failover while a broker is lost", gone, func() error {
		gone[0].leave()
		select {
		case <-written:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}, all)
	if err == nil {
		err = r.same(ctx, "failover while a broker is lost", true)
	}
	if err != nil {
		return err
	}
	return r.rejoin(ctx, gone)
}

// toStandby calls first, stops the active Baton where it is, and takes the role from it. The clock runs from then on, so that it says nothing of how a
// death is noticed. Afterwards the two have changed places.
func (r *rig) toStandby(ctx context.Context, name string, absent []*stub, first func() error, g *goal) error {
	r.process, r.standby = r.standby, r.process
	u, begun, err := r.timedFrom(ctx, absent, func() (time.Time, error) {
		if err := first(); err != nil {
			return time.Time{}, err
		}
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
