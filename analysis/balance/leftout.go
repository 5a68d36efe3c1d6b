package balance

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"baton/analysis/snapshot"
	"baton/cluster/job"
	"baton/internal/phrase"
	"baton/internal/units"
	"baton/isr"
	"baton/partition"
)

// This file says which partitions a proposal leaves out, and which command covers them. It asks the rules by which a job starts a step.

// reason is why a partition does not change.
type reason uint8

const (
	free reason = iota
	notSelected
	beingDeleted
	invalid
	offline
	noSize
	remote
	reassigning
	changesDir
	lagging    // the replica on part.awaited is out of sync
	silent     // part.awaited does not report its sizes
	incomplete // the replica on part.awaited lacks its oldest records, like all that would stay
	busy       // its copy might never end at the rate of a repair
	writeStop  // it would reject writes while it is copied
)

func (m *model) whyTopicStays(t *topic) reason {
	switch o := m.options; {
	case len(o.Topics) > 0 && !matches(o.Topics, t.Name), matches(o.ExcludeTopics, t.Name):
		return notSelected
	case t.Marked || t.Deleting:
		return beingDeleted
	case t.Unreadable != "" || t.Held != "":
		return invalid
	case t.RemoteStorage && o.evensOut():
		return remote
	}
	return free
}

func (m *model) whyPartitionStays(p *part) reason {
	stopped := func(l snapshot.Leftover) bool {
		return l.Future && l.Partition == p.info.Number && l.Topic == p.topic.Name && p.info.SizeOn(l.Broker) != snapshot.UnknownSize
	}
	switch c := m.conditionOf(p); {
	case p.info.Unreadable != "":
		return invalid
	case c.Leader < 0:
		return offline
	case p.info.Reassigning():
		return reassigning
	case m.doc.Load != nil && slices.ContainsFunc(m.doc.Load.Leftovers, stopped):
		return changesDir
	case copySize(p.info) == snapshot.UnknownSize:
		return noSize
	case m.options.Repair && !m.options.KeepThrottles && 2*p.peakIn() > m.options.Rate:
		return busy
	case m.options.reviews:
	case m.options.evensOut() && len(c.Offline) > 0: // its step could not end
		p.awaited = c.Offline[0]
		return lagging
	case !isr.Set(p.info.Replicas).SubsetOf(c.InSync) || len(m.silent) > 0:
		return cmp.Or(m.whyStepWaits(p, m.outline(p)), m.whyNoCopy(p, c))
	default:
		return m.whyNoCopy(p, c)
	}
	return free
}

// whyNoCopy returns why a partition may get no new replica on any broker, if the options may ask for one.
func (m *model) whyNoCopy(p *part, c job.Condition) reason {
	if o := m.options; o.mayStopWrites() || o.Factor > 0 && o.Factor <= len(p.before) || !c.HasFewReplicas(len(p.before)) {
		return free
	}
	if p.jobStep([]int32{anyReceiver}).StopsWrites(c) {
		return writeStop
	}
	return free
}

func (m *model) conditionOf(p *part) job.Condition { return m.doc.ConditionOf(p.topic.Topic, p.info) }

func (p *part) jobStep(after []int32) *job.Step {
	return &job.Step{Topic: p.topic.Name, Partition: p.info.Number, Before: p.info.Replicas, After: after}
}

// whyStepWaits returns why a job would wait for a broker before it starts a step, and records that broker. The other obstacles of a step
// are the reason offline, and the refusal of checkMinISR.
func (m *model) whyStepWaits(p *part, after []int32) reason {
	c, s := m.conditionOf(p), p.jobStep(after)
	obstacle, lagger := s.Obstacle(c)
	lost, unmeasured := slices.IndexFunc(after, c.Offline.Has), slices.IndexFunc(s.Before, m.silent.Has)
	switch {
	case obstacle == job.LastComplete:
		p.awaited = lagger
		return incomplete
	case obstacle == job.WriteStop && !m.options.mayStopWrites():
		return writeStop
	case obstacle == job.Lagging && lost >= 0:
		p.awaited = after[lost]
		return lagging
	case m.options.approved: // what has begun since the operator saw the proposal, and can end by itself, only delays the step
	case obstacle == job.Lagging:
		p.awaited = lagger
		return lagging
	case unmeasured >= 0 && !s.Repairs(c):
		p.awaited = s.Before[unmeasured]
		return silent
	}
	return free
}

// mayGet reports whether a broker can get a replica of the partition. It creates no second log beside one in a failed directory.
func (p *part) mayGet(b *broker) bool {
	return on(p.now, b.index) < 0 && (!slices.Contains(p.info.FailedDirs, b.id) || slices.Contains(p.info.OtherTopicID, b.id))
}

// anyReceiver and the ids below it stand for receivers that are not chosen yet.
const anyReceiver int32 = -2

