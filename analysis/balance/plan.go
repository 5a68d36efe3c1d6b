package balance

import (
	"cmp"
	"fmt"
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/partition"
)

// Plan is a proposal that an operator has approved. The active Baton checks it again, and makes a job of it.
type Plan struct {
	Command string     `json:"command"`           // such as "empty-broker 3 --to 7"
	Rate    int64      `json:"rate,omitempty"`    // bytes a second for each receiver; absent: 30 MB/s
	Leaving []int32    `json:"leaving,omitempty"` // the brokers that the job empties
	Offline []int32    `json:"offline,omitempty"` // the brokers that the operator has seen offline
	Steps   []job.Step `json:"steps"`
	// Replaces is the command of the job that was cancelled for this repair.
	Replaces string `json:"replaces,omitempty"`
	// ReplacesJobID is the id of the job that this repair replaces in one transaction, unless it has ended by then.
	ReplacesJobID string `json:"replacesJobId,omitempty"`

	AcceptRacks   bool `json:"acceptRacks,omitempty"`
	KeepThrottles bool `json:"keepThrottles,omitempty"`
}

// Plan returns the plan of a proposal that was made of d with the options o.
func (p *Proposal) Plan(d *snapshot.Document, o Options, command string) Plan {
	plan := Plan{Command: command, Rate: cmp.Or(o.Rate, DefaultRate), Leaving: o.Empty, Offline: offlineBrokers(d), AcceptRacks: o.AcceptRacks,
		KeepThrottles: o.KeepThrottles}
	if j := d.OpenJob(); j != nil && o.Repair {
		plan.ReplacesJobID = j.ID
	}
	hasDirs := false
	for _, s := range p.Steps {
		plan.Steps = append(plan.Steps, job.Step{Topic: s.Topic, Created: d.Topic(s.Topic).Created, Partition: s.Partition,
			Before: s.Before, After: s.After, LogDirs: s.named, Move: s.Move, AcceptWriteStop: s.StopsWrites})
		hasDirs = hasDirs || s.Kind() == job.Reassigns && !slices.Equal(s.LogDirs, s.named)
	}
	// A job chooses each disk when its step starts, and knows more then. So it gets the proposal's choices only if it needs them.
	if hasDirs {
		if _, err := plan.Check(d); err != nil {
			for i, s := range p.Steps {
				plan.Steps[i].LogDirs = s.LogDirs
			}
		}
	}
	return plan
}

// offlineBrokers returns the brokers with replicas that are offline, or will be soon.
func offlineBrokers(d *snapshot.Document) (ids []int32) {
	for _, p := range d.AllPartitions() {
		for _, id := range p.Replicas {
			if i, found := slices.BinarySearch(ids, id); !found && isDown(d.Broker(id)) {
				ids = slices.Insert(ids, i, id)
			}
		}
	}
	return ids
}

// Check applies the rules of a proposal to the plan and a newer snapshot. It returns the job without its id, operator and time, or an
// *Error. A change of one partition costs only its own steps, which Head.Dropped names.
func (p *Plan) Check(d *snapshot.Document) (job.Job, error) {
	switch n := len(p.Steps); {
	case n == 0 || p.Rate < 0:
		return job.Job{}, misuse("expected at least one step and a positive rate, found %d and %d", n, p.Rate)
	case n > job.MaxSteps:
		return job.Job{}, TooManySteps(n)
	}
	if p.ReplacesJobID != "" {
		return p.checkReplacement(d)
	}
	if d.OpenJob() != nil {
		return job.Job{}, checkIdle(d, p.isRepair())
	}
	now, _ := existing(d, nil)
	if err := checkIdle(now, p.isRepair()); err != nil {
		return job.Job{}, err
	}
	return p.check(d, now)
}

func (p *Plan) isRepair() bool { return (&job.Head{Command: p.Command}).IsRepair() }

// checkReplacement is Check for a repair that replaces a job. That job goes on until then, and may have done some of the steps.
func (p *Plan) checkReplacement(d *snapshot.Document) (job.Job, error) {
	switch {
	case !p.isRepair():
		return job.Job{}, misuse("only a repair replaces a job: expected the command repair, or no replacesJobId")
	case d.Job == nil || d.Job.ID != p.ReplacesJobID:
		return job.Job{}, outdated("job %q is not the last one any more", p.ReplacesJobID)
	}
	rest := *p
	ended, _ := existing(d, nil)
	rest.Steps = slices.DeleteFunc(slices.Clone(p.Steps), func(s job.Step) bool {
		state, _ := ended.StateOf(&s)
		return state == job.StepDone && !changesNothing(s)
	})
	if len(rest.Steps) == 0 {
		return job.Job{}, outdated("%s has done all steps of the repair", d.Job.Name())
	}
	if !d.Job.Complete() {
		rest.Replaces = CommandToFinish(&d.Job.Head)
	}
	return rest.check(d, ended)
}

