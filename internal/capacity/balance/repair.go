package balance

import (
	"cmp"
	"fmt"
	"slices"

	"baton/internal/model/brokerstate"
	"baton/internal/model/disk"
	"baton/internal/model/job"
	"baton/snapshot"
)

// This file replaces lost replicas, for Options.Repair. Unlike the other proposals, it does what fits, and says what the rest lacks.

// proposeRepair copies to the brokers that a replaced job was emptying only if that repairs more. replaced may be nil.
func proposeRepair(d *snapshot.Document, o Options, replaced *job.Progress) (*Proposal, error) {
	all, err := compute(d, o)
	if err != nil || replaced == nil || !slices.ContainsFunc(replaced.Leaving, func(id int32) bool { return d.Broker(id) != nil }) {
		return all, err
	}
	o.avoided = replaced.Leaving
	if p, err := compute(d, o); err == nil && p.Copies >= all.Copies && p.DiskMoves >= all.DiskMoves && len(p.Skipped) <= len(all.Skipped) {
		return p, nil
	}
	return all, nil
}

// RepairAfter proposes a repair again when the job that it replaces has ended, because steps of that job may have ended meanwhile. seen
// is the snapshot of the proposal that the operator has approved.
func RepairAfter(seen, d *snapshot.Document, o Options) (*Proposal, error) {
	if err := checkIdle(d); err != nil {
		return nil, err
	}
	for _, id := range offlineBrokers(d) {
		if seen.Broker(id) != nil && d.Broker(id) == nil {
			return nil, outdated("broker %d has gone offline", id)
		}
	}
	o.Rate = cmp.Or(o.Rate, DefaultRate)
	return proposeRepair(d, o, seen.Job)
}

// IsUnderWay reports whether the running job achieves all that a repair would. Replacing it would only delete its unfinished copies.
func (p *Proposal) IsUnderWay(d *snapshot.Document) bool {
	j := d.OpenJob()
	if j == nil || j.State != job.Running || slices.ContainsFunc(j.Waits, func(w job.Wait) bool { return w.NeedsOperator }) {
		return false
	}
	return !slices.ContainsFunc(p.Steps, func(s Step) bool {
		now := d.Topic(s.Topic).Partition(s.Partition)
		if s.Kind() == job.MovesLog || !now.Step.Open() || len(now.Step.After) < len(s.After) {
			return true
		}
		return slices.ContainsFunc(now.Step.After, func(id int32) bool {
			if slices.Contains(s.Before, id) {
				return !slices.Contains(s.After, id)
			}
			return !d.BrokerState(id).May(brokerstate.GetCopies|brokerstate.BeTrusted) || slices.Contains(now.FailedDirs, id)
		})
	})
}

// isInMaintenance reports whether an offline broker is drained, and expected to return.
func (m *model) isInMaintenance(id int32) bool {
	s := m.doc.BrokerState(id)
	return s.Is(brokerstate.Drained) && s.May(brokerstate.Return)
}

// isLost reports whether a repair replaces the replica of a partition on a broker.
func (m *model) isLost(p *part, id int32) bool {
	if o := m.options; !o.Repair || !slices.Contains(p.info.Offline, id) || o.Due != nil && !o.Due(id, p.topic.Name, p.info.Number) {
		return false
	}
	if m.broker(id).info != nil {
		return slices.Contains(p.info.FailedDirs, id)
	}
	return m.doc.BrokerState(id).Is(brokerstate.Offline) && !m.isInMaintenance(id)
}

// leaves reports whether the options ask to take a replica away.
func (m *model) leaves(p *part, r replica) bool {
	b := &m.brokers[r.broker]
	return b.role == leaver || m.isLost(p, b.id)
}

// replaceLost replaces the lost replicas that have a place. Those that leave the racks as even as they are come first.
func (m *model) replaceLost(p *part) {
	for _, anyRack := range []bool{false, m.options.AcceptRacks} {
		m.dropSurplus(p, anyRack, func(r replica) bool { return m.leaves(p, r) })
		for i := range p.now {
			if !m.leaves(p, p.now[i]) {
				continue
			}
			if r, _, found := m.bestPlace(p, i); found && (anyRack || m.keepsRacks(p, i, r)) {
				m.replace(p, i, r)
			}
		}
	}
	// A lost replica that its rack needs was replaced, so the surplus is in another rack.
	if !slices.ContainsFunc(p.now, func(r replica) bool { return !r.inSync && !r.copied }) {
		m.dropSurplus(p, false, func(r replica) bool { return !r.copied })
	}
}

