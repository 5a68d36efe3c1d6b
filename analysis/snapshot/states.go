package snapshot

import (
	"slices"

	"baton/cluster/brokerstate"
	"baton/cluster/job"
)

// BrokerState returns the state of a broker id.
func (d *Document) BrokerState(id int32) brokerstate.State {
	s := brokerstate.Drained.If(slices.Contains(d.Drained, id)) |
		brokerstate.BeingEmptied.If(d.Job != nil && d.Job.State != job.Cancelling && slices.Contains(d.Job.Leaving, id))
	b := d.Broker(id)
	if b == nil {
		return s | brokerstate.OfID(slices.Contains(d.Batons, id), slices.Contains(d.Unreadable, id), slices.Contains(d.Forgotten, id))
	}
	return s | b.State()
}

// State returns the part of a broker's state that ends with its registration. b may be nil.
func (b *Broker) State() brokerstate.State {
	if b == nil {
		return brokerstate.Offline
	}
	return brokerstate.ShuttingDown.If(b.Leaving) | brokerstate.Suspected.If(b.Suspected) |
		brokerstate.Unresponsive.If(b.Unresponsive != "") | brokerstate.Stalled.If(b.Stalled) | brokerstate.Demoted.If(b.Demoted) |
		brokerstate.Crashing.If(b.Crashing)
}

// LeaderOnline reports whether a partition is online.
func (d *Document) LeaderOnline(p *Partition) bool {
	return brokerstate.LeaderOnline(p.Leader, p.FailedDirs, d.BrokerState)
}
