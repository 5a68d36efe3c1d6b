package sim

import (
	"slices"

	"baton/isr"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/judge/zkhistory"
	"baton/testbed/simbroker"
)

// The judge says whether a cluster is as good as its hardware allows: no start of a broker, no election and no single move of a replica
// would repair anything. It looks at ZooKeeper's history and at the brokers' disks, and uses no code of the proposals or the verdict.

// fullPercent is the level from which the manual calls a disk nearly full.
const fullPercent = 90

// highestFactor is that of topic t, and that which a colleague may give to topic u.
const highestFactor = 3

// judge returns what could be better.
func (s *site) judge() error {
	if j := s.openJob(); j != nil {
		return judge.B.Errorf("the job is %s", j.State)
	}
	var all []error
	for _, m := range s.brokers {
		all = append(all, s.judgeBroker(s.hardware[m.b.ID()]))
	}
	for id := range s.created {
		if p, exists := s.history.Partition(id); exists {
			all = append(all, s.judgePartition(p))
		} else {
			all = append(all, judge.A.Errorf("%v does not exist", id))
		}
	}
	return gravestFirst(all...)
}

func (s *site) judgeBroker(h *hardware) error {
	known, runs := h.b.Knowledge()
	_, registered := s.history.Brokers()[h.b.ID()]
	hosts := slices.ContainsFunc(s.history.Partitions(), func(p zkhistory.Partition) bool { return slices.Contains(p.Replicas, h.b.ID()) })
	switch {
	case h.destroyed():
		return nil
	case exemption.EmptyBrokerUnknown.If(!runs && !hosts && s.wasOfflineAtClaim(h)):
		return nil
	case !runs:
		return judge.C.Errorf("broker %d could be started", h.b.ID())
	case exemption.EmptyBrokerUnknown.If(!hosts && !registered): // it is cut off from ZooKeeper, so no controller can have its logs deleted
		return nil
	case h.failedDir >= 0 && !h.dirIsDead:
		return judge.C.Errorf("the disk of broker %d could be repaired", h.b.ID())
	case h.dirIsDead && s.couldCopyLost(h):
		return judge.C.Errorf("broker %d could be restarted without its lost disk", h.b.ID())
	case len(known.Futures) > 0 && !exemption.MoveAwaitsRestart.If(h.failedDir >= 0):
		return judge.B.Errorf("broker %d still moves %v between its disks", h.b.ID(), known.Futures)
	}
	for _, id := range known.Logs {
		p, _ := s.history.Partition(id)
		if !slices.Contains(p.Replicas, h.b.ID()) && !s.mayKeepLog(h.machine, id) {
			return judge.C.Errorf("broker %d has a log of %v, and is no replica", h.b.ID(), id)
		}
	}
	return nil
}

// wasOfflineAtClaim reports whether a broker's process or its registration has ended before the last claim.
func (s *site) wasOfflineAtClaim(h *hardware) bool {
	return h.killedIn < s.history.Role().Epoch ||
		s.conditions.Is(h.id, judge.Unregistered) && judge.Last(s.conditions.Began(h.id, judge.Unregistered)).Before(s.lastClaim())
}

// couldCopyLost reports whether a broker has lost replicas, and its other disk could take all of them from their leaders.
func (s *site) couldCopyLost(h *hardware) bool {
	needed, space := int64(0), h.b.Space()
	for _, p := range s.history.Partitions() {
		if slices.Contains(p.Replicas, h.b.ID()) && h.hasLost(p.ID) {
			if needed += s.sizes[p.ID] + growth; !p.Led() {
				return false
			}
		}
	}
	return needed > 0 && space != nil && space[1-h.failedDir].Used+needed <= siteDirBytes/100*limitPercent
}

func (s *site) judgePartition(p zkhistory.Partition) error {
	left := s.survivors(p)
	// An old replica stays as a spare until the others are in sync. If it is lost itself, only a new replica can end that.
	if len(p.Adding) == 0 && !slices.ContainsFunc(p.Removing, isr.Set(left).Has) && len(left) < len(p.Replicas)-len(p.Removing) {
		p.Replicas, p.Removing = slices.DeleteFunc(slices.Clone(p.Replicas), isr.Set(p.Removing).Has), nil
	}
	switch {
	case len(left) == 0:
		return judge.C.Errorf("%v has no replica left, so it could start empty", p.ID)
	case !p.Led() || !sameSet(p.State.ISR, left):
		return judge.C.Errorf("%v has leader %d and the ISR %v, and %v could be in sync", p.ID, p.State.Leader, p.State.ISR, left)
	case len(p.Adding)+len(p.Removing) > 0:
		return judge.B.Errorf("%v is being reassigned", p.ID)
	case len(p.Replicas) < len(s.created[p.ID]) && !s.shrunk[p.ID]:
		return judge.C.Errorf("%v has only the replicas %v", p.ID, p.Replicas)
	case len(p.Replicas) > highestFactor:
		return judge.C.Errorf("%v has a surplus among the replicas %v", p.ID, p.Replicas)
	}
	for i, from := range p.Replicas {
		for _, m := range s.brokers {
			if why := s.whyMove(p, i, m.b.ID()); why != "" && !exemption.NoSecondLog.If(s.hardware[m.b.ID()].hasLost(p.ID)) {
				return judge.C.Errorf("%v on %v could move from broker %d to broker %d: %s", p.ID, p.Replicas, from, m.b.ID(), why)
			}
		}
	}
	return nil
}

