// Package balance proposes where replicas should be. Propose is a function of a snapshot: it counts in integers, ranges over no map and
// reads no clock, so the same snapshot gives the same proposal on every machine.
//
// Five loads count for each broker. Each has a fair share (shares.go), a band around the share, and a cost outside of the band (cost.go).
// A proposal is made in this order:
//
//  1. It does what was asked: it empties brokers, changes a replication factor, or repairs racks (required.go, racks.go).
//     It replaces lost replicas (repair.go), and relieves nearly full disks (full_disks.go). receivers.go has their choice.
//  2. It moves and exchanges replicas as long as that pays for the bytes (moves.go, exchanges.go).
//  3. It orders the steps so that no disk grows beyond 85 % (order.go).
//  4. It chooses preferred leaders, which copies nothing (leaders.go).
//  5. It evens out the disks of each broker, or only relieves the full ones (even_disks.go, disk_moves.go).
//
// search.go has the search that 2 and 4 share. refusals.go says why there is no proposal, and leftout.go why a partition has no
// step. review.go applies the same rules to the steps of a file, and plan.go to an approved proposal, before it becomes a job.
package balance

import (
	"fmt"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/units"
	"baton/partition"
)

// DefaultRate is the bytes a second at which each broker receives its copies.
const DefaultRate = 30 * units.MB

// Options say what to propose. Without Empty, Factor and Repair, the proposal repairs racks and evens out the load.
type Options struct {
	Empty  []int32 // brokers that give away all their replicas
	To     []int32 // with Empty, the brokers that receive them; nil: all others
	Factor int     // the new replication factor of Topics
	Repair bool    // replace lost replicas, and relieve full disks; an open job is replaced

	// Due, if it is set, limits a repair to some of the lost replicas, and to the disks for which DueDisk returns true.
	Due     func(broker int32, topic string, partition int32) bool
	DueDisk func(DiskID) bool
	// Settled, if it is set, keeps the replicas in their places for which it returns true, however full their disks are.
	Settled func(broker int32, dir string, id partition.ID) bool
	// Doubted, if it is set, names further last choices for a repair, and says for how many seconds each has held up a step.
	Doubted func(broker int32) (seconds int64, is bool)
	// Failing are registered brokers that keep crashing or hang. They get nothing, and a repair replaces their offline replicas.
	Failing []int32

	Topics        []string // only these topics change; nil: all. A * stands for any text.
	ExcludeTopics []string // these topics do not change
	Brokers       []int32  // only these brokers give and receive; nil: all
	MaxBytes      int64    // the most that is copied; 0: no limit
	Rate          int64    // 0: DefaultRate

	AcceptRacks bool // partitions may get less even over their racks, and racks are ignored if only some brokers have one
	// AcceptWriteStop: partitions may reject writes while they are copied. It has no effect on a proposal that evens out the load.
	AcceptWriteStop bool
	Preview         bool // no job follows, so an open job is no reason to refuse: it counts as cancelled
	KeepThrottles   bool // the job sets no throttles, and existing ones apply to the copies
	ForKafkasTool   bool // the proposal becomes a file, so the operator can still set throttles

	// Progress, if it is set, is called often with the current activity and the number of loads that are outside of their band.
	Progress func(activity string, outside int)

	brief    bool // the search gets a small part of its effort
	reviews  bool // the steps are given
	approved bool // and an operator has seen them in this order
	ofRepair bool // and a repair has proposed them

	diskMoves []job.Step // given besides the targets
}

// evensOut reports whether replicas may be copied for the sake of the load.
func (o *Options) evensOut() bool {
	return len(o.Empty) == 0 && o.Factor == 0 && !o.Repair && !o.reviews
}

// mayStopWrites reports whether a partition may be copied although it rejects writes meanwhile.
func (o *Options) mayStopWrites() bool { return o.AcceptWriteStop && !o.evensOut() }

// relieves reports whether replicas may be copied for the sake of a nearly full disk.
func (o *Options) relieves() bool {
	return o.evensOut() || o.Repair && (o.Due == nil || o.DueDisk != nil)
}

// repairs reports whether the steps are those of a repair, which no trouble of other partitions may stop.
func (o *Options) repairs() bool { return o.Repair || o.ofRepair }

// replaces reports whether one broker takes exactly the place of another.
func (o *Options) replaces() bool { return len(o.Empty) == 1 && len(o.To) == 1 }

// Error says why there is no proposal, and what to do.
type Error struct {
	Usage bool // the options do not fit the cluster; otherwise the change is not safe now
	Text  string
}

func (e *Error) Error() string { return e.Text }

func refuse(format string, args ...any) error { return &Error{Text: fmt.Sprintf(format, args...)} }

func misuse(format string, args ...any) error {
	return &Error{Usage: true, Text: fmt.Sprintf(format, args...)}
}

// Propose returns a proposal, or an *Error. It does not change the snapshot.
func Propose(d *snapshot.Document, o Options) (*Proposal, error) {
	if o.Rate == 0 {
		o.Rate = DefaultRate
	}
	if o.Repair {
		return proposeRepair(d, o)
	}
	return compute(d, o)
}

func compute(d *snapshot.Document, o Options) (*Proposal, error) {
	m, err := newModel(d, &o)
	if err != nil {
		return nil, err
	}
	before := m.loads()
	order, err := m.place()
	if err != nil {
		return nil, err
	}
	if err := m.checkCopies(order); err != nil {
		return nil, err
	}
	return m.proposal(before, order), nil
}

// place chooses the replicas and the preferred leaders. It returns the partitions with other replicas, in the order of their steps.
func (m *model) place() ([]*part, error) {
	if err := m.doRequired(); err != nil {
		return nil, err
	}
	m.keepReliefs()
	m.relieveDisks()
	m.improveReplicas()
	order, err := m.orderSteps()
	if err != nil {
		return nil, err
	}
	m.chooseLeaders(len(order) > 0)
	m.spareLastChoices(order)
	m.diskMoves = m.moveBetweenDisks(m.budgetAfter(order))
	return order, nil
}
