package coresim

import (
	"cmp"
	"slices"

	"baton/controller/api"
	"baton/epoch"
	"baton/internal/ordered"
	"baton/isr"
	"baton/partition"
	"baton/testbed/judge"
	"baton/testbed/judge/exemption"

	"github.com/twmb/franz-go/pkg/kerr"
)

// An operator forgets brokers that return all the same. A partition may lose the records that only they have, in the election that follows
// a plan which has named it. Later on, a forgotten broker does not count as a copy of the records when other brokers lose some.

// forgetting is what the operator has accepted.
type forgetting struct {
	sent      map[int32]int                        // commands without an answer, by broker
	announced map[partition.ID]api.PartitionAtRisk // until the partition gets a leader
	under     map[int32]int32                      // the controller epoch in which a broker was forgotten
	inherited map[int32]map[partition.ID]int32     // that of an earlier time, for the logs that have stayed in its record since
	named     map[partition.ID]isr.Set             // the brokers whose plans have announced a partition, until they are in sync again
	uncleanAt map[partition.ID]epoch.Leader        // the epoch of the last announced election from outside the ISR
}

// burn ends a broker for a long time, and often all others for a short one. The operator loses patience, and may try again.
func (s *sim) burn() {
	if s.r.chance(40) {
		s.cascade()
		return
	}
	lost := pick(&s.r, s.brokers)
	all, apart := s.r.chance(60), 1+s.r.n(2)*4_000
	for _, b := range s.brokers {
		if b == lost {
			s.after(s.r.between(0, apart), func() { b.die(s.r.between(4_000, 15_000)) })
		} else if all {
			s.after(s.r.between(0, apart), func() { b.die(s.r.between(100, 2_000+2*apart)) })
		}
	}
	for range 1 + s.r.n(3) {
		s.after(s.r.between(0, 8_000+apart), func() { s.forget(lost.id) })
	}
}

// cascade ends all brokers one after the other, so that their logs differ. They return in any order, while the operator forgets some.
func (s *sim) cascade() {
	apart := s.r.between(500, 2_500)
	end := apart*api.Millis(len(s.brokers)-1) + s.p.session
	for i, n := range s.r.shuffled(len(s.brokers)) {
		b, at, back := s.brokers[n], apart*api.Millis(i), end+s.r.between(0, 5_000)
		s.after(at, func() { b.die(back - at) })
		if s.r.chance(50) {
			s.after(back-s.r.between(0, 2_000), func() { s.forget(b.id) })
		}
	}
}

// forget reads the plan, and sends the command some time later to the Baton that is active then.
func (s *sim) forget(broker int32) {
	reads := s.leadingBaton()
	if reads == nil || s.healed {
		return
	}
	plan, refused := reads.mach.PlanToForget(broker)
	if refused != "" {
		return
	}
	s.after(s.r.between(0, 1+s.r.n(2)*2_000), func() {
		b := s.leadingBaton()
		if b == nil {
			return
		}
		s.trace("forget broker %d: %+v", broker, plan.Stakes)
		for _, stake := range plan.Stakes {
			s.forgetting.named[stake.Partition] = append(s.forgetting.named[stake.Partition], broker)
			if was, ok := s.forgetting.announced[stake.Partition]; !ok || was.Risk < stake.Risk {
				s.forgetting.announced[stake.Partition] = stake
			}
		}
		s.forgetting.sent[broker]++
		s.callBaton(b, api.ForgetBroker{ID: broker, Who: "ann", Accepted: plan.Stakes}, func(r api.ReplyBody) {
			s.forgetting.sent[broker]--
			if a, ok := r.(api.ForgetBrokerReply); ok && a.Err == kerr.InvalidUpdateVersion { //nolint:errorlint // the planner's value
				s.mark("forget-outdated")
			}
		})
	})
}

func (s *sim) leadingBaton() *baton {
	if i := slices.IndexFunc(s.batons, func(b *baton) bool { return b.up && b.leading && b.mach.Active() }); i >= 0 {
		return s.batons[i]
	}
	return nil
}

