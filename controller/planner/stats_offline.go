package planner

import (
	"slices"

	"baton/cluster"
	"baton/controller/api"
)

// countOffline counts an offline partition.
func countOffline(st *api.Stats, im *cluster.Image, p *cluster.Partition) {
	st.Offline++
	st.NeedsLogs = st.NeedsLogs || p.Known && len(p.Assignment.Replicas) > 1
	if p.Known &&
		slices.ContainsFunc(p.VisibleAssignment().Replicas, func(id int32) bool { return im.EligibleForISR(p, id) && !im.Suspected(id) }) {
		st.OfflineWithLive++
	}
}

// registeredBrokers returns whether each broker that has or can get replicas is registered. It leaves out forgotten ones.
func registeredBrokers(im *cluster.Image) map[int32]bool {
	out, unreadable := map[int32]bool{}, im.UnreadableBrokers()
	for _, id := range im.AssignableBrokers() {
		if !im.Forgotten(id) {
			out[id] = im.Broker(id) != nil || slices.Contains(unreadable, id)
		}
	}
	return out
}
