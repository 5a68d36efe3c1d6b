package planner

import (
	"baton/controller/api"
	"baton/internal/departed"
)

// dropDepartedBrokers limits what is kept of offline brokers without replicas. No decision about a partition depends on them.
func (m *Machine) dropDepartedBrokers() {
	for _, id := range departed.Excess(m.ctx.Image.DepartedBrokers(), func(id int32) api.Millis { return m.ctx.OfflineBrokers[id].At }) {
		for _, a := range m.areas {
			a.DropBroker(id)
		}
		delete(m.ctx.OfflineBrokers, id)
		m.ctx.Outbox.DropBroker(id)
		m.ctx.Image.DropBroker(id)
	}
}
