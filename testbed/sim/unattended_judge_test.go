package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"baton/isr"
	"baton/testbed/judge"
	"baton/testbed/judge/jobrules"
	"baton/testbed/judge/zkhistory"
)

// This file has what an unattended seed has to reach, by ZooKeeper's history and the brokers' disks. It uses no code of the proposals.
//
//  1. While a receiver still hangs, each lost replica is replaced that has a working leader and a working broker to go to. That includes
//     those of the hung broker that are outside the ISR, and those of brokers that keep crashing. Two thirds of the brokers have to work.
//  2. Then that broker works again, and so does the hardware with the only copy of a partition. Rule 1 holds again, and all other replicas
//     are in sync. No reassignment runs, no throttle is left, and each partition has a number of replicas that the operator has asked for.
//     Only a lost replica that no broker can take keeps an old one from leaving.
//  3. A nearly full disk has no logs that the other disk of its broker could take, unless they are less than a hundredth of it.
//  4. No acknowledged record is lost, and the jobs do not replace each other without an end.

const (
	// repairsWithin is enough for a copy that is tried on two receivers that hang, with a failover in between.
	repairsWithin = 10 * time.Minute
	// tidiesWithin also lets a job end a copy that no other broker can take, or skip a move between the disks of a dead broker.
	tidiesWithin = 20 * time.Minute
	// mostJobs is two for each event, and more.
	mostJobs = 12
)

func (u *unattended) morning(ctx context.Context) error {
	u.trace.add("step: the events end")
	if err := u.await(ctx, repairsWithin, u.unrepaired); err != nil {
		return err
	}
	for m, end := range u.looping { // the other rules hold if these brokers stay offline
		end()
		delete(u.looping, m)
	}
	if u.hanging != nil {
		u.endStall(u.hanging)
	}
	err := u.await(ctx, tidiesWithin, func() error {
		u.reviveOnlyCopies(ctx)
		return gravestFirst(u.unrepaired(), u.untidy(), u.unrelieved())
	})
	if err != nil {
		return err
	}
	u.checkLeadersLogs()
	return u.broken()
}

// await waits until a check has passed twice in a row.
func (u *unattended) await(ctx context.Context, limit time.Duration, check func() error) (why error) {
	for began, content := time.Now(), false; time.Since(began) < limit || content; time.Sleep(3 * time.Second) {
		if err := u.broken(); err != nil {
			return err
		}
		if why = check(); why == nil && content {
			return nil
		}
		content = why == nil
	}
	return fmt.Errorf("after %v: %w; the job: %+v", limit, why, u.operator.progress(ctx))
}

// reviveOnlyCopies brings back the hardware without which a partition has no leader.
func (u *unattended) reviveOnlyCopies(ctx context.Context) {
	for _, p := range u.history.Partitions() {
		for _, id := range p.State.ISR {
			if m := u.machine(id); !p.Led() && u.isLost(m, p.ID) {
				u.revive(ctx, m)
				return
			}
		}
	}
}

// unrepaired checks rule 1.
func (u *unattended) unrepaired() error {
	if slices.ContainsFunc(u.brokers, func(m *machine) bool { return u.conditions.Is(m.id, judge.Down) && !u.dead[m] }) {
		return judge.C.Errorf("a broker is restarting")
	}
	if u.hanging != nil && u.isStalled(u.hanging) && u.hasTooManyFailures() {
		return nil
	}
	for _, p := range u.history.Partitions() {
		if !p.Led() || u.isStalled(u.machine(p.State.Leader)) {
			continue
		}
		for _, id := range p.Replicas {
			m := u.machine(id)
			lost := u.isLost(m, p.ID)
			if u.isStalled(m) { // it tells no new controller that its disk has failed
				lost = !slices.Contains(p.State.ISR, id) && u.isTheCause(id)
			}
			replaced := slices.Contains(p.Removing, id) && keepsOldReplica(p) // the lost replica that it waits for is judged by itself
			if to := u.placeFor(p, id); to != nil && lost && !replaced && !slices.Contains(p.Adding, id) {
				return judge.B.Errorf("%v on %v keeps its lost replica on broker %d, and %s could take it", p.ID, p.Replicas, id, to.host)
			}
		}
	}
	return nil
}

// isTheCause reports whether the ISRs show that a broker hangs, and not its leader: it has left those of two leaders, or one that another
// follower is in.
func (u *unattended) isTheCause(broker int32) bool {
	witnesses := map[int32]bool{}
	for _, p := range u.history.Partitions() {
		if p.Led() && slices.Contains(p.Replicas, broker) && !slices.Contains(p.Adding, broker) && !slices.Contains(p.State.ISR, broker) {
			for _, id := range p.State.ISR {
				witnesses[id] = true
			}
		}
	}
	return len(witnesses) > 1
}

