package zkhistory

import "baton/testbed/judge"

// These questions go to the record of brokers, or else to the hooks of History.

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
