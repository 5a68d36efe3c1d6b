package sim

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"baton/admin"
	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/units"
	"baton/testbed/kit/tier"
)

var moveSeeds = flag.Uint64("move-seeds", moveFaults, "TestDiskMoves: number of seeds")

// The faults during moves between disks. Each seed begins with another one, and the later seeds add random ones.
const (
	moveFailover = iota
	moveRestart
	moveHandBack
	moveCancel
	moveDeadBroker
	moveDeadDisk
	moveFaults
)

// A job moves replicas between disks, and reassigns one of their partitions, too.
func TestDiskMoves(t *testing.T) {
	tier.Need(t, tier.CI)
	for seed := *first; seed < *first+*moveSeeds; seed++ {
		var r Result
		inBubble(t, func() {
			w := &world{rng: rand.New(rand.NewPCG(seed, 0)), mix: crashMix, variety: &variety{releases: []string{"3.9.1"}, size: 20}}
			w.jobs, w.mix.elections = crashJob(w), true
			w.jobs.rng = rand.New(rand.NewPCG(seed, 1))
			r = w.run(func(ctx context.Context) error { return (&moveRun{jobs: w.jobs}).play(ctx, seed) })
		})
		if r.Err != nil {
			t.Errorf("seed %d: %v", seed, r.Err)
		}
	}
}

type moveRun struct {
	*jobs
	moves []job.Step
	had   [moveFaults]bool
}

func (r *moveRun) play(ctx context.Context, seed uint64) error {
	if err := r.until(ctx, func() bool { return r.startWith(ctx, r.plan) == nil }); err != nil {
		return err
	}
	r.disturb(ctx, int(seed%moveFaults))
	for range min(seed/moveFaults, 2) {
		r.disturb(ctx, r.rng.IntN(moveFaults))
	}
	for begun := time.Now(); r.isOpen(); time.Sleep(time.Second) {
		r.restartAll(ctx)
		switch p := r.progress(ctx); {
		case time.Since(begun) > jobTime:
			return fmt.Errorf("the job has not ended: %+v", p)
		case r.had[moveDeadBroker] && waitsFor(p, job.WaitBroker), r.had[moveDeadDisk] && waitsFor(p, job.WaitPartition):
			r.disturb(ctx, moveCancel)
		case waitsFor(p, job.WaitPaused, job.WaitCalm, job.WaitSlowed):
			r.change(ctx, admin.ResumeJob, 0)
		}
	}
	if err := r.checkEnd(); err != nil {
		return err
	}
	if err := r.settle(ctx); err != nil { // it repairs the hardware, and accepts no future log
		return err
	}
	var d *snapshot.Document
	if err := r.until(ctx, func() bool { // the last failover may follow the end of the job
		if n := r.activeNode(); n != nil {
			d, _ = n.Snapshot(ctx, nil)
		}
		return d != nil
	}); err != nil {
		return err
	}
	for _, m := range r.brokers {
		if uncleaned, _ := m.b.Moved(); len(uncleaned) > 0 || len(d.Broker(m.b.ID()).Throttles) > 0 {
			return fmt.Errorf("%s has no retention for %v, and the throttles %v", m.host, uncleaned, d.Broker(m.b.ID()).Throttles)
		}
	}
	return nil
}

// plan gives the replicas of two partitions on the brokers 2 and 3 their other directory.
func (r *moveRun) plan(d *snapshot.Document) (balance.Plan, error) {
	targets := []balance.Target{{Topic: topicName, Replicas: jobTargets[t0]}, {Topic: topicName, Partition: 1, Replicas: []int32{2, 3, 1}}}
	for i := range targets {
		t := &targets[i]
		t.LogDirs = []string{"any", "any", "any"}
		for _, id := range []int32{2, 3} {
			t.LogDirs[slices.Index(t.Replicas, id)] = fmt.Sprint("/data-", 1-r.brokers[id-1].b.DirOf(t.Topic, t.Partition))
		}
	}
	o := balance.Options{Rate: 5 * units.MB}
	p, err := balance.Review(d, targets, o, nil)
	if err != nil || p.DiskMoves != 4 {
		return balance.Plan{}, fmt.Errorf("the proposal is %+v: %w", p, err)
	}
	plan := p.Plan(d, o, "reassign")
	r.moves = plan.Steps[len(plan.Steps)-p.DiskMoves:]
	return plan, nil
}

func (r *moveRun) disturb(ctx context.Context, fault int) {
	time.Sleep(time.Second + r.pause(3*time.Second))
	m, damaged := r.brokers[1+r.rng.IntN(2)], slices.ContainsFunc(r.brokers, r.isBroken)
	switch role := r.history.Role(); {
	case fault == moveFailover && role.Baton:
		b := r.batons[role.Holder-firstBaton]
		r.killBaton(b)
		time.Sleep(time.Second)
		r.restartBaton(b)
	case fault == moveHandBack:
		r.handBack(ctx, time.Second, func() {})
	case fault == moveCancel:
		r.change(ctx, admin.CancelJob, 0)
	case fault == moveRestart && !damaged:
		r.fail(m)
		r.restart(ctx, m)
	case fault >= moveDeadBroker && !damaged:
		r.failForGood(m, fault == moveDeadDisk)
	default:
		return
	}
	r.had[fault] = true
}

// checkEnd checks that no move counts as done before it is, that only a failed disk has one skipped, and that each had a throttle.
func (r *moveRun) checkEnd() error {
	result, open := r.history.Job().Result, 0
	for _, s := range r.moves {
		m := r.brokers[s.Move.Broker-1]
		dir := m.b.DirOf(s.Topic, s.Partition)
		if dir >= 0 && !strings.HasSuffix(s.Move.To, fmt.Sprint(dir)) {
			if open++; !result.Cancelled && m != r.deadDisk {
				return fmt.Errorf("%v has not moved on %s", s.ID(), m.host)
			}
		}
		if _, bytes := m.b.Moved(); bytes > 0 && !r.had[moveCancel] && !r.had[moveHandBack] {
			return fmt.Errorf("%s has moved %d bytes without a throttle", m.host, bytes)
		}
	}
	if all := r.history.Job().Count; result.Done > all-open || result.Done < all && !result.Cancelled && r.deadDisk == nil {
		return fmt.Errorf("%d of %d steps count as done, and %d logs have not moved", result.Done, all, open)
	}
	return nil
}