// hasTooManyFailures reports whether more than a third of the brokers are dead with replicas, or hang.
func (u *unattended) hasTooManyFailures() bool {
	working, failed := 0, 0
	for _, m := range u.brokers {
		hosts := func(p zkhistory.Partition) bool { return slices.Contains(p.Replicas, m.id) }
		if !u.dead[m] && !u.isStalled(m) {
			working++
		} else if slices.ContainsFunc(u.history.Partitions(), hosts) {
			failed++
		}
	}
	return failed > (working+failed)/3
}

// placeFor returns a broker that can replace a replica without making the racks less even, or nil. It may be getting a copy already.
func (u *unattended) placeFor(p zkhistory.Partition, lost int32) *machine {
	uncounted := p.Adding
	if keepsOldReplica(p) { // the complete copy counts for its rack, and the old replica is a spare
		uncounted = p.Removing
	}
	others := slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return id == lost || slices.Contains(uncounted, id) })
	neighbours := func(id int32) int {
		return len(slices.DeleteFunc(slices.Clone(others), func(other int32) bool { return u.rackOf(other) != u.rackOf(id) }))
	}
	for _, m := range u.brokers {
		id := m.id
		if u.works(m) && id != lost && !slices.Contains(others, id) && !u.isLost(m, p.ID) && neighbours(id) <= neighbours(lost) && u.hasRoom(m) {
			return m
		}
	}
	return nil
}

// hasRoom reports whether a broker has a disk that works, and that other files have not filled.
func (u *unattended) hasRoom(m *machine) bool {
	dir, failed := u.failedDir[m]
	return m != u.filled || !failed || dir == 0
}

// untidy checks rule 2.
func (u *unattended) untidy() error {
	for _, p := range u.history.Partitions() {
		lags := func(id int32) bool { return slices.Contains(p.State.ISR, id) == u.isLost(u.machine(id), p.ID) }
		target := jobrules.Assignment{Replicas: p.Replicas, Removing: p.Removing}.Target()
		switch f := u.factors[p.ID]; {
		case !p.Led(), slices.ContainsFunc(p.Replicas, lags):
			return judge.C.Errorf("%v on %v has the leader %d and the ISR %v", p.ID, p.Replicas, p.State.Leader, p.State.ISR)
		case len(p.Adding)+len(p.Removing) > 0 && !keepsOldReplica(p):
			return judge.B.Errorf("%v is being reassigned: %v, adding %v, removing %v", p.ID, p.Replicas, p.Adding, p.Removing)
		case len(target) < f[0] || len(target) > f[1]:
			return judge.C.Errorf("%v has the replicas %v, and should have %d to %d", p.ID, p.Replicas, f[0], f[1])
		}
	}
	if left := u.history.JobThrottles(); len(left) > 0 {
		return judge.C.Errorf("these throttles are left: %v", left)
	}
	return nil
}

// keepsOldReplica reports whether a reassignment has all its copies, and its end would cost an in-sync replica beside a lost one.
// If a job has left such a replica behind, it also stays when it fails later.
func keepsOldReplica(p zkhistory.Partition) bool {
	a := jobrules.Assignment{Replicas: p.Replicas, Adding: p.Adding, Removing: p.Removing}
	inSync, target := isr.Set(p.State.ISR), isr.Set(a.Target())
	return a.KeepsSpares(inSync) || isr.Set(p.Adding).SubsetOf(inSync) && !target.SubsetOf(inSync) && !inSync.SubsetOf(target)
}

// unrelieved checks rule 3.
func (u *unattended) unrelieved() error {
	m := u.filled
	if _, failed := u.failedDir[m]; m == nil || failed || !u.works(m) {
		return nil
	}
	space := m.b.Space()
	if space == nil || space[0].Used-space[0].Deleted < nightDirBytes/100*fullPercent {
		return nil
	}
	logs := slices.DeleteFunc(u.history.Partitions(), func(p zkhistory.Partition) bool {
		return !slices.Contains(p.Replicas, m.id) || m.b.DirOf(p.ID.Topic, p.ID.Number) != 0
	})
	if int64(len(logs))*u.logBytes >= nightDirBytes/100 {
		return judge.C.Errorf("%v stays on the full disk of %s: %+v", logs[0].ID, m.host, space)
	}
	return nil
}
