package compare

import (
	"cmp"
	"encoding/binary"
	"slices"

	"baton/analysis/snapshot"
	"baton/analysis/whatif"
	"baton/controller/api"
	"baton/controller/planner"
	"baton/isr"
	"baton/partition"
)

// standing is what the controller knows of a replica's broker.
type standing byte

const (
	online    standing = 1 << iota
	restarted          // since the ISR was written that has it
	stopping           // in a controlled shutdown
	dirFailed          // the replica's log directory
)

// situation is everything that a decision about one partition depends on.
type situation struct {
	assignment *partition.Assignment
	isNew      bool
	leader     int32
	isr        isr.Set
	brokers    []int32 // the replicas and the members of the ISR
	standings  []standing
	unclean    bool // unclean elections are allowed
	// requested is the election that operators request if the planner has no reason of its own to change the partition. nil: none.
	requested *api.ElectionType
}

// answer is what Baton decides.
type answer struct {
	leader int32
	isr    isr.Set
	why    partition.Strategy
	byLogs bool // the active Baton would compare the logs, and might elect another replica
}

func (a *answer) is(leader int32, members isr.Set) bool {
	return a.leader == leader && a.isr.SubsetOf(members) && members.SubsetOf(a.isr)
}

func (s *situation) standingOf(b int32) standing {
	if i := slices.Index(s.brokers, b); i >= 0 {
		return s.standings[i]
	}
	return 0
}

// with returns the situation with other standings.
func (s situation) with(change func(b int32, was standing) standing) situation {
	s.standings = slices.Clone(s.standings)
	for i, b := range s.brokers {
		s.standings[i] = change(b, s.standings[i])
	}
	return s
}

// answers asks the planner. When a broker fails, thousands of partitions are in the same situation, so it keeps the answers.
type answers struct {
	known map[string]*answer
	key   []byte
}

// maxAnswers limits the answers that are kept.
const maxAnswers = 10_000

func (as *answers) ask(s *situation) *answer {
	as.key = s.appendKey(as.key[:0])
	a := as.known[string(as.key)]
	if a == nil {
		if as.known == nil || len(as.known) >= maxAnswers {
			as.known = map[string]*answer{}
		}
		a = s.decide()
		as.known[string(as.key)] = a
	}
	return a
}

func (s *situation) appendKey(key []byte) []byte {
	flags := [4]int32{s.leader}
	if s.isNew {
		flags[1] = 1
	}
	if s.unclean {
		flags[2] = 1
	}
	if s.requested != nil {
		flags[3] = 1 + int32(*s.requested)
	}
	for _, list := range [][]int32{flags[:], s.assignment.Replicas, s.assignment.Adding, s.assignment.Removing, s.isr, s.brokers} {
		key = binary.AppendUvarint(key, uint64(len(list)))
		for _, id := range list {
			key = binary.AppendVarint(key, int64(id))
		}
	}
	for _, st := range s.standings {
		key = append(key, byte(st))
	}
	return key
}

// undecided is the leader in an answer if the planner does not come to an end. No state has it.
const undecided = -3

// decide lets the planner decide about a cluster with this one partition.
func (s *situation) decide() *answer {
	id := partition.ID{Topic: "t"}
	world, err := whatif.Open(s.document(id), whatif.Options{})
	read := func() *answer {
		a := &answer{leader: isr.NoLeader, why: world.Why(id)}
		if p := world.Partition(id); p != nil && p.Known {
			a.leader, a.isr = p.State.Leader, p.State.ISR
		}
		a.byLogs = !s.isNew && len(s.assignment.Replicas) > 1 && // a single replica leads whatever its log is
			planner.ElectsByLogs(s.leader, a.leader, a.why, s.standingOf(a.leader)&restarted != 0)
		return a
	}
	if err == nil && s.requested != nil && read().is(s.leader, s.isr) {
		err = world.Elect(*s.requested, id)
	}
	if err != nil {
		return &answer{leader: undecided}
	}
	return read()
}

// document has no drained brokers and no unclean.recovery.strategy, because Kafka's controller knows neither.
func (s *situation) document(id partition.ID) *snapshot.Document {
	d := &snapshot.Document{Controller: snapshot.Controller{ID: -2, Epoch: 1}, Static: snapshot.Static{MinISR: 1, Unclean: s.unclean}}
	p := snapshot.Partition{Replicas: s.assignment.Replicas, Adding: s.assignment.Adding, Removing: s.assignment.Removing, New: s.isNew, Leader: s.leader, ISR: s.isr}
	for i, b := range s.brokers {
		st := s.standings[i]
		if st&online != 0 {
			d.Brokers = append(d.Brokers, snapshot.Broker{ID: b, Epoch: 1, Leaving: st&stopping != 0})
		}
		if st&restarted != 0 {
			p.Lapsed = append(p.Lapsed, b)
		}
		if st&dirFailed != 0 {
			p.FailedDirs = append(p.FailedDirs, b)
		}
	}
	slices.SortFunc(d.Brokers, func(a, b snapshot.Broker) int { return cmp.Compare(a.ID, b.ID) })
	d.Topics = []snapshot.Topic{{Name: id.Topic, Partitions: []snapshot.Partition{p}}}
	return d
}
