package sim

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"baton/admin"
	"baton/internal/capacity/balance"
	"baton/partition"
	"baton/simbroker"
	"baton/snapshot"
)

// This file has the events of an unattended seed. At most a third of the brokers die for good, because automatic repair stops beyond that.

// nightEvents has each event as often as it should be chosen. Each one gets its own random numbers.
var nightEvents = []func(*unattended, context.Context, *rand.Rand){
	(*unattended).loseBroker, (*unattended).loseDisk, (*unattended).loseForAWhile, (*unattended).loseForAWhile, (*unattended).hangReceiver,
	(*unattended).hangReceiver, (*unattended).loseReceiver, (*unattended).failOver, (*unattended).failOverAtStart,
	(*unattended).failOverAtStart, (*unattended).fillDisk,
}

// night starts the operator's job, lets something fail for good, and then draws the other events.
func (u *unattended) night(ctx context.Context) error {
	u.leaveJob(ctx, rand.New(rand.NewPCG(u.cfg.Seed, 33)))
	events := nightEvents[:2]
	for range 3 + u.rng.IntN(3) {
		r := rand.New(rand.NewPCG(u.rng.Uint64(), 0))
		time.Sleep(upTo(r, oneOf[time.Duration](r, 1, 8, 20)*time.Second))
		if oneOf(u.rng, events...)(u, ctx, r); u.broken() != nil {
			break
		}
		events = nightEvents
	}
	return u.broken()
}

// leaveJob is all that the operator does. Baton may refuse the job, or have nothing to propose.
func (u *unattended) leaveJob(ctx context.Context, r *rand.Rand) {
	o, what := balance.Options{Rate: u.operator.rate}, oneOf(r, "balance", "empty-broker", "replication-factor", "reassign", "disks", "")
	switch what {
	case "":
		return
	case "empty-broker":
		o.Empty = []int32{oneOf(r, u.servers...).b.ID()}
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
		others := slices.DeleteFunc(r.Perm(len(u.servers)), func(i int) bool { return slices.Contains(p.Replicas, int32(i+1)) })
		for n, i := range r.Perm(len(p.Replicas)) {
			if betweenDisks {
				target.LogDirs = append(target.LogDirs, fmt.Sprint("/data-", 1-u.server(p.Replicas[n]).b.DirOf(t.Name, p.Number)))
			} else if n < 2 {
				target.Replicas[i] = int32(others[n] + 1)
			}
		}
		all = append(all, target)
	}
	return all
}

// working returns a broker that runs and does not hang, or nil. It is one of ids, unless that is nil.
func (u *unattended) working(r *rand.Rand, ids []int32) *server {
	all := slices.DeleteFunc(u.running(ids), func(s *server) bool { return !s.works() })
	if len(all) == 0 {
		return nil
	}
	return oneOf(r, all...)
}

// receiver waits for a copy, and returns the broker that gets it, or nil.
func (u *unattended) receiver(r *rand.Rand) *server {
	for end := time.Now().Add(2 * repairDelay); time.Now().Before(end); time.Sleep(sampleEvery) {
		ids := []int32{}
		for _, p := range u.history.Partitions() {
			ids = append(ids, p.Adding...)
		}
		if s := u.working(r, ids); s != nil {
			time.Sleep(upTo(r, 2*time.Second))
			return u.working(r, []int32{s.b.ID()})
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

func (u *unattended) destroy(ctx context.Context, r *rand.Rand, s *server) {
	switch {
	case s == nil:
	case len(u.dead) >= len(u.servers)/3:
		u.takeDown(ctx, s, absence{lasting: upTo(r, 3*repairDelay)})
	default:
		u.trace.add("step: %s fails for good", s.host)
		s.setDown(true)
		u.dead[s] = true
		s.staysAway.Store(true)
		u.crash(s.machine, noLoss)
	}
}

// loseForAWhile restarts a broker, before or after its replicas are due. A failed disk may work again then.
func (u *unattended) loseForAWhile(ctx context.Context, r *rand.Rand) {
	s := u.working(r, nil)
	if _, failed := u.failedDir[s]; failed && r.IntN(2) == 0 {
		u.revive(ctx, s)
		return
	}
	u.takeDown(ctx, s, absence{clean: r.IntN(3) == 0, lasting: upTo(r, 3*repairDelay)})
}

// revive starts a broker again with all its disks.
func (u *unattended) revive(ctx context.Context, s *server) {
	u.trace.add("step: the hardware of %s is repaired", s.host)
	s.setDown(true)
	u.crash(s.machine, noLoss)
	s.b.Disk().Repair()
	delete(u.failedDir, s)
	delete(u.dead, s)
	s.staysAway.Store(false)
	u.restart(ctx, s.machine)
	u.awaitProcess(ctx, s, true)
	s.setDown(false)
}

func (u *unattended) loseDisk(_ context.Context, r *rand.Rand) {
	s, dir := u.working(r, nil), r.IntN(directories)
	if _, failed := u.failedDir[s]; s == nil || failed {
		return
	}
	u.history.ElectionsAreDue()
	if s.b.FailDir(dir) == nil {
		u.trace.add("step: disk %d of %s fails", dir, s.host)
		u.failedDir[s] = dir
	}
}

// hangReceiver lets the disks or the request handlers of a receiver hang.
func (u *unattended) hangReceiver(_ context.Context, r *rand.Rand) {
	if u.hanging != nil {
		return
	}
	s, how := u.receiver(r), oneOf(r, simbroker.Stall{Disk: true}, simbroker.Stall{Disk: true}, simbroker.Stall{Handlers: true})
	if s != nil && s.b.SetStall(how) == nil {
		u.trace.add("step: %s hangs: %+v", s.host, how)
		s.stalledAt.Store(time.Now().UnixNano())
		s.stallsUntil.Store(math.MaxInt64)
		u.hanging = s
		u.note(seenHang, true)
	}
}

func (u *unattended) failOver(ctx context.Context, r *rand.Rand) { u.replaceBaton(ctx, r) }

// failOverAtStart ends the active Baton while it writes a job, or just afterwards.
func (u *unattended) failOverAtStart(ctx context.Context, r *rand.Rand) {
	select {
	case <-u.jobBegins: // that was earlier
	default:
	}
	select {
	case <-u.jobBegins:
		time.Sleep(upTo(r, oneOf(r, 4*u.mix.latency, 30*u.mix.latency, 2*time.Second)))
		u.note(seenFailover, true)
	case <-time.After(2 * repairDelay):
	}
	u.replaceBaton(ctx, r)
}

// fillDisk takes a disk just beyond the limit for its relief.
func (u *unattended) fillDisk(_ context.Context, r *rand.Rand) {
	s := u.working(r, nil)
	if _, failed := u.failedDir[s]; s == nil || failed || u.filled != nil || u.varies().protocol() != "3.9" {
		return
	}
	if space := s.b.Space(); space != nil {
		u.trace.add("step: other files fill disk 0 of %s", s.host)
		s.b.Occupy(0, nightDirBytes/1000*903-space[0].Used+space[0].Deleted)
		u.filled = s
		u.note(seenFullDisk, true)
	}
}

// isLost reports whether the replica of a partition is on hardware that has failed.
func (u *unattended) isLost(s *server, id partition.ID) bool {
	if _, failed := u.failedDir[s]; !failed || u.dead[s] {
		return u.dead[s]
	}
	_, failed, _ := s.b.Leads()
	return failed[id] && !s.b.HasWorkingLog(id) // after a restart, it may have got a new replica on its other disk
}
