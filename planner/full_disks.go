package planner

import (
	"slices"

	"baton/cluster"
	"baton/internal/brokerstate"
)

// DisksMeasured has the brokers with a nearly full disk, by the last round of DescribeLogDirs.
type DisksMeasured struct{ Full []int32 }

func (DisksMeasured) event() {}

func (e DisksMeasured) mark(im *cluster.Image) { im.MarkOnly(e.Full, brokerstate.DiskFull) }

// avoidFullDisks gives the new replicas of brokers with a nearly full disk, and of demoted ones, to other brokers, unless that makes a
// partition less even over its racks. It changes a finished assignment, so it cannot make a creation fail.
func avoidFullDisks(im *cluster.Image, lists [][]int32) {
	if !slices.ContainsFunc(im.Brokers(), func(b *cluster.Broker) bool { return !im.BrokerState(b.ID).May(brokerstate.Grow) }) {
		return
	}
	racks, replicas, leaders := map[int32]string{}, map[int32]int{}, map[int32]int{}
	var roomy []int32
	for _, b := range im.Brokers() {
		if racks[b.ID] = b.Rack; im.BrokerState(b.ID).May(brokerstate.GetRepairs | brokerstate.BeTrusted | brokerstate.Keep | brokerstate.Grow) {
			roomy = append(roomy, b.ID)
		}
	}
	slices.SortStableFunc(roomy, func(a, b int32) int { return im.HostedBy(a).Len() - im.HostedBy(b).Len() })
	for _, list := range lists {
		leaders[list[0]]++
		for _, b := range list {
			replicas[b]++
		}
	}
	for _, list := range lists {
		for i, old := range list {
			if im.BrokerState(old).May(brokerstate.Grow) {
				continue
			}
			counts := replicas
			if i == 0 {
				counts = leaders
			}
			list[i] = substitute(list, old, roomy, racks, counts)
			if replicas[list[i]]++; i == 0 {
				leaders[list[i]]++
			}
		}
	}
}

// substitute returns the first candidate with the lowest count that can take the place of a replica, or else that replica.
func substitute(list []int32, old int32, candidates []int32, racks map[int32]string, counts map[int32]int) int32 {
	neighbours := func(of int32) (n int) {
		for _, b := range list {
			if b != old && racks[b] == racks[of] {
				n++
			}
		}
		return n
	}
	best, allowed := old, neighbours(old)
	for _, b := range candidates {
		if (best == old || counts[b] < counts[best]) && !slices.Contains(list, b) && neighbours(b) <= allowed {
			best = b
		}
	}
	return best
}
