package usage

// Logged returns the topics of which brokers have logs, and whether any broker has listed its logs. h may be nil.
func (h *History) Logged() (topics []string, measured bool) {
	if h == nil {
		return nil, false
	}
	for i := range h.topics {
		name, _ := h.topicAt(i)
		topics = append(topics, name)
	}
	for _, b := range h.brokers {
		measured = measured || len(b.dirs) > 0
	}
	return topics, measured
}
