package balance

import (
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/isr"
)

// model is a cluster in which replicas can be moved.
type model struct {
	doc     *snapshot.Document
	options *Options
	cancels *job.Progress      // the open job that doc leaves out, or nil
	given   *snapshot.Document // doc with that job, and with the spares

	brokers   []broker  // sorted by id
	members   []*broker // the brokers that share the load
	receivers []*broker // the members that may get replicas
	doubts    []int     // the distinct values of broker.doubtFor among them, in order
	racks     []int     // how many registered brokers stay in each rack that has any; empty if racks do not count
	allRacks  int       // with those that have only offline or leaving brokers
	silent    isr.Set   // the ids of the brokers that stay, and have failed to report their sizes
	topics    []topic
	parts     []part
	diskMoves []diskMove

	diskShare   scale  // by the mean share of the disks, in which the price of a copy is counted
	spaceKnown  bool   // all members have a capacity
	idleTraffic string // why traffic causes no copies; empty if it does
	busiest     int64  // the most traffic that a member has before the proposal
	searched    []load // what the current search improves
	work        int64  // how many changes have been evaluated
	workLimit   int64  // where the current search ends
	exhausted   bool   // a search has ended because its effort was used up
	moves       int32  // how many moves have been made
	limited     bool   // Options.MaxBytes has cut the steps
	unordered   bool   // steps were left out because no order has room for them
}

// role is what a broker does in a proposal.
type role int

const (
	member    role = iota // it shares the load
	leaver                // it gives away all its replicas
	bystander             // it keeps what it has, and gets nothing
)

const noRack = -1

type broker struct {
	id       int32
	index    int32            // in model.brokers
	info     *snapshot.Broker // nil if it is not registered
	role     role
	excluded string // why it may not receive replicas: "is drained"
	receives bool
	doubt    int // above 0, it gets only the replicas that no broker with less doubt can take
	rack     int32
	rackName string // of an offline broker: its last one
	disks    []volume
	diskOf   []int16 // by the index of a log directory
	capacity int64   // of all disks; 0: unknown
	load     amounts
	first    amounts // the load before the proposal
	bands    [loadCount]band
	idle     band  // of the traffic while that causes no copies, and only chooses among them
	cost     int64 // of the loads that depend on replicas
	hungry   bool  // one of these loads was below its band when the receivers were sorted
}

type topic struct {
	*snapshot.Topic
	internal bool     // group or transaction coordinators keep their state in it
	received []uint16 // how many of its replicas each broker gets; nil until one gets any
}

// part is a partition.
type part struct {
	before, now []replica
	size, in    int64 // what a copy costs, and the bytes that are written in a second
	topic       *topic
	info        *snapshot.Partition
	named       *[]string // the log directories that a given step names; a pointer, because few have any
	leftovers   *leftover // the first of those on receivers
	stays       reason
	awaited     int32 // the id of the broker for which a job would wait
	leader      int32 // the index of the preferred leader in now
	moved       int32 // the number of its last move; 0: none
	repaired    bool  // it was moved for the sake of its racks
}

type replica struct {
	size   int64
	broker int32 // the index in model.brokers
	disk   int16
	copied bool // it does not exist yet
	spare  bool // it counts as copied, but its broker has the log already
	inSync bool // it is in the ISR, or will be after its copy
}

// on returns the index of the replica on a broker, or -1.
func on(replicas []replica, broker int32) int {
	for i := range replicas {
		if replicas[i].broker == broker {
			return i
		}
	}
	return -1
}

// copies returns the number of the partition's new replicas.
func (p *part) copies() (n int) {
	for _, r := range p.now {
		if r.copied {
			n++
		}
	}
	return n
}

// bytes returns what the partition's step copies.
func (p *part) bytes() int64 { return int64(p.copies()-p.spares()) * p.size }

// spares returns how many of the new replicas need no copy.
func (p *part) spares() (n int) {
	for _, r := range p.now {
		n += int(oneIf(r.spare))
	}
	return n
}

// reassigned reports whether the partition has other replicas than before, whatever their order.
func (p *part) reassigned() bool { return len(p.now) != len(p.before) || p.copies() > 0 }

// replicaOn returns the replica that the partition would have on a broker. That is the old one, if it had one there.
func (p *part) replicaOn(b *broker) replica {
	if i := on(p.before, b.index); i >= 0 {
		return p.before[i]
	}
	if p.hasSpareOn(b.id) {
		return replica{broker: b.index, disk: b.diskFor(0), copied: true, spare: true, inSync: true}
	}
	return replica{size: p.size, broker: b.index, disk: b.diskForCopy(p, p.size), copied: true, inSync: true}
}

// account adds a replica to the loads of its broker if sign is 1, and removes it if sign is -1.
func (m *model) account(p *part, r replica, sign int64) {
	b := &m.brokers[r.broker]
	b.load[diskLoad] += sign * r.size
	b.load[inLoad] += sign * p.in
	b.load[replicaLoad] += sign * piece
	b.disks[r.disk].Used += sign * r.size
	b.cost = b.replicaCost(0, 0, 0)
	if r.copied {
		if p.topic.received == nil {
			p.topic.received = make([]uint16, len(m.brokers))
		}
		p.topic.received[r.broker] += uint16(sign)
	}
}

// replace puts a replica into the place of the one with index i.
func (m *model) replace(p *part, i int, r replica) {
	m.account(p, p.now[i], -1)
	m.account(p, r, 1)
	p.now[i] = r
	m.moves++
	p.moved = m.moves
}

// assign gives the partition these replicas.
func (m *model) assign(p *part, replicas []replica) {
	for _, r := range p.now {
		m.account(p, r, -1)
	}
	p.now = slices.Clone(replicas)
	for _, r := range p.now {
		m.account(p, r, 1)
	}
}

// countLeaders computes the loads that depend on leaders. Moves do not keep them up to date.
func (m *model) countLeaders() {
	for i := range m.brokers {
		m.brokers[i].load[leaderInLoad], m.brokers[i].load[leaderLoad] = 0, 0
	}
	for i := range m.parts {
		m.accountLeader(&m.parts[i], 1)
	}
}

// accountLeader is account for the partition's preferred leader.
func (m *model) accountLeader(p *part, sign int64) {
	b := &m.brokers[p.now[p.leader].broker]
	b.load[leaderInLoad] += sign * p.in
	b.load[leaderLoad] += sign * piece
}
