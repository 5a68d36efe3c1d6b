package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"baton/admin"
	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/partition"
)

// This file has the events of an unattended seed. At most a third of the brokers die for good, because automatic repair stops beyond that.

// night starts the operator's job, lets something fail for good, and then draws the other events.
func (u *unattended) night(ctx context.Context) {
	u.leaveJob(ctx, rand.New(rand.NewPCG(u.cfg.Seed, 33)))
	all := events{{1, u.loseBroker}, {1, u.loseDisk}, {2, u.loseForAWhile}, {2, u.hangReceiver}, {1, u.loseReceiver}, {1, u.replaceBaton},
		{2, u.failOverAtStart}, {1, u.fillDisk}}
	possible := all[:2]
	for n := 3 + u.rng.IntN(3); n > 0 && u.broken() == nil; n-- {
		r := ownNumbers(u.rng)
		time.Sleep(upTo(r, oneOf[time.Duration](r, 1, 8, 20)*time.Second))
		possible.draw(u.rng).happen(ctx, r)
		possible = all
	}
}

// leaveJob is all that the operator does. Baton may refuse the job, or have nothing to propose.
func (u *unattended) leaveJob(ctx context.Context, r *rand.Rand) {
	o, what := balance.Options{Rate: u.operator.rate}, oneOf(r, "balance", "empty-broker", "replication-factor", "reassign", "disks", "")
	switch what {
	case "":
		return
	case "empty-broker":
		o.Empty = []int32{oneOf(r, u.brokers...).id}
	case "replication-factor":
		o.Topics, o.Factor = []string{oneOf(r, topicName, pairTopic)}, oneOf(r, 2, 3, 4, 4)
		for id, f := range u.factors {
			if id.Topic == o.Topics[0] {
				u.factors[id] = [2]int{min(f[0], o.Factor), max(f[1], o.Factor)}
			}
		}
	}
	err := u.operator.startWith(ctx, func(d *snapshot.Document) (balance.Plan, error) {
		p, err := balance.Propose(d, o)
		if what == "reassign" || what == "disks" {
			o.AcceptRacks = true
			p, err = balance.Review(d, u.targets(r, d, what == "disks" && u.varies().protocol() == "3.9"), o, nil)
		}
		if err != nil {
			return balance.Plan{}, err
		}
		return p.Plan(d, o, what), nil
	})
	if u.trace.add("step: %s %v %v %d: %s", what, o.Empty, o.Topics, o.Factor, errText(err)); err == nil && r.IntN(5) == 0 {
		time.Sleep(upTo(r, 8*time.Second))
		u.operator.change(ctx, admin.PauseJob, 0)
	}
}

// targets gives each partition two other replicas, or moves its logs to the other disks.
func (u *unattended) targets(r *rand.Rand, d *snapshot.Document, betweenDisks bool) (all []balance.Target) {
	for t, p := range d.AllPartitions() {
		target := balance.Target{Topic: t.Name, Partition: p.Number, Replicas: slices.Clone(p.Replicas)}
		others := slices.DeleteFunc(r.Perm(len(u.brokers)), func(i int) bool { return slices.Contains(p.Replicas, int32(i+1)) })
		for n, i := range r.Perm(len(p.Replicas)) {
			if betweenDisks {
				target.LogDirs = append(target.LogDirs, fmt.Sprint("/data-", 1-u.machine(p.Replicas[n]).b.DirOf(t.Name, p.Number)))
			} else if n < 2 {
				target.Replicas[i] = int32(others[n] + 1)
			}
		}
		all = append(all, target)
	}
	return all
}

// working returns a broker that runs and does not hang, or nil. It is one of ids, unless that is nil.
func (u *unattended) working(r *rand.Rand, ids []int32) *machine {
	all := slices.DeleteFunc(u.running(ids), func(m *machine) bool { return !u.works(m) || u.dead[m] })
	if len(all) == 0 {
		return nil
	}
	return oneOf(r, all...)
}

// receiver waits for a copy, and returns the broker that gets it, or nil.
func (u *unattended) receiver(r *rand.Rand) *machine {
	for end := time.Now().Add(2 * repairDelay); time.Now().Before(end); time.Sleep(sampleEvery) {
		ids := []int32{}
		for _, p := range u.history.Partitions() {
			ids = append(ids, p.Adding...)
		}
		if m := u.working(r, ids); m != nil {
			time.Sleep(upTo(r, 2*time.Second))
			return u.working(r, []int32{m.id})
		}
	}
	return nil
}

