package zkstore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"baton/cluster/job"
	"baton/partition"
	"baton/zkstore/internal/client"
	"baton/zkstore/jute"
	"baton/zkstore/znode"
)

// ErrBatonActive says that a Baton is the active controller, which ends a cancelled job itself.
var ErrBatonActive = errors.New("a Baton is the active controller")

// EndedJob is a job that was ended without a Baton.
type EndedJob struct {
	Head      job.Head
	Throttles int // the brokers and topics whose throttles were removed
	Running   int // the steps that Kafka's controller still has to finish
}

// EndCancelledJob removes the throttles of a job that is being cancelled, and ends it. It takes no step back: only a controller can. The
// last write checks the controller epoch, because a Baton that claims the role meanwhile may set throttles again. It also gives up the
// stored cancellations of a job that has ended.
func (js *Jobs) EndCancelledJob(ctx context.Context, id string) (out EndedJob, _ error) {
	for {
		role, err := js.role.ReadRole(ctx)
		if err != nil {
			return out, err
		}
		j, n, err := js.readJob(ctx)
		batonIsActive := role.Controller != nil && role.Controller.Baton != nil
		switch {
		case err != nil:
			return out, err
		case j == nil || j.ID != id || j.State != job.Cancelling && j.State != job.Ended:
			return out, fmt.Errorf("%w: job %s is not being cancelled", ErrChanged, id)
		case !j.NeedsController() || j.State == job.Ended && batonIsActive:
			out.Head = j.Head
			return out, nil
		case batonIsActive:
			return out, ErrBatonActive
		}
		removed, err := js.configs.RemoveThrottles(ctx, j)
		if out.Throttles += removed; err != nil {
			return out, fmt.Errorf("cannot remove all throttles of the job: %w", err)
		}
		p, half, err := js.countSteps(ctx, j)
		if err != nil {
			return out, err
		}
		out.Head, out.Running = j.Head, len(j.Inherited.AllChanges())
		h := &out.Head
		if h.State != job.Ended {
			out.Running = p.Running
			h.Result = &job.Result{Ended: js.tree.Conn.Now().UnixMilli(), Cancelled: true, Done: p.Done, Skipped: p.Skipped, HalfDone: half}
		}
		h.State, h.TakeBack, h.Inherited, h.Leaving, h.OwnRates, h.OwnMoveRates = job.Ended, false, nil, nil, nil, nil
		ops := []jute.MultiOp{js.tree.OpSet(znode.PathJob, znode.EncodeJobHead(out.Head), n.Stat.Version)}
		if role.EpochVersion >= 0 {
			ops = append(ops, js.tree.OpCheck(znode.PathControllerEpoch, role.EpochVersion))
		}
		if again, err := js.tree.TransactOnce(ctx, "ending the job", ops); !again {
			return out, err
		}
	}
}

// countSteps reads the topics of a job, and counts its steps by their states.
func (js *Jobs) countSteps(ctx context.Context, j *job.Job) (_ job.Progress, half *job.HalfDone, _ error) {
	created := map[string]int64{}
	for i := range j.Steps {
		created[j.Steps[i].Topic] = 0
	}
	r := js.tree.NewBulkReader(client.ManyReads)
	defer r.Close()
	topics, err := r.Topics(ctx, slices.Sorted(maps.Keys(created)))
	assignments := map[partition.ID]*partition.Assignment{}
	for _, t := range topics {
		created[t.Name] = t.Created
		for i, p := range t.Partitions {
			assignments[partition.ID{Topic: t.Name, Number: p.Number}] = &t.Partitions[i].Assignment
		}
	}
	stateOf := func(step *job.Step) job.StepState {
		return j.StateOf(step, created[step.Topic], assignments[step.ID()])
	}
	for i := range j.Steps {
		half = half.With(&j.Steps[i], stateOf(&j.Steps[i]), assignments[j.Steps[i].ID()])
	}
	return j.Progress(stateOf), half, err
}
