package planner

import (
	"fmt"
	"slices"

	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
)

// inSyncOnBatons searches for in-sync replicas on the ids of Batons. A Baton has no logs, so such an id belongs to a broker, and the
// replicas on it stay. It has to run before the topics are loaded, whose repair would remove these replicas. If the id is this Baton's own,
// it resigns.
func (m *Machine) inSyncOnBatons(states []api.StateRead) {
	for i := range states {
		s := &states[i]
		for _, b := range s.State.ISR {
			if !m.ctx.Image.IsBaton(b) {
				continue
			}
			if b == m.ctx.ID {
				m.ctx.Plan.Resign = fmt.Sprintf("the id of this Baton, %d, has an in-sync replica of %v: it is the id of a broker", b, s.ID)
				continue
			}
			m.ctx.Image.RemoveBaton(b)
			m.ctx.Note(api.Note{Kind: api.NoteAlarm, Broker: b, Partition: s.ID,
				Text: fmt.Sprintf("%d is in /baton/ids, but it is the id of a broker: it has an in-sync replica of %v", b, s.ID)})
		}
	}
}

// batonsChanged compares /baton/ids with the image. An id that was removed belongs to a broker, so the replicas on it stay.
func (m *Machine) batonsChanged(e api.BatonsChanged) {
	m.ctx.SetUnreadable(kernel.ScopeBatons, e.Bad)
	for _, id := range e.IDs {
		m.ctx.Image.AddBaton(id)
	}
	for _, id := range m.ctx.Image.Batons() {
		if id == m.ctx.ID || slices.Contains(e.IDs, id) {
			continue
		}
		m.ctx.Image.RemoveBaton(id)
		m.ctx.Scheduler.RecheckAllOn(id)
		m.ctx.Note(api.Note{Kind: api.NoteBroker, Broker: id, Text: fmt.Sprintf("%d is the id of a broker, not of a Baton", id)})
	}
}