// check is Check when no job is in the way. d has the existing replicas of given.
func (p *Plan) check(given, d *snapshot.Document) (job.Job, error) {
	if i := slices.IndexFunc(p.Steps, changesNothing); i >= 0 {
		return job.Job{}, misuse("the step of %v changes nothing: expected other replicas after it than before", p.Steps[i].ID())
	}
	p, dropped := p.withoutOutdated(d)
	o := Options{Empty: p.Leaving, Rate: p.Rate, AcceptRacks: p.AcceptRacks, KeepThrottles: p.KeepThrottles, approved: true,
		ofRepair: p.isRepair(), AcceptWriteStop: true} // the consent is for single steps, and is checked below
	o.diskMoves = slices.DeleteFunc(slices.Clone(p.Steps), func(s job.Step) bool { return s.Kind() == job.Reassigns })
	checked, err := Review(given, p.targets(), o, nil)
	if err != nil {
		return job.Job{}, err
	}
	for _, s := range checked.Skipped {
		dropped = dropped.WithChanged(fmt.Sprintf("%s-%d cannot move any more, because %s", s.Topic, s.Partition, s.Why))
	}
	if len(checked.Steps) == 0 && dropped != nil {
		return job.Job{}, outdated("%s", dropped.Reasons[0])
	}
	j := job.Job{Head: job.Head{Command: p.Command, Steps: len(checked.Steps), Rate: cmp.Or(p.Rate, DefaultRate),
		Offline: offlineBrokers(d), KeepThrottles: p.KeepThrottles, Replaces: p.Replaces, Dropped: dropped, State: job.Running}}
	for _, id := range j.Offline {
		if !slices.Contains(p.Offline, id) && !slices.Contains(p.Leaving, id) {
			return job.Job{}, outdated("broker %d has gone offline, or is shutting down", id)
		}
	}
	accepted := p.acceptedWriteStops()
	for _, s := range checked.Steps {
		t, id := d.Topic(s.Topic), partition.ID{Topic: s.Topic, Number: s.Partition}
		_, consent := slices.BinarySearchFunc(accepted, id, partition.Compare)
		if s.StopsWrites && !consent {
			return job.Job{}, outdated("%v has fewer replicas than min.insync.replicas, so a copy would stop its writes", id)
		}
		size := max(copySize(t.Partition(s.Partition)), 0)
		if s.Kind() == job.MovesLog {
			size = s.Bytes
		}
		j.Steps = append(j.Steps, job.Step{Topic: s.Topic, Created: t.Created, Partition: s.Partition, Before: s.Before, After: s.After,
			Size: size, LogDirs: s.named, Move: s.Move, AcceptWriteStop: consent && s.Kind() == job.Reassigns})
	}
	if j.DiskMoves = checked.DiskMoves; j.DiskMoves != len(o.diskMoves) {
		return job.Job{}, outdated("a replica is in its new log directory already")
	}
	j.Leaving = slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.Leaving, stillEmpty(given, checked)))))
	j.Repairs = repairedFailures(d, j.Steps, p.isRepair())
	if j.AcceptRacks = p.AcceptRacks; !p.AcceptRacks {
		j.Racks = d.RacksOf(inDivisibleSteps(j.Steps))
	}
	return j, nil
}

// acceptedWriteStops returns the sorted partitions whose writes may stop.
func (p *Plan) acceptedWriteStops() (ids []partition.ID) {
	for i := range p.Steps {
		if s := &p.Steps[i]; s.AcceptWriteStop {
			ids = append(ids, s.ID())
		}
	}
	slices.SortFunc(ids, partition.Compare)
	return ids
}

// inDivisibleSteps returns the brokers of the steps that can end with some of their copies.
func inDivisibleSteps(steps []job.Step) (ids []int32) {
	for i := range steps {
		if s := &steps[i]; len(s.Receivers()) > 1 {
			ids = append(append(ids, s.Before...), s.After...)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// TooManySteps returns the *Error for more steps than a job can have.
func TooManySteps(n int) error {
	return refuse("a job has at most %s steps, and these are %s: change fewer topics at a time, with --exclude-topics",
		phrase.Thousands(job.MaxSteps), phrase.Thousands(n))
}

func changesNothing(s job.Step) bool {
	return s.Kind() == job.Reassigns && slices.Equal(s.Before, s.After)
}

// targets returns the targets of the steps that reassign a partition.
func (p *Plan) targets() []Target {
	targets := make([]Target, 0, len(p.Steps))
	for i := range p.Steps {
		if s := &p.Steps[i]; s.Kind() == job.Reassigns {
			targets = append(targets, Target{s.Topic, s.Partition, s.After, s.LogDirs})
		}
	}
	return targets
}

func outdated(format string, args ...any) error {
	return refuse(format+": run the command again for a new proposal", args...)
}

// stillEmpty returns the brokers that the last job has emptied, and that get nothing from a proposal. They have not been stopped yet, so
// the next job has to keep new partitions away from them, too. A broker that a replaced job has not finished is an ordinary one again.
func stillEmpty(d *snapshot.Document, p *Proposal) (ids []int32) {
	for _, b := range p.Brokers {
		if d.Job != nil && slices.Contains(d.Job.Leaving, b.ID) && d.Broker(b.ID) != nil && b.Then.Replicas == 0 {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// wasEmptied reports whether a job that has ended has emptied a broker, which has not been stopped since.
func wasEmptied(d *snapshot.Document, id int32) bool {
	return d.Job != nil && d.Job.State == job.Ended && slices.Contains(d.Job.Leaving, id)
}

// repairedFailures returns the failures whose replicas the steps remove. A repair removes or moves a working one only from a full disk.
func repairedFailures(d *snapshot.Document, steps []job.Step, isRepair bool) (out []job.Failure) {
	for i := range steps {
		s := &steps[i]
		brokers := s.Removed()
		if s.Kind() == job.MovesLog {
			brokers = []int32{s.Move.Broker}
		}
		for _, id := range brokers {
			f, b, p := job.Failure{Broker: id}, d.Broker(id), d.Topic(s.Topic).Partition(s.Partition)
			inFailedDir := slices.Contains(p.FailedDirs, id)
			if isFailing := isRepair && !inFailedDir && slices.Contains(p.Offline, id); b != nil && !isFailing {
				f.Epoch, f.Full = b.Epoch, !inFailedDir
			}
			if (isRepair || !f.Full) && !f.In(out) {
				out = append(out, f)
			}
		}
	}
	return out
}
