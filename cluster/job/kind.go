package job

// Kind says how a step changes its partition.
type Kind int

// The kinds of steps.
const (
	Reassigns Kind = iota // it changes the brokers of the replicas, or their order
	MovesLog              // it moves the log of one replica between the disks of its broker
)

// KindOf returns the kind of a step that is stored with a move, or without one.
func KindOf(move *DiskMove) Kind {
	if move != nil {
		return MovesLog
	}
	return Reassigns
}

// Kind returns the kind of the step.
func (s *Step) Kind() Kind { return KindOf(s.Move) }
