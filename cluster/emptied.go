package cluster

// BeingEmptied reports whether a job empties the broker, so that it gets new partitions only if there are too few other brokers.
func (im *Image) BeingEmptied(id int32) bool { return im.brokers.get(id).beingEmptied }

// SetBeingEmptied replaces the brokers that a job empties. They need not be registered.
func (im *Image) SetBeingEmptied(ids []int32) {
	for _, m := range im.brokers.byID {
		m.beingEmptied = false
	}
	for _, id := range ids {
		im.brokers.getOrCreate(id).beingEmptied = true
	}
}
