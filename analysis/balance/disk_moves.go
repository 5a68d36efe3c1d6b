package balance

import (
	"cmp"
	"fmt"
	"slices"

	"baton/analysis/snapshot"
	"baton/cluster/disk"
	"baton/cluster/job"
	"baton/internal/units"
	"baton/partition"
)

// This file has the rules and the steps of moves between the disks of a broker. These steps follow all others, and take only replicas that
// stay on their broker. even_disks.go chooses them.

// diskMove is the move of a replica between two log directories, which are indexes in its broker's LogDirs.
type diskMove struct {
	part     *part
	broker   *broker
	from, to int
	size     int64
}

func (c diskMove) source() *volume { return &c.broker.disks[c.broker.diskWith(c.from)] }
func (c diskMove) target() *volume { return &c.broker.disks[c.broker.diskWith(c.to)] }

func byReplica(a, b diskMove) int {
	return cmp.Or(cmp.Compare(a.broker.id, b.broker.id), partition.Compare(a.part.partitionID(), b.part.partitionID()))
}

// account makes the move on the disks if sign is 1, and takes it back if sign is -1.
func (c diskMove) account(sign int64) {
	c.source().Used -= sign * c.size
	c.target().Used += sign * c.size
}

// settled returns how full the disk is when its broker has deleted the logs that have left it, or are leaving it.
func (v *volume) settled() disk.Space { return v.With(-v.leaving) }

func (v *volume) partOf(bytes int64) int64 {
	return min(mulDiv(max(bytes, 0), whole, max(v.Total, 1)), 1000*whole)
}

func (v *volume) fullness() int64 { return v.partOf(v.settled().Used) }

// addRunningMoves counts the moves that a broker is making as if they had ended.
func (m *model) addRunningMoves(b *broker) {
	for _, f := range b.info.FutureLogs {
		at, err := m.find(&Target{Topic: f.Topic, Partition: f.Partition})
		if to := b.dirIndex(f.Path); err == nil && to >= 0 && !f.Stopped {
			if c, ok := m.parts[at].moveOn(b, to); ok {
				c.source().leaving += c.size
				c.target().Used += max(c.size-f.Bytes, 0)
			}
		}
	}
}

// moveOn returns the move of the partition's replica on a broker to a directory. ok is false unless it has a measured log there.
func (p *part) moveOn(b *broker, to int) (_ diskMove, ok bool) {
	i := on(p.before, b.index)
	if i < 0 || p.info.Size(i) == snapshot.UnknownSize || p.info.Dir(i) >= len(b.diskOf) || slices.Contains(p.info.FailedDirs, b.id) {
		return diskMove{}, false
	}
	return diskMove{p, b, p.info.Dir(i), to, p.before[i].size}, true
}

// whyNoMoves continues a sentence about a broker on which a job would start no move, or returns "".
func (m *model) whyNoMoves(b *broker) string {
	switch {
	case !b.info.MovesLogs:
		return job.OldBroker
	case slices.ContainsFunc(b.disks, func(v volume) bool { return v.Failed }):
		return "has a failed log directory, and Kafka then moves no log between its other disks"
	case m.options.KeepThrottles && !m.options.ForKafkasTool && m.keptMoveRate(b) == 0:
		return "has no " + job.MoveRateKey + ", which --keep-throttles needs"
	}
	return ""
}

// keptMoveRate returns the rate of another tool that applies to the moves of a broker instead of the job's, or 0.
func (m *model) keptMoveRate(b *broker) int64 {
	if b.info.Throttles[job.MoveRateKey] == "" && !m.options.KeepThrottles {
		return 0
	}
	c := job.Configs{DefaultsApply: m.doc.ThrottlesApply}
	c.Set(job.AllBrokers, m.doc.Throttles)
	c.Set(job.BrokerEntity(b.id), b.info.Throttles)
	return c.MoveQuota(b.id)
}

func (m *model) moveRate(b *broker) int64 { return cmp.Or(m.keptMoveRate(b), m.options.Rate) }

// whyLogStays returns why a job would not start the move of one replica, as a clause, or "".
func (m *model) whyLogStays(p *part, b *broker) string {
	switch {
	case b.info.FutureOf(p.partitionID()) != nil:
		return "it is being moved already: wait for the end of that move"
	case m.isSettled(p, b):
		return "it has just been moved there"
	case !job.NameAllowsMove(p.partitionID()):
		return "the name of its topic is too long for that: move it to another broker"
	case 2*p.peakIn() > m.moveRate(b):
		return fmt.Sprintf("it gets %s, which is more than half of the rate: raise that", units.Rate(p.peakIn()))
	}
	return ""
}

