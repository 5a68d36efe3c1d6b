package coresim

import (
	"slices"

	"baton/controller/api"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
	"baton/testbed/judge"
)

// withDrains has an operator drain brokers among the other faults.
func (s *sim) withDrains() { s.addFaults((*sim).changeDrained) }

// changeDrained has an operator drain a broker, or use it again.
func (s *sim) changeDrained() {
	id := pick(&s.r, s.brokers).id
	body := api.ChangeDrained{Undrain: []int32{id}}
	if s.r.chance(60) {
		body = s.drainOf(id)
	}
	s.sendDrain(body)
}

func (s *sim) drainOf(id int32) api.ChangeDrained {
	return api.ChangeDrained{Drain: []api.DrainedBroker{{ID: id, Who: "ann", Since: int64(s.now), PerSecond: 1 + s.r.n(5)}}}
}

func (s *sim) sendDrain(body api.ChangeDrained) {
	for _, b := range s.batons {
		if b.up && b.leading {
			s.callBaton(b, body, func(r api.ReplyBody) {
				if a, ok := r.(api.ChangeDrainedReply); ok && a.Err == nil {
					s.mark("drained")
				}
			})
			return
		}
	}
}

// checkDrained: at the end, a drained broker leads only what no other in-sync replica can lead, and the active Baton knows which brokers are drained.
func (s *sim) checkDrained() {
	for _, b := range s.batons {
		if b.leading && len(b.mach.View().Image.DrainedBrokers()) != len(s.zk.drained) {
			s.failf(judge.C, "baton %d has drained brokers %v, ZooKeeper %v", b.id, b.mach.View().Image.DrainedBrokers(), s.zk.drained)
		}
	}
	for _, id := range ordered.KeysFunc(s.zk.states, partition.Compare) {
		st := s.zk.states[id].state
		if st.Leader == isr.NoLeader || !s.isDrained(st.Leader) {
			continue
		}
		if slices.ContainsFunc(s.zk.replicas(id), func(r int32) bool { return r != st.Leader && st.ISR.Has(r) && !s.isDrained(r) }) {
			s.failf(judge.C, "%v: the drained broker %d leads it, and others are in sync: %v", id, st.Leader, st)
		}
		s.mark("drained-leads")
	}
}

func (s *sim) isDrained(id int32) bool {
	return slices.ContainsFunc(s.zk.drained, func(b api.DrainedBroker) bool { return b.ID == id })
}
