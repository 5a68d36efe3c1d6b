package kernel

import (
	"baton/cluster"
	"baton/partition"
)

// DatedState is a partition's state, and what shows which restarts of brokers it has taken into account. The two only make sense together:
// with the dates of another state, a restarted replica could count as having all records.
type DatedState struct {
	State         partition.State
	Seen, Decided int64   // as in cluster.Partition
	Restarted     []int32 // the members of the ISR that have restarted, although the dates do not show it
}

// DatedStateOf returns the state that a partition has.
func DatedStateOf(p *cluster.Partition) DatedState {
	return DatedState{p.State, p.Seen, p.Decided, p.RestartedMembers()}
}

// ApplyTo gives a partition a state that a Baton has written, now or earlier. A state that was read goes through Image.ApplyReadState.
func (s DatedState) ApplyTo(p *cluster.Partition) {
	p.Known, p.State, p.Seen, p.Decided = true, s.State, s.Seen, s.Decided
	p.SetRestartedMembers(s.Restarted)
}