func (u *unattended) loseBroker(ctx context.Context, r *rand.Rand) {
	u.destroy(ctx, r, u.working(r, nil))
}

func (u *unattended) loseReceiver(ctx context.Context, r *rand.Rand) {
	u.destroy(ctx, r, u.receiver(r))
}

func (u *unattended) destroy(ctx context.Context, r *rand.Rand, m *machine) {
	switch {
	case m == nil:
	case len(u.dead) >= len(u.brokers)/3:
		u.takeDown(ctx, m, absence{lasting: upTo(r, 3*repairDelay)})
	case r.IntN(4) == 0:
		u.count(seenCrashLoop, 1)
		u.dead[m], u.looping[m] = true, u.keepCrashing(ctx, r, m)
	default:
		u.trace.add("step: %s fails for good", m.host)
		u.dead[m] = true
		m.staysAway.Store(true)
		u.crash(m, noLoss)
	}
}

// loseForAWhile restarts a broker, before or after its replicas are due. A failed disk may work again then.
func (u *unattended) loseForAWhile(ctx context.Context, r *rand.Rand) {
	m := u.working(r, nil)
	if _, failed := u.failedDir[m]; failed && r.IntN(2) == 0 {
		u.revive(ctx, m)
		return
	}
	u.takeDown(ctx, m, absence{clean: r.IntN(3) == 0, lasting: upTo(r, 3*repairDelay)})
}

// revive starts a broker again with all its disks.
func (u *unattended) revive(ctx context.Context, m *machine) {
	u.trace.add("step: the hardware of %s is repaired", m.host)
	if end := u.looping[m]; end != nil {
		end()
	}
	u.crash(m, noLoss)
	m.b.Disk().Repair()
	delete(u.looping, m)
	delete(u.failedDir, m)
	delete(u.dead, m)
	m.staysAway.Store(false)
	u.restart(ctx, m)
	m.await(ctx, true)
}

func (u *unattended) loseDisk(_ context.Context, r *rand.Rand) {
	m, dir := u.working(r, nil), r.IntN(directories)
	if _, failed := u.failedDir[m]; m == nil || failed {
		return
	}
	u.history.ElectionsAreDue()
	if m.failDir(dir) == nil {
		u.trace.add("step: disk %d of %s fails", dir, m.host)
		u.failedDir[m] = dir
	}
}

// hangReceiver lets the disks or the request handlers of a receiver hang.
func (u *unattended) hangReceiver(_ context.Context, r *rand.Rand) {
	if u.hanging != nil {
		return
	}
	m, how := u.receiver(r), someStall(r)
	if m != nil && m.b.SetStall(how) == nil {
		u.trace.add("step: %s hangs: %+v", m.host, how)
		u.hanging = m
		u.count(seenHang, 1)
	}
}

// failOverAtStart ends the active Baton while it writes a job, or just afterwards.
func (u *unattended) failOverAtStart(ctx context.Context, r *rand.Rand) {
	select {
	case <-u.jobBegins: // that was earlier
	default:
	}
	select {
	case <-u.jobBegins:
		time.Sleep(upTo(r, oneOf(r, 4*u.mix.latency, 30*u.mix.latency, 2*time.Second)))
		u.count(seenFailover, 1)
	case <-time.After(2 * repairDelay):
	}
	u.replaceBaton(ctx, r)
}

// fillDisk takes a disk just beyond the limit for its relief.
func (u *unattended) fillDisk(_ context.Context, r *rand.Rand) {
	m := u.working(r, nil)
	if _, failed := u.failedDir[m]; m == nil || failed || u.filled != nil || u.varies().protocol() != "3.9" {
		return
	}
	if space := m.b.Space(); space != nil {
		u.trace.add("step: other files fill disk 0 of %s", m.host)
		m.b.Occupy(0, nightDirBytes/1000*903-space[0].Used+space[0].Deleted)
		u.filled = m
		u.count(seenFullDisk, 1)
	}
}

// isLost reports whether the replica of a partition is on hardware that has failed.
func (u *unattended) isLost(m *machine, id partition.ID) bool {
	if _, failed := u.failedDir[m]; !failed || u.dead[m] {
		return u.dead[m]
	}
	_, failed, _ := m.b.Leads()
	return failed[id] && !m.b.HasWorkingLog(id) // after a restart, it may have got a new replica on its other disk
}