func (z *zookeeper) saveForgotten(w api.SaveForgotten) {
	if was, ok := z.forgotten[w.ID]; !w.Returned && (!ok || was.Returned) {
		z.s.mark("forgotten")
		z.s.forgetting.begin(was, w.ForgottenBroker, z.epoch)
	}
	if z.forgotten[w.ID] = w.ForgottenBroker; w.Done() {
		delete(z.forgotten, w.ID)
	}
}

// returnedSince stands for the controller epoch of a log whose broker has been online in between. As after a failover, no Baton knows
// which topic it belongs to.
const returnedSince = -1

// begin notes that a broker is forgotten in a controller epoch. was is what is left of its last record.
func (f *forgetting) begin(was, is api.ForgottenBroker, controllerEpoch int32) {
	kept := map[partition.ID]int32{}
	for _, l := range was.Logs {
		switch i := slices.IndexFunc(is.Logs, func(o api.HostedLog) bool { return o.Partition == l.Partition }); {
		case i < 0:
		case is.Logs[i].Of == l.Of && was.Returned:
			kept[l.Partition] = returnedSince
		case is.Logs[i].Of == l.Of, was.Returned && is.Logs[i].MayBeOlder: // the record names the later topic only because of its ISR
			kept[l.Partition] = f.recordedUnder(is.ID, l.Partition)
		}
	}
	f.under[is.ID], f.inherited[is.ID] = controllerEpoch, kept
}

// recordedUnder returns the controller epoch of the command that has put a log into a broker's record.
func (f *forgetting) recordedUnder(broker int32, id partition.ID) int32 {
	return cmp.Or(f.inherited[broker][id], f.under[broker])
}

// isForgotten reports whether no election has to wait for a broker's replica, although the operator has not been warned of a loss.
func (s *sim) isForgotten(broker int32, id partition.ID) bool {
	record, ok := s.zk.forgotten[broker]
	_, announced := s.forgetting.announced[id]
	return (ok && !record.Returned || s.forgetting.sent[broker] > 0) && !announced
}

// isWrittenOff reports whether the operator has accepted the loss of the records that only a broker has of a partition. Who gives up
// the whole ISR also gives up the copies of those records on brokers that were forgotten before.
func (s *sim) isWrittenOff(broker int32, id partition.ID) bool {
	named, inSync := s.forgetting.named[id], s.was(id).ISR
	record, forgotten := s.zk.forgotten[broker]
	return named.Has(broker) || forgotten && !record.Returned && len(inSync) > 0 && inSync.SubsetOf(named)
}

// acceptAnnounced reports whether an election may be unclean because a plan has announced it.
func (s *sim) acceptAnnounced(id partition.ID, prev, next partition.State) (unclean bool) {
	if next.Leader != isr.NoLeader {
		s.forgetting.named[id] = s.forgetting.named[id].Filter(func(b int32) bool { return !next.ISR.Has(b) || s.broker(b).proc == nil })
	}
	stake, ok := s.forgetting.announced[id]
	if !ok || next.Leader == isr.NoLeader || next.LeaderEpoch == prev.LeaderEpoch || prev.LeaderEpoch < stake.LeaderEpoch {
		return false
	}
	delete(s.forgetting.announced, id)
	if !s.hasAll(next.Leader, id) {
		s.mark("lost-" + stake.Risk.String())
	}
	unclean = stake.Risk > api.LastRecords && len(stake.Online) > 0
	if unclean && !prev.ISR.Has(next.Leader) {
		s.forgetting.uncleanAt[id] = next.LeaderEpoch
	}
	return unclean
}

// giveUpLateRecord is called before a leader acknowledges a record. A forgotten leader may still run without a session, and then does not
// learn of the announced election. If the operator has given up its whole ISR, the record is only on forgotten brokers. That ends when
// Baton has recorded the return of one of them.
func (s *sim) giveUpLateRecord(id partition.ID, record int, h *hosted) {
	counts := func(b int32) bool {
		forgotten, ok := s.zk.forgotten[b]
		return !ok || forgotten.Returned || !s.isWrittenOff(b, id)
	}
	if h.epoch < s.forgetting.uncleanAt[id] && !h.isr.Any(counts) && !slices.Contains(s.acked[id], record) {
		s.mark("forgotten-leader-acknowledged")
		s.excuses.records[record] = exemption.OnlyForgotten
	}
}