// keepsRacks reports whether a partition is as even as before if r replaces the replica with index i.
func (m *model) keepsRacks(p *part, i int, r replica) bool {
	after := slices.Clone(p.now)
	after[i] = r
	return !m.lessEven(p.before, after)
}

// dropSurplus removes replicas that a step of the last job has kept beyond the factor. Those that it wanted to remove are last in the list.
func (m *model) dropSurplus(p *part, anyRack bool, may func(replica) bool) {
	if m.options.Due != nil {
		return // an operator may have added the same broker since, to raise the factor, and nobody reads this proposal
	}
	for i := len(p.now) - 1; i >= 0 && p.info.Factor > 0 && len(p.now) > p.info.Factor; i-- {
		if may(p.now[i]) && (anyRack || !m.lessEven(p.before, slices.Delete(slices.Clone(p.now), i, i+1))) {
			m.account(p, p.now[i], -1)
			p.now = slices.Delete(p.now, i, i+1)
		}
	}
}

// whatIsMissing says why a partition keeps a lost replica.
func (m *model) whatIsMissing(p *part) (why, remedy string) {
	i := slices.IndexFunc(p.now, func(r replica) bool { return m.leaves(p, r) })
	r, _, found := m.bestPlace(p, i)
	fits, where := found && (m.options.AcceptRacks || m.keepsRacks(p, i, r)), ""
	if b := &m.brokers[p.now[i].broker]; b.rack != noRack {
		where = " in rack " + b.rackName
	}
	switch {
	case fits && m.limited:
		return "the copy does not fit into --max-bytes", "Run this command again after the job, or raise that limit."
	case fits:
		return "other steps need the room first", "Run this command again after the job."
	case found && where != "":
		return "a broker with room" + where + " is missing", "Add one, or accept less even racks with --accept-racks."
	case found:
		return "only brokers in the racks of its other replicas have room", "Add a broker, or accept that with --accept-racks."
	case slices.ContainsFunc(m.receivers, p.mayGet):
		return fmt.Sprintf("no broker has room for it below %d %% of a disk", disk.CopyLimit),
			"Add a broker or a disk" + where + ", or delete data."
	case len(m.options.Brokers) > 0:
		return "each broker in --brokers has a replica already", "Name another one."
	}
	return "each broker that may receive it has a replica already" + m.exclusions(), "Add a broker" + where + "."
}

// repairNotes says how long the brokers with replicas have been offline, and why a broker or a full disk is left out.
func (m *model) repairNotes(hasSteps bool) []string {
	notes := []string{}
	if !m.options.Repair {
		return notes
	}
	if m.cancels != nil && hasSteps && !m.options.ForKafkasTool {
		notes = append(notes, fmt.Sprintf("The repair replaces %s. Complete copies are kept, and unfinished ones are deleted. "+
			"Steps that end meanwhile can change the receivers.", m.cancels.Name()))
	}
	for _, a := range m.doc.OfflineBrokers() {
		note := fmt.Sprintf("Broker %d has been offline for an unknown time.", a.ID)
		if !a.Since.IsZero() {
			note = fmt.Sprintf("Broker %d has been offline for %s.", a.ID, duration(m.doc.Taken.Sub(a.Since)))
		} else if c := m.doc.Controller; !c.Watching && !c.Since.IsZero() {
			note = fmt.Sprintf("Broker %d has been offline for at least %s.", a.ID, duration(m.doc.Taken.Sub(c.Since)))
		}
		if m.isInMaintenance(a.ID) {
			note += fmt.Sprintf(" It is drained, so it keeps its replicas until `controller forget-broker %d`.", a.ID)
		}
		notes = append(notes, note)
	}
	if ids := m.ids(func(b *broker) bool { return b.info != nil && b.down() && b.load[replicaLoad] > 0 }); len(ids) > 0 {
		notes = append(notes, fmt.Sprintf("The replicas of %s count as lost only when the registration in ZooKeeper has ended. "+
			"Unless the stop is planned, run this command again then.", brokerList(ids)))
	}
	if ids := m.ids((*broker).isFullOfDeletedLogs); len(ids) > 0 && !hasSteps {
		notes = append(notes, fmt.Sprintf("A disk of %s is nearly full only until the space of deleted logs is freed. "+
			"By default, that takes up to two minutes after a log was deleted or its move has ended.", brokerList(ids)))
	}
	return notes
}
