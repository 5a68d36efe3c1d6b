package kernel

import (
	"cmp"
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/internal/ordered"
	"baton/internal/waits"
	"baton/partition"
)

// A topic's znodes are deleted although some brokers may not have carried out its deletion. So /baton/brokers has what the outbox still has
// to send them: the logs to delete (outbox/orphaned_logs.go), and the partitions to remove from their metadata
// (outbox/missed_deletions.go). The logs of a forgotten broker are in its own record.

const (
	// These keep /baton/brokers below the size limit of a znode, together with the limits for removed and incomplete replicas.
	storedLogBytes, storedMetadataBytes = 120_000, 40_000
	// An entry takes at most these bytes in the znode, besides the name of its topic.
	entryBytes, partitionBytes = 100, 8
	// ReviewOrdersEvery is how often a long list of orders is compared with the stored one.
	ReviewOrdersEvery api.Millis = 5_000
)

// deletionHistory is the stored deletions.
type deletionHistory struct {
	stored    []api.PendingDeletion
	waiting   []func() // the deletions of topics that wait for the next write
	reviewAt  api.Millis
	appliedAt api.Millis // when a write has last succeeded
	giveUpAt  api.Millis // when deletions stop waiting for writes that keep failing; 0: the last one has succeeded
}

// StoreDeletion stores what brokers have yet to do about a deleted topic, if there is anything. It then calls then after the write. If it
// reports false, then is never called. The topic's znodes have to stay until that write, or a failover would lose the orders.
func (bh *History) StoreDeletion(t *cluster.Topic, then func()) (writes bool) {
	anyPartition := func(is func(int32, partition.ID) bool) func(int32) bool {
		return func(broker int32) bool {
			for i := range t.Partitions {
				if is(broker, partition.ID{Topic: t.Name, Number: t.Partitions[i].Number}) {
					return true
				}
			}
			return false
		}
	}
	for _, broker := range slices.Concat(bh.ctx.Image.OfflineHosts(), bh.ctx.Image.UnreadableBrokers()) {
		if !bh.of(broker).unknown || anyPartition(bh.ctx.Outbox.MayHaveOrphan)(broker) {
			bh.ctx.Outbox.NoteAbsent(broker)
		}
	}
	writes = slices.ContainsFunc(bh.brokersWithOrphans(), anyPartition(bh.ctx.Outbox.MayHaveOrphan)) ||
		slices.ContainsFunc(bh.brokersWithMetadata(), anyPartition(bh.ctx.Outbox.MissesDeletion))
	if writes {
		bh.deletions.waiting = append(bh.deletions.waiting, then)
		bh.saveNow()
	}
	return writes
}

// continueDeletions has deletions wait for the repetition of a failed write, but not for a znode that cannot be written at all.
func (bh *History) continueDeletions(waiting []func(), r api.Result) {
	d := &bh.deletions
	if r.Outcome == api.Applied {
		d.giveUpAt = 0
	} else if d.giveUpAt = cmp.Or(d.giveUpAt, bh.ctx.Now+waits.StoreDeletionMS); bh.ctx.Now < d.giveUpAt {
		d.waiting = slices.Concat(waiting, d.waiting)
		return
	}
	for _, then := range waiting {
		then()
	}
}

func (bh *History) brokersWithOrphans() []int32 {
	return slices.DeleteFunc(bh.ctx.Outbox.BrokersWithOrphans(), bh.ctx.Image.Forgotten)
}

// brokersWithMetadata returns the brokers whose processes may be running.
func (bh *History) brokersWithMetadata() (ids []int32) {
	for _, b := range bh.ctx.Image.Brokers() {
		ids = append(ids, b.ID)
	}
	return append(ids, slices.DeleteFunc(bh.ctx.Outbox.AbsentBrokers(), bh.ctx.Image.Forgotten)...)
}

// reviewDeletions has the history written if the deletions have changed.
func (bh *History) reviewDeletions() {
	if (bh.ctx.Outbox.TakeEndedOrder() || bh.ctx.Now >= bh.deletions.reviewAt) && bh.updateDeletions() {
		bh.saveAt(bh.ctx.Now)
	}
	if len(bh.deletions.stored) > 0 {
		bh.KeepFresh()
	}
}

// updateDeletions takes the pending deletions from the outbox for the next write, and reports whether they differ from the stored ones.
func (bh *History) updateDeletions() bool {
	d := &bh.deletions
	if len(d.waiting) == 0 && len(d.stored) == 0 && len(bh.brokersWithOrphans()) == 0 {
		return false
	}
	bh.ctx.Outbox.EndDoubts()
	was := d.stored
	d.stored, d.reviewAt = append(bh.pendingLogs(), bh.pendingMetadata()...), bh.ctx.Now+ReviewOrdersEvery
	return !slices.EqualFunc(was, d.stored, func(a, b api.PendingDeletion) bool {
		return alike(a, b) && slices.Equal(a.Partitions, b.Partitions)
	})
}

// alike reports whether two entries differ at most in their partitions.
func alike(a, b api.PendingDeletion) bool {
	return a.Broker == b.Broker && a.Topic == b.Topic && a.FailedIn == b.FailedIn && a.Metadata == b.Metadata && a.Exclusive == b.Exclusive
}

