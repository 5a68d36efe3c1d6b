package snapshot

import (
	"cmp"
	"slices"

	"baton/cluster/job"
	"baton/partition"
)

// FutureLog is the copy that a broker fills while it moves a replica between its disks.
type FutureLog struct {
	Topic     string `json:"topic"`         // its name
	Partition int32  `json:"partition"`     // its number
	Path      string `json:"path"`          // of the log directory that gets the replica
	Bytes     int64  `json:"bytes"`         // that have arrived
	Job       bool   `json:"job,omitempty"` // it belongs to a step of the job, which has not ended
	// The move has stopped: it has not grown for ten minutes, or the replica's own log is lost.
	Stopped bool `json:"stopped,omitempty"`
}

// FutureOf returns the broker's future log of a partition, or nil.
func (b *Broker) FutureOf(id partition.ID) *FutureLog {
	if i, found := slices.BinarySearchFunc(b.FutureLogs, id, func(f FutureLog, id partition.ID) int {
		return cmp.Or(cmp.Compare(f.Topic, id.Topic), cmp.Compare(f.Partition, id.Number))
	}); found {
		return &b.FutureLogs[i]
	}
	return nil
}

// OtherDiskMoves returns how many replicas the broker is moving between its disks apart from the job.
func (b *Broker) OtherDiskMoves() (n int) {
	for _, f := range b.FutureLogs {
		if !f.Job && !f.Stopped {
			n++
		}
	}
	return n
}

// futureOf returns the future log of a step that moves a replica between disks, or nil.
func (d *Document) futureOf(s *job.Step) *FutureLog {
	if b := d.Broker(s.Move.Broker); b != nil {
		return b.FutureOf(s.ID())
	}
	return nil
}

// stateOfMove returns the state of such a step, whose broker has a replica of p. It counts as waiting while the log is not measured.
func (d *Document) stateOfMove(s *job.Step, p *Partition) job.StepState {
	b, i := d.Broker(s.Move.Broker), slices.Index(p.Replicas, s.Move.Broker)
	if b == nil || p.Size(i) == UnknownSize || p.Dir(i) >= len(b.LogDirs) {
		return job.StepWaiting
	}
	l := job.Log{Dir: b.LogDirs[p.Dir(i)].Path}
	if f := d.futureOf(s); f != nil {
		l.Future, l.FutureDir = true, f.Path
	}
	return s.Move.State(l)
}
