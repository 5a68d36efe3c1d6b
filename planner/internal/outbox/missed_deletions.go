package outbox

import (
	"maps"
	"slices"

	"baton/internal/base/ordered"
	"baton/partition"
)

// A topic may be deleted while a broker is offline. If the broker's process was only suspended or cut off from ZooKeeper, it still has the topic
// in its metadata when it registers again, and would name it to clients until it restarts. So the broker is sent the deletions that it has
// missed.

// maxMissedDeletions is how many of the newest deleted partitions are kept, at least. At most a quarter more are.
const maxMissedDeletions = 100_000

// missedDeletions is one list of deletions for all offline brokers.
type missedDeletions struct {
	numbers map[partition.ID]uint64 // of the last deletion of each partition
	last    uint64
	// confirmed has the number up to which an offline broker has all deletions. One that was never registered under this claim has none.
	confirmed map[int32]uint64
}

func (d *missedDeletions) add(id partition.ID) {
	d.last++
	d.numbers[id] = d.last
	if len(d.numbers) > maxMissedDeletions+maxMissedDeletions/4 {
		oldest := slices.Sorted(maps.Values(d.numbers))[len(d.numbers)-maxMissedDeletions]
		maps.DeleteFunc(d.numbers, func(_ partition.ID, n uint64) bool { return n < oldest })
	}
}

// keepMissedDeletions keeps the deletions that a broker has not confirmed, when its registration ends.
func (o *Outbox) keepMissedDeletions(broker int32, q *brokerQueue) {
	q.requeue()
	o.keepRejected(broker, q)
	o.missedDeletions.confirmed[broker] = o.missedDeletions.last
	for _, id := range append(ordered.KeysFunc(q.deletions, partition.Compare), q.toResend...) {
		if t := o.image.Topic(id.Topic); t == nil || t.Deleting || t.Partition(id.Number) == nil {
			o.missedDeletions.add(id)
		}
	}
}

// QueueDeletion has all brokers remove a partition from their metadata, offline ones when they register again.
func (o *Outbox) QueueDeletion(id partition.ID) {
	for _, q := range o.byBroker {
		q.deletions[id] = struct{}{}
	}
	o.missedDeletions.add(id)
}

// QueueDeletionOn has one registered broker remove a partition from its metadata.
func (o *Outbox) QueueDeletionOn(broker int32, id partition.ID) {
	o.byBroker[broker].deletions[id] = struct{}{}
}

// queueMissedDeletions queues the missed deletions of a broker that has registered again. If a partition exists again, the broker is sent it
// anyway.
func (o *Outbox) queueMissedDeletions(broker int32, q *brokerQueue) {
	confirmed := o.missedDeletions.confirmed[broker]
	for id, n := range o.missedDeletions.numbers {
		if n > confirmed && o.image.Partition(id) == nil {
			q.deletions[id] = struct{}{}
		}
	}
	delete(o.missedDeletions.confirmed, broker)
}
