package zkhistory

import (
	"slices"
	"strings"
	"time"

	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"
	"baton/testbed/simzk"
	"baton/zkstore/jute"
)

// These rules must always hold:
//
//  1. The controller epoch increases by one with each claim, in the transaction that creates /controller. Only a Baton that replaces a
//     broker may raise it later, while it has /controller.
//  2. A state is written only by the session that claimed last, while it has /controller, with the epoch of that claim, except after
//     LeadersWriteISR.
//  3. The leader is in the ISR. The ISR has no duplicates, and only assigned replicas and members from before the assignment changed.
//     It is only empty if there is no leader and all members have lost records.
//  4. The leader epoch never decreases, and increases with each change of the leader.
//  5. A new leader was in the ISR before, with three exceptions: an unclean election was requested (AllowUnclean); the partition was
//     offline and all ISR members have registered again since it had a leader, so another replica may have more records; or the ISR comes
//     from an older state that an operator has restored.
//  6. After DemandFence, znodes that only the controller may change are changed with a check of the version of /controller_epoch.
//  7. A Baton takes /controller from another Baton only with its consent, and the same transaction deletes the consent, or after that one's
//     host has refused connections (Refused), or after that one has left a question in ZooKeeper unanswered (questions.go).
//  8. A topic is deleted only after it has a deletion marker, and the marker is deleted after the topic (operations.go).
//  9. A replica that a reassignment removes stays in the assignment until it has left the ISR (operations.go).
//  10. A controller sends brokers only states that are in ZooKeeper, and none that was replaced or deleted before the controller's
//     claim (sent_states.go).
func (h *History) checkRole(x *simzk.Txn, before Role) {
	now := h.role
	if before.Baton && now.Baton && now.Holder != before.Holder && now.Session != before.Session && !slices.ContainsFunc(x.Changes, func(c simzk.Change) bool {
		return c.Op == jute.OpDelete && c.Path == "/baton/handover"
	}) && (h.Refused == nil || !h.Refused(before.Holder)) && !h.questions.isUnanswered(before.Holder, now.Holder) {
		h.violate(x, judge.C, "%d took /controller from Baton %d without its consent", now.Holder, before.Holder)
	}
	if now.Epoch < before.Epoch {
		h.violate(x, judge.A, "the controller epoch decreased from %d to %d", before.Epoch, now.Epoch)
	}
	awaitsBroker := now.Baton && !before.Baton && before.Session != 0 && now.Version == before.Version
	fencesBroker := before.Baton && before.Claimer != before.Session && x.Session == before.Session && now.Version != before.Version
	if now.Session != 0 && now.Session != before.Session && !awaitsBroker || fencesBroker {
		if now.Epoch != before.Epoch+1 {
			h.violate(x, judge.A, "%d claimed with epoch %d after %d", now.Holder, now.Epoch, before.Epoch)
		}
		if now.Claimer != now.Session {
			h.violate(x, judge.A, "session %x incremented the epoch, but session %x has /controller", now.Claimer, now.Session)
		}
	}
}

// owned lists the paths that only the controller changes. creates means that it also creates the znodes.
var owned = []struct {
	prefix  string
	creates bool
}{
	{"/brokers/topics/", true}, {"/latest_producer_id_block", false}, {"/admin/delete_topics/", false}, {"/admin/reassign_partitions", false},
	{"/isr_change_notification/", false}, {"/log_dir_event_notification/", false},
}

func (h *History) checkFence(x *simzk.Txn) {
	if slices.Contains(x.Checks, simzk.Check{Path: "/controller_epoch", Version: h.role.Version}) {
		return
	}
	if h.byLeader(x) && strings.HasSuffix(x.Changes[0].Path, "/state") {
		return
	}
	for _, c := range x.Changes {
		for _, o := range owned {
			if strings.HasPrefix(c.Path, o.prefix) && (o.creates || c.Op != jute.OpCreate) && c.Op != jute.OpSetACL {
				h.violate(x, judge.A, "%s changed without a check of /controller_epoch: %v of %v", c.Path, x.Op, x.Checks)
				return
			}
		}
	}
}

// byLeader reports whether a write of a state is that of a partition leader. Unlike a controller, a leader does not use a multi.
func (h *History) byLeader(x *simzk.Txn) bool {
	return h.leadersWriteISR && x.Op == jute.OpSetData && len(x.Changes) == 1
}

func (h *History) checkState(x *simzk.Txn, id partition.ID, s State) {
	if !h.leadersWriteISR && (x.Session != h.role.Session || x.Session != h.role.Claimer) {
		h.violate(x, judge.A, "%v was written by session %x; session %x has /controller, session %x claimed last", id, x.Session,
			h.role.Session, h.role.Claimer)
	}
	if !h.leadersWriteISR && s.ControllerEpoch != h.role.Epoch {
		h.violate(x, judge.A, "%v was written with controller epoch %d, not %d", id, s.ControllerEpoch, h.role.Epoch)
	}
	if len(s.ISR) == 0 {
		h.violate(x, judge.A, "%v has an empty ISR", id)
	}
	was, ok := h.states[id]
	for i, member := range s.ISR {
		// A leader that writes the ISR itself may not know yet that a reassignment was cancelled.
		allowed := slices.Contains(h.replicas[id], member) || slices.Contains(was.ISR, member) || exemption.LeaderWritesISR.If(s.ByLeader)
		if !allowed || slices.Contains(s.ISR[:i], member) {
			h.violate(x, judge.A, "%v: invalid ISR %v, replicas %v", id, s.ISR, h.replicas[id])
		}
	}
	if s.Leader != NoLeader && !slices.Contains(s.ISR, s.Leader) {
		h.violate(x, judge.A, "%v: leader %d is not in the ISR %v", id, s.Leader, s.ISR)
	}
	switch {
	case !ok:
		return
	case s.LeaderEpoch < was.LeaderEpoch:
		h.violate(x, judge.A, "%v: leader epoch decreased from %d to %d", id, was.LeaderEpoch, s.LeaderEpoch)
	case s.Leader != was.Leader && s.LeaderEpoch == was.LeaderEpoch:
		h.violate(x, judge.A, "%v: leader changed to %d from %d in leader epoch %d", id, s.Leader, was.Leader, s.LeaderEpoch)
	}
	if s.Leader != NoLeader && s.Leader != was.Leader && !slices.Contains(was.ISR, s.Leader) && !h.unclean[id] && !h.restarted(was) &&
		!exemption.RestoredState.If(was.restored) {
		h.violate(x, judge.A, "%v: leader %d was not in the ISR %v", id, s.Leader, was.ISR)
	}
}

// decisionAge is the maximum time from the controller's decision until a state is written.
const decisionAge = 10 * time.Second

// restarted reports whether the partition was offline and no ISR member has stayed online since it had a leader. States without a leader do
// not count: while the controller compares the replicas' logs, it may write the ISR again, with members that have restarted.
func (h *History) restarted(s State) bool {
	return s.Leader == NoLeader && !slices.ContainsFunc(s.ISR, func(m int32) bool {
		b, exists := h.brokers[m]
		return exists && b.Since.Before(s.Led.Add(-decisionAge))
	})
}
