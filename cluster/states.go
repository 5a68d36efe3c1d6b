package cluster

import "baton/cluster/brokerstate"

// BrokerState returns the state of a broker id.
func (im *Image) BrokerState(id int32) brokerstate.State {
	m := im.brokers.get(id)
	if m.broker == nil {
		return m.marks | brokerstate.OfID(m.baton, m.unreadable, m.forgotten)
	}
	return m.marks | brokerstate.ShuttingDown.If(m.shuttingDown) | brokerstate.Suspected.If(m.suspected)
}

// Mark gives a broker some of brokerstate.Marks, or takes them away. The broker need not be registered.
func (im *Image) Mark(id int32, marks brokerstate.State, on bool) {
	m := im.brokers.getOrCreate(id)
	if !m.marks.May(brokerstate.Lead) {
		im.electedLast--
	}
	m.marks = m.marks&^marks | (marks & brokerstate.Marks).If(on)
	if !m.marks.May(brokerstate.Lead) {
		im.electedLast++
	}
}

// Marked returns the sorted ids of the brokers with a mark, nil if there are none.
func (im *Image) Marked(mark brokerstate.State) []int32 {
	if ids := im.brokers.ids(func(m *brokerInfo) bool { return m.marks.Is(mark) }); len(ids) > 0 {
		return ids
	}
	return nil
}

// ElectedLast returns the function for partition.Input.Drained: nil in the usual case that all brokers may lead.
func (im *Image) ElectedLast() func(id int32) bool {
	if im.electedLast == 0 {
		return nil
	}
	return func(id int32) bool { return !im.BrokerState(id).May(brokerstate.Lead) }
}

// LeaderOnline reports whether a partition is online.
func (im *Image) LeaderOnline(p *Partition) bool {
	return p.Known && brokerstate.LeaderOnline(p.State.Leader, p.FailedDirBrokers(), im.BrokerState)
}
