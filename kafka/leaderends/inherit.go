package leaderends

import (
	"maps"
	"slices"
	"time"

	"baton/cluster"
	"baton/controller/api"
	"baton/epoch"
	"baton/isr"
	"baton/partition"
	"baton/partition/election"
)

// A log that ends before a sampled high watermark has lost records, and the partition may then wait for an operator. That is wrong if an
// election since the sample has accepted the loss. The active controller knows its own elections. Those of other controllers show only in
// the partition's state, and some states in between may have been missed. So a standby at each round, and a new term at its claim, keep a
// high watermark only if the last known state and the current one rule out such an election. Any other one is compared with the
// next leader's log once more, so that the loss is reported.

// emptyFor is how long a high watermark of 0 is kept while the partition may have a leader. Any other one stays true as a lower limit, but
// 0 says that an empty log lacks nothing, which the next record ends. The time is enough for the sessions of brokers and Batons to expire.
const emptyFor = time.Minute

// lastState is the last known state of a partition.
type lastState struct {
	isr.LeaderAndISR
	zxid int64 // the zxid of the state's write; 0: unknown, because this process wrote it
}

// registrations has the broker epochs of each broker's last two registrations, the newest first; 0: unknown. No registration after a known
// one is missing.
type registrations map[int32][2]epoch.Broker

func (r registrations) add(brokers []cluster.Broker) {
	for _, b := range brokers {
		if newest := r[b.ID][0]; b.Epoch > newest {
			r[b.ID] = [2]epoch.Broker{b.Epoch, newest}
		}
	}
}

// mayHaveRestarted reports whether a broker may have registered between two zxids.
func (r registrations) mayHaveRestarted(broker int32, from, to int64) bool {
	for _, e := range r[broker] {
		if int64(e) < to {
			return e == 0 || int64(e) > from
		}
	}
	return true
}

// mayAcceptLoss reports whether an election between two states of a partition may have chosen a replica that lacks committed records.
func (r registrations) mayAcceptLoss(from, to lastState) bool {
	elections, writes := int(to.LeaderEpoch)-int(from.LeaderEpoch), int(to.PartitionEpoch)-int(from.PartitionEpoch)
	switch {
	case elections < 0 || writes < 0: // ZooKeeper was restored from an older copy
		return true
	case elections == 0:
		return to.Leader != from.Leader
	case elections == 1 && to.Leader == isr.NoLeader:
		return false
	case from.Leader == isr.NoLeader:
		return true
	}
	// When brokers fail together, the controller removes them from the ISR one by one, and elects those whose sessions have not expired yet.
	// An unclean election leaves an ISR without the earlier members, unless a leader has changed the ISR, too, or a member has restarted.
	return writes != elections || elections > len(from.ISR) || !slices.ContainsFunc(to.ISR, from.ISR.Has) ||
		slices.ContainsFunc(from.ISR, func(b int32) bool { return r.mayHaveRestarted(b, from.zxid, to.zxid) })
}

// inherit keeps what is still true of a mark, given a state that another controller may have written.
func (b *Book) inherit(m *mark, read *api.StateRead, now time.Duration) {
	if !read.Exists || read.Bad != "" {
		*m = mark{leader: isr.NoLeader}
		return
	}
	to := lastState{read.State.LeaderAndISR, read.Zxid}
	outdated := m.committed == 1 && m.last.Leader != isr.NoLeader && now-m.committedAt > emptyFor
	// A Baton has reported what a later era has given up. An operator may have confirmed that long before the file was read.
	outdated = outdated || m.stored && election.Era(int32(to.LeaderEpoch)) > election.Era(m.committedIn)
	m.doubted = m.doubted || m.reelected || b.brokers.mayAcceptLoss(m.last, to)
	if outdated || m.doubted && (m.committed <= 1 || int32(to.LeaderEpoch) <= m.committedIn) {
		m.dropCommitted()
	}
	if to.LeaderEpoch != m.last.LeaderEpoch || to.Leader != m.last.Leader {
		*m = m.fresh()
	}
	m.last = to
}

// Loss is the committed records that a leader lacks.
type Loss struct {
	Partition       partition.ID
	Leader          int32
	Offset, Records int64     // from which offset they are missing, and how many at least
	After           time.Time // when an earlier leader still had them
}

// lossOf returns the records below a high watermark that a leader lacks, by its answer about the epochs before its own.
func lossOf(l leader, c *election.HighWatermark, e epochEnd) Loss {
	from := e.keptUpTo(c)
	return Loss{Partition: l.id, Leader: l.broker, Offset: from, Records: max(0, c.End-from)}
}

// checkDoubted compares a doubted high watermark with the end of its leader epoch in a later leader's log, and drops it.
func (b *Book) checkDoubted(l leader, e epochEnd) (loss Loss) {
	b.mu.Lock()
	defer b.mu.Unlock()
	m := b.asked(l)
	if m == nil || !m.doubted || l.before != m.committedIn {
		return loss
	}
	loss = lossOf(l, m.highWatermark(), e)
	loss.After = b.begun.Add(m.committedAt)
	m.dropCommitted()
	return loss
}

// Claimed keeps the samples that are still true in the cluster that a new term has loaded. Call it before the term decides anything.
func (b *Book) Claimed(c *api.Claimed) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.brokers.add(c.Brokers)
	clear(b.passed) // another controller may have made later unclean elections
	clear(b.expected)
	same := make(map[string]bool, len(b.topics))
	for i := range c.Topics {
		if t := b.topics[c.Topics[i].Name]; t != nil && t.created == c.Topics[i].Created {
			same[c.Topics[i].Name] = true
		}
	}
	maps.DeleteFunc(b.topics, func(name string, _ *marks) bool { return !same[name] })
	now := b.since(time.Now())
	for i := range c.States {
		if m := b.find(c.States[i].ID); m != nil {
			b.inherit(m, &c.States[i], now)
		}
	}
}

// Registered records the brokers that are registered now. Call it after every change.
func (b *Book) Registered(brokers []cluster.Broker) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.brokers.add(brokers)
}

// ForgetRegistrations records that Registered may miss changes from now on, until it is called again.
func (b *Book) ForgetRegistrations() {
	b.mu.Lock()
	defer b.mu.Unlock()
	clear(b.brokers)
}
