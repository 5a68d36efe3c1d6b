package cluster

import "baton/cluster/brokerstate"

// Drained reports whether an operator has drained the broker: other in-sync replicas lead its partitions.
func (im *Image) Drained(id int32) bool { return im.brokers.get(id).marks.Is(brokerstate.Drained) }

// DrainedBrokers returns the sorted ids of the drained brokers.
func (im *Image) DrainedBrokers() []int32 { return im.Marked(brokerstate.Drained) }

// SetDrained drains a broker or ends that. The broker need not be registered.
func (im *Image) SetDrained(id int32, drained bool) { im.Mark(id, brokerstate.Drained, drained) }
