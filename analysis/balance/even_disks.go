package balance

import (
	"cmp"
	"slices"
)

// This file chooses the moves between the disks of a broker. `balance` evens the disks out, and `repair` only brings a full one back to the
// limit for copies. The best log for a move follows from its size alone, so a search in the sorted logs finds it. descend would score all
// logs again after each move if their sizes are nearly equal.

const (
	// Disks are evened out if their use differs by more than unevenDisks of their size, until it differs by evenDisks.
	unevenDisks = 10 * percent
	evenDisks   = 4 * percent
	// One move has to take leastMove of its disk, and all moves of a broker leastMoves. Otherwise every small log would leave a disk that
	// other files have filled.
	leastMove  = percent / 1000
	leastMoves = percent
)

// source is a disk with the logs that may leave it.
type source struct {
	*volume
	logs sizedLogs
}

// needsMoves reports whether the options ask to even out the disks of a broker.
func (m *model) needsMoves(b *broker) bool {
	low, high, full := most, int64(0), false
	for i := range b.disks {
		if v := &b.disks[i]; v.Reported {
			low, high, full = min(low, v.fullness()), max(high, v.fullness()), full || v.wasFull
		}
	}
	return b.role == member && (full && high > low && m.options.relieves() || high-low > unevenDisks && m.options.evensOut())
}

// budgetAfter returns what some steps leave of Options.MaxBytes.
func (m *model) budgetAfter(order []*part) int64 {
	budget := cmp.Or(m.options.MaxBytes, most)
	for _, p := range order {
		budget -= p.bytes()
	}
	return budget
}

// moveBetweenDisks makes the moves between disks that the options ask for, with at most budget bytes.
func (m *model) moveBetweenDisks(budget int64) (moves []diskMove) {
	sources := m.findSources()
	m.workLimit = m.work + baseEffort
	for _, full := range []bool{true, false} { // the budget goes to full disks first
		for _, b := range m.members {
			if b.hadFullDisk() == full {
				moves = append(moves, m.moveLogs(b, sources[b.index], &budget)...)
			}
		}
	}
	return moves
}

// findSources returns the disks of each broker that needs moves, and can make them.
func (m *model) findSources() [][]source {
	sources := make([][]source, len(m.brokers))
	for _, b := range m.members {
		if m.needsMoves(b) && m.whyNoMoves(b) == "" {
			for i := range b.disks {
				sources[b.index] = append(sources[b.index], source{volume: &b.disks[i]})
			}
		}
	}
	for i := range m.parts {
		p := &m.parts[i]
		for j, r := range p.now {
			if b := &m.brokers[r.broker]; sources[r.broker] != nil && p.mayChangeDisk() && r.inSync {
				if c, ok := p.moveOn(b, 0); ok && m.isWorthMoving(c) && m.whyLogStays(p, b) == "" {
					from := &sources[r.broker][b.diskWith(c.from)]
					from.logs = append(from.logs, sizedLog{place{int32(i), int32(j)}, c.size})
				}
			}
		}
	}
	for _, from := range slices.Concat(sources...) {
		from.logs.sort()
	}
	return sources
}

func (m *model) isWorthMoving(c diskMove) bool {
	from := c.source()
	return from.Reported && (from.wasFull || m.options.evensOut()) && from.partOf(c.size) >= leastMove
}

// moveLogs makes the moves of one broker. A log moves once.
func (m *model) moveLogs(b *broker, sources []source, budget *int64) (moves []diskMove) {
	moved := int64(0)
	for len(sources) > 0 && m.spend("moving replicas between disks", len(moves)) {
		c, found := m.takeNextMove(b, sources, *budget)
		if !found {
			break
		}
		c.account(1)
		moves, moved, *budget = append(moves, c), moved+c.source().partOf(c.size), *budget-c.size
	}
	if moved >= leastMoves {
		return moves
	}
	for _, c := range moves {
		c.account(-1)
		*budget += c.size
	}
	return nil
}

// takeNextMove takes a log from the fullest disk that has one to give, and gives it its target.
func (m *model) takeNextMove(b *broker, sources []source, budget int64) (_ diskMove, found bool) {
	slices.SortStableFunc(sources, func(x, y source) int { return cmp.Compare(y.fullness(), x.fullness()) })
	for i := range sources {
		from, at, to := &sources[i], 0, (*volume)(nil)
		if len(from.logs) == 0 {
			continue
		}
		m.work += int64(len(b.disks))
		if m.options.evensOut() {
			at, to = from.bestToEvenOut(b, budget)
		}
		if to == nil && from.wasFull && from.settled().OverLimit() {
			at, to = from.bestToRelieve(b, budget)
		}
		if to != nil {
			return m.parts[from.logs.take(at).part].moveOn(b, to.Dirs[0])
		}
	}
	return diskMove{}, false
}

// bestToEvenOut returns the index of the log and the target that make the disks most even. The target is nil if no move pays, and one that
// turns half of the difference around does not.
func (from *source) bestToEvenOut(b *broker, budget int64) (at int, target *volume) {
	best := int64(0)
	for i := range b.disks {
		to := &b.disks[i]
		gap := from.fullness() - to.fullness()
		if gap <= evenDisks || !to.Reported {
			continue
		}
		// A log of the ideal size makes both disks equally full, so the best one is next to that size.
		ideal := mulDiv(gap, mulDiv(from.Total, to.Total, min(from.Total, most)+min(to.Total, most)), whole)
		fitting := from.logs.upTo(min(to.Room(), budget))
		above := min(from.logs.upTo(ideal), fitting)
		for j := max(above-1, 0); j < min(above+1, fitting); j++ {
			shift := from.partOf(from.logs[j].size) + to.partOf(from.logs[j].size)
			if gain := 1 + mulDiv(shift, max(2*gap-shift, 0), whole); 2*shift < 3*gap && gain > best {
				at, target, best = j, to, gain
			}
		}
	}
	return at, target
}

// bestToRelieve returns the index of the next log to leave a full disk, and the disk that is least full with it. That is nil if none fits.
func (from *source) bestToRelieve(b *broker, budget int64) (at int, target *volume) {
	room := int64(0)
	for i := range b.disks {
		if to := &b.disks[i]; to.Reported {
			room = max(room, to.Room())
		}
	}
	fitting := from.logs.upTo(min(room, budget))
	if fitting == 0 {
		return 0, nil
	}
	at = from.logs[:fitting].nextToLeave(-from.settled().Room())
	for i, size := 0, from.logs[at].size; i < len(b.disks); i++ {
		if to := &b.disks[i]; to.Reported && (target == nil || to.Rank(size) < target.Rank(size)) {
			target = to
		}
	}
	return at, target
}
