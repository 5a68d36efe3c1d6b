package sim

import (
	"context"
	"slices"
	"time"

	"baton/admin"
	"baton/partition"
	"baton/testbed/judge/zkhistory"
)

// In half of the runs with a job, a broker or a disk fails for good during a job, when the other faults have ended. That job has to end
// without it, and so has the next one, which repairs what it can. Only then does the broker return.

// failForGood ends a broker, or one of its disks.
func (j *jobs) failForGood(m *machine, onlyDisk bool) {
	if onlyDisk && !j.isPaused(m.id) && m.failDir(j.rng.IntN(directories)) == nil {
		j.trace.add("step: a disk of %s fails for good", m.host)
		j.history.ElectionsAreDue()
		j.deadDisk = m
		return
	}
	j.trace.add("step: %s fails for good", m.host)
	m.staysAway.Store(true)
	j.fail(m)
}

// dead returns the brokers that stay away.
func (j *jobs) dead() (ids []int32) {
	for _, m := range j.brokers {
		if m.staysAway.Load() {
			ids = append(ids, m.b.ID())
		}
	}
	return ids
}

func (j *jobs) isBroken(m *machine) bool { return m.staysAway.Load() || m == j.deadDisk }

// hasLost reports whether a broker stays away, or has a replica on a dead disk.
func (j *jobs) hasLost(m *machine, id partition.ID) bool {
	if m != j.deadDisk {
		return m.staysAway.Load()
	}
	_, failed, _ := m.b.Leads()
	return failed[id]
}

// repairAll lets restartAll start all brokers with all their disks.
func (j *jobs) repairAll() {
	for _, m := range j.brokers {
		m.staysAway.Store(false)
	}
	if m := j.deadDisk; m != nil {
		j.fail(m)
		m.b.Disk().Repair()
	}
}

// failDuringJob has something fail for good during the current job or a new one, and then runs another job.
func (j *jobs) failDuringJob(ctx context.Context) error {
	if !j.isOpen() {
		j.startNext(ctx, reassignJob)
	}
	j.change(ctx, admin.ResumeJob, 0)
	for end := time.Now().Add(j.pause(5 * time.Second)); time.Now().Before(end) && j.hasStepsLeft(); {
		time.Sleep(sampleEvery / 5)
	}
	running := j.running(nil)
	if j.isOpen() && len(running) > 0 {
		j.count(seenDeath, 1)
		j.failForGood(running[j.rng.IntN(len(running))], j.rng.IntN(4) == 0)
	}
	if j.rng.IntN(3) == 0 {
		time.Sleep(j.pause(4 * time.Second))
		j.change(ctx, admin.CancelJob, 0)
	}
	if err := j.watch(ctx); err != nil {
		return err
	}
	j.startNext(ctx, replaceDeadJob)
	return j.watch(ctx)
}

func (j *jobs) hasStepsLeft() bool {
	return j.isOpen() && slices.ContainsFunc(j.history.Job().Steps, func(s zkhistory.JobStep) bool {
		p, _ := j.history.Partition(s.ID())
		return !sameSet(p.State.ISR, s.After)
	})
}

// startNext tries for some time to start another job, with other commands if the first one is refused.
func (j *jobs) startNext(ctx context.Context, command int) {
	j.command, j.previous = command, j.jobID()
	j.forgetDeletedFiles()
	for end := time.Now().Add(commandTime); !j.start(ctx) && time.Now().Before(end); time.Sleep(time.Second) {
		j.restartAll(ctx)
	}
}
