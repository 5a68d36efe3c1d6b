package outbox

import (
	"cmp"
	"maps"
	"slices"

	"baton/partition"
)

// A topic may be deleted while a broker is offline. If the broker's process was only suspended or cut off from ZooKeeper, it still has the
// topic in its metadata when it registers again, and would name it to clients until it restarts. So the broker is sent the deletions that
// it has missed. kernel/history_deletions.go stores the newest ones.

// maxMissedDeletions is how many of the newest deleted partitions are kept, at least. At most a quarter more are.
const maxMissedDeletions = 100_000

// missedDeletions is one list of deletions for all offline brokers.
type missedDeletions struct {
	numbers map[partition.ID]uint64 // of the last deletion of each partition
	last    uint64
}

// add notes a deletion as the newest one. The oldest ones are dropped many at a time, because finding them needs a sort.
func (d *missedDeletions) add(id partition.ID) {
	d.last++
	d.numbers[id] = d.last
	if len(d.numbers) > maxMissedDeletions+maxMissedDeletions/4 {
		oldest := slices.Sorted(maps.Values(d.numbers))[len(d.numbers)-maxMissedDeletions]
		maps.DeleteFunc(d.numbers, func(_ partition.ID, n uint64) bool { return n < oldest })
	}
}

// noteDeletion keeps a deletion for the brokers that are offline.
func (c *carryOver) noteDeletion(id partition.ID) { c.missedDeletions.add(id) }

// hasMissed reports whether a broker that is not registered has missed the deletion of a partition.
func (c *carryOver) hasMissed(broker int32, id partition.ID) bool {
	return c.missedDeletions.numbers[id] > c.records[broker].confirmed
}

// QueueDeletion has all brokers remove a partition from their metadata, offline ones when they register again.
func (o *Outbox) QueueDeletion(id partition.ID) {
	o.queues.addDeletion(id)
	o.carryOver.noteDeletion(id)
	for broker, r := range o.carryOver.records {
		if r.orphanedLogs[id].inDoubt { // either log has to be deleted now
			o.DeleteOrphan(broker, id)
		}
	}
}

// QueueDeletionOn has one registered broker remove a partition from its metadata.
func (qs *queues) QueueDeletionOn(broker int32, id partition.ID) {
	qs.byBroker[broker].addDeletion(id)
}

// LoadMissedDeletion takes over a stored deletion that a broker has missed.
func (o *Outbox) LoadMissedDeletion(broker int32, id partition.ID) {
	o.carryOver.noteDeletion(id)
	o.NoteAbsent(broker)
	if o.Registered(broker) && o.image.Partition(id) == nil {
		o.QueueDeletionOn(broker, id)
	}
}

// NoteAbsent notes that a broker exists, although it may never have been registered under this claim.
func (o *Outbox) NoteAbsent(broker int32) {
	if !o.Registered(broker) {
		o.carryOver.markAbsent(broker)
	}
}

// AbsentBrokers returns the brokers that are known to exist, and are not registered, sorted.
func (c *carryOver) AbsentBrokers() []int32 {
	return c.brokersWhere(func(r brokerRecord) bool { return r.absent })
}

// NewestDeletions returns up to n deleted partitions that do not exist again, the newest first.
func (c *carryOver) NewestDeletions(n uint64) (ids []partition.ID) {
	d := &c.missedDeletions
	for id, number := range d.numbers {
		if number+n > d.last && c.isDeleted(id) {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, func(a, b partition.ID) int { return cmp.Compare(d.numbers[b], d.numbers[a]) })
	return ids
}

// MissesDeletion reports whether a broker may still have a deleted partition in its metadata.
func (o *Outbox) MissesDeletion(broker int32, id partition.ID) bool {
	q := o.byBroker[broker]
	if q == nil {
		return o.carryOver.hasMissed(broker, id)
	}
	n, known := o.deleted.numbers[id]
	return known && q.lacksDeletion(n)
}
