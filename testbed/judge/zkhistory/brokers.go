package zkhistory

import (
	"time"

	"baton/testbed/judge"
)

// These questions go to the record of brokers, or else to the hooks of History.

// writeTime is how long before a write Baton may have decided on it.
const writeTime = time.Second

// couldAnswer reports whether a broker would have answered the active Baton when that decided on the current write.
func (h *History) couldAnswer(broker int32) bool {
	if h.Record != nil {
		return h.Record.CouldAnswer(broker, time.Now().Add(-writeTime), time.Now())
	}
	return !h.hasCrashed(broker) && !h.isCutOff(broker) && (h.Stalled == nil || !h.Stalled(broker))
}

func (h *History) hasCrashed(broker int32) bool {
	if h.Record != nil {
		return h.Record.Is(broker, judge.Ended|judge.Starting)
	}
	return h.Crashed != nil && h.Crashed(broker)
}

func (h *History) isCutOff(broker int32) bool {
	if h.Record != nil {
		return h.Record.Is(broker, judge.CutOff)
	}
	return h.Apart != nil && h.Apart(h.role.Holder, broker)
}
