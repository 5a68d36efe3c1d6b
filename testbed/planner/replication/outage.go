package replication

import (
	"fmt"
	"strings"
)

// History is a past of a partition, and the outage of all its replicas that has ended it.
type History struct {
	past   *past
	after  [MaxReplicas]Replica // as their brokers return
	n      int8
	faults int8
}

// outages yields each way in which the brokers can return from an outage.
func (h History) outages(b Bound, replica int8, yield func(*History)) {
	if replica == b.Replicas {
		yield(&h)
		return
	}
	before, faults := h.past.replicas[replica], h.faults
	h.after[replica] = Replica{InSync: before.InSync, Offline: true}
	h.outages(b, replica+1, yield)
	for end := before.End; end >= 0; end-- { // a log that ends at 0 is also an empty disk
		if end < before.End {
			h.faults = faults + 1
		}
		if h.faults > b.Faults {
			return
		}
		after := before.truncated(end)
		for ; after.HighWatermark >= 0; after.HighWatermark-- { // the checkpoint on its disk may be old
			for after.Start = 0; after.Start == 0 || b.Retention && after.Start <= after.HighWatermark; after.Start++ {
				h.after[replica] = after
				h.outages(b, replica+1, yield)
			}
		}
	}
}

// kept returns how many committed records a replica has after the outage, including those that retention has deleted.
func (h *History) kept(replica int8) int8 { return h.after[replica].sharedWith(h.past.committed) }

func (h *History) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%v. Committed: epochs %v. After the outage:", h.past, h.past.committed.Epochs[:h.past.committed.End])
	for r := range h.n {
		fmt.Fprintf(&text, " %d: %v;", r+1, h.after[r])
	}
	return text.String()
}
