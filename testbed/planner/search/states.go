package search

import (
	"baton/cluster/job"
	"baton/isr"
)

// state is what a fault meets. If the same fault meets the same state after the same earlier faults, only its first point is tried.
//
// It leaves out the time, the numbers of epochs, throttles and metadata, and which other brokers have been sent the leader while requests
// are still on their way. So it merges some points that the planner could tell apart. Options.EveryPoint merges none.
type state struct {
	faults     [MaxFaults]fault // the earlier ones, and then this one
	assignment [3]brokerSet
	leader     int32
	isr        brokerSet
	job        job.State
	marked     bool // a broker is drained or demoted
	gaps       int  // those that the planner knows
	brokers    [maxBrokers + 1]brokerState
	informed   bool // the broker that fails has the current leader epoch
	settled    bool // nothing is on its way
}

type brokerState struct {
	status     status
	registered bool
	start, end int
}

type brokerSet uint8

func setOf(ids isr.Set) (s brokerSet) {
	for _, b := range ids {
		s |= 1 << b
	}
	return s
}

// state returns the part of the state that is the same for all faults.
func (r *run) state(earlier []event) state {
	z, a := &r.zk, &r.zk.assignment
	s := state{assignment: [...]brokerSet{setOf(a.Replicas), setOf(a.Adding), setOf(a.Removing)}, leader: z.state.Leader,
		isr: setOf(z.state.ISR), marked: len(z.drained)+len(z.demoted) > 0, gaps: len(r.machine.View().Image.Partition(id).Gaps()),
		settled: len(r.queue) == 0}
	if z.job != nil {
		s.job = z.job.State
	}
	for i, e := range earlier {
		s.faults[i] = e.fault
	}
	for i := range r.brokers {
		b := &r.brokers[i]
		s.brokers[i] = brokerState{b.status, b.epoch != 0, b.log.start, b.log.end}
	}
	return s
}

// informed returns the brokers that have the current leader epoch.
func (r *run) informed() (s brokerSet) {
	for i := range r.brokers {
		if b := &r.brokers[i]; b.sent && b.state.LeaderEpoch == r.zk.state.LeaderEpoch {
			s |= 1 << i
		}
	}
	return s
}
