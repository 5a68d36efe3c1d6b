package whatif

import (
	"fmt"
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/internal/phrase"
)

// addQuorum refuses a stop that leaves too few KRaft controllers. No flag accepts that. A node can be a controller while its broker is
// offline, but usually its controller has just stopped, too, or is about to.
func (v *Verdict) addQuorum(doc *snapshot.Document) {
	q := doc.Quorum
	if q == nil || !slices.ContainsFunc(q.Voters, func(id int32) bool { return v.stops(id) && !slices.Contains(q.Offline, id) }) {
		return
	}
	if q.Unknown != "" {
		v.addMissing([]snapshot.Missing{{What: "whether the KRaft controllers would keep their quorum", Why: q.Unknown,
			First: "look at the quorum with kafka-metadata-quorum"}})
		return
	}
	left, failed := 0, []int32(nil)
	for _, id := range q.Voters {
		switch {
		case v.stops(id):
		case slices.Contains(q.Offline, id) || doc.OfflineBroker(id) != nil || !doc.Broker(id).State().May(brokerstate.BeTrusted):
			failed = append(failed, id)
		default:
			left++
		}
	}
	if left >= q.Needed() {
		return
	}
	r := Reason{Text: fmt.Sprintf("%d of %d KRaft controllers would be left, and their quorum needs %d: no leader could be elected",
		left, len(q.Voters), q.Needed())}
	if len(failed) > 0 {
		r.First = "start the KRaft controllers that do not work: " + phrase.IDs(failed)
	}
	v.Reasons = append(v.Reasons, r)
}
