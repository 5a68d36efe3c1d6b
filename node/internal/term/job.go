package term

import (
	"context"

	"baton/cluster"
	"baton/cluster/job"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/partition"
)

// Job returns the progress of the job, or nil if there is none.
func (t *Term) Job(ctx context.Context) (p *job.Progress, err error) {
	err = t.ViewMachine(ctx, func(m *planner.Machine) { p = m.Job() })
	return p, err
}

// JobSteps returns the steps of the job with their states.
func (t *Term) JobSteps(ctx context.Context) (steps []job.StepStatus, err error) {
	err = t.ViewMachine(ctx, func(m *planner.Machine) { steps = m.JobSteps() })
	return steps, err
}

// Disks asks brokers about their log directories; load.Monitor implements it.
type Disks interface {
	Describe(ctx context.Context, b cluster.Broker) (*job.Load, error)
	ChooseDir(ctx context.Context, b cluster.Broker, id partition.ID, dir string, mayAct func() bool) error
	// Refresh has the sizes of all brokers measured soon. It does not block.
	Refresh()
	FullDisks() (brokers []int32, changed <-chan struct{})
}

// followFullDisks keeps the planner informed of the brokers that new partitions avoid.
func (t *Term) followFullDisks(ctx context.Context) {
	for next := t.Ready(); ; {
		select {
		case <-next:
		case <-ctx.Done():
			return
		}
		var e api.DisksMeasured
		e.Full, next = t.with.Disks.FullDisks()
		t.Push(e)
	}
}

// logDirs sends the requests of a job.
type logDirs struct{ term *Term }

func (l logDirs) AskLogDirs(ctx context.Context, q api.LogDirsRequest) api.Event {
	disks := l.term.with.Disks
	if q.Dir != "" {
		err := disks.ChooseDir(ctx, q.Broker, q.ID, q.Dir, l.term.MayAct)
		return api.DirChosen{Broker: q.Broker.ID, ID: q.ID, Dir: q.Dir, Err: errorText(err)}
	}
	load, err := disks.Describe(ctx, q.Broker)
	return api.LogDirsRead{Broker: q.Broker.ID, Seq: q.Seq, Load: load, Err: errorText(err)}
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