// noteStoredOrders has later partitions wait for the exclusive ones among some entries (outbox/later_partitions.go).
func (bh *History) noteStoredOrders(all []api.PendingDeletion) {
	for _, d := range all {
		for i := 0; d.Exclusive && i < len(d.Partitions); i++ {
			bh.ctx.Outbox.NoteStoredOrder(d.Broker, partition.ID{Topic: d.Topic, Number: d.Partitions[i]})
		}
	}
}

// ordersWritten ends the wait for the entries that a write has removed. If writes keep failing, it ends when no claim trusts the znode.
func (bh *History) ordersWritten(all []api.PendingDeletion, r api.Result) {
	if r.Outcome == api.Applied {
		bh.deletions.appliedAt = bh.ctx.Now
		bh.ctx.Outbox.ForgetStoredOrders()
		bh.noteStoredOrders(all)
	} else if bh.ctx.Now-max(bh.deletions.appliedAt, bh.ctx.ClaimedAt) > waits.StoredOrderMS {
		bh.ctx.Outbox.ForgetStoredOrders()
	}
}

// pendingLogs returns the logs of deleted topics that brokers have yet to delete, as far as they fit into the znode. The brokers share the
// room, so that one with many logs displaces no other. The next Baton continues these deletions, because no topic znode shows them any
// more.
func (bh *History) pendingLogs() []api.PendingDeletion {
	var lists [][]api.PendingDeletion
	for _, broker := range bh.brokersWithOrphans() {
		var list []api.PendingDeletion
		failedIn := bh.ctx.Outbox.OrdersFor(broker)
		for _, id := range ordered.KeysFunc(failedIn, partition.Compare) {
			d := api.PendingDeletion{Broker: broker, Topic: id.Topic, FailedIn: failedIn[id], Exclusive: bh.ctx.Outbox.IsExclusive(broker, id)}
			list = appendPartition(list, d, id.Number)
		}
		lists = append(lists, list)
	}
	return ShareRoom(lists, storedLogBytes, bytesOf)
}

// pendingMetadata returns the newest deleted partitions that brokers may still have in their metadata, as far as they fit into the znode.
func (bh *History) pendingMetadata() []api.PendingDeletion {
	var lists [][]api.PendingDeletion
	newest := bh.ctx.Outbox.NewestDeletions(storedMetadataBytes / partitionBytes)
	for _, broker := range bh.brokersWithMetadata() {
		var list []api.PendingDeletion
		for _, id := range newest {
			if bh.ctx.Outbox.MissesDeletion(broker, id) {
				list = appendPartition(list, api.PendingDeletion{Broker: broker, Topic: id.Topic, Metadata: true}, id.Number)
			}
		}
		lists = append(lists, list)
	}
	return ShareRoom(lists, storedMetadataBytes, bytesOf)
}

// appendPartition adds a partition to the last entry if that is like d. Entries stay small, so that a part of a large topic finds room.
func appendPartition(list []api.PendingDeletion, d api.PendingDeletion, number int32) []api.PendingDeletion {
	const maxPartitions = 200
	if n := len(list); n == 0 || !alike(list[n-1], d) || len(list[n-1].Partitions) == maxPartitions {
		list = append(list, d)
	}
	last := &list[len(list)-1]
	last.Partitions = append(last.Partitions, number)
	return list
}

func bytesOf(d api.PendingDeletion) int {
	return entryBytes + len(d.Topic) + partitionBytes*len(d.Partitions)
}

// ShareRoom returns the first entries of each broker's list that fit into some bytes. Each list gets at least an equal share, so that a
// broker that never returns leaves room for the others. It reorders the lists.
func ShareRoom[E any](lists [][]E, room int, bytesOf func(E) int) (fit []E) {
	slices.SortStableFunc(lists, func(a, b []E) int { return cmp.Compare(len(a), len(b)) })
	for i, list := range lists {
		reserved := room - room/(len(lists)-i)
		for _, e := range list {
			if room-bytesOf(e) < reserved {
				break
			}
			fit, room = append(fit, e), room-bytesOf(e)
		}
	}
	return fit
}

// LoadDeletions passes the stored deletions to the outbox, before any broker is sent a request. An unreadable topic, and one whose znode
// was removed by hand, may be a later one of that name.
func (bh *History) LoadDeletions(h *api.BrokerHistory, wasRemoved func(topic string) bool) {
	if h == nil || MayBeFromBackup(h) {
		return
	}
	bh.deletions.stored = h.Deletions
	bh.noteStoredOrders(h.Deletions)
	for _, d := range slices.Backward(h.Deletions) { // the oldest first
		if bh.ctx.BadTopics[d.Topic] != "" || wasRemoved(d.Topic) {
			continue
		}
		for _, number := range slices.Backward(d.Partitions) {
			if id := (partition.ID{Topic: d.Topic, Number: number}); d.Metadata {
				bh.ctx.Outbox.LoadMissedDeletion(d.Broker, id)
			} else {
				bh.ctx.Outbox.LoadOrphan(d.Broker, id, d.FailedIn, d.Exclusive && !bh.replaced)
			}
		}
	}
}
