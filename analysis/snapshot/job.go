package snapshot

import (
	"slices"

	"baton/cluster/job"
	"baton/partition"
)

// PartitionStep is what the job does with a partition.
type PartitionStep struct {
	State  job.StepState `json:"state"`  // waiting, running, done or skipped
	Before []int32       `json:"before"` // the replicas when the job began
	After  []int32       `json:"after"`  // the replicas when the step is done
	// HeldUp is set if the step does not advance. Only the active Baton knows that.
	HeldUp *job.HeldUp `json:"heldUp,omitempty"`
}

// Open reports whether the step runs or waits. s may be nil.
func (s *PartitionStep) Open() bool {
	return s != nil && (s.State == job.StepRunning || s.State == job.StepWaiting)
}

// Runs reports whether the partition is being reassigned by the job. s may be nil.
func (s *PartitionStep) Runs() bool { return s != nil && s.State == job.StepRunning }

// Adds reports whether the job has yet to finish a new replica on a broker. s may be nil.
func (s *PartitionStep) Adds(broker int32) bool {
	return s.Open() && slices.Contains(s.After, broker) && !slices.Contains(s.Before, broker)
}

// Removes reports whether the job has yet to remove the replica of a broker. s may be nil.
func (s *PartitionStep) Removes(broker int32) bool {
	return s.Open() && slices.Contains(s.Before, broker) && !slices.Contains(s.After, broker)
}

// OpenJob returns the job, or nil if there is none or it has ended.
func (d *Document) OpenJob() *job.Progress {
	if d.Job == nil || d.Job.State == job.Ended {
		return nil
	}
	return d.Job
}

// Empties reports whether a job that has not ended moves all replicas away from a broker.
func (d *Document) Empties(broker int32) bool {
	j := d.OpenJob()
	return j != nil && j.State != job.Cancelling && slices.Contains(j.Leaving, broker)
}

// CountSteps returns the number of partitions for whose step is returns true. It also gets the nil of partitions without one.
func (d *Document) CountSteps(is func(*PartitionStep) bool) (n int) {
	for _, p := range d.AllPartitions() {
		if is(p.Step) {
			n++
		}
	}
	return n
}

func (p *Partition) assignment() *partition.Assignment {
	return &partition.Assignment{Replicas: p.Replicas, Adding: p.Adding, Removing: p.Removing}
}

// RackOf returns the rack of a broker, which may be offline, or "".
func (d *Document) RackOf(id int32) string {
	if b := d.Broker(id); b != nil && b.Rack != nil {
		return *b.Rack
	}
	if a := d.OfflineBroker(id); a != nil {
		return a.Rack
	}
	return ""
}

// RacksOf returns the known racks of some brokers, or nil.
func (d *Document) RacksOf(ids []int32) map[int32]string {
	racks := map[int32]string{}
	for _, id := range ids {
		if rack := d.RackOf(id); rack != "" {
			racks[id] = rack
		}
	}
	if len(racks) == 0 {
		return nil
	}
	return racks
}