func (s *sim) isOnRecord(broker int32, id partition.ID) bool {
	return slices.ContainsFunc(s.zk.forgotten[broker].Logs, func(l api.HostedLog) bool { return l.Partition == id })
}

// mayCopyAgain reports whether a Baton may take a replica's log for that of an earlier topic, because it cannot know what its
// predecessor has deleted. The leader has all records.
func (s *sim) mayCopyAgain(broker int32, id partition.ID) bool {
	st, under := s.was(id), s.forgetting.recordedUnder(broker, id)
	return exemption.UnrecordedReturn.If(s.isOnRecord(broker, id) && under < s.zk.epoch && !st.ISR.Has(broker) &&
		st.Leader != isr.NoLeader && s.hasAllNeeded(st.Leader, id))
}

// leavesLog reports whether the deletion of a topic may leave a log on a broker: ZooKeeper says that it has to be deleted later,
// or no controller can know of it.
func (s *sim) leavesLog(broker int32, id partition.ID) bool {
	isOrder := func(d api.PendingDeletion) bool {
		return d.Broker == broker && d.Topic == id.Topic && !d.Metadata && slices.Contains(d.Partitions, id.Number)
	}
	switch {
	case s.isOnRecord(broker, id):
		s.mark("deleted-without-forgotten")
		exemption.ForgottenLog.Use()
	case s.zk.history != nil && slices.ContainsFunc(s.zk.history.Deletions, isOrder):
		s.mark("deletion-stored")
	case exemption.LateRequest.If(s.broker(broker).logs[id].revived):
	default:
		return false
	}
	s.broker(broker).logs[id].obsolete = true
	return true
}

// rejectsTopic reports whether a broker has such a log, and notices that a partition belongs to another topic. Without topic ids it
// uses the log. Only a Baton that has seen the broker register can prevent that.
func (p *process) rejectsTopic(id partition.ID) bool {
	s, l, t := p.b.s, p.b.logs[id], p.b.s.zk.topics[id.Topic]
	switch {
	case l == nil || !l.obsolete || t == nil || t.czxid == l.czxid:
	case s.p.settings.TopicIDs:
		s.mark("obsolete-log-rejected")
		return true
	case s.forgetting.recordedUnder(p.b.id, id) == s.zk.epoch && !s.beganInSync(p.b.id, id):
		s.failf(judge.A, "broker %d uses its log of an earlier topic for %v", p.b.id, id)
	default:
		exemption.OldLogUsed.Use()
		l.obsolete, l.czxid = false, t.czxid
	}
	return false
}

// beganInSync reports whether another controller has created a partition with a broker in its ISR, and so may have sent it to that broker.
func (s *sim) beganInSync(broker int32, id partition.ID) bool {
	n := s.zk.states[id]
	return n != nil && n.history[0].ISR.Has(broker) && int32(n.history[0].ControllerEpoch) != s.zk.epoch
}

// checkForgotten: at the end all brokers have returned, and nothing is left of their absence.
func (s *sim) checkForgotten() {
	for _, id := range ordered.Keys(s.zk.forgotten) {
		// A log is compared or deleted only when its partition has a leader.
		record := s.zk.forgotten[id]
		isOffline := func(p partition.ID) bool {
			n := s.zk.states[p]
			return n != nil && n.state.Leader == isr.NoLeader
		}
		awaitsLeader := len(record.Logs) > 0 ||
			slices.ContainsFunc(record.Stakes, func(r api.PartitionAtRisk) bool { return isOffline(r.Partition) })
		if !record.Returned || !awaitsLeader ||
			slices.ContainsFunc(record.Logs, func(l api.HostedLog) bool { return !isOffline(l.Partition) }) {
			s.failf(judge.C, "broker %d has returned, and ZooKeeper still has %+v", id, record)
		}
	}
	for _, b := range s.brokers {
		for _, id := range ordered.KeysFunc(b.logs, partition.Compare) {
			if b.logs[id].obsolete && !exemption.RemovedByHand.If(s.zk.removed[id.Topic]) && !exemption.LateRequest.If(b.logs[id].revived) {
				s.failf(judge.C, "broker %d still has a log of the deleted partition %v", b.id, id)
			}
		}
	}
}
