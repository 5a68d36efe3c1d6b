package outbox

import (
	"cmp"
	"maps"
	"slices"

	"baton/internal/ordered"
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
	// confirmed has the number up to which an offline broker has all deletions. One that was never registered under this claim has none.
	confirmed map[int32]uint64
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

// keepMissedDeletions keeps the deletions that a broker has not confirmed, when its registration ends. They get new numbers, above the one
// that counts as confirmed. It also keeps the partitions that the broker rejects.
func (o *Outbox) keepMissedDeletions(broker int32, q *brokerQueue) {
	q.requeue()
	o.keepRejected(broker, q)
	o.missedDeletions.confirmed[broker] = o.missedDeletions.last
	for _, id := range append(o.deleted.list(&q.deletions), q.toResend...) {
		if t := o.image.Topic(id.Topic); t == nil || t.Deleting || t.Partition(id.Number) == nil {
			o.missedDeletions.add(id)
		}
	}
}

// QueueDeletion has all brokers remove a partition from their metadata, offline ones when they register again.
func (o *Outbox) QueueDeletion(id partition.ID) {
	n := o.deleted.number(id)
	for _, q := range o.byBroker {
		q.deletions.Add(n)
	}
	o.missedDeletions.add(id)
	for broker, logs := range o.orphanedLogs {
		if logs[id].inDoubt { // either log has to be deleted now
			o.DeleteOrphan(broker, id)
		}
	}
}

// QueueDeletionOn has one registered broker remove a partition from its metadata.
func (o *Outbox) QueueDeletionOn(broker int32, id partition.ID) {
	o.byBroker[broker].deletions.Add(o.deleted.number(id))
}

// queueMissedDeletions queues the missed deletions of a broker that has registered again. If a partition exists again, the broker is sent
// it anyway.
func (o *Outbox) queueMissedDeletions(broker int32, q *brokerQueue) {
	confirmed := o.missedDeletions.confirmed[broker]
	for id, n := range o.missedDeletions.numbers {
		if n > confirmed && o.image.Partition(id) == nil {
			q.deletions.Add(o.deleted.number(id))
		}
	}
	delete(o.missedDeletions.confirmed, broker)
}

// LoadMissedDeletion takes over a stored deletion that a broker has missed.
func (o *Outbox) LoadMissedDeletion(broker int32, id partition.ID) {
	o.missedDeletions.add(id)
	o.NoteAbsent(broker)
	if o.Registered(broker) && o.image.Partition(id) == nil {
		o.QueueDeletionOn(broker, id)
	}
}

// NoteAbsent notes that a broker exists, although it may never have been registered under this claim.
func (o *Outbox) NoteAbsent(broker int32) {
	if _, noted := o.missedDeletions.confirmed[broker]; !noted && !o.Registered(broker) {
		o.missedDeletions.confirmed[broker] = 0
	}
}

// AbsentBrokers returns the brokers that are known to exist, and are not registered, sorted.
func (o *Outbox) AbsentBrokers() []int32 { return ordered.Keys(o.missedDeletions.confirmed) }

// NewestDeletions returns up to n deleted partitions that do not exist again, the newest first.
func (o *Outbox) NewestDeletions(n uint64) (ids []partition.ID) {
	d := &o.missedDeletions
	for id, number := range d.numbers {
		if number+n > d.last && (o.image.Partition(id) == nil || o.image.Topic(id.Topic).Deleting) {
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
		return o.missedDeletions.numbers[id] > o.missedDeletions.confirmed[broker]
	}
	n, known := o.deleted.numbers[id]
	return known && q.lacksDeletion(n)
}
