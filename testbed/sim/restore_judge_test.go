package sim

import (
	"slices"
	"time"

	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/simbroker"
)

// These rules hold around a restore, besides those of all seeds:
//
//  1. No log is deleted without an order (A).
//  2. A step of the verdict that is not marked as risky makes no record unreadable (A). Nor may any leader lack a record, as always.
//  3. If leftovers lead without the newer records, the verdict names the log that has them (A).
//  4. A partition whose in-sync replicas all have their logs gets a leader without an operator, unless only an unknown log has records (B).
//  5. Each leader is above all leader epochs that a client can have seen before the restore (B). A Java client ignores any other.

// leadersWithin is enough for a failover, for the brokers' lists of logs, and for a comparison of logs that waits for no broker.
const leadersWithin = 30 * time.Second

// noteLogs is called while no broker runs. After an unnoticed restore, Baton takes the reassignments of the backup for orders.
func (c *restored) noteLogs() {
	c.passedOver = nil
	for _, m := range c.brokers {
		c.kept[m.id] = slices.Concat(m.b.Disk().Logs()...)
	}
}

// checkLogs requires all of these logs, unless the operator has discarded them.
func (c *restored) checkLogs() {
	for _, m := range c.brokers {
		for _, id := range c.kept[m.id] {
			if !m.b.HasWorkingLog(id) && !exemption.OrdersInABackup.If(c.way == fromUnnoticedFiles && id.Topic != laterTopic) {
				c.violate(judge.A, "broker %d has deleted its log of %v without an order", m.id, id)
			}
		}
	}
}

func (c *restored) release(id partition.ID, broker int32) {
	c.kept[broker] = slices.DeleteFunc(c.kept[broker], func(other partition.ID) bool { return other == id })
	c.passedOver = slices.DeleteFunc(c.passedOver, func(other replicaOn) bool { return other == replicaOn{id, broker} })
}

// isReadable reports whether a partition has a leader with all its acknowledged records.
func (c *restored) isReadable(id partition.ID) bool {
	p, _ := c.history.Partition(id)
	lacks := func(r simbroker.Record) bool { return !c.has(p.State.Leader, id, r) }
	return c.hasBegunToLead(p) && !slices.ContainsFunc(c.records.needed(id), lacks)
}

// readable returns the partitions from which clients can read records.
func (c *restored) readable() (ids []partition.ID) {
	for _, p := range c.history.Partitions() {
		if len(c.records.needed(p.ID)) > 0 && c.isReadable(p.ID) {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// checkStillReadable is called after a command that was not marked as risky.
func (c *restored) checkStillReadable(ids []partition.ID, command string) {
	time.Sleep(reaction)
	if left := awaitEach(ids, c.isReadable); len(left) > 0 {
		c.violate(judge.A, "the records of %v are unreadable after `%s`, which was not marked as risky", left[0], command)
	}
}

// awaitEach returns the partitions for which a condition has not come true within leadersWithin.
func awaitEach(ids []partition.ID, holds func(partition.ID) bool) []partition.ID {
	for began := time.Now(); ; time.Sleep(time.Second) {
		if ids = slices.DeleteFunc(slices.Clone(ids), holds); len(ids) == 0 || time.Since(began) > leadersWithin {
			return ids
		}
	}
}

func (c *restored) holdersOf(id partition.ID) (brokers []int32) {
	for _, m := range c.brokers {
		if slices.Contains(c.kept[m.id], id) {
			brokers = append(brokers, m.id)
		}
	}
	return brokers
}

// hasAllLogs reports whether the in-sync replicas of a restored partition all have logs, which are not all empty beside one that is not.
func (c *restored) hasAllLogs(p zkhistory.Partition) bool {
	holders := c.holdersOf(p.ID)
	hasRecords := func(b int32) bool { return c.machine(b).b.LogEnd(p.ID) > 0 }
	return p.Known && !slices.ContainsFunc(p.State.ISR, func(b int32) bool { return !slices.Contains(holders, b) }) &&
		(slices.ContainsFunc(p.State.ISR, hasRecords) || !slices.ContainsFunc(holders, hasRecords))
}

// withAllLogs returns the restored partitions that need no operator. laterTopic may have another id than its logs.
func (c *restored) withAllLogs() (ids []partition.ID) {
	for _, p := range c.history.Partitions() {
		if c.hasAllLogs(p) && p.ID.Topic != laterTopic {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// allowWaitsExcept lets the other partitions wait for brokers and for the operator.
func (c *restored) allowWaitsExcept(ids []partition.ID) {
	c.afterRestore.Store(partition.ID{Topic: laterTopic}, true)
	for id := range c.created {
		if c.afterRestore.Store(id, true); slices.Contains(ids, id) {
			c.afterRestore.Delete(id)
		}
	}
}

// awaitLeaders is called before the operator does anything.
func (c *restored) awaitLeaders(ids []partition.ID) error {
	isLed := func(id partition.ID) bool { p, _ := c.history.Partition(id); return c.hasBegunToLead(p) }
	if left := awaitEach(ids, isLed); len(left) > 0 {
		return judge.B.Errorf("%v gets no leader without an operator, although its in-sync replicas all have their logs", left[0])
	}
	return nil
}

// giveUpBehindLeftovers gives up the records that no replica of the backup has, if its in-sync replicas all have logs.
func (c *restored) giveUpBehindLeftovers() {
	for _, p := range c.history.Partitions() {
		if !c.hasAllLogs(p) || slices.ContainsFunc(p.State.ISR, func(b int32) bool { return !c.isLeftover(p.ID, b) }) {
			continue
		}
		for _, r := range c.records.needed(p.ID) {
			holders := slices.DeleteFunc(c.holdersOf(p.ID), func(b int32) bool { return !c.has(b, p.ID, r) })
			if len(holders) > 0 && !slices.ContainsFunc(holders, func(b int32) bool { return slices.Contains(p.Replicas, b) }) {
				c.giveUp(p.ID, r, exemption.LeftoversLead)
				c.passedOver = append(c.passedOver, replicaOn{p.ID, holders[0]})
			}
		}
	}
}

// checkNamed is called when the verdict has no more steps.
func (c *restored) checkNamed() {
	if len(c.passedOver) > 0 {
		l := c.passedOver[0]
		c.violate(judge.A, "%v continues without the newer log on broker %d, and the verdict has not named that", l.id, l.broker)
	}
}

// noteEpochs is called before a restore. Brokers give clients each state that ZooKeeper has had.
func (c *restored) noteEpochs() {
	for _, p := range c.history.Partitions() {
		c.clientsKnow.Store(p.ID, p.State.LeaderEpoch)
		if last, ok := c.records.newest(p.ID); ok && last.Epoch < p.State.LeaderEpoch {
			c.count(seenQuietEpoch, 1)
		}
	}
}

// checkEpoch is called when a broker begins to lead.
func (c *restored) checkEpoch(id partition.ID, epoch int32) {
	if known, ok := c.clientsKnow.Load(id); ok && epoch <= known.(int32) {
		c.violate(judge.B, "%v has no leader for running clients: it is led in epoch %d, and they have seen %d", id, epoch, known)
	}
}