// outline returns the replicas after the step that the options ask for. A move for the sake of the load may take any replica, so the
// leader stands for all.
func (m *model) outline(p *part) []int32 {
	o, after := m.options, slices.Clone(p.info.Replicas)
	if o.Factor > 0 {
		slices.SortStableFunc(after, func(a, b int32) int { return cmp.Compare(p.harm(a), p.harm(b)) })
		after = after[:min(len(after), o.Factor)]
	}
	after = slices.DeleteFunc(after, func(id int32) bool {
		return slices.Contains(o.Empty, id) || m.isLost(p, id) || o.evensOut() && id == p.info.Leader
	})
	for len(after) < cmp.Or(o.Factor, len(p.before)) {
		after = append(after, anyReceiver-int32(len(after)))
	}
	return after
}

// harm is 0 for a replica that is in sync, 1 if it lacks its oldest records, 2 for one that lags, and 3 for an offline one.
func (p *part) harm(id int32) int64 {
	if slices.Contains(p.info.Offline, id) {
		return 3
	}
	if !slices.Contains(p.info.ISR, id) {
		return 2
	}
	return oneIf(partition.Gaps(p.info.Gaps).Has(id))
}

// skipped describes a partition that stays.
func (m *model) skipped(p *part) Skipped {
	const again = " Then run this command again."
	s := Skipped{Topic: p.topic.Name, Partition: p.info.Number}
	switch p.stays {
	case free:
		if m.options.Repair {
			s.Why, s.Remedy = m.whatIsMissing(p)
			s.lacksReceiver = true
		}
	case notSelected:
		s.Why, s.Remedy = "the topic is excluded", "This command covers it without --exclude-topics."
		if !matches(m.options.ExcludeTopics, s.Topic) {
			s.Remedy = "This command covers it without --topics."
		}
	case busy:
		s.Why, s.rateInMB = "its traffic is more than half of the rate", AdvisedRate(p.info)/units.MB
		s.Remedy = fmt.Sprintf("Use --rate %dMB/s or more.", p.leastRateInMB())
	case writeStop:
		s.Why, s.Remedy = m.whyWritesStop(p)
	case beingDeleted:
		s.Why = "the topic is marked for deletion"
	case invalid:
		s.Why, s.Remedy = "a znode is invalid", "Correct the znode that `baton status` names."+again
	case offline:
		s.Why, s.Remedy = "there is no leader to copy from", "`baton explain --offline` says how to get one."+again
	case noSize:
		s.Why, s.Remedy = "the size is unknown", "`baton load` names the brokers that do not report their sizes."
	case silent:
		s.Why, s.Remedy = fmt.Sprintf("broker %d does not report its sizes", p.awaited), "`baton load` says why."
	case remote:
		s.Why, s.Remedy = "the topic has remote storage", "`baton reassign` moves such partitions."
	case reassigning:
		s.Why, s.Remedy = awaitsOfflineReplica, "End it with `kafka-reassign-partitions --cancel`."+again
		if job.KeepsSpares(assignmentOf(p.info), m.conditionOf(p).InSync) {
			s.Why, s.Remedy = "the old replica stays until the others are in sync", "`baton repair` replaces those that are lost."+again
		} else if canEnd(m.doc, p.topic.Topic, p.info) {
			s.Why, s.Remedy = "another tool is reassigning it", "Wait until `baton job` shows no reassignment."+again
		}
	case changesDir:
		s.Why, s.Remedy = "a move to another log directory has stopped", "Restart the broker that `baton load` names."+again
	case incomplete:
		s.Why = fmt.Sprintf("the replica on broker %d lacks the oldest records", p.awaited)
		s.Remedy = "Refill it as `baton status` says." + again
	case lagging:
		s.Why = fmt.Sprintf("the replica on broker %d is not in sync", p.awaited)
		s.Remedy = "Run this command again when it has caught up."
		if m.conditionOf(p).Offline.Has(p.awaited) {
			s.Why, s.Remedy = m.lostReplica(p, p.awaited)
		}
	}
	return s
}

// whyWritesStop says why a partition rejects writes while it is copied, and how to copy it.
func (m *model) whyWritesStop(p *part) (why, remedy string) {
	why = fmt.Sprintf("a copy stops writes with acks=all (%s, min.insync.replicas=%d)", phrase.Many(len(p.before), "replica"),
		p.topic.MinISR.Value)
	remedy = fmt.Sprintf("Lower min.insync.replicas of the topic to %d first", len(p.before))
	if p.topic.MinISR.From == snapshot.Unknown {
		why = "min.insync.replicas cannot be read, so a copy may stop writes"
		remedy = "Run this command again when the settings of the topic can be read (see `baton status`)"
	}
	if o := m.options; !o.evensOut() && !o.AcceptWriteStop {
		remedy += ", or accept that with --accept-write-stop"
	}
	return why, remedy + "."
}

