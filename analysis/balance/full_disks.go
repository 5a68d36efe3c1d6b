package balance

import (
	"fmt"
	"slices"
)

// This file brings nearly full disks back to the limit for copies. Other brokers get what the broker's own disks cannot take.

// findFullDisks marks the disks that need relief. For `balance`, the share of a broker covers its only disk.
func (m *model) findFullDisks() {
	for i := range m.brokers {
		b := &m.brokers[i]
		if b.info == nil {
			continue
		}
		m.addRunningMoves(b)
		for j := range b.disks {
			b.disks[j].wasFull = b.role == member && b.disks[j].settled().IsNearlyFull() && (len(b.disks) > 1 || !m.options.evensOut()) &&
				(m.options.DueDisk == nil || m.options.DueDisk(DiskID{b.id, b.disks[j].path}))
		}
	}
}

func (b *broker) hadFullDisk() bool {
	return slices.ContainsFunc(b.disks, func(v volume) bool { return v.wasFull })
}

// relief is what can leave a full disk.
type relief struct {
	within int64     // the bytes that move to other disks of its broker
	logs   sizedLogs // the replicas that may move to other brokers
}

// relieveDisks moves replicas from full disks to other brokers.
func (m *model) relieveDisks() {
	if !m.options.relieves() || !slices.ContainsFunc(m.members, (*broker).hadFullDisk) {
		return
	}
	// The moves between disks are only tried here, because they follow all other steps. Their targets keep the room for them meanwhile.
	planned, reliefs := m.moveBetweenDisks(most), make([][]relief, len(m.brokers))
	slices.SortFunc(planned, byReplica)
	for i := range reliefs {
		reliefs[i] = make([]relief, len(m.brokers[i].disks))
	}
	for _, c := range planned {
		c.source().Used += c.size
		reliefs[c.broker.index][c.broker.diskWith(c.from)].within += c.size
	}
	for i := range m.parts {
		p := &m.parts[i]
		for j, r := range p.now {
			b, of := &m.brokers[r.broker], &reliefs[r.broker][r.disk]
			if v := &b.disks[r.disk]; !v.wasFull || v.settled().Room()+of.within >= 0 || !m.mayRelieve(p, r) {
				continue
			}
			if _, moves := slices.BinarySearchFunc(planned, diskMove{part: p, broker: b}, byReplica); !moves {
				of.logs = append(of.logs, sizedLog{place{int32(i), int32(j)}, r.size})
			}
		}
	}
	for _, b := range m.members {
		for i, r := range reliefs[b.index] {
			m.relieve(&b.disks[i], r)
		}
	}
	for _, c := range planned {
		c.target().Used -= c.size
	}
}

// mayRelieve reports whether a replica is worth moving to another broker, and a job would start that step.
func (m *model) mayRelieve(p *part, r replica) bool {
	b := &m.brokers[r.broker]
	return p.stays == free && !r.copied && b.disks[r.disk].partOf(r.size) >= leastMove && b.info.FutureOf(p.partitionID()) == nil &&
		2*p.peakIn() <= m.options.Rate && !slices.ContainsFunc(p.now, func(r replica) bool { return !r.inSync }) &&
		!slices.ContainsFunc(p.info.Replicas, m.silent.Has) && !m.isSettled(p, b)
}

// relieve takes replicas from a disk until the rest can move within the broker.
func (m *model) relieve(v *volume, r relief) {
	if len(r.logs) == 0 {
		return
	}
	r.logs.sort()
	roomy := m.receiversWithRoom()
	for len(r.logs) > 0 && v.settled().Room()+r.within < 0 {
		at := r.logs.take(r.logs.nextToLeave(-v.settled().Room() - r.within))
		p, index := &m.parts[at.part], int(at.index)
		// In a cluster that is full, most replicas have no place. That is cheaper to see than which place is the best.
		if !slices.ContainsFunc(roomy, func(to roomyBroker) bool { return p.size <= to.room && m.mayMove(p, index, to.broker) }) {
			continue
		}
		if to, _, found := m.bestPlace(p, index); found && m.mayMove(p, index, &m.brokers[to.broker]) {
			m.replace(p, index, to)
			roomy = m.receiversWithRoom()
		}
	}
}

// roomyBroker is a broker with the size of the largest replica that fits there.
type roomyBroker struct {
	*broker
	room int64
}

func (m *model) receiversWithRoom() []roomyBroker {
	out := make([]roomyBroker, 0, len(m.receivers))
	for _, b := range m.receivers {
		room := int64(0)
		for i := range b.disks {
			room = max(room, b.disks[i].Room())
		}
		if room > 0 {
			out = append(out, roomyBroker{b, room})
		}
	}
	return out
}

// diskNotes says why replicas do not move between the disks of brokers that need it.
func (m *model) diskNotes() (notes []string) {
	reasons := make([]string, len(m.brokers))
	for _, b := range m.members {
		if m.needsMoves(b) || m.options.relieves() && b.hadFullDisk() && len(b.diskOf) > 1 {
			reasons[b.index] = m.whyNoMoves(b)
		}
	}
	for _, why := range slices.Compact(slices.Sorted(slices.Values(reasons))) {
		if why != "" {
			notes = append(notes, fmt.Sprintf("Nothing moves between the disks of %s: such a broker %s. A full disk gives replicas to "+
				"other brokers instead.", brokerList(m.ids(func(b *broker) bool { return reasons[b.index] == why })), why))
		}
	}
	return notes
}

func (b *broker) isFullOfDeletedLogs() bool {
	return slices.ContainsFunc(b.disks, func(v volume) bool { return v.IsNearlyFull() && !v.settled().IsNearlyFull() })
}
