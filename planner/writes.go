package planner

import "baton/partition"

// write queues a write. then is called with its result.
func (m *Machine) write(body WriteBody, then func(Result)) uint64 {
	w := m.newWrite(body, pendingWrite{then: then})
	m.plan.Writes = append(m.plan.Writes, w)
	return w.Seq
}

func (m *Machine) newWrite(body WriteBody, pending pendingWrite) Write {
	m.seq++
	m.writes.add(m.seq, pending)
	return Write{Seq: m.seq, Body: body}
}

// committed handles the result of a write. Only from here do the changes of this controller reach the image.
func (m *Machine) committed(r Result) {
	w, ok := m.writes.take(r.Seq)
	if !ok {
		return // from before the claim
	}
	if w.change != nil {
		m.stateCommitted(w.change, r)
		return
	}
	m.outbox.DropBodies() // the write may have changed anything
	if w.topic != nil {
		m.topicZnodes.topicCommitted(w.topic, r, w.then)
		return
	}
	w.then(r)
	if c, ok := m.topicDeletions.takeChange(); ok {
		m.topicZnodes.deletionChanged(c)
	}
}

// writeFailed reports a write that was not applied. topic is empty if it concerns none.
func (m *Machine) writeFailed(topic, what string, r Result) {
	n := Note{Kind: NoteWriteFailed, Broker: -1, Text: what + ": " + r.Reason}
	if topic != "" {
		n.Partition = partition.ID{Topic: topic, Number: -1}
	}
	m.note(n)
}