// stopsWrites reports whether the step of a partition stops its writes.
func (m *model) stopsWrites(p *part) bool {
	if !m.options.mayStopWrites() || p.copies() == 0 {
		return false
	}
	return p.jobStep([]int32{anyReceiver}).StopsWrites(m.conditionOf(p))
}

// onFullDisk reports whether a partition has a replica on a disk that the proposal should relieve, and has left too full.
func (m *model) onFullDisk(p *part) bool {
	return m.options.relieves() && slices.ContainsFunc(p.now, func(r replica) bool {
		v := &m.brokers[r.broker].disks[r.disk]
		return v.wasFull && v.settled().OverLimit()
	})
}

// lostReplica says why a replica is offline, and which command replaces all offline replicas of the partition.
func (m *model) lostReplica(p *part, id int32) (why, remedy string) {
	leavers := slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.options.Empty, []int32(m.conditionOf(p).Offline)))))
	list := phrase.Each(leavers, func(id int32) string { return fmt.Sprint(id) })
	command := "run `baton empty-broker " + strings.Join(list, ",") + "`."
	// `empty-broker` would also move the replicas on a broker's working disks, and `repair` leaves out a drained broker.
	if len(p.info.FailedDirs) > 0 || len(m.options.Empty) == 0 && !slices.ContainsFunc(leavers, m.isInMaintenance) {
		command = "run `baton repair`."
	}
	if len(m.ids(func(b *broker) bool { return b.excluded == "" && !slices.Contains(leavers, b.id) })) < len(p.before) {
		command = "add a broker and " + command
	}
	if slices.Contains(p.info.FailedDirs, id) {
		return fmt.Sprintf("a log directory of broker %d has failed", id), "Repair it and restart the broker, or " + command
	}
	return fmt.Sprintf("broker %d is offline", id), "If it will not return, " + command
}

// leftOutNotes names the partitions that `balance` cannot change or that stay on a full disk for the sake of their writes, those whose
// steps stop their writes, and those that keep an offline replica after their step.
func (m *model) leftOutNotes() []string {
	var staying, stopping, degraded, waiting []Skipped
	for i := range m.parts {
		switch p := &m.parts[i]; {
		case p.stays > notSelected && m.options.evensOut(), p.stays == writeStop && m.onFullDisk(p):
			staying = append(staying, m.skipped(p))
		case m.stopsWrites(p):
			why, remedy := m.whyWritesStop(p)
			stopping = append(stopping, Skipped{Topic: p.topic.Name, Partition: p.info.Number, Why: why, Remedy: remedy})
		case len(p.info.Offline) > 0 && p.reassigned() && !m.options.Repair: // a repair lists these as left out
			if kept := m.conditionOf(p).Offline.Filter(func(id int32) bool { return on(p.now, m.broker(id).index) >= 0 }); len(kept) > 0 {
				why, remedy := m.lostReplica(p, kept[0])
				degraded = append(degraded, Skipped{Topic: p.topic.Name, Partition: p.info.Number, Why: why, Remedy: remedy})
				if slices.ContainsFunc(p.before, func(r replica) bool { return r.inSync && on(p.now, r.broker) < 0 }) {
					waiting = append(waiting, Skipped{Topic: p.topic.Name, Partition: p.info.Number, Why: why,
						Remedy: "The job waits until that replica is back, or `baton repair` replaces it."})
				}
			}
		}
	}
	return slices.Concat(DescribeSkipped(staying, "%s will not change, because %s."),
		DescribeSkipped(stopping, "%s will reject writes until the new replicas are in sync, because %s."),
		DescribeSkipped(degraded, "%s will keep an offline replica, because %s."),
		DescribeSkipped(waiting, "%s will keep the old replica after the copy, because %s."))
}

// DescribeSkipped returns a line for each of the first reasons, with its remedy. format gets the names of the partitions, and the reason.
func DescribeSkipped(skipped []Skipped, format string) (lines []string) {
	for rest := slices.Clone(skipped); len(rest) > 0; {
		if len(lines) == maxNames {
			return append(lines, fmt.Sprintf(format, phrase.Many(len(rest), "more partition"), "of other reasons"))
		}
		var names []string
		first := rest[0]
		rest = slices.DeleteFunc(rest, func(s Skipped) bool {
			same := s.Why == first.Why && s.Remedy == first.Remedy
			if same {
				names = append(names, fmt.Sprintf("%s-%d", s.Topic, s.Partition))
			}
			return same
		})
		lines = append(lines, strings.TrimSpace(fmt.Sprintf(format, some(names, len(names)), first.Why)+" "+first.Remedy))
	}
	return lines
}