// whyMove returns what the move of the replica with an index would repair, "" if it repairs nothing or is impossible.
func (s *site) whyMove(p zkhistory.Partition, i int, to int32) string {
	from, after := s.hardware[p.Replicas[i]], slices.Clone(p.Replicas)
	after[i] = to
	betweenDisks := to == p.Replicas[i] && !from.hasLost(p.ID) && s.varies().protocol() == "3.9"
	switch {
	case slices.Contains(p.Replicas, to) && !betweenDisks, !s.hasRoom(s.hardware[to], p.ID):
		return ""
	case from.hasLost(p.ID):
		return "the replica is lost"
	case !sameSet(p.State.ISR, p.Replicas) && !betweenDisks: // no in-sync replica may leave
		return ""
	case from.isFull(p.ID) && s.sameRack(after) <= s.sameRack(p.Replicas):
		return "its disk is nearly full"
	case s.sameRack(after) < s.sameRack(p.Replicas) && !s.isWithheld(to):
		return "its racks could be more even"
	}
	return ""
}

// isWithheld reports whether a colleague has drained or emptied a broker. Racks are no reason to overrule that.
func (s *site) isWithheld(id int32) bool {
	j := s.history.Job()
	return s.hardware[id].drained || j != nil && slices.Contains(j.Leaving, id)
}

// survivors returns the replicas on hardware that works, or can be made to.
func (s *site) survivors(p zkhistory.Partition) []int32 {
	return slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return s.hardware[id].hasLost(p.ID) })
}

// sameRack counts the pairs of replicas that share a rack.
func (s *site) sameRack(replicas []int32) (pairs int) {
	for i, a := range replicas {
		for _, b := range replicas[:i] {
			if s.hardware[a].rack == s.hardware[b].rack {
				pairs++
			}
		}
	}
	return pairs
}

// hasRoom reports whether a broker has a working disk with room for a replica. Two directories whose use differs by at most 1 % may be on
// one file system, so the fuller one counts for both.
func (s *site) hasRoom(h *hardware, id partition.ID) bool {
	for dir, space := range h.b.Space() {
		used := space.Used
		for _, other := range h.b.Space() {
			if other.Used-space.Used <= space.Total/100 {
				used = max(used, other.Used)
			}
		}
		if dir != h.failedDir && !h.destroyed() && used+s.sizes[id]+growth <= space.Total/100*limitPercent {
			return true
		}
	}
	return false
}

// isFull reports whether the disk with a log is nearly full.
func (h *hardware) isFull(id partition.ID) bool {
	dir, space := h.b.DirOf(id.Topic, id.Number), h.b.Space()
	return dir >= 0 && dir != h.failedDir && space != nil && space[dir].Used > space[dir].Total/100*fullPercent
}

// judgeRecords checks that a leader lacks only records whose loss a command has announced, and that no surviving replica has.
func (s *site) judgeRecords() error {
	for _, p := range s.history.Partitions() {
		if !p.Led() || s.hardware[p.State.Leader].hasLost(p.ID) {
			continue
		}
		leader := s.hardware[p.State.Leader].b
		epochs, failed, _ := leader.Leads()
		if _, leads := epochs[p.ID]; !leads || failed[p.ID] {
			continue
		}
		for _, r := range s.records.needed(p.ID) {
			if !leader.Has(p.ID, r) && !slices.Contains(s.announced[p.ID], r) {
				return judge.A.Errorf("%v: leader %d lacks the acknowledged record %+v", p.ID, leader.ID(), r)
			}
		}
	}
	return nil
}

// allowLoss notes that a command has announced a loss. That excuses only the records which no surviving hardware has.
func (s *site) allowLoss(id partition.ID) {
	p, _ := s.history.Partition(id)
	s.history.AllowUnclean(id, true)
	s.records.noteRequest(id)
	s.announced[id] = slices.DeleteFunc(s.records.needed(id), func(r simbroker.Record) bool {
		return slices.ContainsFunc(s.survivors(p), func(b int32) bool {
			return s.hardware[b].b.Has(id, r) || slices.Contains(p.State.ISR, b) && !slices.Contains(s.announced[id], r)
		})
	})
}
