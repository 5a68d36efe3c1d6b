package sim

import (
	"context"
	"slices"
	"time"

	"baton/admin"
	"baton/analysis/balance"
	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/units"
	"baton/partition"
	"baton/testbed/judge"
)

// The crash points of jobs are their writes to ZooKeeper. The requests to brokers are those of any reassignment.

// jobTargets are the steps of the job: one replaces the leader, and one only adds a replica.
var jobTargets = map[partition.ID][]int32{t0: {4, 2, 3}, t1: {2, 3, 1, 4}}

// crashJob returns the operator of a crash point. The copies take some seconds.
func crashJob(w *world) *jobs {
	return &jobs{disks: &disks{world: w, sizes: [partitions]int64{12 * units.MB, 18 * units.MB}}, command: reassignJob,
		rate: 5 * units.MB}
}

func requestJob(ctx context.Context, w *world) {
	err := w.jobs.startWith(ctx, func(d *snapshot.Document) (balance.Plan, error) {
		return w.jobs.planOf(d, func(id partition.ID) []int32 { return jobTargets[id] }), nil
	})
	w.trace.add("step: a job is requested: %s", errText(err))
}

// startCopies starts a job, and waits until its copies run. They cannot end, because the receiver does not reach the leaders.
func startCopies(ctx context.Context, w *world) error {
	if err := awaitLoad(ctx, w); err != nil {
		return err
	}
	w.separate(brokerHost(4), brokerHost(1), false)
	w.separate(brokerHost(4), brokerHost(2), false)
	requestJob(ctx, w)
	return w.until(ctx, func() bool { return w.reassigning(t0) && w.reassigning(t1) })
}

// awaitLoad waits for the first sizes of the logs, without which no job starts.
func awaitLoad(ctx context.Context, w *world) error {
	return w.until(ctx, func() bool {
		d, err := w.jobs.activeNode().Snapshot(ctx, nil)
		return err == nil && d.Load != nil
	})
}

func jobIs(states ...job.State) func(*world) bool {
	return func(w *world) bool {
		j := w.history.Job()
		return j != nil && slices.Contains(states, job.State(j.State))
	}
}

var jobOperations = map[string]*operation{
	"job": {job: true, takes: 14 * time.Second, prepare: awaitLoad, request: requestJob,
		started: func(w *world) bool { return w.history.Job() != nil }, replicas: jobTargets},
	"job-cancel": {job: true, prepare: startCopies, started: jobIs(job.Cancelling, job.Ended),
		request: func(ctx context.Context, w *world) { w.jobs.changeOn(ctx, w.jobs.activeNode(), admin.CancelJob, 0) }},
	"job-handback": {job: true, elections: true, prepare: startCopies, replicas: jobTargets,
		started: func(w *world) bool { return w.jobs.handedBack.Load() },
		request: func(ctx context.Context, w *world) { w.jobs.handBack(ctx, time.Second, w.checkHandBack) }},
}

// checkHandBack checks that a hand-back without a fault has left nothing to Kafka's controller.
func (w *world) checkHandBack() {
	if left := slices.Concat(w.history.JobThrottles(), w.history.Unfinished()); len(left) > 0 && !w.crashPoint.hasInjected() {
		w.violate(judge.C, "the hand-back has left %v", left)
	}
}
