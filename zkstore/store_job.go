package zkstore

import (
	"context"
	"errors"
	"time"

	"baton/cluster/job"
	"baton/controller/api"
	"baton/internal/sleep"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

const (
	// The steps of a job with more than manySteps are read stepsAfter after the claim, so that its first elections have the processors.
	manySteps  = 1_000
	stepsAfter = time.Second
	// stepsRetry is the pause before steps that were unreadable are read again. They have no watch.
	stepsRetry = 10 * time.Second
)

// hasOpenJob reports whether a job may have started a reassignment of these topics. It reads nothing unless there is one.
// followJob reports an unreadable head.
func (st *Store) hasOpenJob(ctx context.Context, topics []api.TopicRead) (bool, error) {
	for i := range topics {
		for j := range topics[i].Partitions {
			if !topics[i].Partitions[j].Assignment.Reassigning() {
				continue
			}
			h, err := st.s.Jobs.ReadJobHead(ctx)
			if errors.Is(err, znode.ErrInvalid) {
				return false, nil
			}
			return h != nil && h.NeedsController(), err
		}
	}
	return false, nil
}

// jobHead watches the head of the job, and passes each version to followJob.
func (r *runner) jobHead(ctx context.Context) (changed bool, err error) {
	n, err := client.OrRefused(r.st.s.conn.Watch(ctx, znode.PathJob))
	if err != nil {
		return false, err
	}
	found := settingsStamp{stampOf(n), znode.ErrorText(n.Refused)}
	if last := r.st.delivered.job; last != nil && *last == found {
		return false, nil
	}
	changed, r.st.delivered.job = r.st.delivered.job != nil, &found
	r.followThrottles(n, !changed)
	select {
	case <-r.jobHeads: // followJob has not taken the last one
	default:
	}
	r.jobHeads <- n
	return changed, nil
}

// hasJob reports whether /baton/job existed or was refused when it was last read.
func (d *delivered) hasJob() bool { return d.job != nil && *d.job != settingsStamp{} }

// followJob delivers the job with each head that Run has read, until ctx ends. It has its own goroutine, because reading the steps of a
// large job takes longer than the loss of a broker may wait. The head is delivered at once, and again with the steps.
func (st *Store) followJob(ctx context.Context, heads <-chan jute.Znode, sink func(api.Event)) {
	var (
		known     *job.Job // the last job whose steps were read
		last      api.JobChanged
		readSteps <-chan time.Time
		notBefore = time.Now().Add(stepsAfter)
	)
	for {
		select {
		case <-ctx.Done():
			return
		case n := <-heads:
			h, err := znode.DecodeOwnZnode(znode.PathJob, n, znode.DecodeJobHead)
			last, readSteps = api.JobChanged{Version: n.Stat.Version, Bad: badJob(err)}, nil
			if h != nil {
				last.Job = &job.Job{Head: *h}
			}
			switch {
			case h == nil || h.Steps == 0:
			case known != nil && known.ID == h.ID && len(known.Steps) == h.Steps:
				last.Job.Steps = known.Steps
			case h.Steps > manySteps:
				readSteps = time.After(time.Until(notBefore))
			default:
				readSteps = time.After(0)
			}
		case <-readSteps:
			steps, err := st.s.Jobs.readJobSteps(ctx, last.Job.Head)
			if readSteps = nil; err == nil {
				known = &job.Job{Head: last.Job.Head, Steps: steps}
				last = api.JobChanged{Job: known, Version: last.Version}
				break
			}
			if readSteps = time.After(stepsRetry); !errors.Is(err, znode.ErrInvalid) {
				readSteps = time.After(stepsAfter) // if the session has ended, Run ends too
				continue
			}
			// The next job may have replaced this one, and deleted its steps. Then its head is about to arrive.
			if !sleep.For(ctx, stepsAfter) || len(heads) > 0 {
				continue
			}
			last.Bad, last.BadSteps = badJob(err), true
		}
		sink(last)
	}
}

func badJob(err error) api.Bad {
	if bad := badZnodes(err); len(bad) > 0 {
		return bad[0]
	}
	return api.Bad{}
}

// saveJob writes the head of the job, unless it has changed since the planner got it.
func (c *commit) saveJob(ctx context.Context, w api.SaveJob) (api.Result, error) {
	if w.Head.Result != nil && w.Head.Result.Ended == 0 {
		result := *w.Head.Result
		result.Ended, w.Head.Result = time.Now().UnixMilli(), &result
	}
	return c.update(ctx, znode.PathJob, func(n jute.Znode) (api.Result, error) {
		switch h, err := znode.DecodeOwnZnode(znode.PathJob, n, znode.DecodeJobHead); {
		case err != nil:
			return api.Result{Outcome: api.Failed, Reason: err.Error()}, nil
		case h == nil || h.ID != w.Head.ID || n.Stat.Version != w.Version: // also after a lost reply; the watch delivers the result
			return conflict(znode.PathJob + ": found another version"), nil
		}
		return c.send(ctx, znode.PathJob, applied(w.Version+1), c.s.tree.OpSet(znode.PathJob, znode.EncodeJobHead(w.Head), w.Version))
	})
}
