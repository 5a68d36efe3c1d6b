package outbox

import (
	"errors"

	"baton/cluster"
)

// Verify checks what holds between any two steps, and returns what does not. It is for tests.
func (o *Outbox) Verify() (err error) {
	require := func(holds bool, otherwise string) {
		if !holds {
			err = errors.Join(err, errors.New("outbox: "+otherwise))
		}
	}
	require(o.changedNow.Len() == 0 && len(o.facts) == 0, "changes were not queued, or facts not returned")
	require(len(o.builder.bodies.kept) <= maxBodies, "too many bodies are kept")
	sets := []*cluster.Slots{&o.Leaders.epochs.young, &o.Leaders.epochs.old, &o.Leaders.elected, &o.Leaders.isrs.unsent}
	sets = append(sets, o.Leaders.replaced.verify(require)...)
	for id, q := range o.byBroker {
		b := o.image.Broker(id)
		require(b != nil && b.Epoch == q.epoch, "a queue belongs to no registration")
		require(q.up || q.inFlight == nil, "a request is in flight without a connection")
		require(q.isNew.SubsetOf(&q.leaderAndISR), "a new replica is not queued")
		require(q.overdueRest.SubsetOf(&q.metadata), "overdue metadata is not queued")
		require(q.liveGeneration <= o.liveGen, "a broker knows a list of live brokers that does not exist")
		for id := range q.removals.values {
			require(q.inFlight == nil || q.inFlight.removals[id] == nil, "a removal is both queued and in flight")
		}
		for n := range q.deletions.All() {
			known, isKnown := o.deleted.numbers[o.deleted.ids[n]]
			require(isKnown && known == n, "the number of a queued deletion was freed")
		}
		var withheld cluster.Slots
		for slot, until := range q.withheldReplicas {
			withheld.Add(slot)
			require(until != 0 || !q.up, "a replica is withheld without a time limit")
		}
		require(q.unopened.SubsetOf(&withheld), "a log has to be opened that is not withheld")
		sets = q.appendSets(append(sets, &withheld))
	}
	for _, set := range sets {
		require(set.Len() == 0 || o.image.HasSlots(set), "a partition is not in the image")
	}
	return err
}
