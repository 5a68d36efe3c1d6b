package coresim

import (
	"slices"

	"baton/controller/api"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
	"baton/testbed/judge"
)

// This file applies the bound of class B to each partition, during the whole run.

const lookEvery api.Millis = 1_000

func (s *sim) watchLeaderless() {
	for _, id := range ordered.KeysFunc(s.zk.states, partition.Compare) {
		n := s.zk.states[id]
		if n.state.Leader != isr.NoLeader || s.zk.deleting[id.Topic] {
			continue
		}
		online := n.state.ISR.Any(func(b int32) bool {
			return b < firstBaton && !s.conditions.Is(b, judge.Down|judge.Unregistered|judge.OpensLogs) && !s.broker(b).failed[id]
		})
		look := judge.Look{InSyncOnline: online, OperatorDecides: s.operatorDecides(id)}
		s.object(n.leaderless.Observe(id.String(), timeOf(s.now), durationOf(s.p.settings.LogComparisonWait), look))
	}
	s.after(lookEvery, s.watchLeaderless)
}

func (s *sim) leaderlessBound() api.Millis {
	return millisOf(judge.Bound(durationOf(s.p.settings.LogComparisonWait)))
}

// operatorDecides reports whether a partition may wait without a limit, because its disks are lost.
func (s *sim) operatorDecides(id partition.ID) bool {
	return s.mayRefuse(id) || s.hasOnlyEmptyDisks(id, s.was(id))
}

// awaitLeaders is called when all brokers have run for long. A partition that still waits has class C, and the run goes on until it has a
// leader, or until the bound shows that it is stuck.
func (s *sim) awaitLeaders() {
	waiting := func() []partition.ID {
		return slices.DeleteFunc(ordered.KeysFunc(s.zk.states, partition.Compare), func(id partition.ID) bool {
			return s.was(id).Leader != isr.NoLeader || s.zk.deleting[id.Topic] || s.operatorDecides(id)
		})
	}
	late := waiting()
	if len(late) == 0 {
		return
	}
	s.failf(judge.C, "%v still has no leader, although all brokers are online: %v", late[0], s.was(late[0]))
	for end := s.now + s.leaderlessBound(); !s.ended && s.now <= end && len(waiting()) > 0; {
		s.runUntil(s.now + lookEvery)
	}
	s.runUntil(s.now + healTime)
}
