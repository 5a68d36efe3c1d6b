package cluster

import "baton/cluster/brokerstate"

// BeingEmptied reports whether a job empties the broker, so that it gets new partitions only if there are too few other brokers.
func (im *Image) BeingEmptied(id int32) bool {
	return im.brokers.get(id).marks.Is(brokerstate.BeingEmptied)
}

// SetBeingEmptied replaces the brokers that a job empties. They need not be registered.
func (im *Image) SetBeingEmptied(ids []int32) { im.MarkOnly(ids, brokerstate.BeingEmptied) }

// MarkOnly gives a mark to some brokers, and takes it from all others.
func (im *Image) MarkOnly(ids []int32, mark brokerstate.State) {
	for _, id := range im.Marked(mark) {
		im.Mark(id, mark, false)
	}
	for _, id := range ids {
		im.Mark(id, mark, true)
	}
}