// mayChangeDisk reports whether the partition's logs may move between disks. That does not depend on its other replicas.
func (p *part) mayChangeDisk() bool {
	return p.stays == free || p.stays == lagging || p.stays == silent || p.stays == writeStop
}

// giveMove adds a move that an operator has named.
func (m *model) giveMove(p *part, b *broker, to int) error {
	c, ok := p.moveOn(b, to)
	path := b.info.LogDirs[to].Path
	if f := b.info.FutureOf(p.partitionID()); f == nil && ok && c.from == to || f != nil && f.Path == path && !f.Stopped {
		return nil
	}
	why := m.whyLogStays(p, b)
	switch broker := m.whyNoMoves(b); {
	case !ok:
		why = `the broker reports no log of it: write "any"`
	case broker != "":
		why = "the broker " + broker + `: write "any" for replicas that stay, or move the replica to another broker`
	case !p.mayChangeDisk() && why == "":
		why = m.skipped(p).Why
	}
	if why != "" {
		return refuse("%s cannot move to %s within broker %d, because %s", p.name(), path, b.id, why)
	}
	m.diskMoves = append(m.diskMoves, c)
	return nil
}

// giveMoves adds the moves of a plan, or of the way back.
func (m *model) giveMoves(steps []job.Step) error {
	for i := range steps {
		s := &steps[i]
		at, err := m.find(&Target{Topic: s.Topic, Partition: s.Partition})
		switch b := m.broker(s.Move.Broker); {
		case err != nil || m.parts[at].stays == notSelected:
		case b == nil || b.info == nil || b.dirIndex(s.Move.To) < 0:
			err = outdated("broker %d does not report the log directory %q", s.Move.Broker, s.Move.To)
		default:
			err = m.giveMove(&m.parts[at], b, b.dirIndex(s.Move.To))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// orderMoves carries out the given moves in an order in which each has room.
func (m *model) orderMoves() error {
	sorted := slices.SortedFunc(slices.Values(m.diskMoves), byReplica)
	for i, c := range sorted {
		if i > 0 && byReplica(sorted[i-1], c) == 0 || on(c.part.now, c.broker.index) < 0 {
			return misuse("two steps move the replica of %s on broker %d: keep one of them", c.part.name(), c.broker.id)
		}
	}
	left := m.diskMoves
	for m.diskMoves = nil; len(left) > 0; {
		var waiting []diskMove
		for _, c := range left {
			if c.size > c.target().Room() {
				waiting = append(waiting, c)
				continue
			}
			c.account(1)
			m.diskMoves = append(m.diskMoves, c)
		}
		if len(waiting) == len(left) {
			return noOrder(left[0].part)
		}
		left = waiting
	}
	return nil
}

// addDiskMoves appends the steps of the moves to a proposal. room is what the disks have left if all earlier steps start at once.
func (m *model) addDiskMoves(out *Proposal, room [][]int64) {
	milliseconds, anyDisk := make([]int64, len(m.brokers)), make([]bool, len(m.brokers))
	for _, c := range m.diskMoves {
		b, replicas := c.broker, m.step(c.part, anyDisk).After
		s := Step{Topic: c.part.topic.Name, Partition: c.part.info.Number, Before: replicas, After: replicas, Bytes: c.size,
			LogDirs: slices.Repeat([]string{anyDir}, len(replicas)),
			Move:    &job.DiskMove{Broker: b.id, From: b.info.LogDirs[c.from].Path, To: b.info.LogDirs[c.to].Path}}
		s.LogDirs[slices.Index(replicas, b.id)] = s.Move.To
		left := &room[b.index][b.diskWith(c.to)]
		if *left -= c.size; *left >= 0 && out.StepsAtOnce == len(out.Steps) {
			out.StepsAtOnce++
		}
		out.Steps, out.Bytes, out.DiskMoves = append(out.Steps, s), out.Bytes+c.size, out.DiskMoves+1
		milliseconds[b.index] = min(milliseconds[b.index]+mulDiv(c.size, 1000, max(m.moveRate(b)-c.part.in, 1))+1, most)
	}
	for i, ms := range milliseconds {
		if seconds := (ms + 999) / 1000; seconds > out.Seconds {
			out.Seconds, out.Rate = seconds, m.moveRate(&m.brokers[i])
		}
	}
	kept := m.ids(func(b *broker) bool { return milliseconds[b.index] > 0 && b.info.Throttles[job.MoveRateKey] != "" })
	if len(kept) > 0 && !m.options.KeepThrottles {
		out.Notes = append(out.Notes, fmt.Sprintf("The moves between the disks of %s get the rate that is set there already. `%s` removes it.",
			brokerList(kept), job.RemoveCommand(job.BrokerEntity(kept[0]), job.MoveRateKey)))
	}
}
