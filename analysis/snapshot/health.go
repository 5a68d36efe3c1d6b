package snapshot

import (
	"slices"

	"baton/cluster/brokerstate"
	"baton/partition"
)

// Health returns what needs attention about a partition.
func (d *Document) Health(t *Topic, p *Partition) partition.Health {
	return partition.Condition{
		Replicas: p.Replicas, Adding: len(p.Adding), Leader: p.Leader, InSync: len(p.ISR), LeaderOnline: d.LeaderOnline(p) && p.Refusal == "",
		New: p.New, Marked: t.Marked, Deleting: t.Deleting, PreferredIsNew: p.assignment().PreferredIsNew(p.ISR),
		MinISR: int(t.MinISR.Value), StrictMinISR: d.strictMinISR(p),
	}.Health()
}

// InDoubt reports whether writes with acks=all may fail although Health finds nothing: the state may be outdated, the leader has not
// answered, or the ISR has a broker that is not known to work. Without ZooKeeper, such a broker never leaves the ISR.
func (d *Document) InDoubt(p *Partition) bool {
	fails := func(id int32) bool { return !d.BrokerState(id).May(brokerstate.Serve | brokerstate.BeTrusted) }
	leader := d.Broker(p.Leader)
	return d.Doubt != "" || p.Unconfirmed || p.ConsumerRefusal != "" || leader != nil && leader.SilentLeader != "" ||
		slices.ContainsFunc(p.ISR, fails)
}

// strictMinISR reports whether the leader of a partition is older than Kafka 3.7; see partition.NeededISR.
func (d *Document) strictMinISR(p *Partition) bool {
	if !d.Static.StrictMinISR {
		return false
	}
	leader := d.Broker(p.Leader)
	return leader == nil || !leader.LenientMinISR
}

// Counts has the numbers of partitions by their health. A partition can count several times.
type Counts struct {
	Offline, UnderMinISR, UnderReplicated, NotPreferred int
	RejectWrites                                        int // under min ISR, with a leader
}

// Counts counts the partitions that need attention.
func (d *Document) Counts() (c Counts) {
	add := func(n *int, is bool) {
		if is {
			*n++
		}
	}
	for t, p := range d.AllPartitions() {
		h := d.Health(t, p)
		add(&c.Offline, h.Offline)
		add(&c.UnderMinISR, h.UnderMinISR)
		add(&c.UnderReplicated, h.UnderReplicated)
		add(&c.NotPreferred, h.NotPreferred)
		add(&c.RejectWrites, h.UnderMinISR && !h.Offline)
	}
	return c
}
