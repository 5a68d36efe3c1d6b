package logs

import (
	"slices"

	"baton/cluster"
	"baton/controller/api"
	"baton/controller/planner/internal/kernel"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
)

// A claim recognizes a restarted replica by a registration that is newer than the partition's state. A state that was decided just before a
// registration, and written after it, hides that restart, and the replica could lead with a short log. So the next Baton trusts a state
// only for the registrations that this record lists. Listing one too late costs an ISR shrink; listing it too early can cost records.

// Registrations keeps /baton/registrations; see api.Registrations. It lists a registration as soon as no state can hide it from the next
// Baton. Nothing waits for that write.
type Registrations struct {
	base
	atClaim *api.Registrations // nil if the znode was unreadable
	// unlisted has the brokers whose registration cannot be listed yet, each with the partitions that may still hide it.
	unlisted        map[int32][]int32
	changed, saving bool
	retryAt         api.Millis
}

// Load marks the restarts that the states of a claim may hide. The image has to be complete.
func (rs *Registrations) Load(c *api.Claimed) {
	if c.Registrations == nil {
		return
	}
	rs.atClaim, rs.unlisted = c.Registrations, map[int32][]int32{}
	for b, ids := range c.Registrations.HiddenRestarts(c) {
		for _, id := range ids {
			if p := rs.env.Image.Partition(id); p != nil {
				p.SetRestartedMembers(p.State.ISR.Filter(func(m int32) bool { return m == b || slices.Contains(p.RestartedMembers(), m) }))
			}
		}
		rs.BrokerRegistered(b)
	}
}

// BrokerRegistered is called for each registration after the claim.
func (rs *Registrations) BrokerRegistered(b int32) {
	if rs.atClaim != nil {
		rs.unlisted[b] = rs.env.Image.HostedBy(b).List()
	}
}

// mayHide reports whether ZooKeeper has or may get a state that is newer than a broker's registration, but was decided without it. The next
// Baton would take such a state for proof that the broker's present process is in sync.
func (rs *Registrations) mayHide(slot, b int32) bool {
	im := rs.env.Image
	if im.Broker(b) == nil || !im.HostedBy(b).Has(slot) {
		return false
	}
	t, p := im.At(slot)
	if c := rs.env.Scheduler.ChangeOf(p); c != nil && trusts(c.To.LeaderAndISR, b) && im.RegisteredAfter(c.RegistrationCount, b) {
		return true
	}
	return !t.Deleting && p.StateError() == "" && trusts(p.State.LeaderAndISR, b) && im.Restarted(p, b) && !isOlder(p, im.Broker(b))
}

// trusts reports whether a claim that finds this state would let a replica lead without a comparison, unless it sees its restart.
func trusts(s isr.LeaderAndISR, b int32) bool { return s.Leader != isr.NoLeader && s.ISR.Has(b) }

// isOlder reports whether a partition's state is known to be older than a registration.
func isOlder(p *cluster.Partition, b *cluster.Broker) bool {
	return p.Seen != 0 && epoch.Broker(p.Seen) < b.Epoch
}

// rewriteTime is how long the states of a broker's partitions usually need to be written again after its registration.
const rewriteTime api.Millis = 30_000

// RereadStates reads the states that keep a registration unlisted for long, as those of a suspended topic do. The zxid of a state that this
// controller has written is unknown, and nearly always older than the registration. Without it, one such partition would make the next
// Baton remove the broker from all ISRs.
func (rs *Registrations) RereadStates() {
	for _, b := range ordered.Keys(rs.unlisted) {
		if rs.env.Now < rs.env.RegisteredAt[b]+rewriteTime {
			continue
		}
		var ids []partition.ID
		for _, slot := range rs.unlisted[b] {
			if _, p := rs.env.Image.At(slot); rs.mayHide(slot, b) && p.Seen == 0 && !rs.env.StateReads.Reading(rs.env.Image.ID(slot)) {
				ids = append(ids, rs.env.Image.ID(slot))
			}
		}
		rs.env.StateReads.ReadStates(ids)
	}
}

// StateUnchanged is called when a read has found the state that the image has. Its zxid can prove that the state is older than a
// registration, and so hides nothing.
func (rs *Registrations) StateUnchanged(p *cluster.Partition, zxid int64) {
	if p.Seen == 0 && p.State.ISR.Any(func(b int32) bool { return rs.unlisted[b] != nil && rs.mayHide(p.Slot(), b) }) {
		p.Seen = zxid
	}
}

// Save writes the record if it can list another registration. It is called at the end of each step. It needs the step's decisions, because
// a write in flight can hide a registration, too. One write is in flight at a time, and a failed one is repeated.
func (rs *Registrations) Save() {
	for b, slots := range rs.unlisted {
		if i := slices.IndexFunc(slots, func(slot int32) bool { return rs.mayHide(slot, b) }); i >= 0 {
			rs.unlisted[b] = slots[i:]
		} else {
			delete(rs.unlisted, b)
			rs.changed = true
		}
	}
	if !rs.changed || rs.saving || rs.env.Now < rs.retryAt {
		return
	}
	record := rs.atClaim.Next(rs.env.Fence.Epoch, rs.env.Image.UnreadableBrokers())
	for _, b := range rs.env.Image.Brokers() {
		if _, unlisted := rs.unlisted[b.ID]; !unlisted {
			record.Brokers[b.ID] = b.Epoch
		}
	}
	rs.changed, rs.saving = false, true
	rs.env.Write(api.SaveRegistrations{Registrations: record}, func(r api.Result) {
		if rs.saving = false; r.Outcome != api.Applied {
			rs.changed, rs.retryAt = true, rs.env.Now+kernel.RetrySaveAfter
		}
	})
}
