package cluster

import "slices"

// WithoutTopics returns a copy of the image with the brokers and without topics. Together with topics copied by
// CopyTopic it preserves the image's present state.
func (im *Image) WithoutTopics() *Image {
	return &Image{brokers: im.brokers.clone(), sortedBrokers: im.sortedBrokers, registrationCount: im.registrationCount,
		suspects: im.suspects, electedLast: im.electedLast,
		topics: map[string]*Topic{}, topicNames: map[TopicID]string{}, hosted: map[int32]*Slots{}}
}

// CopyTopic copies a topic. ok is false if there is no such topic. The copy shares its lists of ids with the image:
// they are never changed in place.
func (im *Image) CopyTopic(name string) (t Topic, ok bool) {
	p := im.topics[name]
	if p == nil {
		return Topic{}, false
	}
	t = *p
	t.Partitions = slices.Clone(p.Partitions)
	return t, true
}

// TopicNames returns the names of all topics, unsorted, because sorting many of them would block the event loop for
// too long.
func (im *Image) TopicNames() []string {
	out := make([]string, 0, len(im.topics))
	for name := range im.topics {
		out = append(out, name)
	}
	return out
}

// UnreadableBrokers returns the sorted ids of registered brokers whose registration has never been readable.
func (im *Image) UnreadableBrokers() []int32 {
	return im.brokers.ids(func(m *brokerInfo) bool { return m.unreadable })
}
