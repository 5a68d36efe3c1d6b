package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"baton/admin"
	"baton/internal/job"
	"baton/sim/history"
)

// After the faults, a job has to end, or to name a wait whose cause the simulation knows: disks that are nearly full, or a broker that
// stays away. The operator then cancels it, and that has to end it. A job that was not cancelled has done each step, unless another tool
// has changed the partition.

const (
	// jobTime is how long a job may take in a healthy cluster, and patientTime if the operator does not end its waits. Such a job waits
	// for two calm minutes, and may be slow for some more.
	jobTime     = within + 50*time.Second
	patientTime = 7 * time.Minute
	// namedTime is how long an impatient operator watches a wait before cancelling the job.
	namedTime = 6 * time.Second
)

// jobCounts shows that the runs have reached what they are for.
type jobCounts struct {
	Started                                       [jobCommands]int
	Finished, Cancelled, Named, HandedBack, Steps int // Named: with a named wait. Steps: those that were done
}

func (c *jobCounts) add(o jobCounts) {
	for command, n := range o.Started {
		c.Started[command] += n
	}
	c.Finished, c.Cancelled, c.Named = c.Finished+o.Finished, c.Cancelled+o.Cancelled, c.Named+o.Named
	c.HandedBack, c.Steps = c.HandedBack+o.HandedBack, c.Steps+o.Steps
}

// finish waits for the end of the job, and checks its result.
func (j *jobs) finish(ctx context.Context) error {
	if j.stop != nil {
		for end := time.Now().Add(2 * commandTime); j.history.Job() == nil && time.Now().Before(end); time.Sleep(time.Second) {
			j.restartAll(ctx) // the faults may have prevented its start
		}
		j.stop()
		<-j.done
	}
	defer j.reviveDead()
	limit := jobTime
	if j.patient {
		limit = patientTime
	}
	var named time.Duration
	for end := time.Now().Add(limit); ; time.Sleep(time.Second) {
		j.restartAll(ctx)
		stored := j.history.Job()
		if err := j.broken(); err != nil || stored == nil {
			return err
		}
		if stored.Ended() {
			return j.checkResult(stored)
		}
		p := j.progress(ctx)
		if named += time.Second; !j.namesKnownCause(p) {
			named = 0
		}
		switch late := time.Now().After(end); {
		case named > 0 && (late || named >= namedTime && !j.patient):
			j.giveUp(ctx, stored)
			end, named = time.Now().Add(jobTime), 0
		case late:
			return fmt.Errorf("the job has not ended %v after the faults: %+v", limit, p)
		case stored.State == string(job.Paused), !j.patient && waitsFor(p, job.WaitCalm, job.WaitSlowed):
			j.change(ctx, admin.ResumeJob, 0)
		}
	}
}

// giveUp ends a named wait: the dead broker returns, or the job is cancelled.
func (j *jobs) giveUp(ctx context.Context, stored *history.Job) {
	if j.count.Named = 1; j.reviveDead() || stored.State == string(job.Cancelling) {
		return
	}
	j.change(ctx, admin.CancelJob, 0)
}

func (j *jobs) reviveDead() bool { return j.dead != nil && j.dead.staysAway.Swap(false) }

// progress returns nil if no active Baton reports it.
func (j *jobs) progress(ctx context.Context) *job.Progress {
	n := j.activeNode()
	if n == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, commandTime)
	defer cancel()
	p, _ := n.Job(ctx)
	return p
}

func waitsFor(p *job.Progress, kinds ...job.WaitKind) bool {
	return p != nil && slices.ContainsFunc(p.Waits, func(w job.Wait) bool { return slices.Contains(kinds, w.Kind) })
}

// namesKnownCause reports whether the job says that it waits for something that is really the case.
func (j *jobs) namesKnownCause(p *job.Progress) bool {
	if j.room != nil && waitsFor(p, job.WaitSpace) && p.State == job.Running {
		return true
	}
	return j.dead != nil && j.dead.staysAway.Load() && waitsFor(p, job.WaitPartition, job.WaitMinISR) &&
		slices.ContainsFunc(j.history.Partitions(), func(p history.Partition) bool {
			return slices.Contains(p.Replicas, j.dead.b.ID()) && (!p.Led() || !slices.Contains(p.Removing, j.dead.b.ID()))
		})
}

func (j *jobs) checkResult(stored *history.Job) (err error) {
	if j.count.Started[j.command]++; j.handedBack.Load() {
		j.count.HandedBack++
	}
	if j.count.Steps = stored.Result.Done; stored.Result.Cancelled {
		j.count.Cancelled++
		return nil
	}
	j.count.Finished++
	for _, s := range stored.Steps {
		p, _ := j.history.Partition(s.ID())
		if j.history.Topic(s.Topic) == s.Created && !j.history.MarkedForDeletion(s.Topic) && !j.history.ChangedByOtherTool(s.ID()) &&
			!slices.Equal(p.Replicas, s.After) {
			err = errors.Join(err, fmt.Errorf("the job has ended, but %v has the replicas %v, and not %v", p.ID, p.Replicas, s.After))
		}
	}
	return err
}
