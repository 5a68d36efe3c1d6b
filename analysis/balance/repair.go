package balance

import (
	"fmt"
	"slices"
	"strings"

	"baton/analysis/snapshot"
	"baton/cluster/brokerstate"
	"baton/cluster/disk"
	"baton/cluster/job"
	"baton/internal/units"
)

// This file replaces lost replicas, for Options.Repair. Unlike the other proposals, it does what fits, and says what the rest lacks.

// proposeRepair leaves out the full disks if their steps are refused, so that they never stop the replacement of a lost replica.
func proposeRepair(d *snapshot.Document, o Options) (*Proposal, error) {
	p, refusal := compute(d, o)
	if refusal == nil || !o.relieves() {
		return p, refusal
	}
	o.DueDisk = func(DiskID) bool { return false }
	p, err := compute(d, o)
	if err != nil || len(p.Steps) == 0 {
		return nil, refusal
	}
	p.Notes = append(p.Notes, "No full disk is relieved, because "+Brief(refusal)+".")
	return p, nil
}

// Brief returns the refusal of a repair as a clause. One with commands has several lines, and the operator has to see them whole.
func Brief(refusal error) string {
	if first, _, hasMore := strings.Cut(refusal.Error(), "\n"); hasMore {
		first, _, _ = strings.Cut(first, "): ")
		return first + "); `baton repair --dry-run` prints the commands that remove them"
	}
	return refusal.Error()
}

// RepairAgain proposes a repair again when the operator has answered, because the job that it replaces has gone on meanwhile. seen is the
// snapshot of the proposal that the operator has approved.
func RepairAgain(seen, d *snapshot.Document, o Options) (*Proposal, error) {
	if j := d.OpenJob(); j != nil && j.ID != seen.Job.ID {
		return nil, outdated("%s has started meanwhile", j.Name())
	}
	for _, id := range offlineBrokers(d) {
		if seen.Broker(id) != nil && d.Broker(id) == nil {
			return nil, outdated("broker %d has gone offline", id)
		}
	}
	return Propose(d, o)
}

// IsUnderWay reports whether the running job achieves all that a repair would. Replacing it would gain nothing.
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
			return !d.BrokerState(id).May(brokerstate.GetCopies|brokerstate.BeTrusted) || slices.Contains(now.FailedDirs, id) ||
				holdsUp(now.Step, id) && !slices.Contains(s.After, id)
		})
	})
}

// Repeats reports whether the open step of a partition adds and removes all the replicas that s does.
func (s *Step) Repeats(open *snapshot.PartitionStep) bool {
	change := job.Step{Before: s.Before, After: s.After}
	return s.Kind() == job.Reassigns && open.Open() &&
		!slices.ContainsFunc(change.Receivers(), func(id int32) bool { return !open.Adds(id) }) &&
		!slices.ContainsFunc(change.Removed(), func(id int32) bool { return !open.Removes(id) })
}

// CommandToFinish returns the command that does the rest of a job which a repair replaces, with the flags that the job's name lacks. The
// rate may be that of `job resume`. A second repair still names the job that the first one has replaced.
func CommandToFinish(h *job.Head) string {
	if h.Replaces != "" {
		return h.Replaces
	}
	line := h.Command
	switch {
	case h.Rate == 0 || h.Rate == DefaultRate:
	case h.Rate%units.MB == 0:
		line += fmt.Sprintf(" --rate %dMB/s", h.Rate/units.MB)
	default:
		line += fmt.Sprintf(" --rate %dB/s", h.Rate)
	}
	if h.AcceptRacks {
		line += " --accept-racks"
	}
	if h.KeepThrottles {
		line += " --keep-throttles"
	}
	return line
}

// isSettled reports whether the options keep the replica on a broker in its place.
func (m *model) isSettled(p *part, b *broker) bool {
	i := on(p.before, b.index)
	return m.options.Settled != nil && i >= 0 && p.info.Dir(i) < len(b.info.LogDirs) &&
		m.options.Settled(b.id, b.info.LogDirs[p.info.Dir(i)].Path, p.partitionID())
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
		return slices.Contains(p.info.FailedDirs, id) || slices.Contains(m.options.Failing, id)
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

// keepsRacks reports whether a partition is as even as before if r replaces the replica with index i, or is added if that is negative.
func (m *model) keepsRacks(p *part, i int, r replica) bool {
	after := slices.Clone(p.now)
	if i < 0 {
		after = append(after, r)
	} else {
		after[i] = r
	}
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
	case found && m.brokers[p.now[i].broker].info != nil && slices.Contains(p.info.FailedDirs, m.brokers[p.now[i].broker].id):
		return "no other broker" + where + " has room", fmt.Sprintf("If the disk is lost, restart broker %d without it in log.dirs. "+
			"Otherwise add a broker, or accept less even racks with --accept-racks.", m.brokers[p.now[i].broker].id)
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
		notes = append(notes, fmt.Sprintf("The repair replaces %s. Copies that it needs go on, and other unfinished ones are deleted. "+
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
			note += fmt.Sprintf(" It is drained, so it keeps its replicas until `baton forget-broker %d`.", a.ID)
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
