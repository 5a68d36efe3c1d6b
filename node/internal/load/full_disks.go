package load

import (
	"slices"

	"baton/analysis/usage"
)

// fullDisks has the brokers that new partitions avoid.
type fullDisks struct {
	brokers []int32
	changed chan struct{}
}

// FullDisks returns the brokers that new partitions avoid for a nearly full disk, and a channel that is closed when they change.
func (m *Monitor) FullDisks() ([]int32, <-chan struct{}) {
	f := m.full.Load()
	return f.brokers, f.changed
}

// publishFullDisks follows a round. isFull has the brokers that have reported their disks.
func (m *Monitor) publishFullDisks(isFull map[int32]bool) {
	before := m.full.Load().brokers
	if now := avoided(before, isFull); !slices.Equal(now, before) {
		close(m.full.Swap(&fullDisks{now, make(chan struct{})}).changed)
	}
}

// avoided returns the brokers that new partitions avoid after a round. A missing answer proves no free space. So a broker stays avoided
// until it answers, and none is avoided if all that answer are full: a broker that restarts would get the partitions of all others.
func avoided(before []int32, isFull map[int32]bool) (out []int32) {
	for id, full := range isFull {
		if full {
			out = append(out, id)
		}
	}
	if len(out) == len(isFull) {
		return nil
	}
	for _, id := range before {
		if _, measured := isFull[id]; !measured {
			out = append(out, id)
		}
	}
	slices.Sort(out)
	return out
}

// WereFull returns, by broker, the disks that were nearly full at their last measurement.
func (m *Monitor) WereFull() map[int32][]usage.Disk {
	return m.history.Load().WereFull(m.Env.Config().DiskCapacity)
}
