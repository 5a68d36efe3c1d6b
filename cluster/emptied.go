package cluster

import "baton/internal/brokerstate"

// BeingEmptied reports whether a job empties the broker, so that it gets new partitions only if there are too few other brokers.
func (im *Image) BeingEmptied(id int32) bool {
	return im.brokers.get(id).marks.Is(brokerstate.BeingEmptied)
}

// SetBeingEmptied replaces the brokers that a job empties. They need not be registered.
func (im *Image) SetBeingEmptied(ids []int32) {
	for _, id := range im.Marked(brokerstate.BeingEmptied) {
		im.Mark(id, brokerstate.BeingEmptied, false)
	}
	for _, id := range ids {
		im.Mark(id, brokerstate.BeingEmptied, true)
	}
}
