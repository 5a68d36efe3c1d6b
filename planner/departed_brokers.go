package planner

import "baton/internal/departed"

// dropDepartedBrokers limits what is kept of offline brokers without replicas. No decision about a partition depends on them.
func (m *Machine) dropDepartedBrokers() {
	for _, id := range departed.Excess(m.image.DepartedBrokers(), func(id int32) Millis { return m.offlineBrokers[id].At }) {
		for _, a := range m.areas {
			a.dropBroker(id)
		}
		delete(m.offlineBrokers, id)
		m.outbox.DropBroker(id)
		m.image.DropBroker(id)
	}
}

func (bh *brokerHistory) dropBroker(id int32) {
	delete(bh.absences, id)
	delete(bh.outOfSync, id)
	delete(bh.connected, id)
	delete(bh.unknown, id)
	delete(bh.everRegistered, id)
	bh.forgetProgress(id)
}

// dropBroker gives up the deletions that wait for the broker. If it returns after all, these logs stay as leftovers.
func (rs *reassignments) dropBroker(broker int32) {
	for id, d := range rs.allRemovals {
		if d.brokers[broker] != nil {
			delete(d.brokers, broker)
			rs.m.scheduler.recheck(id)
		}
	}
}

func (ic *isrChanges) dropBroker(id int32)     { delete(ic.missedEpochs, id) }
func (js *jobs) dropBroker(id int32)           { delete(js.strict, id) }
func (lc *logComparisons) dropBroker(id int32) { delete(lc.restartedOffline, id) }
func (po *passedOver) dropBroker(id int32)     { delete(po.byBroker, id) }
func (sd *shutdowns) dropBroker(id int32)      { delete(sd.refused, id) }
func (si *stuckISRs) dropBroker(id int32)      { delete(si.reportedAt, id) }
func (su *suspicions) dropBroker(id int32)     { delete(su.closedAt, id) }
