package topics

import (
	"slices"

	"baton/cluster"
	"baton/cluster/brokerstate"
)

// substitutes returns the brokers that get the new replicas of brokers that should not grow, or none if no broker needs that. Where those
// are the majority, in the cluster or in a rack, the rest gets only its own share. It would otherwise fill more than twice as fast.
func substitutes(im *cluster.Image) (ids []int32) {
	const takesMore = brokerstate.GetRepairs | brokerstate.BeTrusted | brokerstate.Keep | brokerstate.Grow
	full, fullIn, roomyIn := 0, map[string]int{}, map[string]int{}
	for _, b := range im.Brokers() {
		if state := im.BrokerState(b.ID); state.May(takesMore) {
			ids = append(ids, b.ID)
			roomyIn[b.Rack]++
		} else if !state.May(brokerstate.Grow) {
			full++
			fullIn[b.Rack]++
		}
	}
	if full == 0 || full > len(ids) {
		return nil
	}
	return slices.DeleteFunc(ids, func(id int32) bool { return fullIn[im.Broker(id).Rack] > roomyIn[im.Broker(id).Rack] })
}

// avoidFullDisks gives the new replicas of brokers with a nearly full disk, and of demoted ones, to other brokers, unless that makes a
// partition less even over its racks. It changes a finished assignment, so it cannot make a creation fail.
func avoidFullDisks(im *cluster.Image, lists [][]int32) {
	roomy := substitutes(im)
	if len(roomy) == 0 {
		return
	}
	racks, replicas, leaders := map[int32]string{}, map[int32]int{}, map[int32]int{}
	for _, b := range im.Brokers() {
		racks[b.ID] = b.Rack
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
			replicas[list[i]]++
			if i == 0 {
				leaders[list[i]]++
			}
		}
	}
}

// substitute returns the broker that takes the place of the replica old in list, or old itself if none can. Of the candidates with the
// lowest count, the first one wins. It must not be in the list yet, nor share its rack with more replicas than old does, so that the
// partition gets no less even over its racks.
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
