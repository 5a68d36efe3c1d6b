package planner

import (
	"errors"

	"baton/controller/planner/internal/kernel"
)

// Verify checks what holds between any two steps, and returns what does not. It is for tests: its cost grows with the cluster.
func (m *Machine) Verify() error {
	var v kernel.Violations
	m.ctx.Work.Verify(&v)
	for id := range m.ctx.RegisteredAt {
		v.Require(m.ctx.Image.Broker(id) != nil, "a broker in registeredAt is offline")
	}
	for id := range m.ctx.OfflineBrokers {
		v.Require(m.ctx.Image.Broker(id) == nil, "a broker in offlineBrokers is registered")
	}
	for _, a := range m.areas {
		a.Verify(&v)
	}
	return errors.Join(append(v, m.ctx.Outbox.Verify())...)
}
